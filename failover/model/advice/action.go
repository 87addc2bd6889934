// Package advice defines what Remora can ask an operator to do. A reason proposes actions by their
// kind. Only [Describe] makes sentences and commands, from the table in kinds.go.
package advice

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Action is one step that an operator can take.
type Action struct {
	// Kind describes what to do. Programs must use it instead of Text.
	Kind Kind `json:"kind"`
	// Servers are the servers on which to do it.
	Servers []topology.Addr `json:"servers,omitempty"`
	// Nodes are the hosts of sidecars and proxies on which to do it.
	Nodes []string `json:"nodes,omitempty"`
	// Source is the address from which the server has to replicate.
	Source topology.Addr `json:"source,omitempty"`
	// Excluded are servers that must not be chosen, because they lack transactions of their
	// replicas.
	Excluded []topology.Addr `json:"excluded,omitempty"`
	// Statement is the SQL to run on each of the servers.
	Statement string `json:"statement,omitempty"`
	// Progress is how far a wait has come.
	Progress *Progress `json:"progress,omitempty"`
	// Cost is the worst that the action can cause.
	Cost Cost `json:"cost"`
	// Text is the action in words.
	Text string `json:"text"`
	// Command is a shell command for the action.
	Command string `json:"command,omitempty"`
	// Page is the part of the documentation that explains the action.
	Page string `json:"page,omitempty"`

	detail string // complete sentences that are specific to the reason
}

// Progress counts the transactions that a server has to apply.
type Progress struct {
	// Done is the number of transactions that it has applied.
	Done uint64 `json:"done"`
	// Total includes Done.
	Total uint64 `json:"total"`
	// Left is the estimated time until the end. It is omitted if that cannot be estimated.
	Left topology.Duration `json:"left,omitempty"`
}

// Cost is the worst that an action can cause.
type Cost string

// The costs.
const (
	Harmless     Cost = "none"
	Interrupts   Cost = "interrupts_clients"
	ReplacesData Cost = "replaces_data" // after Remora has saved what exists only there
	CanLoseData  Cost = "can_lose_data"
)

// Now returns an action without a subject.
func (k Kind) Now() Action { return Action{Kind: k, Cost: cmp.Or(k.Info().Cost, Harmless)} }

// On returns an action on servers.
func (k Kind) On(servers ...topology.Addr) Action {
	a := k.Now()
	a.Servers = servers
	return a
}

// At returns an action on nodes.
func (k Kind) At(nodes ...string) Action {
	a := k.Now()
	a.Nodes = nodes
	return a
}

// Saying adds what is specific to the reason, as a clause or as sentences.
func (a Action) Saying(format string, args ...any) Action {
	if text := fmt.Sprintf(format, args...); text != "" {
		a.detail = phrase.Sentence(text)
	}
	return a
}

// Running adds the SQL of the action. It must not contain a single quotation mark.
func (a Action) Running(format string, args ...any) Action {
	a.Statement = fmt.Sprintf(format, args...)
	return a
}

// Seeing adds the page that explains the action.
func (a Action) Seeing(page string) Action {
	a.Page = page
	return a
}

// Explaining adds the entry of the catalogue that explains a problem. `anchor` names its section in
// the reference.
func (a Action) Explaining(code, anchor string) Action {
	return a.Using("remora explain " + code).Seeing("docs/reference/messages.md#" + anchor)
}

// Using replaces the command of the kind.
func (a Action) Using(command string) Action {
	a.Command = command
	return a
}

// Server returns the first of the servers; empty if there is none.
func (a Action) Server() topology.Addr {
	if len(a.Servers) == 0 {
		return ""
	}
	return a.Servers[0]
}

// String returns the kind with its subjects: "start_server db1:3306".
func (a Action) String() string {
	words := append([]string{string(a.Kind)}, a.Nodes...)
	for _, i := range a.Servers {
		words = append(words, string(i))
	}
	return strings.Join(words, " ")
}

// Sort merges equal actions, and removes those that force what another one does without force. It
// moves the actions that replace or lose data behind the others, and otherwise keeps the order.
func Sort(proposed []Action) (list []Action) {
	for _, a := range proposed {
		isMilder := func(o Action) bool { return o.Kind == a.Kind.Info().Forces && o.Server() == a.Server() }
		n := slices.IndexFunc(list, a.canMergeWith)
		if slices.ContainsFunc(proposed, isMilder) {
			continue
		}
		if n < 0 {
			list = append(list, a)
		} else {
			list[n].Servers, list[n].Nodes = union(list[n].Servers, a.Servers), union(list[n].Nodes, a.Nodes)
		}
	}
	rank := map[Cost]int{ReplacesData: 1, CanLoseData: 2}
	slices.SortStableFunc(list, func(a, b Action) int { return cmp.Compare(rank[a.Cost], rank[b.Cost]) })
	return list
}

func union[T comparable](list, more []T) []T {
	return slices.Concat(list, xslices.Filter(more, func(x T) bool { return !slices.Contains(list, x) }))
}

// Describe sorts actions, and adds their texts, commands and pages. `client` is the program that
// runs SQL, such as "mariadb".
func Describe(cluster, client string, actions ...Action) []Action {
	return DescribeIn(nil, cluster, client, actions...)
}

// DescribeIn is [Describe] for actions on nodes, some of which may run in pods.
func DescribeIn(pods map[string]topology.Pod, cluster, client string, actions ...Action) []Action {
	list := Sort(actions)
	for n := range list {
		a, info := &list[n], list[n].Kind.Info()
		a.Text = strings.Join(strings.Fields(strings.NewReplacer("SERVER", topology.JoinAddrs(a.Servers),
			"NODE", phrase.List(a.Nodes), "DETAIL", a.detail).Replace(info.Text)), " ")
		a.Command, a.Page = cmp.Or(a.Command, a.command(pods, cluster, cmp.Or(client, "mysql"))), cmp.Or(a.Page, info.Page)
		if slices.ContainsFunc(a.Nodes, func(node string) bool { return pods[node].IsValid() }) {
			a.Page = cmp.Or(info.PodPage, a.Page)
		}
	}
	return list
}

// command repeats the command of the kind for each subject.
func (a *Action) command(pods map[string]topology.Pod, cluster, client string) string {
	template := strings.ReplaceAll(a.Kind.Info().Command, "CLUSTER", cluster)
	switch {
	case a.Statement != "":
		return xslices.Join(a.Servers, " && ", func(i topology.Addr) string {
			return strings.Join([]string{client, "-h", i.Host(), "-P", strconv.Itoa(i.Port()), "-e '" + a.Statement + "'"}, " ")
		})
	case strings.HasPrefix(template, "ssh NODE "):
		return a.commandOnNodes(pods)
	case strings.Contains(a.Kind.Info().Command, "SERVER"):
		return xslices.Join(a.Servers, " && ", func(i topology.Addr) string {
			return strings.NewReplacer("CLUSTER", cluster, "SERVER", i.ShellWord()).Replace(a.Kind.Info().Command)
		})
	case strings.Contains(a.Kind.Info().Command, "NODE"):
		return xslices.Join(a.Nodes, " && ", func(node string) string { return strings.ReplaceAll(template, "NODE", node) })
	}
	return template
}

// commandOnNodes returns the commands for the places where the nodes run. An agent outside of a pod
// has none, because its name is no host name.
func (a *Action) commandOnNodes(pods map[string]topology.Pod) string {
	var commands []string
	info := a.Kind.Info()
	for _, node := range a.Nodes {
		switch pod := pods[node]; {
		case pod.IsValid() && info.PodCommand != "":
			commands = append(commands, pod.Expand(info.PodCommand))
		case pod == "" && !topology.IsAgentName(node):
			commands = append(commands, strings.ReplaceAll(info.Command, "NODE", node))
		}
	}
	return strings.Join(commands, " && ")
}

// ForOperator returns the first action, unless the operator only has to wait.
func ForOperator(list []Action) (first Action, ok bool) {
	if len(list) == 0 || list[0].Kind == Wait {
		return Action{}, false
	}
	return list[0], true
}

// Line returns a described action with its command and its page, for logs and messages.
func (a Action) Line() string {
	return a.Text + phrase.When(a.Command != "", " Run `%s`.", a.Command) + phrase.When(a.Page != "", " See %s.", a.Page)
}

// canMergeWith reports whether two actions differ at most in their servers and nodes.
func (a Action) canMergeWith(o Action) bool {
	sameWork := o.Kind == a.Kind && o.detail == a.detail && o.Statement == a.Statement
	if !sameWork || o.Source != a.Source || o.Page != a.Page {
		return false
	}
	return a.Kind.Info().IsForMany || o.String() == a.String()
}

// Package hookenv has the values that a hook gets, as placeholders and as variables of its
// environment. Their names are those of orchestrator.
package hookenv

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/replication/promotion"
	"github.com/remora-ha/remora/internal/xslices"
)

// Context contains the values for a hook: the state of the recovery. For [policy.OnDetection]
// it is the recovery that the finding would start.
type Context struct {
	Hook     policy.HookPoint
	Node     string // the leader, which runs the hook
	Recovery model.Recovery
	// Downtimed is true if the failed primary is in a downtime, and Automatic if the policy allows an
	// automatic failover.
	Downtimed, Automatic bool
	// MissingReplicas are the replicas that do not follow the new primary.
	MissingReplicas []topology.Addr
	// Position is the GTID set of the new primary.
	Position string
	// Alias is that of the new primary; empty if it has none.
	Alias string
}

// Of returns the values for a hook of a recovery.
func Of(c *assess.Cluster, p policy.HookPoint, r *model.Recovery, node string) Context {
	o := Context{
		Hook: p, Node: node, Recovery: *r,
		Downtimed: c.Downtime(r.Intent.From) != nil, Automatic: c.Policy.Failover == policy.Automatic,
	}
	to := o.successor()
	if to == "" {
		return o
	}
	o.Alias = c.Policy.Server(to).Alias
	if s := c.Server(to); s.WasRead() {
		o.Position = s.Executed.Set().String()
	}
	if r.Outcome.HasPromoted() {
		for _, a := range r.Intent.Replicas {
			if a != to && !c.ReplicatesFrom(a, to) {
				o.MissingReplicas = append(o.MissingReplicas, a)
			}
		}
	}
	return o
}

// Example returns the values that a hook would get if a failover or switchover to the
// best candidate started now.
func Example(c *assess.Cluster, p policy.HookPoint, node string) Context {
	kind := model.KindFailover
	if p == policy.BeforeSwitchover || p == policy.AfterSwitchover {
		kind = model.KindSwitchover
	}
	rec := decision.RecoveryForFinding(c, model.Finding{Code: "DeadMaster", Server: c.PrimaryAddr, Recovery: kind,
		Message: "this is only a test; no real event has occurred"})
	ch := promotion.Choose(c, promotion.CurrentRequest(c))
	if ch.Best != nil {
		rec.Intent.To = ch.Best.Addr
	}
	switch p {
	case policy.AfterFailover, policy.AfterSwitchover, policy.AfterIntermediate:
		rec.Outcome, rec.To, rec.Intent.Epoch = model.Succeeded, rec.Intent.To, c.Snapshot.Route.Epoch+1
	case policy.OnFailure:
		rec.Outcome, rec.Error = model.Aborted, "this is a test: nothing has failed"
	}
	o := Of(c, p, &rec, node)
	o.MissingReplicas = nil // they still follow the old primary
	return o
}

// ForTest is [Example] for a hook that really runs. The failed server does not
// exist, and its successor is the present primary. So a hook that ignores the test fences no
// server, and sends no client elsewhere.
func ForTest(c *assess.Cluster, p policy.HookPoint, node string) Context {
	o := Example(c, p, node)
	o.Recovery.Intent.From, o.Recovery.Intent.To, o.Recovery.Intent.Replicas = "test.invalid:3306", c.PrimaryAddr, nil
	o.Alias = ""
	if o.Recovery.To != "" {
		o.Recovery.To = c.PrimaryAddr
	}
	return o
}

// successor returns the current or planned new primary; "" if there is none.
func (o *Context) successor() topology.Addr {
	switch {
	case o.Hook.IsBefore():
		return o.Recovery.Intent.To
	case o.Recovery.Outcome.HasPromoted():
		return o.Recovery.To
	default:
		return ""
	}
}

// placeholder is one value for hooks: {name} in the command, and a variable in the environment.
type placeholder struct {
	name  string
	own   bool // only Remora has it; the others are also placeholders of orchestrator
	value func(o *Context) string
}

// placeholders lists them all. If orchestrator has a value that Remora does not know, it is empty.
var placeholders = []placeholder{
	{"failureType", false, func(o *Context) string {
		return cmp.Or(string(o.Recovery.Intent.Code), "DeadMaster") // orchestrator's value for a requested failover
	}},
	{"instanceType", false, func(o *Context) string {
		switch {
		case o.Hook.IsIntermediate():
			return "intermediate-master"
		case o.coPrimary():
			return "co-master"
		}
		return "master"
	}},
	{"isMaster", false, func(o *Context) string {
		return strconv.FormatBool(!o.coPrimary() && !o.Hook.IsIntermediate())
	}},
	{"isCoMaster", false, func(o *Context) string { return strconv.FormatBool(o.coPrimary()) }},
	{"failureDescription", false, func(o *Context) string { return o.Recovery.Intent.Reason }},
	{"command", false, func(o *Context) string {
		switch in := &o.Recovery.Intent; {
		case in.Kind == model.KindSwitchover:
			return "graceful-master-takeover"
		case in.By == "" && in.Request == "":
			return ""
		case in.Chosen:
			return "force-master-takeover"
		default:
			return "force-master-failover"
		}
	}},
	{"failedHost", false, func(o *Context) string { return host(o.Recovery.Intent.From) }},
	{"failedPort", false, func(o *Context) string { return port(o.Recovery.Intent.From) }},
	{"failureCluster", false, func(o *Context) string { return string(o.Recovery.Intent.From) }},
	{"failureClusterAlias", false, func(o *Context) string { return o.Recovery.Intent.Cluster }},
	{"failureClusterDomain", false, func(*Context) string { return "" }},
	{"countReplicas", false, func(o *Context) string { return strconv.Itoa(len(o.Recovery.Intent.Replicas)) }},
	{"replicaHosts", false, func(o *Context) string { return commas(o.Recovery.Intent.Replicas) }},
	{"isDowntimed", false, func(o *Context) string { return strconv.FormatBool(o.Downtimed) }},
	{"autoMasterRecovery", false, func(o *Context) string { return strconv.FormatBool(o.Automatic) }},
	{"autoIntermediateMasterRecovery", false, func(*Context) string { return "true" }}, // a repair, always on
	{"orchestratorHost", false, func(o *Context) string { return o.Node }},
	{"recoveryUID", false, func(o *Context) string { return o.Recovery.Intent.ID }},
	{"isSuccessful", false, func(o *Context) string { return strconv.FormatBool(o.Recovery.Outcome.HasPromoted()) }},
	{"successorHost", false, func(o *Context) string { return host(o.successor()) }},
	{"successorPort", false, func(o *Context) string { return port(o.successor()) }},
	{"successorAlias", false, func(o *Context) string { return cmp.Or(o.Alias, host(o.successor())) }},
	{"successorBinlogCoordinates", false, func(o *Context) string { return o.Position }},
	{"lostReplicas", false, func(o *Context) string { return commas(o.MissingReplicas) }},
	{"countLostReplicas", false, func(o *Context) string { return strconv.Itoa(len(o.MissingReplicas)) }},

	{"hook", true, func(o *Context) string { return string(o.Hook) }},
	{"kind", true, func(o *Context) string { return string(o.Recovery.Intent.Kind) }},
	{"epoch", true, func(o *Context) string {
		return phrase.When(o.Recovery.Intent.Epoch != 0, "%d", o.Recovery.Intent.Epoch) // 0: not committed yet
	}},
	{"outcome", true, func(o *Context) string { return string(o.Recovery.Outcome) }},
	{"error", true, func(o *Context) string { return o.Recovery.Error }},
	{"askedBy", true, func(o *Context) string { return o.Recovery.Intent.By }},
}

// olderNames are old names in orchestrator, which existing hooks still use.
var olderNames = map[string]string{"countSlaves": "countReplicas", "slaveHosts": "replicaHosts",
	"lostSlaves": "lostReplicas"}

func (o *Context) coPrimary() bool {
	return strings.HasPrefix(string(o.Recovery.Intent.Code), "DeadCoMaster")
}

// Expand replaces the placeholders of a command. Each value becomes one word that is neither an
// option nor an assignment: only letters, digits and _ . , : / @ % + - remain, and other characters
// become _. The environment contains the original values.
func (o *Context) Expand(command string) string {
	return braces.ReplaceAllStringFunc(command, func(word string) string {
		if p := findPlaceholder(word[strings.IndexByte(word, '{')+1 : len(word)-1]); p != nil && word[0] == '{' {
			return harmful.ReplaceAllString(p.bounded(o), "_")
		}
		return word
	})
}

// Environment lists NAME=value: ORC_… as orchestrator does, then REMORA_…
func (o *Context) Environment() []string {
	return xslices.Map(placeholders, func(p placeholder) string {
		return p.variable() + "=" + strings.ReplaceAll(p.bounded(o), "\x00", "_")
	})
}

// valueLimit is the maximum size of one value in bytes. Linux starts no program with an argument or
// variable of more than 128 KiB, and a command may contain several values.
const valueLimit = 16 << 10

// bounded shortens a value to this limit. GTID sets can be longer.
func (p *placeholder) bounded(o *Context) string {
	v := p.value(o)
	if len(v) <= valueLimit {
		return v
	}
	return strings.ToValidUTF8(v[:valueLimit-len("...")], "") + "..."
}

// variable returns the name of the environment variable: ORC_FAILED_HOST for failedHost.
func (p *placeholder) variable() string {
	prefix := "ORC_"
	if p.own {
		prefix = "REMORA_"
	}
	return prefix + strings.ToUpper(wordEnd.ReplaceAllString(p.name, "${1}_${2}"))
}

var (
	wordEnd = regexp.MustCompile(`([a-z])([A-Z])`)
	// braces matches placeholders, and variables of the shell, which stay unchanged.
	braces = regexp.MustCompile(`\$?\{[A-Za-z]\w*\}`)
	// harmful matches everything in a value that a shell or an option parser could interpret.
	harmful = regexp.MustCompile(`^-|[^A-Za-z0-9_.,:/@%+-]`)
)

func findPlaceholder(name string) *placeholder {
	name = cmp.Or(olderNames[name], name)
	return xslices.FindPointer(placeholders, func(p *placeholder) bool { return p.name == name })
}

func host(a topology.Addr) string {
	if a == "" {
		return ""
	}
	return a.Host()
}

func port(a topology.Addr) string {
	if a == "" {
		return ""
	}
	return fmt.Sprint(a.Port())
}

func commas(list []topology.Addr) string {
	return xslices.Join(list, ",", func(a topology.Addr) string { return string(a) })
}

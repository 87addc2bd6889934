package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// askNext is how long to wait for the answer of one sidecar before asking the next one too.
const askNext = 500 * time.Millisecond

// nodeAnswer is the answer of one sidecar to a request for its status.
type nodeAnswer struct {
	node   string // its address
	status api.Status
	err    error
}

// isFromLeader reports whether the answer is from the leader, directly or through this sidecar.
func (a *nodeAnswer) isFromLeader() bool {
	return a.err == nil && a.status.Leader != "" && a.status.Node == a.status.Leader
}

// statusOf returns the status from the leader. If no leader answers, it asks all sidecars, and
// combines what each one knows of itself. With names, the sidecars can leave out other clusters.
func statusOf(ctx context.Context, f *fleet, clusters ...string) (api.Status, error) {
	answers := askStatus(ctx, f, f.nodes, clusters)
	if n := len(answers); n > 0 && answers[n-1].isFromLeader() {
		return answers[n-1].status, nil
	}
	// The answers can contain sidecars that are not in f.nodes.
	var others []string
	for _, a := range answers {
		for _, n := range a.status.Nodes {
			known := slices.ContainsFunc(answers, func(b nodeAnswer) bool { return b.node == n.API || b.status.Node == n.Name })
			if !known && !slices.Contains(others, n.API) {
				others = append(others, n.API)
			}
		}
	}
	answers = append(answers, askStatus(ctx, f, others, clusters)...)
	if n := len(answers); n > 0 && answers[n-1].isFromLeader() {
		return answers[n-1].status, nil
	}
	if s, ok := leaderless(answers); ok {
		return s, nil
	}
	unanswered := &unansweredError{what: "status", advice: f.advice}
	for _, a := range answers {
		if final(a.err) {
			return api.Status{}, f.refused("status", a.err)
		}
		unanswered.note(a.node, a.err)
	}
	return api.Status{}, unanswered
}

// askStatus asks the sidecars one after the other until the leader has answered. If a sidecar is
// slow, it asks the next one at the same time.
func askStatus(ctx context.Context, f *fleet, nodes, clusters []string) (list []nodeAnswer) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers, waiting := make(chan nodeAnswer, len(nodes)), 0
	for next := 0; next < len(nodes) || waiting > 0; {
		var patience <-chan time.Time
		if next < len(nodes) {
			node := nodes[next]
			go func() {
				ctx, cancel := context.WithTimeout(ctx, f.timeout)
				defer cancel()
				s, err := f.client(node).StatusOf(ctx, clusters...)
				answers <- nodeAnswer{node, s, err}
			}()
			next, waiting, patience = next+1, waiting+1, time.After(askNext)
		}
		select {
		case a := <-answers:
			waiting--
			list = append(list, a)
			if a.isFromLeader() {
				return list
			}
		case <-patience:
		}
	}
	return list
}

// leaderless combines the answers of sidecars without a leader. ok is false if no sidecar has
// answered. The status of the clusters is from the sidecar with the newest ledger.
func leaderless(answers []nodeAnswer) (s api.Status, ok bool) {
	for _, a := range answers {
		if a.err == nil && (!ok || a.status.Index > s.Index) {
			s, ok = a.status, true
		}
	}
	if !ok {
		return s, false
	}
	empty := withoutLedger(answers, &s)
	s.Leader, s.Nodes = "", slices.Clone(s.Nodes)
	for i := range s.Nodes {
		n := &s.Nodes[i]
		if n.Name != s.Node {
			*n = api.NodeStatus{Name: n.Name, API: n.API, Raft: n.Raft, Pod: n.Pod, Witness: n.Witness, Role: "unknown"}
		}
		for _, a := range answers {
			switch {
			case a.err == nil && a.status.Node == n.Name:
				if own, ok := xslices.Find(a.status.Nodes, func(x api.NodeStatus) bool { return x.Name == n.Name }); ok {
					*n = own
				}
			case a.err != nil && a.node == n.API:
				n.Error = shortError(a.err)
			}
		}
	}
	cause, actions := whyLeaderless(s.Nodes, empty, s.Node)
	if missing := xslices.Filter(s.Nodes, func(n api.NodeStatus) bool { return n.Role == "unknown" }); s.Index == 0 &&
		len(missing) > 0 {
		cause = "The fleet has not started yet. A new fleet needs all of its sidecars."
		actions = []advice.Action{advice.CheckSidecar.At(xslices.Map(missing, func(n api.NodeStatus) string {
			return n.Name
		})...).Saying("if this fleet has run before, see docs/on-call/emergency.md")}
	} else if s.Index == 0 {
		cause += " No sidecar has any fleet data, which is normal during the first start."
		actions = append(actions, advice.Read.Now().Seeing("docs/on-call/emergency.md#all-sidecars-have-lost-their-data").
			Saying("if this fleet has run before, read how to restore it"))
	}
	pods := map[string]topology.Pod{}
	for _, n := range s.Nodes {
		pods[n.Name] = n.Pod
	}
	for i := range s.Clusters {
		c := &s.Clusters[i]
		paths := pathsOf(c.Name, s.Nodes)
		c.PrimaryWrites.Possible = cmp.Or(c.PrimaryWrites.Possible, model.WritesUnknown)
		c.Writes = c.PrimaryWrites.Through(paths).At(s.TakenAt)
		c.Writes.Actions = advice.DescribeIn(pods, c.Name, "", actions...)
		c.Writes.Cause = joined(" ", c.PrimaryWrites.Cause, cause, "No failover is possible.", describeProxies(paths))
		c.Message = fmt.Sprintf("%s: %s", c.Name, c.Writes)
		c.Next = model.NextStep{Cause: c.Writes.Cause, Actions: c.Writes.Actions}
		c.Availability = model.AvailabilityOf(c.Name, c.Writes, "", nil)
	}
	s.Availability = answerOf(&s)
	return s, true
}

// withoutLedger names the nodes that have no ledger although the newest answer has one. If that
// answer names a leader, the others may be from before the first election, so the result is empty.
func withoutLedger(answers []nodeAnswer, newest *api.Status) (nodes []string) {
	for _, a := range answers {
		if a.err == nil && a.status.Index == 0 && newest.Index > 0 && newest.Leader == "" {
			nodes = append(nodes, a.status.Node)
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes) // a node can answer at two addresses
}

// shortError describes in a few words why a sidecar did not answer.
func shortError(err error) string {
	var answer *api.Error
	var dns *net.DNSError
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return notRunning
	case errors.As(err, &dns) && dns.IsNotFound:
		return "unknown host"
	case errors.As(err, &dns):
		return "DNS does not answer"
	case errors.Is(err, context.DeadlineExceeded):
		return "timed out"
	case errors.As(err, &answer):
		return answer.ErrorReply.Error
	}
	text := err.Error()
	return text[strings.LastIndex(text, ": ")+1:]
}

const notRunning = "connection refused"

// whyLeaderless returns the reason why there is no leader, and what to do. The empty nodes have
// no data, and newest has the newest ledger.
func whyLeaderless(nodes []api.NodeStatus, empty []string, newest string) (cause string, _ []advice.Action) {
	var runs, stopped, silent []string
	for _, n := range nodes {
		if n.Membership != "" && n.Membership != "voter" { // this node has no vote
			continue
		}
		switch {
		case n.Role != "unknown":
			runs = append(runs, n.Name)
		case n.Error == notRunning:
			stopped = append(stopped, n.Name)
		default:
			silent = append(silent, n.Name)
		}
	}
	total := len(runs) + len(stopped) + len(silent)
	need := total/2 + 1
	empty = xslices.Filter(runs, func(name string) bool { return slices.Contains(empty, name) })
	// A refused connection shows that a sidecar is stopped. Silence can also be a partition.
	var restore []advice.Action
	if len(stopped) > 0 {
		restore = append(restore, advice.StartSidecar.At(stopped...).Saying("if you cannot, see docs/on-call/emergency.md"))
	}
	if len(silent) > 0 {
		restore = append(restore, advice.CheckSidecar.At(silent...).Saying("the others may have a leader, so run `remora "+
			"status` there. If these hosts are lost, see docs/on-call/emergency.md"))
	}
	switch {
	case total-len(empty) < need:
		return fmt.Sprintf("The fleet has lost its majority, because data_dir is empty on %s.", phrase.List(empty)),
			[]advice.Action{advice.RecoverFleet.At(newest)}
	case len(runs) >= need && len(runs)-len(empty) < need:
		return fmt.Sprintf("data_dir is empty on %s, so too few of the running sidecars can vote.", phrase.List(empty)),
			restore
	case len(runs) >= need:
		return fmt.Sprintf("%d of %d sidecars are running, but they have no leader.", len(runs), total),
			[]advice.Action{advice.Read.Now().Seeing("docs/on-call/emergency.md#no-leader").
				Saying("try again in a few seconds. If there is still no leader, check the logs of the sidecars")}
	case len(runs)+len(silent) < need:
		verb := "are"
		if len(runs) == 1 {
			verb = "is"
		}
		return fmt.Sprintf("Only %d of %d sidecars %s running, but the quorum is %d.", len(runs), total, verb, need), restore
	}
	return fmt.Sprintf("%s found no leader, and %s did not respond.", phrase.List(runs),
		phrase.List(slices.Concat(silent, stopped))), restore
}

// pathsOf describes which proxies send writes to the primary. That is unknown if the sidecar does
// not answer.
func pathsOf(cluster string, nodes []api.NodeStatus) (p model.ProxyPaths) {
	for _, n := range nodes {
		mode, known := n.WriterModes[cluster]
		if n.Witness {
			continue
		}
		switch {
		case !known:
			p.Unknown = append(p.Unknown, n.Name)
		case mode == topology.Open:
			p.Open = append(p.Open, n.Name)
		default:
			p.Blocked = append(p.Blocked, n.Name)
		}
	}
	return p
}

func describeProxies(p model.ProxyPaths) string {
	open, closed, unknown := p.Open, p.Blocked, p.Unknown
	return joined(" ",
		phrase.When(len(open) > 0, "ProxySQL on %s still sends writes to the primary.", phrase.List(open)),
		phrase.When(len(closed) > 0, "ProxySQL on %s is blocking writes.", phrase.List(closed)),
		phrase.When(len(unknown) > 0, "To check ProxySQL on %s, run `remora status --without-leader` there.",
			phrase.List(unknown)))
}

// viewLeaderless shows what each sidecar knows of itself.
func viewLeaderless(p *page, s *api.Status) {
	worst := model.Writes{Possible: model.WritesPossible}
	for _, c := range s.Clusters {
		if c.Writes.Possible.Severity() >= worst.Possible.Severity() {
			worst = c.Writes
		}
	}
	head := headline(worst.Possible)
	if worst.Possible.IsNormal() || worst.Possible == model.WritesUnknown {
		head.text = ""
	}
	p.say(0, bad, "%s", joined(", and ", "NO LEADER", head.text))
	p.gap()
	b := screen{p}
	b.field("Why", plain, cmp.Or(worst.Cause, "No leader answers."))
	b.actions(worst.Actions)
	p.gap()
	t := &table{head: []string{"NODE", "SIDECAR", "VERSION", "PROXYSQL"}}
	for _, n := range s.Nodes {
		role := cell{"running, no leader", warn}
		if n.Role == "unknown" {
			role = cell{"no response: " + cmp.Or(n.Error, "not asked"), bad}
		}
		proxy := proxyWrites(&n)
		if len(n.WriterModes) > 0 && !n.Witness {
			proxy.text = "writes " + proxy.text + ", reads open"
		}
		t.add(n.Name, role, n.Version, proxy)
	}
	p.table(2, t)
	viewTroubles(p, s.Nodes)
}

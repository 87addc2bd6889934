package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/promotion"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// NeedsFailover says that the primary is dead, cannot commit, or has lost transactions.
func NeedsFailover(f *facts.Facts) bool {
	holder, _ := facts.LostByPrimary(f)
	return f.Dead(f.PrimaryAddr) || facts.CannotCommit(f) || holder != nil
}

// NewID returns the ID of the next recovery.
func NewID(f *facts.Facts) string {
	return cmp.Or(f.Case.NextID, fmt.Sprintf("%s-%d", f.Snapshot.Cluster, f.Snapshot.Route.Epoch))
}

// NoRoute says why a cluster has no primary yet.
func NoRoute(f *facts.Facts) failover.Refusal {
	r := failover.Refusal{
		Rule:   "route",
		Remedy: "make sure that exactly one instance is writable and that the others replicate from it",
	}
	route, refusal := routing.Adopt(f.Case)
	if refusal != nil {
		r.Message, r.Remedy, r.Command = refusal.Message, refusal.Remedy, refusal.Command
	} else {
		r.Message = fmt.Sprintf("the cluster has no primary yet; Remora is about to route writes to %s", route.Writer)
	}
	return r
}

// Possibilities are all values of Possible.
var Possibilities = []failover.Possible{failover.WritesPossible, failover.WritesPartly, failover.WritesImpossible,
	failover.WritesUnknown}

// ClientWrites says whether clients can write.
func ClientWrites(f *facts.Facts) failover.Writes {
	w := explainWrites(f)
	switch {
	case w.Possible == failover.WritesPossible:
		return w
	case w.Affected != "":
	case w.Possible == failover.WritesUnknown:
		w.Affected = "Perhaps all clients"
	default:
		w.Affected = "All clients"
	}
	w.Since = StoppedSince(f, w.Possible)
	return w
}

// impossible is the answer if no client can write.
func impossible(cause string, r facts.Instruction) failover.Writes {
	return withRemedy(failover.Writes{Possible: failover.WritesImpossible, Cause: cause}, r)
}

// explainWrites returns the answer without its time.
func explainWrites(f *facts.Facts) failover.Writes {
	in := f.Case.Intent
	switch {
	case f.PrimaryAddr == "":
		return writesWithoutRoute(f)
	case in != nil && !in.Regroups() && !f.Routed():
		return impossible(fmt.Sprintf("The %s from %s to %s is in progress.%s", in.Kind, in.From, in.To, failingStep(f)),
			cmp.Or(hungProxyAction(f), correctLogIn(f, in.To), waitingAction(f)))
	case NeedsFailover(f):
		return withDuplicateID(f, writesBeforeFailover(f))
	case !f.Primary.Fresh():
		return withDuplicateID(f, writesUnread(f))
	case !f.Primary.State.Writable():
		why := repair.WhyNotOpen(f)
		if why == "" {
			return impossible(fmt.Sprintf("Primary %s is read-only (%s). Remora is making it writable.", f.PrimaryAddr,
				ReadOnlyWords(f.Primary.State)), facts.Instruction{})
		}
		return impossible(fmt.Sprintf("Primary %s is read-only (%s). Remora will not make it writable: %s.", f.PrimaryAddr,
			ReadOnlyWords(f.Primary.State), why), manualOpening(f))
	}
	return writesToWritable(f)
}

// writesWithoutRoute is the answer for a cluster whose primary Remora does not know. Remora does
// not change its proxies, so they may still send writes to a server.
func writesWithoutRoute(f *facts.Facts) failover.Writes {
	r := NoRoute(f)
	w := impossible(phrase.Sentence(r.Message), facts.Instruction{Text: phrase.Sentence(r.Remedy), Command: r.Command})
	if p, ok := xslices.Find(f.Snapshot.Proxies, func(p topology.Proxy) bool {
		i := f.Snapshot.Instance(f.Snapshot.Resolve(p.Writer))
		return p.Writer != "" && (p.Mode == "" || p.Mode == topology.Open) &&
			(i == nil || i.Reach != topology.Down && (!i.Fresh() || i.State.Writable()))
	}); ok {
		w.Possible = failover.WritesUnknown
		w.Cause += fmt.Sprintf(" ProxySQL on %s sends writes to %s, but Remora cannot fail over.", p.Node, p.Writer)
	}
	return w
}

// failingStep is a sentence, after a space, about a step that keeps the open recovery from
// continuing; empty if there is none.
func failingStep(f *facts.Facts) string {
	for _, t := range f.Case.RepairAttempts {
		if !t.Failed() || t.Count < 2 || t.Last.Before(f.RecoveryStart()) {
			continue
		}
		if stages := plan.RemainingStages(f); len(stages) > 0 && slices.ContainsFunc(stages[0], t.AppliesTo) {
			return " " + phrase.Sentence(fmt.Sprintf("the step %q keeps failing: %s", t.Step, t.Error))
		}
	}
	return ""
}

// writesToWritable is the answer for a primary that is not read-only. Commits that wait also take
// all connections and keep their locks, so they come first.
func writesToWritable(f *facts.Facts) failover.Writes {
	isFull := f.Primary.State.HasTooManyConnections()
	w := writesThatWait(f)
	waits := w.Possible != failover.WritesPossible && f.Primary.State.SemiSync.Waiting > 0 &&
		f.Primary.State.Obstacle() == ""
	if why := facts.RefusesWrites(f, f.Primary); why != "" && !isFull && !waits {
		return impossible(fmt.Sprintf("Primary %s is not read-only, but applications cannot write: %s.",
			f.PrimaryAddr, strings.TrimSuffix(why, ".")),
			facts.Instruct("Fix the cause on %s. Remora does not fix it automatically, and a failover would not help.",
				f.PrimaryAddr))
	}
	if s := facts.StallOf(f); s != nil && w.Possible == failover.WritesPossible {
		w = writesThatStall(f, s)
	}
	if st := f.Primary.State; w.Possible != failover.WritesPossible {
		// The commit that waits may be the heartbeat.
		if st.BinlogFilters != "" && st.SemiSync.Waiting == 1 && facts.RefusesWrites(f, f.Primary) == "" {
			w.Possible, w.Affected = failover.WritesUnknown, "Clients whose writes go to the binary log"
			w.Cause += " Writes that are excluded from the primary's binary log are not affected."
		}
		return withDuplicateID(f, w)
	}
	if isFull {
		return failover.Writes{Possible: failover.WritesPartly, Affected: "Clients that open a new connection",
			Cause:  fmt.Sprintf("Primary %s has reached max_connections and is refusing new connections.", f.PrimaryAddr),
			Remedy: "Find the client that is using the most connections, or increase max_connections."}
	}
	w = writesThroughProxies(f)
	if w.Possible == failover.WritesPossible {
		return writesBeforeMeasurement(f)
	}
	return w
}

// writesBeforeFailover is the answer for a primary that has to be replaced. It says whether an
// automatic failover will start.
func writesBeforeFailover(f *facts.Facts) failover.Writes {
	w := failover.Writes{Possible: failover.WritesImpossible, Cause: fmt.Sprintf("Primary %s is dead.", f.PrimaryAddr)}
	if lost := primaryLostTransactions(f); len(lost) > 0 {
		w.Cause = phrase.Sentence(lost[0].sentence)
	} else if facts.CannotCommit(f) {
		w.Cause = phrase.Sentence(DescribeStall(f, facts.StallOf(f)))
	} else if view := facts.ReplacedView(f.Primary); view != nil {
		w.Cause = phrase.Sentence(fmt.Sprintf("an unexpected server is responding at the address of primary %s: %s",
			f.PrimaryAddr, view.Error))
	}
	held := HeldBack(f)
	if len(held) == 0 {
		return withUsableCandidate(f, w)
	}
	first := MainReason(held)
	w.Cause += " Remora will not fail over: " + first.Message + "."
	r, condition := facts.Instruction{Text: phrase.Sentence(first.Remedy), Command: first.Command},
		"If that is not possible"
	switch isAboutCandidate := promotion.CheckOf(first.Rule) != "" && first.Rule != "durability"; {
	case f.Case.Observed:
		return withRemedy(w, facts.Instruct("Fail over with the tool that manages the cluster."))
	case slices.ContainsFunc(held, func(r failover.Refusal) bool { return r.Rule == "unlisted" }):
		return withRemedy(w, facts.InstructCommand(facts.ConfirmFencedCommand(f),
			"Start the sidecar on %s. If you cannot, stop ProxySQL there, then run COMMAND.",
			phrase.List(facts.ProxiesKeepingRoute(f))))
	case first.Rule != "known_loss" && slices.ContainsFunc(promotion.FailoverGuards(f),
		func(g failover.Refusal) bool { return g.Rule == first.Rule && g.Subject == first.Subject }):
		return withRemedy(w, r)
	case isAboutCandidate && f.Dead(f.PrimaryAddr): // the repair of a replica needs the primary
		r = restorePrimaryAction(f)
		if a := facts.OnlyWritable(f); a != "" {
			r.Text += fmt.Sprintf(" If you have promoted %s manually, finish the steps in docs/how-to/emergency.md "+
				"instead.", a)
		}
		if forcedFailoverAdvice(f, "") == (facts.Instruction{}) {
			r = r.Else(makePromotable(f, held))
		}
	case isAboutCandidate && forcedFailoverAdvice(f, "") != (facts.Instruction{}):
		r, condition = facts.Instruction{}, "To fail over anyway"
	case isAboutCandidate:
		r = withoutCandidateAction(f, r)
	}
	return withRemedy(w, r.Else(forcedFailoverAdvice(f, condition)))
}

// withUsableCandidate completes the answer if no rule refuses the failover.
func withUsableCandidate(f *facts.Facts, w failover.Writes) failover.Writes {
	if t := tallyOf(f, f.PrimaryAddr); f.Dead(f.PrimaryAddr) && t.valid+t.stranded == 0 {
		w.Cause += " Remora will not fail over, because it cannot reach any direct replica to confirm the failure."
		return withRemedy(w, facts.Instruct("Check the network between the sidecars and the servers.").
			Else(forcedFailoverAdvice(f, "If the primary is really down")))
	}
	w.Cause += " Remora is failing over."
	return w
}

// MainReason returns the most useful of several refusals.
func MainReason(held []failover.Refusal) failover.Refusal {
	if held[0].Rule != "no_candidate" || len(held) == 1 {
		return held[0]
	}
	// An instance that lacks only semi-sync replicas is closest to a promotion without force.
	for _, r := range held[1:] {
		isOther := func(o failover.Refusal) bool { return o.Subject == r.Subject && o.Rule != r.Rule }
		if r.Rule == "durability" && !slices.ContainsFunc(held, isOther) {
			return r
		}
	}
	return held[1] // why the first instance is not fit
}

// writesUnread is the answer for a primary that cannot be read but is not dead.
func writesUnread(f *facts.Facts) failover.Writes {
	w := failover.Writes{Possible: failover.WritesUnknown,
		Cause: fmt.Sprintf("No sidecar can currently read the status of primary %s.", f.PrimaryAddr)}
	switch {
	case isStuck(f) && outOfConnections(f):
		w.Cause = fmt.Sprintf("Primary %s has reached a connection limit%s.", f.PrimaryAddr, firstProbeError(f))
		w.Remedy = "Find the client that is using the most connections, or increase max_connections or " +
			"max_user_connections."
	case isStuck(f):
		w.Cause = fmt.Sprintf("Primary %s is responding, but Remora cannot query it%s.", f.PrimaryAddr, firstProbeError(f))
		w.Remedy = stuckPrimaryAction(f)
	case f.Primary != nil && f.Primary.Reach == topology.Down:
		w.Cause = fmt.Sprintf("The sidecars cannot reach primary %s, but %s binary log events from it.",
			f.PrimaryAddr, ReceiversWords(f.Receivers(f.PrimaryAddr)))
		w.Remedy = fmt.Sprintf("Check the network between the sidecars and %s.", f.PrimaryAddr)
	case f.Primary != nil && f.Primary.Reach == topology.Partial:
		w.Cause = fmt.Sprintf("Primary %s is unreachable from %s, and the other sidecars have not checked it recently.",
			f.PrimaryAddr, phrase.List(facts.ObserversOfFailure(f, f.Primary)))
	}
	return withMeasuredFailure(f, w)
}

// withMeasuredFailure replaces an unknown answer if a proxy has measured that writes fail. A
// failover is then the last resort. For a primary that responds, that requires that no proxy can
// write, and that the cause is neither a connection limit nor the schema.
func withMeasuredFailure(f *facts.Facts, w failover.Writes) failover.Writes {
	n := slices.IndexFunc(f.Snapshot.Proxies, func(p topology.Proxy) bool {
		return failureAt(p, f.PrimaryAddr, true) != nil
	})
	if n < 0 {
		return w
	}
	p, measured := f.Snapshot.Proxies[n], writesThroughProxies(f)
	if measured.Possible == failover.WritesPossible { // that proxy is not in service
		return w
	}
	// If no sidecar can connect, nothing suggests that the other proxies can write.
	if measured.Possible != failover.WritesPartly || f.Primary == nil || f.Primary.Reach != topology.Down {
		w.Possible, w.Affected = measured.Possible, measured.Affected
	}
	w.Cause += " " + phrase.Sentence(describeProxyFailure(p, failureAt(p, f.PrimaryAddr, true)))
	if w.Remedy == "" || isStuck(f) && (w.Possible != failover.WritesImpossible || outOfConnections(f) ||
		isSchemaError(failureAt(p, f.PrimaryAddr, true).Errno)) {
		return w
	}
	return withRemedy(w, facts.Instruction{Text: w.Remedy}.Else(forcedFailoverAdvice(f, "If that takes too long")))
}

// proxiesInService leaves out agents that start or do not report, unless there are no others.
// Agents come and go with their applications, and silent ones have their own finding.
func proxiesInService(f *facts.Facts) []topology.Proxy {
	list := xslices.Filter(f.Snapshot.Proxies, func(p topology.Proxy) bool {
		return !p.IsStartingAgent() && (!p.Agent || !p.LeaseExpired)
	})
	if len(list) == 0 {
		return f.Snapshot.Proxies
	}
	return list
}

// writesThroughProxies counts the proxies that send writes to the primary.
func writesThroughProxies(f *facts.Facts) failover.Writes {
	var causes, nodes []string
	var actions facts.Instruction
	silent := 0 // a silent sidecar may have left its proxy open
	inService := proxiesInService(f)
	if len(inService) == 0 && f.Case.NeedsProxy {
		return impossible("Clients of this cluster need ProxySQL, but no ProxySQL is in service.", facts.Instruct(
			"Check the nodes with `remora node list`. If the sidecars on the ProxySQL hosts are stopped, start "+
				"one. If the nodes are drained, return one to service."))
	}
	for _, p := range inService {
		cause, action := facts.ClosedProxy(f, p)
		if cause == "" {
			cause, action = writerFailure(f, p)
		}
		if cause != "" {
			causes, nodes = append(causes, cause), append(nodes, p.Node)
			if mayBeOpen(p) {
				silent++
			}
			actions = actions.Then(action)
		}
	}
	w := withRemedy(failover.Writes{Possible: failover.WritesPossible, Cause: strings.Join(causes, " ")}, actions)
	switch {
	case silent > 0 && silent == len(causes):
		w.Possible, w.Affected = failover.WritesUnknown, "Possibly clients that use the proxy on "+phrase.List(nodes)
		if open := len(inService) - silent; open > 0 && writesBeforeMeasurement(f).Possible == failover.WritesPossible {
			w.Cause += fmt.Sprintf(" Clients can write through ProxySQL on %s.", others(open))
		}
	case len(causes) > 0 && len(causes) == len(inService):
		w.Possible = failover.WritesImpossible
	case len(causes) > 0:
		w.Possible, w.Affected = failover.WritesPartly, "Clients that use the proxy on "+phrase.List(nodes)
	}
	return w
}

// mayBeOpen reports whether the sidecar is silent and nothing shows that its proxy blocks writes.
func mayBeOpen(p topology.Proxy) bool {
	return (p.LeaseExpired || p.Seen.IsZero()) && !p.ProcessEnded && p.CutoffMethod == "" && !p.NeverReached && !p.Hung
}

func others(n int) string {
	if n == 1 {
		return "the other node"
	}
	return fmt.Sprintf("the other %d nodes", n)
}

// HeldBack returns the reasons that prevent an automatic failover, whether the primary is dead or
// not.
func HeldBack(f *facts.Facts) []failover.Refusal {
	if f.PrimaryAddr == "" || f.Case.Intent != nil {
		return nil
	}
	list := promotion.FailoverGuards(f)
	q := promotion.Criteria{Kind: failover.KindFailover}
	if ch := promotion.Choose(f, q); !ch.Wait {
		list = append(list, ch.Refusals...)
	}
	promotion.CompleteRefusals(f.Snapshot.Cluster, list)
	return list
}

package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/catalogue"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/replication/promotion"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/internal/xslices"
)

// Possibilities are all values of Possible.
var Possibilities = []model.Possible{model.WritesPossible, model.WritesPartly, model.WritesImpossible,
	model.WritesUnknown, model.WritesElsewhere}

// ClientWrites returns whether clients can write, with the cause. Its actions are only proposals.
func ClientWrites(c *assess.Cluster) model.Writes {
	w, isDecided := writesOfSite(c)
	if !isDecided {
		w = explainWrites(c)
	}
	return Complete(c, w)
}

// Complete adds to an answer its certainty, who is affected, and since when.
func Complete(c *assess.Cluster, w model.Writes) model.Writes {
	if w.Possible == model.WritesImpossible {
		w = withUnseenWrites(c, w)
	}
	if w.Possible == model.WritesPossible {
		w.SilentAgents = len(xslices.Filter(c.Snapshot.Proxies, func(p topology.Proxy) bool {
			return p.Agent && p.LeaseExpired && !p.IsLeaving && !p.IsStartingAgent()
		}))
	}
	w.CommittedAt = c.SeenCommits().Last
	w = w.At(c.Snapshot.TakenAt)
	if w.Possible.IsNormal() {
		return w
	}
	if w.Possible == model.WritesUnknown {
		w.Affected = cmp.Or(w.Affected, "Perhaps all clients")
	}
	w.Affected = cmp.Or(w.Affected, "All clients")
	w = withDNS(c, w)
	if len(w.Actions) == 0 {
		w.Actions = []advice.Action{advice.Wait.Now().Saying("Remora is still checking. If this lasts for more than a few " +
			"seconds, read the logs of the sidecars")}
	}
	w.Since = StoppedSince(c, w.Possible)
	return w
}

// impossible is the answer if no client can write.
func impossible(cause string, actions ...advice.Action) model.Writes {
	return model.Writes{Possible: model.WritesImpossible, Cause: cause, Actions: actions}
}

// explainWrites returns the answer without its time.
func explainWrites(c *assess.Cluster) model.Writes {
	in := c.Intent
	switch {
	case c.PrimaryAddr == "":
		return writesWithoutRoute(c)
	case in != nil && !in.Regroups() && !c.IsNewRouteCommitted():
		return writesDuringRecovery(c).Because(c.ProbeFailures(c.Primary)...)
	case c.NeedsFailover():
		return withDuplicateID(c, writesBeforeFailover(c))
	case !c.Primary.Fresh():
		return withFailover(c, withDuplicateID(c, writesUnread(c).Because(c.ProbeFailures(c.Primary)...)))
	case !c.Primary.IsWritableOrTop():
		why := repair.WhyNotOpen(c)
		if why == nil {
			return impossible(fmt.Sprintf("Primary %s is read-only (%s). Remora is making it writable.", c.PrimaryAddr,
				c.Primary.ReadOnlyWords()), awaitRepair(c, c.PrimaryAddr, advice.Wait.Now())).
				Because(seenOn(c.Primary, topology.CauseReadOnly))
		}
		return impossible(fmt.Sprintf("Primary %s is read-only (%s). Remora will not make it writable: %s.", c.PrimaryAddr,
			c.Primary.ReadOnlyWords(), why), manualOpening(c)...).Because(seenOn(c.Primary, topology.CauseReadOnly))
	}
	return WritesToWritable(c)
}

// writesWithoutRoute is the answer for a cluster whose primary Remora does not know. Remora does
// not change its proxies, so they may still send writes to a server.
func writesWithoutRoute(c *assess.Cluster) model.Writes {
	r := decision.NoRoute(c)
	w := impossible(phrase.Sentence(r.Message), actionOf(r))
	if p, ok := xslices.Find(c.Snapshot.Proxies, func(p topology.Proxy) bool {
		s := c.Server(c.Resolve(p.Writer))
		sendsWrites := p.Writer != "" && (p.Mode == "" || p.Mode == topology.Open)
		isDown := s != nil && s.Reach == topology.Down
		isReadOnly := s.Fresh() && !s.IsWritableOrTop()
		return sendsWrites && !isDown && !isReadOnly
	}); ok {
		w.Possible = model.WritesUnknown
		w.Cause += fmt.Sprintf(" ProxySQL on %s sends writes to %s, but Remora cannot fail over.", p.Node, p.Writer)
	}
	mayAcceptWrites := func(s *assess.Server) bool { return s.Reach != topology.Down && (!s.Fresh() || s.IsWritableOrTop()) }
	if c.Observed && (len(c.Servers) == 0 || slices.ContainsFunc(c.Servers, mayAcceptWrites)) { // clients may use another way
		w.Possible = model.WritesUnknown
	}
	return w
}

// failingStep is a sentence, after a space, about a step that keeps the open recovery from
// continuing; empty if there is none.
func failingStep(c *assess.Cluster, stage model.Stage) string {
	for _, t := range c.Attempts.Of(model.OwnerRepair) {
		if !t.Failed() || t.Count < 2 || t.Last.Before(c.RecoveryStart()) {
			continue
		}
		if slices.ContainsFunc(stage, t.AppliesTo) {
			return " " + phrase.Sentence(fmt.Sprintf("the step %q keeps failing: %s", t.Step, t.Error))
		}
	}
	return ""
}

// WritesToWritable is the answer for a primary that is not read-only.
func WritesToWritable(c *assess.Cluster) model.Writes {
	if w := writesOnServer(c); w.Possible != model.WritesPossible {
		return w
	}
	if w := writesThroughProxies(c); w.Possible != model.WritesPossible {
		if isIntermittent(c) {
			w.Cause, w.Actions = phrase.Sentence(describeIntermittent(c))+" "+w.Cause, leaveIntermittent(c)
		}
		return w
	}
	return writesBeforeMeasurement(c)
}

// writesOnServer returns whether a primary that is not read-only commits. Commits that wait also
// take all connections and keep their locks, so they come first.
func writesOnServer(c *assess.Cluster) model.Writes {
	isFull := c.Primary.HasTooManyConnections()
	w := writesThatWait(c)
	waits := w.Possible != model.WritesPossible && c.Primary.Commits.Waiting > 0 &&
		c.Primary.Obstacle == nil
	if b := c.BlockageOf(c.PrimaryAddr); b != nil && b.IsLocked && !waits && c.Primary.Commits.Waiting == 0 {
		return writesBehindLock(c, b).Because(b.Cause())
	}
	if why := c.RefusesWrites(c.Primary); why != nil && !isFull && !waits {
		return impossible(fmt.Sprintf("Primary %s is not read-only, but applications cannot write: %s.",
			c.PrimaryAddr, strings.TrimSuffix(why.String(), ".")), read(stallPage, c.PrimaryAddr).Saying(
			"find out who needs this setting or lock. Remora does not remove it, and a failover would not help")).
			Because(lockInTest(c)...)
	}
	if s := c.StallOf(); s != nil && w.Possible == model.WritesPossible {
		w = writesThatStall(c, s)
	}
	if w.Possible != model.WritesPossible {
		return withFailover(c, withDuplicateID(c, withUnloggedWrites(c, w)))
	}
	if isFull && !c.Heartbeats.ClientsCommit {
		return writesWithoutConnections(c).Because(seenOn(c.Primary, topology.CauseConnectionLimit))
	}
	return w
}

// withUnloggedWrites corrects the answer if the only commit that waits may be the heartbeat.
func withUnloggedWrites(c *assess.Cluster, w model.Writes) model.Writes {
	if c.Primary.BinlogFilters != "" && c.Primary.Commits.Waiting == 1 && c.RefusesWrites(c.Primary) == nil {
		w.Possible, w.Affected = model.WritesUnknown, "Clients whose writes go to the binary log"
		w.Cause += " Writes that are excluded from the primary's binary log are not affected."
	}
	return w
}

// writesBehindLock is the answer if writes wait for a lock. The heartbeats or the proxies show
// whether that affects all clients.
func writesBehindLock(c *assess.Cluster, b *model.Blockage) model.Writes {
	w := impossible(b.DescribeLock(fmt.Sprintf("Writes on primary %s are waiting", c.PrimaryAddr)), lockActions(b)...)
	if b.Holder == nil {
		w.Actions = append(w.Actions, findLock(c.PrimaryAddr))
	}
	if s := c.StallOf(); s == nil && c.RefusesWrites(c.Primary) == nil &&
		writesThroughProxies(c).Possible != model.WritesImpossible {
		w.Possible, w.Affected = model.WritesUnknown, "Clients of the locked table, and all others once ProxySQL's "+
			"pool is full"
	}
	return w
}

// writesWithoutConnections is the answer for a primary at its connection limit. ProxySQL shares its
// connections, so no client can rely on one. Only the proxies show whether writes still succeed.
func writesWithoutConnections(c *assess.Cluster) model.Writes {
	w := impossible(fmt.Sprintf("Primary %s has reached its connection limit%s.", c.PrimaryAddr, firstProbeError(c)),
		read(connectionsPage, c.PrimaryAddr).Saying("find out what uses the connections"))
	if b := c.BlockageOf(c.PrimaryAddr); b != nil && b.Busiest != "" {
		w.Cause += " " + phrase.Sentence(b.Busiest)
	}
	if measured := writesThroughProxies(c).Possible; measured != model.WritesImpossible {
		w.Possible, w.Affected = model.WritesUnknown, "Clients that need a new connection from ProxySQL to the primary"
		if measured == model.WritesPartly {
			w.Possible = measured
		}
	}
	return w
}

// writesBeforeFailover is the answer for a primary that has to be replaced. It says whether an
// automatic failover will start.
func writesBeforeFailover(c *assess.Cluster) model.Writes {
	w := model.Writes{Possible: model.WritesImpossible, Cause: describeDeath(c)}
	if lost := decision.PrimaryLostTransactions(c); lost != nil {
		w.Cause = phrase.Sentence(lost.Message)
	} else if c.CannotCommit() {
		w.Cause, w.Causes = phrase.Sentence(decision.DescribeStall(c, c.StoppedWrites())), byStall(c, hit{})
	} else if view := c.Primary.ReplacedView(); view != nil {
		w.Cause = phrase.Sentence(fmt.Sprintf("an unexpected server is responding at the address of primary %s: %s",
			c.PrimaryAddr, view.Error))
	} else if c.Primary.AcceptsLogins() && writesThroughProxies(c).Possible != model.WritesImpossible {
		w.Possible = model.WritesUnknown // a status query that does not end shows nothing about commits
	}
	w = w.Because(c.ProbeFailures(c.Primary)...)
	held := HeldBack(c)
	if len(held) == 0 {
		return withUsableCandidate(c, w)
	}
	if preparing, isPreparing := withPreparation(c, w, held); isPreparing {
		return preparing
	}
	first := decision.MainReason(held)
	w.Cause += " Remora will not fail over: " + strings.TrimSuffix(first.Message, ".") + "." + describeKeptTransactions(c, first)
	w.Actions = actionsInsteadOfFailover(c, first, held)
	return w
}

// describeDeath describes what the sidecars have seen of a dead primary. Only a refused connection
// shows that its process has ended.
func describeDeath(c *assess.Cluster) string {
	switch {
	case c.Primary.HasEnded():
		return fmt.Sprintf("Primary %s is dead.", c.PrimaryAddr)
	case c.Primary.AcceptsLogins():
		return fmt.Sprintf("Primary %s accepts logins, but its status query does not end, and no replica receives from it.",
			c.PrimaryAddr)
	case hasUnresolvedName(c.ProbeFailures(c.Primary)):
		return fmt.Sprintf("The name of primary %s cannot be resolved, and no replica receives from it.", c.PrimaryAddr)
	}
	return fmt.Sprintf("Primary %s does not answer, and no replica receives from it.", c.PrimaryAddr)
}

// actionsInsteadOfFailover proposes what to do about the main refusal of a failover.
func actionsInsteadOfFailover(c *assess.Cluster, first model.Refusal, held []model.Refusal) []advice.Action {
	switch {
	case c.Observed:
		return []advice.Action{advice.UseOtherTool.Now()}
	case slices.ContainsFunc(held, func(r model.Refusal) bool { return r.Rule == model.RuleSilentProxy }):
		nodes := c.ProxiesKeepingRoute()
		return []advice.Action{advice.CheckSidecar.At(nodes...), advice.ConfirmFenced.At(nodes...)}
	case first.Action != nil:
		return append([]advice.Action{*first.Action}, failoverActions(c)...)
	case first.Rule == model.RuleManual:
		return append(failoverActions(c), withoutCandidate(c, held)...)
	case promotion.CheckOf(first.Rule) != "" && !isOfSemiSync(first):
		return withoutCandidate(c, held)
	case isOfSemiSync(first) && c.IsDead(c.PrimaryAddr):
		list := startServers(c)
		if safe := followerActions(c, first); len(safe) > 0 {
			list = append(list, safe...)
		} else if len(list) == 1 && first.Rule == model.RuleTooFewReplicas { // a running replica can be corrected
			list = slices.Insert(list, 0, actionOf(first))
		} else if len(list) == 1 {
			list = append(list, actionOf(first))
		}
		return append(list, failoverActions(c)...)
	}
	return append([]advice.Action{actionOf(first)}, failoverActions(c)...)
}

// startServers proposes to get back a dead primary, or any replica that Remora cannot read.
func startServers(c *assess.Cluster) (list []advice.Action) {
	for _, s := range c.Others() {
		if !s.Fresh() {
			list = append(list, restoreServer(c, s))
		}
	}
	return append(list, restorePrimary(c)...)
}

// withUsableCandidate completes the answer if no rule refuses the failover.
func withUsableCandidate(c *assess.Cluster, w model.Writes) model.Writes {
	if t := c.CountReplicas(c.PrimaryAddr); c.IsDead(c.PrimaryAddr) && t.Valid+t.Stranded == 0 {
		w.Cause += " Remora will not fail over, because it cannot reach any direct replica to confirm the failure."
		w.Actions = append(startServers(c), failoverActions(c)...)
		return w
	}
	w.Cause += " Remora is failing over."
	w.Actions = []advice.Action{advice.Wait.Now().Saying("writes return when the failover has ended")}
	return w
}

// isOfSemiSync reports whether a failover is refused because semi-sync replicas are missing.
func isOfSemiSync(no model.Refusal) bool {
	return no.Rule == model.RuleDurability || no.Rule == model.RuleTooFewReplicas
}

// writesUnread is the answer for a primary that cannot be read but is not dead.
func writesUnread(c *assess.Cluster) model.Writes {
	w := model.Writes{Possible: model.WritesUnknown,
		Cause: fmt.Sprintf("No sidecar can currently read the status of primary %s.", c.PrimaryAddr)}
	switch {
	case c.IsShuttingDown():
		return impossible(fmt.Sprintf("Primary %s is shutting down. A failover can begin when its replicas are "+
			"disconnected, after about 10 s.", c.PrimaryAddr), waitOrResume(c))
	case isStuck(c) && outOfConnections(c):
		return writesWithoutConnections(c)
	case c.Primary.AcceptsLogins() && !isIntermittent(c):
		w.Cause = fmt.Sprintf("Primary %s accepts logins, but its status query does not end.", c.PrimaryAddr)
		w.Actions = append([]advice.Action{restoreServer(c, c.Primary)}, lastResort(c)...)
	case isStuck(c):
		w.Cause = fmt.Sprintf("Primary %s is responding, but Remora cannot query it%s.", c.PrimaryAddr, firstProbeError(c))
		w.Actions = []advice.Action{findUnreachable(c.PrimaryAddr)}
	case hasUnresolvedName(c.ProbeFailures(c.Primary)):
		w.Cause = fmt.Sprintf("The name of primary %s cannot be resolved%s.", c.PrimaryAddr, firstProbeError(c))
		w.Actions = []advice.Action{findUnreachable(c.PrimaryAddr)}
	case isIntermittent(c):
		w.Cause, w.Actions = phrase.Sentence(describeIntermittent(c)), leaveIntermittent(c)
	case c.Primary != nil && c.Primary.Reach == topology.Down && acceptsConnections(c.Primary):
		w.Cause = fmt.Sprintf("Primary %s accepts connections but answers none, and %s binary log events from it.",
			c.PrimaryAddr, decision.ReceiversWords(c.Receivers(c.PrimaryAddr)))
		w.Actions = append([]advice.Action{read(unreachablePage, c.PrimaryAddr).Saying("check the load of %s, and "+
			"whether its thread pool is blocked", c.PrimaryAddr)}, lastResort(c)...)
	case c.Primary != nil && c.Primary.Reach == topology.Down:
		w.Cause = fmt.Sprintf("The sidecars cannot reach primary %s, but %s binary log events from it.",
			c.PrimaryAddr, decision.ReceiversWords(c.Receivers(c.PrimaryAddr)))
		w.Actions = append([]advice.Action{checkNetwork("an application host", c.PrimaryAddr)}, lastResort(c)...)
	case c.Primary != nil && c.Primary.Reach == topology.Partial:
		w.Cause = fmt.Sprintf("Primary %s is unreachable from %s, and the other sidecars have not checked it recently.",
			c.PrimaryAddr, phrase.List(c.ObserversOfFailure(c.Primary)))
	}
	return withMeasuredFailure(c, w)
}

// withMeasuredFailure replaces an unknown answer if a proxy has measured that writes fail. A
// failover is then the last resort. For a primary that responds, that requires that no proxy can
// write, and that the cause is not a connection limit.
func withMeasuredFailure(c *assess.Cluster, w model.Writes) model.Writes {
	n := slices.IndexFunc(c.Snapshot.Proxies, func(p topology.Proxy) bool {
		return p.FailureAt(c.PrimaryAddr, true) != nil
	})
	if n < 0 {
		return w
	}
	p, measured := c.Snapshot.Proxies[n], writesThroughProxies(c)
	if measured.Possible == model.WritesPossible { // that proxy is not in service
		return w
	}
	// If no sidecar can connect, nothing suggests that the other proxies can write.
	if measured.Possible != model.WritesPartly || c.Primary == nil || c.Primary.Reach != topology.Down {
		w.Possible, w.Affected = measured.Possible, measured.Affected
	}
	w.Cause += " " + phrase.Sentence(describeProxyFailure(p, p.FailureAt(c.PrimaryAddr, true)))
	if len(w.Actions) == 0 || (isStuck(c) && w.Possible != model.WritesImpossible) {
		return w
	}
	w.Actions = append(w.Actions, lastResort(c)...)
	return w
}

// lastResort proposes a forced failover from a primary that is not shown to be dead. At first it
// proposes none: in the moment after a crash, the replicas also seem to be receiving.
func lastResort(c *assess.Cluster) []advice.Action {
	const settling = 3 * time.Second
	if c.Primary.WasRead() && c.Snapshot.TakenAt.Sub(c.Primary.ReadAt) < settling {
		return nil
	}
	return failoverActions(c)
}

// HeldBack returns [decision.FailoverBlockers] with their titles and commands.
func HeldBack(c *assess.Cluster) []model.Refusal {
	list := decision.FailoverBlockers(c)
	catalogue.CompleteRefusals(c.Snapshot.Cluster, list)
	return list
}

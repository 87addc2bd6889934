package repair

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/guard"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/promotion"
	"github.com/remora-ha/remora/internal/xslices"
)

// Repairs returns the corrections that the `repair` section of the policy allows. There are none
// while an intent is open. Repairs set every server except the routed writer read-only, and let
// it replicate from the writer if its transactions permit that. They never make another server
// writable. The package comment says when they delete transactions. Repairs that have failed too
// often are missing. In an observed cluster there are none. In a paused one, Remora only sets a
// server read-only that accepts writes next to the primary, and keeps the syncing correct. [Due]
// says whether a repair may run now.
func Repairs(c *assess.Cluster) []model.Step {
	if c.Observed {
		return nil
	}
	paused := c.RefuseInactive() != nil
	return withOneClone(c, slices.DeleteFunc(withOneReconnect(c, WantedRepairs(c)), func(s model.Step) bool {
		ignoresPause := fences(c, s) || s.Kind == model.RelaxSyncing || s.Kind == model.RestoreSyncing
		return (!s.RetriesForever() && IsExhausted(c, s)) || (paused && !ignoresPause)
	}))
}

// WantedRepairs returns all repairs that the policy allows, also those that have failed too often.
func WantedRepairs(c *assess.Cluster) []model.Step {
	if c.Intent != nil || c.PrimaryAddr == "" {
		return nil
	}
	steps := append(syncingRepairs(c), keepSyncing(c)...)
	add := func(s model.Step, wanted bool) {
		if wanted {
			s.BlocksWrites = commitsWaitFor(c, s) || reattachesForFailover(c, s)
			steps = append(steps, s)
		}
	}
	for _, server := range c.Servers {
		if !server.Fresh() || mayBeMember(c, server) {
			continue
		}
		repairServer(c, server, add)
	}
	if c.Policy.Repair.BrokenReplication && c.NeedsFailover() {
		steps = append(steps, promotion.RetrySteps(c, model.OwnerRepair)...)
	}
	if next := c.NextTopServer(); next != "" { // the old top server keeps applying
		steps = append(steps, xslices.Filter(semiSyncRepairs(c), func(s model.Step) bool { return s.Target != next })...)
	}
	if c.IsRewritingHistory() {
		return allowed(c, steps)
	}
	settings := semiSyncRepairs(c)
	if len(settings) == 0 {
		settings = repairPasswordOrHeartbeatPeriod(c)
	}
	return append(allowed(c, slices.Concat(steps, settings, restoreSettings(c))), emptyServerClones(c)...)
}

func repairServer(c *assess.Cluster, s *assess.Server, add func(step model.Step, wanted bool)) {
	switch {
	case s.Addr != c.PrimaryAddr && s.IsWritableOrTop():
		add(fenceRogueWriter(c, s))
	case c.NextTopServer() != "" && c.NextTopServer() != s.Addr: // the rebuild waits for these files
		add(saveExtra(c, s))
	case c.IsRewritingHistory():
		return
	case s.Addr == c.PrimaryAddr:
		add(openPrimary(c))
		add(detachPrimary(c))
		add(primaryEvents(c))
		add(reserveRemoved(c))
	case c.ActiveRejoin(s.Addr) != nil && (s.Record.Cloning == nil || c.ActiveRejoin(s.Addr).Current() != nil):
		return
	case s.MultiSource():
		step, wanted := moveChannel(c, s)
		if !wanted {
			step, wanted = Resume(c, s)
		}
		add(step, wanted)
	case s.Record.Cloning != nil:
		// An interrupted CLONE leaves super_read_only off, and the next one waits until it is on.
		add(model.Step{Kind: model.SetReadOnly, Target: s.Addr,
			Reason: fmt.Sprintf("%s has incomplete data, and some accounts can still write to it because super_read_only is off", s.Addr)},
			!s.IsFullyReadOnly())
		add(autoClone(c, s))
	default:
		repairReplica(c, s, add)
	}
}

// mayBeMember reports whether a server is in a Galera or Group Replication group, or may be joining
// that of the primary.
func mayBeMember(c *assess.Cluster, s *assess.Server) bool {
	return s.IsGroupMember() || (c.Primary.IsGroupMember() && !s.IsReplica())
}

// allowed returns the steps that the guard allows, and that do not undo an operator's move.
func allowed(c *assess.Cluster, steps []model.Step) (list []model.Step) {
	for _, step := range steps {
		if step, no := guard.Check(c, step, guard.Consent{ComparesTablesLater: true}); no == nil && !undoesMove(c, step) {
			list = append(list, step)
		}
	}
	return list
}

// commitsWaitFor reports whether commits are blocked, and a repair connects a replica that could
// acknowledge them. The first attempt ends no sessions, because it or another replica may be
// enough. Repairs after a replication error keep their limit of attempts.
func commitsWaitFor(c *assess.Cluster, s model.Step) bool {
	connects := s.Kind == model.Repoint || s.Kind == model.StartReplica
	if !connects || c.Resolve(s.Source) != c.PrimaryAddr || c.Policy.Durability != policy.SemiSync {
		return false
	}
	if !isBlocked(c) || lastsFor(c, BlockedCode, c.PrimaryAddr) < assess.StalledFor {
		return false
	}
	r, tried := c.Server(s.Target), c.LastTry(s)
	couldAcknowledge := r.IsReplica() && !r.MultiSource() && r.CanAcknowledge() && !r.HasIDOfPrimary()
	if !couldAcknowledge || len(r.Channel().Stops) > 0 {
		return false
	}
	return tried.Failed() && tried.Solution == ""
}

// reattachesForFailover reports whether a repair moves a replica to a primary that cannot commit,
// and no other replica follows that primary. Only then can a failover replace it. So writes wait
// for this replica, and a lock there must not keep it at its old source.
func reattachesForFailover(c *assess.Cluster, s model.Step) bool {
	if s.Kind != model.Repoint || c.Resolve(s.Source) != c.PrimaryAddr || !c.CannotCommit() {
		return false
	}
	r := c.Server(s.Target)
	isCandidate := !r.IsDelayed() && !r.MultiSource() && c.Policy.Failover == policy.Automatic
	return isCandidate && len(c.Under(c.PrimaryAddr)) == 0
}

// undoesMove reports whether a repair would disturb an operator's move, or start a replica that an
// operator has stopped or detached.
func undoesMove(c *assess.Cluster, s model.Step) bool {
	_, starts := s.Starts()
	connects := starts || s.Kind == model.Clone
	if !connects || s.Target == c.PrimaryAddr {
		return false
	}
	return c.IsMoving(s.Target) || c.Record(s.Target).Manual.IsSuspended()
}

// DeadIntermediate returns the dead intermediate primary from which a repair takes a replica; empty
// for other repairs. The old primary of the last recovery does not count.
func DeadIntermediate(c *assess.Cluster, s model.Step) topology.Addr {
	source := c.SourceOf(s.Target)
	if s.Kind != model.Repoint || source == c.PrimaryAddr || !c.IsDead(source) || !c.Server(source).IsReplica() {
		return ""
	}
	return source
}

// Successor returns the source from which the replicas of a dead intermediate primary replicate
// now; empty if none of them does. isComplete says that no replica with a new source is still
// starting. A replica that an operator has stopped needs only the new source.
func Successor(c *assess.Cluster, dead topology.Addr, replicas []topology.Addr) (source topology.Addr,
	isComplete bool) {
	isComplete = true
	for _, a := range replicas {
		if c.SourceOf(a) == dead || !c.ReplicatesFrom(a, c.PrimaryAddr) {
			continue
		}
		if c.Server(a).Replicates() || c.Record(a).Manual.IsSuspended() {
			source = cmp.Or(source, c.SourceOf(a))
		} else {
			isComplete = false
		}
	}
	return source, isComplete
}

// repairReplica adds the repairs of a read-only server that is not the primary.
func repairReplica(c *assess.Cluster, s *assess.Server, add func(step model.Step, wanted bool)) {
	if step, yes := setSuperReadOnly(c, s); yes {
		add(step, true)
		return
	}
	add(disableEvents(c, s))
	add(saveExtra(c, s))
	if nodes := c.ProxiesStillWritingTo(s); len(nodes) > 0 {
		add(c.KeepWaitingForReplicas(s, nodes))
		return
	}
	add(injectExtra(c, s))
	repoint := repointByPosition
	if c.UsesGTID {
		revert, isDue := autoRevert(c, s)
		if add(revert, isDue); isDue && s.HasOpenRevert() && !IsExhausted(c, revert) {
			return
		}
		add(autoClone(c, s))
		repoint = repointByGTID
	}
	if step, yes := repoint(c, s); yes {
		add(step, true)
		return
	}
	add(restartStep(c, s))
	add(reconnectStep(c, s))
}

// fenceRogueWriter makes a writable server read-only that is not the primary. Without a source it
// is a second writer, and no policy can prevent this. A replica is exempt if the policy says so,
// or if it may be the primary of another cluster.
func fenceRogueWriter(c *assess.Cluster, s *assess.Server) (model.Step, bool) {
	why := fmt.Sprintf("%s is writable, but %s is the primary", s.Addr, c.PrimaryAddr)
	if !s.Writable() {
		why = fmt.Sprintf("%s has a channel from the upstream, but %s is the top server", s.Addr, c.PrimaryAddr)
	}
	return model.Step{Kind: model.SetReadOnly, Target: s.Addr, Reason: why, ReadsStart: s.Writable() && !runsSinceItWasPrimary(s)},
		!s.IsReplica() || (c.Policy.Repair.WritableReplica && !c.MayBeForeignPrimary(s))
}

// WasOpenedByHand reports whether a server is writable although it is neither the primary, nor an
// old primary that has just returned. A statement or its option file has made it so.
func WasOpenedByHand(c *assess.Cluster, s *assess.Server) bool {
	if !s.Fresh() || s == c.Primary || !s.Writable() {
		return false
	}
	change := s.Record.PrimaryChange
	return change == nil || !change.AwaitsComparison
}

// setSuperReadOnly sets super_read_only on a MySQL server that has only read_only, which lets some
// accounts write. This is necessary before a rejoin that reverts or compares transactions: later
// writes would be overwritten unnoticed.
func setSuperReadOnly(c *assess.Cluster, s *assess.Server) (model.Step, bool) {
	if s.Record.Undo.Has(model.AllowedAdminWrites) && !s.IsFullyReadOnly() {
		return model.Step{Kind: model.SetReadOnly, Target: s.Addr,
			Reason: fmt.Sprintf("super_read_only is off on %s since its promotion was rolled back", s.Addr)}, true
	}
	if s.HasOpenRevert() && !s.IsFullyReadOnly() {
		return model.Step{Kind: model.SetReadOnly, Target: s.Addr,
			Reason: fmt.Sprintf("super_read_only is off on %s, and its revert has not ended", s.Addr)}, true
	}
	if s.IsFullyReadOnly() || c.Downtime(s.Addr) != nil || c.ReplicatesFrom(s.Addr, c.PrimaryAddr) {
		return model.Step{}, false
	}
	if s.IsReplica() && c.ExtraOf(s).Empty() { // a repoint is enough
		return model.Step{}, false
	}
	step, wanted := fenceRogueWriter(c, s)
	step.Reason = fmt.Sprintf("%s must be fully read-only before it can rejoin, but super_read_only is off", s.Addr)
	return step, wanted
}

func repointByGTID(c *assess.Cluster, s *assess.Server) (model.Step, bool) {
	source, why := sourceFor(c, s)
	step := model.Step{
		Kind: model.Repoint, Target: s.Addr, Source: source, SemiSync: c.ReplicaSemiSync(s),
		Reason:         why.String(),
		ChannelOptions: model.ChannelOptions{Model: c.ModelFor(s, source)},
	}
	if s.Replicates() && c.ReplicatesFrom(s.Addr, c.PrimaryAddr) {
		step.ReturnsTo = s.Channel().Addr
	}
	return step, why != nil && c.WouldDisconnect(s, source) == nil
}

// sourceFor selects the new source of a read-only server, with the reason; without a reason, the
// server is left alone.
func sourceFor(c *assess.Cluster, s *assess.Server) (source topology.Addr, why *reason.Reason) {
	if !c.Primary.Fresh() || c.Downtime(s.Addr) != nil || !canFollowPrimary(c, s) {
		return "", nil
	}
	if !s.IsReplica() {
		return c.PrimaryAddr, reason.If(c.Policy.Rejoin != policy.RejoinManual && !mayBeEmpty(c, s),
			"%s has no replication source, and all of its transactions are on primary %s", s.Addr, c.PrimaryAddr)
	}
	source = c.SourceOf(s.Addr)
	known := c.Server(source)
	switch src := s.ChannelTo(c.PrimaryAddr); {
	case src != nil && c.IsLeftUnstarted(s) && src.SQL == topology.ThreadNo && src.SQLError == "":
		return c.PrimaryAddr, reason.Newf("%s was repointed to primary %s, but replication was never started", s.Addr, c.PrimaryAddr)
	case known == nil || source == c.PrimaryAddr:
		return "", nil // an operator has configured a source outside of the cluster
	case wrongSource(c, s, known) != nil:
		return c.PrimaryAddr, reason.If(c.Policy.Repair.WrongSource, "%s replicates from %s", s.Addr, wrongSource(c, s, known))
	case c.IsDead(source) && c.Policy.Failover == policy.Automatic && c.Downtime(source) == nil && c.Policy.Repair.Orphans:
		return newSourceFor(c, s), reason.Newf("%s replicates from %s, which is dead", s.Addr, source)
	case couldReleaseCommits(c, s):
		return c.PrimaryAddr, reason.Newf("commits on primary %s are waiting for a semi-sync acknowledgement, "+
			"which %s can send once it replicates directly from the primary", c.PrimaryAddr, s.Addr)
	}
	return "", nil
}

// couldReleaseCommits reports whether commits wait, that a replica at the end of a chain could
// acknowledge them, and the policy lets Remora move it.
func couldReleaseCommits(c *assess.Cluster, s *assess.Server) bool {
	if !c.Policy.Repair.Orphans || c.Policy.Durability != policy.SemiSync {
		return false
	}
	areCommitsBlocked := lastsFor(c, BlockedCode, c.PrimaryAddr) >= assess.StalledFor
	return areCommitsBlocked && s.Channel().SQL == topology.ThreadYes && s.Below(c.Primary).WouldAcknowledge()
}

// canFollowPrimary reports whether a server can replicate from the primary: it has no errant
// transactions and can apply what the primary writes. As in a recovery, a replica with a taint
// stays a replica, and may acknowledge. A failover then accounts for it like for any other.
func canFollowPrimary(c *assess.Cluster, s *assess.Server) bool {
	hasSameRows := c.RowsMayDiffer(s.Addr, c.PrimaryAddr) == nil && c.HiddenExtra(s).Empty()
	return s.Below(c.Primary).CanMove() && (s.IsReplica() || hasSameRows)
}

// wrongSource describes what is wrong with the source of a replica. It is nil if the replica
// replicates from the primary, directly or through a chain that an operator has configured.
func wrongSource(c *assess.Cluster, s, source *assess.Server) *reason.Reason {
	switch {
	case !c.ReplicatesFrom(s.Addr, c.PrimaryAddr) && !(source.Fresh() && source.IsReplica()):
		return reason.Newf("%s, which does not replicate from primary %s", source.Addr, c.PrimaryAddr)
	case c.LeftBehind(s.Addr, source.Addr):
		return reason.New(DescribeFormerSource(c, s.Addr, source.Addr))
	}
	return nil
}

// DescribeFormerSource names a source that a replica should have left.
func DescribeFormerSource(c *assess.Cluster, replica, source topology.Addr) string {
	h := cmp.Or(c.Record(replica).PrimaryChange, &model.PrimaryChange{})
	return fmt.Sprintf("%s, but was a direct replica of the primary before the %s at %s UTC",
		source, h.Kind, h.EndedAt.UTC().Format(time.DateTime))
}

// newSourceFor selects the new source for a replica of a dead intermediate primary. Usually that is
// the primary. If the primary is in another data center, it is a replica in the same data center
// that has all transactions and a binary log.
func newSourceFor(c *assess.Cluster, orphan *assess.Server) topology.Addr {
	home := c.Policy.Server(orphan.Addr).DataCenter
	if !promotion.Crosses(c.Policy.Server(c.PrimaryAddr).DataCenter, home) {
		return c.PrimaryAddr
	}
	for _, s := range c.DirectReplicas {
		if s == orphan || c.Policy.Server(s.Addr).DataCenter != home {
			continue
		}
		isInService := s.Replicates() && c.Downtime(s.Addr) == nil
		hasCleanLog := s.LogsReplicated && !s.IsTainted() && s.Errant.Empty()
		if !isInService || !hasCleanLog {
			continue
		}
		if orphan.Below(s).IsCovered() && orphan.Below(s).Follows().Answer == assess.Yes {
			return s.Addr
		}
	}
	return c.PrimaryAddr
}

// fences reports whether a repair sets a server read-only that accepts writes next to the primary.
// A pause does not prevent that, because there must be one writer.
func fences(c *assess.Cluster, s model.Step) bool {
	server := c.Server(s.Target)
	return s.Kind == model.SetReadOnly && server.IsWritableOrTop() && !server.IsReplica()
}

// moveChannel lets the one channel of a multi-source replica that belongs to the cluster replicate
// from the primary, if its source is dead or wrong. The other channels are not changed.
func moveChannel(c *assess.Cluster, s *assess.Server) (model.Step, bool) {
	inside := xslices.Filter(s.Channels, func(src *assess.Channel) bool { return c.Server(src.Source) != nil })
	if len(inside) != 1 || !inside[0].GTID || !c.Primary.Fresh() {
		return model.Step{}, false
	}
	isInUse := inside[0].SQL == topology.ThreadYes || s.IsInterrupted(inside[0])
	if !isInUse || c.Downtime(s.Addr) != nil || s.Below(c.Primary).Follows().Answer != assess.Yes {
		return model.Step{}, false
	}
	old := c.Server(inside[0].Source)
	if old == c.Primary || !old.WasRead() || s.Below(c.Primary).HasExtraOfCluster() {
		return model.Step{}, false
	}
	isOrphan := c.IsDead(old.Addr) && c.Policy.Repair.Orphans && c.Downtime(old.Addr) == nil
	return model.Step{
		Kind: model.Repoint, Target: s.Addr, Source: c.PrimaryAddr,
		Reason: fmt.Sprintf("a replication channel on %s still points to %s, but %s is the primary",
			s.Addr, old.Addr, c.PrimaryAddr),
		ChannelOptions: model.ChannelOptions{Replaces: inside[0].Addr},
	}, isOrphan || (c.Policy.Repair.WrongSource && wrongSource(c, s, old) != nil)
}

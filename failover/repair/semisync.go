package repair

import (
	"cmp"
	"fmt"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/promotion"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// SilentAcknowledger says that a replica receives transactions but does not acknowledge them,
// although it should.
func SilentAcknowledger(f *facts.Facts, r *topology.Instance) bool {
	return f.Primary.Fresh() && f.Receives(r, f.PrimaryAddr) && f.Primary.State.SemiSync.SourceEnabled &&
		r.State.SemiSync.ReplicaEnabled && !r.State.SemiSync.ReplicaActive
}

// StalledFor is how long commits may be blocked although enough semi-sync replicas are connected.
const StalledFor = 2 * time.Second

// StalledCommits says that commits are blocked on the primary though enough replicas could
// acknowledge them; empty otherwise.
//
// The primary counts only new confirmations. If a replica received a transaction from another
// server, or its confirmation was lost, it reconnects after that position, and the waiting session
// gets no answer. The next transaction resolves this, because an acknowledgement covers all earlier
// ones. Remora does not write one: the server may no longer be the primary. It does not disable
// semi-sync either: meanwhile, commits would be acknowledged that no replica has.
func StalledCommits(f *facts.Facts) string {
	if !f.Primary.Fresh() || BlockedCommits(f) != "" {
		return ""
	}
	s := f.Primary.State.SemiSync
	if !s.SourceEnabled || !s.SourceActive || s.Stalled.D() < StalledFor {
		return ""
	}
	words := fmt.Sprintf("commits on primary %s have been stalled for %s: %s for %s, although %s connected",
		f.PrimaryAddr, phrase.Duration(s.Stalled.D()),
		phrase.Plural(s.Waiting, "session is waiting", "sessions are waiting"), phrase.Count(s.WaitCount, "acknowledgement"),
		phrase.Plural(s.Clients, "semi-sync replica is", "semi-sync replicas are"))
	have := Unacknowledged(f)
	if len(have) == 0 {
		return words + ". Too few replicas have received the transactions. Check whether the replicas can write their " +
			"relay logs, and whether a large transaction is in progress"
	}
	words += ". The transactions are already on " + topology.JoinAddrs(have)
	if facts.RefuseInactive(f) != nil || f.Policy.Durability != policy.SemiSync {
		return words
	}
	return words + ", so Remora is unblocking the waiting commits"
}

// Unacknowledged returns the replicas that already have the transactions of the blocked commits, if
// there are enough of them. They will not acknowledge these transactions any more.
func Unacknowledged(f *facts.Facts) (have []topology.Addr) {
	s := topology.SemiSync{}
	if f.Primary.Fresh() {
		s = f.Primary.State.SemiSync
	}
	if !s.SourceEnabled || !s.SourceActive || s.Stalled.D() < StalledFor || BlockedCommits(f) != "" {
		return nil
	}
	// Errant transactions from before the promotion are older than any waiting commit.
	recent := *f
	recent.Doubts = xslices.Filter(f.Doubts, func(x failover.Doubt) bool { return x.Reason != failover.ErrantWasPromoted })
	for _, r := range Acknowledgers(f) {
		if hasWaiting(f, r) && facts.DescribeMissingData(&recent, r.Addr) == "" {
			have = append(have, r.Addr)
		}
	}
	if len(have) < s.WaitCount {
		return nil
	}
	return have
}

// hasWaiting says that a replica has the transactions that wait for acknowledgements. On MySQL the
// primary does not count them as executed if it waits after the sync. A replica that is further
// ahead has other transactions with the same GTIDs.
func hasWaiting(f *facts.Facts, r *topology.Instance) bool {
	prim := f.Primary.State
	ahead := !prim.Executed.Contains(r.State.Received())
	return r.State.Covers(prim) && facts.AheadOfPrimary(f, r).Empty() &&
		(ahead || prim.Flavor != "mysql" || prim.SemiSync.WaitPoint != failover.AfterSync)
}

// semiSyncRepairs configure semi-sync as the policy wants. Replicas come first, one at a time
// because each reconnects, and then the primary.
func semiSyncRepairs(f *facts.Facts) []failover.Step {
	if f.Policy.Durability != policy.SemiSync {
		return unblockAppliers(f)
	}
	if have := Unacknowledged(f); len(have) > 0 {
		return []failover.Step{{Act: failover.ReleaseCommits, Target: f.PrimaryAddr, Until: f.Primary.State.Executed,
			Reason: fmt.Sprintf("commits on primary %s are waiting for acknowledgements, but the transactions are already on %s",
				f.PrimaryAddr, topology.JoinAddrs(have))}}
	}
	if !f.Policy.SemiSync.Manage || !f.Primary.Fresh() || !f.Primary.State.Writable() || f.Primary.State.IsReplica() ||
		facts.ManagedBy(f.Primary) != "" {
		return nil
	}
	for _, r := range f.DirectReplicas {
		if why := WhyNoAcknowledgements(f, r); why != "" && (mayReconnect(f, r) || waitsAsSource(f, r)) && !isNeeded(f, r) &&
			len(facts.ProxiesStillWritingTo(f, r)) == 0 {
			return []failover.Step{{Act: failover.SetSemiSync, Target: r.Addr, SemiSync: facts.ReplicaSemiSync(f, r),
				Reason: why}}
		}
	}
	if f.Primary.State.SemiSync.NoSource {
		return nil // the plugin is missing: see PolicyMismatch
	}
	plan, why := sourceAdjustment(f)
	if plan.Unmet(f.Primary.State) == "" {
		return nil
	}
	return []failover.Step{{Act: failover.SetSemiSync, Target: f.PrimaryAddr, SemiSync: plan, Reason: why}}
}

// unblockAppliers disables the wait for acknowledgements on replicas, because it can block their
// applier.
func unblockAppliers(f *facts.Facts) []failover.Step {
	for _, r := range f.DirectReplicas {
		plan := facts.ReplicaSemiSync(f, r)
		if r.Fresh() && plan.Unmet(r.State) != "" && r.State.SemiSync.Waiting > 0 && f.Downtime(r.Addr) == nil {
			return []failover.Step{{Act: failover.SetSemiSync, Target: r.Addr, SemiSync: plan,
				Reason: fmt.Sprintf("replica %s is not applying transactions: it is also configured as a semi-sync source, "+
					"so its SQL thread waits for acknowledgements", r.Addr)}}
		}
	}
	return nil
}

// sourceAdjustment is the new semi-sync setting of the primary with the reason; nil if it stays. If
// enough replicas are ready, commits wait for as many as the policy wants. Otherwise
// `semi_sync.blocked` decides: `wait` never lowers the number, and `degrade` lowers it after
// commits were blocked for its patience, and raises it with each replica that returns.
func sourceAdjustment(f *facts.Facts) (*failover.SemiSyncPlan, string) {
	have, want, ready := 0, f.WaitCount(f.Primary), len(Acknowledgers(f))
	s := f.Primary.State.SemiSync
	if s.SourceEnabled {
		have = s.WaitCount
	}
	attached := min(ready, s.Clients)
	switch {
	case !s.SourceEnabled && isFirstCatchUp(f, want):
		return nil, ""
	case ready >= want && BlockedCommits(f) == "":
		plan := facts.SourceSemiSync(f, want)
		return plan, fmt.Sprintf("settings on primary %s do not match the policy: %s. Currently, %s", f.PrimaryAddr,
			plan.Unmet(f.Primary.State), readyWords(ready))
	case f.Policy.SemiSync.Blocked != policy.BlockedDegrade && !s.SourceEnabled && !wasForced(f):
		return facts.SourceSemiSync(f, want), fmt.Sprintf(
			"semi-sync is off on primary %s. Remora is turning it on even though commits may block, because "+
				"`semi_sync.blocked` is set to `wait`. Currently, %s",
			f.PrimaryAddr, readyWords(ready))
	case f.Policy.SemiSync.Blocked != policy.BlockedDegrade:
		return nil, ""
	case BlockedCommits(f) != "" && attached < have &&
		lastsFor(f, BlockedCode, f.PrimaryAddr) >= f.Policy.SemiSync.DegradeAfter.D():
		change := cmp.Or(phrase.When(attached > 0, "lowering the semi-sync wait count to %d", attached),
			"turning off semi-sync")
		why := fmt.Sprintf("commits on primary %s have been blocked for %s, and `semi_sync.blocked` is set to "+
			"`degrade`. Remora is %s, so committed transactions may be lost if the primary fails",
			f.PrimaryAddr, f.Policy.SemiSync.DegradeAfter, change)
		if attached == 0 {
			return &failover.SemiSyncPlan{}, why
		}
		return facts.SourceSemiSync(f, attached), why
	case have < ready && ready < want:
		return facts.SourceSemiSync(f, ready),
			fmt.Sprintf("the semi-sync wait count on primary %s is only %d, but %s", f.PrimaryAddr, have,
				readyWords(ready))
	}
	return nil, ""
}

// isFirstCatchUp says that the primary never had enough replicas: there are too few, or they still
// receive old transactions. They acknowledge new commits only after that, which may take hours, and
// waiting would make no commit safer. After a restart of the primary this is unknown, and false.
func isFirstCatchUp(f *facts.Facts, want int) bool {
	filled := 0
	for _, i := range f.Members() {
		if i.Addr != f.PrimaryAddr && f.UnfinishedClone(i.Addr) == nil && hasCaughtUpOnce(f, i) {
			filled++
		}
	}
	return filled < want && !f.Record(f.PrimaryAddr).RestartedAsPrimary
}

// filledWithin is how many transactions may be missing on a replica that once had all.
const filledWithin = 10 * promotion.FetchRate

// hasCaughtUpOnce says that an instance has received everything once, or may have done so before it
// was lost.
func hasCaughtUpOnce(f *facts.Facts, i *topology.Instance) bool {
	if i.State == nil {
		return i.Reach == topology.Down // otherwise it was just discovered, and will be read soon
	}
	received := f.Received(i)
	lacks := received.Missing(f.Position(f.Primary.State, f.Primary.State.ReceivedEarlier())).Set.Count()
	return lacks == 0 || !f.Receives(i, f.PrimaryAddr) && !received.Empty() && lacks <= filledWithin
}

// wasForced says that an operator forced the promotion of the primary. Then commits may wait for
// fewer replicas until enough have returned.
func wasForced(f *facts.Facts) bool {
	return f.Promotion() != nil && f.Promotion().Forced
}

// isNeeded says that a delayed replica still acknowledges, and that commits would be blocked
// without it.
func isNeeded(f *facts.Facts, r *topology.Instance) bool {
	return facts.Delayed(r.State) && r.State.UsesSemiSync() && len(Acknowledgers(f)) < f.WaitCount(f.Primary)
}

// BlockedCode is the finding that must last for semi_sync.degrade_after before `degrade` takes
// effect.
const BlockedCode = "PrimarySemiSyncBlocked"

// BlockedCommits says that commits on the primary are blocked because acknowledgements are missing;
// empty otherwise.
func BlockedCommits(f *facts.Facts) string {
	if !f.Primary.Fresh() {
		return ""
	}
	s, receivers := f.Primary.State.SemiSync, len(f.Receivers(f.PrimaryAddr))
	if !s.SourceEnabled || !s.SourceActive || s.Waiting == 0 || s.Clients >= s.WaitCount && receivers > 0 {
		return ""
	}
	return fmt.Sprintf("commits on primary %s are blocked: %s for %s. Currently, %s connected, and %s "+
		"transactions", f.PrimaryAddr,
		phrase.Plural(s.Waiting, "session is waiting", "sessions are waiting"), phrase.Count(s.WaitCount, "acknowledgement"),
		phrase.Plural(s.Clients, "semi-sync replica is", "semi-sync replicas are"),
		phrase.Plural(receivers, "replica is receiving", "replicas are receiving"))
}

// BlockedResolution says what Remora will do about blocked commits.
func BlockedResolution(f *facts.Facts) string {
	rest := f.Policy.SemiSync.DegradeAfter.D() - lastsFor(f, BlockedCode, f.PrimaryAddr)
	switch {
	case f.Policy.Durability != policy.SemiSync:
		return "the policy does not require semi-sync. Start the replicas, or disable semi-sync on the primary with " +
			"`SET GLOBAL rpl_semi_sync_source_enabled=0` (on MariaDB, the variable is rpl_semi_sync_master_enabled)"
	case !f.Policy.SemiSync.Manage:
		return "Remora does not manage semi-sync in this cluster. Start the replicas to unblock the commits"
	case f.Policy.SemiSync.Blocked == policy.BlockedWait:
		return "writes will wait until the replicas return, because `semi_sync.blocked` is set to `wait`" +
			phrase.When(f.Primary.State.Flavor == "mysql",
				". Do not shut down the primary: during a shutdown, it would report the waiting commits as successful")
	case facts.RefuseInactive(f) != nil:
		return "writes are blocked until replicas return. Remora will not degrade semi-sync, because " +
			facts.RefuseInactive(f).Message
	case rest > 0:
		return fmt.Sprintf("Remora will degrade semi-sync in %s so that commits no longer wait for the missing "+
			"replicas (`semi_sync.blocked` is set to `degrade`)", phrase.Duration(rest))
	default:
		return "Remora is about to degrade semi-sync so that commits no longer wait for the missing replicas " +
			"(`semi_sync.blocked` is set to `degrade`)"
	}
}

// WhyNoAcknowledgements says why a replica does not acknowledge what it receives, or waits for
// acknowledgements itself; empty if its settings match the policy.
func WhyNoAcknowledgements(f *facts.Facts, r *topology.Instance) string {
	if !r.Fresh() || facts.ManagedBy(r) != "" || f.UnfinishedClone(r.Addr) != nil && !f.Receives(r, f.PrimaryAddr) {
		return ""
	}
	plan := facts.ReplicaSemiSync(f, r)
	if unmet := plan.Unmet(r.State); unmet != "" && facts.Delayed(r.State) {
		return fmt.Sprintf(
			"settings on replica %s do not match the policy: %s. If this delayed replica is the only one to "+
				"acknowledge a transaction, a failover must wait until the replication delay has passed",
			r.Addr, unmet)
	} else if unmet != "" {
		return fmt.Sprintf("settings on replica %s do not match the policy: %s", r.Addr, unmet)
	}
	if plan != nil && plan.Replica && SilentAcknowledger(f, r) {
		return fmt.Sprintf("replica %s is not acknowledging transactions, because it connected before semi-sync was "+
			"enabled", r.Addr)
	}
	return ""
}

// mayReconnect says that a replica can do without its source for a moment.
func mayReconnect(f *facts.Facts, r *topology.Instance) bool {
	src := f.Snapshot.ChannelTo(r, f.PrimaryAddr)
	lag, known := facts.ReplicaLag(f, r)
	return f.Receives(r, f.PrimaryAddr) && src.SQL == topology.ThreadYes && f.Downtime(r.Addr) == nil && known &&
		lag-src.Delay.D() <= f.Policy.Lag.Max.D() && facts.WouldDisconnect(f, r, f.PrimaryAddr) == ""
}

// waitsAsSource says that the only wrong setting of a replica is that it waits for acknowledgements
// itself. That can block its applier, and can be changed without a new connection.
func waitsAsSource(f *facts.Facts, r *topology.Instance) bool {
	have, plan := r.State.SemiSync, facts.ReplicaSemiSync(f, r)
	return f.Downtime(r.Addr) == nil && have.SourceEnabled && plan != nil && have.ReplicaEnabled == plan.Replica &&
		have.ReplicaActive == plan.Replica
}

// Acknowledgers returns the replicas that certainly acknowledge the writes of the primary.
func Acknowledgers(f *facts.Facts) []*topology.Instance {
	var list []*topology.Instance
	for _, r := range f.DirectReplicas {
		if r.Fresh() && !facts.Delayed(r.State) && f.UnfinishedClone(r.Addr) == nil && r.State.SemiSync.ReplicaEnabled &&
			f.Receives(r, f.PrimaryAddr) {
			list = append(list, r)
		}
	}
	return list
}

func readyWords(n int) string {
	return phrase.Plural(n, "replica is ready", "replicas are ready") + " to acknowledge commits"
}

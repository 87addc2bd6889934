package failover

import (
	"fmt"

	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// semiSyncRepairs configure semi-sync as the policy wants. Replicas come first, one at a time
// because each reconnects, and then the primary.
func semiSyncRepairs(f *facts) []Step {
	if f.Policy.Durability != policy.SemiSync {
		return unblockAppliers(f)
	}
	if have := unacknowledged(f); len(have) > 0 {
		return []Step{{Act: ReleaseCommits, Target: f.PrimaryAddr,
			Reason: fmt.Sprintf("commits on primary %s wait for acknowledgements, and the transactions are already on %s",
				f.PrimaryAddr,
				topology.JoinAddrs(have))}}
	}
	if !f.Policy.SemiSync.Manage || !f.Primary.Fresh() || !f.Primary.State.Writable() || f.Primary.State.IsReplica() ||
		managedBy(f.Primary) != "" {
		return nil
	}
	for _, r := range f.DirectReplicas {
		if why := whyNoAcknowledgements(f, r); why != "" && (mayReconnect(f, r) || waitsAsSource(f, r)) && !isNeeded(f, r) &&
			len(proxiesStillWritingTo(f, r)) == 0 {
			return []Step{{Act: SetSemiSync, Target: r.Addr, SemiSync: replicaSemiSync(f, r), Reason: why}}
		}
	}
	if f.Primary.State.SemiSync.NoSource {
		return nil // the plugin is missing: see PolicyMismatch
	}
	plan, why := sourceAdjustment(f)
	if plan.Unmet(f.Primary.State) == "" {
		return nil
	}
	return []Step{{Act: SetSemiSync, Target: f.PrimaryAddr, SemiSync: plan, Reason: why}}
}

// unblockAppliers disables the wait for acknowledgements on replicas, because it can block their
// applier.
func unblockAppliers(f *facts) []Step {
	for _, r := range f.DirectReplicas {
		plan := replicaSemiSync(f, r)
		if r.Fresh() && plan.Unmet(r.State) != "" && r.State.SemiSync.Waiting > 0 && f.downtime(r.Addr) == nil {
			return []Step{{Act: SetSemiSync, Target: r.Addr, SemiSync: plan,
				Reason: fmt.Sprintf("replica %s applies nothing, because it waits for acknowledgements as if it were the primary",
					r.Addr)}}
		}
	}
	return nil
}

// sourceAdjustment is the new semi-sync setting of the primary with the reason; nil if it stays. If
// enough replicas are ready, commits wait for as many as the policy wants. Otherwise
// `semi_sync.blocked` decides: `wait` never lowers the number, and `degrade` lowers it after
// commits were blocked for its patience, and raises it with each replica that returns.
func sourceAdjustment(f *facts) (*SemiSyncPlan, string) {
	have, want, ready := 0, f.waitCount(f.Primary), len(acknowledgers(f))
	s := f.Primary.State.SemiSync
	if s.SourceEnabled {
		have = s.WaitCount
	}
	attached := min(ready, s.Clients)
	switch {
	case !s.SourceEnabled && isFirstCatchUp(f, want):
		return nil, ""
	case ready >= want && blockedCommits(f) == "":
		plan := sourceSemiSync(f, want)
		return plan, fmt.Sprintf("primary %s does not match the policy: %s; %s", f.PrimaryAddr, plan.Unmet(f.Primary.State),
			readyWords(ready))
	case f.Policy.SemiSync.Blocked != policy.BlockedDegrade && !s.SourceEnabled && !wasForced(f):
		return sourceSemiSync(f, want),
			fmt.Sprintf(
				"commits on primary %s wait for no replica, because semi-sync is off; semi_sync.blocked is wait, so they wait from now on; %s",
				f.PrimaryAddr, readyWords(ready))
	case f.Policy.SemiSync.Blocked != policy.BlockedDegrade:
		return nil, ""
	case blockedCommits(f) != "" && attached < have && lastsFor(f, blockedCode, f.PrimaryAddr) >= f.Policy.SemiSync.DegradeAfter.D():
		why := fmt.Sprintf(
			"commits on primary %s have been blocked for %s, and semi_sync.blocked is degrade: it waits for %s from now on, and acknowledged transactions may be lost if it fails",
			f.PrimaryAddr, f.Policy.SemiSync.DegradeAfter, phrase.Count(attached, "acknowledgement"))
		if attached == 0 {
			return &SemiSyncPlan{}, why
		}
		return sourceSemiSync(f, attached), why
	case have < ready && ready < want:
		return sourceSemiSync(f, ready),
			fmt.Sprintf("the wait count of primary %s is %d, and %s", f.PrimaryAddr, have, readyWords(ready))
	}
	return nil, ""
}

// isFirstCatchUp says that the primary never had enough replicas: there are too few, or they still
// receive old transactions. They acknowledge new commits only after that, which may take hours, and
// waiting would make no commit safer. After a restart of the primary this is unknown, and false.
func isFirstCatchUp(f *facts, want int) bool {
	filled := 0
	for _, i := range f.members() {
		if i.Addr != f.PrimaryAddr && f.unfinishedClone(i.Addr) == nil && hasCaughtUpOnce(f, i) {
			filled++
		}
	}
	restarted := f.Primary.ReadAt.Add(-f.Primary.State.Uptime.D()).After(f.Snapshot.Route.Began())
	return filled < want && !restarted
}

// filledWithin is how many transactions may be missing on a replica that once had all.
const filledWithin = 10 * fetchRate

// hasCaughtUpOnce says that an instance has received everything once, or may have done so before it
// was lost.
func hasCaughtUpOnce(f *facts, i *topology.Instance) bool {
	if i.State == nil {
		return i.Reach == topology.Down // otherwise it was just discovered, and will be read soon
	}
	received := f.received(i)
	lacks := received.Missing(f.position(f.Primary.State, f.Primary.State.ReceivedEarlier())).set.Count()
	return lacks == 0 || !f.receives(i, f.PrimaryAddr) && !received.empty() && lacks <= filledWithin
}

// wasForced says that an operator forced the promotion of the primary. Then commits may wait for
// fewer replicas until enough have returned.
func wasForced(f *facts) bool {
	last := f.Case.Last
	return last != nil && last.Outcome == Succeeded && last.To == f.PrimaryAddr && last.Intent.Forced
}

// isNeeded says that a delayed replica still acknowledges, and that commits would be blocked
// without it.
func isNeeded(f *facts, r *topology.Instance) bool {
	return delayed(r.State) && r.State.SemiSync.ReplicaEnabled && len(acknowledgers(f)) < f.waitCount(f.Primary)
}

// blockedCode is the finding that must last for semi_sync.degrade_after before `degrade` takes effect.
const blockedCode = "PrimarySemiSyncBlocked"

// blockedCommits says that commits on the primary are blocked because acknowledgements are missing;
// empty otherwise.
func blockedCommits(f *facts) string {
	if !f.Primary.Fresh() {
		return ""
	}
	s, receivers := f.Primary.State.SemiSync, len(f.receivers(f.PrimaryAddr))
	if !s.SourceEnabled || !s.SourceActive || s.Waiting == 0 || s.Clients >= s.WaitCount && receivers > 0 {
		return ""
	}
	return fmt.Sprintf("primary %s is blocked: %s for %s, %s attached and %s", f.PrimaryAddr,
		phrase.Plural(s.Waiting, "session waits", "sessions wait"), phrase.Count(s.WaitCount, "acknowledgement"),
		phrase.Plural(s.Clients, "semi-sync replica is", "semi-sync replicas are"),
		phrase.Plural(receivers, "replica receives", "replicas receive"))
}

// blockedResolution says what Remora will do about blocked commits.
func blockedResolution(f *facts) string {
	rest := f.Policy.SemiSync.DegradeAfter.D() - lastsFor(f, blockedCode, f.PrimaryAddr)
	switch {
	case f.Policy.Durability != policy.SemiSync:
		return "the policy's durability is async: switch semi-sync off on it as a source (" +
			"SET GLOBAL rpl_semi_sync_source_enabled=0, on MariaDB rpl_semi_sync_master_enabled), or start replicas"
	case !f.Policy.SemiSync.Manage:
		return "Remora does not manage its semi-sync: start replicas"
	case f.Policy.SemiSync.Blocked == policy.BlockedWait:
		return "writes wait until replicas return, because semi_sync.blocked is wait: no acknowledged transaction is lost" +
			phrase.When(f.Primary.State.Flavor == "mysql",
				"; do not shut down the primary, which would confirm the waiting commits")
	case refuseInactive(f) != nil:
		return "writes wait until replicas return, because " + refuseInactive(f).Message
	case rest > 0:
		return fmt.Sprintf("it continues with fewer in %s, because semi_sync.blocked is degrade", phrase.Duration(rest))
	default:
		return "it continues with fewer, because semi_sync.blocked is degrade"
	}
}

// whyNoAcknowledgements says why a replica does not acknowledge what it receives, or waits for acknowledgements
// itself; empty if its settings match the policy.
func whyNoAcknowledgements(f *facts, r *topology.Instance) string {
	if !r.Fresh() || managedBy(r) != "" || f.unfinishedClone(r.Addr) != nil && !f.receives(r, f.PrimaryAddr) {
		return ""
	}
	plan := replicaSemiSync(f, r)
	if unmet := plan.Unmet(r.State); unmet != "" && delayed(r.State) {
		return fmt.Sprintf(
			"replica %s does not match the policy: %s, and it is delayed: transactions that only it acknowledged would not be available in time",
			r.Addr, unmet)
	} else if unmet != "" {
		return fmt.Sprintf("replica %s does not match the policy: %s", r.Addr, unmet)
	}
	if plan != nil && plan.Replica && silentAcknowledger(f, r) {
		return fmt.Sprintf("replica %s does not acknowledge: it connected before semi-sync was on", r.Addr)
	}
	return ""
}

// mayReconnect says that a replica can do without its source for a moment.
func mayReconnect(f *facts, r *topology.Instance) bool {
	src := f.Snapshot.ChannelTo(r, f.PrimaryAddr)
	lag, known := replicaLag(f, r)
	return f.receives(r, f.PrimaryAddr) && src.SQL == topology.ThreadYes && f.downtime(r.Addr) == nil && known &&
		lag-src.Delay.D() <= f.Policy.Lag.Max.D()
}

// waitsAsSource says that the only wrong setting of a replica is that it waits for acknowledgements
// itself. That can block its applier, and can be changed without a new connection.
func waitsAsSource(f *facts, r *topology.Instance) bool {
	have, plan := r.State.SemiSync, replicaSemiSync(f, r)
	return f.downtime(r.Addr) == nil && have.SourceEnabled && plan != nil && have.ReplicaEnabled == plan.Replica &&
		have.ReplicaActive == plan.Replica
}

// acknowledgers returns the replicas that certainly acknowledge the writes of the primary.
func acknowledgers(f *facts) []*topology.Instance {
	var list []*topology.Instance
	for _, r := range f.DirectReplicas {
		if r.Fresh() && !delayed(r.State) && f.unfinishedClone(r.Addr) == nil && r.State.SemiSync.ReplicaEnabled &&
			f.receives(r, f.PrimaryAddr) {
			list = append(list, r)
		}
	}
	return list
}

func readyWords(n int) string {
	return phrase.Plural(n, "replica is ready", "replicas are ready") + " to acknowledge"
}

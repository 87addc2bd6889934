package repair

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// heartbeatRepair repoints a replica to its present source, which sets the heartbeat period of the
// policy and the current password. Only one replica at a time reconnects, and none that
// commits wait for.
func heartbeatRepair(f *facts.Facts) []failover.Step {
	if !f.UsesGTID || !f.Primary.Fresh() || !f.Primary.State.Writable() ||
		f.Primary.State.IsReplica() {
		return nil
	}
	for _, r := range f.DirectReplicas {
		step := failover.Step{Act: failover.Repoint, Target: r.Addr, Source: f.Snapshot.ChannelTo(r, f.PrimaryAddr).Addr,
			SemiSync: facts.ReplicaSemiSync(f, r), Reason: phrase.When(f.Policy.Repair.Heartbeat, "%s", WrongHeartbeat(f, r))}
		if hasOldPassword(f, r) && allReceive(f) {
			step.NewPassword, step.Reason = true, fmt.Sprintf("replica %s still has the old replication password", r.Addr)
		}
		if step.Reason != "" && canBeRepointed(f, r) && !IsExhausted(f, step) {
			return []failover.Step{step}
		}
	}
	return indirectPasswordRepair(f)
}

// indirectPasswordRepair gives the current password to one replica of an intermediate source. That
// source must be up to date, so that it has the changed account.
func indirectPasswordRepair(f *facts.Facts) []failover.Step {
	for _, r := range f.Members() {
		a, source := r.Addr, f.Snapshot.Instance(f.Snapshot.SourceOf(r.Addr))
		if !hasOldPassword(f, r) || !r.Fresh() || !source.Fresh() || source == f.Primary || r.State.MultiSource() ||
			hasOldPassword(f, source) {
			continue
		}
		src := r.State.Source()
		step := failover.Step{Act: failover.Repoint, Target: a, Source: src.Addr, NewPassword: true,
			Reason: fmt.Sprintf("replica %s still has the old replication password", a)}
		lag, known := facts.ReplicaLag(f, r)
		if known && lag <= keepsUp && src.GTID && src.Delay == 0 && src.SQL == topology.ThreadYes &&
			f.Receives(r, source.Addr) && !f.LeftAlone(r) && f.Downtime(a) == nil && facts.ActiveRejoin(f, a) == nil &&
			allReceive(f) && !IsExhausted(f, step) {
			return []failover.Step{step}
		}
	}
	return nil
}

// allReceive says that no replica has failed to connect, as it would with a wrong password.
func allReceive(f *facts.Facts) bool {
	return !slices.ContainsFunc(f.Members(), func(r *topology.Instance) bool {
		return r.Fresh() && !hasOldPassword(f, r) &&
			slices.ContainsFunc(r.State.Sources, func(src topology.Source) bool {
				return src.IOErrno == topology.AccessDenied && f.Snapshot.Instance(f.Snapshot.Resolve(src.Addr)) != nil
			})
	})
}

// WrongHeartbeat says that a replica gets no heartbeats, or less often than the policy requires. It
// is empty if the interval is correct or unknown.
func WrongHeartbeat(f *facts.Facts, r *topology.Instance) string {
	src, want := f.Snapshot.ChannelTo(r, f.PrimaryAddr), f.Policy.Detection.Heartbeat
	switch {
	case !r.Fresh() || facts.ManagedBy(r) != "":
	case src.Heartbeat.D() >= want.D()+time.Millisecond: // the precision of the servers
		return fmt.Sprintf(
			"replica %s has a heartbeat period of %s instead of %s, so Remora will be slower to detect a frozen primary", r.Addr,
			src.Heartbeat, want)
	case src.Heartbeat == 0 && r.State.Flavor == "mariadb":
		return fmt.Sprintf(
			"replica %s has heartbeats disabled, but the policy requires a heartbeat every %s. Without them, Remora "+
				"detects a frozen primary only when the IO thread times out",
			r.Addr, want)
	}
	return ""
}

// keepsUp is the maximum lag of a replica that is reconnected only to change a setting.
const keepsUp = time.Second

// canBeRepointed says that a repoint to the present source is harmless: the replica uses GTID and
// does not lag, no commit needs its acknowledgement, and its relay log is kept or quickly fetched
// again. On MariaDB that excludes delayed replicas.
func canBeRepointed(f *facts.Facts, r *topology.Instance) bool {
	src := f.Snapshot.ChannelTo(r, f.PrimaryAddr)
	lag, known := facts.ReplicaLag(f, r)
	needed := f.Policy.Durability == policy.SemiSync && len(Acknowledgers(f)) <= f.WaitCount(f.Primary)
	return !f.LeftAlone(r) && src.GTID && mayReconnect(f, r) && known && lag-src.Delay.D() <= keepsUp &&
		facts.ActiveRejoin(f, r.Addr) == nil && !needed && !(facts.Delayed(r.State) && r.State.Flavor == "mariadb")
}

// hasOldPassword says that a replica needs the current replication password, and may get it.
func hasOldPassword(f *facts.Facts, r *topology.Instance) bool {
	return f.Record(r.Addr).HasOldPassword && !slices.Contains(f.Case.Untrusted, r.Addr)
}

package facts

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Related says that an instance belongs to the primary or to the target of the open intent: it
// replicates from one of them, or did so from the last primary or when the intent was decided.
func (f *Facts) Related(a topology.Addr) bool {
	orphan := func(o *topology.Instance) bool { return o.Addr == a }
	if f.Snapshot.ReplicatesFrom(a, f.PrimaryAddr) || f.Promoting(a) || slices.ContainsFunc(f.Orphans, orphan) {
		return true
	}
	in := f.Case.Intent
	if in == nil {
		return false
	}
	return f.Snapshot.ReplicatesFrom(a, in.To) || slices.ContainsFunc(in.Replicas,
		func(r topology.Addr) bool { return a == r || f.Snapshot.ReplicatesFrom(a, r) })
}

// These functions say whether a server can replicate from another one. They do not compare the GTID
// sets.

// Facts is a case with the values that many functions need, such as the primary and its replicas.
// All lists are sorted, so that their order in the case does not matter.
type Facts struct {
	Case     *failover.Case
	Policy   *policy.Policy
	Snapshot *topology.Snapshot // sorted, without ignored instances

	// PrimaryAddr is the routed writer. While an intent is open and its end is not routed, it is the
	// intent's From, because the state of that instance matters.
	PrimaryAddr    topology.Addr
	Primary        *topology.Instance   // nil if there is no primary or it is not in the snapshot
	DirectReplicas []*topology.Instance // replicas of the primary, by their last reading
	// Orphans still replicate from the previous primary, because the current one died before the
	// recovery had moved them.
	Orphans []*topology.Instance
	// CoPrimary is the other primary of a ring; nil without a ring.
	CoPrimary *topology.Instance
	// UsesGTID says that at least one replica uses GTID positioning. A replica can then continue at
	// any instance that has its transactions. Otherwise it can change its source only at the [Anchor]
	// of a recovery.
	UsesGTID bool

	// Doubts are those in the ledger about all servers.
	Doubts  []failover.Doubt
	records map[topology.Addr]*failover.Record
}

// FactsOf computes the facts of a case. It does not change the case.
func FactsOf(c *failover.Case) *Facts {
	s := c.Snapshot.Sorted()
	f := &Facts{Case: c, Policy: &c.Policy, Snapshot: &s, Doubts: c.Records.Doubts()}
	kept := s.Instances[:0]
	for _, i := range s.Instances {
		twice := len(kept) > 0 && kept[len(kept)-1].Addr == i.Addr // only possible in an edited snapshot
		if !twice && !f.Policy.Server(i.Addr).Ignore {
			kept = append(kept, i)
		}
	}
	s.Instances = kept
	f.PrimaryAddr = s.Route.Writer
	if f.IsChangingPrimary() {
		f.PrimaryAddr = c.Intent.From
	}
	f.Primary = s.Instance(f.PrimaryAddr)
	f.DirectReplicas = f.ReplicasOf(f.PrimaryAddr)
	if h := f.Promotion(); h != nil && h.TargetDied {
		f.Orphans = f.Under(h.From)
	}
	for _, r := range f.DirectReplicas {
		if f.Primary != nil && s.ChannelTo(f.Primary, r.Addr) != nil {
			f.CoPrimary = r
		}
	}
	f.UsesGTID = !WithoutGTIDPositioning(f)
	if lost := confirmedLoss(f); !lost.Empty() {
		st := *f.Primary.State
		st.Lost = st.Lost.Union(lost)
		f.Primary.State = &st
	}
	f.updateRecords()
	return f
}

// Routed says that the route of the open intent is committed: its To is the writer.
func (f *Facts) Routed() bool {
	in := f.Case.Intent
	return in != nil && f.Snapshot.Route.Writer == in.To && f.Snapshot.Route.Epoch > in.Epoch
}

// IsChangingPrimary says that a recovery is open and has not committed its route yet.
func (f *Facts) IsChangingPrimary() bool { return f.Case.Intent != nil && !f.Routed() }

// Members returns all instances that the policy does not ignore, sorted by address.
func (f *Facts) Members() []*topology.Instance {
	list := make([]*topology.Instance, len(f.Snapshot.Instances))
	for i := range f.Snapshot.Instances {
		list[i] = &f.Snapshot.Instances[i]
	}
	return list
}

// ReplicasOf lists the instances that replicate directly from a, on any channel, by their last
// reading.
func (f *Facts) ReplicasOf(a topology.Addr) []*topology.Instance {
	var list []*topology.Instance
	for n := range f.Snapshot.Instances {
		if i := &f.Snapshot.Instances[n]; i.Addr != a && f.Snapshot.ChannelTo(i, a) != nil {
			list = append(list, i)
		}
	}
	return list
}

// Under lists the instances that replicate from a, directly or through others, by their last
// reading.
func (f *Facts) Under(a topology.Addr) []*topology.Instance {
	return xslices.Filter(f.Members(), func(i *topology.Instance) bool {
		return i.Addr != a && i.Addr != f.PrimaryAddr && i.State.IsReplica() && f.Snapshot.ReplicatesFrom(i.Addr, a)
	})
}

// Moved lists the replicas of the primary that the open recovery has already moved to the new one,
// and the new one once it is promoted.
func (f *Facts) Moved() []*topology.Instance {
	in := f.Case.Intent
	if in == nil || f.Routed() || f.Snapshot.Instance(in.To) == nil || f.Snapshot.ReplicatesFrom(in.To, f.PrimaryAddr) {
		return nil
	}
	return append(f.Under(in.To), f.Snapshot.Instance(in.To))
}

// SilenceLimit is how long a channel may be silent before its source counts as silent. It is 0 if
// the replica receives or reports no heartbeats. Then silence means nothing, because an idle source
// is silent too.
func SilenceLimit(f *Facts, src *topology.Source) time.Duration {
	limit := time.Duration(max(f.Policy.Detection.MissedHeartbeats, 1) * float64(src.Heartbeat))
	if limit > 0 && src.PartialTransaction {
		return max(limit, largeEvent)
	}
	return limit
}

// largeEvent is how long one event of a transaction may take to arrive. Meanwhile a living primary
// may answer no sidecar, because its network or threads are busy.
const largeEvent = 10 * time.Second

// UnfinishedClone is a clone of an instance that has started and not finished; nil without one. The
// data of the instance count as lost.
func (f *Facts) UnfinishedClone(a topology.Addr) *failover.Cloning { return f.Record(a).Cloning }

// DescribeUnfinishedClone says that a clone of an instance has not ended; empty if there is none.
func DescribeUnfinishedClone(f *Facts, a topology.Addr) string {
	x := f.UnfinishedClone(a)
	if x == nil {
		return ""
	}
	return fmt.Sprintf("the clone from %s to %s started %s and has not finished, so Remora treats the cloned data as "+
		"incomplete",
		x.Donor, a, f.Ago(x.Since))
}

// LeftAlone says that Remora neither moves a replica nor relies on it, because another tool manages
// it or its data are incomplete.
func (f *Facts) LeftAlone(i *topology.Instance) bool {
	return i.State.IsUnmanaged() || f.UnfinishedClone(i.Addr) != nil
}

// Receives says that a replica certainly still receives from `source`: its current reading shows a
// connected IO thread that has not been silent for too long. A stopped SQL thread says nothing
// about the source.
func (f *Facts) Receives(r *topology.Instance, source topology.Addr) bool {
	src := f.Snapshot.ChannelTo(r, source)
	if !r.Fresh() || src == nil || src.IO != topology.ThreadYes {
		return false
	}
	limit := SilenceLimit(f, src)
	return src.Silence == nil || limit == 0 || src.Silence.D() < limit
}

// Receivers returns the replicas that certainly still receive from a source.
func (f *Facts) Receivers(source topology.Addr) []*topology.Instance {
	return xslices.Filter(f.ReplicasOf(source), func(r *topology.Instance) bool { return f.Receives(r, source) })
}

// Dead is the only definition of a dead instance: a majority of all sidecars cannot reach it, none
// can, and no replica still receives from it. So a frozen server is dead once its replicas receive
// no heartbeats. A server that only the sidecars cannot reach is not dead.
func (f *Facts) Dead(a topology.Addr) bool {
	i := f.Snapshot.Instance(a)
	return i != nil && i.Reach == topology.Down && len(f.Receivers(a)) == 0
}

// IsFullyReadOnly says that a server refuses the writes of applications. On MySQL this requires
// super_read_only, because accounts with SUPER or CONNECTION_ADMIN can write in spite of read_only.
func IsFullyReadOnly(st *topology.State) bool {
	if st == nil {
		return false
	}
	if st.Flavor == "mysql" {
		return st.SuperReadOnly
	}
	return st.ReadOnly
}

// Delayed says that a replica has a configured delay.
func Delayed(st *topology.State) bool {
	src := st.Source()
	return src != nil && src.Delay > 0
}

// Downtime is the current downtime of an instance; nil without one.
func (f *Facts) Downtime(a topology.Addr) *failover.Downtime {
	for i := range f.Case.Downtime {
		if d := &f.Case.Downtime[i]; d.Instance == a && d.Until.After(f.Snapshot.TakenAt) {
			return d
		}
	}
	return nil
}

// Reference returns the last reading of the primary since it got this role; nil if there is none.
func (f *Facts) Reference() *topology.State {
	since := f.Snapshot.Route.Began()
	if seen := f.Case.FirstSeen.Route; !seen.IsZero() && seen.Before(since) {
		since = seen // the clock of the earlier leader was ahead
	}
	if f.Primary == nil || f.Primary.State == nil || f.Primary.ReadAt.Before(since) {
		return nil
	}
	return f.Primary.State
}

// LacksGTID says that a channel does not use GTID although the cluster does.
func (f *Facts) LacksGTID(src *topology.Source) bool { return f.UsesGTID && src != nil && !src.GTID }

// WaitCount is how many acknowledgements a commit on an instance waits for. On MariaDB it is always
// one.
func (f *Facts) WaitCount(i *topology.Instance) int {
	if i != nil && i.State != nil && i.State.Flavor == "mariadb" {
		return 1
	}
	return max(f.Policy.WaitCount, 1)
}

// Promoting says that an instance is the target of the open intent.
func (f *Facts) Promoting(a topology.Addr) bool { return f.Case.Intent != nil && f.Case.Intent.To == a }

// Whole extends a set to everything that the same servers may have written. MariaDB reports only
// the last transaction of each server; without strict mode, earlier ones may have numbers between
// those of the primary. The binary log shows which numbers exist.
func (f *Facts) Whole(i *topology.Instance, set gtid.Set) gtid.Set {
	if i.State.GTIDStrict || !f.Primary.Fresh() {
		return set
	}
	return i.State.Received().Subtract(f.Primary.State.Received()).EntriesSharedWith(set)
}

// Reach says whether the sidecars can reach an instance.
func (f *Facts) Reach(a topology.Addr) topology.Verdict {
	if i := f.Snapshot.Instance(a); i != nil {
		return i.Reach
	}
	return topology.Unclear
}

// Promotion returns the recovery that has promoted the primary; nil if there was none, or if
// another one was rolled back since.
func (f *Facts) Promotion() *failover.Handover {
	if h := f.Record(f.PrimaryAddr).Handover; h != nil && h.To == f.PrimaryAddr {
		return h
	}
	return nil
}

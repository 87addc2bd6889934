package failover

import (
	"fmt"
	"time"

	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// facts is a case with the values that many functions need, such as the primary and its replicas.
// All lists are sorted, so that their order in the case does not matter.
type facts struct {
	Case     *Case
	Policy   *policy.Policy
	Snapshot *topology.Snapshot // sorted, without ignored instances

	// PrimaryAddr is the routed writer. While an intent is open and its end is not routed, it is the
	// intent's From, because the state of that instance matters.
	PrimaryAddr    topology.Addr
	Primary        *topology.Instance   // nil if there is no primary or it is not in the snapshot
	DirectReplicas []*topology.Instance // replicas of the primary, by their last reading
	// orphans still replicate from the previous primary, because the current one died before the
	// recovery had moved them.
	orphans []*topology.Instance
	// CoPrimary is the other primary of a ring; nil without a ring.
	CoPrimary *topology.Instance
	// usesGTID says that at least one replica uses GTID positioning. A replica can then continue at any
	// instance that has its transactions. Otherwise it can change its source only at the [Anchor] of a
	// recovery.
	usesGTID bool
}

func factsOf(c *Case) *facts {
	s := c.Snapshot.Sorted()
	f := &facts{Case: c, Policy: &c.Policy, Snapshot: &s}
	kept := s.Instances[:0]
	for _, i := range s.Instances {
		twice := len(kept) > 0 && kept[len(kept)-1].Addr == i.Addr // only possible in an edited snapshot
		if !twice && !f.Policy.Server(i.Addr).Ignore {
			kept = append(kept, i)
		}
	}
	s.Instances = kept
	f.PrimaryAddr = s.Route.Writer
	if c.Intent != nil && !f.routed() {
		f.PrimaryAddr = c.Intent.From
	}
	f.Primary = s.Instance(f.PrimaryAddr)
	f.DirectReplicas = f.replicasOf(f.PrimaryAddr)
	if last := c.Last; last.NewPrimaryDied() && last.To == f.PrimaryAddr {
		f.orphans = f.under(last.Intent.From)
	}
	for _, r := range f.DirectReplicas {
		if f.Primary != nil && s.ChannelTo(f.Primary, r.Addr) != nil {
			f.CoPrimary = r
		}
	}
	f.usesGTID = !withoutGTIDPositioning(f)
	return f
}

// routed says that the route of the open intent is committed: its To is the writer.
func (f *facts) routed() bool {
	in := f.Case.Intent
	return in != nil && f.Snapshot.Route.Writer == in.To && f.Snapshot.Route.Epoch > in.Epoch
}

func (f *facts) members() []*topology.Instance {
	list := make([]*topology.Instance, len(f.Snapshot.Instances))
	for i := range f.Snapshot.Instances {
		list[i] = &f.Snapshot.Instances[i]
	}
	return list
}

// replicasOf lists the instances that replicate directly from a, on any channel, by their last
// reading.
func (f *facts) replicasOf(a topology.Addr) []*topology.Instance {
	var list []*topology.Instance
	for n := range f.Snapshot.Instances {
		if i := &f.Snapshot.Instances[n]; i.Addr != a && f.Snapshot.ChannelTo(i, a) != nil {
			list = append(list, i)
		}
	}
	return list
}

// under lists the instances that replicate from a, directly or through others, by their last
// reading.
func (f *facts) under(a topology.Addr) []*topology.Instance {
	var list []*topology.Instance
	for _, i := range f.members() {
		if i.Addr != a && i.Addr != f.PrimaryAddr && i.State.IsReplica() && f.Snapshot.ReplicatesFrom(i.Addr, a) {
			list = append(list, i)
		}
	}
	return list
}

// moved lists the replicas of the primary that the open recovery has already moved to the new one,
// and the new one once it is promoted.
func (f *facts) moved() []*topology.Instance {
	in := f.Case.Intent
	if in == nil || f.routed() || f.Snapshot.Instance(in.To) == nil || f.Snapshot.ReplicatesFrom(in.To, f.PrimaryAddr) {
		return nil
	}
	return append(f.under(in.To), f.Snapshot.Instance(in.To))
}

// silenceLimit is how long a channel may be silent before its source counts as silent. It is 0 if
// the replica receives or reports no heartbeats. Then silence means nothing, because an idle source
// is silent too.
func silenceLimit(f *facts, src *topology.Source) time.Duration {
	limit := time.Duration(max(f.Policy.Detection.MissedHeartbeats, 1) * float64(src.Heartbeat))
	if limit > 0 && src.PartialTransaction {
		return max(limit, largeEvent)
	}
	return limit
}

// largeEvent is how long one event of a transaction may take to arrive. Meanwhile a living primary
// may answer no sidecar, because its network or threads are busy.
const largeEvent = 10 * time.Second

// unfinishedClone is a clone of an instance that has started and not finished; nil without one. The
// data of the instance count as lost.
func (f *facts) unfinishedClone(a topology.Addr) *Cloning {
	for n := range f.Case.Clonings {
		if x := &f.Case.Clonings[n]; x.Instance == a {
			return x
		}
	}
	return nil
}

func describeUnfinishedClone(f *facts, a topology.Addr) string {
	x := f.unfinishedClone(a)
	if x == nil {
		return ""
	}
	return fmt.Sprintf("a clone of %s from %s started %s and has not ended: its data count as lost",
		a, x.Donor, f.Ago(x.Since))
}

// leftAlone says that Remora neither moves a replica nor relies on it, because another tool manages
// it or its data are incomplete.
func (f *facts) leftAlone(i *topology.Instance) bool {
	return i.State.IsUnmanaged() || f.unfinishedClone(i.Addr) != nil
}

// receives says that a replica certainly still receives from `source`: its current reading shows a
// connected IO thread that has not been silent for too long. A stopped SQL thread says nothing
// about the source.
func (f *facts) receives(r *topology.Instance, source topology.Addr) bool {
	src := f.Snapshot.ChannelTo(r, source)
	if !r.Fresh() || src == nil || src.IO != topology.ThreadYes {
		return false
	}
	limit := silenceLimit(f, src)
	return src.Silence == nil || limit == 0 || src.Silence.D() < limit
}

func (f *facts) receivers(source topology.Addr) []*topology.Instance {
	var list []*topology.Instance
	for _, r := range f.replicasOf(source) {
		if f.receives(r, source) {
			list = append(list, r)
		}
	}
	return list
}

// dead is the only definition of a dead instance: a majority of all sidecars cannot reach it, none
// can, and no replica still receives from it. So a frozen server is dead once its replicas receive
// no heartbeats. A server that only the sidecars cannot reach is not dead.
func (f *facts) dead(a topology.Addr) bool {
	i := f.Snapshot.Instance(a)
	return i != nil && i.Reach == topology.Down && len(f.receivers(a)) == 0
}

// isFullyReadOnly says that a server refuses the writes of applications. On MySQL this requires
// super_read_only, because accounts with SUPER or CONNECTION_ADMIN can write in spite of read_only.
func isFullyReadOnly(st *topology.State) bool {
	if st == nil {
		return false
	}
	if st.Flavor == "mysql" {
		return st.SuperReadOnly
	}
	return st.ReadOnly
}

// delayed says that a replica has a configured delay.
func delayed(st *topology.State) bool {
	src := st.Source()
	return src != nil && src.Delay > 0
}

// downtime is the current downtime of an instance; nil without one.
func (f *facts) downtime(a topology.Addr) *Downtime {
	for i := range f.Case.Downtime {
		if d := &f.Case.Downtime[i]; d.Instance == a && d.Until.After(f.Snapshot.TakenAt) {
			return d
		}
	}
	return nil
}

// reference returns the last reading of the primary since it got this role; nil if there is none.
func (f *facts) reference() *topology.State {
	since := f.Snapshot.Route.Began()
	if seen := f.Case.FirstSeen.Route; !seen.IsZero() && seen.Before(since) {
		since = seen // the clock of the earlier leader was ahead
	}
	if f.Primary == nil || f.Primary.State == nil || f.Primary.ReadAt.Before(since) {
		return nil
	}
	return f.Primary.State
}

// lacksGTID says that a channel does not use GTID although the cluster does.
func (f *facts) lacksGTID(src *topology.Source) bool { return f.usesGTID && src != nil && !src.GTID }

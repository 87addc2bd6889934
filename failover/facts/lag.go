package facts

import (
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/topology"
)

// primaryOutage is how long the primary has been unreadable. No instance has newer transactions
// than that. False if the primary was never read.
func primaryOutage(f *Facts) (time.Duration, bool) {
	switch {
	case f.Primary.Fresh():
		return 0, true
	case f.Primary == nil || f.Primary.ReadAt.IsZero():
		return 0, false
	default:
		return max(0, f.Snapshot.TakenAt.Sub(f.Primary.ReadAt)), true
	}
}

// ApplyLag is how far a replica is behind in applying what it has received; false if unknown. If
// the server reports no lag, its last reported lag counts until it has applied everything.
func ApplyLag(f *Facts, st *topology.State) (time.Duration, bool) {
	src := st.Source()
	switch {
	case src == nil:
		return 0, st != nil
	case src.Lag != nil:
		return src.Lag.D(), true
	case HasAppliedAll(f, st):
		return 0, true
	case src.LastLag == nil:
		return 0, false
	case src.SQL == topology.ThreadYes:
		return src.LastLag.Lag.D(), true
	default:
		return (src.LastLag.Lag + MissedTime(f, src)).D(), true
	}
}

// MissedTime is how long a thread of a replica was stopped while the primary was alive.
func MissedTime(f *Facts, src *topology.Source) topology.Duration {
	since, _ := primaryOutage(f)
	return max(0, src.LastLag.Age-topology.Duration(since))
}

// ReplicaLag is how far a replica is behind the primary; if false, it is at least that. The lag
// consists of what the replica still has to apply, and of the time for which it received nothing
// while the primary was alive.
func ReplicaLag(f *Facts, i *topology.Instance) (time.Duration, bool) {
	lag, known := ApplyLag(f, i.State)
	src := i.State.Source()
	since, read := primaryOutage(f)
	switch {
	case src == nil || src.IO == topology.ThreadYes:
		return lag, known
	case src.LastLag != nil:
		return max(lag, MissedTime(f, src).D()), known
	case !read || since > 0:
		return lag, known
	case src.Silence != nil && src.Heartbeat > 0:
		return max(lag, src.Silence.D()), false
	default:
		return lag, false
	}
}

// Staleness is how old the data of a replica are. In a chain, the replica with the largest lag
// decides.
func Staleness(f *Facts, i *topology.Instance) (time.Duration, bool) {
	worst, known := ReplicaLag(f, i)
	worst = max(worst, MeasuredLag(f, i.Addr))
	for range f.Snapshot.Instances { // a ring has no end
		if i = f.Snapshot.Instance(f.Snapshot.SourceOf(i.Addr)); i == nil || i.Addr == f.PrimaryAddr || !i.State.IsReplica() {
			break
		}
		lag, sure := ReplicaLag(f, i)
		worst, known = max(worst, lag), known && sure
	}
	return worst, known
}

// LagOf returns how far a replica lags; nil if neither the replica nor a measurement shows that.
func LagOf(c *failover.Case, i *topology.Instance) *topology.Duration {
	src := i.State.Source()
	if src == nil {
		return nil
	}
	f := &Facts{Case: c, Policy: &c.Policy, Snapshot: &c.Snapshot, PrimaryAddr: c.Snapshot.Route.Writer}
	if lag := topology.Duration(MeasuredLag(f, i.Addr)); lag > 0 && (src.Lag == nil || lag > *src.Lag) {
		return &lag
	}
	return src.Lag
}

// HasAppliedAll says that a replica has applied all that it received.
func HasAppliedAll(f *Facts, st *topology.State) bool {
	if src := st.Source(); src != nil && !f.UsesGTID {
		return src.AppliedTo == src.ReadTo
	}
	return st != nil && st.HasApplied(st.Received())
}

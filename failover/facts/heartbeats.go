package facts

import (
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/topology"
)

// measuredFor is how long a measurement is valid after the next one was due.
const measuredFor = 5 * time.Second

// heartbeatOf returns the current measurement of a replica; nil if there is none.
func heartbeatOf(f *Facts, a topology.Addr) *failover.ReplicaHeartbeat {
	if f.Case.Heartbeats.Primary != f.PrimaryAddr {
		return nil
	}
	for n := range f.Case.Heartbeats.Replicas {
		if r := &f.Case.Heartbeats.Replicas[n]; r.Instance == a {
			return r
		}
	}
	return nil
}

// MeasuredLag returns the lag that the heartbeats or the lag query show; 0 if it was not measured.
func MeasuredLag(f *Facts, a topology.Addr) time.Duration {
	if r := heartbeatOf(f, a); r != nil && f.Snapshot.TakenAt.Sub(r.At) < f.Policy.Heartbeat.Interval.D()+measuredFor {
		return r.Lag.D()
	}
	return 0
}

// stallReportedAfter is how long a stall lasts before clients count as unable to write.
const stallReportedAfter = 3 * time.Second

// StallOf returns the current stall of the primary; nil if it commits, or if that is unknown.
func StallOf(f *Facts) *failover.Stall {
	s := f.Case.Heartbeats.Stall
	if s == nil || f.IsChangingPrimary() || f.Case.Heartbeats.Primary != f.PrimaryAddr || !f.Primary.Fresh() ||
		!f.Primary.State.Writable() || s.Seen.Sub(s.Since) < stallReportedAfter ||
		f.Snapshot.TakenAt.Sub(s.Seen) > measuredFor {
		return nil
	}
	return s
}

// CannotCommit says that the primary has to be replaced although it answers. Without GTID, Remora
// does not see the commits of clients, so it leaves the decision to an operator.
func CannotCommit(f *Facts) bool {
	s, limit := StallOf(f), f.Policy.Heartbeat.FailoverAfter.D()
	return s != nil && s.Cause == failover.StalledByStorage && limit > 0 && s.Seen.Sub(s.Since) >= limit &&
		f.Primary.State.GTIDMode == "ON" && f.Case.Intent == nil
}

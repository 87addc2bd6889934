package failover

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// Heartbeats is what the leader has measured with the heartbeat table. The zero value means that
// nothing was measured.
type Heartbeats struct {
	Primary topology.Addr `json:"primary,omitempty"` // the server on which they are written
	// Stall is set while no heartbeat commits.
	Stall *Stall `json:"stall,omitempty"`
	// Unavailable says why the leader cannot use the table. It then tests commits with a write that
	// is not replicated.
	Unavailable string             `json:"unavailable,omitempty"`
	Replicas    []ReplicaHeartbeat `json:"replicas,omitempty"`
}

// Stall is a period in which the primary has committed neither a heartbeat nor anything else.
type Stall struct {
	Since time.Time  `json:"since"`
	Seen  time.Time  `json:"seen"` // when the leader last confirmed it on the server
	Cause StallCause `json:"cause"`
	Error string     `json:"error,omitempty"` // of the heartbeat; empty if it hangs
}

// StallCause is what explains a [Stall].
type StallCause string

// The causes of a stall.
const (
	StalledByLock            StallCause = "lock"
	StalledByAcknowledgement StallCause = "acknowledgement"
	// StalledByTransaction says that a large transaction may be writing to the binary log.
	StalledByTransaction StallCause = "transaction"
	// StalledByStorage says that nothing else explains the stall.
	StalledByStorage StallCause = "storage"
)

// ReplicaHeartbeat is the last measurement of one replica.
type ReplicaHeartbeat struct {
	Instance topology.Addr     `json:"instance"`
	At       time.Time         `json:"at"`
	Lag      topology.Duration `json:"lag"`
	// Missing counts the heartbeats that the replica lacks although its GTID set contains them.
	Missing uint64 `json:"missing,omitempty"`
}

// HeartbeatRows summarizes the heartbeats of a cluster on one server. The zero value is an empty or
// missing table.
type HeartbeatRows struct {
	Newest uint64 // the highest sequence number
	Gaps   uint64 // how many numbers are missing between the lowest and the highest
}

// HeartbeatPlan says what the leader measures next.
type HeartbeatPlan struct {
	// Primary gets a write; empty: nothing is written. Replicated says that the write is a row of the
	// heartbeat table, and not a test write that stays on the server.
	Primary    topology.Addr
	Replicated bool
	Replicas   []*topology.Instance // their table or their lag is read
}

// PlanHeartbeat returns what the leader may write and read now.
func PlanHeartbeat(c *Case) (plan HeartbeatPlan) {
	f := factsOf(c)
	if c.Intent != nil || f.PrimaryAddr == "" || managedBy(f.Primary) != "" {
		return plan
	}
	if f.Policy.Heartbeat.Interval > 0 && !c.Observed && f.Primary.Fresh() && f.Primary.State.Writable() {
		plan.Primary, plan.Replicated = f.PrimaryAddr, mayReplicateHeartbeats(f)
	}
	for _, i := range f.under(f.PrimaryAddr) {
		if i.Fresh() && (f.Policy.Heartbeat.LagQuery != "" || plan.Replicated && !isBehindFilter(f, i)) {
			plan.Replicas = append(plan.Replicas, i)
		}
	}
	return plan
}

// mayReplicateHeartbeats says that a heartbeat can do no harm. Without GTID, an old primary with an
// extra heartbeat could never rejoin, and without save_errant not by itself. In a pause or downtime,
// somebody may rely on an idle log. A transaction of Remora could collide with those of an outside
// source.
func mayReplicateHeartbeats(f *facts) bool {
	refusesRows := func(i *topology.Instance) bool {
		return i.State != nil && i.State.Flavor == "mysql" && i.State.BinlogFormat == "STATEMENT"
	}
	return refuseInactive(f) == nil && f.downtime(f.PrimaryAddr) == nil && f.usesGTID &&
		f.Policy.Repair.SaveErrant && len(outsideSources(f)) == 0 && f.Primary.State.GTIDMode == "ON" &&
		!slices.ContainsFunc(f.members(), refusesRows)
}

// isBehindFilter says that a filter between the primary and a replica may drop the heartbeats.
func isBehindFilter(f *facts, i *topology.Instance) bool {
	for range f.Snapshot.Instances { // a ring has no end
		source := f.Snapshot.Instance(f.Snapshot.SourceOf(i.Addr))
		switch {
		case source == nil || source.State == nil || i.State.Source().Filters != "" || source.State.BinlogFilters != "":
			return true
		case source == f.Primary || !source.State.IsReplica():
			return false
		}
		i = source
	}
	return false
}

// measuredFor is how long a measurement is valid after the next one was due.
const measuredFor = 5 * time.Second

// heartbeatOf returns the current measurement of a replica; nil if there is none.
func heartbeatOf(f *facts, a topology.Addr) *ReplicaHeartbeat {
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

// measuredLag returns the lag that the heartbeats or the lag query show; 0 if it was not measured.
func measuredLag(f *facts, a topology.Addr) time.Duration {
	if r := heartbeatOf(f, a); r != nil && f.Snapshot.TakenAt.Sub(r.At) < f.Policy.Heartbeat.Interval.D()+measuredFor {
		return r.Lag.D()
	}
	return 0
}

// stallReportedAfter is how long a stall lasts before clients count as unable to write.
const stallReportedAfter = 3 * time.Second

// stallOf returns the current stall of the primary; nil if it commits, or if that is unknown.
func stallOf(f *facts) *Stall {
	s := f.Case.Heartbeats.Stall
	if s == nil || f.Case.Intent != nil || f.Case.Heartbeats.Primary != f.PrimaryAddr || !f.Primary.Fresh() ||
		!f.Primary.State.Writable() || s.Seen.Sub(s.Since) < stallReportedAfter || f.Snapshot.TakenAt.Sub(s.Seen) > measuredFor {
		return nil
	}
	return s
}

// describeStall says what was measured, and what explains it.
func describeStall(f *facts, s *Stall) string {
	cause := map[StallCause]string{
		StalledByLock:            "a session holds a lock, such as a backup's",
		StalledByAcknowledgement: "commits wait for an acknowledgement",
		StalledByTransaction:     "a large transaction may be committing",
		StalledByStorage:         "no lock, replica or large transaction explains it, so its disk probably hangs or is full",
	}[s.Cause]
	return fmt.Sprintf("primary %s has committed nothing for %s: %s%s", f.PrimaryAddr,
		phrase.Duration(f.Snapshot.TakenAt.Sub(s.Since)), cause,
		phrase.Colon(s.Error))
}

// cannotCommit says that the primary has to be replaced although it answers. Without GTID, Remora
// does not see the commits of clients, so it leaves the decision to an operator.
func cannotCommit(f *facts) bool {
	s, limit := stallOf(f), f.Policy.Heartbeat.FailoverAfter.D()
	return s != nil && s.Cause == StalledByStorage && limit > 0 && s.Seen.Sub(s.Since) >= limit &&
		f.Primary.State.GTIDMode == "ON"
}

// writesThatStall is the answer during a stall.
func writesThatStall(f *facts, s *Stall) Writes {
	w := impossible(phrase.Sentence(describeStall(f, s)), instruction{})
	w.Since = s.Since
	left := f.Policy.Heartbeat.FailoverAfter.D() - f.Snapshot.TakenAt.Sub(s.Since)
	switch {
	case s.Cause == StalledByLock:
		w.Remedy = fmt.Sprintf("End that session on %s. A failover would not help.", f.PrimaryAddr)
	case s.Cause == StalledByAcknowledgement:
		w = withRemedy(w, stalledReplicasAction(f))
	case s.Cause == StalledByTransaction:
		w = withRemedy(w, instruct("Wait for the commit.").then(forcedFailoverAdvice(f, "If the disk has failed")))
	case left > 0 && f.Primary.State.GTIDMode == "ON" && len(heldBack(f)) == 0:
		w.Cause += fmt.Sprintf(" Remora fails over in %s, unless a commit succeeds.", phrase.Duration(left))
	default:
		w = withRemedy(w, instruct("Check the disk of %s.", f.PrimaryAddr).then(forcedFailoverAdvice(f, "If that takes too long")))
	}
	return w
}

// refuseUnfenced refuses to replace a primary that still answers while a proxy cannot be fenced.
// Such a primary may not accept read_only, and the failover would wait for that proxy.
func refuseUnfenced(f *facts) []Refusal {
	if f.Policy.Durability == policy.SemiSync && f.Primary.State.SemiSync.WaitsWithoutLimit() {
		return nil
	}
	var list []Refusal
	for _, p := range f.Snapshot.Proxies {
		if p.Hung && !p.RoutesNothing() {
			cause, action := closedProxy(f, p)
			list = append(list, Refusal{Rule: "proxies", Message: phrase.Clause(cause), Remedy: phrase.Clause(action.text),
				Command: action.command})
		}
	}
	return list
}

// heartbeatProblems are found by the heartbeats.
var heartbeatProblems = []Problem{
	{
		Code: "PrimaryCannotCommit", Priority: urgent, Recovery: KindFailover,
		Title: "Primary SUBJECT cannot commit",
		Meaning: "The primary answers, but has committed nothing for heartbeat.failover_after. No lock, missing " +
			"acknowledgement or large transaction explains that.",
		Remedy: "Remora fails over, unless `remora status` asks you to do something. Then check the disk.",
		match: func(f *facts) []hit {
			return hits(cannotCommit(f), func() hit { return hitAt(f.PrimaryAddr, describeStall(f, stallOf(f))) })
		},
	},
	{
		Code: "PrimaryCommitsStalled", Priority: urgent,
		Title:   "Commits are stalled on primary SUBJECT",
		Meaning: "The primary answers, but neither Remora's heartbeat nor any other transaction commits.",
		Remedy:  "End the session that holds a lock, wait for the large transaction, or check the disk.",
		match: func(f *facts) []hit {
			s := stallOf(f)
			return hits(s != nil && s.Cause != StalledByAcknowledgement && !cannotCommit(f), func() hit {
				return hitAt(f.PrimaryAddr, describeStall(f, s))
			})
		},
	},
	{
		Code: "HeartbeatUnavailable", Priority: advice,
		Title:   "Remora cannot write heartbeats on SUBJECT",
		Command: "remora doctor CLUSTER",
		Meaning: "Remora cannot use its heartbeat table. It does not notice a full disk or a replica that skips " +
			"transactions, and uses the lag that the replicas report.",
		Remedy: "Grant the missing privileges. See docs/privileges.md#heartbeats.",
		match: func(f *facts) []hit {
			h := &f.Case.Heartbeats
			return hits(h.Primary == f.PrimaryAddr && h.Unavailable != "", func() hit {
				return hitAt(f.PrimaryAddr, fmt.Sprintf("no heartbeats are written on %s: %s", f.PrimaryAddr, h.Unavailable))
			})
		},
	},
}

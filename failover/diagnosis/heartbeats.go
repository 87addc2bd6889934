package diagnosis

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/topology"
)

// HeartbeatPlan says what the leader measures next.
type HeartbeatPlan struct {
	// Primary gets a write; empty: nothing is written. Replicated says that the write is a row of the
	// heartbeat table, and not a test write that stays on the server.
	Primary    topology.Addr
	Replicated bool
	// Watched is the primary whose clients are checked for writes that hang, also in observe mode.
	Watched  *topology.Instance
	Replicas []*topology.Instance // their table or their lag is read
}

// PlanHeartbeat returns what the leader may write and read now. While a recovery still moves the
// replicas, clients already use the new primary, so it gets test writes.
func PlanHeartbeat(c *failover.Case) (plan HeartbeatPlan) {
	f := facts.FactsOf(c)
	if f.IsChangingPrimary() || f.PrimaryAddr == "" || facts.ManagedBy(f.Primary) != "" {
		return plan
	}
	if f.Policy.Heartbeat.Interval > 0 && f.Primary.Fresh() && f.Primary.State.Writable() {
		plan.Watched = f.Primary
	}
	if plan.Watched != nil && !c.Observed {
		plan.Primary, plan.Replicated = f.PrimaryAddr, c.Intent == nil && mayReplicateHeartbeats(f)
	}
	for _, i := range f.Under(f.PrimaryAddr) {
		if i.Fresh() && c.Intent == nil && (f.Policy.Heartbeat.LagQuery != "" || plan.Replicated && !isBehindFilter(f, i)) {
			plan.Replicas = append(plan.Replicas, i)
		}
	}
	return plan
}

// mayReplicateHeartbeats says that a heartbeat can do no harm. Without GTID, an old primary with an
// extra heartbeat could never rejoin, and without save_errant not by itself. In a pause or
// downtime, somebody may rely on an idle log. A transaction of Remora could collide with those of
// an outside source.
func mayReplicateHeartbeats(f *facts.Facts) bool {
	refusesRows := func(i *topology.Instance) bool {
		return i.State != nil && i.State.Flavor == "mysql" && i.State.BinlogFormat == "STATEMENT"
	}
	return facts.RefuseInactive(f) == nil && f.Downtime(f.PrimaryAddr) == nil && f.UsesGTID &&
		f.Policy.Repair.SaveErrant && len(facts.OutsideSources(f)) == 0 && f.Primary.State.GTIDMode == "ON" &&
		!slices.ContainsFunc(f.Members(), refusesRows)
}

// isBehindFilter says that a filter between the primary and a replica may drop the heartbeats.
func isBehindFilter(f *facts.Facts, i *topology.Instance) bool {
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

// DescribeStall says what was measured, and what explains it.
func DescribeStall(f *facts.Facts, s *failover.Stall) string {
	cause := map[failover.StallCause]string{
		failover.StalledByLock:            "a session is holding a lock, possibly for a backup",
		failover.StalledByAcknowledgement: "commits are waiting for a semi-sync acknowledgement",
		failover.StalledByTransaction:     "a large transaction may be committing",
		failover.StalledByStorage: "its disk is probably hung or full (Remora has ruled out locks, semi-sync waits " +
			"and large transactions)",
	}[s.Cause]
	return fmt.Sprintf("primary %s has not committed anything for %s; %s%s", f.PrimaryAddr,
		phrase.Duration(f.Snapshot.TakenAt.Sub(s.Since)), cause, phrase.Colon(s.Error))
}

// writesThatStall is the answer during a stall.
func writesThatStall(f *facts.Facts, s *failover.Stall) failover.Writes {
	w := impossible(phrase.Sentence(DescribeStall(f, s)), facts.Instruction{})
	w.Since = s.Since
	left := f.Policy.Heartbeat.FailoverAfter.D() - f.Snapshot.TakenAt.Sub(s.Since)
	switch {
	case s.Cause == failover.StalledByLock:
		w.Remedy = fmt.Sprintf("Kill the session that holds the lock on %s. A failover would not help.", f.PrimaryAddr)
	case s.Cause == failover.StalledByAcknowledgement:
		w = withRemedy(w, stalledReplicasAction(f))
	case s.Cause == failover.StalledByTransaction:
		w = withRemedy(w, facts.Instruct("Wait for the commit to finish.").Else(forcedFailoverAdvice(f,
			"If the disk has failed")))
	case f.Case.Intent != nil:
	case left > 0 && f.Primary.State.GTIDMode == "ON" && len(HeldBack(f)) == 0:
		w.Cause += fmt.Sprintf(" Remora will fail over in %s unless a commit succeeds.", phrase.Duration(left))
	default:
		w = withRemedy(w, facts.Instruct("Check the disk of %s.",
			f.PrimaryAddr).Else(forcedFailoverAdvice(f, "If that takes too long")))
	}
	return w
}

// heartbeatProblems are found by the heartbeats.
var heartbeatProblems = []Problem{
	{
		Code: "PrimaryCannotCommit", Priority: urgent, Recovery: failover.KindFailover,
		Title: "Primary SUBJECT cannot commit",
		Meaning: "The primary responds, but it has not committed anything for longer than heartbeat.failover_after. The " +
			"cause is not a lock, a semi-sync wait or a large transaction.",
		Remedy: "Remora fails over automatically if it can. Otherwise, `remora status` shows what to do. " +
			"After the failover, check the old primary's disk.",
		match: func(f *facts.Facts) []hit {
			return hits(facts.CannotCommit(f), func() hit { return hitAt(f.PrimaryAddr, DescribeStall(f, facts.StallOf(f))) })
		},
	},
	{
		Code: "PrimaryCommitsStalled", Priority: urgent, Title: "Commits are stalled on primary SUBJECT",
		Meaning: "The primary responds, but no transactions are committing, not even Remora's heartbeat writes.",
		Remedy: "Depending on the cause, kill the session that holds the lock, wait for the large transaction to commit, " +
			"or check the disk.",
		match: func(f *facts.Facts) []hit {
			s := facts.StallOf(f)
			return hits(s != nil && s.Cause != failover.StalledByAcknowledgement && !facts.CannotCommit(f), func() hit {
				return hitAt(f.PrimaryAddr, DescribeStall(f, s))
			})
		},
	},
	{
		Code: "HeartbeatUnavailable", Priority: Advice, Title: "Remora cannot write heartbeat rows on SUBJECT",
		Command: "remora doctor CLUSTER",
		Meaning: "Remora cannot use its heartbeat table, so it cannot detect a full disk or a replica that skips " +
			"transactions. To measure lag, Remora relies on the values that replicas report.",
		Remedy: "If a privilege is missing, grant it. If the table remora.heartbeat has unexpected columns, rename the " +
			"table so that Remora can create its own. See docs/reference/privileges.md#heartbeats.",
		match: func(f *facts.Facts) []hit {
			h := &f.Case.Heartbeats
			return hits(h.Primary == f.PrimaryAddr && h.Unavailable != "", func() hit {
				return hitf(f.PrimaryAddr, "Remora cannot write heartbeat rows on %s: %s", f.PrimaryAddr, h.Unavailable)
			})
		},
	},
}

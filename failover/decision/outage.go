package decision

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/repair"
)

// OutageOf describes an outage of the primary for the history, in case it ends without a failover.
// It is nil if the primary is alive and commits. `why` says why there is no failover.
func OutageOf(c *failover.Case, v *failover.Verdict) (in *failover.Intent, why string) {
	if in := unsyncedRestart(c); in != nil && v.State != failover.StateWriterDown {
		return in, "the primary restarted, and its settings are not crash-safe (`sync_binlog` or " +
			"`innodb_flush_log_at_trx_commit` is not 1)"
	}
	if in := commitsStalled(c); in != nil {
		return in, "the primary resumed committing before a failover started"
	}
	primary := c.Snapshot.Route.Writer
	i := slices.IndexFunc(v.Findings, func(x failover.Finding) bool { return x.Instance == primary })
	if v.State != failover.StateWriterDown || i < 0 {
		return nil, ""
	}
	outage := diagnosis.RecoveryForFinding(c, v.Findings[i])
	in = &outage.Intent
	in.Kind = failover.KindOutage
	if old := c.Snapshot.Instance(primary); old != nil && old.State.Writable() {
		in.LastWritable = old.ReadAt
	}
	if len(v.Decision.Refusals) > 0 {
		return in, diagnosis.RecordOf(c, diagnosis.MainReason(v.Decision.Refusals))
	}
	return in, "the primary recovered before a failover started"
}

// commitsStalled returns the outage of a primary on which no heartbeat commits; otherwise nil.
func commitsStalled(c *failover.Case) *failover.Intent {
	if c.Heartbeats.Stall == nil {
		return nil
	}
	f := facts.FactsOf(c)
	s := facts.StallOf(f)
	if s == nil {
		return nil
	}
	outage := diagnosis.RecoveryForFinding(c,
		failover.Finding{Code: "PrimaryCommitsStalled", Instance: f.PrimaryAddr, Recovery: failover.KindOutage,
			Message: diagnosis.DescribeStall(f, s)})
	outage.Intent.LastWritable = s.Since.Add(-f.Policy.Heartbeat.Interval.D())
	return &outage.Intent
}

// unsyncedRestart returns the outage of a primary that is still read-only after a restart and may
// have lost its last commits; otherwise nil. Nothing shows whether its host has failed.
func unsyncedRestart(c *failover.Case) *failover.Intent {
	i := c.Snapshot.Instance(c.Snapshot.Route.Writer)
	if c.Intent != nil || !i.Fresh() || i.State.Writable() || !i.State.MayLoseCommits ||
		facts.SetReadOnlyManually(facts.FactsOf(c)) != "" {
		return nil
	}
	outage := diagnosis.RecoveryForFinding(c,
		failover.Finding{Code: failover.CodeRestartedUnsynced, Instance: i.Addr, Recovery: failover.KindOutage,
			Message: fmt.Sprintf("primary %s restarted; if its host crashed, recent commits may have been lost",
				i.Addr)})
	return &outage.Intent
}

// suppressedActions decides again as if nothing prevented automatic actions. It is nil if that
// makes no difference.
func suppressedActions(c *failover.Case, v *failover.Verdict) *failover.Suppressed {
	if facts.RefuseInactive(facts.FactsOf(c)) == nil {
		return nil
	}
	active := *c
	active.Paused, active.Observed, active.Request = nil, false, nil
	s := failover.Suppressed{Recovery: Decide(&active, v.Findings).Intent}
	if s.Recovery == nil {
		s.Repairs = slices.DeleteFunc(repair.Repairs(&active), func(step failover.Step) bool {
			return slices.ContainsFunc(v.Repairs, func(x failover.Step) bool { return x.String() == step.String() })
		})
	}
	if s.Recovery == nil && len(s.Repairs) == 0 {
		return nil
	}
	return &s
}

// SuppressedIn describes a suppressed failover for the history. `why` is the reason. It is nil if
// Remora would start none.
func SuppressedIn(c *failover.Case, v *failover.Verdict) (in *failover.Intent, why string) {
	if v.Suppressed == nil || v.Suppressed.Recovery == nil {
		return nil, ""
	}
	would := *v.Suppressed.Recovery
	would.Kind = failover.KindSuppressed
	return &would, diagnosis.RecordOf(c, *facts.RefuseInactive(facts.FactsOf(c)))
}

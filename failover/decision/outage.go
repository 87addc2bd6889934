package decision

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/facts"
)

// OutageOf describes an outage of the primary for the history, in case it ends without a failover.
// It is nil if the primary is alive and commits. `why` says why there is no failover.
func OutageOf(c *failover.Case, v *failover.Verdict) (in *failover.Intent, why string) {
	if in := unsyncedRestart(c); in != nil && v.State != failover.StateWriterDown {
		return in, "the primary has restarted, and does not sync its commits to disk"
	}
	if in := commitsStalled(c); in != nil {
		return in, "the primary answered, and committed again before a failover started"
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
	return in, "the primary returned before a failover started"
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
	outage := diagnosis.RecoveryForFinding(c, failover.Finding{Code: "PrimaryCommitsStalled", Instance: f.PrimaryAddr, Recovery: failover.KindOutage,
		Message: diagnosis.DescribeStall(f, s)})
	outage.Intent.LastWritable = s.Since.Add(-f.Policy.Heartbeat.Interval.D())
	return &outage.Intent
}

// unsyncedRestart returns the outage of a primary that is still read-only after a restart and may
// have lost its last commits; otherwise nil. Nothing shows whether its host has failed.
func unsyncedRestart(c *failover.Case) *failover.Intent {
	i := c.Snapshot.Instance(c.Snapshot.Route.Writer)
	if c.Intent != nil || !i.Fresh() || i.State.Writable() || !i.State.MayLoseCommits || facts.SetReadOnlyManually(facts.FactsOf(c)) != "" {
		return nil
	}
	outage := diagnosis.RecoveryForFinding(c, failover.Finding{Code: failover.CodeRestartedUnsynced, Instance: i.Addr, Recovery: failover.KindOutage,
		Message: fmt.Sprintf("primary %s has restarted; if its host failed, its last commits are lost", i.Addr)})
	return &outage.Intent
}

package failover

import (
	"fmt"
	"slices"
)

// OutageOf describes an outage of the primary for the history, in case it ends without a failover.
// It is nil if the primary is alive and commits. `why` says why there is no failover.
func OutageOf(c *Case, v *Verdict) (in *Intent, why string) {
	if in := unsyncedRestart(c); in != nil && v.State != StateWriterDown {
		return in, "the primary has restarted, and does not sync its commits to disk"
	}
	if in := commitsStalled(c); in != nil {
		return in, "the primary answered, and committed again before a failover started"
	}
	primary := c.Snapshot.Route.Writer
	i := slices.IndexFunc(v.Findings, func(x Finding) bool { return x.Instance == primary })
	if v.State != StateWriterDown || i < 0 {
		return nil, ""
	}
	outage := RecoveryForFinding(c, v.Findings[i])
	in = &outage.Intent
	in.Kind = KindOutage
	if old := c.Snapshot.Instance(primary); old != nil && old.State.Writable() {
		in.LastWritable = old.ReadAt
	}
	if len(v.Decision.Refusals) > 0 {
		return in, recordOf(c, mainReason(v.Decision.Refusals))
	}
	return in, "the primary returned before a failover started"
}

// commitsStalled returns the outage of a primary on which no heartbeat commits; otherwise nil.
func commitsStalled(c *Case) *Intent {
	if c.Heartbeats.Stall == nil {
		return nil
	}
	f := factsOf(c)
	s := stallOf(f)
	if s == nil {
		return nil
	}
	outage := RecoveryForFinding(c, Finding{Code: "PrimaryCommitsStalled", Instance: f.PrimaryAddr, Recovery: KindOutage,
		Message: describeStall(f, s)})
	outage.Intent.LastWritable = s.Since.Add(-f.Policy.Heartbeat.Interval.D())
	return &outage.Intent
}

// codeRestartedUnsynced marks an outage in which the primary may have lost commits.
const codeRestartedUnsynced Code = "PrimaryRestartedUnsynced"

// unsyncedRestart returns the outage of a primary that is still read-only after a restart and may
// have lost its last commits; otherwise nil. Nothing shows whether its host has failed.
func unsyncedRestart(c *Case) *Intent {
	i := c.Snapshot.Instance(c.Snapshot.Route.Writer)
	if c.Intent != nil || !i.Fresh() || i.State.Writable() || !i.State.MayLoseCommits || setReadOnlyManually(factsOf(c)) != "" {
		return nil
	}
	outage := RecoveryForFinding(c, Finding{Code: codeRestartedUnsynced, Instance: i.Addr, Recovery: KindOutage,
		Message: fmt.Sprintf("primary %s has restarted; if its host failed, its last commits are lost", i.Addr)})
	return &outage.Intent
}

// MayHaveLost says that the record may describe a loss; [Recovery.Loss] decides.
func (r *Recovery) MayHaveLost() bool {
	return len(r.Lost) > 0 || r.Intent.Code == codeRestartedUnsynced
}

// EndsOutage says that clients can write again after an outage of the primary.
func (s State) EndsOutage() bool { return s == StateHealthy || s == StateDegraded }

package failover

import "slices"

// OutageOf describes an outage of the primary for the history, in case it ends without a failover.
// It is nil if the primary is not dead. `why` says why there is no failover.
func OutageOf(c *Case, v *Verdict) (in *Intent, why string) {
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

// EndsOutage says that clients can write again after an outage of the primary.
func (s State) EndsOutage() bool { return s == StateHealthy || s == StateDegraded }

package failover

// CodeRestartedUnsynced marks an outage in which the primary may have lost commits.
const CodeRestartedUnsynced Code = "PrimaryRestartedUnsynced"

// MayHaveLost says that the record may describe a loss; [Recovery.Loss] decides.
func (r *Recovery) MayHaveLost() bool {
	return len(r.Lost) > 0 || r.Intent.Code == CodeRestartedUnsynced
}

// EndsOutage says that clients can write again after an outage of the primary.
func (s State) EndsOutage() bool { return s == StateHealthy || s == StateDegraded }

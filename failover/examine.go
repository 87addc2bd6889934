package failover

// Examine returns all results for a case: findings, decision, the steps of the open or proposed
// intent, and repairs.
func Examine(c *Case) Verdict {
	f := factsOf(c)
	v := Verdict{Cluster: c.Snapshot.Cluster, Findings: findProblems(f), Repairs: allowedRepairs(f)}
	v.Writes, v.Blockers = clientWrites(f), heldBack(f)
	v.State = stateOf(f, v.Findings, v.Writes.Possible)
	v.Warnings = warnings(f, &v)
	v.Decision = decisionOf(f, v.Findings)
	CompleteRefusals(v.Cluster, v.Decision.Refusals)
	for _, x := range v.Decision.Candidates {
		CompleteRefusals(v.Cluster, x.Refusals)
	}
	v.Suppressed = suppressedActions(c, &v)
	if c.Intent != nil {
		open := *c
		if v.Decision.Intent != nil {
			open.Intent = v.Decision.Intent
		}
		v.Plan = Remaining(&open)
		return v
	}
	if v.Decision.Intent == nil {
		return v
	}
	// This is a forecast: it assumes that the intent is committed now, with an epoch that no proxy
	// has applied yet.
	in := *v.Decision.Intent
	in.Epoch = c.Snapshot.Route.Epoch + 1
	for _, p := range c.Snapshot.Proxies {
		in.Epoch = max(in.Epoch, p.Epoch+1)
	}
	next := *c
	next.Intent, next.Request = &in, nil
	v.Plan = Remaining(&next)
	return v
}

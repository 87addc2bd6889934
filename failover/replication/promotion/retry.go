package promotion

import (
	"fmt"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
)

const (
	// retryWait limits the wait for a relay log after a retry. The failover continues it.
	retryWait = policy.Duration(2 * time.Second)
	// retries is how often an applier is started in a row: as it is, and then without other sessions.
	retries = 2
)

// RetrySteps start the failed appliers again, because a refused failover may only need that.
// `owner` is the part of the leader that runs them.
func RetrySteps(c *assess.Cluster, owner model.Owner) (steps []model.Step) {
	for _, s := range c.Others() {
		if step, isDue := retryStep(c, s, owner); isDue {
			steps = append(steps, step)
		}
	}
	if c.IsChangingPrimary() {
		if step, isDue := retryStep(c, c.Server(c.Intent.To), owner); isDue {
			steps = append(steps, step)
		}
	}
	return steps
}

func retryStep(c *assess.Cluster, s *assess.Server, owner model.Owner) (step model.Step, isDue bool) {
	if !s.IsRetryHarmless() || !c.Related(s.Addr) {
		return step, false
	}
	step = model.Step{Kind: model.ApplyRelayLog, Target: s.Addr, Retry: model.RetryAsItIs, Wait: retryWait,
		Optional: true, BlocksWrites: true,
		Reason: fmt.Sprintf("nobody can write, and the applier of %s has stopped with %s", s.Addr,
			assess.NewStop(s.Channel().SQLErrno, ""))}
	tried := c.Attempts.Find(owner, step)
	if tried.Failed() && s.StoppedAtUnknownError() {
		step.Retry = model.RetryAlone
	}
	return step, owner == model.OwnerRepair || tried.Count < retries // a repair has a backoff and a limit
}

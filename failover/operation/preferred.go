package operation

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/model"
)

// A rolling restart ends with a switchover to the server that the policy prefers, unless the
// operator has chosen the next primary. The finished task of that server does this.

func isReturning(op *model.Operation) bool {
	t := op.Current()
	return op.Kind == model.RollingRestart && t != nil && t.Phase == model.PhaseSwitching && t.Server == op.To
}

// beginReturn returns nil if the operation needs no further switchover.
func (t *decider) beginReturn() *Action {
	s := t.PreferredToPrimary()
	mayMeetOldLeader := t.LacksLonePrimary // which would restart that server again
	if t.op.Kind != model.RollingRestart || t.op.To != "" || s == nil || mayMeetOldLeader {
		return nil
	}
	n := slices.IndexFunc(t.op.Tasks, func(x model.Task) bool { return x.Server == s.Addr })
	if n < 0 {
		return nil
	}
	t.task, t.op.To, t.op.Switchover = &t.op.Tasks[n], s.Addr, fmt.Sprintf("%s.%d", t.op.ID, t.op.Version)
	return new(t.enter(model.PhaseSwitching))
}

func (t *decider) returning() Action {
	if t.server == t.Primary {
		return t.enter(model.PhaseDone)
	}
	isPreparing := t.Preparation != nil && t.Preparation.Request == t.op.Switchover
	if no := refuseSwitchover(t.Cluster, &t.op); no != nil && !isPreparing {
		return t.blockedUntil(func(no *model.Refusal) Action {
			t.op = withoutReturn(t.op, no.Message)
			return t.commit()
		}, no)
	}
	return Action{Activity: fmt.Sprintf("returning to the preferred server %s", t.op.To), Switchover: switchoverRequest(&t.op)}
}

// withoutReturn ends the return. The operation still succeeds, because all servers have restarted.
func withoutReturn(op model.Operation, why string) model.Operation {
	op.Current().Phase = model.PhaseDone
	op.Warnings = append(slices.Clone(op.Warnings), fmt.Sprintf("The primary has not returned to the preferred server: %s. "+
		"To try again, run `remora switchover %s --to %s`.", why, op.Cluster, op.To.ShellWord()))
	return op
}

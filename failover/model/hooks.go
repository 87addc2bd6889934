package model

import "github.com/remora-ha/remora/failover/model/policy"

// HooksBefore returns the hook point before recoveries of a kind.
func HooksBefore(k Kind) policy.HookPoint {
	if k == KindSwitchover {
		return policy.BeforeSwitchover
	}
	return policy.BeforeFailover
}

// HooksAfter returns the hook point after a recovery with this kind and outcome.
func HooksAfter(k Kind, o Outcome) policy.HookPoint {
	switch {
	case !o.HasPromoted():
		return policy.OnFailure
	case k == KindSwitchover:
		return policy.AfterSwitchover
	default:
		return policy.AfterFailover
	}
}

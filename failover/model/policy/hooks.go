package policy

import (
	"fmt"
	"slices"
	"time"
)

// Hooks are commands of the operator that the leader runs before and after recoveries, one after
// the other.
type Hooks struct {
	// Timeout applies to hooks without a timeout of their own.
	Timeout Duration `yaml:"timeout" json:"timeout"`
	// Retry is how long Remora waits after a hook has stopped an automatic failover, before it tries
	// again.
	Retry            Duration `yaml:"retry" json:"retry"`
	OnDetection      []Hook   `yaml:"on_detection,omitempty" json:"on_detection,omitempty"`
	BeforeFailover   []Hook   `yaml:"before_failover,omitempty" json:"before_failover,omitempty"`
	AfterFailover    []Hook   `yaml:"after_failover,omitempty" json:"after_failover,omitempty"`
	BeforeSwitchover []Hook   `yaml:"before_switchover,omitempty" json:"before_switchover,omitempty"`
	AfterSwitchover  []Hook   `yaml:"after_switchover,omitempty" json:"after_switchover,omitempty"`
	OnFailure        []Hook   `yaml:"on_failure,omitempty" json:"on_failure,omitempty"`
	// These run before and after the replicas of a dead intermediate primary get a new source.
	BeforeIntermediate []Hook `yaml:"before_intermediate,omitempty" json:"before_intermediate,omitempty"`
	AfterIntermediate  []Hook `yaml:"after_intermediate,omitempty" json:"after_intermediate,omitempty"`
}

// Hook is one command.
type Hook struct {
	// Command names an entry of `commands` in the file of each node, see docs/optional/hooks.md.
	Command string `yaml:"command" json:"command"`
	// Timeout is the time limit of this hook. With zero, Hooks.Timeout applies.
	Timeout Duration `yaml:"timeout,omitempty" json:"timeout,omitempty"`
	// MayFail is true if the recovery continues if this hook fails. It is only possible for hooks
	// that run before a recovery.
	MayFail bool `yaml:"may_fail,omitempty" json:"may_fail,omitempty"`
}

// HookPoint is the time at which hooks run.
type HookPoint string

// The hook points, in the order of a recovery.
const (
	OnDetection      HookPoint = "on_detection"      // a failure requires a failover; nothing waits for these hooks
	BeforeFailover   HookPoint = "before_failover"   // after the decision, before the first change
	AfterFailover    HookPoint = "after_failover"    // after a successful failover
	BeforeSwitchover HookPoint = "before_switchover" // after the decision, before the first change
	AfterSwitchover  HookPoint = "after_switchover"  // after a successful switchover
	OnFailure        HookPoint = "on_failure"        // after a rollback, or after a hook has stopped a recovery

	// Before and after the replicas of a dead intermediate primary get a new source.
	BeforeIntermediate HookPoint = "before_intermediate"
	AfterIntermediate  HookPoint = "after_intermediate"
)

// HookPoints are all hook points.
var HookPoints = []HookPoint{OnDetection, BeforeFailover, AfterFailover, BeforeSwitchover, AfterSwitchover, OnFailure,
	BeforeIntermediate, AfterIntermediate}

// IsBefore reports whether the hooks of the point run before the first change, and can prevent it.
func (p HookPoint) IsBefore() bool {
	return p == BeforeFailover || p == BeforeSwitchover || p == BeforeIntermediate
}

// IsIntermediate reports whether the hooks of the point concern an intermediate primary.
func (p HookPoint) IsIntermediate() bool {
	return p == BeforeIntermediate || p == AfterIntermediate
}

const longestHook = Duration(10 * time.Minute) // because a recovery waits for its hooks

// MaxHooks limits the hooks of each point, because the ledger saves their output.
const MaxHooks = 8

// At returns the hooks of a point.
func (h *Hooks) At(p HookPoint) []Hook {
	if n := slices.Index(HookPoints, p); n >= 0 {
		return *h.lists()[n]
	}
	return nil
}

// lists returns the lists in the order of HookPoints.
func (h *Hooks) lists() []*[]Hook {
	return []*[]Hook{&h.OnDetection, &h.BeforeFailover, &h.AfterFailover, &h.BeforeSwitchover, &h.AfterSwitchover,
		&h.OnFailure, &h.BeforeIntermediate, &h.AfterIntermediate}
}

// TimeoutOf returns the timeout of a hook.
func (h *Hooks) TimeoutOf(hook Hook) time.Duration {
	if hook.Timeout > 0 {
		return hook.Timeout.D()
	}
	return h.Timeout.D()
}

func (h *Hooks) validate(bad func(key string, value any, allowed string)) {
	bound := func(key string, d Duration) {
		if d <= 0 || d > longestHook {
			bad(key, d, fmt.Sprintf("more than 0s and at most %s, because a recovery waits for its hooks", longestHook))
		}
	}
	bound("hooks.timeout", h.Timeout)
	if h.Retry <= 0 {
		bad("hooks.retry", h.Retry, "more than 0s")
	}
	for _, p := range HookPoints {
		at := "hooks." + string(p)
		list := h.At(p)
		if len(list) > MaxHooks {
			bad(at, fmt.Sprintf("a list of %d hooks", len(list)), fmt.Sprintf("at most %d", MaxHooks))
		}
		for i, hook := range list {
			at := fmt.Sprintf("%s[%d]", at, i)
			if hook.Timeout != 0 {
				bound(at+".timeout", hook.Timeout)
			}
			if hook.Command == "" {
				bad(at+".command", `""`, "a line for /bin/sh")
			}
			if hook.MayFail && !p.IsBefore() {
				bad(at+".may_fail", true, "false, because may_fail applies only to the before_* hooks")
			}
		}
	}
}

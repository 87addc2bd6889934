package policy_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/failover/hookenv"
	"github.com/remora-ha/remora/failover/model/policy"
)

func TestTheDefaultPolicyIsValid(t *testing.T) {
	p := policy.Default()
	if err := p.Validate(); err != nil {
		t.Error(err)
	}
}

func TestValidateReportsEachInvalidKey(t *testing.T) {
	p := policy.Default()
	p.Failover, p.Lag.IfAllLagging, p.Detection.MissedHeartbeats, p.WaitCount = "maybe", "hope", 0.5, 0
	p.Detection.MaxAge, p.Switchover.GracePeriod = 1, p.Switchover.Timeout
	p.Servers = []policy.ServerRule{{Match: "db-*"}, {Match: "[", Promotion: "love", Weight: -1}}
	want := []string{
		`detection.missed_heartbeats: invalid value 0.5; expected at least 1, because an idle replica receives nothing between two replication heartbeats`,
		`detection.max_age: invalid value 1ns; expected at least detection.interval + detection.timeout (750ms); otherwise slow responses would always be discarded as too old`,
		`failover: invalid value "maybe"; expected automatic, manual`,
		`lag.if_all_lagging: invalid value "hope"; expected wait, fail, promote`,
		`switchover.grace_period: invalid value 10s; expected less than switchover.timeout (10s); otherwise no time is left for the switchover`,
		`wait_count: invalid value 0; expected at least 1`,
		`servers[1].match: invalid value "["; expected a glob pattern for host or host:port, such as db-*.example.org`,
		`servers[1].promotion: invalid value "love"; expected must, prefer, neutral, prefer_not, must_not`,
		`servers[1].weight: invalid value -1; expected at least 1 (or omit the setting)`,
	}
	if diff := cmp.Diff(strings.Join(want, "\n"), fmt.Sprint(p.Validate())); diff != "" {
		t.Error(diff)
	}
}

func TestHooksAreValidated(t *testing.T) {
	hook := func(command string) []policy.Hook { return []policy.Hook{{Command: "true"}, {Command: command}} }
	for name, tt := range map[string]struct {
		change func(h *policy.Hooks)
		want   string
	}{
		"all is well": {func(h *policy.Hooks) {
			h.AfterFailover = hook("x {failedHost} {slaveHosts} ${failedhost}")
		}, ""},
		"an unknown placeholder": {func(h *policy.Hooks) { h.AfterFailover = hook("x {failedhost}") },
			"hooks.after_failover[1].command: unknown placeholder {failedhost}; expected one of {failureType} {instanceType}"},
		"no command": {func(h *policy.Hooks) { h.OnDetection = hook("") },
			`hooks.on_detection[1].command: invalid value ""; expected a line for /bin/sh`},
		"no time": {func(h *policy.Hooks) { h.Timeout = 0 },
			"hooks.timeout: invalid value 0s; expected more than 0s and at most 10m"},
		"too much time": {func(h *policy.Hooks) {
			h.BeforeFailover = []policy.Hook{{Command: "x", Timeout: policy.Duration(time.Hour)}}
		}, "hooks.before_failover[0].timeout: invalid value 1h0m0s; expected"},
		"no pause": {func(h *policy.Hooks) { h.Retry = 0 },
			"hooks.retry: invalid value 0s; expected more than 0s"},
		"may_fail after a failure": {func(h *policy.Hooks) {
			h.OnFailure = []policy.Hook{{Command: "x", MayFail: true}}
		}, "hooks.on_failure[0].may_fail: invalid value true; expected"},
		"may_fail before a switchover": {func(h *policy.Hooks) {
			h.BeforeSwitchover = []policy.Hook{{Command: "x", MayFail: true}}
		}, ""},
		"too many hooks": {func(h *policy.Hooks) { h.AfterSwitchover = slices.Repeat(hook("x"), 5) },
			"hooks.after_switchover: invalid value a list of 10 hooks; expected at most 8"},
		"every kind of hook is checked": {func(h *policy.Hooks) { h.BeforeSwitchover = hook("{x}") },
			"hooks.before_switchover[1].command"},
	} {
		t.Run(name, func(t *testing.T) {
			p := policy.Default()
			tt.change(&p.Hooks)
			err := hookenv.ValidatePolicy(&p)
			if (err == nil) != (tt.want == "") || (err != nil && !strings.Contains(err.Error(), tt.want)) {
				t.Errorf("got %v\nwant %s", err, tt.want)
			}
		})
	}
}

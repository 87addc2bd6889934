package policy_test

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/test/scene"
)

func TestThePriorityOfPromotionRules(t *testing.T) {
	backup, later := map[string]string{"role": "backup"}, scene.Noon.Add(time.Second)
	p := policy.Default()
	p.Servers = []policy.ServerRule{{Tag: "role=backup", Promotion: policy.MustNot},
		{Tag: "slow", Promotion: policy.PreferNot}}
	for name, c := range map[string]struct {
		x    policy.Properties
		want policy.Promotion
	}{
		"nothing": {policy.Properties{}, policy.Neutral},
		"query":   {policy.Properties{Queried: policy.Queried{Promotion: policy.Prefer}}, policy.Prefer},
		"tag before query": {policy.Properties{Tags: backup, Queried: policy.Queried{Promotion: policy.Prefer}},
			policy.MustNot},
		"another value": {policy.Properties{Tags: map[string]string{"role": "web"}}, policy.Neutral},
		"registered before tag": {policy.Properties{Tags: map[string]string{"slow": "1"}, Promotion: policy.Prefer,
			PromotionUntil: later}, policy.Prefer},
		"must_not stays": {policy.Properties{Tags: backup, Promotion: policy.Must, PromotionUntil: later},
			policy.MustNot},
		"expired": {policy.Properties{Promotion: policy.Prefer, PromotionUntil: scene.Noon}, policy.Neutral},
	} {
		c.x.Server = "[::1]:3306"
		own := p.WithProperties([]policy.Properties{c.x}, scene.Noon)
		if got := own.Server(c.x.Server).Promotion; got != c.want || own.Server(scene.At("b")).Promotion != policy.Neutral {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestTheValuesForACloneCommand(t *testing.T) {
	o := policy.CloneOrder{Cluster: "main", Server: "a:3306", Donor: "[::1]:3307", Primary: "b:3306"}
	got := o.Expand("x {server} {donorHost} {donorPort} {primaryHost} {cluster} ${HOME}")
	if got != "x a:3306 ::1 3307 b main ${HOME}" {
		t.Errorf("expanded: %q", got)
	}
	env := strings.Join(o.Environment(), " ")
	if !strings.Contains(env, "REMORA_DONOR_PORT=3307") || !strings.Contains(env, "REMORA_SERVER=a:3306") {
		t.Errorf("environment: %q", env)
	}
	p := policy.Default()
	p.Clone.Command = "x {server} ${HOME} {host}"
	err := p.Validate()
	if err == nil || !strings.Contains(err.Error(), "clone.command: invalid value {host}; expected") ||
		strings.Contains(err.Error(), "HOME") {
		t.Errorf("%v", err)
	}
}

func TestATimeoutMayBeInfinite(t *testing.T) {
	var d policy.AckTimeout
	for text, want := range map[string]policy.AckTimeout{"infinite": policy.Infinite,
		"10s": policy.AckTimeout(10 * time.Second)} {
		if err := d.UnmarshalText([]byte(text)); err != nil || d != want || d.String() != text {
			t.Errorf("%s is read as %s: %v", text, d, err)
		}
	}
	if err := d.UnmarshalText([]byte("never")); err == nil || !strings.Contains(err.Error(), "infinite") {
		t.Errorf("the error does not say what is allowed: %v", err)
	}
}

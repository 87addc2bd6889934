package repair_test

import (
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/test/scene"
)

func TestOnlyUnacknowledgedCommitsAreRevertedAutomatically(t *testing.T) {
	const revert = "revert errant transactions on a:3306"
	for name, tt := range map[string]struct {
		rejoin policy.Rejoin
		change func(*model.Rescued)
		want   string
	}{
		"proved":               {policy.RejoinAuto, func(*model.Rescued) {}, revert},
		"instead of a clone":   {policy.RejoinClone, func(*model.Rescued) {}, revert},
		"the policy is manual": {policy.RejoinManual, func(*model.Rescued) {}, ""},
		"without a proof":      {policy.RejoinAuto, func(r *model.Rescued) { r.IsUnacknowledged = false }, ""},
		"with DDL":             {policy.RejoinAuto, func(r *model.Rescued) { r.Irreversible = 1 }, ""},
		"without a key":        {policy.RejoinAuto, func(r *model.Rescued) { r.LacksKeys = true }, revert},
		"not all are saved":    {policy.RejoinAuto, func(r *model.Rescued) { r.Note = "TRUNCATED" }, ""},
	} {
		b := scene.Primary("b").Replica("c").Orphan("a", scene.Has("", "0-1-105")).Rescued("a", "0-1-105", "").
			Policy(func(p *policy.Policy) { p.Rejoin, p.Clone.Command = tt.rejoin, "clone" })
		b.Case.Rescued[0].IsUnacknowledged = true
		tt.change(&b.Case.Rescued[0])
		if got := model.Stage(repair.Repairs(b.Assessed())).String(); got != tt.want {
			t.Errorf("%s: the repairs are %q, want %q", name, got, tt.want)
		}
	}
}

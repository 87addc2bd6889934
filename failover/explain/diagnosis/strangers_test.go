package diagnosis_test

import (
	"fmt"
	"testing"

	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/test/scene"
)

func TestAStrangerIsReported(t *testing.T) {
	stranger := func() *scene.Builder { return scene.WithReplicaList(0, "b", "c", "x") }
	for name, tt := range map[string]struct {
		b    *scene.Builder
		want string
	}{
		"on the primary": {stranger(), "[UnlistedReplica]"},
		"on a replica": {scene.Primary("a").Replica("b", scene.Listing(0, "x")).Replica("c"),
			"[UnlistedReplica]"},
		"without an address":            {scene.WithReplicaList(1, "b", "c"), "[UnnamedReplica]"},
		"ignored":                       {stranger().Rule("x", policy.ServerRule{Ignore: true}), "[]"},
		"in another cluster":            {stranger().Foreign("x"), "[]"},
		"a member without an address":   {scene.WithReplicaList(1, "b"), "[]"},
		"a member under its IP address": {scene.WithReplicaList(0, "b", "x"), "[]"},
	} {
		v := explain.Examine(tt.b.Assessed())
		got := fmt.Sprint(xslices.Map(v.Findings, func(f model.Finding) model.Code { return f.Code }))
		if got != tt.want || len(v.Repairs) > 0 {
			t.Errorf("%s: the findings are %s, and the repairs %v", name, got, v.Repairs)
		}
	}
}

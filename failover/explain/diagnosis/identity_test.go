package diagnosis_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/scene"
)

func TestIdentityProblems(t *testing.T) {
	same := func(id uint32, uuid string) scene.Option {
		return scene.With(func(st *topology.State) { st.ServerID, st.ServerUUID = id, uuid })
	}
	tests := []struct {
		name string
		b    *scene.Builder
		want []string
	}{
		{"another server at the address of a replica", scene.Primary("a").Replica("b").Replica("c").Replaced("c"),
			[]string{"ServerReplaced c"}},
		{"another server at the address of the primary", scene.Primary("a").Replica("b").Replica("c").Kill("a").
			Replaced("a"), []string{"DeadMaster a", "ServerReplaced a"}},
		{"two servers with one server_id", scene.Primary("a").Replica("b").Replica("c", same(2, "")),
			[]string{"DuplicateServerID c"}},
		{"two servers with one server_uuid", scene.Primary("a").Replica("b", same(2, "u")).Replica("c", same(3, "u")),
			[]string{"DuplicateServerID c"}},
		{"one of them is gone", scene.Primary("a").Replica("b").Replica("c", same(2, "")).Kill("c"),
			[]string{"ReplicaDead c"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := scene.Codes(tt.b); !slices.Equal(got, tt.want) {
				t.Errorf("found %q\n want %q", got, tt.want)
			}
		})
	}
}

func TestAReplacedPrimaryIsNotCalledDead(t *testing.T) {
	for uuid, advisesID := range map[string]bool{"": true, "u": false} {
		b := scene.Primary("a").Replica("b").Replica("c").Kill("a").Replaced("a").Replaced("b").Replaced("c")
		b.Inst("a").Identity = topology.Identity{ServerID: 3, ServerUUID: uuid}
		w := explain.Examine(b.Assessed()).Writes
		if !strings.HasPrefix(w.Cause, "An unexpected server") || strings.Contains(scene.Actions(w.Actions),
			"start_server") ||
			strings.Contains(scene.ActionText(w.Actions), "server_id was 3") != advisesID ||
			scene.Commands(w.Actions) != "" {
			t.Errorf("with server_uuid %q, the answer is %+v", uuid, w)
		}
	}
}

package decision

import (
	"slices"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/failover/topology"
)

// replaced simulates that all sidecars find another server at the address of an instance.
func (b *build) replaced(name string) *build {
	i := b.inst(name)
	i.State, i.Reach = nil, topology.Down
	for n := range i.Views {
		i.Views[n].Reach, i.Views[n].Error = topology.Replaced,
			"that server also has server_id 77, but Remora expected 3"
	}
	return b
}

func TestIdentityProblems(t *testing.T) {
	same := func(id uint32, uuid string) option {
		return with(func(st *topology.State) { st.ServerID, st.ServerUUID = id, uuid })
	}
	tests := []struct {
		name string
		b    *build
		want []string
	}{
		{"another server at the address of a replica", primary("a").replica("b").replica("c").replaced("c"), []string{"ServerReplaced c"}},
		{"another server at the address of the primary", primary("a").replica("b").replica("c").kill("a").replaced("a"), []string{"DeadMaster a", "ServerReplaced a"}},
		{"two servers with one server_id", primary("a").replica("b").replica("c", same(2, "")), []string{"DuplicateServerID c"}},
		{"two servers with one server_uuid", primary("a").replica("b", same(2, "u")).replica("c", same(3, "u")), []string{"DuplicateServerID c"}},
		{"one of them is gone", primary("a").replica("b").replica("c", same(2, "")).kill("c"), []string{"ReplicaDead c"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := codes(tt.b); !slices.Equal(got, tt.want) {
				t.Errorf("found %q\n want %q", got, tt.want)
			}
		})
	}
}

func TestAReplacedPrimaryIsNotCalledDead(t *testing.T) {
	for uuid, advisesID := range map[string]bool{"": true, "u": false} {
		b := primary("a").replica("b").replica("c").kill("a").replaced("a").replaced("b").replaced("c")
		b.inst("a").Identity = topology.Identity{ServerID: 3, ServerUUID: uuid}
		w := Examine(b.assessed()).Writes
		if !strings.HasPrefix(w.Cause, "An unexpected server") || strings.Contains(todo(w.Actions), "start_server") ||
			strings.Contains(inWords(w.Actions), "SET GLOBAL server_id=3") != advisesID || commands(w.Actions) != "" {
			t.Errorf("with server_uuid %q, the answer is %+v", uuid, w)
		}
	}
}

func TestAnotherServerIsNeitherChangedNorUsed(t *testing.T) {
	b := primary("a").replica("b").replica("c").replaced("c")
	if steps := repair.Repairs(b.assessed()); len(steps) > 0 {
		t.Errorf("repairs: %v", steps)
	}
	if readers := routing.ReadersOf(b.assessed()); !slices.Equal(readers, []topology.Reader{{Addr: at("b")}}) {
		t.Errorf("readers: %v", readers)
	}
	if _, no := repair.PlanRejoin(b.assessed(), failover.RejoinRequest{Instance: at("c"), Clone: true}); no == nil ||
		no.Rule != "replaced" {
		t.Errorf("a rejoin is refused with %v", no)
	}
	b = primary("a").replica("b").replica("c").kill("a").replaced("a").begin()
	for _, stage := range plan.Remaining(b.assessed()) {
		for _, step := range stage {
			if step.Target == at("a") && step.Act != failover.CommitRoute {
				t.Errorf("the failover includes %s", step)
			}
		}
	}
}

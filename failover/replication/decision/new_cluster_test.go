package decision_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/test/scene"
)

// The check runs the repairs until none is left, and compares them with what was announced.
func TestManageAnnouncesEachChangeOfSemiSync(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		b := scene.Three().Replica("d").SemiSync(1)
		for _, name := range []string{"a", "b", "c", "d"} {
			switch n := random.IntN(3); {
			case n == 0:
				b.ChangeSemiSync(name, func(s *topology.SemiSync) { *s = topology.SemiSync{WaitPoint: s.WaitPoint} })
			case n == 1 && name != "a":
				b.ChangeSemiSync(name, func(s *topology.SemiSync) { s.SourceEnabled = true })
			}
		}
		var announced, made []string
		b.Case.Observed = true
		for _, change := range decision.PlanManage(b.Assessed()).Changes {
			if step, _, _ := strings.Cut(change.Description, ", because"); strings.HasPrefix(step, "set semi-sync") {
				announced = append(announced, step)
			}
		}
		b.Case.Observed = false
		for range 10 {
			for _, step := range repair.Repairs(b.Assessed()) {
				if b.Effect(step); step.Kind == model.SetSemiSync {
					made = append(made, step.String())
				}
			}
		}
		if slices.Sort(announced); !slices.Equal(announced, slices.Compact(slices.Sorted(slices.Values(made)))) {
			t.Fatalf("seed %d: announced %q, made %q", seed, announced, made)
		}
	}
}

func TestNobodyCanWriteToAnObservedClusterOnlyWithProof(t *testing.T) {
	for name, tt := range map[string]struct {
		proxy func(*topology.Proxy)
		want  model.Possible
	}{
		"empty hostgroups":   {func(p *topology.Proxy) { p.IsEmpty = true }, model.WritesUnknown},
		"another cluster":    {func(p *topology.Proxy) { p.Mode, p.Writer = topology.Open, "x:3306" }, model.WritesUnknown},
		"readers, no writer": {func(p *topology.Proxy) { p.Readers = []topology.Addr{"b:3306"} }, model.WritesImpossible},
	} {
		b := observedCluster()
		for n := range b.Case.Snapshot.Proxies {
			p := &b.Case.Snapshot.Proxies[n]
			p.Mode, p.Writer, p.Readers, p.LedgerEpoch, p.Epoch = "", "", nil, 1, b.Case.Snapshot.Route.Epoch
			tt.proxy(p)
		}
		w := explain.Examine(b.Assessed()).Writes
		if w.Possible != tt.want || w.AwaitsManagement() != (tt.want == model.WritesUnknown) {
			t.Errorf("%s: %+v", name, w)
		}
		b.Case.Snapshot.Route = topology.Route{}
		if w := explain.Examine(b.Assessed()).Writes; w.Possible != model.WritesUnknown {
			t.Errorf("%s, before the first route: %+v", name, w)
		}
	}
}

func TestAReplicaWithoutAccountsGetsTheCommandForANewServer(t *testing.T) {
	const command = "remora server add main b:3306 --user setup --password-file setup.txt"
	for text, want := range map[string]bool{"Error 1045: Access denied": true, "Error 1040: Too many connections": false} {
		c := scene.Three().Stuck("b", text).Assessed()
		next := explain.Examine(c).Next.Actions
		if slices.ContainsFunc(next, func(a advice.Action) bool { return a.Command == command }) != want {
			t.Errorf("%s: the status advises %+v", text, next)
		}
		_, no := repair.PlanRejoin(c, model.RejoinRequest{Server: "b:3306", Clone: true})
		if no == nil || strings.Contains(no.Remedy, command) != want {
			t.Errorf("%s: the rejoin is refused with %+v", text, no)
		}
	}
}

func TestWritesToAWritableReplicaAreNotCalledImpossible(t *testing.T) {
	b := scene.Three().Change("b", func(st *topology.State) { st.ReadOnly = false })
	b.Case.Observed = true
	for n := range b.Case.Snapshot.Proxies {
		b.Case.Snapshot.Proxies[n].Writer, b.Case.Snapshot.Proxies[n].LedgerEpoch = scene.At("b"), b.Case.Snapshot.Route.Epoch
	}
	w := explain.Examine(b.Assessed()).Writes
	if w.Possible != model.WritesUnknown || !strings.Contains(w.Cause, "b:3306, which is writable but is not the primary") {
		t.Errorf("%+v", w)
	}
}

package decision_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/test/scene"
)

func blockedBy(b model.Blockage) func(*model.Input) {
	return func(c *model.Input) {
		b.At = c.Snapshot.TakenAt
		c.Heartbeats.Blockages = []model.Blockage{b}
	}
}

func TestTheNextStep(t *testing.T) {
	holder, alter := &model.ServerSession{ID: 7}, &model.ServerSession{ID: 9}
	diverged := scene.Has("0-1-100", "0-1-100,0-2-101")
	full := func(st *topology.State) { st.Connections, st.MaxConnections = 9, 9 }
	for name, tt := range map[string]struct {
		b     *scene.Builder
		state model.State
		want  string
	}{
		"all is well": {scene.Three(), model.StateHealthy, ""},
		"a dead replica may have what the primary lost": {
			scene.Primary("a").Replica("b").Kill("b").Change("a", scene.RestartedWithout("0-1-95")),
			model.StateWritesBlocked, "start_server b:3306, force_writable a:3306"},
		"a person has set read_only": {scene.Three().Change("a", func(st *topology.State) { st.ReadOnly = true }),
			model.StateWritesBlocked, "set_writable a:3306"},
		"an ALTER waits for a transaction": {scene.Three().
			With(blockedBy(model.Blockage{Server: scene.At("a"), IsLocked: true,
				Holder: holder, SchemaChange: alter})), model.StateUnknown, "kill_session a:3306, kill_statement a:3306"},
		"nobody knows who has the lock": {scene.Three().
			With(blockedBy(model.Blockage{Server: scene.At("a"), IsLocked: true})),
			model.StateUnknown, "read a:3306"},
		"a lock stops an applier": {scene.Primary("a").Replica("b", scene.Lag(time.Hour)).Replica("c").
			With(blockedBy(model.Blockage{
				Server: scene.At("b"), IsLocked: true, Holder: holder})), model.StateDegraded, "kill_session b:3306"},
		"an undrain waits for a stopped server": {
			scene.Three().Replica("d", scene.DrainedByOperator()).Kill("d").With(func(c *model.Input) {
				c.Operations = model.Operations{{ID: "main-op2", State: model.OperationRunning,
					Order: model.Order{Kind: model.UndrainServer, Server: scene.At("d")},
					Tasks: []model.Task{{Server: scene.At("d"), Phase: model.PhaseStarting}}}}
			}), model.StateMaintenance, "start_server d:3306"},
		"all connections are in use": {scene.Three().Change("a", full), model.StateUnknown, "read a:3306"},
		"an admin interface is slow": {scene.Three().Proxy("s2", func(p *topology.Proxy) { p.Hung = true }),
			model.StateUnknown, "read s2, restart_proxy s2"},
		"a failover has just ended": {scene.Three().After(time.Minute), model.StateNotReady, "acknowledge"},
		"a replica of a diverged server has diverged": {
			scene.Primary("a").Replica("b", diverged).Replica("c", scene.Under("b"), diverged).Replica("d"),
			model.StateDegraded, "discard c:3306"},
		"a delayed replica has another heartbeat period": {
			scene.Three().Replica("d", scene.Beats(time.Hour), scene.With(func(st *topology.State) {
				st.Sources[0].Delay = topology.Duration(time.Hour)
			})), model.StateHealthy, ""},
	} {
		if v := explain.Examine(tt.b.Assessed()); v.State != tt.state || scene.Actions(v.Next.Actions) != tt.want {
			t.Errorf("%s: %s, %q: %s", name, v.State, scene.Actions(v.Next.Actions), v.Next.Cause)
		}
	}
}

func TestAWaitForTheApplierIsNoFailure(t *testing.T) {
	b := scene.Primary("a").Replica("b", scene.Has("0-1-150", "0-1-120")).Kill("a").Begin().Pass(10 * time.Second)
	for n := range b.Case.Snapshot.Proxies {
		b.Case.Snapshot.Proxies[n].Epoch, b.Case.Snapshot.Proxies[n].Mode = b.Case.Intent.Epoch, topology.Fenced
	}
	b.Change("b", func(st *topology.State) {
		st.Sources[0].IO, st.Sources[0].IOErrno, st.Sources[0].IOError = topology.ThreadNo, 2003, "no connection"
		st.Applier = topology.Applier{BehindFor: topology.Duration(10 * time.Second), ApplyRate: 2}
	})
	b.Case.FirstSeen.Backlog = map[topology.Addr]uint64{scene.At("b"): 50}
	v := explain.Examine(b.Assessed())
	if scene.Actions(v.Next.Actions) != "wait b:3306" || scene.HasFinding(&v, "ReplicationBroken") {
		t.Fatalf("%+v\n%+v", v.Next, v.Findings)
	}
	if p := v.Next.Actions[0].Progress; p.Done != 20 || p.Total != 50 || p.Left.D() != 16*time.Second {
		t.Errorf("%+v", p)
	}
	b.Inst("b").State.Applier.StalledFor = topology.Duration(9 * time.Second)
	if p := explain.Examine(b.Assessed()).Next.Actions[0].Progress; p.Left != 0 {
		t.Errorf("the end of one long transaction cannot be estimated: %+v", p)
	}
}

func TestNoFindingAdvisesToReplaceTheOnlyCopy(t *testing.T) {
	b := scene.Three().Change("a", scene.RestartedWithout("0-1-95")).Policy(func(p *policy.Policy) {
		p.Failover, p.Clone.Command = policy.Manual, "copy"
	})
	for _, name := range []string{"b", "c"} {
		src := scene.Source(b.Inst(name))
		src.IO, src.IOErrno, src.IOError = topology.ThreadNo, 1236, "the position is not in the log"
	}
	for _, x := range explain.Examine(b.Assessed()).Findings {
		if got := scene.Actions(x.Actions); strings.Contains(got, "clone") ||
			strings.Contains(scene.ActionText(x.Actions), "clon") {
			t.Errorf("%s: %s", x.Code, scene.ActionText(x.Actions))
		}
	}
}

// Every advised command is accepted, and no action that can lose data precedes a safe one.
func TestAllAdviceCanBeFollowed(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := scene.DrawCase(t)
		b.Case.Request, b.Inst("a").State.ReadOnly = nil, scene.OneOf(t, "read-only", false, false, true)
		c := b.Assessed()
		v := explain.Examine(c)
		lists := append(xslices.Map(v.Findings, func(x model.Finding) []advice.Action { return x.Actions }),
			v.Next.Actions)
		for _, list := range lists {
			lossy := slices.IndexFunc(list, func(a advice.Action) bool { return a.Cost == advice.CanLoseData })
			for n, a := range list {
				if no := decision.DryRun(c, a); no != nil || a.Text == "" || (lossy >= 0 && n > lossy &&
					a.Cost != advice.CanLoseData) {
					t.Fatalf("%s of %q: %v", a, scene.Actions(list), no)
				}
			}
		}
	})
}

func TestAReadOnlyPrimaryIsNamedOnlyIfItHasEverything(t *testing.T) {
	readOnly := scene.With(func(st *topology.State) { st.ReadOnly = true })
	for name, c := range map[string]struct {
		b       *scene.Builder
		command string
	}{
		"all replicate from it": {scene.Primary("a", readOnly).Replica("b"),
			"mariadb -h a -P 3306 -e 'SET GLOBAL read_only=0'"},
		"a replica has more": {scene.Primary("a", readOnly).Replica("b", scene.Has("0-1-999", "0-1-999")), ""},
		"it has no replicas": {scene.Primary("a", readOnly), ""},
		"two have no source": {scene.Primary("a", readOnly).Replica("b").Orphan("c"), ""},
		"a replica is down":  {scene.Primary("a", readOnly).Replica("b").Replica("c").Kill("c"), ""},
	} {
		c.b.Case.Snapshot.Route = topology.Route{}
		if w := explain.Examine(assess.Of(&c.b.Case)).Writes; scene.Commands(w.Actions) != c.command {
			t.Errorf("%s: %q", name, scene.Commands(w.Actions))
		}
	}
}

func TestADeadOldPrimaryHasItsOwnRemedy(t *testing.T) {
	b := scene.Primary("b").Replica("a").Replica("c").Replica("d").Kill("a", "d").
		Last(&model.Recovery{Outcome: model.Succeeded, Intent: model.Intent{Kind: model.KindFailover, From: scene.At("a")}})
	remedies := map[topology.Addr]string{}
	for _, x := range explain.Examine(b.Assessed()).Findings {
		if x.Code == "ReplicaDead" {
			remedies[x.Server] = scene.ActionText(x.Actions)
		}
	}
	if !strings.Contains(remedies[scene.At("a")], "read_only=ON") ||
		!strings.Contains(remedies[scene.At("d")], "remora server forget") {
		t.Errorf("remedies: %q", remedies)
	}
}

func TestAfterACancellationTheAdviceIsToStartTheLastCopy(t *testing.T) {
	b := scene.SlowFailover().Replica("c", scene.Has("0-1-50", "0-1-50")).Kill("b")
	b.Case.Intent.CancelledBy, b.Inst("a").State.Executed = "ann", gtid.MustParse("0-1-50")
	if first := explain.Examine(b.Assessed()).Next.Actions[0]; first.String() != "start_server b:3306" {
		t.Errorf("the first advice is %q", first.Text)
	}
}

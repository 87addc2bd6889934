package operation_test

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/operation"
)

var noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// healthy is the primary a with the replicas b and c.
func healthy() *model.Input {
	x := &model.Input{Version: model.InputVersion, Policy: policy.Default()}
	x.Policy.Durability = policy.Async
	x.Snapshot = topology.Snapshot{Cluster: "main", TakenAt: noon, Observers: []string{"s1"},
		Route:   topology.Route{Cluster: "main", Epoch: 12, Writer: "a:3306", Mode: topology.Open, At: noon.Add(-time.Hour)},
		Proxies: []topology.Proxy{{Node: "s1", Seen: noon, Epoch: 12, Writer: "a:3306", Mode: topology.Open}}}
	for n, a := range []topology.Addr{"a:3306", "b:3306", "c:3306"} {
		st := &topology.State{Flavor: "mariadb", Version: "10.11.6-MariaDB", ServerID: uint32(n + 1), ReadOnly: n > 0,
			LogBin: true, LogReplicaUpdates: true, BinlogFormat: "ROW", GTIDMode: "ON", GTIDStrict: true, Boot: "1",
			Executed: gtid.MustParse("0-1-100")}
		if n > 0 {
			st.Sources = []topology.Source{{Addr: "a:3306", IO: topology.ThreadYes, SQL: topology.ThreadYes, GTID: true,
				Received: st.Executed, Lag: new(topology.Duration(0))}}
		}
		x.Snapshot.Servers = append(x.Snapshot.Servers,
			topology.Server{Addr: a, Reach: topology.Up, ReadAt: noon, State: st})
		x.ServerTests = append(x.ServerTests, model.ServerTest{Server: a, Preflight: model.Preflight{At: noon, HasReadClients: true}})
		x.Records = x.Records.With(a, func(r *model.Record) { r.BootID = "1" })
	}
	return x
}

// A rolling restart is paused after b. An operator drains c, and stops it to repair its disk. Then
// somebody resumes the restart.
func TestARollingRestartLeavesTheDrainOfAnOperator(t *testing.T) {
	x := healthy()
	op := model.Operation{ID: "main-op1", Cluster: "main", State: model.OperationPaused, StartedAt: noon,
		Order: model.Order{Kind: model.RollingRestart, Command: "restart", Timeout: policy.Duration(time.Hour)},
		Tasks: []model.Task{{Server: "b:3306", Phase: model.PhaseDone},
			{Server: "c:3306", Phase: model.PhaseWaiting}, {Server: "a:3306", Phase: model.PhaseWaiting}}}
	x.Operations = model.Operations{op}
	if _, no := operation.Plan(assess.Of(x), model.Order{Kind: model.DrainServer, Server: "c:3306"},
		noon); no != nil {
		t.Fatal(no)
	}
	x.Downtime = []model.Downtime{{Server: "c:3306", By: "operator", Operation: "main-op2", Reason: "disk repair"}}
	c := x.Snapshot.Server("c:3306")
	c.Reach = topology.Down
	op, no := operation.Control(assess.Of(x), op, operation.Resume, "colleague", noon)
	for n := 0; no == nil && n < 5; n++ {
		x.Operations = model.Operations{op}
		a := operation.Next(assess.Of(x), op, noon)
		if a.Change == nil {
			return
		}
		if op = a.Change.Operation; a.Change.Undrain == c.Addr {
			t.Fatalf("it ends the drain of %s, which belongs to %s", c.Addr, x.Downtime[0].Operation)
		}
		if a.Restart == c.Addr {
			t.Errorf("it runs its command on %s, which an operator has drained and stopped", c.Addr)
			op = operation.After(op, nil, "", noon)
			c.Reach, c.State.Boot = topology.Up, "2"
		}
	}
}

// The restart has drained c, and its command has failed. An operator drains c to repair it.
func TestAnOperatorTakesOverTheDrainOfARollingRestart(t *testing.T) {
	x := healthy()
	x.Downtime = []model.Downtime{{Server: "c:3306", Operation: "main-op1"}}
	next := func(id string, kind model.OperationKind, phase model.Phase) operation.Action {
		return operation.Next(assess.Of(x), model.Operation{ID: id, State: model.OperationRunning, StartedAt: noon,
			Order: model.Order{Kind: kind}, Tasks: []model.Task{{Server: "c:3306", Phase: phase, Since: noon}}}, noon)
	}
	a := next("main-op2", model.DrainServer, model.PhaseDraining)
	if a.Change == nil || a.Change.Drain == nil {
		t.Fatalf("the drain still belongs to the restart: %+v", a)
	}
	x.Downtime[0] = *a.Change.Drain
	for _, phase := range []model.Phase{model.PhaseDraining, model.PhaseStarting} {
		if a := next("main-op1", model.RollingRestart, phase); !a.IsBlocked {
			t.Errorf("the restart continues in the phase %s: %+v", phase, a)
		}
	}
}

func TestACommandThatRestartsNothingIsReported(t *testing.T) {
	for waited, wantsFailure := range map[time.Duration]bool{10 * time.Second: false, 2 * time.Minute: true} {
		x, since := healthy(), noon.Add(-waited)
		op := model.Operation{ID: "main-op1", Cluster: "main", State: model.OperationRunning, StartedAt: since,
			Order: model.Order{Kind: model.RollingRestart, Command: "restart", Timeout: policy.Duration(time.Hour)},
			Tasks: []model.Task{{Server: "b:3306", Phase: model.PhaseStarting, BootID: "1", Since: since}}}
		x.Operations = model.Operations{op}
		change := operation.Next(assess.Of(x), op, noon).Change
		if hasFailed := change != nil && change.Operation.State == model.OperationFailed; hasFailed != wantsFailure {
			t.Errorf("after %v: %+v", waited, change)
		}
	}
}

func TestARollingRestartWaitsForAnotherHostgroup(t *testing.T) {
	x := healthy()
	x.Snapshot.Proxies[0].Unused = []topology.Addr{"b:3306"}
	x.Downtime = []model.Downtime{{Server: "b:3306", Operation: "main-op1"}}
	op := model.Operation{ID: "main-op1", Cluster: "main", State: model.OperationRunning, StartedAt: noon,
		Order: model.Order{Kind: model.RollingRestart, Command: "restart", Timeout: policy.Duration(time.Hour)},
		Tasks: []model.Task{{Server: "b:3306", Phase: model.PhaseDraining, Since: noon}}}
	x.Operations = model.Operations{op}
	for _, groups := range [][]int{{77}, nil} {
		x.Snapshot.Proxies[0].SharedServers = map[topology.Addr][]int{"b:3306": groups}
		if a := operation.Next(assess.Of(x), op, noon); (a.Restart == "") != (groups != nil) {
			t.Errorf("with the other hostgroups %v: %s", groups, a.Activity)
		}
	}
}

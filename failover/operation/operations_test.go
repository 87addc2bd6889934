package operation_test

import (
	"cmp"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/operation"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/test/scene"
)

// drawIncompleteCase returns a random case in which some servers were never read, as after a change
// of the leader.
func drawIncompleteCase(t *rapid.T) *model.Input {
	b := scene.DrawCase(t)
	b.Case.Request = nil
	if scene.OneOf(t, "is healthy", false, true) {
		b = scene.Primary("a").Replica("b").Replica("c").Serving("b").SemiSync(scene.OneOf(t, "acknowledgements", 1, 2))
	}
	if scene.OneOf(t, "recovers", false, false, true) {
		b.Commit()
	}
	for n := range b.Case.Snapshot.Servers {
		if i := &b.Case.Snapshot.Servers[n]; scene.OneOf(t, string(i.Addr)+" is unread", false, false, false, false, true) {
			i.State, i.Reach = nil, scene.OneOf(t, "its reach", topology.Down, topology.Unclear)
		} else if i.State.Source() != nil && scene.OneOf(t, string(i.Addr)+" has failed", false, false, false, true) {
			scene.Source(i).SQL, scene.Source(i).SQLErrno, scene.Source(i).SQLError = topology.ThreadNo, 1062, "Duplicate entry"
		}
	}
	return &b.Case
}

// withReplicaX returns a healthy case with one more replica, x:3306, after a change of its reading.
func withReplicaX(change func(*topology.State)) *model.Input {
	ownHost := scene.With(func(st *topology.State) { st.Machine = "x" })
	return &scene.Primary("a").Replica("b").Replica("x", ownHost, scene.With(change)).Case
}

// drawOperation adds an operation in any state to a case, and may drain its server.
func drawOperation(t *rapid.T, c *model.Input) model.Operation {
	a := scene.OneOf[topology.Addr](t, "server", "a:3306", "b:3306", "b:3306", "c:3306", "z:3306")
	now := c.Snapshot.TakenAt
	op := model.Operation{ID: "main-op1", StartedAt: now, Order: model.Order{Timeout: policy.Duration(time.Hour),
		Kind: scene.OneOf(t, "kind", model.AddServer, model.RejoinServer, model.DrainServer, model.UndrainServer,
			model.RollingRestart, model.RollingRestart, model.RollingRestart, model.ScheduledSwitchover)},
		State: scene.OneOf(t, "state", model.OperationRunning, model.OperationRunning, model.OperationPaused)}
	phases := map[model.OperationKind][]model.Phase{
		model.AddServer:     {model.PhaseCopying, model.PhaseAttaching, model.PhaseCatchingUp},
		model.RejoinServer:  {model.PhaseCopying, model.PhaseReverting, model.PhaseAttaching},
		model.DrainServer:   {model.PhaseSwitching, model.PhaseDraining},
		model.UndrainServer: {model.PhaseStarting, model.PhaseAttaching, model.PhaseCatchingUp},
		model.RollingRestart: {model.PhaseSwitching, model.PhaseDraining, model.PhaseDraining,
			model.PhaseCommand, model.PhaseStarting, model.PhaseAttaching, model.PhaseCatchingUp},
		model.ScheduledSwitchover: {model.PhaseSwitching},
	}[op.Kind]
	op.Tasks = []model.Task{{Server: a, Since: now,
		Phase: scene.OneOf(t, "phase", append(phases, model.PhaseWaiting)...)}}
	if p := assess.Of(c).Primary; p.WasRead() && scene.OneOf(t, "has a goal", false, true, true) {
		op.Tasks[0].Goal = p.Executed.Set()
	}
	if op.Kind != model.RollingRestart && op.Kind != model.ScheduledSwitchover {
		op.Server, op.Clone = a, op.IsRejoin() && scene.OneOf(t, "clone", false, true)
	}
	if scene.OneOf(t, "is drained", false, true, true) {
		c.Downtime = []model.Downtime{{Server: a, Operation: op.ID}}
	}
	if scene.OneOf(t, "has no reads", false, true) {
		c.Snapshot.Route.Readers = nil
	}
	c.Operations = model.Operations{op}
	return op
}

// drawDrainedRestart adds a rolling restart that has drained its server. drawOperation alone leads
// to a restart in only one of about 400 cases.
func drawDrainedRestart(t *rapid.T, c *model.Input) model.Operation {
	a := scene.At(scene.OneOf(t, "server", "b", "c", "b", "a"))
	now := c.Snapshot.TakenAt
	op := model.Operation{ID: "main-op1", StartedAt: now, State: model.OperationRunning,
		Order: model.Order{Kind: model.RollingRestart, Timeout: policy.Duration(time.Hour)}}
	op.Tasks = []model.Task{{Server: a, Since: now, Phase: model.PhaseDraining}}
	op.Tasks[0].Goal = assess.Of(c).Primary.Executed.Set()
	c.Downtime = []model.Downtime{{Server: a, Operation: op.ID}}
	c.ServerTests = []model.ServerTest{{Server: a, Preflight: model.Preflight{At: now, HasReadClients: true,
		Clients: []model.ServerClient{{Description: "a client", IsWorking: scene.OneOf(t, "it works", false, false, true)}}}}}
	c.Snapshot.Route.Readers = nil
	c.Operations = model.Operations{op}
	return op
}

// No decision fails for a server without a reading, and no server is stopped that clients need.
func TestOperationsInAnyState(t *testing.T) {
	restarts := 0
	check := func(t *rapid.T, input *model.Input, draw func(*rapid.T, *model.Input) model.Operation) {
		now, before := input.Snapshot.TakenAt, assess.Of(input)
		with := *input
		op := draw(t, &with)
		operation.Plan(before, op.Order, now)
		c := assess.Of(&with)
		explain.Examine(c)
		operation.Control(c, op, scene.OneOf(t, "signal", operation.Pause, operation.Resume, operation.Repeat,
			operation.Cancel),
			"", now)
		a := operation.Next(c, op, now)
		if (a.HasWork() && c.Intent != nil) || (a.Change != nil && a.Change.Drain != nil &&
			a.Change.Drain.Server == c.PrimaryAddr) {
			t.Fatalf("%+v during %+v", a, c.Intent)
		}
		if a.Restart == "" {
			return
		}
		restarts++
		isWorking := func(x model.ServerClient) bool { return x.IsWorking }
		test := c.LastTest(a.Restart)
		if c.Server(a.Restart).Fresh() && (test == nil || slices.ContainsFunc(test.Preflight.Clients, isWorking)) {
			t.Fatalf("%s is restarted after the test %+v", a.Restart, test)
		}
		others := slices.DeleteFunc(c.Acknowledgers(c.PrimaryAddr), func(s *assess.Server) bool {
			return s.Addr == a.Restart
		})
		if nodes, _ := routing.NodesStillReading(&c.Snapshot, a.Restart); len(nodes) > 0 || a.Restart == c.PrimaryAddr ||
			op.Tasks[0].Phase != model.PhaseDraining || op.State != model.OperationRunning ||
			c.Downtime(a.Restart) == nil ||
			(c.Policy.Durability == policy.SemiSync && len(others) < c.WaitCount(c.Primary)) {
			t.Fatalf("%s is restarted in %+v", a.Restart, op)
		}
	}
	scene.CheckMany(t, 30, func(t *rapid.T) { check(t, drawIncompleteCase(t), drawOperation) })
	scene.CheckMany(t, 5, func(t *rapid.T) {
		b := scene.Three().SemiSync(scene.OneOf(t, "acknowledgements", 1, 2))
		if rapid.Bool().Draw(t, "has a random replica") {
			b.DrawReplica(t, "d")
		}
		check(t, &b.Case, drawDrainedRestart)
	})
	t.Logf("%d restarts", restarts)
	if restarts < 3 {
		t.Error("too few cases have restarted a server")
	}
}

func TestWhichStrangersCanBeAdded(t *testing.T) {
	warehouse := func(st *topology.State) { st.ReadOnly, st.Executed = false, gtid.MustParse("0-1-100,5-24-3") }
	primary := func(st *topology.State) { st.ReadOnly, st.Replicas = false, []topology.Addr{"y:3306"} }
	for name, tt := range map[string]struct {
		change   func(*topology.State)
		rule     string
		warnings int
	}{
		"a replica":                  {func(*topology.State) {}, "", 0},
		"a replica of a replica":     {func(st *topology.State) { st.Sources[0].Addr = "b:3306" }, "", 0},
		"a warehouse":                {warehouse, "", 2},
		"another cluster's primary":  {primary, "writable", 0},
		"another cluster's replica":  {func(st *topology.State) { st.Sources[0].Addr = "y:3306" }, "target", 0},
		"a member with another name": {func(st *topology.State) { st.Machine = "" }, "target", 0},
	} {
		c := assess.Of(withReplicaX(tt.change))
		now := c.Snapshot.TakenAt
		op, no := operation.PlanAdmission(c, model.Order{Kind: model.AddServer, Server: "x:3306"}, now)
		if cmp.Or(no, &model.Refusal{}).Rule != tt.rule || len(op.Warnings) != tt.warnings {
			t.Errorf("%s: the refusal is %v, and the warnings are %q", name, no, op.Warnings)
		}
		if next := operation.Next(c, op, now); next.HasWork() {
			t.Errorf("%s: the operation changes the server: %v", name, next.Steps)
		}
	}
}

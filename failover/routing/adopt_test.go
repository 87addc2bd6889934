package routing_test

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/test/scene"
)

func TestAdopt(t *testing.T) {
	closedPrimary := scene.With(func(st *topology.State) { st.ReadOnly = true })
	tests := []struct {
		name    string
		b       *scene.Builder
		want    topology.Addr
		refusal string
	}{
		{"one primary with its replicas", scene.Primary("a").Replica("b").Replica("c", scene.Under("b")), scene.At("a"), ""},
		{"a primary without replicas", scene.Primary("a"), scene.At("a"), ""},
		{"one replica is dead, and another one confirms the primary", scene.Primary("a").Replica("b").Replica("c").Kill("c"),
			scene.At("a"), ""},
		{"no replica confirms the primary", scene.Primary("a").Replica("b").Kill("b"), "",
			"a:3306 is writable, but Remora cannot confirm that it is the primary"},
		{"no server accepts writes", scene.Primary("a", closedPrimary).Replica("b"), "",
			"no server in cluster main is writable"},
		{"the only server is read-only and replicates from an unknown one",
			scene.Primary("a", closedPrimary, scene.With(func(st *topology.State) {
				st.Sources = []topology.Source{{Addr: scene.At("x")}}
			})), "", "a:3306 replicates from x:3306, which is not a known server"},
		{"two servers accept writes", scene.Primary("a").Replica("b").Orphan("c", scene.Writable()), "",
			"more than one server is writable: a:3306 and c:3306"},
		{"one server does not replicate", scene.Primary("a").Replica("b").Orphan("c"), "",
			"c:3306 does not replicate from it"},
		{"one server cannot be read", scene.Primary("a").Replica("b", scene.Gone()), "", "b:3306 is unavailable"},
		{"the writable server is a replica", scene.Primary("a", closedPrimary).Replica("b", scene.Writable()),
			"", "b:3306 is writable, but it replicates from a:3306"},
		{"the primary replicates belongs to another cluster", scene.Primary("a", scene.Feeds("x")).Replica("b").Foreign("x"),
			scene.At("a"), ""},
		{"the primary replicates from a server that the policy ignores", scene.Primary("a", scene.Feeds("x")).Replica("b").
			Rule("x", policy.ServerRule{Ignore: true}), scene.At("a"), ""},
		{"the primary replicates from an unknown server", scene.Primary("a", scene.Feeds("x")).Replica("b"), "",
			"a:3306 is writable, but it replicates from x:3306"},
		{"the login is refused", scene.Primary("a").With(func(c *model.Input) {
			i := &c.Snapshot.Servers[0]
			i.Reach, i.Views[0].Reach, i.Views[0].Error = topology.Unclear, topology.Denied, "Error 1045"
		}), "", "a:3306 rejects Remora's login: Error 1045"},
		{"managed elsewhere", scene.Primary("a", scene.With(func(st *topology.State) { st.Group = "galera" })),
			"", "a:3306 is a member of a Galera cluster"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			tt.b.Case.Snapshot.Route = topology.Route{}
			route, refusal := routing.Adopt(tt.b.Assessed())
			if route.Writer != tt.want || (refusal == nil) != (tt.refusal == "") {
				t.Fatalf("adopted %q, refusal %v", route.Writer, refusal)
			}
			if refusal != nil && (!strings.Contains(refusal.Message, tt.refusal) || refusal.Remedy == "") {
				t.Errorf("%s does not say %q", refusal, tt.refusal)
			}
			if d := scene.Decide(tt.b); d.Intent != nil || len(d.Refusals) != 1 || d.Refusals[0].Rule != "route" {
				t.Errorf("without a route nothing is begun: %+v", d)
			}
		})
	}
}

func TestAReadOnlyPrimaryWithoutARouteIsNamedUnlessItHasLostTransactions(t *testing.T) {
	for executed, want := range map[string]string{
		"a:1-100,b:1": "except for errant transactions on b:3306", "a:1-101": "do not make a:3306 writable",
	} {
		b := scene.Three().MySQLHistories(map[string]string{"a": "a:1-100", "b": executed, "c": "a:1-100"}).
			Change("a", func(st *topology.State) { st.ReadOnly = true })
		b.Case.Snapshot.Route = topology.Route{}
		if _, no := routing.Adopt(b.Assessed()); !strings.Contains(no.Remedy, want) ||
			(no.Action.Statement == "") != (executed == "a:1-101") {
			t.Errorf("%s: %+v", executed, no)
		}
	}
}

func TestABinaryLogConsumerIsNotAPossiblePrimary(t *testing.T) {
	b := scene.Three().Kill("c").Change("a", func(st *topology.State) { st.ReadOnly, st.Replicas = true, nil })
	b.Case.Snapshot.Route, b.Inst("c").State = topology.Route{}, nil
	if _, no := routing.Adopt(b.Assessed()); !strings.HasPrefix(no.Remedy, "start c:3306") {
		t.Errorf("c is not connected: %+v", no)
	}
	b.Change("a", func(st *topology.State) { st.Replicas = []topology.Addr{scene.At("b"), scene.At("c")} })
	if _, no := routing.Adopt(b.Assessed()); no.Subject != scene.At("a") || no.Action.Statement == "" {
		t.Errorf("c reads the binary log of a: %+v", no)
	}
}

func TestAFormerPrimaryHidesTheReadOnlyPrimaryOnlyIfItIsNotBehind(t *testing.T) {
	for old, isNamed := range map[string]bool{"a:1-100": true, "a:1-101": false, "a:1-100,b:1-5": false} {
		b := scene.Primary("b").Replica("c").Orphan("a").
			MySQLHistories(map[string]string{"a": old, "b": "a:1-100,b:1-5", "c": "a:1-100,b:1-5"}).
			Change("b", func(st *topology.State) { st.ReadOnly = true })
		b.Case.Snapshot.Route = topology.Route{}
		if _, no := routing.Adopt(b.Assessed()); (no.Subject == scene.At("b")) != isNamed ||
			(no.Action.Statement != "") != isNamed {
			t.Errorf("%s: %+v", old, no)
		}
	}
}

func TestRivalReadOnlyPrimariesAreListedWithTheirEvidence(t *testing.T) {
	for name, tt := range map[string]struct{ a, b, c, want string }{
		"they have diverged": {"a:1-106", "a:1-100,b:1-5", "a:1-100,b:1-5", "a:3306 has 0 replicas, and 6 transactions " +
			"that b:3306 lacks. b:3306 has 1 replica, and 5 transactions that a:3306 lacks"},
		"they are equal":         {"a:1-100", "a:1-100", "a:1-100", "a:3306 has 0 replicas. b:3306 has 1 replica"},
		"the replica stays back": {"a:1-3,b:1-5", "b:1-5", "b:1-5", "a:3306 has 0 replicas, and 3 transactions"},
		"one has lost its end":   {"a:1-106", "a:1-100,b:1-5", "a:1-100,b:1-9", "Do not make b:3306 writable"},
	} {
		b := scene.Primary("b").Replica("c").Orphan("a").MySQLHistories(map[string]string{"a": tt.a, "b": tt.b, "c": tt.c}).
			Change("b", func(st *topology.State) { st.ReadOnly = true })
		b.Case.Snapshot.Route = topology.Route{}
		_, no := routing.Adopt(b.Assessed())
		if !strings.Contains(no.Remedy, "which of a:3306 and b:3306") || !strings.Contains(no.Remedy, tt.want) ||
			no.Action.Statement != "" {
			t.Errorf("%s: %s", name, no.Remedy)
		}
	}
}

func TestReadOnlyServersInARingAreRivals(t *testing.T) {
	b := scene.Primary("a", scene.Feeds("b")).Replica("b").Replica("c").
		Change("a", func(st *topology.State) { st.ReadOnly = true })
	b.Case.Snapshot.Route = topology.Route{}
	if _, no := routing.Adopt(b.Assessed()); !strings.Contains(no.Remedy, "which of a:3306 and b:3306") {
		t.Error(no.Remedy)
	}
	scene.Source(b.Inst("b")).Received = gtid.MustParse("0-1-110")
	if _, no := routing.Adopt(b.Assessed()); !strings.Contains(no.Remedy, "Do not make a:3306 writable") ||
		!strings.Contains(no.Remedy, "10 transactions that a:3306 lacks") {
		t.Errorf("only the relay log of b has the last writes: %s", no.Remedy)
	}
}

func TestAReadOnlyServerThatReplicatesFromAnotherClusterIsARival(t *testing.T) {
	b := scene.Primary("a", scene.Feeds("x")).Replica("c").Orphan("b").Foreign("x").
		Change("a", func(st *topology.State) { st.ReadOnly = true })
	b.Case.Snapshot.Route = topology.Route{}
	if _, no := routing.Adopt(b.Assessed()); !strings.Contains(no.Remedy, "which of a:3306 and b:3306") {
		t.Error(no.Remedy)
	}
}

func TestReplicasOfAnUnknownServerAreNoRivals(t *testing.T) {
	b := scene.Primary("a", scene.Feeds("x")).Replica("b", scene.Under("x")).
		Change("a", func(st *topology.State) { st.ReadOnly = true })
	b.Case.Snapshot.Route = topology.Route{}
	if _, no := routing.Adopt(b.Assessed()); !strings.Contains(no.Remedy, "add it to the cluster's seeds") {
		t.Error(no.Remedy)
	}
}

func TestThereIsNoChoiceWhileAnUnknownServerMayBeThePrimary(t *testing.T) {
	b := scene.Primary("a").Orphan("b").Replica("c", scene.Under("x"), scene.Has("0-1-200", "0-1-200")).
		Change("a", func(st *topology.State) { st.ReadOnly = true })
	b.Case.Snapshot.Route = topology.Route{}
	if _, no := routing.Adopt(b.Assessed()); !strings.Contains(no.Remedy, "add it to the cluster's seeds") {
		t.Error(no.Remedy)
	}
}

func TestTheAdviceToAttachAServerKeepsItsRelayLog(t *testing.T) {
	for received, want := range map[string]string{"0-1-100": "must first apply its relay log", "": "first copy the"} {
		b := scene.Primary("a").Replica("b").Replica("c", scene.Under("x"), scene.Has(received, "0-1-60"))
		if received != "" {
			b.With(scene.LogsStartAt("a", "0-1-90"))
		}
		b.Case.Snapshot.Route = topology.Route{}
		if _, no := routing.Adopt(b.Assessed()); !strings.Contains(no.Remedy, want) {
			t.Errorf("it has received %q: %s", received, no.Remedy)
		}
	}
}

func TestAServerWithTransactionsOfItsOwnIsExcludedAndNotAttached(t *testing.T) {
	for _, tt := range []struct{ received, executed, want string }{
		{"0-1-100", "0-1-90", "make c:3306 a replica"},
		{"0-1-110", "0-1-110", "exclude c:3306"},
		{"0-1-110", "0-1-90", "exclude c:3306"}, // only its relay log has them
	} {
		b := scene.Primary("a").Replica("b").Replica("c", scene.Under("x"), scene.Has(tt.received, tt.executed))
		b.Case.Snapshot.Route = topology.Route{}
		if _, no := routing.Adopt(b.Assessed()); !strings.Contains(no.Remedy, tt.want) {
			t.Errorf("%+v: %s", tt, no.Remedy)
		}
	}
}

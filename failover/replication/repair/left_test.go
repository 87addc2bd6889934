package repair_test

import (
	"slices"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/test/scene"
)

// Remora moves a replica that a recovery has left in a chain. Other chains are intended.
func TestReplicasLeftByARecoveryAreMoved(t *testing.T) {
	chain := func() *scene.Builder { return scene.Primary("b").Replica("a").Replica("c", scene.Under("a")) }
	ended := func(outcome model.Outcome, from, to, primary string, left ...topology.Addr) *model.Recovery {
		return &model.Recovery{Intent: model.Intent{
			ID: "main-9", Kind: model.KindSwitchover, From: scene.At(from), To: scene.At(to),
			Origin: model.Origin{Replicas: []topology.Addr{scene.At("c")}},
		},
			Outcome: outcome, To: scene.At(primary), EndedAt: scene.Noon.Add(-time.Hour), MissingReplicas: left}
	}
	tests := []struct {
		name string
		b    *scene.Builder
		want string
		left bool
	}{
		{"under the old primary", chain().Last(ended(model.Succeeded, "a", "b", "b", scene.At("c"))),
			"repoint c:3306 to b:3306", true},
		{"under the one that did not become primary", chain().Last(ended(model.RolledBack, "b", "a", "b", scene.At("c"))),
			"repoint c:3306 to b:3306", true},
		{"not where the policy leaves wrong sources", chain().Last(ended(model.Succeeded, "a", "b", "b", scene.At("c"))).
			Repair(func(r *policy.Repair) { r.WrongSource = false }), "", true},
		{"not in downtime", chain().Last(ended(model.Succeeded, "a", "b", "b", scene.At("c"))).Downtime("c"), "", true},
		{"not where it was in its place when the recovery ended", chain().Last(ended(model.Succeeded, "a", "b", "b")),
			"", false},
		{"not when it is back", scene.Primary("b").Replica("a").Replica("c").
			Last(ended(model.RolledBack, "b", "a", "b", scene.At("c"))), "", false},
		{"under one that was to become primary too", scene.Primary("b").Replica("a").Replica("d").
			Replica("c", scene.Under("d")).Last(func() *model.Recovery {
			r := ended(model.Succeeded, "a", "b", "b", scene.At("c"))
			r.Intent.Replicas = append(r.Intent.Replicas, scene.At("d"))
			return r
		}()), "repoint c:3306 to b:3306", true},
		{"not under a third", scene.Primary("b").Replica("a").Replica("d").Replica("c", scene.Under("d")).
			Last(ended(model.Succeeded, "a", "b", "b", scene.At("c"))), "", false},
		{"not without a recovery", chain(), "", false},
		{"not what the primary lacks", scene.Primary("b").Replica("a").Replica("c", scene.Under("a"),
			scene.Has("0-3-105", "0-3-105")).Last(ended(model.Succeeded, "a", "b", "b", scene.At("c"))),
			"save errant transactions of c:3306", true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := model.Stage(repair.Repairs(tt.b.Assessed())).String(); got != tt.want {
				t.Errorf("repairs are %q, want %q", got, tt.want)
			}
			found := slices.ContainsFunc(diagnosis.Analyze(tt.b.Assessed()), func(x model.Finding) bool {
				return x.Code == "ConnectedToWrongPrimary" && x.Server == scene.At("c")
			})
			if found != tt.left {
				t.Errorf("found: %t, want %t", found, tt.left)
			}
		})
	}
}

// An old primary that is read-only after a restart still has enabled events.
func TestEventsAreDisabledOnAnOldPrimaryThatReturns(t *testing.T) {
	events := scene.With(func(st *topology.State) { st.Events = &topology.Events{Enabled: true} })
	unknown := scene.With(func(st *topology.State) { st.Events = nil })
	for _, tt := range []struct {
		name, want string
		b          *scene.Builder
	}{
		{"diverged", "disable events on c:3306, save errant transactions of c:3306", scene.Primary("a").Replica("b").
			Orphan("c", scene.Has("", "0-1-100,0-3-105"), events)},
		{"events are disabled before it replicates again", "disable events on c:3306, repoint c:3306 to a:3306",
			scene.Primary("a").Replica("b").Orphan("c", events)},
		{"events are disabled if the policy does not repoint it", "disable events on c:3306", scene.Primary("a").
			Replica("b").Orphan("c", events).Policy(func(p *policy.Policy) { p.Rejoin = policy.RejoinManual })},
		{"not on the primary", "", scene.Primary("a", events).Replica("b")},
		{"not in downtime", "", scene.Primary("a").Replica("b").Orphan("c", events).Downtime("c")},
		{"there are no events", "repoint c:3306 to a:3306", scene.Primary("a").Replica("b").Orphan("c", unknown)},
		{"a writable server is closed, which disables events", "set c:3306 read-only", scene.Primary("a").Replica("b").
			Orphan("c", events, scene.Writable())},
	} {
		if got := model.Stage(repair.Repairs(tt.b.Assessed())).String(); got != tt.want {
			t.Errorf("%s: repairs are %q, want %q", tt.name, got, tt.want)
		}
	}
}

// The replication threads of a slow server may start only after the end of the recovery.
func TestAnOldPrimaryThatARecoveryLeftStoppedIsStarted(t *testing.T) {
	unreachable := scene.FailedBy(2003, -1) // the old primary was dead for a while before the recovery
	for _, tt := range []struct {
		code    model.Code
		state   scene.Option
		stopped time.Duration // before now
		want    string
	}{
		{"ReplicationStopped", scene.Threads(topology.ThreadNo, topology.ThreadYes), time.Minute,
			"start replication on a:3306"},
		{"ReplicationStopped", scene.Threads(topology.ThreadNo, topology.ThreadYes), 30 * time.Second,
			""}, // not by the recovery
		{"ReplicationStopped", scene.Threads(topology.ThreadNo, topology.ThreadYes), time.Hour, ""},
		{"ReplicationBroken", unreachable, time.Minute, "start replication on a:3306"},
		{"ReplicationBroken", unreachable, 30 * time.Second, ""},
		// During the recovery, the new primary had not logged the position of the replica yet.
		{"ReplicationBroken", scene.FailedBy(1236, 0), time.Minute, "start replication on a:3306"},
		{"ReplicationBroken", scene.FailedBy(1236, 0), 30 * time.Second, ""},
		{"ReplicationBroken", func(b *scene.Builder, i *topology.Server) {
			scene.FailedBy(1236, 0)(b, i)
			scene.Has("0-1-900", "0-1-900")(b, i)
		}, time.Minute, "save errant transactions of a:3306"},
	} {
		b := scene.Primary("b").Replica("a", tt.state).Replica("c").
			Noticed(tt.code, "a", tt.stopped).Last(&model.Recovery{
			Intent: model.Intent{
				ID: "main-9", Kind: model.KindSwitchover, From: scene.At("a"), To: scene.At("b"),
				At:     scene.Noon.Add(-61 * time.Second),
				Origin: model.Origin{Replicas: []topology.Addr{scene.At("b"), scene.At("c")}},
			},
			Outcome: model.Succeeded, To: scene.At("b"), EndedAt: scene.Noon.Add(-time.Minute),
		})
		if tt.stopped != time.Minute { // it has replicated since the recovery, and somebody stopped it later
			state := b.Inst("a").State
			b.Inst("a").State = scene.Primary("b").Replica("a").Inst("a").State
			b.Recorded().Inst("a").State = state
		}
		if got := model.Stage(repair.Repairs(b.Assessed())).String(); got != tt.want {
			t.Errorf("stopped %s ago: repairs are %q, want %q", tt.stopped, got, tt.want)
		}
	}
}

func TestAReplicaOfAReplicaThatARecoveryDrainedIsStarted(t *testing.T) {
	for drained, want := range map[topology.Addr]string{scene.At("d"): "start replication on d:3306", scene.At("c"): ""} {
		b := scene.Primary("b").Replica("c").Replica("d", scene.Under("c"),
			scene.Threads(topology.ThreadNo, topology.ThreadYes)).
			Noticed("ReplicationStopped", "d", time.Minute).Last(&model.Recovery{
			Intent: model.Intent{
				ID: "main-9", Kind: model.KindFailover, From: scene.At("a"), To: scene.At("b"),
				At:     scene.Noon.Add(-61 * time.Second),
				Origin: model.Origin{Replicas: []topology.Addr{scene.At("b"), scene.At("c")}},
			},
			Steps:   []model.StepResult{{Step: model.Step{Kind: model.ApplyRelayLog, Target: drained}}},
			Outcome: model.Succeeded, To: scene.At("b"), EndedAt: scene.Noon.Add(-time.Minute),
		})
		if got := model.Stage(repair.Repairs(b.Assessed())).String(); got != want {
			t.Errorf("%s was drained: repairs are %q, want %q", drained, got, want)
		}
	}
}

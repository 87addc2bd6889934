package repair_test

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/test/scene"
)

func TestRepairsByPosition(t *testing.T) {
	after := func(b *scene.Builder) *scene.Builder {
		anchor := &model.Anchor{Target: scene.At("b"), Source: scene.Position(100),
			At: topology.Coordinates{File: "own.000001", Pos: 5}}
		scene.EndRecovery(&b.Case, &model.Recovery{Intent: model.Intent{
			ID: "main-11", Kind: model.KindFailover, From: scene.At("a"), To: scene.At("b"),
			Course: model.Course{Anchor: anchor},
			Origin: model.Origin{Positions: true},
		}, Outcome: model.Succeeded, To: scene.At("b"), EndedAt: scene.Noon.Add(-time.Minute)})
		return b
	}
	cluster := func(opts ...scene.Option) *scene.Builder {
		b := scene.Primary("b").Replica("c", append([]scene.Option{scene.Under("a")}, opts...)...).Orphan("a")
		return after(b.ByPosition())
	}
	steps := func(b *scene.Builder) string { return model.Stage(repair.Repairs(b.Assessed())).String() }
	if got := steps(cluster()); got != "repoint a:3306 to b:3306, repoint c:3306 to b:3306" {
		t.Errorf("who stands where b took over: %s", got)
	}
	for _, s := range repair.Repairs(assess.Of(&cluster().Case)) {
		if s.Position != (topology.Coordinates{File: "own.000001", Pos: 5}) || s.CurrentPosition != scene.Position(100) {
			t.Errorf("%s at %s from %s", s, s.Position, s.CurrentPosition)
		}
	}
	behind := cluster(scene.AtPosition(90, 90))
	if got := steps(behind); got != "repoint a:3306 to b:3306" {
		t.Errorf("one that is behind: %s", got)
	}
	words := scene.ToJSON(diagnosis.Analyze(assess.Of(&behind.Case)))
	if !strings.Contains(words,
		"the replica is at position binlog.000007:90 in the binary log of a:3306. Without GTID, a replica can be repointed only if it has stopped exactly at position binlog.000007:100") {
		t.Errorf("the findings do not say so: %s", words)
	}
	unknown := cluster()
	unknown.Case.Last, unknown.Case.Records = nil, nil
	if got := steps(unknown); got != "" {
		t.Errorf("without an anchor: %s", got)
	}
	if _, no := repair.PlanRejoin(assess.Of(&behind.Case), model.RejoinRequest{Server: scene.At("c")}); no == nil ||
		no.Rule != "position" {
		t.Errorf("a rejoin of one that is behind: %v", no)
	}
	if plan, no := repair.PlanRejoin(assess.Of(&behind.Case),
		model.RejoinRequest{Server: scene.At("a")}); no != nil ||
		plan[0].CurrentPosition != scene.Position(100) {
		t.Errorf("a rejoin of the old primary: %v, %v", plan, no)
	}
	if _, no := repair.PlanRejoin(assess.Of(&behind.Case), model.RejoinRequest{Server: scene.At("a"),
		Clone: true}); no == nil {
		t.Error("a clone is planned")
	}
}

// Without GTID, a primary that is read-only after a restart becomes writable when all replicas
// receive from it.
func TestAReadOnlyPrimaryWithoutGTIDIsOpenedOnlyWhenItsReplicasReceive(t *testing.T) {
	restarted := func(io topology.Thread) *scene.Builder {
		b := scene.Primary("a").Replica("b", scene.Threads(io, topology.ThreadYes)).ByPosition()
		st := b.Inst("a").State
		st.Boot, st.ReadOnly, st.SuperReadOnly, st.Uptime = "2", true, true, topology.Duration(time.Second)
		b.Case.ObservedWriter = model.ObservedWriter{Writer: scene.At("a"), Since: scene.Noon.Add(-time.Hour),
			Open: scene.Noon.Add(-time.Minute)}
		return b
	}
	got := model.Stage(repair.Repairs(restarted(topology.ThreadYes).Assessed())).String()
	if got != "set a:3306 writable" {
		t.Errorf("its replica receives: %q", got)
	}
	if got := model.Stage(repair.Repairs(assess.Of(&restarted(topology.ThreadConnecting).Case))).String(); got != "" {
		t.Errorf("its replica does not: %q", got)
	}
}

// Remora moves a replica that a recovery has left in a chain, if it is at the anchor.
func TestReplicasLeftByARecoveryWithoutGTIDAreMoved(t *testing.T) {
	left := func(opts ...scene.Option) *scene.Builder {
		b := scene.Primary("b").Replica("a").Replica("c", append([]scene.Option{scene.Under("a")}, opts...)...).ByPosition()
		anchor := &model.Anchor{Target: scene.At("b"), Source: scene.Position(100),
			At: topology.Coordinates{File: "own.000001", Pos: 5}}
		return b.Last(&model.Recovery{Intent: model.Intent{
			ID: "main-9", Kind: model.KindSwitchover, From: scene.At("a"), To: scene.At("b"),
			Course: model.Course{Anchor: anchor},
			Origin: model.Origin{Positions: true, Replicas: []topology.Addr{scene.At("c")}},
		},
			Outcome: model.Succeeded, To: scene.At("b"), EndedAt: scene.Noon.Add(-time.Hour),
			MissingReplicas: []topology.Addr{scene.At("c")}})
	}
	if got := model.Stage(repair.Repairs(assess.Of(&left().Case))).String(); got != "repoint c:3306 to b:3306" {
		t.Errorf("repairs: %q", got)
	}
	b := left(scene.AtPosition(110, 110))
	if got := model.Stage(repair.Repairs(b.Assessed())).String(); got != "" {
		t.Errorf("one that has gone on: %q", got)
	}
	if words := scene.ToJSON(diagnosis.Analyze(b.Assessed())); !strings.Contains(words,
		"the replica is at position binlog.000007:110 in the binary log of a:3306") {
		t.Errorf("the findings do not say why: %s", words)
	}
}

// On MariaDB, a drain disables GTID until the next repoint. If the only replica is in this state
// after a rollback, the cluster must not count as one without GTID.
func TestADrainedReplicaDoesNotDisableGTIDForTheCluster(t *testing.T) {
	b := scene.Primary("a").Replica("b", scene.FailedBy(-1, -1), func(_ *scene.Builder, i *topology.Server) {
		scene.Source(i).GTID, scene.Source(i).ReadTo, scene.Source(i).AppliedTo = false, scene.LogEnd, scene.LogEnd
	})
	b.Case.Policy.Repair.Stopped, b.Case.Policy.Repair.Grace = policy.StoppedStart, 0
	if !b.Assessed().WithoutGTIDPositioning() {
		t.Fatal("without a recovery it is one without GTID")
	}
	b.Last(&model.Recovery{Intent: model.Intent{ID: "main-9", Kind: model.KindFailover, From: scene.At("a"),
		To: scene.At("b")}, Outcome: model.RolledBack,
		To: scene.At("a"), EndedAt: scene.Noon.Add(-time.Minute)})
	if b.Assessed().WithoutGTIDPositioning() {
		t.Error("it is taken for one without GTID")
	}
	if got := model.Stage(repair.Repairs(b.Assessed())).String(); strings.Contains(got, "start replication") {
		t.Errorf("repairs: %q", got)
	}
}

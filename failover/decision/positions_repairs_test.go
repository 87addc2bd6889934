package decision

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
)

func TestRepairsByPosition(t *testing.T) {
	after := func(b *build) *build {
		anchor := &failover.Anchor{Target: at("b"), Source: place(100), At: topology.Coordinates{File: "own.000001", Pos: 5}}
		endRecovery(&b.c, &failover.Recovery{Intent: failover.Intent{ID: "main-11", Kind: failover.KindFailover,
			From: at("a"),
			To:   at("b"), Positions: true,
			Anchor: anchor}, Outcome: failover.Succeeded, To: at("b"), EndedAt: noon.Add(-time.Minute)})
		return b
	}
	cluster := func(opts ...option) *build {
		b := primary("b").replica("c", append([]option{under("a")}, opts...)...).orphan("a")
		return after(b.byPosition())
	}
	steps := func(b *build) string { return failover.Stage(repair.Repairs(b.assessed())).String() }
	if got := steps(cluster()); got != "repoint a:3306 to b:3306, repoint c:3306 to b:3306" {
		t.Errorf("who stands where b took over: %s", got)
	}
	for _, s := range repair.Repairs(assess.Of(&cluster().c)) {
		if s.Position != (topology.Coordinates{File: "own.000001", Pos: 5}) || s.CurrentPosition != place(100) {
			t.Errorf("%s at %s from %s", s, s.Position, s.CurrentPosition)
		}
	}
	behind := cluster(stands(90, 90))
	if got := steps(behind); got != "repoint a:3306 to b:3306" {
		t.Errorf("one that is behind: %s", got)
	}
	words := toJSON(diagnosis.Analyze(assess.Of(&behind.c)))
	if !strings.Contains(words,
		"the replica is at position binlog.000007:90 in the binary log of a:3306. Without GTID, a replica can be repointed only if it has stopped exactly at position binlog.000007:100") {
		t.Errorf("the findings do not say so: %s", words)
	}
	unknown := cluster()
	unknown.c.Last, unknown.c.Records = nil, nil
	if got := steps(unknown); got != "" {
		t.Errorf("without an anchor: %s", got)
	}
	if _, no := repair.PlanRejoin(assess.Of(&behind.c), failover.RejoinRequest{Instance: at("c")}); no == nil ||
		no.Rule != "position" {
		t.Errorf("a rejoin of one that is behind: %v", no)
	}
	if plan, no := repair.PlanRejoin(assess.Of(&behind.c), failover.RejoinRequest{Instance: at("a")}); no != nil ||
		plan[0].CurrentPosition != place(100) {
		t.Errorf("a rejoin of the old primary: %v, %v", plan, no)
	}
	if _, no := repair.PlanRejoin(assess.Of(&behind.c), failover.RejoinRequest{Instance: at("a"),
		Clone: true}); no == nil {
		t.Error("a clone is planned")
	}
}

// Without GTID, a primary that is read-only after a restart becomes writable when all replicas
// receive from it.
func TestAReadOnlyPrimaryWithoutGTIDIsOpenedOnlyWhenItsReplicasReceive(t *testing.T) {
	restarted := func(io topology.Thread) *build {
		b := primary("a").replica("b", threads(io, topology.ThreadYes)).byPosition()
		st := b.inst("a").State
		st.Boot, st.ReadOnly, st.SuperReadOnly, st.Uptime = "2", true, true, topology.Duration(time.Second)
		b.c.ObservedWriter = failover.ObservedWriter{Writer: at("a"), Since: noon.Add(-time.Hour),
			Open: noon.Add(-time.Minute)}
		return b
	}
	got := failover.Stage(repair.Repairs(restarted(topology.ThreadYes).assessed())).String()
	if got != "set a:3306 writable" {
		t.Errorf("its replica receives: %q", got)
	}
	if got := failover.Stage(repair.Repairs(assess.Of(&restarted(topology.ThreadConnecting).c))).String(); got != "" {
		t.Errorf("its replica does not: %q", got)
	}
}

// Remora moves a replica that a recovery has left in a chain, if it is at the anchor.
func TestReplicasLeftByARecoveryWithoutGTIDAreMoved(t *testing.T) {
	left := func(opts ...option) *build {
		b := primary("b").replica("a").replica("c", append([]option{under("a")}, opts...)...).byPosition()
		anchor := &failover.Anchor{Target: at("b"), Source: place(100), At: topology.Coordinates{File: "own.000001", Pos: 5}}
		return b.last(&failover.Recovery{Intent: failover.Intent{ID: "main-9", Kind: failover.KindSwitchover, From: at("a"),
			To:        at("b"),
			Positions: true, Anchor: anchor, Replicas: []topology.Addr{at("c")}},
			Outcome: failover.Succeeded, To: at("b"), EndedAt: noon.Add(-time.Hour), MissingReplicas: []topology.Addr{at("c")}})
	}
	if got := failover.Stage(repair.Repairs(assess.Of(&left().c))).String(); got != "repoint c:3306 to b:3306" {
		t.Errorf("repairs: %q", got)
	}
	b := left(stands(110, 110))
	if got := failover.Stage(repair.Repairs(b.assessed())).String(); got != "" {
		t.Errorf("one that has gone on: %q", got)
	}
	if words := toJSON(diagnosis.Analyze(b.assessed())); !strings.Contains(words,
		"the replica is at position binlog.000007:110 in the binary log of a:3306") {
		t.Errorf("the findings do not say why: %s", words)
	}
}

// On MariaDB, a drain disables GTID until the next repoint. If the only replica is in this state
// after a rollback, the cluster must not count as one without GTID.
func TestADrainedReplicaDoesNotDisableGTIDForTheCluster(t *testing.T) {
	b := primary("a").replica("b", failedBy(-1, -1), func(_ *build, i *topology.Instance) {
		source(i).GTID, source(i).ReadTo, source(i).AppliedTo = false, logEnd, logEnd
	})
	b.c.Policy.Repair.Stopped, b.c.Policy.Repair.Grace = policy.StoppedStart, 0
	if !b.assessed().WithoutGTIDPositioning() {
		t.Fatal("without a recovery it is one without GTID")
	}
	b.last(&failover.Recovery{Intent: failover.Intent{ID: "main-9", Kind: failover.KindFailover, From: at("a"),
		To: at("b")}, Outcome: failover.RolledBack,
		To: at("a"), EndedAt: noon.Add(-time.Minute)})
	if b.assessed().WithoutGTIDPositioning() {
		t.Error("it is taken for one without GTID")
	}
	if got := failover.Stage(repair.Repairs(b.assessed())).String(); strings.Contains(got, "start replication") {
		t.Errorf("repairs: %q", got)
	}
}

package fleet_test

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

const (
	// previousRelease runs in one fleet with this version.
	previousRelease = "2909f6cf28245d8a6e5a492dd570f27ed7c0a146"
	previousFormat  = 2
	// oldestRelease has written the oldest data that this version reads.
	oldestRelease = "51d0e16abcc4dd0307c17a67f6c87898578a68af"
)

// TestUpgradeNodeByNodeAndBack follows docs/start/install.md under load.
func TestUpgradeNodeByNodeAndBack(t *testing.T) {
	suite.Long(t, "it builds the previous release, and has eight failovers")
	u := startRelease(t, previousRelease)
	u.reader = u.old
	for _, s := range []upgradeState{
		{name: "all old", leader: 0, diverges: true, takesSnapshot: true},
		{name: "mixed, old leader", program: u.new, nodes: []int{2}, leader: 0},
		{name: "mixed, new leader", program: u.new, nodes: []int{1}, leader: 1, diverges: true},
		{name: "all new, old format", program: u.new, nodes: []int{0}, leader: 0, takesSnapshot: true},
		{name: "back: mixed, new leader", program: u.old, nodes: []int{2}, leader: 0},
		{name: "back: mixed, old leader", program: u.old, nodes: []int{1}, leader: 1, diverges: true},
		{name: "back: all old", program: u.old, nodes: []int{0}, leader: 0},
		{name: "all new, new format", program: u.new, nodes: []int{2, 1, 0}, leader: 2, raisesFormat: true, diverges: true},
	} {
		u.pass(s)
	}
	nothingLost(t, u.ctx, u.f, u.load)
	u.oldProgramRefusesTheData(0)
}

// upgradeState is a state of a fleet during an upgrade, with the way there and what happens in it.
type upgradeState struct {
	name string
	// program is installed on the nodes, one after the other.
	program      string
	nodes        []int
	raisesFormat bool

	leader int
	// diverges gives the killed primary a transaction of its own, which the leader must save.
	diverges bool
	// takesSnapshot makes all nodes write a snapshot, from which their next programs start.
	takesSnapshot bool
}

// pass takes the fleet into a state, and replaces the primary twice in it.
func (u *upgrade) pass(s upgradeState) {
	t := u.t
	t.Logf("state: %s", s.name)
	began := time.Now()
	endWork := u.leaveWorkOpen()
	before := u.recordsOnEveryNode()
	for _, node := range s.nodes {
		u.install(node, s.program)
	}
	u.lead(s.leader)
	if s.raisesFormat {
		u.remora(s.leader, "fleet", "upgrade").want(t, 0, fmt.Sprintf("from %d to %d", previousFormat, previousFormat+1))
	} else {
		u.keepsTheFormat(s.leader)
	}
	after := u.recordsOnEveryNode()
	after.mustEqual(t, before, "after the restarts")
	endWork()
	u.lead(s.leader)
	restarts := u.clientErrors(began)

	failover := u.killAndRejoin(s.leader, s.diverges)
	switchover, err := u.f.Switchover(u.ctx, u.load, s.leader, "")
	must(t, err)
	if now := u.leader(); now != s.leader {
		t.Errorf("%s: node%d has taken the lead from node%d", s.name, now+1, s.leader+1)
	}
	if len(restarts)+len(switchover.Failures) > 0 {
		t.Errorf("%s: clients saw the restarts: %v, and the switchover: %v", s.name, restarts, switchover.Failures)
	}
	u.recordsOnEveryNode().mustContinue(t, after)
	t.Logf("result: %-24s client errors: %d in restarts, %d in the kill, %d in the switchover; lost rows: %s; "+
		"records before: %s; after: %s", s.name, len(restarts), len(failover.Failures), len(switchover.Failures), u.lostRows(),
		before, after)
	if s.takesSnapshot {
		u.awaitSnapshots()
	}
}

// keepsTheFormat checks that a fleet with mixed versions refuses `fleet upgrade`, and that no fleet
// raises its format without it.
func (u *upgrade) keepsTheFormat(node int) {
	switch u.countOld() {
	case len(u.f.Sidecars):
	case 0:
		u.remora(node, "fleet", "upgrade", "--dry-run").want(u.t, 0, fmt.Sprintf("from %d to %d", previousFormat, previousFormat+1))
	default:
		for i := range u.f.Sidecars {
			u.remora(i, "fleet", "upgrade").want(u.t, 3, fmt.Sprint("supports only format version ", previousFormat))
		}
	}
	status, err := u.f.Status(u.ctx)
	must(u.t, err)
	if status.Format != previousFormat {
		u.t.Fatalf("the fleet has format %d before `fleet upgrade`", status.Format)
	}
}

// oldProgramRefusesTheData tries the way back on a follower after `fleet upgrade`.
func (u *upgrade) oldProgramRefusesTheData(node int) {
	t, sidecar := u.t, u.f.Sidecars[node]
	before := u.recordsOnEveryNode()
	u.lead((node + 1) % len(u.f.Sidecars))
	must(t, sidecar.Stop(u.ctx))
	files := u.ledgerFiles(node)
	u.link(node, u.old)
	refuses := says(t, sidecar, "newer version of Remora")
	must(t, sidecar.Start(u.ctx))
	eventually(t, u.ctx, "the old program to refuse the data", refuses)
	must(t, sidecar.Stop(u.ctx))
	t.Log(grep(t, sidecar, "newer version of Remora")[0])
	if now := u.ledgerFiles(node); !maps.Equal(now, files) {
		t.Errorf("the old program has changed the files from %v to %v", files, now)
	}
	u.install(node, u.new)
	u.recordsOnEveryNode().mustEqual(t, before, "after the refusal")
}

func TestUpgradeAllNodesTogetherFromTheOldestRelease(t *testing.T) {
	suite.Long(t, "it builds the oldest release")
	u := startRelease(t, oldestRelease)
	u.reader = u.new
	u.killAndRejoin(0, true)
	endDowntime := u.addTokenAndDowntime()
	before := u.recordsOnEveryNode()

	began := time.Now()
	all := append(u.watchdogs, u.f.Sidecars...)
	for _, p := range all {
		must(t, p.Stop(u.ctx))
	}
	for node := range u.f.Sidecars {
		u.link(node, u.new)
		u.remora(node, "config", "check").want(t, 0)
	}
	for _, p := range all {
		must(t, p.Start(u.ctx))
	}
	for node := range u.f.Sidecars {
		u.awaitOpenProxy(node)
	}
	restarts := u.clientErrors(began)
	after := u.recordsOnEveryNode()
	after.withoutGuarantees(t).mustEqual(t, before, "after the restart")
	endDowntime()

	failover := u.killAndRejoin(0, false)
	u.recordsOnEveryNode().mustContinue(t, after)
	t.Logf("result: %-24s client errors: %d in restarts, %d in the kill; lost rows: %s; records before: %s; after: %s",
		"all together", len(restarts), len(failover.Failures), u.lostRows(), before, after)
}

// clientErrors waits until every client writes, and returns the errors since a time.
func (u *upgrade) clientErrors(since time.Time) []lab.Failure {
	_, err := u.load.AwaitWrites(u.ctx, time.Now())
	must(u.t, err)
	return u.load.Window(since, time.Now()).Failures
}

// lostRows compares all acknowledged writes with the primary, while the load continues.
func (u *upgrade) lostRows() string {
	primary, err := u.f.Primary(u.ctx)
	must(u.t, err)
	v, err := u.load.Verify(u.ctx, primary.DB())
	must(u.t, err)
	if len(v.Lost) > 0 || v.Doubled > 0 || v.Acked == 0 {
		u.t.Errorf("acknowledged writes were lost or doubled: %s", v)
	}
	return fmt.Sprintf("%d of %d", len(v.Lost), v.Acked)
}

package leader

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/fake"
)

func TestMemoryOfFindings(t *testing.T) {
	var m memory
	noon := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	dead := model.Finding{Code: "ReplicaDead", Server: "b:3306"}
	lags := model.Finding{Code: "ReplicaLagging", Server: "c:3306"}

	appeared, gone := m.updateFindings([]model.Finding{dead, dead}, noon)
	if len(appeared) != 1 || len(gone) != 0 {
		t.Errorf("first: %v appeared, %v gone", appeared, gone)
	}
	held := m.findings
	appeared, gone = m.updateFindings([]model.Finding{dead, lags}, noon.Add(time.Minute))
	if len(appeared) != 1 || appeared[0].Code != lags.Code || len(gone) != 0 {
		t.Errorf("then: %v appeared, %v gone", appeared, gone)
	}
	if m.findings[0].Since != noon || m.findings[1].Since != noon.Add(time.Minute) {
		t.Errorf("since when is wrong: %+v", m.findings)
	}
	if len(held) != 1 {
		t.Errorf("a list that a case holds has changed: %+v", held)
	}
	_, gone = m.updateFindings([]model.Finding{lags}, noon.Add(2*time.Minute))
	if len(gone) != 1 || gone[0].Code != dead.Code {
		t.Errorf("at last: %v gone", gone)
	}
	m.updateFindings([]model.Finding{dead}, noon.Add(3*time.Minute))
	if m.findings[0].Since != noon.Add(3*time.Minute) {
		t.Errorf("one that comes back is as old as before: %+v", m.findings)
	}
}

func TestMemoryOfTheWriter(t *testing.T) {
	noon := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	look := func(m *memory, writer topology.Addr, reach topology.Reachability, readOnly bool) topology.Addr {
		m.noteServers(&topology.Snapshot{Route: topology.Route{Writer: writer}, Servers: []topology.Server{
			{Addr: writer, Reach: reach, ReadAt: noon, State: &topology.State{ReadOnly: readOnly}},
		}}, nil)
		return m.watch.Writer
	}
	var m memory
	if got := look(&m, "a:3306", topology.Up, true) + look(&m, "a:3306", topology.Down, false); got != "" {
		t.Errorf("%s was seen open", got)
	}
	if got := look(&m, "a:3306", topology.Up, false); got != "a:3306" || !m.watch.Open.Equal(noon) {
		t.Errorf("%s was seen open at %s", got, m.watch.Open)
	}
	if got := look(&m, "b:3306", topology.Up, true); got != "a:3306" {
		t.Errorf("%s was seen open", got)
	}
}

// After a restart a primary may be read-only because of its configuration, so the leader sets it
// writable. If it becomes read-only later, somebody wants that.
func TestAPrimaryIsOpenedOnceAfterARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, policy.Hooks{})
		s.born = time.Now()
		d, _ := s.lead(1)
		fake.AdvanceTime(time.Minute)
		s.mu.Lock()
		s.born, s.open[fake.A] = time.Now(), false
		s.mu.Unlock()
		fake.AdvanceTime(5 * time.Second)
		s.want("acts", s.done(), "set a:3306 writable")
		s.mu.Lock()
		s.open[fake.A] = false
		s.mu.Unlock()
		fake.AdvanceTime(time.Minute)
		s.want("acts", s.done(), "set a:3306 writable")
		if f := d.LastExamination().Findings; !slices.ContainsFunc(f, func(f model.Finding) bool {
			return f.Code == "NoWriteableMaster" && strings.Contains(f.Message, "has not restarted since it was last writable")
		}) {
			t.Errorf("found %v", f)
		}
	})
}

func TestAttemptsAtRepairs(t *testing.T) {
	var m attempts
	noon := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	try := func(target topology.Addr, after time.Duration, err string) int {
		step := model.Step{Kind: model.StartReplica, Target: target}
		return m.note(model.OwnerRepair, model.StepResult{Step: step, Started: noon.Add(after), Took: topology.Duration(time.Second),
			Error: err}, nil)
	}
	try("b:3306", 0, "refused")
	held := m.list
	if n := try("b:3306", time.Minute, ""); n != 2 {
		t.Errorf("the second attempt is number %d", n)
	}
	if n := try("c:3306", time.Minute, ""); n != 1 {
		t.Errorf("the first at another is number %d", n)
	}
	want := model.Attempt{Step: model.StepKey{Kind: model.StartReplica, Target: "b:3306"}, Owner: model.OwnerRepair,
		Count: 2, First: noon, HasSucceeded: true,
		Last: noon.Add(time.Minute + time.Second)}
	if !reflect.DeepEqual(m.list[0], want) {
		t.Errorf("remembered as %+v", m.list[0])
	}
	if held[0].Count != 1 {
		t.Errorf("a list that a case holds has changed: %+v", held)
	}
	if n := try("b:3306", policy.RepairWindow, ""); n != 1 {
		t.Errorf("the first of a new window is number %d", n)
	}

	m.list = nil
	try("b:3306", 0, "")
	came := func(run string) *topology.Snapshot {
		return &topology.Snapshot{Servers: []topology.Server{{Addr: "b:3306", State: &topology.State{Boot: run}}}}
	}
	m.forgetRestarted(came("1"))
	if n := try("b:3306", time.Minute, ""); n != 2 {
		t.Errorf("the second attempt at a server that runs on is number %d", n)
	}
	m.forgetRestarted(came("2"))
	if n := try("b:3306", 3*time.Minute, ""); n != 1 {
		t.Errorf("the first attempt at a server that has restarted is number %d", n)
	}
}

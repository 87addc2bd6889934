package leader

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/sidecar/leader/survey"
	"github.com/remora-ha/remora/test/fake"
)

func TestMemoryOfFindings(t *testing.T) {
	var m survey.Memory
	noon := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	dead := model.Finding{Code: "ReplicaDead", Server: "b:3306"}
	lags := model.Finding{Code: "ReplicaLagging", Server: "c:3306"}

	appeared, gone := m.UpdateFindings([]model.Finding{dead, dead}, noon)
	if len(appeared) != 1 || len(gone) != 0 {
		t.Errorf("first: %v appeared, %v gone", appeared, gone)
	}
	held := m.Findings
	appeared, gone = m.UpdateFindings([]model.Finding{dead, lags}, noon.Add(time.Minute))
	if len(appeared) != 1 || appeared[0].Code != lags.Code || len(gone) != 0 {
		t.Errorf("then: %v appeared, %v gone", appeared, gone)
	}
	if m.Findings[0].Since != noon || m.Findings[1].Since != noon.Add(time.Minute) {
		t.Errorf("since when is wrong: %+v", m.Findings)
	}
	if len(held) != 1 {
		t.Errorf("a list that a case holds has changed: %+v", held)
	}
	_, gone = m.UpdateFindings([]model.Finding{lags}, noon.Add(2*time.Minute))
	if len(gone) != 1 || gone[0].Code != dead.Code {
		t.Errorf("at last: %v gone", gone)
	}
	m.UpdateFindings([]model.Finding{dead}, noon.Add(3*time.Minute))
	if m.Findings[0].Since != noon.Add(3*time.Minute) {
		t.Errorf("one that comes back is as old as before: %+v", m.Findings)
	}
}

func TestMemoryOfTheWriter(t *testing.T) {
	noon := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	look := func(m *survey.Memory, writer topology.Addr, reach topology.Reachability, readOnly bool) topology.Addr {
		m.NoteServers(&topology.Snapshot{Route: topology.Route{Writer: writer}, Servers: []topology.Server{
			{Addr: writer, Reach: reach, ReadAt: noon, State: &topology.State{ReadOnly: readOnly}},
		}}, nil)
		return m.Watch.Writer
	}
	var m survey.Memory
	if got := look(&m, "a:3306", topology.Up, true) + look(&m, "a:3306", topology.Down, false); got != "" {
		t.Errorf("%s was seen open", got)
	}
	if got := look(&m, "a:3306", topology.Up, false); got != "a:3306" || !m.Watch.Open.Equal(noon) {
		t.Errorf("%s was seen open at %s", got, m.Watch.Open)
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

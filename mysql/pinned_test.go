package mysql

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/lab"
)

// Sessions that a proxy cannot move write with different pauses. Each ends with one error,
// for a write that was not committed.
func TestAPlannedReadOnlyEndsPinnedSessionsWithoutAnUnknownCommit(t *testing.T) {
	s := startReplication(t, lab.Spec{Servers: 1}).Primary()
	step := model.Step{Kind: model.SetReadOnly, Target: addr(s), GracePeriod: topology.Duration(2 * time.Second), Limits: careful}
	step.Limits.Attached = topology.ConnectionsOf([]string{lab.AppUser.Name})
	pauses := []time.Duration{time.Microsecond, 2 * time.Millisecond, 5 * time.Millisecond, 20 * time.Millisecond}
	confirmed := make([]int, len(pauses))
	var started, ended sync.WaitGroup
	for writer, pause := range pauses {
		c := sessionOf(t, s, lab.AppUser)
		started.Add(1)
		hasStarted := sync.OnceFunc(started.Done)
		ended.Go(func() {
			defer hasStarted()
			for range time.Tick(pause) {
				insert := fmt.Sprintf("INSERT INTO lab.writes VALUES (%d, %d)", writer, confirmed[writer])
				if _, err := c.ExecContext(t.Context(), insert); err != nil {
					return
				}
				confirmed[writer]++
				hasStarted()
			}
		})
	}
	started.Wait()
	must(t, servers(t, testConfig()).Do(testContext(t), step))
	ended.Wait()
	for writer, want := range confirmed {
		row, err := s.Row(testContext(t), fmt.Sprintf("SELECT COUNT(*) AS n FROM lab.writes WHERE writer = %d", writer))
		if must(t, err); row["n"] != fmt.Sprint(want) {
			t.Errorf("writer %d has %s rows, and %d were confirmed", writer, row["n"], want)
		}
	}
}

// The session is ended while the server is still writable, so it never meets read_only.
func TestAPinnedSessionIsEndedBeforeReadOnly(t *testing.T) {
	s := startReplication(t, lab.Spec{Servers: 1}).Primary()
	pinned, other := sessionOf(t, s, lab.AppUser), sessionOf(t, s, lab.AppUser)
	var id uint64
	must(t, pinned.QueryRowContext(testContext(t), "SELECT CONNECTION_ID()").Scan(&id))
	do(t, other, "START TRANSACTION") // the step waits for it
	do(t, other, "INSERT INTO lab.writes VALUES (1, 1)")
	step := model.Step{Kind: model.SetReadOnly, Target: addr(s), GracePeriod: actLimit, Limits: careful}
	step.Limits.Attached = []topology.Connection{{User: lab.AppUser.Name, ID: id}}
	done, all := make(chan error, 1), servers(t, testConfig())
	go func() { done <- all.Do(testContext(t), step) }()
	eventually(t, "the end of the session", func() (bool, string) {
		row, err := s.Row(testContext(t), fmt.Sprintf("SELECT COUNT(*) AS n FROM information_schema.PROCESSLIST WHERE ID = %d", id))
		return row["n"] == "0", fmt.Sprint(err)
	})
	do(t, other, "COMMIT")
	must(t, <-done)
}

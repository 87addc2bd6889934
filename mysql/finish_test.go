package mysql

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/sqltext"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

// plannedClose returns the SetReadOnly step of a switchover.
func plannedClose(s *lab.Server, drain time.Duration) model.Step {
	return model.Step{Kind: model.SetReadOnly, Target: addr(s), GracePeriod: topology.Duration(drain)}
}

func TestAPlannedSetReadOnlyWaitsOnlyForTransactions(t *testing.T) {
	primary := startReplication(t, lab.Spec{Servers: 1}).Primary()
	ctx := testContext(t)
	idle, busy := sessionOf(t, primary, lab.AppUser), sessionOf(t, primary, lab.AppUser)
	do(t, idle, "SET @tenant = 7")
	do(t, busy, "BEGIN")
	do(t, busy, "INSERT INTO lab.writes VALUES (1, 1)")
	var committed atomic.Bool
	s, closed := servers(t, testConfig()), make(chan error, 1)
	s.Confirm = func(context.Context) error {
		if !committed.Load() {
			return errors.New("it does not wait for the transaction")
		}
		return nil
	}
	go func() { closed <- s.Do(ctx, plannedClose(primary, time.Hour)) }()
	eventually(t, "Remora's session", func() (bool, string) {
		row, err := primary.Row(ctx, "SELECT COUNT(*) AS n FROM information_schema.PROCESSLIST WHERE USER = 'remora'")
		return row["n"] != "0", fmt.Sprint(row["n"], err)
	})
	committed.Store(true)
	do(t, busy, "COMMIT")
	began := time.Now()
	must(t, <-closed)
	suite.Within(t, "read_only after the last transaction", time.Since(began), 2*time.Second)
	if look(t, primary).Writable() {
		t.Error("it is open")
	}
}

func TestAShortReadIsAwaitedWithoutPerformanceSchema(t *testing.T) {
	for seconds, want := range map[string]bool{"0": true, "1": true, "2": false} {
		row := sqltext.Row{"Id": "1", "User": "app", "Command": "Query", "Time": seconds, "Info": "SELECT SLEEP(0.3)"}
		if got := applicationSessions(sqltext.Result{row}, nil)[0].isWorking(); got != want {
			t.Errorf("Time %s: awaited is %v", seconds, got)
		}
	}
}

// A client that repeats a write after an error must not write twice. So an error must mean that
// nothing was committed.
func TestAPlannedSetReadOnlyHidesNoCommit(t *testing.T) {
	primary := startReplication(t, lab.Spec{Servers: 1}).Primary()
	ctx := testContext(t)
	var writing sync.WaitGroup
	last := make([]int, 12) // number of the failed write
	for w := range last {
		c := sessionOf(t, primary, lab.AppUser)
		writing.Go(func() {
			for seq := 1; last[w] == 0; seq++ {
				if _, err := c.ExecContext(ctx, fmt.Sprintf("INSERT INTO lab.writes VALUES (%d, %d)", w, seq)); err != nil {
					last[w] = seq
				}
			}
		})
	}
	eventually(t, "writes of everybody", func() (bool, string) {
		row, err := primary.Row(ctx, "SELECT COUNT(DISTINCT writer) AS n FROM lab.writes")
		return row["n"] == "12", fmt.Sprint(row["n"], " write, ", err)
	})
	must(t, servers(t, testConfig()).Do(ctx, plannedClose(primary, time.Second)))
	writing.Wait()
	for w, seq := range last {
		row, err := primary.Row(ctx, fmt.Sprintf("SELECT COUNT(*) AS n FROM lab.writes WHERE writer = %d AND seq = %d", w,
			seq))
		must(t, err)
		if row["n"] != "0" {
			t.Errorf("write %d of client %d is there, and the client was told of an error", seq, w)
		}
	}
}

func TestOnlyLongTransactionsAreWaitedFor(t *testing.T) {
	primary := startReplication(t, lab.Spec{Servers: 1}).Primary()
	ctx := testContext(t)
	s := servers(t, testConfig())
	must(t, s.AwaitShortTransactions(ctx, addr(primary)))

	long, short := sessionOf(t, primary, lab.AppUser), sessionOf(t, primary, lab.AppUser)
	do(t, long, "BEGIN")
	do(t, long, "INSERT INTO lab.writes VALUES (1, 1)")
	bounded, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
	defer cancel()
	if err := s.AwaitShortTransactions(bounded, addr(primary)); err == nil {
		t.Error("it does not wait for a transaction that stays open")
	}
	working, stop := context.WithCancel(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	running.Go(func() {
		for seq := 2; working.Err() == nil; seq++ {
			do(t, short, "BEGIN")
			do(t, short, fmt.Sprintf("INSERT INTO lab.writes VALUES (2, %d)", seq))
			do(t, short, "COMMIT")
		}
	})
	ended := make(chan error, 1)
	go func() { ended <- s.AwaitShortTransactions(ctx, addr(primary)) }()
	do(t, long, "COMMIT")
	must(t, <-ended)
}

// With drained proxies, only direct sessions can be active. Their transactions still may end.
func TestDrainedProxiesDoNotShortenATransaction(t *testing.T) {
	primary := startReplication(t, lab.Spec{Servers: 1}).Primary()
	direct := sessionOf(t, primary, lab.AppUser)
	do(t, direct, "BEGIN")
	do(t, direct, "INSERT INTO lab.writes VALUES (1, 1)")
	step, began := plannedClose(primary, 300*time.Millisecond), time.Now()
	step.ProxiesAreIdle = true
	must(t, servers(t, testConfig()).Do(testContext(t), step))
	if took := time.Since(began); took < step.GracePeriod.D() {
		t.Errorf("the transaction was ended after %s", took)
	}
}

func TestASingleStatementIsNoIdleTransaction(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		rested, took time.Duration
		want         bool
	}{
		"it ended during the reading":       {rested: ms, took: 3 * ms},
		"it rested before the reading":      {rested: 4 * ms, took: 3 * ms, want: true},
		"a slow network hides no long rest": {rested: 25 * ms, took: 100 * ms, want: true},
	} {
		if got := (process{open: true, command: "Sleep", sinceAtMost: c.rested}).isIdleInTransaction(c.took); got != c.want {
			t.Errorf("%s: idle in a transaction is %t", name, got)
		}
	}
}

func TestOnlyASessionWithATransactionIsIdleInIt(t *testing.T) {
	primary := startReplication(t, lab.Spec{Servers: 1}).Primary()
	s := servers(t, testConfig())
	single, open := sessionOf(t, primary, lab.AppUser), sessionOf(t, primary, lab.AppUser)
	do(t, single, "INSERT INTO lab.writes VALUES (1, 1)")
	do(t, open, "BEGIN")
	do(t, open, "INSERT INTO lab.writes VALUES (2, 1)")
	eventually(t, "one idle transaction", func() (bool, string) {
		_, idle, err := s.OpenTransactions(testContext(t), addr(primary))
		return idle == 1, fmt.Sprint(idle, err)
	})
}

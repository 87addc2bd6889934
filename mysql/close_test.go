package mysql

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/test/lab"
)

// kept blocks SET read_only with the lock of a session that Remora must not end, until unlock is
// called.
func kept(t *testing.T, s *lab.Server) (cfg session.Config, unlock func()) {
	t.Helper()
	cfg = testConfig()
	cfg.KeepSessionsOf = []string{"root"}
	c := sessionOf(t, s, lab.User{Name: "root", Password: lab.RootUser.Password})
	do(t, c, "LOCK TABLES lab.held WRITE")
	return cfg, func() { do(t, c, "UNLOCK TABLES") }
}

// If another leader is elected while SET read_only waits, the old leader must end no session.
func TestAReplacedLeaderEndsNoSession(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 1})
	primary := top.Primary()
	locker := sessionOf(t, primary, lab.AppUser)
	do(t, locker, "LOCK TABLES lab.writes WRITE")
	s, deposed := servers(t, testConfig()), errors.New("deposed")
	var asked atomic.Int32
	s.Confirm = func(context.Context) error {
		if asked.Add(1) > 1 { // the request with SET read_only
			return deposed
		}
		return nil
	}
	err := timeOutWhen(t, s, model.Step{Kind: model.SetReadOnly, Target: addr(primary)},
		func() bool { return asked.Load() > 1 })
	if err == nil {
		t.Error("it succeeded")
	}
	if asked.Load() <= 1 {
		t.Errorf("asked %d times whether it may go on", asked.Load())
	}
	do(t, locker, "UNLOCK TABLES")
	if !look(t, primary).Writable() {
		t.Error("it was closed")
	}
}

// waitingPrimary starts a primary with a commit that no replica acknowledges.
func waitingPrimary(t *testing.T) (*lab.Server, <-chan error) {
	t.Helper()
	top := bare(t, 2)
	primary := top.Servers[0]
	must(t, primary.Exec(testContext(t), "CREATE TABLE lab.held (id INT)"))
	must(t, servers(t, testConfig()).Do(testContext(t), model.Step{Kind: model.SetSemiSync, Target: addr(primary),
		SemiSync: &model.SemiSyncPlan{Source: true, WaitCount: 1, Timeout: topology.Forever}}))
	ctx, c, told := testContext(t), sessionOf(t, primary, lab.AppUser), make(chan error, 1)
	go func() {
		_, err := c.ExecContext(ctx, "INSERT INTO lab.writes VALUES (1, 1)")
		told <- err
	}()
	waits(t, primary)
	return primary, told
}

// While two commits wait for acknowledgements, MariaDB does not answer queries about its binary
// log. A sidecar that sent such a query after each login would use all connections.
func TestAPrimaryWithWaitingCommitsCanBeRead(t *testing.T) {
	primary, _ := waitingPrimary(t)
	ctx, second := testContext(t), sessionOf(t, primary, lab.AppUser)
	go func() { _, _ = second.ExecContext(ctx, "INSERT INTO lab.writes VALUES (1, 2)") }()
	eventually(t, "two commits that wait", func() (bool, string) {
		row, err := primary.Row(ctx, "SELECT COUNT(*) AS n FROM information_schema.PROCESSLIST WHERE INFO LIKE 'INSERT%'")
		return row["n"] == "2", fmt.Sprint(row["n"], err)
	})
	if !look(t, primary).Writable() {
		t.Error("it is closed")
	}
	must(t, primary.Kill()) // ends the waiting commits
}

// Clients connect again whenever their sessions are ended. At the same time, a commit waits for an
// acknowledgement, and on MySQL it continues to wait after its session was killed. The server must
// become read-only nevertheless.
func TestReconnectingClientsDoNotKeepAPrimaryWritable(t *testing.T) {
	primary, told := waitingPrimary(t)
	ctx, stop := context.WithCancel(testContext(t))
	db, err := sql.Open("mysql", primary.DSN(lab.AppUser))
	must(t, err)
	var clients sync.WaitGroup
	for range 2 {
		clients.Go(func() {
			for ctx.Err() == nil {
				_, _ = db.ExecContext(ctx, "DO SLEEP(10)") // until Remora ends the session
			}
		})
	}
	err = servers(t, testConfig()).Do(testContext(t), model.Step{Kind: model.SetReadOnly, Target: addr(primary)})
	stop()
	clients.Wait()
	must(t, db.Close())
	must(t, err)
	if <-told == nil {
		t.Error("the client was told of a commit that no replica has")
	}
	if look(t, primary).Writable() {
		t.Error("it is open")
	}
}

// To set MySQL read-only, Remora disables semi-sync for waiting commits without a client. If the
// server does not become read-only, semi-sync must be enabled again. Otherwise the primary would
// confirm transactions that no replica has.
func TestSemiSyncIsEnabledAgainIfReadOnlyFails(t *testing.T) {
	primary, told := waitingPrimary(t)
	cfg, unlock := kept(t, primary)
	hasEndedTheWait := func() bool { return len(told) > 0 && look(t, primary).SemiSync.Waiting == 0 }
	if err := timeOutWhen(t, servers(t, cfg), model.Step{Kind: model.SetReadOnly, Target: addr(primary)},
		hasEndedTheWait); err == nil {
		t.Fatal("it succeeded")
	}
	if err := <-told; err == nil {
		t.Error("a client was told that its write is committed, and no replica has it")
	}
	if st := look(t, primary); !st.SemiSync.SourceEnabled || !st.Writable() {
		t.Errorf("after it could not be closed: semi-sync on %t, writable %t", st.SemiSync.SourceEnabled, st.Writable())
	}
	unlock()
	done := writing(t, primary, 2)
	waits(t, primary)
	select {
	case err := <-done:
		t.Errorf("a write ended that no replica has: %v", err)
	default:
	}
}

// A leader that was replaced must not disable semi-sync. It must not enable it again either,
// because the new leader may have disabled it.
func TestAReplacedLeaderDoesNotChangeSemiSync(t *testing.T) {
	runParallel(t)
	only(t, lab.MySQL, "the end of a session ends its wait")
	for name, until := range map[string]func(killed, off bool) bool{
		"before it is switched off": func(killed, off bool) bool { return killed },
		"after it is switched off":  func(killed, off bool) bool { return off },
	} {
		t.Run(name, func(t *testing.T) {
			primary, _ := waitingPrimary(t)
			cfg, unlock := kept(t, primary)
			defer unlock()
			s, deposed := servers(t, cfg), errors.New("deposed")
			var isDeposed atomic.Bool
			s.Confirm = func(ctx context.Context) error {
				row, err := primary.Row(ctx, "SELECT (SELECT COUNT(*) FROM information_schema.PROCESSLIST"+
					" WHERE COMMAND='Killed') AS killed, @@GLOBAL.rpl_semi_sync_source_enabled AS enabled")
				if err != nil {
					return err
				}
				if until(row["killed"] != "0", row["enabled"] == "0") {
					isDeposed.Store(true)
					return fmt.Errorf("%w: %v", deposed, row)
				}
				return nil
			}
			err := timeOutWhen(t, s, model.Step{Kind: model.SetReadOnly, Target: addr(primary)},
				func() bool { return isDeposed.Load() || !look(t, primary).SemiSync.SourceEnabled })
			if err == nil {
				t.Fatal("it succeeded")
			}
			if on := look(t, primary).SemiSync.SourceEnabled; on != (name == "before it is switched off") {
				t.Errorf("semi-sync is on: %t", on)
			}
		})
	}
}

// When an interrupted act returns, the server must no longer execute its statement.
func TestTheStatementOfAnInterruptedActIsEnded(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 1})
	primary := top.Primary()
	must(t, primary.Exec(testContext(t), "CREATE TABLE lab.held (id INT)"))
	cfg, unlock := kept(t, primary)
	s := servers(t, cfg)
	ctx, giveUp := context.WithCancel(testContext(t))
	ended := make(chan error, 1)
	go func() { ended <- s.Do(ctx, model.Step{Kind: model.SetReadOnly, Target: addr(primary)}) }()
	eventually(t, "read_only to wait", func() (bool, string) { return waitingForReadOnly(t, primary), "" })
	giveUp()
	if err := <-ended; err == nil {
		t.Error("it succeeded")
	}
	if waitingForReadOnly(t, primary) {
		t.Error("the statement waits still")
	}
	unlock()
}

// A server did not respond, and its statement was abandoned. It must not be executed after a later
// act.
func TestAnAbandonedStatementIsEndedBeforeTheNextAct(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 1})
	primary := top.Primary()
	must(t, primary.Exec(testContext(t), "CREATE TABLE lab.held (id INT)"))
	cfg, unlock := kept(t, primary)
	s := servers(t, withShortTimeouts(cfg))
	ctx, giveUp := context.WithCancel(testContext(t))
	ended := make(chan error, 1)
	go func() { ended <- s.Do(ctx, model.Step{Kind: model.SetReadOnly, Target: addr(primary)}) }()
	eventually(t, "read_only to wait", func() (bool, string) { return waitingForReadOnly(t, primary), "" })
	must(t, primary.Freeze())
	giveUp()
	if err := <-ended; err == nil {
		t.Error("it succeeded")
	}
	must(t, primary.Thaw())
	if !waitingForReadOnly(t, primary) {
		t.Fatal("the statement does not wait any more: there is nothing to end")
	}
	if _, ok := s.StatementsEnded(addr(primary)); ok {
		t.Error("it may yet be executed, and that is not told")
	}
	before := time.Now()
	must(t, s.Do(testContext(t), model.Step{Kind: model.SetWritable, Target: addr(primary)}))
	if waitingForReadOnly(t, primary) {
		t.Error("the statement of before still waits")
	}
	if since, ok := s.StatementsEnded(addr(primary)); !ok || !since.After(before) {
		t.Errorf("it was ended: %t, at %s", ok, since)
	}
	unlock()
	if !look(t, primary).Writable() {
		t.Error("it was closed by the statement of before")
	}
}

func waitingForReadOnly(t *testing.T, s *lab.Server) bool {
	t.Helper()
	row, err := s.Row(testContext(t), "SELECT COUNT(*) AS n FROM information_schema.PROCESSLIST"+
		" WHERE INFO LIKE 'SET GLOBAL%read_only=1'")
	must(t, err)
	return row["n"] != "0"
}

// A step can send statements over a second connection, such as the one that disables semi-sync. If
// the server executed it late, it would confirm transactions that no replica has.
func TestStatementsOfASecondConnectionAreEndedBeforeTheNextAct(t *testing.T) {
	runParallel(t)
	only(t, lab.MySQL, "the end of a session ends its wait")
	for sent, until := range map[string]func(killed, on bool) bool{
		"SET GLOBAL rpl_semi_sync_source_enabled=0": func(killed, on bool) bool { return killed && on },
		"SET GLOBAL rpl_semi_sync_source_enabled=1": func(_, on bool) bool { return !on },
	} {
		t.Run(sent, func(t *testing.T) {
			primary, _ := waitingPrimary(t)
			cfg, unlock := kept(t, primary)
			cfg.MinTimeout = awaitedLimit // each cleanup waits so long for the frozen server
			s := servers(t, cfg)
			var isFrozen atomic.Bool
			s.Confirm = func(ctx context.Context) error {
				if isFrozen.Load() {
					return nil
				}
				row, err := primary.Row(ctx, "SELECT (SELECT COUNT(*) FROM information_schema.PROCESSLIST"+
					" WHERE COMMAND='Killed') AS killed, @@GLOBAL.rpl_semi_sync_source_enabled AS enabled")
				if err == nil && until(row["killed"] != "0", row["enabled"] == "1") {
					defer isFrozen.Store(true)
					return primary.Freeze()
				}
				return err
			}
			isStuck := isFrozen.Load
			if isSentAfterTheTimeout := strings.HasSuffix(sent, "=1"); isSentAfterTheTimeout {
				isStuck = func() bool { return !look(t, primary).SemiSync.SourceEnabled }
			}
			err := timeOutWhen(t, s, model.Step{Kind: model.SetReadOnly, Target: addr(primary), Wait: actLimit}, isStuck)
			if err == nil || !isFrozen.Load() {
				t.Fatalf("it stood still: %t; %v", isFrozen.Load(), err)
			}
			if left := s.lost.at(addr(primary)); !slices.ContainsFunc(left,
				func(o lostStatement) bool { return o.shown == sent }) {
				t.Errorf("what may yet be executed is %+v", left)
			}
			must(t, primary.Thaw())
			plan := &model.SemiSyncPlan{Source: true, WaitCount: 1, Timeout: topology.Forever}
			must(t, s.Do(testContext(t), model.Step{Kind: model.SetWritable, Target: addr(primary), SemiSync: plan}))
			if _, ok := s.StatementsEnded(addr(primary)); !ok || !look(t, primary).SemiSync.SourceEnabled {
				t.Errorf("settled %t, left %+v", ok, s.lost.at(addr(primary)))
			}
			unlock()
		})
	}
}

// A killed session can take hours to end. Until then, Remora must not query the server all the
// time. The session in this test reads from a pipe without data.
func TestAKilledSessionIsCheckedAtIncreasingIntervals(t *testing.T) {
	only(t, lab.MariaDB, "MySQL reads files of one directory only")
	top := startReplication(t, lab.Spec{Servers: 1})
	primary := top.Primary()
	must(t, primary.Exec(testContext(t), "GRANT FILE ON *.* TO remora@`%`"))
	pipe := filepath.Join(t.TempDir(), "pipe")
	must(t, syscall.Mkfifo(pipe, 0o644))
	c := sessionOf(t, primary, lab.RemoraUser)
	var id uint32
	must(t, c.QueryRowContext(testContext(t), "SELECT CONNECTION_ID()").Scan(&id))
	ctx, ended := testContext(t), make(chan struct{})
	go func() {
		defer close(ended)
		_, _ = c.ExecContext(ctx, fmt.Sprintf("DO LOAD_FILE('%s')", pipe))
	}()
	eventually(t, "it to read", func() (bool, string) {
		row, err := primary.Row(testContext(t), fmt.Sprintf("SELECT COUNT(*) AS n FROM information_schema.PROCESSLIST"+
			" WHERE ID=%d AND COMMAND='Query' AND INFO LIKE 'DO LOAD%%'", id))
		return err == nil && row["n"] == "1", fmt.Sprint(row, err)
	})
	asked := func() (n int) {
		row, err := primary.Row(testContext(t), "SELECT VARIABLE_VALUE AS n FROM information_schema.GLOBAL_STATUS"+
			" WHERE VARIABLE_NAME='Com_show_processlist'")
		must(t, err)
		_, err = fmt.Sscan(row["n"], &n)
		must(t, err)
		return n
	}
	s := servers(t, testConfig())
	s.lost.add(addr(primary), lostStatement{id, "DO LOAD_FILE"})
	const polls = 15
	before, began := asked(), time.Now()
	err := timeOutWhen(t, s, model.Step{Kind: model.SetWritable, Target: addr(primary)},
		func() bool { return asked()-before >= polls })
	if err == nil || !strings.Contains(err.Error(), "is still running in session") {
		t.Errorf("%v", err)
	}
	if took := time.Since(began); took < polls*pollMost/2 {
		t.Errorf("asked %d times in %v", polls, took)
	}
	writer, err := os.OpenFile(pipe, os.O_RDWR, 0) // O_RDWR does not block
	must(t, err)
	must(t, writer.Close())
	<-ended
}

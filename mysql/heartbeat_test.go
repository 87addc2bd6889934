package mysql

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/sqltext"
	"github.com/remora-ha/remora/test/lab"
)

func TestHeartbeatsAreReplicatedAndShowGaps(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 2})
	leastPrivileges(t, top)
	primary, replica, s := top.Servers[0], top.Servers[1], servers(t, testConfig())
	before := look(t, primary).Executed
	for n := range uint64(3) {
		rows, err := s.WriteHeartbeat(testContext(t), addr(primary), "main", 7, n)
		if err != nil || rows != (model.HeartbeatRows{Newest: n + 1}) {
			t.Fatalf("%+v, %v", rows, err)
		}
	}
	has := func(want model.HeartbeatRows) {
		t.Helper()
		eventually(t, "the heartbeats on the replica", func() (bool, string) {
			rows, err := s.ReadHeartbeats(testContext(t), addr(replica), "main", 3)
			return err == nil && rows == want, fmt.Sprint(rows, err)
		})
	}
	has(model.HeartbeatRows{Newest: 3})
	unlogged(t, replica, "DELETE FROM remora.heartbeat WHERE sequence = 2")
	has(model.HeartbeatRows{Newest: 3, Gaps: 1})

	// Only heartbeats: such an old primary has lost nothing.
	unlogged(t, primary, "GRANT REPLICATION SLAVE, SELECT ON *.* TO remora@`%`")
	written := look(t, primary).Executed.Subtract(before)
	saved, err := s.SaveTransactions(testContext(t), addr(primary), written, asSQL(io.Discard))
	if err != nil || saved.Transactions != 0 || saved.Heartbeats != 3 || saved.Idle != 2 {
		t.Errorf("%+v, %v", saved, err)
	}
}

// Remora's account on MariaDB could write in spite of read_only.
func TestNoHeartbeatReachesAReadOnlyServer(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 1})
	p, s := top.Primary(), servers(t, testConfig())
	for _, state := range []string{"without the table", "with the table"} {
		must(t, p.SetWritable(testContext(t), false))
		before := look(t, p).Executed
		if _, err := s.WriteHeartbeat(testContext(t), addr(p), "main", 1, 0); !errors.Is(err, ErrReadOnly) ||
			!look(t, p).Executed.Equal(before) {
			t.Errorf("%s: %v", state, err)
		}
		must(t, p.SetWritable(testContext(t), true))
		_, err := s.WriteHeartbeat(testContext(t), addr(p), "main", 1, 0)
		must(t, err)
	}
}

func TestALockExplainsAStallAndHeartbeatsDoNotPileUp(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 1})
	p, s := top.Primary(), servers(t, testConfig())
	_, err := s.WriteHeartbeat(testContext(t), addr(p), "main", 1, 0)
	must(t, err)
	backup, err := p.DB().Conn(testContext(t))
	must(t, err)
	defer backup.Close()
	_, err = backup.ExecContext(testContext(t), "FLUSH TABLES WITH READ LOCK")
	must(t, err)

	ctx, cancel := context.WithCancel(testContext(t))
	done := make(chan error, 3)
	beat := func() { _, err := s.WriteHeartbeat(ctx, addr(p), "main", 1, 0); done <- err }
	go beat()
	eventually(t, "the lock to explain the stall", func() (bool, string) {
		found, err := s.ExplainStall(testContext(t), addr(p), time.Second)
		return err == nil && found.IsWaiting && found.Cause == topology.CauseLock, fmt.Sprint(found, err)
	})
	later, stop := context.WithTimeout(ctx, time.Second) // such as the heartbeat of the next leader
	defer stop()
	go func() { _, err := s.WriteHeartbeat(later, addr(p), "main", 1, 0); done <- err }()
	most := "0"
	eventually(t, "the later heartbeat to give up", func() (bool, string) {
		row, err := p.Row(testContext(t), "SELECT COUNT(*) AS n FROM information_schema.PROCESSLIST"+
			" WHERE INFO LIKE '/* remora heartbeat */ REPLACE%'")
		most = max(most, row["n"])
		return later.Err() != nil, fmt.Sprint(err)
	})
	cancel()
	<-done
	<-done
	if most != "1" {
		t.Errorf("%s heartbeats waited at the same time", most)
	}
	_, err = backup.ExecContext(testContext(t), "UNLOCK TABLES")
	must(t, err)
}

func TestAClientShowsAStallWithoutAHeartbeat(t *testing.T) {
	p, s := startReplication(t, lab.Spec{Servers: 1}).Primary(), servers(t, testConfig())
	ctx := testContext(t)
	backup, err := p.DB().Conn(ctx)
	must(t, err)
	defer backup.Close()
	_, err = backup.ExecContext(ctx, "FLUSH TABLES WITH READ LOCK")
	must(t, err)
	_, err = s.CheckCommits(ctx, addr(p))
	must(t, err)
	done := make(chan error, 1)
	go func() { done <- p.Exec(ctx, "/* shop */ INSERT INTO lab.writes VALUES (1, 1)") }()
	eventually(t, "the waiting client to be found", func() (bool, string) {
		writes, stall := s.CheckCommits(ctx, addr(p))
		found, err := s.ExplainStall(ctx, addr(p), time.Second)
		return writes.Locked == 1 && errors.Is(stall, ErrCannotCommit) && found.Cause == topology.CauseLock,
			fmt.Sprint(stall, found, err)
	})
	_, err = backup.ExecContext(ctx, "UNLOCK TABLES")
	must(t, errors.Join(err, <-done))
}

func TestALagQueryReturnsSecondsAndCannotWrite(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 1})
	p, s := top.Primary(), servers(t, testConfig())
	if lag, err := s.QueryLag(testContext(t), addr(p), "SELECT 2.5"); err != nil || lag != 2500*time.Millisecond {
		t.Errorf("%s, %v", lag, err)
	}
	for _, query := range []string{"SELECT NULL", "SELECT 1, 2", "INSERT INTO lab.writes VALUES (1, 1)"} {
		if _, err := s.QueryLag(testContext(t), addr(p), query); err == nil {
			t.Errorf("%s was accepted", query)
		}
	}
	if row, err := p.Row(testContext(t), "SELECT COUNT(*) AS n FROM lab.writes"); err != nil || row["n"] != "0" {
		t.Errorf("%v, %v", row, err)
	}
}

func TestOnlyAccountsThatCanLogInAreUsable(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 1})
	p := top.Primary()
	must(t, p.Exec(testContext(t), "CREATE USER works@`%`", "CREATE USER locked@`%` ACCOUNT LOCK"))
	s := servers(t, testConfig())
	for role, accounts := range map[string][]string{
		"leader":   s.Test(testContext(t), addr(p), false).Accounts,
		"follower": s.Login(testContext(t), addr(p), false).Accounts,
	} {
		if !slices.Contains(accounts, "works") || slices.Contains(accounts, "locked") {
			t.Errorf("%s: %q", role, accounts)
		}
	}
}

func TestOneChannelIsMovedAndTheOtherContinues(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 3})
	old, next, replica := top.Servers[0], top.Servers[1], top.Servers[2]
	d, s := dialectFor(t, replica), servers(t, testConfig())
	const outside = topology.Addr("127.0.0.1:1")
	must(t, replica.Exec(testContext(t), d.SetSource(dialect.SourceOptions{Channel: "billing", Source: outside,
		User: lab.ReplUser.Name, Password: lab.ReplUser.Password, HeartbeatPeriod: time.Second, Retry: time.Second}).SQL,
		d.Start("billing").SQL))
	twice(t, s, model.Step{
		Kind: model.Repoint, Target: addr(replica), Source: addr(next),
		ChannelOptions: model.ChannelOptions{Replaces: addr(old)},
	})
	write(t, old, 1)
	hasWritten(t, replica, 1)
	got := map[string]topology.Addr{}
	for _, src := range look(t, replica).Sources {
		if src.IO != topology.ThreadNo && src.SQL == topology.ThreadYes {
			got[src.Channel] = src.Addr
		}
	}
	if len(got) != 2 || got[""] != addr(next) || got["billing"] != outside {
		t.Errorf("running channels: %v", got)
	}
}

func TestAnEventOfARoleKeepsItsDefiner(t *testing.T) {
	only(t, lab.MariaDB, "only there can a role be a definer")
	top := startReplication(t, lab.Spec{Servers: 1})
	p := top.Primary()
	must(t, p.Exec(testContext(t), "CREATE ROLE cleaner",
		"CREATE DEFINER=cleaner EVENT lab.runs ON SCHEDULE EVERY 1 HOUR DO DELETE FROM lab.writes", "SET GLOBAL read_only=1"))
	twice(t, servers(t, testConfig()), model.Step{Kind: model.DisableEvents, Target: addr(p)})
	row, err := p.Row(testContext(t), "SELECT DEFINER AS d, STATUS AS s FROM information_schema.EVENTS")
	if err != nil || row["d"] != "cleaner@" || row["s"] == "ENABLED" {
		t.Errorf("%v, %v", row, err)
	}
}

func TestALockOnTheHeartbeatTableIsNoStall(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 1})
	p, s := top.Primary(), servers(t, testConfig())
	_, err := s.WriteHeartbeat(testContext(t), addr(p), "main", 1, 0)
	must(t, err)
	reader, err := p.DB().Conn(testContext(t))
	must(t, err)
	defer reader.Close()
	run := func(statements ...string) {
		for _, text := range statements {
			_, err := reader.ExecContext(testContext(t), text)
			must(t, err)
		}
	}
	run("BEGIN", "SELECT * FROM remora.heartbeat LOCK IN SHARE MODE")
	ctx, cancel := context.WithTimeout(testContext(t), actLimit.D()) // InnoDB itself gives up after 50 s
	defer cancel()
	if _, err := s.WriteHeartbeat(ctx, addr(p), "main", 1, 0); err == nil || errors.Is(err, ErrCannotCommit) ||
		ctx.Err() != nil {
		t.Errorf("with locked rows: %v", err)
	}
	run("COMMIT", "LOCK TABLES remora.heartbeat READ")
	done := make(chan error, 1)
	go func() { _, err := s.WriteHeartbeat(testContext(t), addr(p), "main", 1, 0); done <- err }()
	eventually(t, "the heartbeat to wait", func() (bool, string) {
		row, err := p.Row(testContext(t), "SELECT COUNT(*) AS n FROM information_schema.PROCESSLIST"+
			" WHERE INFO LIKE '/* remora heartbeat%' AND STATE LIKE 'Waiting%'")
		return row["n"] == "1", fmt.Sprint(err)
	})
	if found, err := s.ExplainStall(testContext(t), addr(p), time.Second); err != nil || found.IsWaiting {
		t.Errorf("with a locked table: %+v, %v", found, err)
	}
	run("UNLOCK TABLES")
	<-done
}

func TestWritesThatWaitForALockedTableAreReported(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 1})
	p, s := top.Primary(), servers(t, testConfig())
	dump, err := p.DB().Conn(testContext(t))
	must(t, err)
	defer dump.Close()
	_, err = dump.ExecContext(testContext(t), "LOCK TABLES lab.writes READ")
	must(t, err)
	if why := s.Test(testContext(t), addr(p), false).Write; why != "" {
		t.Errorf("while nobody writes: %s", why)
	}
	done := make(chan error)
	go func() { done <- p.Exec(testContext(t), "INSERT INTO lab.writes VALUES (1, 1)") }()
	must(t, lab.Eventually(testContext(t), "the report", 200*time.Millisecond, func() (bool, string) {
		return s.Test(testContext(t), addr(p), false).Write != "", "none"
	}))
	_, err = dump.ExecContext(testContext(t), "UNLOCK TABLES")
	must(t, errors.Join(err, <-done))
}

// The test write is not logged, so a full disk of the binary log stops only the commits of clients.
func TestCommitsOfClientsThatHangAreRecognised(t *testing.T) {
	for _, tc := range []struct {
		state, seconds string
		want           bool
	}{
		{"Commit", "3", true}, {"Query end", "40", true}, {"waiting for handler commit", "5", true},
		{"Waiting for someone to free space", "60", true},
		{"Commit", "2", false}, {"Sending data", "600", false}, {"Waiting for commit lock", "9", false},
	} {
		for _, command := range []string{"Query", "Execute"} {
			if got := isStuckInCommit(sqltext.Row{"Command": command, "State": tc.state, "Time": tc.seconds}); got != tc.want {
				t.Errorf("%s in state %q for %s s: %t", command, tc.state, tc.seconds, got)
			}
		}
	}
}

func TestALockIsDescribedWithoutValuesOrGuesses(t *testing.T) {
	s := alone(t, lab.ServerOptions{})
	ctx, sv := testContext(t), servers(t, testConfig())
	holder, err := s.DB().Conn(ctx)
	must(t, err)
	defer holder.Close()
	var id uint64
	_, err = holder.ExecContext(ctx, "BEGIN")
	must(t, errors.Join(err, holder.QueryRowContext(ctx,
		"SELECT CONNECTION_ID() + COUNT(*) * 0 FROM lab.writes").Scan(&id)))
	done := make(chan error, 2)
	go func() { done <- s.Exec(ctx, "ALTER TABLE lab.writes COMMENT='secret'") }()
	eventually(t, "the ALTER to wait", func() (bool, string) {
		row, err := s.Row(ctx, "SELECT COUNT(*) AS n FROM information_schema.PROCESSLIST WHERE STATE LIKE '%metadata lock'")
		return row["n"] == "1", fmt.Sprint(err)
	})
	go func() { done <- s.Exec(ctx, "INSERT INTO lab.writes VALUES (4711, 1)") }()
	eventually(t, "the lock to be described", func() (bool, string) {
		b, err := sv.Inspect(ctx, addr(s), false)
		text := b.DescribeLock("") + b.Busiest
		isTrue := b.Holder == nil || b.Holder.ID == id // only performance_schema names it
		hasValues := strings.Contains(text, "secret") || strings.Contains(text, "4711,")
		return b.Table == "lab.writes" && isTrue && b.SchemaChange != nil && !hasValues, fmt.Sprint(text, err)
	})
	_, err = holder.ExecContext(ctx, "ROLLBACK")
	must(t, errors.Join(err, <-done, <-done))
}

func TestASequenceBehindItsColumnIsFound(t *testing.T) {
	only(t, lab.MariaDB, "MySQL has no sequences")
	s := alone(t, lab.ServerOptions{})
	ctx, sv := testContext(t), servers(t, testConfig())
	must(t, s.Exec(ctx, "CREATE SEQUENCE lab.ids", "CREATE TABLE lab.t (id INT PRIMARY KEY DEFAULT NEXTVAL(lab.ids))"))
	for want, row := range []string{"()", "(5000)"} {
		must(t, s.Exec(ctx, "INSERT INTO lab.t VALUES "+row))
		if got := sv.Examine(ctx, addr(s)).LaggingSequences; len(got) != want {
			t.Errorf("after the row %s: %q", row, got)
		}
	}
}

func TestTheFirstHeartbeatIsKept(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 1})
	p, s := top.Primary(), servers(t, testConfig())
	_, err := s.WriteHeartbeat(testContext(t), addr(p), "main", 1, 0)
	must(t, err)
	unlogged(t, p, "INSERT INTO remora.heartbeat VALUES ('main', 1, 2, NOW()), ('main', 1, 659, NOW())")
	_, err = s.WriteHeartbeat(testContext(t), addr(p), "main", 1, 659)
	must(t, err)
	found := s.Inventory(testContext(t), addr(p), nil)
	if rows := found.Inventory.Heartbeats["main"]; len(rows) != 3 || rows[0].Sequence != 1 || rows[1].Sequence != 659 {
		t.Errorf("the rows are %v (%s), want 1, 659 and 660", rows, found.Error)
	}
	if rows, err := s.ReadHeartbeats(testContext(t), addr(p), "main", 660); err != nil || rows.Gaps != 0 {
		t.Errorf("%+v, %v", rows, err)
	}
}

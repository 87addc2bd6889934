package mysql

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/accounts"
	"github.com/remora-ha/remora/mysql/sqltext"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

// sessionOf opens a session of a user.
func sessionOf(t *testing.T, s *lab.Server, u lab.User) *sql.Conn {
	t.Helper()
	db, err := sql.Open("mysql", s.DSN(u))
	must(t, err)
	t.Cleanup(func() { _ = db.Close() })
	conn, err := db.Conn(testContext(t))
	must(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func do(t *testing.T, c *sql.Conn, statement string) {
	t.Helper()
	_, err := c.ExecContext(testContext(t), statement)
	must(t, err)
}

func TestSetReadOnlyEndsApplicationSessionsAndNoOthers(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 2})
	leastPrivileges(t, top)
	primary := top.Servers[0]
	cfg := testConfig()
	cfg.KeepSessionsOf = []string{lab.MonitorUser.Name}
	idle, busy, monitor := sessionOf(t, primary, lab.AppUser), sessionOf(t, primary, lab.AppUser),
		sessionOf(t, primary, lab.MonitorUser)
	p, broke := prober(t, addr(primary), cfg)
	probeWithin(t, p, testLimit)
	do(t, busy, "START TRANSACTION")
	do(t, busy, "INSERT INTO lab.writes VALUES (1, 1)")

	twice(t, servers(t, cfg), model.Step{Kind: model.SetReadOnly, Target: addr(primary)})

	for name, c := range map[string]*sql.Conn{"idle": idle, "in a transaction": busy} {
		if _, err := c.ExecContext(testContext(t), "COMMIT"); err == nil {
			t.Errorf("the session that was %s lives", name)
		}
	}
	if _, err := monitor.ExecContext(testContext(t), "SELECT 1"); err != nil {
		t.Errorf("the monitor's session: %v", err)
	}
	if len(broke) > 0 {
		t.Error("our own session was ended")
	}
	if st := look(t, primary); len(st.Replicas) != 1 || st.Writable() {
		t.Errorf("replicas %v, writable %t", st.Replicas, st.Writable())
	}
}

// Sessions are ended in batches. One that has already gone must not save the rest of its batch.
func TestManySessionsAreEndedInFewRoundTrips(t *testing.T) {
	primary := startReplication(t, lab.Spec{Servers: 1}).Primary()
	const open = killsAtOnce + 10
	for range open {
		do(t, sessionOf(t, primary, lab.AppUser), "SELECT 1")
	}
	s, trips := servers(t, testConfig()), 0
	s.Confirm = func(context.Context) error { trips++; return nil }
	must(t, s.as(testContext(t), "test", addr(primary), func(ctx context.Context, a *actor) error {
		application := func() []process {
			list, err := a.sessions(ctx)
			must(t, err)
			return slices.DeleteFunc(list, func(p process) bool { return p.user != lab.AppUser.Name })
		}
		list, gone := application(), process{id: 1 << 30}
		ended, err := a.end(ctx, a.session, slices.Concat([]process{gone}, list[:3], []process{gone}, list[3:]))
		if ended != open || trips != 4 {
			t.Errorf("%d of %d sessions were ended in %d round trips", ended, open, trips)
		}
		eventually(t, "no sessions", func() (bool, string) { return len(application()) == 0, fmt.Sprint(application()) })
		return err
	}))
}

func TestSetReadOnlyEndsLocksAndLongStatements(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 1})
	primary := top.Primary()
	locker, slow := sessionOf(t, primary, lab.AppUser), sessionOf(t, primary, lab.AppUser)
	do(t, locker, "LOCK TABLES lab.writes WRITE")
	ended := make(chan error, 1)
	go func() {
		_, err := slow.ExecContext(context.Background(), "INSERT INTO lab.writes VALUES (2, 2)") // this waits for the lock
		ended <- err
	}()
	start := time.Now()
	must(t, servers(t, testConfig()).Do(testContext(t), model.Step{Kind: model.SetReadOnly, Target: addr(primary)}))
	t.Logf("it took %v", time.Since(start))
	if err := <-ended; err == nil { // the session with the lock was ended first, so the write succeeded before read_only
		if row, err := primary.Row(testContext(t), "SELECT COUNT(*) AS n FROM lab.writes"); err != nil || row["n"] != "1" {
			t.Errorf("the statement that waited was acknowledged, and the server has %v (%v)", row, err)
		}
	}
	suite.Within(t, "the step", time.Since(start), 10*time.Second)
}

// If SetReadOnly fails, its statement must not take effect later, after the rollback.
func TestSetReadOnlyThatFailsLeavesNothingBehind(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 1})
	primary := top.Primary()
	cfg := testConfig()
	cfg.KeepSessionsOf = []string{"root"}
	locker := sessionOf(t, primary, lab.User{Name: "root", Password: lab.RootUser.Password})
	do(t, locker, "LOCK TABLES lab.writes WRITE")
	err := timeOutWhen(t, servers(t, cfg), model.Step{Kind: model.SetReadOnly, Target: addr(primary)},
		func() bool { return waitingForReadOnly(t, primary) })
	if err == nil {
		t.Fatal("it succeeded")
	}
	t.Log(err)
	eventually(t, "the statement to be withdrawn", func() (bool, string) {
		var n int
		err := locker.QueryRowContext(testContext(t),
			"SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO LIKE 'SET GLOBAL %read_only%'").Scan(&n)
		return err == nil && n == 0, ""
	})
	do(t, locker, "UNLOCK TABLES")
	write(t, primary, 4)
	if !look(t, primary).Writable() {
		t.Error("it became read-only after the act had failed")
	}
}

// The step takes the connection that is reserved for administrators. If the server is slow, the
// step wants a second one to end sessions. It must not wait for that after the server has answered.
func TestAServerWithoutAFreeConnectionIsFenced(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 1, Server: lab.ServerOptions{MaxConnections: 10}})
	leastPrivileges(t, top)
	db, err := sql.Open("mysql", top.Primary().DSN(lab.AppUser))
	must(t, err)
	defer db.Close()
	eventually(t, "all connections to be used", func() (bool, string) {
		conn, err := db.Conn(testContext(t))
		if err != nil {
			return strings.Contains(err.Error(), "Too many connections"), err.Error()
		}
		t.Cleanup(func() { _ = conn.Close() })
		return false, "one was free"
	})
	cfg := testConfig()
	cfg.KillAfter = topology.Duration(time.Microsecond) // every answer is slow
	must(t, servers(t, cfg).Do(testContext(t), model.Step{Kind: model.SetReadOnly, Target: addr(top.Primary())}))
	eventually(t, "a free connection and read_only", func() (bool, string) {
		isReadOnly, err := top.Primary().Closed(testContext(t))
		return isReadOnly, fmt.Sprint(err)
	})
}

func TestApplicationSessions(t *testing.T) {
	line := func(id, user, command string) sqltext.Row {
		return sqltext.Row{"Id": id, "User": user, "Host": "h:1", "Command": command, "Time": "3"}
	}
	list := sqltext.Result{
		line("1", "system user", "Slave_IO"), line("2", "system user", "Daemon"), line("3", "event_scheduler", "Daemon"),
		line("4", "repl", "Binlog Dump"), line("5", "other", "Binlog Dump GTID"), line("6", "remora", "Sleep"),
		line("7", "app", "Sleep"), line("8", "app", "Query"), line("9", "app", "Killed"),
		line("10", "unauthenticated user", "Connect"),
		line("11", "monitor", "Query"), line("12", "root", "Execute"), line("13", "other", "Register Slave"),
		line("14", "", "Query"),
	}
	list[6]["State"] = "Waiting for semi-sync ACK from slave" // this session must be ended last
	var ids []uint64
	for _, p := range applicationSessions(list, []string{"remora", "", "monitor"}) {
		ids = append(ids, p.id)
	}
	if diff := cmp.Diff([]uint64{8, 12, 7}, ids); diff != "" {
		t.Error(diff)
	}
}

func TestEventsThatAReplicaHasDisabled(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 2})
	must(t, top.Servers[0].Exec(testContext(t),
		"CREATE USER owner@`%`", "GRANT ALL ON lab.* TO owner@`%`",
		"CREATE DEFINER=owner@`%` EVENT lab.`a``b` ON SCHEDULE EVERY 1 HOUR DO DELETE FROM lab.writes WHERE writer=99",
		"CREATE DEFINER=owner@`%` EVENT lab.off ON SCHEDULE EVERY 1 HOUR DISABLE DO DELETE FROM lab.writes WHERE writer=99"))
	eventually(t, "the events", func() (bool, string) {
		row, err := top.Servers[1].Row(testContext(t),
			"SELECT COUNT(*) AS n FROM information_schema.EVENTS WHERE STATUS LIKE '%SIDE%DISABLED'")
		return err == nil && row["n"] == "2", row["n"]
	})
	takes := accounts.MariaDBEvents
	if top.Servers[1].Flavor() == lab.MySQL {
		if takes = accounts.MySQLEvents; !isOf(t, top.Servers[1], 80200) {
			takes = accounts.MySQLEventsBefore82
		}
	}
	unlogged(t, top.Servers[1], "GRANT "+strings.Join(takes, ", ")+" ON *.* TO remora@`%`")
	cfg := testConfig()
	state := func() string {
		row, err := top.Servers[1].Row(testContext(t),
			"SELECT GROUP_CONCAT(EVENT_NAME, ' ', STATUS, ' ', DEFINER ORDER BY EVENT_NAME) AS s FROM information_schema.EVENTS")
		must(t, err)
		return row["s"]
	}
	twice(t, servers(t, cfg), model.Step{Kind: model.Promote, Target: addr(top.Servers[1])})
	if s := state(); strings.Contains(s, "ENABLED") {
		t.Errorf("not asked for, and yet: %s", s)
	}
	before := look(t, top.Servers[1]).Executed
	// Events are changed before the server becomes writable.
	closed := func() { must(t, top.Servers[1].Exec(testContext(t), "SET GLOBAL read_only=1")) }
	closed()
	twice(t, servers(t, cfg), model.Step{Kind: model.Promote, Target: addr(top.Servers[1]),
		Events: &topology.Events{Idle: []string{"lab.off"}}})
	if s := state(); !strings.Contains(s, "a`b ENABLED") || strings.Contains(s, "off ENABLED") {
		t.Errorf("one ran on the old primary and one did not: %s", s)
	}
	cfg.EnableEvents = true
	closed()
	twice(t, servers(t, cfg), model.Step{Kind: model.Promote, Target: addr(top.Servers[1])})
	if s := state(); s != "a`b ENABLED owner@%,off ENABLED owner@%" {
		t.Errorf("%s", s)
	}
	if after := look(t, top.Servers[1]).Executed; !after.Equal(before) {
		t.Errorf("enabling events was logged: %s, then %s", before, after)
	}
}

// After a restart, an old primary can be read-only and still run events. They must be disabled too.
func TestEventsOfAReadOnlyServerAreDisabled(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 1})
	p, s := top.Primary(), servers(t, testConfig())
	must(t, p.Exec(testContext(t), "CREATE EVENT lab.runs ON SCHEDULE EVERY 1 HOUR DO DELETE FROM lab.writes"+
		" WHERE writer=99", "SET GLOBAL read_only=1"))
	if st := look(t, p); st.Events == nil || !st.Events.Enabled {
		t.Errorf("before: %+v", st.Events)
	}
	twice(t, s, model.Step{Kind: model.DisableEvents, Target: addr(p)})
	if st := look(t, p); st.Events == nil || st.Events.Enabled {
		t.Errorf("after: %+v", st.Events)
	}
}

// If an application could replace an event just before Remora alters it, the new event would run as
// the old definer.
func TestEventsChangeOnlyWhileTheServerIsReadOnly(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 1})
	p, s := top.Primary(), servers(t, testConfig())
	must(t, p.Exec(testContext(t), "CREATE EVENT lab.runs ON SCHEDULE EVERY 1 HOUR DO DELETE FROM lab.writes"+
		" WHERE writer=99",
		"SET GLOBAL log_output='TABLE'", "SET GLOBAL general_log=1"))
	must(t, s.Do(testContext(t), model.Step{Kind: model.SetReadOnly, Target: addr(p)}))
	must(t, s.Do(testContext(t), model.Step{Kind: model.SetWritable, Target: addr(p), Events: &topology.Events{}}))
	row, err := p.Row(testContext(t), "SELECT GROUP_CONCAT(IF(argument LIKE 'ALTER%', 'event', 'read_only')"+
		" ORDER BY event_time) AS s"+
		" FROM mysql.general_log WHERE argument LIKE 'ALTER%EVENT%' OR argument NOT LIKE 'SELECT GROUP%' AND"+
		" (argument LIKE '%SET GLOBAL read_only%' OR argument LIKE '%SET GLOBAL super_read_only=1%')")
	must(t, err)
	if got := row["s"]; !strings.HasPrefix(got, "read_only,event") || !strings.HasSuffix(got, "event,read_only") {
		t.Errorf("the server was closed and opened in this order: %s", got)
	}
}

func TestEventsEndWhenAPrimaryBecomesReadOnly(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 1})
	p := top.Primary()
	must(t, p.Exec(testContext(t),
		"CREATE EVENT lab.runs ON SCHEDULE EVERY 1 HOUR DO DELETE FROM lab.writes WHERE writer=99",
		"CREATE EVENT lab.off ON SCHEDULE EVERY 1 HOUR DISABLE DO DELETE FROM lab.writes WHERE writer=99"))
	off := since82(t, p, "DISABLE ON SLAVE", "DISABLE ON REPLICA")
	must(t, p.Exec(testContext(t), "CREATE EVENT lab.slave ON SCHEDULE EVERY 1 HOUR "+off+" DO DELETE FROM lab.writes"+
		" WHERE writer=99"))
	if st := look(t, p); st.Events == nil || !slices.Equal(st.Events.Idle, []string{"lab.off", "lab.slave"}) {
		t.Errorf("idle events of an open server: %+v", st.Events)
	}
	must(t, p.Exec(testContext(t), "DROP EVENT lab.slave"))
	state := func() string {
		row, err := p.Row(testContext(t), "SELECT GROUP_CONCAT(EVENT_NAME, ' ', STATUS ORDER BY EVENT_NAME) AS s"+
			" FROM information_schema.EVENTS")
		must(t, err)
		return row["s"]
	}
	s := servers(t, testConfig())
	before := look(t, p)
	twice(t, s, model.Step{Kind: model.SetReadOnly, Target: addr(p)})
	closed := look(t, p)
	if now := state(); strings.Contains(now, "ENABLED") || !closed.Executed.Equal(before.Executed) {
		t.Errorf("closed: %s; it had %s and has %s", now, before.Executed, closed.Executed)
	}
	for _, st := range []*topology.State{before, closed} { // the new primary needs the same list in both cases
		if st.Events == nil || !slices.Equal(st.Events.Idle, []string{"lab.off"}) {
			t.Errorf("idle events: %+v", st.Events)
		}
	}
	twice(t, s, model.Step{Kind: model.SetWritable, Target: addr(p), Events: &topology.Events{}})
	if now := state(); now != "off DISABLED,runs ENABLED" {
		t.Errorf("opened again: %s", now)
	}
}

func TestTheAgeOfAStatementHasTwoBounds(t *testing.T) {
	for _, tt := range []struct {
		line             sqltext.Row
		age, least, most time.Duration
	}{
		{sqltext.Row{"Command": "Query", "Since": "40"}, 0, 40 * time.Millisecond, 41 * time.Millisecond},
		{sqltext.Row{"Command": "Query"}, 0, 0, time.Second},
		{sqltext.Row{"Command": "Query"}, 3 * time.Second, 2 * time.Second, 4 * time.Second},
		{sqltext.Row{"Command": "Sleep"}, 0, time.Hour, time.Hour},
	} {
		if least, most := elapsed(tt.line, tt.age); least != tt.least || most != tt.most {
			t.Errorf("%v at %s: from %s to %s", tt.line, tt.age, least, most)
		}
	}
}

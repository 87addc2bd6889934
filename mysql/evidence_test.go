package mysql

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/mysql/sqltext"
	"github.com/remora-ha/remora/test/lab"
)

var careful = model.Limits{NeedsEvidence: true, KeepsClients: true}

// inBackground runs a statement, and returns when the server executes it.
func inBackground(t *testing.T, s *lab.Server, statement string) <-chan error {
	c, ended := sessionOf(t, s, lab.AppUser), make(chan error, 1)
	go func() {
		_, err := c.ExecContext(context.Background(), statement)
		ended <- err
	}()
	eventually(t, "the statement to run", func() (bool, string) {
		row, err := s.Row(testContext(t), "SELECT COUNT(*) AS n FROM information_schema.PROCESSLIST WHERE STATE = 'User "+
			"sleep'"+
			" AND INFO = "+sqltext.Quote(statement))
		return row["n"] == "1", fmt.Sprint(err)
	})
	return ended
}

func TestAPlannedReadOnlyEndsOnlyWhatBlocksItAndCanBeUndone(t *testing.T) {
	s := startReplication(t, lab.Spec{Servers: 1}).Primary()
	must(t, s.Exec(testContext(t), "CREATE TABLE lab.plain (id INT) ENGINE=MyISAM", "CREATE TABLE lab.three (id INT)",
		"INSERT INTO lab.three VALUES (1), (2), (3)"))
	step := model.Step{
		Kind: model.SetReadOnly, Target: addr(s), GracePeriod: topology.Duration(time.Millisecond),
		Execution: model.Execution{Limits: careful},
	}
	idle, reading, writing := sessionOf(t, s, lab.AppUser), sessionOf(t, s, lab.AppUser), sessionOf(t, s, lab.AppUser)
	attached, host := sessionOf(t, s, lab.AppUser), ""
	must(t, attached.QueryRowContext(testContext(t),
		"SELECT HOST FROM information_schema.PROCESSLIST WHERE ID = CONNECTION_ID()").Scan(&host))
	step.Limits.Attached = []topology.Connection{{User: lab.AppUser.Name, Host: topology.Addr(host).Host(),
		Port: topology.Addr(host).Port()}}
	do(t, reading, "START TRANSACTION WITH CONSISTENT SNAPSHOT")
	do(t, writing, "START TRANSACTION")
	do(t, writing, "INSERT INTO lab.writes VALUES (1, 1)")
	report := inBackground(t, s, "SELECT SLEEP(2)")
	slow := inBackground(t, s, "/* batch */ INSERT INTO lab.writes SELECT id + 10, SLEEP(3600) FROM lab.three")
	must(t, servers(t, testConfig()).Do(testContext(t), step))
	for name, c := range map[string]*sql.Conn{"idle": idle, "reading": reading, "writing": writing, "attached": attached} {
		if _, err := c.ExecContext(testContext(t), "SELECT 1"); (err != nil) != (c == writing || c == attached) {
			t.Errorf("the %s session: %v", name, err)
		}
	}
	if err, slowErr := <-report, <-slow; err != nil || slowErr == nil {
		t.Errorf("the report: %v; the slow write: %v", err, slowErr)
	}

	must(t, s.Exec(testContext(t), "SET GLOBAL read_only=0"))
	plain := inBackground(t, s, "INSERT INTO lab.plain SELECT SLEEP(0.4) FROM lab.three")
	must(t, servers(t, testConfig()).Do(testContext(t), step))
	if err := <-plain; err != nil {
		t.Errorf("a write that cannot be undone was interrupted: %v", err)
	}
}

func TestASlowTestWriteEndsNoSession(t *testing.T) {
	s := startReplication(t, lab.Spec{Servers: 1}).Primary()
	idle := sessionOf(t, s, lab.AppUser)
	must(t, servers(t, testConfig()).as(testContext(t), "test", addr(s), func(ctx context.Context, a *actor) error {
		_, err := a.commitRow(ctx, "DO SLEEP(0.4)")
		return err
	}))
	do(t, idle, "SELECT 1")
}

func TestASwitchoverEndsOnlyTheKnownHolderOfALock(t *testing.T) {
	s := startReplication(t, lab.Spec{Servers: 2}).Servers[1]
	idle, backup := sessionOf(t, s, lab.AppUser), sessionOf(t, s, lab.RootUser)
	do(t, backup, "FLUSH LOCAL TABLES WITH READ LOCK")
	err := servers(t, testConfig()).Do(testContext(t), model.Step{
		Kind: model.Promote, Target: addr(s),
		Execution: model.Execution{Limits: careful},
	})
	_, backupErr := backup.ExecContext(testContext(t), "SELECT 1")
	if isKnown := s.Flavor() == lab.MySQL; (err == nil) != isKnown || (backupErr != nil) != isKnown {
		t.Errorf("the promotion: %v; the backup: %v", err, backupErr)
	}
	do(t, idle, "SELECT 1")
}

func TestARepointKeepsAStoppedApplierAndSetsADelay(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 3})
	s, acts := top.Servers[2], servers(t, testConfig())
	must(t, s.Exec(testContext(t), "STOP REPLICA", in(s, "START REPLICA UNTIL master_gtid_pos='0-1-9999'",
		"START REPLICA UNTIL SQL_AFTER_GTIDS='aaaaaaaa-0000-0000-0000-000000000000:1'")))
	if !look(t, s).Source().HasUntil {
		t.Error("the reading has no UNTIL condition")
	}
	step := model.Step{
		Kind: model.Repoint, Target: addr(s), Source: addr(top.Servers[1]),
		Execution: model.Execution{Limits: model.Limits{KeepsApplier: true}},
	}
	twice(t, acts, step)
	must(t, acts.Do(testContext(t), model.Step{
		Kind: model.StopReceiving, Target: step.Target, Source: step.Source,
		Execution: model.Execution{Limits: step.Limits},
	}))
	if src := look(t, s).Source(); src.Addr != step.Source || src.SQL != topology.ThreadNo {
		t.Errorf("%+v", src)
	}
	step.Limits, step.Delay = model.Limits{}, topology.Duration(time.Hour)
	twice(t, acts, step)
	if src := look(t, s).Source(); src.Delay != step.Delay || src.SQL != topology.ThreadYes || src.HasUntil {
		t.Errorf("%+v", src)
	}
}

func TestARepointKeepsAStoppedReceiver(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 3})
	s, acts := top.Servers[2], servers(t, testConfig())
	for n, stop := range []string{"STOP REPLICA IO_THREAD", "STOP REPLICA"} {
		must(t, s.Exec(testContext(t), stop))
		step := model.Step{
			Kind: model.Repoint, Target: addr(s), Source: addr(top.Servers[1-n]),
			Execution: model.Execution{Limits: model.Limits{KeepsReceiver: true, KeepsApplier: n == 1}},
		}
		twice(t, acts, step)
		if src := look(t, s).Source(); src.Addr != step.Source || src.IO != topology.ThreadNo ||
			(src.SQL == topology.ThreadNo) != step.Limits.KeepsApplier {
			t.Errorf("after %s: %+v", stop, src)
		}
	}
}

func TestAReceiverWithoutAStoredAccountConnectsAgain(t *testing.T) {
	only(t, lab.MySQL, "only MySQL accepts an account in START REPLICA")
	s := startReplication(t, lab.Spec{Servers: 2, Server: lab.ServerOptions{SemiSync: true}}).Servers[1]
	must(t, s.Exec(testContext(t), "STOP REPLICA", "CHANGE REPLICATION SOURCE TO SOURCE_USER='', SOURCE_PASSWORD=''",
		fmt.Sprintf("START REPLICA USER='%s' PASSWORD='%s'", lab.ReplUser.Name, lab.ReplUser.Password)))
	eventually(t, "the receiver", func() (bool, string) { return look(t, s).Source().IO == topology.ThreadYes, "" })
	step := model.Step{Kind: model.SetSemiSync, Target: addr(s), SemiSync: &model.SemiSyncPlan{}}
	without := testConfig()
	without.ReplicationUser = ""
	if err := servers(t, without).Do(testContext(t), step); err == nil || look(t, s).Source().IO != topology.ThreadYes {
		t.Fatalf("without an account: %v, %+v", err, look(t, s).Source())
	}
	must(t, servers(t, testConfig()).Do(testContext(t), step))
	if !servers(t, testConfig()).Examine(testContext(t), addr(s)).Channels[0].IsUnstored {
		t.Error("the account is stored now")
	}
}

func TestAPreflightFindsWhatOldSessionsDoNotNotice(t *testing.T) {
	s := startReplication(t, lab.Spec{Servers: 1}).Primary()
	must(t, s.Exec(testContext(t), "REVOKE RELOAD ON *.* FROM remora@'%'", "ALTER USER repl@'%' PASSWORD EXPIRE "+
		"INTERVAL 3 DAY",
		"REVOKE REPLICATION SLAVE ON *.* FROM repl@'%'"))
	found := servers(t, testConfig()).Test(testContext(t), addr(s), true)
	if text := fmt.Sprint(found.Preflight, found.Replication); !strings.Contains(text, "lacks RELOAD") ||
		!strings.Contains(text, "the password of repl") || !strings.Contains(text, "REPLICATION SLAVE") {
		t.Errorf("%+v", found)
	}
	must(t, s.Exec(testContext(t), "ALTER USER repl@'%' ACCOUNT LOCK", "GRANT INSERT ON other.* TO app@'%'"))
	later := servers(t, testConfig()).Test(testContext(t), addr(s), true)
	if before, after := found.Preflight.Rights, later.Preflight.Rights; !strings.Contains(later.Replication, "locked") ||
		before["app"] == after["app"] || before["remora"] != after["remora"] {
		t.Errorf("%+v", later)
	}
	must(t, s.Exec(testContext(t), "ALTER USER repl@'%' ACCOUNT UNLOCK"))
	verifying := testConfig()
	verifying.TLS.Mode = session.TLSVerify
	if found := servers(t, verifying).Test(testContext(t), addr(s), true); found.Failure == "" {
		t.Errorf("a failed handshake is not reported: %+v", found)
	}

	must(t, s.Exec(testContext(t), in(s, "SET GLOBAL max_password_errors=2",
		"ALTER USER repl@'%' FAILED_LOGIN_ATTEMPTS 2 PASSWORD_LOCK_TIME 1"), "GRANT REPLICATION SLAVE ON *.* TO repl@'%'"))
	wrong := testConfig()
	wrong.ReplicationPassword = "wrong"
	acts := servers(t, wrong)
	for range 4 {
		acts.Test(testContext(t), addr(s), true)
	}
	if found := servers(t, testConfig()).Test(testContext(t), addr(s), true); found.Replication+found.Untested != "" {
		t.Errorf("the preflights have locked the account: %+v", found)
	}
}

// Events are read only once a minute, and a replica cannot tell a disabled one from the others.
func TestAnEventThatWasChangedAfterTheLastReadingStaysDisabled(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 2})
	old, next := top.Servers[0], top.Servers[1]
	must(t, old.Exec(testContext(t), "SET timestamp=UNIX_TIMESTAMP()-60",
		"CREATE EVENT lab.kept ON SCHEDULE EVERY 1 DAY DO DO 1", "CREATE EVENT lab.ended ON SCHEDULE EVERY 1 DAY DO DO 1",
		"SET timestamp=DEFAULT"))
	events := look(t, old).Events
	must(t, old.Exec(testContext(t), "ALTER EVENT lab.ended DISABLE"))
	must(t, top.CaughtUp(testContext(t)))
	must(t, servers(t, testConfig()).Do(testContext(t), model.Step{Kind: model.Promote, Target: addr(next),
		Events: events}))
	row, err := next.Row(testContext(t), "SELECT GROUP_CONCAT(EVENT_NAME) AS names FROM information_schema.EVENTS"+
		" WHERE STATUS = 'ENABLED'")
	if err != nil || row["names"] != "kept" {
		t.Errorf("the enabled events are %v (%v)", row, err)
	}
}

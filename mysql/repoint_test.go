package mysql

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/test/lab"
)

func TestRepointKeepsTheOptionsOfAReplica(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 3, Delayed: map[int]int{2: 7}})
	leastPrivileges(t, top)
	replica := top.Servers[2]
	must(t, replica.StopReplication(testContext(t)))
	want := map[string]string{"SQL_Delay": "7", "Replicate_Ignore_Table": "lab.none", "Connect_Retry": "3"}
	if replica.Flavor() == lab.MySQL {
		must(t, replica.Exec(testContext(t), "CHANGE REPLICATION SOURCE TO SOURCE_SSL_CA='/etc/ssl/ca.pem',"+
			" SOURCE_RETRY_COUNT=10, SOURCE_CONNECT_RETRY=60",
			"CHANGE REPLICATION FILTER REPLICATE_IGNORE_TABLE=(lab.none)"))
		for name, v := range map[string]string{"Source_User": lab.ReplUser.Name, "Source_SSL_CA_File": "/etc/ssl/ca.pem",
			"Source_SSL_Allowed": "No",
			"Auto_Position":      "1", "Source_Retry_Count": "86400", "Get_Source_public_key": "1"} {
			want[name] = v
		}
	} else {
		must(t, replica.Exec(testContext(t), "CHANGE MASTER TO MASTER_SSL_CA='/etc/ssl/ca.pem',"+
			" MASTER_SSL_VERIFY_SERVER_CERT=0",
			"SET GLOBAL replicate_ignore_table='lab.none'"))
		for name, v := range map[string]string{"Master_User": lab.ReplUser.Name, "Master_SSL_CA_File": "/etc/ssl/ca.pem",
			"Using_Gtid": "Slave_Pos"} {
			want[name] = v
		}
	}
	must(t, replica.StartReplication(testContext(t)))
	cfg := testConfig()
	cfg.ReplicationUser, cfg.ReplicationPassword = "", ""
	cfg.HeartbeatPeriod = topology.Duration(1500 * time.Millisecond)
	cfg.ConnectRetry = topology.Duration(2500 * time.Millisecond)
	twice(t, servers(t, cfg), model.Step{Kind: model.Repoint, Target: addr(replica), Source: addr(top.Servers[1])})
	row, err := replica.Row(testContext(t), in(replica, "SHOW ALL SLAVES STATUS", "SHOW REPLICA STATUS"))
	must(t, err)
	for name, want := range want {
		if row[name] != want {
			t.Errorf("%s is %q, want %q", name, row[name], want)
		}
	}
	src := look(t, replica).Source()
	if src.Filters != "ignore_table=lab.none" || src.Delay.D() != 7*time.Second ||
		src.HeartbeatPeriod.D() != 1500*time.Millisecond {
		t.Errorf("the source is read as %+v", src)
	}
}

func TestAReplicaThatWasNeverStartedIsRecognised(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 2})
	replica := top.Servers[1]
	untried := func(want bool, after string) {
		t.Helper()
		if src := look(t, replica).Source(); src == nil || src.NeverConnected != want {
			t.Errorf("after %s: untried is not %v: %+v", after, want, src)
		}
	}
	untried(false, "its start")
	must(t, replica.StopReplication(testContext(t)))
	untried(false, "a stop")
	must(t, replica.Kill())
	must(t, replica.Start(testContext(t)))
	untried(false, "a restart")
	must(t, replica.Exec(testContext(t), in(replica, "CHANGE MASTER TO MASTER_HOST='127.0.0.1'",
		"CHANGE REPLICATION SOURCE TO SOURCE_HOST='127.0.0.1'")))
	untried(true, "a change of the source")
	step := model.Step{Kind: model.Repoint, Target: addr(replica), Source: addr(top.Primary())}
	must(t, servers(t, testConfig()).Do(testContext(t), step))
	untried(false, "a repoint")
}

func TestAnOldPrimaryNeedsAnAccount(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 2})
	cfg := testConfig()
	cfg.ReplicationUser = ""
	step := model.Step{Kind: model.Repoint, Target: addr(top.Servers[0]), Source: addr(top.Servers[1])}
	if err := servers(t, cfg).Do(testContext(t), step); err == nil || !strings.Contains(err.Error(),
		"no replication user is configured") {
		t.Errorf("%v", err)
	}
}

func TestRepointNamesTheErrorOfTheIOThread(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 3})
	replica, source := top.Servers[1], top.Servers[2]
	step := model.Step{Kind: model.Repoint, Target: addr(replica), Source: addr(source), Wait: actLimit}

	cfg := testConfig()
	cfg.ReplicationPassword = "it's \\ wrong-secret"
	cfg.MinTimeout = awaitedLimit
	err := servers(t, cfg).Do(testContext(t), step)
	if err == nil || !strings.Contains(err.Error(), "error 1045") || strings.Contains(err.Error(), "secret") {
		t.Errorf("with a wrong password: %v", err)
	}
	// With the correct password, a repoint to the same source works.
	twice(t, servers(t, testConfig()), step)

	// A transaction that the source does not have. MySQL only refuses it if it has the UUID of the
	// source.
	if replica.Flavor() == lab.MySQL {
		must(t, replica.StopReplication(testContext(t)))
		whileOpen(t, replica, "SET SESSION gtid_next='"+look(t, top.Servers[0]).ServerUUID+":999'",
			"INSERT INTO lab.writes VALUES (9, 9)", "SET SESSION gtid_next='AUTOMATIC'")
	} else {
		must(t, replica.Exec(testContext(t), "INSERT INTO lab.writes VALUES (9, 9)"))
		must(t, replica.StopReplication(testContext(t)))
		must(t, replica.Exec(testContext(t), "SET GLOBAL gtid_slave_pos=@@gtid_binlog_pos"))
	}
	step.Source = addr(top.Servers[0])
	err = servers(t, testConfig()).Do(testContext(t), step)
	if err == nil || !strings.Contains(err.Error(), "error 1236") {
		t.Errorf("with an errant transaction: %v", err)
	}
	t.Log(err)
}

func TestAnOldPrimaryFollowsTheNewOne(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 2})
	leastPrivileges(t, top)
	s := servers(t, testConfig())
	old, next := top.Servers[0], top.Servers[1]
	write(t, old, 1)
	must(t, s.Do(testContext(t), model.Step{Kind: model.CatchUp, Target: addr(next), Until: look(t, old).Executed}))
	must(t, old.Kill())
	must(t, s.Do(testContext(t), model.Step{Kind: model.ApplyRelayLog, Target: addr(next)}))
	must(t, s.Do(testContext(t), model.Step{Kind: model.Promote, Target: addr(next)}))
	write(t, next, 2)
	must(t, old.Start(testContext(t)))
	if !covers(look(t, next), look(t, old)) {
		t.Fatal("the old primary has more than the new one")
	}
	twice(t, s, model.Step{Kind: model.Repoint, Target: addr(old), Source: addr(next)})
	hasWritten(t, old, 2)
}

// stops contains the ways to stop replication.
var stops = map[string]func(*lab.Server, context.Context) error{
	"both threads": (*lab.Server).StopReplication, "the receiver": (*lab.Server).StopReceiver,
	"the applier": (*lab.Server).StopApplier,
}

func TestARepointContinuesAStoppedReplica(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 2})
	leastPrivileges(t, top)
	s := servers(t, testConfig())
	step := model.Step{Kind: model.Repoint, Target: addr(top.Servers[1]), Source: addr(top.Servers[0])}
	for what, change := range stops {
		must(t, change(top.Servers[1], testContext(t)))
		twice(t, s, step)
		if st := look(t, top.Servers[1]); st.Writable() || st.Source().IO != topology.ThreadYes ||
			st.Source().SQL != topology.ThreadYes {
			t.Errorf("after a stop of %s: %+v", what, st)
		}
	}
	must(t, top.Servers[1].SetWritable(testContext(t), true))
	twice(t, s, step)
	if st := look(t, top.Servers[1]); st.Writable() {
		t.Error("a replica that accepted writes still does")
	}
	step.SemiSync = &model.SemiSyncPlan{Replica: true}
	must(t, top.Servers[0].SetSemiSync(testContext(t), true))
	twice(t, s, step)
	if st := look(t, top.Servers[1]); !st.SemiSync.ReplicaActive {
		t.Errorf("semi-sync is not active: %+v", st.SemiSync)
	}
}

func TestStoppedReplicationIsStarted(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 2})
	leastPrivileges(t, top)
	s := servers(t, testConfig())
	replica := top.Servers[1]
	step := model.Step{Kind: model.StartReplica, Target: addr(replica), Source: addr(top.Servers[0])}
	for what, stop := range stops {
		must(t, stop(replica, testContext(t)))
		twice(t, s, step)
		if src := look(t, replica).Source(); src.IO != topology.ThreadYes || src.SQL != topology.ThreadYes {
			t.Errorf("after a stop of %s: %+v", what, src)
		}
	}

	// If the same error returns, the result must contain its number. No transaction may be skipped.
	unlogged(t, replica, "INSERT INTO lab.writes VALUES (7, 7)")
	must(t, top.Servers[0].Exec(testContext(t), "INSERT INTO lab.writes VALUES (7, 7)"))
	eventually(t, "the SQL thread to stop", func() (bool, string) {
		src := look(t, replica).Source()
		return src.SQL == topology.ThreadNo && src.SQLErrno == 1062, src.SQLError
	})
	// The error may appear after the thread was seen running.
	eventually(t, "the duplicate key to be reported", func() (bool, string) {
		err := s.Do(testContext(t), step)
		return err != nil && strings.Contains(err.Error(), "1062"), fmt.Sprint(err)
	})

	step.Source = "127.0.0.1:1"
	if err := s.Do(testContext(t), step); err == nil || !strings.Contains(err.Error(),
		"someone else may be repointing it") {
		t.Errorf("with another source: %v", err)
	}
}

func TestDetachRemovesTheSource(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 2})
	leastPrivileges(t, top)
	s := servers(t, testConfig())
	a, b := top.Servers[0], top.Servers[1]
	must(t, s.Do(testContext(t), model.Step{Kind: model.Repoint, Target: addr(a), Source: addr(b)}))
	must(t, a.SetWritable(testContext(t), true))
	twice(t, s, model.Step{Kind: model.Detach, Target: addr(a)})
	if st := look(t, a); st.IsReplica() || !st.Writable() {
		t.Errorf("%+v", st)
	}
	if src := look(t, b).Source(); src == nil || src.IO != topology.ThreadYes {
		t.Errorf("its replica does not follow any more: %+v", src)
	}
}

func TestARepointThatBreaksAReplicaIsUndone(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 2})
	primary, replica := top.Servers[0], top.Servers[1]
	cfg := testConfig()
	cfg.MinTimeout = awaitedLimit
	err := servers(t, cfg).Do(testContext(t),
		model.Step{
			Kind: model.Repoint, Target: addr(replica), Source: "127.0.0.1:1", Wait: actLimit,
			ChannelOptions: model.ChannelOptions{ReturnsTo: addr(primary)},
		})
	if err == nil || !strings.Contains(err.Error(), "repointed the replica back") {
		t.Fatal(err)
	}
	write(t, primary, 1)
	hasWritten(t, replica, 1)
}

func TestASessionThatARoleLetsBypassReadOnlyIsFound(t *testing.T) {
	only(t, lab.MariaDB, "MySQL has super_read_only")
	primary := startReplication(t, lab.Spec{Servers: 2}).Servers[0]
	db, err := sql.Open("mysql", fmt.Sprintf("%s:%s@tcp(%s)/", lab.AppUser.Name, lab.AppUser.Password, primary.Addr))
	must(t, err)
	defer db.Close()
	must(t, db.PingContext(testContext(t)))
	must(t, primary.Exec(testContext(t), "CREATE ROLE tools, bypass", "GRANT bypass TO tools",
		"GRANT tools TO "+lab.AppUser.Name))
	for _, privilege := range []string{"CONNECTION ADMIN", "READ_ONLY ADMIN"} {
		must(t, primary.Exec(testContext(t), "GRANT "+privilege+" ON *.* TO bypass"))
		found := servers(t, testConfig()).Test(testContext(t), addr(primary), false).Privileged
		if strings.Contains(fmt.Sprint(found), lab.AppUser.Name+"@") != (privilege == "READ_ONLY ADMIN") {
			t.Errorf("with %s: %v", privilege, found)
		}
	}
}

func TestRootCountsAsAToolInTheDatabaseOfAnApplication(t *testing.T) {
	only(t, lab.MariaDB, "MySQL has super_read_only")
	primary := startReplication(t, lab.Spec{Servers: 2}).Servers[0]
	s := servers(t, testConfig())
	for _, database := range []string{"", "mysql", "lab"} {
		db, err := sql.Open("mysql", fmt.Sprintf("root:%s@tcp(%s)/%s", lab.RootUser.Password, primary.Addr, database))
		must(t, err)
		t.Cleanup(func() { db.Close() })
		must(t, db.PingContext(testContext(t)))
		found := s.Test(testContext(t), addr(primary), false).Privileged
		if slices.ContainsFunc(found, func(x model.PrivilegedSession) bool { return x.Active }) != (database == "lab") {
			t.Errorf("in %q: %#v", database, found)
		}
	}
	if users, err := s.SessionUsers(testContext(t), addr(primary)); !slices.Equal(users, []string{"root"}) {
		t.Error(users, err)
	}
}

func TestAStoredProgramDoesNotMakeItsDefinerATool(t *testing.T) {
	only(t, lab.MariaDB, "MySQL has super_read_only")
	primary := startReplication(t, lab.Spec{Servers: 2}).Servers[0]
	ctx := testContext(t)
	db, err := sql.Open("mysql", fmt.Sprintf("%s:%s@tcp(%s)/lab", lab.AppUser.Name, lab.AppUser.Password, primary.Addr))
	must(t, err)
	defer db.Close()
	for n, host := range []string{"%", "localhost"} {
		must(t, primary.Exec(ctx, fmt.Sprintf("GRANT ALL ON *.* TO admin@'%s' IDENTIFIED BY 'x'", host),
			fmt.Sprintf("CREATE DEFINER=admin@'%s' PROCEDURE lab.rest%d() DO SLEEP(60)", host, n),
			fmt.Sprintf("GRANT EXECUTE ON PROCEDURE lab.rest%d TO %s", n, lab.AppUser.Name)))
		go func() { _, _ = db.ExecContext(ctx, fmt.Sprintf("CALL rest%d()", n)) }() // it ends with the test
	}
	must(t, lab.Eventually(ctx, "both procedures run", 10*time.Millisecond, func() (bool, string) {
		row, err := primary.Row(ctx, "SELECT COUNT(*) AS n FROM information_schema.PROCESSLIST WHERE STATE = 'User sleep'")
		return row["n"] == "2", fmt.Sprint(row, err)
	}))
	found := servers(t, testConfig()).Test(ctx, addr(primary), false).Privileged
	if strings.Contains(fmt.Sprint(found), "admin@") {
		t.Errorf("%#v", found)
	}
}

func TestANewChannelGetsTheChecksOfAnotherReplica(t *testing.T) {
	only(t, lab.MySQL, "only it has these options")
	top := startReplication(t, lab.Spec{Servers: 3})
	primary, other, old := top.Servers[0], top.Servers[1], top.Servers[2]
	must(t, primary.Exec(testContext(t), "CREATE USER applier@localhost",
		"GRANT REPLICATION_APPLIER, SESSION_VARIABLES_ADMIN, INSERT ON *.* TO applier@localhost"))
	write(t, primary, 1)
	hasWritten(t, other, 1)
	hasWritten(t, old, 1)
	leastPrivileges(t, top)
	must(t, other.Exec(testContext(t), "STOP REPLICA",
		"CHANGE REPLICATION SOURCE TO PRIVILEGE_CHECKS_USER='applier'@'localhost', REQUIRE_ROW_FORMAT=1"))
	must(t, old.Exec(testContext(t), "STOP REPLICA", "RESET REPLICA ALL"))
	twice(t, servers(t, testConfig()), model.Step{
		Kind: model.Repoint, Target: addr(old), Source: addr(primary),
		ChannelOptions: model.ChannelOptions{Model: addr(other)},
	})
	write(t, primary, 2)
	hasWritten(t, old, 2)
	row, err := old.Row(testContext(t), dialect.ReadApplierChecks)
	if err != nil || !strings.Contains(row["PRIVILEGE_CHECKS_USER"], "applier") || row["REQUIRE_ROW_FORMAT"] != "YES" {
		t.Errorf("%v, %v", row, err)
	}
}

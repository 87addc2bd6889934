package mysql

import (
	"database/sql"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/accounts"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/test/lab"
)

// A promotion must remove everything that would prevent writes of applications.
func TestAPromotionAdmitsWrites(t *testing.T) {
	runParallel(t)
	for _, tt := range []struct {
		name   string
		flavor lab.Flavor
		begin  []string // statements of a session that stays open
	}{
		{"a read lock", "", []string{"FLUSH TABLES WITH READ LOCK"}},
		{"a lock that blocks only commits", lab.MariaDB, []string{"BACKUP STAGE START", "BACKUP STAGE FLUSH",
			"BACKUP STAGE BLOCK_DDL", "BACKUP STAGE BLOCK_COMMIT"}},
		{"a locked table", "", []string{"LOCK TABLES lab.writes READ"}},
		{"offline mode", lab.MySQL, []string{"SET GLOBAL offline_mode=1"}},
		{"read-only transactions", lab.MySQL, []string{"SET GLOBAL TRANSACTION READ ONLY"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if tt.flavor != "" {
				only(t, tt.flavor, tt.name)
			}
			top := startReplication(t, lab.Spec{Servers: 2})
			leastPrivileges(t, top)
			next := top.Servers[1]
			unlogged(t, next, "GRANT SELECT, INSERT, UPDATE, DELETE ON *.* TO remora@`%`")
			blocker, err := next.DB().Conn(testContext(t))
			must(t, err)
			defer blocker.Close()
			for _, statement := range tt.begin {
				_, err := blocker.ExecContext(testContext(t), statement)
				must(t, err)
			}
			twice(t, servers(t, testConfig()), model.Step{Kind: model.Promote, Target: addr(next)})
			writesAsApplication(t, next)
		})
	}
}

// MySQL cannot stop replication while a backup has locked the server. Remora ends the backup only
// if no other server can be promoted.
func TestAPromotionEndsABackupThatLocksTheServer(t *testing.T) {
	only(t, lab.MySQL, "LOCK INSTANCE FOR BACKUP")
	top := startReplication(t, lab.Spec{Servers: 2})
	leastPrivileges(t, top)
	next := top.Servers[1]
	backup, err := next.DB().Conn(testContext(t))
	must(t, err)
	defer backup.Close()
	_, err = backup.ExecContext(testContext(t), "LOCK INSTANCE FOR BACKUP")
	must(t, err)
	cfg := testConfig()
	cfg.KillAfter = topology.Duration(testLimit) // otherwise the test write could end the backup on a busy machine
	s, step := servers(t, cfg), model.Step{Kind: model.Promote, Target: addr(next)}
	if err := s.Do(testContext(t), step); client.ErrorNumber(err) != client.LockedForBackup {
		t.Errorf("the first attempt: %v", err)
	}
	step.BlocksWrites = true
	must(t, s.Do(testContext(t), step))
	writesAsApplication(t, next)
}

// writesAsApplication commits a row as an application does.
func writesAsApplication(t *testing.T, s *lab.Server) {
	t.Helper()
	db, err := sql.Open("mysql", s.DSN(lab.AppUser))
	must(t, err)
	defer db.Close()
	// The connection of a killed session exists for a short time after that.
	eventually(t, "a write of an application", func() (bool, string) {
		_, err := db.ExecContext(testContext(t), "INSERT INTO lab.writes VALUES (7, 7)")
		return err == nil, fmt.Sprint(err)
	})
}

// If Remora must not end the session with the lock, the server stays a replica. So the switchover
// can be rolled back.
func TestAServerThatCannotCommitStaysAReplica(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 2})
	leastPrivileges(t, top)
	next := top.Servers[1]
	backup, err := next.DB().Conn(testContext(t))
	must(t, err)
	defer backup.Close()
	_, err = backup.ExecContext(testContext(t), "FLUSH TABLES WITH READ LOCK")
	must(t, err)
	cfg := testConfig()
	cfg.KeepSessionsOf = []string{lab.RootUser.Name}
	err = servers(t, cfg).Do(testContext(t), model.Step{Kind: model.Promote, Target: addr(next)})
	if err == nil || (!strings.Contains(err.Error(), "did not commit") && !strings.Contains(err.Error(), "1205")) {
		t.Errorf("promoted under a lock: %v", err)
	}
	st := look(t, next)
	if !st.IsReplica() || st.Writable() || (next.Flavor() == lab.MySQL && !st.SuperReadOnly) {
		t.Errorf("replica %t, writable %t, super_read_only %t", st.IsReplica(), st.Writable(), st.SuperReadOnly)
	}
	_, err = backup.ExecContext(testContext(t), "UNLOCK TABLES")
	must(t, err)
	write(t, top.Primary(), 3)
	hasWritten(t, next, 3)
}

func TestATestWriteLeavesNothing(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 2})
	leastPrivileges(t, top)
	s := servers(t, testConfig())
	for _, server := range top.Servers {
		before := look(t, server).Executed
		if found := s.Test(testContext(t), addr(server),
			true); found.Login+found.Write+found.Replication+found.Untested != "" {
			t.Errorf("%s: %+v", server.Name, found)
		}
		if after := look(t, server).Executed; !after.Equal(before) {
			t.Errorf("%s had %s and has %s", server.Name, before, after)
		}
		row, err := server.Row(testContext(t), "SELECT COUNT(*) AS n FROM "+accounts.TestTable+" WHERE database_name='remora'")
		must(t, err)
		if row["n"] != "0" {
			t.Errorf("%s keeps %s rows", server.Name, row["n"])
		}
	}
}

func TestResultsOfTheServerTest(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 2})
	s := servers(t, testConfig())
	locker, err := top.Servers[1].DB().Conn(testContext(t))
	must(t, err)
	defer locker.Close()
	_, err = locker.ExecContext(testContext(t), "FLUSH TABLES WITH READ LOCK")
	must(t, err)
	if found := s.Test(testContext(t), addr(top.Servers[1]), false); found.Write == "" {
		t.Error("a lock on a replica is not found")
	}
	_, err = locker.ExecContext(testContext(t), "UNLOCK TABLES")
	must(t, err)
	must(t, top.Primary().Exec(testContext(t), "ALTER USER repl@`%` IDENTIFIED BY 'another'"))
	if found := s.Test(testContext(t), addr(top.Primary()), true); found.Replication == "" {
		t.Errorf("a changed password of the replication account is not found: %+v", found)
	}
	must(t, top.Primary().Exec(testContext(t), "ALTER USER remora@`%` IDENTIFIED BY 'another'"))
	if found := s.Test(testContext(t), addr(top.Primary()), false); found.Login == "" {
		t.Errorf("a changed password is not found: %+v", found)
	}
}

func TestLockSuspects(t *testing.T) {
	var users []string
	for _, group := range lockSuspects([]process{
		{id: 1, user: "app"}, {id: 2, user: "app"}, {id: 3, user: "backup"}, {id: 4, user: "app", waits: true},
		{id: 5, user: "cron", waits: true},
	}) {
		users = append(users, group[0].user)
	}
	if diff := cmp.Diff([]string{"backup", "app"}, users); diff != "" {
		t.Error(diff)
	}
}

// Sessions of readers can use all connections of the new primary, so that applications could not
// connect.
func TestAPromotionFreesConnections(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 2, Server: lab.ServerOptions{MaxConnections: 10}})
	leastPrivileges(t, top)
	next := top.Servers[1]
	db, err := sql.Open("mysql", next.DSN(lab.AppUser))
	must(t, err)
	defer db.Close()
	for range 20 {
		if conn, err := db.Conn(testContext(t)); err == nil {
			defer conn.Close()
		}
	}
	p, _ := prober(t, addr(next), testConfig())
	eventually(t, "a login beside all connections", func() (bool, string) { // refused connections exist for a short time
		v := probeWithin(t, p, testLimit)
		return v.Reach == topology.Answered && v.State.HasTooManyConnections(), v.Error
	})
	p.Close() // only one reserved connection exists
	must(t, servers(t, testConfig()).Do(testContext(t), model.Step{Kind: model.Promote, Target: addr(next)}))
	writesAsApplication(t, next)
}

package mysql

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/mysql/sqltext"
	"github.com/remora-ha/remora/test/lab"
)

const applierWaits = "USER = 'system user' AND STATE LIKE 'Waiting for%lock'"

// behind blocks the applier of a replica: a session on the replica has a lock that the received
// statement needs.
func behind(t *testing.T, top *lab.Topology, holds []string, statement string) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	conn, err := top.Servers[1].DB().Conn(ctx)
	must(t, err)
	t.Cleanup(func() { cancel(); _ = conn.Close() })
	for _, sql := range holds {
		_, err := conn.ExecContext(ctx, sql)
		must(t, err)
	}
	must(t, top.Primary().Exec(testContext(t), statement))
	written := look(t, top.Primary()).Executed
	eventually(t, "the relay log", func() (bool, string) {
		src := look(t, top.Servers[1]).Source()
		return src.Received.Contains(written.Heads()), src.Received.String()
	})
}

func TestSessionsThatBlockTheNextPrimaryAreEnded(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 2})
	leastPrivileges(t, top)
	s := servers(t, testConfig())
	replica := top.Servers[1]
	write(t, top.Primary(), 1)
	hasWritten(t, replica, 1)
	for n, c := range []struct {
		name      string
		holds     []string
		statement string
	}{
		{"a reader's open transaction", []string{"START TRANSACTION", "SELECT COUNT(*) FROM lab.writes"},
			"ALTER TABLE lab.writes ADD COLUMN a INT"},
		{"a lock of tables", []string{"LOCK TABLES lab.writes READ"}, "INSERT INTO lab.writes (writer, seq) VALUES (1, 10)"},
		{"a backup's read lock", []string{"FLUSH TABLES WITH READ LOCK"},
			"INSERT INTO lab.writes (writer, seq) VALUES (1, 11)"},
		{"a row lock", []string{"START TRANSACTION", "SELECT * FROM lab.writes FOR UPDATE"},
			"UPDATE lab.writes SET seq=seq+100 WHERE seq=1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if n == 3 {
				only(t, lab.MariaDB, "MySQL gives no row locks under super_read_only")
			}
			behind(t, top, c.holds, c.statement)
			written := look(t, top.Primary()).Executed
			eventually(t, "the applier to wait", func() (bool, string) {
				return n == 3 || hasSession(t, replica, applierWaits), "it does not" // the list shows no row lock
			})
			wait := model.Step{Kind: model.CatchUp, Until: written}
			if err := timeOutWhilePolling(t, replica, wait); err == nil || !strings.Contains(err.Error(),
				"the SQL thread is blocked (Waiting for ") || !strings.Contains(err.Error(), " from root@") {
				t.Errorf("a planned change says %v", err)
			}
			step := model.Step{Kind: model.ApplyRelayLog, Target: addr(replica), BlocksWrites: true}
			start := time.Now()
			must(t, s.Do(testContext(t), step))
			t.Logf("%s took %v", step, time.Since(start))
			if st := look(t, replica); !st.HasApplied(written.Heads()) {
				t.Errorf("it executed %s of %s", st.Executed, written)
			}
			if n < 3 {
				must(t, s.Do(testContext(t), model.Step{Kind: model.StartReplica, Target: addr(replica),
					Source: addr(top.Primary())}))
			}
		})
	}
}

// If semi-sync for sources is enabled on a replica, its applier waits for acknowledgements of its
// own replicas.
func TestTheNextPrimaryDoesNotWaitForAcknowledgements(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 2, Server: lab.ServerOptions{SemiSync: true}})
	leastPrivileges(t, top)
	s := servers(t, testConfig())
	replica := top.Servers[1]
	enabled := in(replica, "rpl_semi_sync_master_enabled", "rpl_semi_sync_source_enabled")
	must(t, replica.Exec(testContext(t), fmt.Sprintf("SET GLOBAL %s=1", enabled),
		fmt.Sprintf("SET GLOBAL %s=1000000000", in(replica, "rpl_semi_sync_master_timeout", "rpl_semi_sync_source_timeout"))))
	for n := range 3 {
		write(t, top.Primary(), n)
	}
	written := look(t, top.Primary()).Executed
	eventually(t, "the replica to wait for an acknowledgement", func() (bool, string) {
		st := look(t, replica)
		return st.Source().Received.Contains(written.Heads()) && st.SemiSync.Waiting > 0, fmt.Sprintf("%+v", st.SemiSync)
	})
	twice(t, s, model.Step{Kind: model.ApplyRelayLog, Target: addr(replica), BlocksWrites: true})
	if st := look(t, replica); !st.HasApplied(written.Heads()) || !st.SemiSync.SourceEnabled {
		t.Errorf("it executed %s of %s; semi-sync is %+v", st.Executed, written, st.SemiSync)
	}
}

func TestADelayIsRemovedFromTheNextPrimary(t *testing.T) {
	runParallel(t)
	for _, stopped := range []bool{false, true} {
		t.Run(fmt.Sprintf("both threads stopped: %v", stopped), func(t *testing.T) {
			top := startReplication(t, lab.Spec{Servers: 2, Delayed: map[int]int{1: 3600}})
			leastPrivileges(t, top)
			s := servers(t, testConfig())
			replica := top.Servers[1]
			for n := range 20 {
				write(t, top.Primary(), n)
			}
			written := look(t, top.Primary()).Executed
			eventually(t, "the relay log", func() (bool, string) {
				src := look(t, replica).Source()
				return src.Received.Contains(written.Heads()), src.Received.String()
			})
			must(t, top.Primary().Kill())
			if stopped {
				must(t, replica.StopReplication(testContext(t)))
			}
			twice(t, s, model.Step{Kind: model.ApplyRelayLog, Target: addr(replica), BlocksWrites: true})
			if st := look(t, replica); !st.HasApplied(written.Heads()) || !st.Source().GTID {
				t.Errorf("it executed %s of %s; positions by GTID: %v", st.Executed, written, st.Source().GTID)
			}
		})
	}
}

// A trigger or a routine can use the ID that an earlier statement of the session created. Then the
// session must keep its server connection.
func TestTriggersAndRoutinesThatUseInsertIDs(t *testing.T) {
	s, server := servers(t, testConfig()), alone(t, lab.ServerOptions{})
	for _, step := range []struct {
		statement string
		uses      bool
	}{
		{"CREATE TABLE lab.child (id INT AUTO_INCREMENT PRIMARY KEY, parent INT)", false},
		{"CREATE TRIGGER lab.t BEFORE INSERT ON lab.child FOR EACH ROW SET NEW.parent = last_insert_id()", true},
		{"DROP TRIGGER lab.t", false},
		{"CREATE PROCEDURE lab.p() INSERT INTO lab.child (parent) VALUES (@@session.identity)", true},
		{"DROP PROCEDURE lab.p", false},
		{"CREATE VIEW lab.v AS SELECT row_count() AS n", true},
	} {
		must(t, server.Exec(testContext(t), step.statement))
		found, err := s.StoredPrograms(testContext(t), addr(server))
		must(t, err)
		if !found.WereRead || (found.Stateful+found.Hidden > 0) != step.uses {
			t.Errorf("after %s: %+v", step.statement, found)
		}
	}
}

// A STOP that waits for the applier blocks all other statements for the channel.
func TestALockBehindAnotherStopDoesNotBlockTheNextPrimary(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 2})
	leastPrivileges(t, top)
	replica := top.Servers[1]
	write(t, top.Primary(), 1)
	hasWritten(t, replica, 1)
	behind(t, top, []string{"FLUSH TABLES WITH READ LOCK"}, "INSERT INTO lab.writes (writer, seq) VALUES (1, 2)")
	written := look(t, top.Primary()).Executed
	runs := func(condition string) func() (bool, string) {
		return func() (bool, string) {
			var n int
			err := replica.DB().QueryRowContext(testContext(t),
				"SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE "+condition).Scan(&n)
			return n > 0, fmt.Sprint(err)
		}
	}
	eventually(t, "the applier to wait", runs(applierWaits))
	ctx, stopped := testContext(t), make(chan error, 1)
	go func() { stopped <- replica.Exec(ctx, "STOP REPLICA") }()
	eventually(t, "the other STOP", func() (bool, string) {
		if len(stopped) > 0 { // MySQL interrupts the wait
			return true, ""
		}
		return runs("INFO LIKE 'STOP%'")()
	})
	step := model.Step{Kind: model.ApplyRelayLog, Target: addr(replica), BlocksWrites: true}
	must(t, servers(t, testConfig()).Do(testContext(t), step))
	if st := look(t, replica); !st.HasApplied(written.Heads()) {
		t.Errorf("it executed %s of %s", st.Executed, written)
	}
}

// With parallel appliers, MariaDB's STOP SLAVE ignores KILL while it waits for a lock.
func TestALockBehindACancelledStopDoesNotBlockWrites(t *testing.T) {
	runParallel(t)
	for _, act := range []model.StepKind{model.ApplyRelayLog, model.Repoint} {
		t.Run(string(act), func(t *testing.T) {
			top := startReplication(t, lab.Spec{Servers: 3})
			leastPrivileges(t, top)
			s, replica := servers(t, withShortTimeouts(testConfig())), top.Servers[1] // its cleanup cannot succeed
			if look(t, replica).Flavor == "mariadb" {
				must(t, replica.Exec(testContext(t), "STOP SLAVE", "SET GLOBAL slave_parallel_threads=4", "START SLAVE"))
			}
			write(t, top.Primary(), 1)
			hasWritten(t, replica, 1)
			behind(t, top, []string{"FLUSH TABLES WITH READ LOCK"}, "INSERT INTO lab.writes (writer, seq) VALUES (1, 2)")
			step := model.Step{Kind: model.Repoint, Target: addr(replica), Source: addr(top.Servers[2])}
			short, cancel := context.WithTimeout(testContext(t), time.Second)
			defer cancel()
			if s.Do(short, step) == nil {
				t.Skip("the lock does not block a change of the source in this version")
			}
			step.Kind, step.BlocksWrites, step.Wait = act, true, actLimit
			must(t, s.Do(testContext(t), step))
		})
	}
}

func TestAppliersThatWaitForEachOtherAreNotBlocked(t *testing.T) {
	list := sqltext.Result{{"Id": "1", "User": "system user"}, {"Id": "2", "User": "system user"}, {"Id": "3", "User": "app"}}
	waiting := sqltext.Row{"id": "1", "state": "LOCK WAIT", "locks": "2"}
	for name, tt := range map[string]struct {
		other     sqltext.Row
		isBlocked bool
	}{
		"another applier":           {sqltext.Row{"id": "2", "locks": "2"}, false},
		"a reader":                  {sqltext.Row{"id": "3", "locks": "0"}, false},
		"a session with locks":      {sqltext.Row{"id": "3", "locks": "2"}, true},
		"a prepared XA transaction": {sqltext.Row{"id": "0", "locks": "2"}, true},
	} {
		if got := applierWait(list, sqltext.Result{waiting, tt.other}); (got != "") != tt.isBlocked {
			t.Errorf("beside %s: %q", name, got)
		}
	}
}

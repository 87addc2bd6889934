package mysql

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/sqltext"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

// halfway interrupts replication within a transaction. cut does that: it stops the IO thread, or
// freezes the primary.
func halfway(t *testing.T, primary, replica *lab.Server, cut func() error) {
	t.Helper()
	must(t, primary.Exec(testContext(t), "CREATE TABLE lab.big (id INT PRIMARY KEY AUTO_INCREMENT, v LONGTEXT)"))
	for range 10 {
		must(t, primary.Thaw())
		must(t, replica.StopReceiver(testContext(t)))
		must(t, primary.Exec(testContext(t), "INSERT INTO lab.big (v) SELECT REPEAT('x', 1000000) FROM lab.writes LIMIT 20"))
		whole, end := look(t, primary).Executed, logEndOf(t, primary)
		must(t, replica.StartReceiver(testContext(t)))
		before := relayed(t, replica)
		isWhole := func() bool {
			st := look(t, replica)
			if src := st.Source(); !src.GTID {
				return src.ReadTo.Compare(end) != gtid.Behind
			}
			return st.Received().Contains(whole)
		}
		began := time.Now()
		eventually(t, "a part of it", func() (bool, string) {
			now := relayed(t, replica)
			// All of it may have arrived before the first look. That check is slow, so it comes late.
			return now > before+1_000_000 || (time.Since(began) > time.Second && isWhole()), fmt.Sprint(before, now)
		})
		must(t, cut())
		if !isWhole() {
			t.Logf("received %d bytes of it", relayed(t, replica)-before)
			return
		}
	}
	t.Fatal("the transaction was always received whole")
}

// logEndOf returns the end of a server's binary log.
func logEndOf(t *testing.T, s *lab.Server) topology.Coordinates {
	t.Helper()
	end, err := s.Row(testContext(t), dialectFor(t, s).Texts().BinlogEnd)
	must(t, err)
	return sqltext.Row(end).Coordinates("File", "Position")
}

// relayed returns the size of the relay logs in bytes.
func relayed(t *testing.T, s *lab.Server) (size int) {
	t.Helper()
	row, err := s.Row(testContext(t), in(s, "SHOW SLAVE STATUS", "SHOW REPLICA STATUS"))
	must(t, err)
	_, err = fmt.Sscan(row["Relay_Log_Space"], &size)
	must(t, err)
	return size
}

// If the source freezes within a transaction, the IO thread continues to run and waits for the
// rest, and so does the SQL thread.
func TestAPromotionDoesNotWaitForAnIncompleteTransaction(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 2, Server: lab.ServerOptions{Appliers: 4}})
	leastPrivileges(t, top)
	for i := range 20 {
		write(t, top.Servers[0], i)
	}
	primary, replica := top.Servers[0], top.Servers[1]
	halfway(t, primary, replica, primary.Freeze)
	start := time.Now()
	must(t, servers(t, testConfig()).Do(testContext(t), model.Step{Kind: model.Promote, Target: addr(replica)}))
	suite.Within(t, "the step", time.Since(start), 15*time.Second)
	write(t, replica, 1000)
}

// Clients are waiting during a promotion. One statement is faster than stopping each thread
// separately.
func TestAPromotionStopsIdleReplicationWithOneStatement(t *testing.T) {
	only(t, lab.MySQL, "MariaDB stops both threads in one statement always")
	top := startReplication(t, lab.Spec{Servers: 2, Server: lab.ServerOptions{Appliers: 4}})
	replica := top.Servers[1]
	stops := func() int {
		row, err := replica.Row(testContext(t), "SHOW GLOBAL STATUS LIKE 'Com_replica_stop'")
		must(t, err)
		n, err := strconv.Atoi(row["Value"])
		must(t, err)
		return n
	}
	until := look(t, top.Servers[0]).Executed
	eventually(t, "the replica to rest", func() (bool, string) {
		row, err := replica.Row(testContext(t), "SHOW REPLICA STATUS")
		must(t, err)
		state := row["Replica_SQL_Running_State"]
		return look(t, replica).HasApplied(until) && strings.Contains(state, "has read all relay log"), state
	})
	before := stops()
	must(t, servers(t, testConfig()).Do(testContext(t), model.Step{Kind: model.Promote, Target: addr(replica)}))
	if after := stops(); after != before+1 {
		t.Errorf("it was stopped %d times", after-before)
	}
	if st := look(t, replica); !st.Writable() || st.IsReplica() {
		t.Errorf("%+v", st)
	}
}

func TestAnIncompleteTransactionDelaysNothing(t *testing.T) {
	runParallel(t)
	for _, step := range []model.Step{{Kind: model.Promote}, {Kind: model.Repoint}} {
		t.Run(string(step.Kind), func(t *testing.T) {
			top := startReplication(t, lab.Spec{Servers: 3, Server: lab.ServerOptions{Appliers: 4}})
			leastPrivileges(t, top)
			s := servers(t, testConfig())
			for i := range 20 {
				write(t, top.Servers[0], i)
			}
			halfway(t, top.Servers[0], top.Servers[1], func() error { return top.Servers[1].StopReceiver(testContext(t)) })
			must(t, top.Servers[0].Kill())
			must(t, s.Do(testContext(t), model.Step{Kind: model.ApplyRelayLog, Target: addr(top.Servers[1])}))
			step.Target = addr(top.Servers[1])
			if step.Kind == model.Repoint {
				must(t, s.Do(testContext(t), model.Step{Kind: model.ApplyRelayLog, Target: addr(top.Servers[2])}))
				must(t, s.Do(testContext(t), model.Step{Kind: model.Promote, Target: addr(top.Servers[2])}))
				step.Source = addr(top.Servers[2])
			}
			start := time.Now()
			must(t, s.Do(testContext(t), step))
			suite.Within(t, "the step", time.Since(start), 15*time.Second)
			if step.Kind == model.Repoint {
				write(t, top.Servers[2], 1000)
			} else {
				write(t, top.Servers[1], 1000)
			}
			hasWritten(t, top.Servers[1], 1000)
		})
	}
}

package mysql

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/binlog"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

// revertAll reverts everything since the start of a stage.
func (s *stage) revertAll(sv *Servers) error {
	_, err := sv.Revert(testContext(s.t), RevertRequest{Server: addr(s.Server), Set: since(s.t, s.Server, s.base)})
	return err
}

// The deleted row has no key, so a second revert would insert it twice.
func TestTheNextLeaderCompletesARevert(t *testing.T) {
	s := newStage(t)
	want, wasUnproved := s.rows(), false
	for isInterrupted, requests := true, 0; isInterrupted; requests++ {
		must(t, s.SetWritable(testContext(t), true))
		s.exec("DELETE FROM lab.pairs WHERE f=2.5", "UPDATE lab.stamps SET v=v+1")
		s.close()
		extra, first, left := since(t, s.Server, s.base), servers(t, testConfig()), requests
		first.Confirm = func(context.Context) error {
			if left--; left < 0 {
				return errors.New("another node leads")
			}
			return nil
		}
		_ = s.revertAll(first) // the state of the server counts
		isInterrupted = left < 0
		s.close() // a repair does that
		st := look(t, s.Server)
		if isReverted := s.rows() == want; st.Executed.Contains(extra) && st.HasUnprovedRevert != isReverted {
			t.Fatalf("after %d requests, the reading says %v about the rows\n%s", requests, st.HasUnprovedRevert, s.rows())
		}
		if wasUnproved = wasUnproved || st.HasUnprovedRevert; st.Executed.Contains(extra) {
			must(t, s.revertAll(servers(t, testConfig())))
		}
		if st = look(t, s.Server); s.rows() != want || st.HasUnprovedRevert || !st.Executed.Heads().Equal(s.base.Heads()) {
			t.Fatalf("after %d requests, the server is at %s with the rows\n%s", requests, st.Executed, s.rows())
		}
	}
	if !wasUnproved {
		t.Error("no interruption was between the commit and the reset")
	}
}

// The applier finds a row by its key, and overwrites it.
func TestARowThatWasChangedWithoutTheLogFailsTheProof(t *testing.T) {
	s := newStage(t)
	s.exec("UPDATE lab.stamps SET v=2")
	unlogged(t, s.Server, "UPDATE lab.stamps SET v=3")
	s.close()
	before := look(t, s.Server).Executed
	for range 2 {
		err := s.revertAll(servers(t, testConfig()))
		if _, isFinal := errors.AsType[*model.FinalError](err); !errors.Is(err, ErrUnproved) || !isFinal {
			t.Errorf("the error is %v", err)
		}
		if st := look(t, s.Server); !st.HasUnprovedRevert || !st.Executed.Equal(before) || st.Writable() {
			t.Errorf("the server is %+v", st)
		}
	}
}

func TestLaterTransactionsOnTheSameRowsPreventARevert(t *testing.T) {
	for later, isRefused := range map[string]bool{
		"UPDATE lab.pair SET a=5 WHERE id=2":                       false,
		"UPDATE lab.pair SET b=5 WHERE id=1":                       true,
		"alter table lab.pair MODIFY a INT AFTER b /* the same */": true,
	} {
		t.Run(later, func(t *testing.T) {
			primary, replica, _ := errantReplica(t, "DO 1")
			run := func(statements ...string) {
				must(t, primary.Exec(testContext(t), statements...))
				eventually(t, "the replica", func() (bool, string) {
					st := look(t, replica)
					return st.Executed.Contains(look(t, primary).Executed), fmt.Sprintf("%+v", st.Source())
				})
			}
			run("CREATE TABLE lab.pair (id INT PRIMARY KEY, a INT, b INT)", "INSERT INTO lab.pair VALUES (1, 1, 2), (2, 1, 2)")
			base := look(t, replica).Executed
			whileOpen(t, replica, in(replica, "SET SESSION gtid_domain_id=7", "DO 1"), "UPDATE lab.pair SET a=9 WHERE id=1",
				in(replica, "SET SESSION gtid_domain_id=0", "DO 1"))
			extra := since(t, replica, base)
			run(later)
			_, err := servers(t, testConfig()).Revert(testContext(t), RevertRequest{Server: addr(replica), Set: extra})
			_, isObstacle := errors.AsType[*binlog.Obstacle](err)
			if isObstacle != isRefused || (err != nil) != isRefused || look(t, replica).HasUnprovedRevert {
				t.Errorf("the error is %v", err)
			}
		})
	}
}

// A frozen replica is listed like one behind a broken network. It cannot acknowledge the revert.
func TestOnlyALiveReplicaPreventsARevert(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 2, Server: lab.ServerOptions{SemiSync: true}})
	old, replica := top.Servers[0], top.Servers[1]
	s := &stage{t: t, Server: old}
	mayRescue(t, old, true)
	write(t, old, 1)
	s.base = look(t, old).Executed
	write(t, old, 2)
	s.close()
	must(t, replica.Freeze())
	request := RevertRequest{Server: addr(old), Set: since(t, old, s.base)}
	_, err := servers(t, testConfig()).Revert(testContext(t), request)
	if err == nil || !strings.Contains(err.Error(), "still has") {
		t.Errorf("the error is %v", err)
	}
	request.FormerReplicas = []topology.Addr{addr(replica)}
	done, err := servers(t, testConfig()).Revert(testContext(t), request)
	if st := look(t, old); err != nil || done.Rows != 1 || !st.SemiSync.SourceEnabled {
		t.Errorf("%+v, %v; semi-sync is %+v", done, err, st.SemiSync)
	}
}

// peakMemory returns how much the heap grows during a call, in MiB.
func peakMemory(call func()) uint64 {
	heap := func() uint64 {
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return m.HeapSys - m.HeapReleased
	}
	debug.FreeOSMemory()
	before, done := heap(), make(chan struct{})
	go func() { call(); close(done) }()
	for peak, ticks := before, time.Tick(5*time.Millisecond); ; {
		select {
		case <-ticks:
			peak = max(peak, heap())
		case <-done:
			return (max(peak, heap()) - before) >> 20
		}
	}
}

func TestALargeTransactionNeedsLittleMemory(t *testing.T) {
	suite.Long(t, "it writes 500 MB four times")
	for _, rowSize := range []int{50_000, 1_000_000, 15_000_000, 40_000_000} {
		s, rows := everyday{prepare: []string{"CREATE TABLE lab.big (id INT PRIMARY KEY, v LONGBLOB)"},
			read: "SELECT COUNT(*) AS x FROM lab.big"}.stage(t)
		statements := []string{"SET GLOBAL max_allowed_packet=67108864"}
		s.exec(statements...)
		s.DB().SetMaxIdleConns(0)
		statements = []string{"BEGIN"}
		for n := range 500_000_000 / rowSize {
			statements = append(statements, fmt.Sprintf("INSERT INTO lab.big VALUES (%d, REPEAT('x', %d))", n, rowSize))
		}
		must(t, s.Exec(t.Context(), append(statements, "COMMIT")...))
		s.close()
		sv, extra := servers(t, testConfig()), since(t, s.Server, s.base)
		var saved Saved
		var saveErr, revertErr error
		grown := peakMemory(func() {
			saved, saveErr = sv.SaveTransactions(t.Context(), addr(s.Server), extra,
				Files{SQL: io.Discard, SQLLimit: 256 << 20, Events: io.Discard, EventsLimit: 1 << 30})
			_, revertErr = sv.Revert(t.Context(), RevertRequest{Server: addr(s.Server), Set: extra})
		})
		t.Logf("rows of %d bytes add %d MiB: %v", rowSize, grown, revertErr)
		isReversible := rowSize < 32<<20
		if saveErr != nil || saved.Truncated || (saved.Irreversible == 0) != isReversible || grown >= 64 {
			t.Errorf("rows of %d bytes add %d MiB: %+v, %v", rowSize, grown, saved, saveErr)
		}
		if (revertErr == nil) != isReversible || (rows() == "0") != isReversible {
			t.Errorf("%s rows of %d bytes remain: %v", rows(), rowSize, revertErr)
		}
	}
}

// Both images of the row exceed the limit for SQL, and as base64 MariaDB's default packet.
func TestARevertOfALargeRow(t *testing.T) {
	s, rows := everyday{prepare: []string{"CREATE TABLE lab.big (id INT PRIMARY KEY, v LONGBLOB)",
		"INSERT INTO lab.big VALUES (1, REPEAT('x', 7000000))"}, read: "SELECT CRC32(v) AS x FROM lab.big"}.stage(t)
	want := rows()
	s.exec("UPDATE lab.big SET v = REPEAT('y', 7000001)")
	s.close()
	sv, extra := servers(t, testConfig()), since(t, s.Server, s.base)
	saved, err := sv.SaveTransactions(testContext(t), addr(s.Server), extra, asSQL(io.Discard))
	if err != nil || saved.Irreversible > 0 || !strings.Contains(saved.Why, "the SQL lacks a row") {
		t.Errorf("%+v, %v", saved, err)
	}
	if _, err := sv.Revert(testContext(t), RevertRequest{Server: addr(s.Server), Set: extra}); err != nil || rows() != want {
		t.Errorf("the checksum is %s and was %s: %v", rows(), want, err)
	}
}

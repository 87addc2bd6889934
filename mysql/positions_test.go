package mysql

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/lab"
)

// withoutGTID starts servers that replicate by file and position. Remora's account has only the
// necessary privileges.
func withoutGTID(t *testing.T, servers int) *lab.Topology {
	t.Helper()
	top := startReplication(t, lab.Spec{Servers: servers, Server: lab.ServerOptions{NoGTID: true, Appliers: 4}})
	leastPrivileges(t, top)
	return top
}

// standsAt returns the position in the source's log up to which a replica has executed it.
func standsAt(t *testing.T, s *lab.Server) topology.Coordinates {
	t.Helper()
	src := look(t, s).Source()
	if src == nil || src.GTID {
		t.Fatalf("%s: no replica without GTID: %+v", s.Name, src)
	}
	return src.AppliedTo
}

// locate executes Locate on a server. With `from`, the server must have the complete log of that
// old primary.
func locate(t *testing.T, s, from *lab.Server) model.Anchor {
	t.Helper()
	step := model.Step{Kind: model.Locate, Target: addr(s)}
	if from != nil {
		step.Source = addr(from)
	}
	an, err := servers(t, testConfig()).Locate(testContext(t), step)
	must(t, err)
	t.Logf("located: %+v", an)
	return an
}

// refused executes a step, which must fail with an error that contains the words.
func refused(t *testing.T, step model.Step, words ...string) {
	t.Helper()
	err := servers(t, testConfig()).Do(testContext(t), step)
	for _, w := range words {
		if err == nil || !strings.Contains(err.Error(), w) {
			t.Errorf("%s: want %q in: %v", step, w, err)
		}
	}
	t.Log(err)
}

// awaitCheckpoint waits for an event that MariaDB writes shortly after the start of a new binary
// log. It changes the end of the log without a transaction.
func awaitCheckpoint(t *testing.T, s *lab.Server) {
	t.Helper()
	if lab.DefaultFlavor() != lab.MariaDB {
		return
	}
	must(t, lab.Eventually(testContext(t), "the checkpoint in the new binary log", 10*time.Millisecond,
		func() (bool, string) {
			var file, last string
			var ignored any
			if err := s.DB().QueryRow("SHOW MASTER STATUS").Scan(&file, &ignored, &ignored, &ignored); err != nil {
				return false, err.Error()
			}
			rows, err := s.DB().Query("SHOW BINLOG EVENTS IN '" + file + "'")
			if err != nil {
				return false, err.Error()
			}
			defer rows.Close()
			for rows.Next() {
				var kind, info string
				if err := rows.Scan(&ignored, &ignored, &kind, &ignored, &ignored, &info); err != nil {
					return false, err.Error()
				}
				if kind == "Binlog_checkpoint" {
					last = info
				}
			}
			return last == file && rows.Err() == nil, "the last one names " + last
		}))
}

func TestASwitchoverByPosition(t *testing.T) {
	top := withoutGTID(t, 3)
	a, b, c := top.Servers[0], top.Servers[1], top.Servers[2]
	// The logs of all three servers differ. The old primary starts a new log file just before it
	// becomes read-only.
	unlogged(t, b, "DO 0")
	must(t, b.Exec(testContext(t), "FLUSH BINARY LOGS"))
	for n := range 20 {
		write(t, a, n)
	}
	if src := look(t, c).Source(); src.SourceID != identityOf(t, a) || src.ReceivedPosition().IsZero() {
		t.Errorf("the source is read as %+v", src)
	}
	must(t, a.Exec(testContext(t), "FLUSH BINARY LOGS"))
	awaitCheckpoint(t, a)
	s := servers(t, testConfig())

	// While the old primary is writable, no server can have its complete log.
	_, err := s.Locate(testContext(t), model.Step{Kind: model.Locate, Target: addr(b), Source: addr(a)})
	if err == nil || !strings.Contains(err.Error(), "the source is still writable") {
		t.Errorf("the old primary is open: %v", err)
	}
	must(t, s.Do(testContext(t), model.Step{Kind: model.SetReadOnly, Target: addr(a)}))
	an := locate(t, b, a)
	if again := locate(t, b, a); again != an || !an.Complete {
		t.Errorf("located at %+v, then at %+v", an, again)
	}
	must(t, s.Do(testContext(t), model.Step{Kind: model.CatchUp, Target: addr(c), Position: an.Source}))
	twice(t, s, model.Step{Kind: model.Promote, Target: addr(b)})
	write(t, b, 100)
	for _, replica := range []*lab.Server{c, a} {
		twice(t, s, model.Step{Kind: model.Repoint, Target: addr(replica), Source: addr(b), Position: an.At,
			CurrentPosition: an.Source})
		hasWritten(t, replica, 100)
		if src := look(t, replica).Source(); src.GTID {
			t.Errorf("%s positions by GTID now: %+v", replica.Name, src)
		}
	}
	write(t, b, 101)
	hasWritten(t, a, 101)
	hasWritten(t, c, 101)
}

func identityOf(t *testing.T, s *lab.Server) string {
	t.Helper()
	st := look(t, s)
	return in(s, fmt.Sprint(s.ServerID), st.ServerUUID)
}

func TestAFailoverByPosition(t *testing.T) {
	top := withoutGTID(t, 4)
	a, b, c, behind := top.Servers[0], top.Servers[1], top.Servers[2], top.Servers[3]
	write(t, a, 1)
	hasWritten(t, behind, 1)
	must(t, behind.StopReceiver(testContext(t)))
	// The received transactions of b are in its relay log, because its SQL thread is stopped.
	must(t, b.StopApplier(testContext(t)))
	must(t, c.StopApplier(testContext(t)))
	for n := range 20 {
		write(t, a, 2+n)
	}
	read := func(s *lab.Server) topology.Coordinates { return look(t, s).Source().ReadTo }
	eventually(t, "both to receive all", func() (bool, string) {
		return read(b) == read(c) && read(b).Compare(read(behind)) == gtid.Ahead, read(b).String() + " " + read(c).String()
	})
	must(t, a.Kill())

	an := locate(t, b, nil)
	if an.Complete || an.Source != read(b) || standsAt(t, b) != an.Source {
		t.Errorf("located at %+v, it received up to %s", an, read(b))
	}
	s := servers(t, testConfig())
	must(t, s.Do(testContext(t), model.Step{Kind: model.Promote, Target: addr(b)}))
	write(t, b, 100)
	follow := model.Step{Kind: model.Repoint, Target: addr(c), Source: addr(b), Position: an.At,
		CurrentPosition: an.Source}

	// A replica that is behind is refused with both positions, and stays unchanged.
	follow.Target = addr(behind)
	refused(t, follow, "the replica is at "+standsAt(t, behind).String(), "but must be at "+an.Source.String())
	wait := model.Step{Kind: model.CatchUp, Target: addr(behind), Position: an.Source}
	want := "applied them up to " + standsAt(t, behind).String() + ", but must be at " + an.Source.String()
	if err := timeOutWhilePolling(t, behind, wait); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("want %q in: %v", want, err)
	}
	if src := look(t, behind).Source(); src.Addr != addr(a) {
		t.Errorf("it was moved to %s", src.Addr)
	}
	// A replica that still has to apply its relay log reaches the position.
	wait.Target = addr(c)
	must(t, s.Do(testContext(t), wait))
	follow.Target = addr(c)
	twice(t, s, follow)
	hasWritten(t, c, 100)

	// The old primary returns. Its log ends at the anchor, but in a new file. Another position is
	// refused.
	must(t, a.Start(testContext(t)))
	follow.Target = addr(a)
	elsewhere := func(stands topology.Coordinates, words ...string) {
		t.Helper()
		step := follow
		step.CurrentPosition = stands
		refused(t, step, words...)
		if look(t, a).IsReplica() {
			t.Error("it was pointed all the same")
		}
	}
	earlier := standsAt(t, behind)
	elsewhere(earlier, "after position "+earlier.String(), "cannot be repointed by binlog position")
	elsewhere(topology.Coordinates{File: an.Source.File, Pos: an.Source.Pos + 1<<20}, "the server has lost transactions")
	elsewhere(topology.Coordinates{File: "binlog.000099", Pos: 4}, "binlog.000099 is no longer on the server")
	refused(t, model.Step{Kind: model.CatchUp, Target: addr(a), Position: an.Source}, "the server has no source")
	twice(t, s, follow)
	hasWritten(t, a, 100)
}

// An incomplete transaction must not count as executed. Locate restarts the SQL thread to confirm
// this.
func TestAnIncompleteTransactionDoesNotCountAsExecuted(t *testing.T) {
	top := withoutGTID(t, 2)
	a, b := top.Servers[0], top.Servers[1]
	for i := range 20 {
		write(t, a, i)
	}
	hasWritten(t, b, 19)
	halfway(t, a, b, func() error { return b.StopReceiver(testContext(t)) })
	must(t, a.Kill())
	// begun counts the starts of the SQL thread.
	begun := func() (n int) {
		row, err := b.Row(testContext(t), "SHOW GLOBAL STATUS LIKE '"+in(b, "Com_start_slave", "Com_replica_start")+"'")
		must(t, err)
		_, err = fmt.Sscan(row["Value"], &n)
		must(t, err)
		return n
	}
	before := begun()
	an := locate(t, b, nil)
	if read := look(t, b).Source().ReadTo; an.Source.Compare(read) != gtid.Behind || standsAt(t, b) != an.Source {
		t.Errorf("located at %+v, it received up to %s", an, read)
	}
	if got := begun() - before; got != 1 {
		t.Errorf("its SQL thread was restarted %d times", got)
	}
	if again := locate(t, b, nil); again != an {
		t.Errorf("located at %+v, then at %+v", an, again)
	}
}

// A few readings are not enough, even over a long time, because the machine may have paused.
func TestAPositionIsStableAfterSeveralReadings(t *testing.T) {
	at, now := topology.Coordinates{File: "binlog.000001", Pos: 4}, time.Now()
	var few stablePosition
	if few.add(at, now) || few.add(at, now.Add(time.Hour)) {
		t.Error("two readings are believed")
	}
	var short, long, moved stablePosition
	for n := range 2 * stableReadings {
		short.add(at, now)
		long.add(at, now.Add(time.Duration(n)*stableTime))
		moved.add(topology.Coordinates{File: at.File, Pos: at.Pos + uint64(n)}, now.Add(time.Duration(n)*stableTime))
	}
	later := now.Add(100 * stableTime)
	if short.add(at, now) || !short.add(at, later) || !long.add(at, later) ||
		moved.add(topology.Coordinates{File: at.File, Pos: 1 << 20}, later) {
		t.Error("what is seen often, for long, at one place is to be believed, and nothing else")
	}
}

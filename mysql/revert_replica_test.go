package mysql

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/lab"
)

// errantReplica starts a primary and a replica with errant transactions.
func errantReplica(t *testing.T, own ...string) (primary, replica *lab.Server, extra gtid.Set) {
	t.Helper()
	top := startReplication(t, lab.Spec{Servers: 2})
	for _, s := range top.Servers {
		mayRescue(t, s, true)
	}
	primary, replica = top.Servers[0], top.Servers[1]
	write(t, primary, 1)
	hasWritten(t, replica, 1)
	base := look(t, replica).Executed
	whileOpen(t, replica, own...)
	return primary, replica, since(t, replica, base)
}

func TestDiscardKeepsTransactionsThatArriveMeanwhile(t *testing.T) {
	only(t, lab.MySQL, "on MariaDB what arrives is in gtid_slave_pos, which stays")
	primary, replica, extra := errantReplica(t, "INSERT INTO lab.writes VALUES (9, 9)")
	sv := servers(t, testConfig())
	var once sync.Once
	sv.Confirm = func(context.Context) error {
		once.Do(func() {
			write(t, primary, 2)
			hasWritten(t, replica, 2)
		})
		return nil
	}
	done, err := sv.Revert(testContext(t), RevertRequest{Server: addr(replica), Set: extra})
	must(t, err)
	has, st := look(t, primary).Executed, look(t, replica)
	if !st.Executed.Equal(has) || !done.From.Equal(has) {
		t.Errorf("it stands at %s (%s), and has the rows of %s", st.Executed, done.From, has)
	}
}

func TestARefusedDiscardLeavesReplicationRunning(t *testing.T) {
	_, replica, extra := errantReplica(t, "CREATE TABLE lab.own (a INT)")
	_, err := servers(t, testConfig()).Revert(testContext(t), RevertRequest{Server: addr(replica), Set: extra})
	if err == nil || !strings.Contains(err.Error(), "it was logged as a statement") ||
		!strings.Contains(err.Error(), "for this operation and then restarted") {
		t.Errorf("it says %v", err)
	}
	eventually(t, "its threads to run", func() (bool, string) {
		src := look(t, replica).Source()
		return src.IO == topology.ThreadYes && src.SQL == topology.ThreadYes, fmt.Sprintf("%+v", src)
	})
}

func TestReceivedTransactionsAreNotDiscarded(t *testing.T) {
	only(t, lab.MariaDB, "MySQL has one history")
	primary, replica, _ := errantReplica(t, "DO 1")
	base := look(t, replica).Executed
	write(t, primary, 2)
	hasWritten(t, replica, 2)
	extra := since(t, replica, base)
	_, err := servers(t, testConfig()).Revert(testContext(t), RevertRequest{Server: addr(replica), Set: extra})
	if err == nil || !strings.Contains(err.Error(), extra.String()+" cannot be reverted, because the server received") {
		t.Errorf("it says %v", err)
	}
	hasWritten(t, replica, 2)
	if st := look(t, replica); !st.Executed.Contains(extra) {
		t.Errorf("it stands at %s", st.Executed)
	}
}

func TestTransactionsInNoBinaryLogAreReported(t *testing.T) {
	s := newStage(t)
	s.exec("INSERT INTO lab.writes VALUES (1, 2)", in(s.Server,
		"SET GLOBAL gtid_slave_pos=CONCAT(@@gtid_binlog_pos, ',7-70-700')",
		"SET GLOBAL gtid_purged='+3e11fa47-71ca-11e1-9e33-c80aa9429562:1-3'"))
	extra, lost := since(t, s.Server, s.base), in(s.Server, "7-70-700", "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-3")
	s.close()
	sv := servers(t, testConfig())
	var b bytes.Buffer
	saved, err := sv.SaveTransactions(testContext(t), addr(s.Server), extra, asSQL(&b))
	must(t, err)
	if got := gtid.MustParse(lost).Ends(); saved.Transactions != 1 || saved.NotFound.Empty() ||
		!saved.NotFound.Contains(got) {
		t.Errorf("saved are %+v of %s", saved, extra)
	}
	before := s.rows()
	if _, err := sv.Revert(testContext(t), RevertRequest{Server: addr(s.Server), Set: extra}); err == nil ||
		!strings.Contains(err.Error(), "they are not in the binary logs") {
		t.Errorf("it says %v", err)
	}
	if now := s.rows(); now != before {
		t.Errorf("it changed\n%s\ninto\n%s", before, now)
	}
}

// After a discard, the server must not use a GTID again that its replicas already have, because
// they would skip the new transaction.
func TestAfterADiscardTheGTIDNumbersContinue(t *testing.T) {
	primary, replica, extra := errantReplica(t, "INSERT INTO lab.writes VALUES (9, 9)")
	_, err := servers(t, testConfig()).Revert(testContext(t), RevertRequest{Server: addr(replica), Set: extra})
	must(t, err)
	has := look(t, primary).Executed
	if st := look(t, replica); !st.Executed.Equal(has) {
		t.Errorf("it stands at %s, the primary at %s", st.Executed, has)
	}
	whileOpen(t, replica, "INSERT INTO lab.writes VALUES (9, 10)")
	if own := look(t, replica).Executed.Heads(); has.Contains(own) {
		t.Errorf("its next transaction is %s, which the primary has as %s", own, has)
	}
}

// gtid_slave_pos names only the last primary. Without the earlier ones, a failover would report
// their transactions as missing.
func TestADiscardKeepsTheHistoryOfEarlierPrimaries(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 2})
	primary, replica := top.Servers[0], top.Servers[1]
	if primary.Flavor() != lab.MariaDB {
		t.Skip("MySQL has gtid_purged")
	}
	mayRescue(t, replica, true)
	must(t, primary.Exec(testContext(t), "SET SESSION server_id=77", "INSERT INTO lab.writes VALUES (8, 8)",
		"SET SESSION server_id=DEFAULT"))
	write(t, primary, 1)
	hasWritten(t, replica, 1)
	base := look(t, replica).Executed
	whileOpen(t, replica, "INSERT INTO lab.writes VALUES (9, 9)")
	_, err := servers(t, testConfig()).Revert(testContext(t), RevertRequest{Server: addr(replica), Set: since(t, replica, base)})
	must(t, err)
	if got := look(t, replica).Executed; !got.Equal(base) {
		t.Errorf("it has %s instead of %s", got, base)
	}
}

// The replica of a server with errant transactions has them in its relay log too.
func TestDiscardRemovesTransactionsFromTheRelayLog(t *testing.T) {
	only(t, lab.MySQL, "on MariaDB, received transactions are not discarded")
	primary, replica, _ := errantReplica(t, "DO 1")
	base := look(t, replica).Executed
	write(t, primary, 2)
	hasWritten(t, replica, 2)
	_, err := servers(t, testConfig()).Revert(testContext(t), RevertRequest{Server: addr(replica), Set: since(t, replica, base)})
	must(t, err)
	if got := look(t, replica).Received(); !got.Equal(base) {
		t.Errorf("it has received %s, want %s", got, base)
	}
}

// A privileged job commits before the nth request of the revert. Its transaction is in no saved
// file, so it must stay in the binary log.
func TestADiscardDeletesNoTransactionOfAJobThatStillWrites(t *testing.T) {
	only(t, lab.MariaDB, "super_read_only stops such a job on MySQL")
	for _, nth := range []int{0, 1, 2, 4} {
		t.Run(fmt.Sprint(nth), func(t *testing.T) {
			_, replica, extra := errantReplica(t, "INSERT INTO lab.writes VALUES (9, 9)")
			sv, judged, requests := servers(t, testConfig()), look(t, replica).Executed, 0
			var written gtid.Set
			job := func(context.Context) error {
				if requests++; requests == nth+1 {
					must(t, replica.Exec(testContext(t), "INSERT INTO lab.writes VALUES (9, 10)"))
					written = look(t, replica).Executed.Subtract(judged)
				}
				return nil
			}
			must(t, job(testContext(t)))
			sv.Confirm = job
			_, err := sv.Revert(testContext(t), RevertRequest{Server: addr(replica), Set: extra, Judged: judged})
			if has := look(t, replica).Executed; err == nil || written.Empty() || !has.Contains(written) {
				t.Errorf("the job has committed %s, and the server has %s after the revert: %v", written, has, err)
			}
		})
	}
}

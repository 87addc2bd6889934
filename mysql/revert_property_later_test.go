package mysql

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/binlog"
	"github.com/remora-ha/remora/test/workload"
)

// checkLater reverts errant transactions of a replica whose primary has continued. The replica must
// end with the tables of the primary, unless the revert is refused and changes nothing.
func (b *revertBench) checkLater(t *testing.T, c workload.Case) (v caseVerdict) {
	t.Helper()
	primary, replica := b.other, b.old
	run := func(mariadb, mysql string) {
		t.Helper()
		must(t, replica.Exec(testContext(t), in(replica.Server, mariadb, mysql)))
	}
	must(t, replica.SetWritable(testContext(t), true))
	must(t, replica.inSession(t, replica.reset, nil))
	primary.setUp(t, c)
	must(t, replica.Follow(testContext(t), primary.Server, 0))
	defer func() {
		run("STOP SLAVE", "STOP REPLICA")
		run("RESET SLAVE ALL", "RESET REPLICA ALL")
	}()
	if stopped := replica.follow(t, primary); stopped != "" {
		t.Fatal(stopped)
	}
	base := look(t, replica.Server).Executed
	for _, tx := range c.Transactions { // in the primary's domain, they would stop replication
		first := []string{"USE work", in(replica.Server, "SET gtid_domain_id=5", "DO 1")}
		must(t, replica.inSession(t, slices.Concat(first, tx.Settings, tx.Statements), workload.IsViolation))
	}
	must(t, replica.SetWritable(testContext(t), false))
	extra := since(t, replica.Server, base)
	if extra.Empty() {
		return caseVerdict{result: resultNoChange}
	}
	for _, tx := range c.Later {
		must(t, primary.inSession(t, slices.Concat([]string{"USE work"}, tx.Settings, tx.Statements),
			func(uint16) bool { return true }))
	}
	replica.follow(t, primary) // a conflict may stop it
	want := replica.dump(t)

	_, err := b.servers.Revert(testContext(t), RevertRequest{Server: addr(replica.Server), Set: extra})
	_, isFinal := errors.AsType[*model.FinalError](err)
	switch obstacle, isRefused := errors.AsType[*binlog.Obstacle](err); {
	case err == nil:
		v.result, want = resultEqual, primary.dump(t)
		run("START SLAVE", "START REPLICA")
		if stopped := replica.follow(t, primary); stopped != "" {
			v.fail("replication stops after the revert", stopped)
		}
	case errors.Is(err, ErrUnproved):
		v.fail("the proof failed", err)
		return caseVerdict{result: resultUnproved, faults: v.faults}
	case !isFinal:
		v.fail("the revert failed without a refusal", err)
	case c.Style == workload.Elsewhere:
		v.fail("a needless refusal", err)
	case isRefused:
		v.result = "refused: " + string(obstacle.Cause)
	default:
		v.result = "refused: by the applier"
	}
	if difference := replica.dump(t).differenceFrom(want); difference != "" {
		v.fail("wrong tables after the result "+v.result, difference)
	}
	if len(v.faults) > 0 {
		v.result = resultWrong
	}
	return v
}

// follow waits until a replica has all transactions of its primary, or until its applier stops. It
// then returns the error.
func (s *caseServer) follow(t *testing.T, primary *caseServer) (stopped string) {
	t.Helper()
	all := look(t, primary.Server).Executed
	eventually(t, "the replica", func() (bool, string) {
		st := look(t, s.Server)
		if source := st.Source(); source.SQL == topology.ThreadNo && source.SQLErrno != 0 {
			stopped = source.SQLError
		}
		return stopped != "" || st.Executed.Contains(all.Heads()), fmt.Sprintf("%+v", st.Source())
	})
	return stopped
}

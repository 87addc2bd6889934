package mysql

import (
	"fmt"
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/sqltext"
	"github.com/remora-ha/remora/test/lab"
)

func TestADrainDoesNotInventAHistory(t *testing.T) {
	only(t, lab.MySQL, "a replica whose executed transactions are reset")
	top := startReplication(t, lab.Spec{Servers: 2})
	leastPrivileges(t, top)
	next := top.Servers[1]
	write(t, top.Primary(), 1)
	hasWritten(t, next, 1)
	must(t, next.Exec(testContext(t), since82(t, next, "RESET MASTER", "RESET BINARY LOGS AND GTIDS")))
	p, _ := prober(t, addr(next), testConfig())
	eventually(t, "the probe to notice it", func() (bool, string) {
		v := probeWithin(t, p, testLimit)
		return v.State.Source() != nil && !v.State.Source().Forgotten.Empty(), fmt.Sprintf("%+v", v.State.Source())
	})
	err := timeOutWhilePolling(t, next, model.Step{Kind: model.ApplyRelayLog})
	if after := look(t, next).Executed; err == nil || !after.Empty() {
		t.Errorf("it counts %q as executed; the drain returned %v", after, err)
	}
}

// MySQL counts a connection that has ended for up to another second, if no acknowledgement arrives.
func TestReplicasThatReconnectAreNoUnknownClients(t *testing.T) {
	only(t, lab.MySQL, "MariaDB does not count connections that have ended")
	const dumpThreads = "SELECT COUNT(*) AS threads, SUM(STATE = 'Waiting to finalize termination') AS ending" +
		" FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%'"
	top := startReplication(t, lab.Spec{Servers: 2})
	s, primary, replica := servers(t, testConfig()), top.Servers[0], top.Servers[1]
	must(t, s.Do(testContext(t), model.Step{Kind: model.SetSemiSync, Target: addr(primary),
		SemiSync: &model.SemiSyncPlan{Source: true, WaitCount: 1, Timeout: topology.Forever}}))
	must(t, s.Do(testContext(t), model.Step{Kind: model.SetSemiSync, Target: addr(replica),
		SemiSync: &model.SemiSyncPlan{Replica: true}}))
	p, _ := prober(t, addr(primary), testConfig())
	overcounted := 0
	eventually(t, "readings while the server counts ended connections", func() (bool, string) {
		must(t, replica.StopReceiver(testContext(t)))
		must(t, replica.StartReceiver(testContext(t)))
		var ending int
		eventually(t, "the replica is connected", func() (bool, string) {
			row, err := primary.Row(testContext(t), dumpThreads)
			must(t, err)
			ending = sqltext.Row(row).Integer("ending")
			return sqltext.Row(row).Integer("threads") == ending+1, fmt.Sprint(row)
		})
		have := probeWithin(t, p, testLimit).State.SemiSync
		// If the threads exit during the reading, Remora cannot tell what they were, and counts them.
		after, err := primary.Row(testContext(t), dumpThreads)
		must(t, err)
		if ending >= 3 && sqltext.Row(after).Integer("ending") >= ending {
			overcounted++
			if have.Clients > 2 || have.Unlisted > 0 { // one connection may end during the reading
				t.Fatalf("%d connections have ended, and the state is %+v", ending, have)
			}
		}
		return overcounted >= 2, fmt.Sprint(overcounted, " readings")
	})
}

package mysql

import (
	"fmt"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/lab"
)

// On both flavors, a source does not send a transaction to a replica that already has it. So the
// replica does not acknowledge it, even after a reconnect. The commit waits until the next
// transaction is acknowledged.
func TestWhatAReplicaHasAlreadyIsNotAcknowledged(t *testing.T) {
	top := startReplication(t, lab.Spec{Servers: 3, Chain: map[int]int{2: 1}})
	leastPrivileges(t, top)
	s := servers(t, testConfig())
	primary, middle, last := top.Servers[0], top.Servers[1], top.Servers[2]
	must(t, s.Do(testContext(t), model.Step{Kind: model.SetSemiSync, Target: addr(primary),
		SemiSync: &model.SemiSyncPlan{Source: true, WaitCount: 1, Timeout: topology.Forever}}))
	done := writing(t, primary, 1)
	waits(t, primary)
	hasWritten(t, middle, 1)
	hasWritten(t, last, 1)

	acknowledging := &model.SemiSyncPlan{Replica: true}
	must(t, s.Do(testContext(t), model.Step{Kind: model.SetSemiSync, Target: addr(middle), SemiSync: acknowledging}))
	must(t, s.Do(testContext(t), model.Step{Kind: model.Repoint, Target: addr(last), Source: addr(primary),
		SemiSync: acknowledging}))
	p, _ := prober(t, addr(primary), testConfig())
	eventually(t, "commits that stand still beside two semi-sync replicas", func() (bool, string) {
		have := probeWithin(t, p, testLimit).State.SemiSync
		return have.Clients == 2 && have.Stalled.D() >= time.Second, fmt.Sprintf("%+v", have)
	})
	select {
	case err := <-done:
		t.Fatalf("the write was acknowledged: %v; then the simulation's servers are to do so too", err)
	default:
	}

	// The finding uses this: on MySQL, the waiting transactions are not in gtid_executed of the
	// primary.
	st := look(t, primary)
	for _, r := range []*lab.Server{middle, last} {
		have := look(t, r)
		if ahead := !st.Executed.Contains(have.Received()); !covers(have, st) || ahead != (r.Flavor() == lab.MySQL) {
			t.Errorf("%s has received %s, and the primary executed %s", r.Name, have.Received(), st.Executed)
		}
	}

	must(t, primary.Exec(testContext(t), "FLUSH STATUS"))
	must(t, <-done)
}

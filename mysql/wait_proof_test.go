package mysql

import (
	"context"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/lab"
)

func TestNoLoweringRunsAfterTheProof(t *testing.T) {
	top := bare(t, 2)
	ctx, primary, replica := testContext(t), top.Servers[0], top.Servers[1]
	next, _ := executorWithResults(t)
	waiting := &model.SemiSyncPlan{Source: true, WaitCount: 1, Timeout: topology.Forever}
	proof := model.Step{Kind: model.ProveWait, Target: addr(primary), SemiSync: waiting}
	if _, err := next.ProveWait(ctx, proof); err == nil {
		t.Error("it has proved a wait although semi-sync is off")
	}
	must(t, primary.Exec(ctx, "INSERT INTO lab.writes VALUES (1, 1)"))
	written := look(t, primary).Executed
	must(t, next.Do(ctx, model.Step{Kind: model.SetSemiSync, Target: addr(replica), SemiSync: &model.SemiSyncPlan{Replica: true}}))
	must(t, next.Do(ctx, model.Step{Kind: model.SetSemiSync, Target: addr(primary), SemiSync: waiting}))
	t.Cleanup(func() { must(t, primary.SetSemiSync(testContext(t), false)) })

	r := startRelay(t, primary, "SET GLOBAL ")
	former, _ := executorWithResults(t)
	must(t, former.Lock(ctx, r.addr, time.Now()))
	lowering := model.Step{Kind: model.SetSemiSync, Target: r.addr, SemiSync: &model.SemiSyncPlan{}}
	lowering.Limits.LowersWait = true
	bounded, cancel := context.WithCancel(ctx)
	done := make(chan error)
	go func() { done <- former.Do(bounded, lowering) }()
	<-r.holding

	before, err := next.ProveWait(ctx, proof)
	must(t, err)
	close(r.release)
	must(t, primary.Exec(ctx, "INSERT INTO lab.writes VALUES (1, 2)"))
	cancel()
	if err := <-done; err == nil || !look(t, primary).SemiSync.SourceEnabled || !before.Contains(written) {
		t.Errorf("the late statement returned %v; the proof has %s of %s", err, before, written)
	}
}

func TestTheRoleAtTheStartIsRead(t *testing.T) {
	if lab.DefaultFlavor() != lab.MariaDB {
		t.Skip("only MariaDB has init-rpl-role")
	}
	top := startReplication(t, lab.Spec{Servers: 2, Adjust: func(i int, o *lab.ServerOptions) { o.DropUnacked = i == 0 }})
	if with, without := look(t, top.Servers[0]), look(t, top.Servers[1]); !with.SemiSync.StartsAsReplica ||
		without.SemiSync.StartsAsReplica {
		t.Errorf("with the option: %+v; without: %+v", with.SemiSync, without.SemiSync)
	}
}

package mysql

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/lab"
)

// A step must check that semi-sync can be set before it changes anything.
func TestActsCheckTheSemiSyncPluginFirst(t *testing.T) {
	only(t, lab.MySQL, "MariaDB has semi-sync built in")
	top := startReplication(t, lab.Spec{Servers: 3})
	leastPrivileges(t, top)
	replica := top.Servers[1]
	unlogged(t, replica, "UNINSTALL PLUGIN rpl_semi_sync_source", "UNINSTALL PLUGIN rpl_semi_sync_replica")
	if have, other := look(t, replica).SemiSync, look(t, top.Servers[2]).SemiSync; !have.NoSource || !have.NoReplica ||
		other.NoSource || other.NoReplica {
		t.Errorf("its plugins are told as %+v, the other's as %+v", have, other)
	}
	s := servers(t, testConfig())
	acks := &model.SemiSyncPlan{Replica: true}
	for _, step := range []model.Step{
		{Kind: model.Repoint, Source: addr(top.Servers[2]), SemiSync: acks},
		{Kind: model.Repoint, Source: addr(top.Servers[0]), SemiSync: acks},
		{Kind: model.StartReplica, Source: addr(top.Servers[0]), SemiSync: acks},
		{Kind: model.SetSemiSync, SemiSync: acks},
		{Kind: model.Promote, SemiSync: &model.SemiSyncPlan{Source: true, WaitCount: 1}},
	} {
		step.Target = addr(replica)
		err := s.Do(testContext(t), step)
		if err == nil || !strings.Contains(err.Error(), "plugin is required but not installed") {
			t.Errorf("%s: %v", step, err)
		}
		if src := look(t, replica).Source(); src == nil || src.Addr != addr(top.Servers[0]) ||
			src.IO != topology.ThreadYes || src.SQL != topology.ThreadYes {
			t.Fatalf("after %s: %+v", step, src)
		}
	}
	// Without semi-sync, it can replicate.
	twice(t, s, model.Step{Kind: model.Repoint, Target: addr(replica), Source: addr(top.Servers[2]),
		SemiSync: &model.SemiSyncPlan{}})
}

package repair_test

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/test/scene"
)

func TestARestoredBackupMustReachTheBinaryLogsOfThePrimary(t *testing.T) {
	for start, isRefused := range map[string]bool{"0-1-90": true, "0-1-60": false} {
		b := scene.Primary("a").Replica("b", scene.Has("0-1-60", "0-1-60")).With(scene.LogsStartAt("a", start))
		_, no := repair.PlanRejoin(b.Assessed(), model.RejoinRequest{Server: scene.At("b"), Restored: true})
		if (no != nil) != isRefused {
			t.Errorf("the logs start at %s: %v", start, no)
		}
	}
}

func TestTheAdviceForAReplicaThatMustApplyItsRelayLogFirst(t *testing.T) {
	for _, tt := range []struct {
		received string
		io, sql  topology.Thread
		want     string
	}{
		{"0-1-100", topology.ThreadYes, topology.ThreadYes, "wait until c:3306 has applied its relay log"},
		{"0-1-100", topology.ThreadYes, topology.ThreadNo, "start only the SQL thread on c:3306"},
		{"0-1-100", topology.ThreadNo, topology.ThreadNo, "--clone"}, // MariaDB would delete the relay log
		{"0-1-60", topology.ThreadYes, topology.ThreadYes, "--clone"},
	} {
		b := scene.Primary("a").Replica("b").Replica("c", scene.Under("b"), scene.Has(tt.received, "0-1-60")).
			With(scene.LogsStartAt("a", "0-1-90"))
		scene.Source(b.Inst("c")).IO, scene.Source(b.Inst("c")).SQL = tt.io, tt.sql
		_, no := repair.PlanRejoin(b.Assessed(), model.RejoinRequest{Server: scene.At("c")})
		if no == nil || !strings.Contains(no.Remedy, tt.want) {
			t.Errorf("%+v: %+v", tt, no)
		}
	}
}

package leader

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/test/fake"
)

// leadNewCluster starts a leader with a new cluster, whose doctor reports an error until it is
// cured.
func leadNewCluster(t *testing.T, mode config.Mode, format int) (s *stage, ctl *Controller, cure func()) {
	s = newObservingStage(t)
	c := s.cfg.Clusters["main"]
	c.Mode = mode
	s.cfg.Clusters["main"], s.raft.Copy.Version = c, format
	var isCured atomic.Bool
	s.ports.Manage = func(ctx context.Context, cluster string, r api.ManageRequest) (api.ManageReply, error) {
		doctor := []model.Refusal{{Rule: "doctor", Message: "sync_binlog is 0", Overridable: true}}
		if isCured.Load() {
			doctor = nil
		}
		return s.leading().Controller(cluster).Manage(ctx, r, doctor)
	}
	ctl, _ = s.lead(1)
	fake.AdvanceTime(5 * time.Minute)
	if !s.main().Observed {
		t.Fatal("the cluster is managed although the doctor reports an error")
	}
	return s, ctl, func() {
		isCured.Store(true)
		fake.AdvanceTime(30 * time.Second)
	}
}

func TestANewClusterIsManagedWhenItPassesTheChecks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, ctl, cure := leadNewCluster(t, config.Manage, ledger.Version)
		saysWhy := func() bool {
			return slices.ContainsFunc(ctl.LastExamination().Findings, func(f model.Finding) bool {
				return f.Code == "ManageRefused" && strings.Contains(f.Message, "sync_binlog is 0")
			})
		}
		if !saysWhy() {
			t.Errorf("the findings are %+v", ctl.LastExamination().Findings)
		}
		if cure(); s.main().Observed || saysWhy() {
			t.Fatal("the cluster is still observed")
		}
		if _, err := ctl.Release(t.Context(), api.ManageRequest{By: "ann"}); err != nil {
			t.Fatal(err)
		}
		if cure(); !s.main().Observed {
			t.Error("the release was undone")
		}
	})
}

func TestOtherClustersWaitForAPerson(t *testing.T) {
	for name, x := range map[string]struct {
		mode       config.Mode
		format     int
		isReleased bool
	}{
		"observe":            {config.Observe, ledger.Version, false},
		"before the upgrade": {config.Manage, 1, false},
		"released":           {config.Manage, ledger.Version, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, ctl, cure := leadNewCluster(t, x.mode, x.format)
			if x.isReleased {
				if _, err := ctl.Release(t.Context(), api.ManageRequest{By: "ann"}); err != nil {
					t.Fatal(err)
				}
			}
			if cure(); !s.main().Observed {
				t.Errorf("%s: the cluster is managed", name)
			}
		})
	}
}

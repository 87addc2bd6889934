package leader

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/test/fake"
)

// newObservingStage is a stage whose cluster is only observed, and not in the ledger yet.
func newObservingStage(t *testing.T) *stage {
	s := newStageWith(t, policy.Hooks{OnDetection: one("page")}, proxied)
	c := s.cfg.Clusters["main"]
	c.Mode, c.Seeds = config.Observe, []topology.Addr{fake.A, fake.B}
	s.cfg.Clusters["main"] = c
	s.raft.Copy = ledger.NewState()
	return s
}

func TestAnObservedClusterIsFollowedAndNotChanged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newObservingStage(t)
		ctl, _ := s.lead(1)
		fake.AdvanceTime(10 * time.Second)
		if c := s.main(); !c.Observed || c.Route.Writer != fake.A {
			t.Fatalf("the ledger has %+v", c)
		}
		s.set(fake.A, true)
		fake.AdvanceTime(10 * time.Second)
		if got := ctl.LastExamination().Suppressed.Actions(); len(got) != 1 || !strings.HasPrefix(got[0], "failover from a") {
			t.Errorf("suppressed: %q", got)
		}
		s.mu.Lock() // another tool promotes b
		s.open[fake.B], s.source[fake.B] = true, ""
		s.mu.Unlock()
		fake.AdvanceTime(10 * time.Second)
		if w := s.main().Route.Writer; w != fake.B {
			t.Errorf("the primary is %s", w)
		}
		s.set(fake.A, false) // and the old primary returns without a source, and accepts writes
		fake.AdvanceTime(10 * time.Second)
		if w := s.main().Route.Writer; w != fake.B {
			t.Errorf("with two writable servers the primary is %s", w)
		}
		s.want("steps on servers", s.done())
		s.want("hooks", s.lines())
		var refused *api.RefusedError
		if _, err := ctl.Recover(t.Context(), switchover("s")); !errors.As(err, &refused) ||
			refused.Refusals[0].Rule != "observed" {
			t.Errorf("a switchover: %v", err)
		}
		if list := s.main().Recoveries; len(list) != 1 || list[0].Intent.Kind != model.KindSuppressed {
			t.Errorf("the history: %+v", list)
		}
	})
}

func TestATakeoverIsRefusedOnceAndThenRemoraRepairs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newObservingStage(t)
		ctl, _ := s.lead(1)
		fake.AdvanceTime(10 * time.Second)
		s.mu.Lock()
		s.open[fake.B] = true
		s.mu.Unlock()
		fake.AdvanceTime(5 * time.Second)
		s.want("steps before the takeover", s.done())
		reply, err := ctl.Manage(t.Context(), api.ManageRequest{DryRun: true}, nil)
		if err != nil || len(reply.Refusals) > 0 || len(reply.Changes) == 0 || !s.main().Observed {
			t.Fatalf("dry run: %+v, %v", reply, err)
		}
		doctor := []model.Refusal{{Rule: "doctor", Message: "the binary log is off"}}
		if _, err := ctl.Manage(t.Context(), api.ManageRequest{By: "ann"}, doctor); err == nil || !s.main().Observed {
			t.Fatalf("a takeover although the doctor reports an error: %v", err)
		}
		if _, err := ctl.Manage(t.Context(), api.ManageRequest{By: "ann"}, nil); err != nil || s.main().Observed {
			t.Fatal(err)
		}
		fake.AdvanceTime(5 * time.Second)
		if len(s.done()) == 0 {
			t.Error("nothing was repaired after the takeover")
		}
		epoch := s.main().Route.Epoch
		if _, err := ctl.Manage(t.Context(), api.ManageRequest{By: "ann"}, nil); err != nil || s.main().Route.Epoch != epoch {
			t.Errorf("a repetition of the takeover: %v; the epoch was %d, and is %d", err, epoch, s.main().Route.Epoch)
		}
	})
}

// The configuration still says `observe` after a takeover.
func TestAClusterThatWasTakenOverIsNotObservedAgainWithANewLedger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newObservingStage(t)
		s.lead(1)
		h := peer.Report{Node: "n1", ID: "n1", Seq: 1, Started: time.Now(), Proxy: true,
			Acknowledged: map[string]uint64{"main": 9}}
		s.leading().Evidence.Add(h, time.Now()) // the report is stored before its registration is committed
		fake.AdvanceTime(200 * time.Millisecond)
		h.Seq++
		if _, err := s.SubmitReport(t.Context(), h); err != nil {
			t.Fatal(err)
		}
		fake.AdvanceTime(10 * time.Second)
		if c := s.main(); c.Observed || len(c.Servers) == 0 {
			t.Errorf("the ledger has %+v", c)
		}
	})
}

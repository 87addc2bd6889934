package leader

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/leader/history"
	"github.com/remora-ha/remora/test/fake"
	"github.com/remora-ha/remora/test/scene"
)

func withoutFailovers(s *stage) {
	c := s.cfg.Clusters["main"]
	c.Policy.Failover = policy.Manual
	s.cfg.Clusters["main"] = c
}

func TestTheHistoryContainsAnOutageWithoutAFailover(t *testing.T) {
	for name, restarted := range map[string]bool{"one leader": false, "the leader restarts meanwhile": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStage(t, policy.Hooks{})
				withoutFailovers(s)
				_, end := s.lead(1)
				failed := time.Now()
				s.set(fake.A, true)
				fake.AdvanceTime(20 * time.Second)
				if restarted {
					end()
					s.lead(2)
				}
				fake.AdvanceTime(20 * time.Second)
				s.want("the history during the outage", s.history())
				took := time.Since(failed)
				if restarted { // then nobody knows when the primary was last writable
					took -= 20 * time.Second
				}
				s.set(fake.A, false)
				fake.AdvanceTime(time.Minute)
				s.want("the history", s.history(), "main-1 aborted")
				r := s.main().Recoveries[0]
				if r.Intent.Kind != model.KindOutage || r.Intent.From != fake.A || r.Intent.Code != "DeadMaster" ||
					!strings.Contains(r.Error, "failover: manual") {
					t.Errorf("%+v", r)
				}
				if w := r.Interruption(); (w.Took.D()-took).Abs() > 3*time.Second || w.AtMost == restarted ||
					w.AtLeast != restarted {
					t.Errorf("writes were impossible for %s, the history says %+v", took, w)
				}
			})
		})
	}
}

// Otherwise the history would soon contain nothing else, and the anti-flap period would be lost.
func TestAPrimaryThatCrashesAgainAndAgainIsOneOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, policy.Hooks{})
		withoutFailovers(s)
		s.lead(1)
		fake.AdvanceTime(5 * time.Second)
		began := time.Now()
		for range 5 {
			s.set(fake.A, true)
			fake.AdvanceTime(10 * time.Second)
			s.set(fake.A, false)
			fake.AdvanceTime(10 * time.Second)
		}
		if list := s.main().Recoveries; len(list) != 1 || list[0].Intent.At.Sub(began) > 2*time.Second ||
			list[0].EndedAt.Sub(began) < 80*time.Second {
			t.Errorf("the history is %+v", list)
		}
	})
}

func TestAnOutageWithAFailoverIsNotRecordedTwice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, policy.Hooks{})
		s.lead(1)
		s.set(fake.A, true)
		fake.AdvanceTime(10 * time.Second)
		s.set(fake.A, false)
		fake.AdvanceTime(time.Minute)
		s.want("the history", s.history(), "main-1 succeeded")
	})
}

func (s *stage) pause(t *testing.T, until time.Time) {
	t.Helper()
	res, err := s.raft.Apply(t.Context(), ledger.Command{ID: "pause " + until.String(), At: time.Now(),
		Pause: &ledger.Pause{Paused: model.Paused{By: "ann", Reason: "disks", Until: until}}})
	if err != nil || res.Refused != "" {
		t.Fatal(res, err)
	}
}

func TestAPauseSuppressesAFailoverUntilItEnds(t *testing.T) {
	for name, restarted := range map[string]bool{"one leader": false, "the leader changes meanwhile": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStage(t, policy.Hooks{})
				_, end := s.lead(1)
				s.pause(t, time.Now().Add(time.Minute))
				s.set(fake.A, true)
				fake.AdvanceTime(30 * time.Second)
				if restarted {
					end()
					s.lead(2)
				}
				fake.AdvanceTime(20 * time.Second)
				list := s.main().Recoveries
				if len(list) != 1 || list[0].Intent.Kind != model.KindSuppressed || list[0].Intent.To != fake.B ||
					!strings.Contains(list[0].Error, "paused by ann") {
					t.Fatalf("the history during the pause: %+v", list)
				}
				s.want("steps during the pause", s.done())
				fake.AdvanceTime(20 * time.Second)
				if s.main().Route.Writer != fake.B {
					t.Errorf("no failover after the pause: %+v", s.main().Route)
				}
				if list := s.main().Recoveries; len(list) != 2 || list[1].Intent.Kind != model.KindFailover {
					t.Errorf("the history after the pause: %+v", list)
				}
			})
		})
	}
}

func TestALaterOutageDoesNotHideAPossibleLoss(t *testing.T) {
	for name, opens := range map[string]bool{"writes resumed in between": true, "the outage continued": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStage(t, policy.Hooks{})
				c := s.cfg.Clusters["main"]
				c.Policy.Repair.ReadOnlyPrimary = policy.ReadOnlyNever
				s.cfg.Clusters["main"], s.unsynced, s.born = c, true, time.Now()
				withoutFailovers(s)
				s.lead(1)
				for _, change := range []func(){
					func() { s.down[fake.A] = true },
					func() { s.down[fake.A], s.open[fake.A], s.born = false, false, time.Now() },
					func() { s.open[fake.A] = opens },
					func() { s.down[fake.A] = true },
					func() { s.down[fake.A], s.open[fake.A] = false, true },
				} {
					s.mu.Lock()
					change()
					s.mu.Unlock()
					fake.AdvanceTime(10 * time.Second)
				}
				if list := s.main().Recoveries; !slices.ContainsFunc(list,
					func(r model.Recovery) bool { return r.Loss().HasLoss }) {
					t.Errorf("the history is %+v", list)
				}
			})
		})
	}
}

// A merged record sends no event, so a loss needs a record of its own.
func TestARepeatedOutageIsCountedAndMergedUnlessItLosesData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, policy.Hooks{})
		ctl, _ := s.lead(1)
		raft, counters := ctl.Ports.Consensus, history.NewCounters(time.Now())
		o := history.Outages{Cluster: "main", Log: ctl.Log, Proposer: ctl.Proposer, Raft: raft}
		for _, lost := range [][]model.LostPart{nil, nil, {{Message: "a returned with older data"}}} {
			fake.AdvanceTime(time.Second)
			before := raft.State()
			o.Record(t.Context(), &model.Input{PastRecoveries: model.PastRecoveries{NextID: s.main().NextID()}},
				&ledger.Decline{Lost: lost,
					Intent: model.Intent{Cluster: "main", Kind: model.KindOutage, From: fake.A, At: time.Now()}})
			counters.Note(before, raft.State(), []string{"main"})
		}
		s.want("the history", s.history(), "main-1 aborted", "main-2 aborted")
		registry := prometheus.NewRegistry()
		registry.MustRegister(counters.Recoveries.WithLabelValues("outage", "aborted"))
		families, _ := registry.Gather()
		if n := families[0].GetMetric()[0].GetCounter().GetValue(); n != 3 {
			t.Errorf("%v outages were counted, want 3", n)
		}
	})
}

func TestAPrimaryThatReturnsDoesNotHideItsDeath(t *testing.T) {
	for _, code := range []model.Code{"UnreachableMaster", "PrimaryStuck", "PrimaryTooManyConnections"} {
		synctest.Test(t, func(t *testing.T) {
			s := newStage(t, policy.Hooks{})
			ctl, _ := s.lead(1)
			o := history.Outages{Cluster: "main", Log: ctl.Log, Proposer: ctl.Proposer, Raft: ctl.Ports.Consensus}
			c := scene.Three().With(func(in *model.Input) { in.NextID = s.main().NextID() }).Assessed()
			c.Snapshot.Cluster = "main"
			outage := func(state model.State, code model.Code) *model.Examination {
				v := &model.Examination{State: state, Findings: []model.Finding{{Code: code, Server: c.PrimaryAddr}}}
				v.Writes.Possible = model.WritesImpossible
				return v
			}
			o.Note(t.Context(), c, outage(model.StateWriterDown, "DeadMaster"))
			o.Note(t.Context(), c, outage(model.StateWritesBlocked, code))
			o.Note(t.Context(), c, &model.Examination{State: model.StateHealthy})
			if list := s.main().Recoveries; len(list) != 1 || list[0].Intent.Code != "DeadMaster" {
				t.Errorf("after %s, the history is %+v", code, list)
			}
		})
	}
}

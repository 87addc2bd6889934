package leader

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/leader/recovery"
	"github.com/remora-ha/remora/test/fake"
)

// After a switchover proxies need a moment to apply the new route. Another switchover must wait for
// them and not be refused.
func TestASwitchoverWaitsForProxiesThatFollowTheLastOne(t *testing.T) {
	for name, c := range map[string]struct {
		follows, least, most time.Duration
	}{
		"at once":             {0, 0, 0},
		"half a second later": {500 * time.Millisecond, 500 * time.Millisecond, 500*time.Millisecond + 2*recovery.BehindPoll},
		"never":               {time.Hour, recovery.MaxBehind, recovery.MaxBehind + 2*recovery.BehindPoll},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStageWith(t, policy.Hooks{}, proxied)
				s.cfg.Nodes = append(s.cfg.Nodes, config.Node{Name: "n3", API: "n3:1"})
				d, _ := s.lead(1)
				h := peer.Report{Node: "n3", ID: "n3", Started: time.Now(), Proxy: true, TTL: s.cfg.Lease.TTL,
					FenceTime: s.cfg.Lease.FenceTime}
				acknowledge := func(epoch uint64) {
					h.Seq++
					h.Index, h.Proxies = s.raft.State().Index, map[string]topology.Proxy{"main": {Node: "n3", Epoch: epoch}}
					if _, err := s.SubmitReport(context.Background(), h); err != nil {
						t.Error(err)
					}
				}
				epoch := s.raft.State().Clusters["main"].Route.Epoch
				acknowledge(epoch - 1)
				if c.follows == 0 {
					acknowledge(epoch)
				}
				defer time.AfterFunc(c.follows, func() { acknowledge(epoch) }).Stop()
				began := time.Now()
				now := d.preparer.AwaitReady(t.Context(), &model.Request{Kind: model.KindSwitchover})
				if refused := explain.Examine(assess.Of(&now)).Decision.Refusals; (len(refused) == 0) != (name != "never") {
					t.Errorf("refused: %v", refused)
				}
				if took := time.Since(began); took < c.least || took > c.most {
					t.Errorf("it took %v", took)
				}
			})
		})
	}
}

// A switchover waits for a replica that may soon have caught up. It refuses one that lags by more
// at once, before it waits for sessions.
func TestASwitchoverToAReplicaThatLagsIsRefusedAtOnce(t *testing.T) {
	for name, c := range map[string]struct{ lag, least, most time.Duration }{
		"by a minute":      {time.Minute, 0, time.Second},
		"by three seconds": {3 * time.Second, recovery.MaxBehind, recovery.MaxBehind + time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStageWith(t, policy.Hooks{}, proxied)
				s.lag = topology.Duration(c.lag)
				d, _ := s.lead(1)
				asked := time.Now()
				_, err := d.Recover(t.Context(), switchover("one"))
				if refused := (*api.RefusedError)(nil); !errors.As(err, &refused) || refused.Refusals[0].Rule != "lag" {
					t.Errorf("it was not refused because of the lag: %v", err)
				}
				if took := time.Since(asked); took < c.least || took > c.most {
					t.Errorf("it took %v", took)
				}
			})
		})
	}
}

// busyPrimary has a long transaction that ends some time after the first question.
type busyPrimary struct {
	Tester
	long  time.Duration
	quiet time.Time
}

func (b *busyPrimary) Test(_ context.Context, addr topology.Addr, _ bool) model.ServerTest {
	return model.ServerTest{Server: addr, At: time.Now()}
}

func (*busyPrimary) StoredPrograms(context.Context, topology.Addr) (diagnostics.StoredPrograms, error) {
	return diagnostics.StoredPrograms{WereRead: true}, nil
}

func (*busyPrimary) OpenTransactions(context.Context, topology.Addr) (open []uint64, idle int, err error) {
	return nil, 0, nil
}

func (b *busyPrimary) AwaitShortTransactions(ctx context.Context, _ topology.Addr) error {
	async.Sleep(ctx, b.long)
	b.quiet = time.Now()
	return ctx.Err()
}

func TestWritesAreNotPausedDuringALongTransaction(t *testing.T) {
	for name, long := range map[string]time.Duration{"of a second": time.Second, "that does not end": time.Hour} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStageWith(t, policy.Hooks{}, proxied)
				primary := &busyPrimary{long: long}
				s.ports.Testers = map[string]Tester{"main": primary}
				s.build()
				d, _ := s.lead(1)
				asked := time.Now()
				if _, err := d.Recover(t.Context(), switchover("one")); err != nil {
					t.Fatal(err)
				}
				fake.AdvanceTime(10 * time.Second)
				s.want("the history", s.history(), "main-1 succeeded")
				drain := s.cfg.Clusters["main"].Policy.Switchover.GracePeriod.D()
				if waited := primary.quiet.Sub(asked); waited < min(long, drain) || waited > drain+time.Second {
					t.Errorf("it waited for %s", waited)
				}
				if held := s.held(); held.After(primary.quiet) || held.Before(asked) {
					t.Errorf("the sessions were opened at %s, not between the request and the pause", held)
				}
				for _, step := range s.main().Recoveries[0].Steps {
					if step.Step.Kind == model.SetReadOnly && step.Started.Before(primary.quiet) {
						t.Errorf("writes were stopped %s too early", primary.quiet.Sub(step.Started))
					}
				}
			})
		})
	}
}

func TestASwitchoverThatHasJustBecomePossibleIsPreparedToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, policy.Hooks{})
		d, _ := s.lead(1)
		s.set(fake.B, true)
		fake.AdvanceTime(5 * time.Second)
		preparations := 0
		d.preparer.PrepareAgents = func(context.Context, string, bool) { preparations++ }
		s.set(fake.B, false) // no probe has noticed this yet
		r := switchover("r1")
		r.To = fake.B
		if _, err := d.Recover(t.Context(), r); err != nil || preparations != 1 {
			t.Errorf("%d preparations, %v", preparations, err)
		}
	})
}

// The old leader would refuse the switchover with outdated reports, and advise to force it.
func TestThePreparationOfASwitchoverEndsWithTheTerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, policy.Hooks{})
		d, end := s.lead(1)
		d.preparer.PrepareAgents = func(ctx context.Context, _ string, _ bool) {
			end()
			<-ctx.Done()
		}
		asked := time.Now()
		_, err := d.Recover(t.Context(), switchover("r1"))
		if took := time.Since(asked); !errors.Is(err, api.ErrNotLeader) || took > 3*time.Second {
			t.Errorf("after %s: %v", took, err)
		}
	})
}

// slowTests need a second for each test of a server.
type slowTests struct{ busyPrimary }

func (b *slowTests) Test(ctx context.Context, addr topology.Addr, withPreflight bool) model.ServerTest {
	async.Sleep(ctx, time.Second)
	return b.busyPrimary.Test(ctx, addr, withPreflight)
}

func TestTheProxiesArePreparedWhileTheServersAreTested(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStageWith(t, policy.Hooks{}, proxied)
		s.ports.Testers = map[string]Tester{"main": &slowTests{}}
		s.build()
		d, _ := s.lead(1)
		fake.AdvanceTime(5 * time.Second)
		asked := time.Now()
		var after []time.Duration
		d.preparer.PrepareAgents = func(context.Context, string, bool) { after = append(after, time.Since(asked)) }
		if _, err := d.Recover(t.Context(), switchover("one")); err != nil || len(after) != 1 || after[0] >= time.Second {
			t.Errorf("preparations after %v, %v", after, err)
		}
	})
}

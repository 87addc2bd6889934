package sidecar

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/agent"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/external"
	"github.com/remora-ha/remora/sidecar/lease"
	"github.com/remora-ha/remora/sidecar/reporting"
	"github.com/remora-ha/remora/test/fake"
)

// agentFleet connects agents to the receiver of a leader, in virtual time.
type agentFleet struct {
	*reporting.Receiver
	t       *testing.T
	raft    *fake.Raft
	names   []string
	proxies []*fake.Proxy

	routeRequests  atomic.Int64
	forwarded      atomic.Int64 // requests to the follower
	isLeaderCutOff atomic.Bool  // only the follower reaches it
	mu             sync.Mutex
	downUntil      time.Time
	cancels        []func()
}

func newAgentFleet(t *testing.T, agents int) *agentFleet {
	cfg, clock, log := config.Default(), lease.GoClock(), slog.New(slog.DiscardHandler)
	cfg.Node, cfg.Nodes = "n1", []config.Node{{Name: "n1", API: "n1:1", Witness: true}}
	cfg.Clusters = map[string]policy.Cluster{"main": {Hostgroups: topology.Hostgroups{Writer: 1, Reader: 2}}}
	f := &agentFleet{t: t, raft: fake.NewRaft("n1")}
	f.raft.Follow(&cfg)
	f.raft.MustApply(t, ledger.Command{Discover: &ledger.Discover{Cluster: "main",
		Addrs: []topology.Addr{fake.A, fake.B}}})
	f.raft.MustApply(t, ledger.Command{SetRoute: &ledger.SetRoute{Cluster: "main", Writer: fake.A}})
	f.Receiver = &reporting.Receiver{Config: &cfg, Consensus: f.raft, Proposer: consensus.Proposer{Raft: f.raft},
		Evidence: reporting.NewEvidence(cfg.Lease, clock().Boot), Clock: clock, Log: log}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	for i := range agents {
		own, proxy := config.Default(), &fake.Proxy{}
		own.Node, own.Role, own.Join = fmt.Sprint("pod-", i), "agent", []string{"n1:1", "n2:1"}
		a, err := NewAgent(own, external.Ports{Proxy: proxy}, func(addr string) agent.Voter { return voterAt{f, addr} }, log, "test")
		if err != nil {
			t.Fatal(err)
		}
		f.names, f.proxies = append(f.names, a.Name()), append(f.proxies, proxy)
		running.Go(func() { a.Run(t.Context()) })
	}
	fake.AdvanceTime(5 * time.Second)
	f.wantMode(topology.Open)
	return f
}

// interrupt breaks all connections, and refuses new ones for some time.
func (f *agentFleet) interrupt(d time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.downUntil = time.Now().Add(d)
	for _, cancel := range f.cancels {
		cancel()
	}
}

// voterAt is the leader, or the follower "n2:1", which forwards the requests.
type voterAt struct {
	*agentFleet
	addr string
}

func (f voterAt) connect(ctx context.Context) (_ context.Context, ok bool) {
	if f.addr == "n2:1" {
		f.forwarded.Add(1)
	} else if f.isLeaderCutOff.Load() {
		<-ctx.Done()
		return ctx, false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	ctx, cancel := context.WithCancel(ctx)
	f.cancels = append(f.cancels, cancel)
	return ctx, !time.Now().Before(f.downUntil)
}

func (f voterAt) SubmitAgentReport(ctx context.Context, h peer.AgentReport) (peer.AgentReply, error) {
	if ctx, ok := f.connect(ctx); ok {
		return f.ReceiveAgent(ctx, h, nil)
	}
	return peer.AgentReply{}, io.EOF
}

func (f voterAt) AwaitRoutes(ctx context.Context, r peer.RoutesRequest) (peer.Routes, error) {
	f.routeRequests.Add(1)
	if ctx, ok := f.connect(ctx); ok {
		return f.Receiver.AwaitRoutes(ctx, r, nil)
	}
	return peer.Routes{}, io.EOF
}

func (f *agentFleet) wantMode(want topology.Mode) {
	f.t.Helper()
	for i, p := range f.proxies {
		if got := p.Routes(); got != want {
			f.t.Fatalf("the proxy of %s is %q, want %q", f.names[i], got, want)
		}
	}
}

// wantReports fails if an agent is silent at any moment of a period.
func (f *agentFleet) wantReports(d time.Duration) {
	f.t.Helper()
	for began := time.Now(); time.Since(began) < d; fake.AdvanceTime(10 * time.Millisecond) {
		for _, name := range f.names {
			if f.Evidence.IsSilent(name, f.Clock().Boot) {
				f.t.Fatalf("%s is silent after %s", name, time.Since(began))
			}
		}
	}
}

// This happens whenever a voter restarts. A switchover would not pause the proxy of a silent agent.
func TestAnAgentThatLosesItsConnectionIsNotSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newAgentFleet(t, 3)
		for range 10 {
			f.interrupt(100 * time.Millisecond)
			f.wantReports(1100 * time.Millisecond)
		}
	})
}

func TestASwitchoverWaitsForASilentAgentUntilItsLeaseExpires(t *testing.T) {
	for name, c := range map[string]struct{ before, after, least, most time.Duration }{
		"it returns":       {400 * time.Millisecond, 500 * time.Millisecond, 500 * time.Millisecond, 1500 * time.Millisecond},
		"it has just died": {400 * time.Millisecond, time.Hour, time.Second, 2500 * time.Millisecond},
		"it died earlier":  {3 * time.Second, time.Hour, 0, 0},
	} {
		for _, movesSessions := range []bool{true, false} {
			synctest.Test(t, func(t *testing.T) {
				f := newAgentFleet(t, 1)
				f.interrupt(c.before + c.after)
				fake.AdvanceTime(c.before)
				began := time.Now()
				f.PrepareAgents(t.Context(), "main", movesSessions)
				if took := time.Since(began); took < c.least || took > c.most {
					t.Errorf("%s: the preparation took %s", name, took)
				}
			})
		}
	}
}

func TestAnAgentEndsAHoldByItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newAgentFleet(t, 3)
		epoch := f.raft.State().Clusters["main"].Route.Epoch
		go f.HoldAgents(t.Context(), "main", peer.Hold{ID: "1", Epoch: epoch, For: topology.Duration(time.Hour)})
		fake.AdvanceTime(model.MaxHold / 2)
		f.wantMode(topology.Paused)
		fake.AdvanceTime(model.MaxHold)
		f.wantMode(topology.Open)
	})
}

func TestManyAgentsOpenAtOnceAfterAPause(t *testing.T) {
	const agents, moment = 40, 50 * time.Millisecond
	ends := map[string]ledger.Command{
		"a new primary": {CommitRoute: &ledger.CommitRoute{Cluster: "main", IntentID: "i1", Writer: fake.B}},
		"a rollback": {Conclude: &ledger.Conclude{Cluster: "main", IntentID: "i1", Outcome: model.RolledBack,
			To: fake.A}},
	}
	for name, end := range ends {
		for _, pause := range []time.Duration{0, 4 * moment, 10 * moment, 100 * moment} {
			t.Run(fmt.Sprint(name, " after ", pause), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					f := newAgentFleet(t, agents)
					f.routeRequests.Store(0)
					f.raft.MustApply(t, ledger.Command{Begin: &ledger.Begin{Expect: f.raft.State().Clusters["main"].Route.Epoch,
						Intent: model.Intent{ID: "i1", Cluster: "main", Kind: model.KindSwitchover, From: fake.A, To: fake.B,
							Deadline: time.Now().Add(time.Minute)}}})
					synctest.Wait()
					f.wantReports(pause)
					f.wantMode(topology.Paused)
					if n := f.routeRequests.Load(); pause < 10*moment && n > agents/2 {
						t.Errorf("%d requests for routes during a short pause", n)
					}
					f.raft.MustApply(t, end)
					f.wantReports(moment)
					f.wantMode(topology.Open)
					f.wantReports(3 * time.Second)
				})
			})
		}
	}
}

func TestManyAgentsGetNewReadReplicasWithTheirHeartbeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const agents = 110
		f := newAgentFleet(t, agents)
		f.routeRequests.Store(0)
		res := f.raft.MustApply(t, ledger.Command{SetRoute: &ledger.SetRoute{Cluster: "main", Writer: fake.A,
			Expect: f.raft.State().Clusters["main"].Route.Epoch, Readers: []topology.Reader{{Addr: fake.B}}}})
		if f.wantReports(750 * time.Millisecond); f.routeRequests.Load() > 0 {
			t.Errorf("%d additional requests", f.routeRequests.Load())
		}
		if f.Evidence.IsApplying("main", res.Epoch, f.raft.State(), f.Clock().Boot) {
			t.Error("an agent has not applied the route")
		}
	})
}

func TestAnAgentUsesAFollowerOnlyWhileItCannotReachTheLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newAgentFleet(t, 3)
		f.isLeaderCutOff.Store(true)
		fake.AdvanceTime(10 * time.Second)
		f.wantReports(time.Minute) // its attempts to return cost no report
		f.isLeaderCutOff.Store(false)
		f.wantReports(35 * time.Second)
		f.forwarded.Store(0)
		if f.wantReports(5 * time.Second); f.forwarded.Load() > 0 {
			t.Errorf("%d requests were still forwarded", f.forwarded.Load())
		}
	})
}

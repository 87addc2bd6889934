package leader

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/test/fake"
)

// proxy simulates a ProxySQL of n1 that applies each route after a delay.
func (s *stage) proxy(ctx context.Context, delay time.Duration) {
	h := peer.Report{
		Node: "n1", ID: "n1", Started: time.Now(), Proxy: true, TTL: s.cfg.Lease.TTL, FenceTime: s.cfg.Lease.FenceTime,
	}
	for ctx.Err() == nil {
		if s.leading() != nil {
			r := s.main().Desired()
			if now := h.Proxies["main"]; now.Epoch != r.Epoch {
				<-time.After(delay)
				h.Proxies = map[string]topology.Proxy{"main": {Epoch: r.Epoch, Writer: r.Writer, Mode: r.Mode,
					LedgerEpoch: r.Epoch}}
			}
			h.Seq, h.Index = h.Seq+1, s.raft.State().Index
			if _, err := s.SubmitReport(ctx, h); err != nil && ctx.Err() == nil {
				s.t.Error(err)
			}
		}
		<-time.After(10 * time.Millisecond)
	}
}

func TestARecoveryRecordsWhenProxiesHeldWritesAndOpened(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStageWith(t, policy.Hooks{}, proxied)
		s.cfg.Nodes = []config.Node{{Name: "n1", API: "n1:1"}}
		ctx, stop := context.WithCancel(context.Background())
		var proxy sync.WaitGroup
		proxy.Go(func() { s.proxy(ctx, 100*time.Millisecond) })
		defer proxy.Wait()
		defer stop()
		s.lead(1)
		fake.AdvanceTime(5 * time.Second)
		reply, err := s.Recover(context.Background(), "main", switchover("r1"))
		if err != nil || reply.Recovery == "" {
			t.Fatal(reply, err)
		}
		fake.AdvanceTime(5 * time.Second)
		r := s.main().Last()
		if r == nil || !r.Intent.Is("r1") {
			t.Fatalf("the last recovery is %+v", r)
		}
		w := r.Interruption()
		if w == nil || !w.AtMost || w.AtLeast || r.WritesHeldAt.Sub(r.Intent.At) < 100*time.Millisecond ||
			r.WritesOpenedAt.Sub(r.RoutedAt) < 100*time.Millisecond {
			t.Errorf("started %s, held %s, routed %s, opened %s: %+v", r.Intent.At, r.WritesHeldAt, r.RoutedAt,
				r.WritesOpenedAt, w)
		}
	})
}

package leader

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/monitor"
)

// findNamesEvery is how often the leader checks which servers answer at the names in the proxies.
const findNamesEvery = 30 * time.Second

// proxyNames finds out which servers the proxies know under other names, such as DNS names. It
// compares the servers that answer, so it also works for a second network interface.
type proxyNames struct {
	raft       Consensus
	cluster    string
	cfg        *config.Config
	observer   *monitor.Monitor
	background *sync.WaitGroup
	wake       func()

	mu      sync.Mutex
	found   map[topology.Addr]topology.Addr // see [routing.RowsOf]; replaced, never changed
	asked   []topology.Addr
	askedAt time.Time
}

// rows returns the rows that the route should have.
func (p *proxyNames) rows(c *model.Input) []topology.Row {
	p.mu.Lock()
	defer p.mu.Unlock()
	return routing.RowsOf(&c.Snapshot, p.found)
}

// findSoon runs find in the background if the names have changed or their result is old.
func (p *proxyNames) findSoon(ctx context.Context, c *model.Input) {
	names := routing.UnknownNames(&c.Snapshot)
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(names) > 0 && (!slices.Equal(names, p.asked) || time.Since(p.askedAt) > findNamesEvery) {
		p.asked, p.askedAt = names, time.Now()
		own := *c
		p.background.Go(func() {
			p.find(ctx, &own)
			p.wake()
		})
	}
}

// find reads the servers at the unknown names that discovery.allow permits.
func (p *proxyNames) find(ctx context.Context, c *model.Input) {
	ctx, cancel := context.WithTimeout(ctx, 2*c.Policy.Detection.Timeout.D())
	defer cancel()
	var reading sync.WaitGroup
	for _, name := range routing.UnknownNames(&c.Snapshot) {
		if (!p.cfg.Current().Discovery.Allows(name) && !slices.Contains(p.raft.State().Spec(p.cluster).Seeds, name)) ||
			c.Policy.Server(name).Ignore || slices.Contains(p.raft.State().Spec(p.cluster).Upstream.ForwardTo, name) {
			continue
		}
		reading.Go(func() {
			prober := p.observer.Prober(p.cluster, name, func() {})
			defer prober.Close()
			if v := prober.Probe(ctx); v.Reach == topology.Answered {
				p.note(name, c.Snapshot.ServerLike(v.State))
			}
		})
	}
	reading.Wait()
}

func (p *proxyNames) note(name, server topology.Addr) {
	p.mu.Lock()
	defer p.mu.Unlock()
	found := map[topology.Addr]topology.Addr{}
	maps.Copy(found, p.found)
	found[name], p.found = server, found
}

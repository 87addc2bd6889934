package leader

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/internal/sample"
	"github.com/remora-ha/remora/internal/xslices"
)

// findNamesEvery is how often the leader checks which servers answer at the names in the proxies.
const findNamesEvery = 30 * time.Second

// proxyNames finds out which servers the proxies know under other names, such as DNS names. It
// compares the servers that answer, so it also works for a second network interface.
type proxyNames struct {
	*Controller
	// samples have the server at each name. It is empty for a foreign one, and nil before any answer.
	samples *sample.Sampler[topology.Addr, *topology.Addr]
}

func newProxyNames(ctl *Controller) *proxyNames {
	return &proxyNames{Controller: ctl, samples: sample.New(sample.Source[topology.Addr, *topology.Addr]{
		Every:  func(sample.Sample[*topology.Addr]) time.Duration { return findNamesEvery },
		Stored: func(topology.Addr, sample.Sample[*topology.Addr]) { ctl.wake() },
	})}
}

// rows returns the rows that the route should have.
func (p *proxyNames) rows(c *model.Input) []topology.Row {
	found := map[topology.Addr]topology.Addr{}
	for name, s := range p.samples.All() {
		if s.Value != nil {
			found[name] = *s.Value
		}
	}
	return routing.RowsOf(&c.Snapshot, found)
}

// findSoon starts the readings that are due.
func (p *proxyNames) findSoon(ctx context.Context, c *model.Input) {
	names := p.allowedNames(c)
	p.samples.Forget(func(name topology.Addr) bool {
		isRouted := slices.ContainsFunc(c.Snapshot.Route.Rows, func(r topology.Row) bool { return r.Name == name })
		return !isRouted && !slices.Contains(names, name)
	})
	for _, name := range names {
		p.samples.Refresh(ctx, name, "", p.reader(c, name))
	}
}

// find reads the servers at all unknown names now.
func (p *proxyNames) find(ctx context.Context, c *model.Input) {
	var reading sync.WaitGroup
	for _, name := range p.allowedNames(c) {
		reading.Go(func() { p.samples.Take(ctx, name, "", p.reader(c, name)) })
	}
	reading.Wait()
}

// allowedNames returns the unknown names that Remora may contact.
func (p *proxyNames) allowedNames(c *model.Input) []topology.Addr {
	spec := p.Ports.Consensus.State().Spec(p.cluster)
	return xslices.Filter(routing.UnknownNames(&c.Snapshot), func(name topology.Addr) bool {
		isAllowed := p.Config.Current().Discovery.Allows(name) || slices.Contains(spec.Seeds, name)
		return isAllowed && !c.Policy.Server(name).Ignore && !slices.Contains(spec.Upstream.ForwardTo, name)
	})
}

func (p *proxyNames) reader(c *model.Input, name topology.Addr) sample.Read[*topology.Addr] {
	snapshot, limit := c.Snapshot, 2*c.Policy.Detection.Timeout.D()
	return func(ctx context.Context) (*topology.Addr, error) {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		prober := p.Observer.Prober(p.cluster, name, func() {})
		defer prober.Close()
		v := prober.Probe(ctx)
		if v.Reach != topology.Answered {
			return nil, errors.New(v.Error)
		}
		return new(snapshot.ServerLike(v.State)), nil
	}
}

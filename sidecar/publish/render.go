package publish

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/lease"
	"github.com/remora-ha/remora/templates"
)

// ResendInterval is the interval at which a Renderer gets the route again, because the program may
// have restarted with an old file.
const ResendInterval = 5 * time.Second

// retryEvery is the interval at which a failed switch is repeated.
const retryEvery = time.Second

// Renderers updates this node's configuration files while the sidecar has a lease.
type Renderers struct {
	Config        *config.Config
	Ledger        Ledger
	Specs         func() *ledger.Specs
	Lease         *lease.Holder
	LedgerChanged *async.Signals // notified when the ledger changes, by cluster
	List          []Renderer
	Log           *slog.Logger
}

// Run renders all files until ctx ends.
func (p *Renderers) Run(ctx context.Context) {
	var running sync.WaitGroup
	for _, r := range p.List {
		running.Go(func() { p.render(ctx, r) })
	}
	running.Wait()
}

// render updates one file. It also sends each new route directly to the running program.
func (p *Renderers) render(ctx context.Context, r Renderer) {
	var running sync.WaitGroup
	running.Go(func() {
		if p.awaitControl(ctx) {
			r.Run(ctx)
		}
	})
	defer running.Wait()
	agreed, stopAgreed := p.LedgerChanged.Watch("")
	defer stopAgreed()
	leased, stopLeased := p.Lease.Changed.Watch()
	defer stopLeased()
	retry := time.NewTicker(p.Config.Lease.FenceTime.D() / 4)
	defer retry.Stop()
	told := map[string]lastUpdate{}
	for {
		p.update(ctx, r, told)
		select {
		case <-ctx.Done():
			return
		case <-agreed:
		case <-leased:
		case <-retry.C:
		}
	}
}

// awaitControl waits until Remora controls a cluster. While it only observes all of them, the files
// belong to another tool. It returns false if ctx ended first.
func (p *Renderers) awaitControl(ctx context.Context) bool {
	changed, stop := p.LedgerChanged.Watch("")
	defer stop()
	for {
		state := p.Ledger.State()
		for name := range p.Specs().Clusters {
			if !p.Specs().Observes(state, name) {
				return true
			}
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}

// lastUpdate is the last request to a Renderer for one cluster.
type lastUpdate struct {
	epoch  uint64
	at     time.Time
	failed bool      // the request failed
	fenced bool      // the writer was fenced because there was no lease
	drains bool      // open connections may still use the old writer
	since  time.Time // the first request with this epoch
}

// update sends the committed writers to a Renderer, and repeats failed requests. Otherwise an
// HAProxy that was reloading would have to wait for its file, which a slow Consul can delay.
//
// Without a lease this node may not know the newest epoch, and the leader may open another writer.
// Therefore update fences the writer unless the servers confirm it, as the sidecar does in
// ProxySQL.
func (p *Renderers) update(ctx context.Context, r Renderer, told map[string]lastUpdate) {
	for name := range p.Specs().Clusters {
		// Read the lease for each cluster, because the request for the previous one may have taken
		// seconds.
		left := p.Lease.Left()
		state := p.Ledger.State()
		if p.Specs().Observes(state, name) {
			continue
		}
		route := state.Clusters[name].Desired()
		if _, enough := p.Lease.LedgerIsCurrent(state.Index); left <= 0 || !enough {
			confirmed, confirmedLeft := p.Lease.Confirmed(name)
			if confirmedLeft <= 0 || confirmed.Epoch < told[name].epoch {
				if over := min(-left, -confirmedLeft); p.Lease.HardFenceGrace(p.Config.Lease.TTL.D(), over) == 0 {
					p.fenceRuntime(ctx, r, name, over, told)
				}
				continue
			}
			route = confirmed
		}
		route.Cluster = name
		told[name] = p.send(ctx, r, route, told[name])
	}
}

// send sends a route to a Renderer if it is new, or due again.
func (p *Renderers) send(ctx context.Context, r Renderer, route topology.Route, last lastUpdate) lastUpdate {
	route = route.WithoutForwarding()
	if route.Epoch != last.epoch {
		last.since = time.Now()
	}
	a := templates.Assignment{Cluster: route.Cluster, Epoch: route.Epoch, Drains: route.Mode == topology.Paused &&
		time.Since(last.since) < p.Specs().Clusters[route.Cluster].Policy.Switchover.GracePeriod.D()}
	since := time.Since(last.at)
	isNew := route.Epoch != last.epoch || a.Drains != last.drains
	isDueAgain := since >= ResendInterval || (last.failed && since >= retryEvery)
	if !isNew && !isDueAgain {
		return last
	}
	if route.Mode == topology.Open {
		a.Writer = string(route.Writer)
	}
	err := r.Switch(ctx, a)
	if err != nil && (route.Epoch != last.epoch || !last.failed) {
		p.Log.Warn("HAProxy runtime update failed, trying again", "cluster", a.Cluster, "epoch", route.Epoch,
			"file", r.Status().Destination, "error", err)
	}
	return lastUpdate{epoch: route.Epoch, at: time.Now(), failed: err != nil, drains: a.Drains, since: last.since}
}

// fenceRuntime fences the writer in the running program after half of the fence time, so that
// transactions can finish before.
func (p *Renderers) fenceRuntime(ctx context.Context, r Renderer, cluster string, over time.Duration,
	told map[string]lastUpdate) {
	last := told[cluster]
	if over < p.Config.Lease.FenceTime.D()/2 || (last.fenced && (!last.failed || time.Since(last.at) < retryEvery)) {
		return
	}
	err := r.Fence(ctx, cluster)
	if err != nil && !last.fenced {
		p.Log.Warn("HAProxy runtime not fenced", "cluster", cluster, "file", r.Status().Destination, "error", err)
	}
	told[cluster] = lastUpdate{fenced: true, failed: err != nil, at: time.Now()}
}

// Files returns the state of this node's configuration files.
func (p *Renderers) Files() []topology.File {
	var list []topology.File
	for _, r := range p.List {
		st := r.Status()
		list = append(list, topology.File{
			Node: p.Config.Node, Destination: st.Destination, Valid: st.Good(), Message: st.Message, Output: st.Output,
		})
	}
	return list
}

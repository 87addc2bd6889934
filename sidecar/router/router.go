package router

import (
	"cmp"
	"context"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/disk"
	"github.com/remora-ha/remora/sidecar/external"
	"github.com/remora-ha/remora/sidecar/lease"
	"github.com/remora-ha/remora/sidecar/proxy"
)

// ledgerCopy is a node's copy of the ledger, or the part of it that an agent has.
type ledgerCopy interface {
	State() *ledger.State
	// Watch returns the state and a channel that is closed when it changes.
	Watch() (*ledger.State, <-chan struct{})
}

// Router keeps the ProxySQL of a node as the ledger says. Voters and agents both have one.
type Router struct {
	config *config.Config
	ledger ledgerCopy
	disk   disk.Disk // nil: nothing is stored
	logger *slog.Logger
	ID     string // of a voter; empty for an agent

	DiskHealth disk.Health

	Local  *proxy.Local
	Lease  *lease.Holder
	keeper *lease.Keeper
	// LeaseFile is nil if the lease is not written to a file.
	LeaseFile *lease.File
	// Agreed notifies about each cluster whose ledger entry changed.
	Agreed async.Signals

	stored atomic.Pointer[proxy.StoredSpecs]
	// proxied are the stored clusters that have hostgroups.
	proxied atomic.Pointer[ledger.Specs]
	// closedFor is the PhaseIndex of the request to drain for which the drain time is over.
	closedFor atomic.Uint64
	// IsStopping is true if the process leaves the fleet. isGone is true if it must fence its proxy
	// for that reason, or because it was removed.
	IsStopping, isGone atomic.Bool
}

// New returns a router that knows the stored clusters, or else those in the file. `servers`
// returns more servers of a cluster than the stored route has.
func New(cfg *config.Config, ports *external.Ports, state ledgerCopy, servers func(cluster string) []topology.Addr,
	log *slog.Logger) *Router {
	r := &Router{config: cfg, ledger: state, disk: ports.Disk, logger: log, Lease: lease.NewHolder(ports.Clock)}
	var stored proxy.StoredSpecs
	if r.disk == nil || r.disk.Load(proxy.SpecsFile, &stored) != nil || stored.Specs == nil {
		stored = proxy.StoredSpecs{Specs: &ledger.Specs{Clusters: cfg.Clusters}}
	}
	r.setStored(&stored)
	cfg.FollowTrust(func() policy.TrustedServers { return r.Specs().Trusted })
	routes := cmp.Or(ports.Routes, proxy.NewAcknowledged(nil))
	routes.NeedsLeader = cfg.IsAgent()
	r.Local = &proxy.Local{Started: time.Now(), Dependencies: proxy.Dependencies{
		Config: cfg, Admin: ports.Proxy, Cutoff: ports.Cutoff, Ledger: state, Specs: r.proxied.Load, MustClose: r.MustClose,
		Lease: r.Lease, LedgerChanged: &r.Agreed, Log: log, States: proxy.NewStates(), Acknowledged: routes,
		Overrides: &proxy.Overrides{}, Reached: &proxy.Reached{Admin: cfg.ProxySQL.Admin}, Preparing: &proxy.Preparations{},
		Servers: func(cluster string) []topology.Addr {
			return topology.SortAddrs(slices.Concat(servers(cluster), routes.Route(cluster).Servers))
		},
		WatchdogLeft: func(cluster string) time.Duration {
			if ports.ReadConfirmed == nil {
				return 0
			}
			record := ports.ReadConfirmed()
			return record.Left(cluster, ports.BootID, ports.Clock())
		},
	}}
	r.keeper = &lease.Keeper{
		Lease: r.Lease, Node: cfg.Node, TTL: cfg.Lease.TTL.D(), Log: log, Specs: r.StoredSpecs, State: state.State,
		Stored: routes.Route, Confirmer: lease.NewConfirmer(func(cluster string, a topology.Addr) lease.Prober {
			return ports.Prober(cluster, a, func() {})
		}),
	}
	if cfg.IsAgent() {
		r.keeper.Limit = new(cfg.Agent.ConfirmFor.D())
	}
	if ports.SaveLease != nil && ports.Proxy != nil {
		r.LeaseFile = r.newLeaseFile(ports.SaveLease, ports.BootID)
	}
	return r
}

// Start starts the loops. `note` is called for each change of the ledger, before the loops learn
// of it.
func (r *Router) Start(ctx context.Context, loops *sync.WaitGroup, ports *external.Ports,
	note func(before, after *ledger.State, clusters []string)) {
	loops.Go(func() { r.followLedger(ctx, note) })
	loops.Go(func() { r.storeSpecs(ctx) })
	loops.Go(func() { r.Lease.WatchClocks(ctx, r.config.Lease.FenceTime.D(), r.logger) })
	loops.Go(func() { r.keeper.Run(ctx) })
	if ports.Disk != nil {
		loops.Go(func() { r.DiskHealth.Test(ctx, ports.Disk, r.Local.Acknowledged, r.logger) })
	}
	if r.LeaseFile != nil {
		loops.Go(func() { r.LeaseFile.Keep(ctx, r.config.Lease.ReportInterval.D(), r.logger) })
	}
	if ports.Proxy != nil {
		loops.Go(func() { r.Local.Run(ctx, ports.ProxyConnectionLost) })
		loops.Go(func() { r.drain(ctx) })
	}
}

// followLedger notifies the loops of each cluster whose ledger entry changed.
func (r *Router) followLedger(ctx context.Context, note func(before, after *ledger.State, clusters []string)) {
	state, changed := r.ledger.Watch()
	r.Agreed.Notify()
	for {
		select {
		case <-ctx.Done():
			return
		case <-changed:
			before := state
			state, changed = r.ledger.Watch()
			clusters, all := state.Changed(before)
			switch note(before, state, clusters); {
			case all:
				r.Agreed.Notify()
			case len(clusters) > 0:
				r.Agreed.Notify(clusters...)
			}
		}
	}
}

// StoredSpecs returns the configuration of the clusters that is on disk. The proxy gets a route
// only for these, so that the next process knows what to fence.
func (r *Router) StoredSpecs() *ledger.Specs { return r.stored.Load().Specs }

func (r *Router) setStored(stored *proxy.StoredSpecs) {
	r.proxied.Store(stored.Specs.WithProxy()) // first, because a report with the new version must include it
	r.stored.Store(stored)
	if r.LeaseFile != nil {
		r.LeaseFile.SpecsChanged.Notify()
	}
}

// State implements [monitor.Ledger].
func (r *Router) State() *ledger.State { return r.ledger.State() }

// Specs returns the newest known configuration of the clusters.
func (r *Router) Specs() *ledger.Specs {
	if state := r.ledger.State(); r.isNewer(state) {
		return state.Specs
	}
	return r.StoredSpecs()
}

// isNewer reports whether a ledger has a newer configuration than the disk. While Raft reads its
// log after a start, it has an older one. An agent can get other clusters of the same version.
func (r *Router) isNewer(state *ledger.State) bool {
	stored := r.stored.Load()
	switch {
	case state.Fleet == "":
		return false
	case state.Fleet != stored.Fleet:
		return true
	case state.Specs.Version != stored.Specs.Version:
		return state.Specs.Version > stored.Specs.Version
	}
	return r.config.IsAgent() && state.Specs != stored.Specs
}

// storeSpecs saves each new configuration until ctx ends.
func (r *Router) storeSpecs(ctx context.Context) {
	for hasFailed := false; ctx.Err() == nil; {
		state, changed := r.ledger.Watch()
		if !r.isNewer(state) {
			select {
			case <-changed:
			case <-ctx.Done():
			}
			continue
		}
		next := &proxy.StoredSpecs{Fleet: state.Fleet, Specs: state.Specs}
		err := r.Save(ctx, proxy.SpecsFile, next)
		if err == nil {
			r.setStored(next)
			r.Agreed.Notify()
		} else if !hasFailed && ctx.Err() == nil {
			r.logger.Warn("new cluster configuration not saved", "effect", "the proxy still uses the previous "+
				"configuration", "error", err)
		}
		hasFailed = err != nil
		if hasFailed {
			async.Sleep(ctx, time.Second)
		}
	}
}

// Save stores a document. It does not wait for a disk that hangs after ctx has ended.
func (r *Router) Save(ctx context.Context, name string, document any) error {
	if r.disk == nil {
		return nil
	}
	saved := make(chan error, 1)
	go func() { saved <- r.disk.Save(name, document) }()
	select {
	case err := <-saved:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// drain lets the proxy be fenced when the drain time after a request has passed.
func (r *Router) drain(ctx context.Context) {
	changed, stop := r.Agreed.Watch(async.Fleet)
	defer stop()
	var asked uint64
	var isOver <-chan time.Time
	for {
		if n := r.ledger.State().Nodes[r.config.Node]; n.Phase == ledger.Draining && n.PhaseIndex != asked {
			asked, isOver = n.PhaseIndex, time.After(r.config.Current().ProxySQL.DrainTime.D())
			r.logger.Warn("draining the proxy before fencing", "after", r.config.Current().ProxySQL.DrainTime)
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-isOver:
			r.closedFor.Store(asked)
			r.Agreed.Notify()
		}
	}
}

// MustClose reports whether the proxy must route no writes. A removed node may still have a lease,
// but no failover waits for its proxy.
func (r *Router) MustClose(state *ledger.State) bool {
	n := state.Nodes[r.config.Node]
	isRemoved := r.isGone.Load() || state.IsRetired(r.ID)
	isDrained := n.Phase == ledger.Drained || (n.Phase == ledger.Draining && n.PhaseIndex == r.closedFor.Load())
	return isRemoved || isDrained
}

// Close fences the proxy until the end of this process.
func (r *Router) Close() {
	if !r.isGone.Swap(true) {
		r.Agreed.Notify()
	}
}

// Describe returns the part of a report that concerns the proxy.
func (r *Router) Describe() peer.Report {
	state, stored := r.ledger.State(), r.stored.Load()
	h := peer.Report{
		Index: state.Index, LedgerVersion: ledger.Version, Proxy: r.Local.Admin != nil, Proxies: r.Local.States.All(),
		Acknowledged: r.Local.Acknowledged.All(), Holds: r.Local.ObservedClusters(), Pod: r.config.Pod,
	}
	if stored.Fleet == state.Fleet {
		h.SpecsVersion = stored.Specs.Version
	}
	h.IsStopping = r.IsStopping.Load()
	h.IsDrained = !h.Proxy || (r.MustClose(state) && r.Local.States.AreClosed(r.proxied.Load()))
	return h
}

// newLeaseFile returns a file with the lease of this sidecar.
func (r *Router) newLeaseFile(save func(lease.Record) error, boot string) *lease.File {
	f := lease.NewFile(r.config, r.Lease, r.proxied.Load, r.Local.Servers, boot)
	f.Save, f.Observes = save, func(cluster string) bool {
		state, o := r.ledger.State(), r.Local.Overrides.Of(cluster)
		return r.Local.IsObserved(state, cluster) || r.Local.States.IsUnrouted(cluster) ||
			(o.DisablesFencing() && !state.Clusters[cluster].HasRecorded(o))
	}
	return f
}

// LastLeaseFile is the file in data_dir in which a sidecar saves at its end how long its lease
// lasts.
const LastLeaseFile = "lease.json"

// Inherit reads the files of the previous process. It takes over its lease if that has not ended,
// because leaders wait for this proxy until then anyway. The returned function saves the lease of
// this process for the next one.
func (r *Router) Inherit(boot string) (saveLease func()) {
	cfg := r.config
	var err error
	r.Local.Reached, err = proxy.OpenReached(cfg.DataDir, cfg.ProxySQL.Admin)
	if err != nil {
		r.logger.Warn("last ProxySQL address not read", "error", err)
	}
	r.Local.Overrides.Dir = cfg.DataDir
	if err := r.Local.Overrides.Load(); err != nil {
		r.logger.Warn("overrides not read", "error", err)
	}
	if cfg.DataDir == "" || r.Local.Admin == nil {
		return func() {}
	}
	path := filepath.Join(cfg.DataDir, LastLeaseFile)
	f := r.newLeaseFile(lease.SaveTo(path), boot)
	r.Lease.Inherit(max(lease.PreviousLeaseEnd(path, cfg, r.Lease.Clock, boot),
		lease.PreviousLeaseEnd(cfg.Lease.File, cfg, r.Lease.Clock, boot)))
	return func() {
		if err := f.Write(); err != nil {
			r.logger.Warn("lease not saved", "error", err)
		}
	}
}

package proxy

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
)

// Dependencies contains what the components of this package share.
type Dependencies struct {
	Config *config.Config
	Admin  Admin
	Cutoff Cutoff // nil: a ProxySQL that hangs is not cut off
	Ledger Ledger
	// Specs returns the configuration of the clusters that this node has stored.
	Specs func() *ledger.Specs
	// MustClose reports whether the node is drained or removed, so that its proxy must route no
	// writes.
	MustClose func(*ledger.State) bool
	Lease     *lease.Holder
	// WatchdogLeft returns for how long the watchdog's last confirmation permits a cluster's writes.
	WatchdogLeft  func(cluster string) time.Duration
	LedgerChanged *async.Signals // notified when the ledger changes, by cluster
	// Servers returns the servers of a cluster.
	Servers func(cluster string) []topology.Addr
	// RoundTrip returns the round trip from this node to a server; zero if it is unknown. It is nil on
	// an agent.
	RoundTrip func(topology.Addr) time.Duration
	Log       *slog.Logger

	States       *States
	Acknowledged *Acknowledged
	Overrides    *Overrides
	Reached      *Reached
	// Preparing contains the clusters whose switchover is about to start.
	Preparing *Preparations
}

// Local applies the routes of the ledger to this node's ProxySQL while the sidecar has a lease
// from the leader or from the servers.
type Local struct {
	Dependencies
	Started time.Time
	// ConnectionLost is notified when the connection to the proxy breaks.
	ConnectionLost async.Signal

	holds holdRequests
}

// Run manages all clusters until ctx ends. The caller sends a signal on broke when the connection
// to ProxySQL breaks.
func (p *Local) Run(ctx context.Context, broke <-chan struct{}) {
	var loops sync.WaitGroup
	defer loops.Wait()
	loops.Go(func() { p.watchOverrides(ctx) })
	changed, stop := p.LedgerChanged.Watch(async.Fleet)
	defer stop()
	loops.Go(func() { async.Each(ctx, changed, func() []string { return p.Specs().Names() }, p.reconcile) })
	for {
		select {
		case <-ctx.Done():
			return
		case <-broke:
			p.ConnectionLost.Notify()
		}
	}
}

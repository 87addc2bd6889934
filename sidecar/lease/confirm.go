package lease

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/ledger"
)

// maxConfirmations limits how many clusters are read at the same time.
const maxConfirmations = 16

// Prober reads one server.
type Prober interface {
	// Probe returns before the deadline of ctx, even if the server hangs.
	Probe(ctx context.Context) topology.View
	Close()
}

// Confirmer asks the database servers whether a route is still valid. Sidecars and watchdogs use it
// when no leader renews their lease. It is safe for concurrent use.
type Confirmer struct {
	newProber func(cluster string, addr topology.Addr) Prober
	limit     async.Limit

	mu sync.Mutex
	// probers is nil while disconnected, and only grows until Disconnect.
	probers map[topology.Addr]Prober
	// replaced are the epochs of the routes whose writers were seen as replicas, by cluster. If such a
	// server is promoted again, it must get no writes before its new route is committed.
	replaced sync.Map
	// connected ends with Disconnect. It limits probes that outlast their confirmation.
	connected  context.Context
	disconnect context.CancelFunc
}

// NewConfirmer returns a Confirmer. It connects to a server when it first has to read it.
func NewConfirmer(newProber func(cluster string, addr topology.Addr) Prober) *Confirmer {
	return &Confirmer{newProber: newProber, limit: make(async.Limit, maxConfirmations)}
}

// Confirm reads the servers that a route lists. It returns an error unless they confirm the route
// before the deadline of ctx, see [topology.Route.Contradiction]. The caller may then keep the
// route for one TTL from before the call.
func (c *Confirmer) Confirm(ctx context.Context, route topology.Route) error {
	if !route.IsConfirmable() {
		return errors.New("this node has no stored route that the database servers can confirm")
	}
	if epoch, _ := c.replaced.Load(route.Cluster); epoch == route.Epoch {
		return fmt.Errorf("%s has been a replica since this route was made, so only a leader can open it", route.Writer)
	}
	end, ok := c.limit.Take(ctx)
	if !ok {
		return errors.New("timed out before the database servers could be queried")
	}
	defer end()
	type ballot struct {
		from topology.Addr
		vote topology.Vote
	}
	ballots := make(chan ballot, len(route.Replication))
	for _, link := range route.Replication {
		c.probe(ctx, route.Cluster, link.Addr, func(v topology.View) { ballots <- ballot{link.Addr, route.VoteOf(link, v)} })
	}
	votes := map[topology.Addr]topology.Vote{}
	for range route.Replication {
		b := <-ballots
		votes[b.from] = b.vote
		if route.Contradiction(votes) == nil {
			return nil
		} else if votes[route.Writer].Against != nil {
			break
		}
	}
	if votes[route.Writer].IsDemoted {
		c.replaced.Store(route.Cluster, route.Epoch)
	}
	return errors.New(route.Contradiction(votes).String())
}

// Connect starts to log in to the servers of the clusters' routes, for at most the time limit. On a
// busy host, half a lease can be too short for both a login to a distant server and a reading. It
// does nothing if there are connections already, or so many clusters that it would add much load.
func (c *Confirmer) Connect(ctx context.Context, clusters []string, limit time.Duration,
	routeOf func(cluster string) topology.Route) {
	c.mu.Lock()
	isConnected := len(c.probers) > 0
	c.mu.Unlock()
	if isConnected || len(clusters) > maxConfirmations {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for _, cluster := range clusters {
		for _, link := range routeOf(cluster).Replication {
			c.probe(ctx, cluster, link.Addr, func(topology.View) {})
		}
	}
}

// probe starts to read a server until the deadline of ctx, even if ctx is canceled before.
// Otherwise the slowest server would lose its connection in each confirmation.
func (c *Confirmer) probe(ctx context.Context, cluster string, a topology.Addr, done func(topology.View)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.probers == nil {
		c.probers = map[topology.Addr]Prober{}
		c.connected, c.disconnect = context.WithCancel(context.Background())
	}
	if c.probers[a] == nil {
		c.probers[a] = c.newProber(cluster, a)
	}
	deadline, _ := ctx.Deadline()
	ctx, cancel := context.WithDeadline(c.connected, deadline)
	p := c.probers[a]
	go func() {
		defer cancel()
		done(p.Probe(ctx))
	}()
}

// Disconnect closes all connections. The next call of Confirm opens new ones.
func (c *Confirmer) Disconnect() {
	c.mu.Lock()
	probers := c.probers
	c.probers = nil
	if probers != nil {
		c.disconnect()
	}
	c.mu.Unlock()
	for _, p := range probers {
		p.Close()
	}
}

// Keeper lets the servers confirm the routes of a sidecar while no leader permits it to route.
type Keeper struct {
	Lease     *Holder
	Confirmer *Confirmer
	Node      string
	TTL       time.Duration
	// Limit is for how long after the last lease of a leader the servers can confirm; nil: forever.
	Limit *time.Duration
	Specs func() *ledger.Specs
	State func() *ledger.State
	// Stored returns the newest route of a cluster that the sidecar has applied, also before a
	// restart.
	Stored func(cluster string) topology.Route
	Log    *slog.Logger
}

// attempt is the last attempt to confirm the route of a cluster.
type attempt struct {
	cluster, result string
	isRunning       bool
}

// Run confirms routes until ctx ends. It starts when half of the leader's lease is over.
func (k *Keeper) Run(ctx context.Context) {
	defer k.Confirmer.Disconnect()
	var running sync.WaitGroup
	defer running.Wait()
	tick := time.NewTicker(min(k.TTL/8, time.Second/2))
	defer tick.Stop()
	jumped, stop := k.Lease.Changed.Watch()
	defer stop()
	last, ended := map[string]attempt{}, make(chan attempt)
	for {
		for _, route := range k.due(ctx, last) {
			last[route.Cluster] = attempt{result: last[route.Cluster].result, isRunning: true}
			running.Go(func() {
				select {
				case ended <- attempt{cluster: route.Cluster, result: k.confirm(ctx, route)}:
				case <-ctx.Done():
				}
			})
		}
		for isDue := false; !isDue; {
			select {
			case <-ctx.Done():
				return
			case a := <-ended:
				k.report(ctx, last[a.cluster].result, a)
				last[a.cluster] = a
			case <-tick.C:
				isDue = true
			case <-jumped:
				isDue = true
			}
		}
	}
}

// due returns the routes to confirm now. It removes the clusters from `last` that need no more
// confirmations.
func (k *Keeper) due(ctx context.Context, last map[string]attempt) (routes []topology.Route) {
	state := k.State()
	isLed := k.Lease.LeftAt(state.Index) > k.TTL/2
	_, granted := k.Lease.Expiry()
	isOver := k.Limit != nil && (granted == 0 || k.TTL-k.Lease.Left() > *k.Limit)
	for cluster := range k.Specs().Clusters {
		route, stored := state.Clusters[cluster].Desired(), k.Stored(cluster)
		isBehind := route.Epoch < stored.Epoch
		if isBehind {
			route = stored
		}
		// A leader waits only for nodes that it knows, and only for the time that it knows.
		route.LeaseTTL = min(topology.Duration(k.TTL), cmp.Or(stored.LeaseTTL, state.Nodes[k.Node].TTL))
		leaderConfirms := isLed && !isBehind
		serversMayConfirm := route.IsConfirmable() && route.LeaseTTL != 0 && !stored.NeedsLeader && !isOver
		if last[cluster].isRunning {
			continue
		}
		switch {
		case leaderConfirms || !serversMayConfirm:
			delete(last, cluster)
		case !k.isJustConfirmed(route):
			routes = append(routes, route)
		}
	}
	if len(last)+len(routes) == 0 {
		k.connectEarly(ctx, isLed)
	}
	return routes
}

func (k *Keeper) isJustConfirmed(route topology.Route) bool {
	old, left := k.Lease.Confirmed(route.Cluster)
	return old.Epoch == route.Epoch && left > route.LeaseTTL.D()*3/4
}

// connectEarly logs in to the servers if the leader is late, and otherwise closes the connections.
func (k *Keeper) connectEarly(ctx context.Context, isLed bool) {
	if isLed && k.Lease.Left() < k.TTL*3/4 && k.Limit == nil { // agents renew their leases less often
		k.Confirmer.Connect(ctx, slices.Collect(maps.Keys(k.Specs().Clusters)), k.TTL, k.Stored)
	} else {
		k.Confirmer.Disconnect()
	}
}

// isConfirmed is the result of a successful attempt.
const isConfirmed = "confirmed"

func (k *Keeper) confirm(ctx context.Context, route topology.Route) (result string) {
	ctx, cancel := context.WithTimeout(ctx, route.LeaseTTL.D()/2)
	defer cancel()
	asked := k.Lease.StampRequest()
	if err := k.Confirmer.Confirm(ctx, route); err != nil {
		return err.Error()
	}
	k.Lease.Confirm(asked, route, route.LeaseTTL.D())
	return isConfirmed
}

// report logs when confirmations start to succeed or to fail.
func (k *Keeper) report(ctx context.Context, before string, now attempt) {
	if ctx.Err() != nil || (before != "" && (before == isConfirmed) == (now.result == isConfirmed)) {
		return
	}
	if now.result == isConfirmed {
		k.Log.Info("no leader, database servers confirmed route", "cluster", now.cluster)
	} else {
		k.Log.Warn("no leader, route not confirmed", "cluster", now.cluster, "reason", now.result)
	}
}

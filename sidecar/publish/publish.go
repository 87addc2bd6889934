package publish

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/kv"
)

const (
	// publishEvery is the interval at which documents are compared with the store, because readers
	// can change without a new epoch. A failed store is tried again at the same interval.
	publishEvery = time.Second
	// lagsWait is how long a new leader waits for the lag of the readers before it publishes.
	lagsWait = 2 * time.Second
	// recheckEvery is the interval at which an unchanged document is published again, and
	// recheckSpacing the additional time for each cluster. No watch shows that a name has moved, or
	// that somebody has changed a service.
	recheckEvery, recheckSpacing = 10 * time.Second, 20 * time.Millisecond
	// mostAtOnce limits the clusters that are published at the same time. The others wait here, where
	// that does not count as a timeout of the agent.
	mostAtOnce = 16
)

// Publisher writes the routes of the ledger to one store while this node is the leader. Nothing
// waits for it. An old leader that does not know its successor cannot overwrite newer routes,
// because the store contains their epoch.
type Publisher struct {
	ledger  Ledger
	agreed  *async.Signals // notified when the ledger changes, by cluster
	inputOf func(cluster string) model.Input
	began   time.Time // start of the term as leader
	log     *slog.Logger

	Store Store
	wake  async.Signal
	agent atomic.Int32  // index of the agent that succeeded last
	slots chan struct{} // has one element for each cluster that is being published

	mu    sync.Mutex
	known map[string]*publication
}

// publication is the state of one cluster's document in the store.
type publication struct {
	turn sync.Mutex // held while publishing

	mu sync.Mutex
	topology.Publication
	held      topology.Document // the last document that was certainly in the store
	recheckAt time.Time
	dirty     bool // another tool changed the keys, or the result of a write is unknown
	begun     bool // this leader has tried to publish it
	lag       map[topology.Addr]topology.LagState
}

// New returns the Publisher of a store.
func New(ledger Ledger, agreed *async.Signals, caseOf func(cluster string) model.Input, store Store,
	log *slog.Logger) *Publisher {
	return &Publisher{ledger: ledger, agreed: agreed, inputOf: caseOf, began: time.Now(), log: log, Store: store,
		slots: make(chan struct{}, mostAtOnce), known: map[string]*publication{}}
}

// of returns the publication of a cluster.
func (p *Publisher) of(cluster string) *publication {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.known[cluster] == nil {
		p.known[cluster] = &publication{
			Publication: topology.Publication{Store: p.Store.Name}, dirty: true, lag: map[topology.Addr]topology.LagState{},
		}
	}
	return p.known[cluster]
}

// Run publishes until ctx ends.
func (p *Publisher) Run(ctx context.Context) {
	var loops sync.WaitGroup
	defer loops.Wait()
	names := func() []string { return p.ledger.State().Specs.Names() }
	for _, agent := range p.Store.Agents {
		for _, name := range names() {
			agent.Forget(name) // another leader may have published since
		}
		loops.Go(func() { agent.Watch(ctx, p.noticeDrift) })
	}
	changed, stop := p.agreed.Watch(async.Fleet)
	defer stop()
	async.Each(ctx, changed, names, func(ctx context.Context, name string) {
		p.keep(ctx, name)
		p.forgetElsewhere(-1, name)
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.known, name)
	})
}

// keep publishes the document of a cluster after each change of the ledger, of the readers, or of
// the store by another tool.
func (p *Publisher) keep(ctx context.Context, cluster string) {
	agreed, stopAgreed := p.agreed.Watch(cluster)
	defer stopAgreed()
	woken, stopWoken := p.wake.Watch()
	defer stopWoken()
	tick := time.NewTicker(publishEvery)
	defer tick.Stop()
	for {
		if d, ok := p.Document(cluster); ok && p.of(cluster).due(d) {
			p.publishInTurn(ctx, cluster)
		}
		select {
		case <-ctx.Done():
			return
		case <-agreed:
		case <-woken:
		case <-tick.C:
		}
	}
}

// publishInTurn waits for a free slot, and publishes the document of that moment.
func (p *Publisher) publishInTurn(ctx context.Context, cluster string) {
	select {
	case p.slots <- struct{}{}:
		defer func() { <-p.slots }()
	case <-ctx.Done():
		return
	}
	if d, ok := p.Document(cluster); ok && !p.shouldWait(ctx, d) {
		_ = p.Publish(ctx, d) // the error is kept for the findings
	}
}

// Document returns the document that the store should contain. It returns false if the cluster has
// no route yet, or if another tool controls it.
func (p *Publisher) Document(cluster string) (topology.Document, bool) {
	route := p.ledger.State().Clusters[cluster].Desired().WithoutForwarding()
	if route.Epoch == 0 || route.Mode == topology.Observed {
		return topology.Document{}, false
	}
	route.Cluster = cluster
	c := p.inputOf(cluster)
	return topology.NewDocument(route, func(a topology.Addr) (string, topology.LagState) {
		return c.Policy.Server(a).DataCenter, p.of(cluster).lagOf(c.Snapshot.Server(a), c.Policy.Lag.Max)
	}), true
}

// shouldWait reports whether a new leader should wait before it publishes: it does not know the lag
// of all readers yet, but the store already contains the route with the lags from the old leader.
func (p *Publisher) shouldWait(ctx context.Context, d topology.Document) bool {
	unread := slices.ContainsFunc(d.Readers, func(r topology.Endpoint) bool { return r.Lag == topology.LagUnknown })
	k := p.of(d.Cluster)
	k.mu.Lock()
	begun := k.begun
	k.mu.Unlock()
	if !unread || begun || time.Since(p.began) >= lagsWait {
		return false
	}
	stored := p.Show(ctx, d)
	return stored.Error == "" && stored.Epoch == d.Epoch
}

// lagOf classifies the lag of a reader. The class changes less often than the lag itself. That
// matters because every change is written to the store and can make programs reload.
func (k *publication) lagOf(s *topology.Server, limit topology.Duration) topology.LagState {
	if s == nil {
		return topology.LagUnknown
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	state, known := k.lag[s.Addr]
	if !known {
		state = topology.LagUnknown
	}
	if s.Fresh() && s.State.Source() != nil && s.State.Source().Lag != nil {
		switch lag := *s.State.Source().Lag; {
		case lag > limit:
			state = topology.Lagging
		case lag <= limit/2 || state != topology.Lagging:
			state = topology.LagOK
		}
	}
	k.lag[s.Addr] = state
	return state
}

// due reports whether the document may differ from the store in more than its time.
func (k *publication) due(d topology.Document) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.dirty || !d.Same(k.held) || time.Now().After(k.recheckAt)
}

// Publish writes a document. It starts with the agent that succeeded last and tries the others if
// that one fails.
func (p *Publisher) Publish(ctx context.Context, d topology.Document) error {
	k := p.of(d.Cluster)
	k.turn.Lock()
	defer k.turn.Unlock()
	k.mu.Lock()
	k.dirty, k.begun = false, true // from here on, new changes by others must set dirty again
	k.mu.Unlock()
	began := time.Now()
	res, err := p.publishVia(ctx, d)
	k.mu.Lock()
	defer k.mu.Unlock()
	if errors.Is(err, kv.ErrIncomplete) {
		k.Epoch = d.Epoch
	}
	if err != nil {
		k.dirty = true // it is unknown whether the write succeeded
		if ctx.Err() != nil {
			return err
		}
		if k.Error == "" {
			p.log.Warn("route not published", "cluster", d.Cluster, "epoch", d.Epoch, "store", p.Store.Name, "error", err)
		}
		k.Error = topology.ErrorText(err)
		return err
	}
	k.held, k.Epoch, k.Error = d, d.Epoch, ""
	spread := recheckSpacing * time.Duration(1+len(p.ledger.State().Clusters))
	k.recheckAt = time.Now().Add(recheckEvery + rand.N(spread)) //nolint:gosec // it only spreads the load
	p.recordDrift(k, res.Drift)
	if res.Changed {
		p.log.Info("route published", "cluster", d.Cluster, "epoch", d.Epoch, "mode", d.Mode, "store", p.Store.Name,
			"took", time.Since(began))
	}
	return nil
}

// publishVia tries one agent after the other.
func (p *Publisher) publishVia(ctx context.Context, d topology.Document) (kv.Result, error) {
	var errs []error
	for _, n := range p.agentOrder() {
		res, err := p.Store.Agents[n].Publish(ctx, d)
		if err == nil || kv.IsFinal(err) {
			p.agent.Store(int32(n))
			p.forgetElsewhere(n, d.Cluster)
			return res, err
		}
		errs = append(errs, err)
		if ctx.Err() != nil {
			break
		}
	}
	return kv.Result{}, errors.Join(errs...)
}

// agentOrder returns the indexes of the agents, starting with the one that succeeded last.
func (p *Publisher) agentOrder() []int {
	order := make([]int, len(p.Store.Agents))
	for i := range order {
		order[i] = (int(p.agent.Load()) + i) % len(order)
	}
	return order
}

// forgetElsewhere prevents the other agents from reporting this agent's writes as drift.
func (p *Publisher) forgetElsewhere(agent int, cluster string) {
	for n, a := range p.Store.Agents {
		if n != agent {
			a.Forget(cluster)
		}
	}
}

// noticeDrift handles what Watch reports.
func (p *Publisher) noticeDrift(drift []topology.Change, err error) {
	p.mu.Lock()
	known := maps.Clone(p.known)
	p.mu.Unlock()
	for cluster, k := range known {
		own := slices.DeleteFunc(slices.Clone(drift), func(c topology.Change) bool { return c.Cluster != cluster })
		k.mu.Lock()
		if p.recordDrift(k, own); err != nil || len(own) > 0 {
			k.dirty = true
		}
		k.mu.Unlock()
	}
	p.wake.Notify()
}

// recordDrift stores a drift for the findings. The caller holds k.mu.
func (p *Publisher) recordDrift(k *publication, drift []topology.Change) {
	if len(drift) == 0 {
		return
	}
	k.Drift, k.DriftAt = xslices.Map(drift, topology.Change.String), time.Now()
	p.log.Warn("another tool changed the published keys", "store", p.Store.Name, "keys", k.Drift)
}

// State returns the state of a cluster's document in the store.
func (p *Publisher) State(cluster string) topology.Publication {
	k := p.of(cluster)
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.Publication
}

// Show reads what the store contains for a cluster.
func (p *Publisher) Show(ctx context.Context, d topology.Document) topology.Stored {
	var errs []error
	for _, n := range p.agentOrder() {
		s, err := p.Store.Agents[n].Show(ctx, d)
		s.Store = p.Store.Name
		if err == nil {
			p.agent.Store(int32(n))
			return s
		}
		errs = append(errs, err)
	}
	return topology.Stored{Store: p.Store.Name, Error: errors.Join(errs...).Error()}
}

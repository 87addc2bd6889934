package proxy

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
)

// A hold slows down writes: for a moment, the writer of an open route gets no new transactions.
// It is not a route, and is never stored. The reconciler ends it by applying the present route, so
// its end never lifts a pause or a fence. If the sidecar dies, the watchdog does the same.

// holdRequest is what the leader has asked for.
type holdRequest struct {
	epoch  uint64
	length time.Duration
	// began is closed when ProxySQL holds the writes, and ended after the hold or instead of it.
	began, ended chan struct{}
	isCancelled  atomic.Bool
}

// holdRequests passes requests to the reconcilers. The zero value is ready for use.
type holdRequests struct {
	changed  async.Signals
	pending  sync.Map // of *holdRequest, by cluster
	attempts sync.Map // the same for the last attempt of a switchover
}

func (h *holdRequests) take(cluster string) *holdRequest {
	value, _ := h.pending.LoadAndDelete(cluster)
	r, _ := value.(*holdRequest)
	return r
}

// Hold holds new writes for a time, at most for [model.MaxHold], if the route with this epoch is
// open. It returns when the hold has ended or was skipped, or when ctx ends.
func (p *Local) Hold(ctx context.Context, cluster string, epoch uint64, length time.Duration) {
	r := p.requestHold(cluster, epoch, length)
	ctx, cancel := context.WithTimeout(ctx, r.length+time.Second)
	defer cancel()
	select {
	case <-r.ended:
	case <-ctx.Done():
		p.holds.pending.CompareAndDelete(cluster, r)
	}
}

func (p *Local) requestHold(cluster string, epoch uint64, length time.Duration) *holdRequest {
	if p.Preparing.IsPreparing(cluster) { // otherwise sessions that insert would keep their connections again
		p.Preparing.extend(cluster, PreparationTimeout)
	}
	r := &holdRequest{epoch: epoch, length: min(length, model.MaxHold), began: make(chan struct{}), ended: make(chan struct{})}
	p.holds.pending.Store(cluster, r)
	p.holds.changed.Notify(cluster)
	return r
}

// hold is the state of the holds of one reconciler.
type hold struct {
	requests *holdRequests
	current  *holdRequest // nil: none
	hasBegun bool
	until    time.Time
	openedAt time.Time // the end of the last one
}

// holdTime returns how much longer the writer of a route must be held. It begins a requested hold.
func (k *reconciler) holdTime(ctx context.Context, want topology.Route) time.Duration {
	isOpen := want.Mode == topology.Open && !want.IsStandby
	if h := k.hold.current; h != nil {
		if !isOpen || h.epoch != want.Epoch || h.isCancelled.Load() {
			return 0
		}
		return max(0, time.Until(k.hold.until))
	}
	r := k.hold.requests.take(k.cluster)
	if r == nil {
		return 0
	}
	if !isOpen || r.epoch != want.Epoch || k.differs(want) || !k.haveWaitingWritesStarted(ctx) {
		close(r.ended)
		return 0
	}
	k.hold.current, k.hold.hasBegun, k.hold.until = r, false, time.Now().Add(r.length)
	return r.length
}

// haveWaitingWritesStarted reports whether no statement can have to wait for two holds in a row.
func (k *reconciler) haveWaitingWritesStarted(ctx context.Context) bool {
	if time.Since(k.hold.openedAt) < model.HoldOpening {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, k.Config.ProxySQL.Timeout.D())
	defer cancel()
	isFull, err := k.Admin.IsPoolFull(ctx, k.hostgroups())
	return err == nil && !isFull
}

// noteHold announces the start of a hold, and forgets it when another route or a fence has replaced
// it.
func (k *reconciler) noteHold() {
	switch h := k.hold.current; {
	case h == nil:
	case !k.route.IsHeld || k.fenced != notFenced:
		close(h.ended)
		k.hold.current, k.hold.openedAt = nil, time.Now()
	case !k.hold.hasBegun:
		close(h.began)
		k.hold.hasBegun = true
	}
}

// endHoldBeforeStop ends a hold when the sidecar stops, because the node may have no watchdog.
func (k *reconciler) endHoldBeforeStop(ctx context.Context) {
	if k.hold.current == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), k.Config.ProxySQL.Timeout.D())
	defer cancel()
	k.hold.until = time.Time{}
	k.step(ctx)
}

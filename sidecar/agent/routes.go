package agent

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/sidecar/lease"
)

// awaitRoutes gets urgent routes at once, until ctx ends.
func (a *Agent) awaitRoutes(ctx context.Context, loops *sync.WaitGroup) {
	led, stop := a.isLed.Watch()
	defer stop()
	interval := lease.AgentInterval(a.cfg.Lease)
	var failedAt, unreachableAt time.Time
	for needsReply, isCalm := true, true; ctx.Err() == nil; {
		for needsReply {
			select {
			case <-led:
				needsReply = a.isNextInReply.Load()
			case <-ctx.Done():
				return
			}
		}
		if until := a.quietUntil.Load(); until != nil {
			async.Sleep(ctx, time.Until(*until))
		}
		if isCalm && time.Since(unreachableAt) > leaderRetry && !a.returnToLeader(ctx) {
			unreachableAt = time.Now()
		}
		routes, err := a.askForRoutes(ctx, led)
		if err == nil {
			err = a.take(ctx, loops, routes)
		} else if time.Since(failedAt) > interval && async.Sleep(ctx, interval/10) {
			failedAt = time.Now()
			a.Local.States.Changed.Notify() // the report tells the leader that this agent still runs
		}
		needsReply, isCalm = err != nil || a.isNextInReply.Load(), !concernsRecovery(routes)
	}
}

// concernsRecovery reports whether more routes will follow soon.
func concernsRecovery(r peer.Routes) bool {
	for _, c := range r.Clusters {
		if c.Intent != nil {
			return true
		}
	}
	return len(r.Prepare) > 0
}

// leaderRetry is how long an agent uses another voter at least if it cannot reach the leader.
const leaderRetry = 20 * time.Second

// returnToLeader sends the next requests directly to the leader again, because forwarding doubles
// their cost. It returns false if the leader does not answer. No report is used for this test:
// its timeout would cost the lease.
func (a *Agent) returnToLeader(ctx context.Context) bool {
	a.mu.Lock()
	addrs := a.addrs
	a.mu.Unlock()
	if len(addrs) == 0 || a.target() == addrs[0] {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, a.cfg.Lease.TTL.D())
	defer cancel()
	request := peer.RoutesRequest{Position: a.position(&a.received), Node: a.cfg.Node, NoWait: true}
	if _, err := a.voters(addrs[0]).AwaitRoutes(ctx, request); err != nil {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.next = 0
	return true
}

// askForRoutes sends one request. It gives up when the reports go to another voter, because the
// old one may never answer.
func (a *Agent) askForRoutes(ctx context.Context, led <-chan struct{}) (peer.Routes, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	addr := a.target()
	go func() {
		for ctx.Err() == nil && a.target() == addr {
			select {
			case <-led:
			case <-ctx.Done():
			}
		}
		cancel()
	}()
	return a.voters(addr).AwaitRoutes(ctx, peer.RoutesRequest{Position: a.position(&a.received), Node: a.cfg.Node})
}

// take stores new routes, and starts the preparations that the leader requests.
func (a *Agent) take(ctx context.Context, loops *sync.WaitGroup, routes peer.Routes) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if slices.Contains(a.identity.Retired, routes.Fleet) {
		return fmt.Errorf("a sidecar of the old fleet %s is still running, although a recovered fleet has replaced "+
			"that fleet; stop the old sidecars", routes.Fleet)
	}
	if known := a.mirror.State().Fleet; known != routes.Fleet && routes.Specs != nil {
		if known != "" {
			a.Lease.Reset()
		}
		if len(routes.Retired) > 0 {
			a.identity.Retired = routes.Retired
			identity := a.identity
			loops.Go(func() { _ = a.Save(ctx, agentFile, identity) }) // repeated at the next start
		}
	}
	if routes.Quiet > 0 {
		a.quietUntil.Store(new(time.Now().Add(min(routes.Quiet.D(), lease.AgentInterval(a.cfg.Lease)))))
	}
	for name, c := range routes.Clusters { // an epoch that it already has may be acknowledged already
		want, has := c.Desired(), a.mirror.State().Clusters[name].Desired()
		if routes.NextInReply && want.Mode == topology.Paused && want.Epoch > has.Epoch {
			a.isNextInReply.Store(true)
		}
	}
	a.mirror.update(routes)
	for cluster, id := range routes.Prepare {
		if a.received[cluster] != id {
			a.received[cluster] = id
			loops.Go(func() { a.prepare(ctx, cluster, id) })
		}
	}
	for cluster, h := range routes.HoldWrites {
		if a.held[cluster] != h.ID {
			a.held[cluster] = h.ID
			loops.Go(func() { a.Local.Hold(ctx, cluster, h.Epoch, h.For.D()) })
		}
	}
	return nil
}

func (a *Agent) prepare(ctx context.Context, cluster, id string) {
	if err := a.Local.Prepare(ctx, cluster, false); err != nil {
		a.log.Warn("cannot prepare proxy for switchover", "cluster", cluster, "error", err)
	}
	a.mu.Lock()
	a.prepared[cluster] = id
	a.mu.Unlock()
	a.Local.States.Changed.Notify() // sends a report
}

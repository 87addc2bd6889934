package sidecar

import (
	"cmp"
	"errors"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
)

// hungAfter is how long the loop that sends reports may take for one of them.
const hungAfter = 15 * time.Second

// Health returns an error if this process does not work, and one if clients cannot use the ProxySQL
// of this node. They can if it is configured as the current ledger says, or as the servers confirm.
// Nobody needs a token to read the errors.
func (s *Sidecar) Health() (alive, ready error) { return hung(&s.alive), s.unready() }

// noteAlive records that the loop that sends reports works. systemd restarts a sidecar whose
// loop hangs. An error is harmless because the next notification follows soon.
func noteAlive(alive *atomic.Pointer[time.Time]) {
	alive.Store(new(time.Now()))
	_ = notify("WATCHDOG=1")
}

func hung(alive *atomic.Pointer[time.Time]) error {
	if last := alive.Load(); last != nil && time.Since(*last) > hungAfter {
		return errors.New("this sidecar is hung; restart it")
	}
	return nil
}

func (r *router) unready() error {
	state, specs := r.ledger.State(), r.proxied.Load()
	if r.isStopping.Load() || r.isGone.Load() || state.Nodes[r.config.Node].Phase != "" {
		return errors.New("this node is being drained or removed")
	}
	var unled error
	if r.lease.Left() <= 0 {
		unled = errors.New("this node has no valid lease, because no leader has renewed it")
	} else if _, current := r.lease.LedgerIsCurrent(state.Index); !current {
		unled = errors.New("this node's Raft log is behind the leader's log")
	}
	if r.config.IsAgent() && r.stored.Load().Fleet == "" {
		return cmp.Or(unled, errors.New("this agent has not received the clusters yet"))
	}
	if r.local.Admin == nil || len(specs.Clusters) == 0 {
		return unled
	}
	if r.lease.IsCutOff() {
		return errors.New("this node cannot reach a primary that other nodes reach")
	}
	proxies := r.local.States.All()
	for name := range specs.Clusters {
		want, p := state.Clusters[name].Desired(), proxies[name]
		isOwn := !r.local.IsObserved(state, name) && p.Override == nil
		if _, confirmed := r.lease.Confirmed(name); isOwn && unled != nil && confirmed <= 0 {
			return unled
		}
		if !isUsable(p, want, isOwn) {
			return errors.New("this node's ProxySQL is not responding or has outdated routing")
		}
	}
	return nil
}

// isUsable reports whether clients can use a proxy for a cluster. isOwn is false if an operator or
// another tool controls the cluster there.
func isUsable(p topology.Proxy, want topology.Route, isOwn bool) bool {
	switch {
	case p.Override != nil && p.Mode != topology.Open:
		return false
	case !isOwn:
		return !p.Hung && !p.RoutesNothing()
	}
	if p.Epoch == 0 {
		return want.Epoch == 0
	}
	late := p.Epoch < want.Epoch && p.Error != "" // without an error it is about to apply the route
	return !p.Hung && !p.RoutesNothing() && !late
}

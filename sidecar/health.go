package sidecar

import (
	"errors"
	"time"

	"github.com/remora-ha/remora/failover/topology"
)

// hungAfter is how long the loop that sends heartbeats may take for one of them.
const hungAfter = 15 * time.Second

// Health says whether this process works, and whether clients can use the ProxySQL of this node:
// it is configured as the current ledger says, or as the servers confirm. Nobody needs a
// token to read the errors.
func (s *Sidecar) Health() (alive, ready error) {
	if last := s.alive.Load(); last != nil && time.Since(*last) > hungAfter {
		alive = errors.New("this sidecar is hung; restart it")
	}
	return alive, s.unready()
}

func (s *Sidecar) unready() error {
	state := s.ports.Consensus.State()
	var unled error
	if s.lease.Left() <= 0 {
		unled = errors.New("no lease: no leader has renewed it")
	} else if _, current := s.lease.LedgerIsCurrent(state.Index); !current {
		unled = errors.New("this node's Raft log lags the leader's")
	}
	if s.ports.Proxy == nil {
		return unled
	}
	proxies := s.local.States.All()
	for name := range s.cfg.Clusters {
		want, p := state.Clusters[name].Desired(), proxies[name]
		isOwn := !s.local.IsObserved(state, name) && p.Override == nil
		if _, confirmed := s.lease.Confirmed(name); isOwn && unled != nil && confirmed <= 0 {
			return unled
		}
		if !isUsable(p, want, isOwn) {
			return errors.New("this node's ProxySQL is not responding or has outdated routing")
		}
	}
	return nil
}

// isUsable says that clients can use a proxy for a cluster. isOwn is false if an operator
// or another
// tool controls the cluster there.
func isUsable(p topology.Proxy, want topology.Route, isOwn bool) bool {
	switch {
	case p.Override != nil && p.Mode != topology.Open:
		return false
	case !isOwn:
		return !p.Hung && !p.RoutesNothing()
	}
	late := p.Epoch < want.Epoch && p.Error != "" // without an error it is about to apply the route
	return want.Epoch == 0 && p.Epoch == 0 || p.Epoch > 0 && !p.Hung && !p.RoutesNothing() && !late
}

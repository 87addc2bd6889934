package sidecar

import (
	"errors"
	"time"
)

// hungAfter is how long the loop that sends heartbeats may take for one of them.
const hungAfter = 15 * time.Second

// Health says whether this process works, and whether clients can use the ProxySQL of this node:
// it is configured as the current ledger says. Nobody needs a token to read the errors.
func (s *Sidecar) Health() (alive, ready error) {
	if last := s.alive.Load(); last != nil && time.Since(*last) > hungAfter {
		alive = errors.New("this sidecar is hung; restart it")
	}
	return alive, s.unready()
}

func (s *Sidecar) unready() error {
	state := s.ports.Consensus.State()
	if len(s.cfg.ClustersWithoutLease()) < len(s.cfg.Clusters) {
		if s.lease.Left() <= 0 {
			return errors.New("no lease: no leader has renewed it")
		}
		if _, current := s.lease.LedgerIsCurrent(state.Index); !current {
			return errors.New("this node's Raft log lags the leader's")
		}
	}
	if s.ports.Proxy == nil {
		return nil
	}
	proxies := s.local.States.All()
	for name := range s.cfg.Clusters {
		want, p := state.Clusters[name].Desired(), proxies[name]
		late := p.Epoch < want.Epoch && p.Error != "" // without an error it is about to apply the route
		if want.Epoch > 0 && (p.Epoch == 0 || p.Hung || p.RoutesNothing() || late) {
			return errors.New("this node's ProxySQL is not responding or has outdated routing")
		}
	}
	return nil
}

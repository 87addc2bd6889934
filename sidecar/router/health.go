package router

import (
	"cmp"
	"errors"

	"github.com/remora-ha/remora/failover/model/topology"
)

// Unready returns why clients should not use the ProxySQL of this node; nil if they can.
func (r *Router) Unready() error {
	state, specs := r.ledger.State(), r.proxied.Load()
	if r.IsStopping.Load() || r.isGone.Load() || state.Nodes[r.config.Node].Phase != "" {
		return errors.New("this node is being drained or removed")
	}
	var unled error
	if r.Lease.Left() <= 0 {
		unled = errors.New("this node has no valid lease, because no leader has renewed it")
	} else if _, current := r.Lease.LedgerIsCurrent(state.Index); !current {
		unled = errors.New("this node's Raft log is behind the leader's log")
	}
	if r.config.IsAgent() && r.stored.Load().Fleet == "" {
		return cmp.Or(unled, errors.New("this agent has not received the clusters yet"))
	}
	if r.Local.Admin == nil || len(specs.Clusters) == 0 {
		return unled
	}
	if r.Lease.IsCutOff() {
		return errors.New("this node cannot reach a primary that other nodes reach")
	}
	if r.Lease.LacksUsers() {
		return errors.New("this node's ProxySQL lacks a user that the other proxies have")
	}
	proxies := r.Local.States.All()
	for name := range specs.Clusters {
		want, p := state.Clusters[name].Desired(), proxies[name]
		isOwn := !r.Local.IsObserved(state, name) && p.Override == nil
		if _, confirmed := r.Lease.Confirmed(name); isOwn && unled != nil && confirmed <= 0 {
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

package decision

import (
	"cmp"
	"slices"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// tryProxies examines whether each proxy would drop the old primary and use the new one.
func (x *preflight) tryProxies() {
	for _, p := range x.Snapshot.Proxies {
		isUnfenceable := p.OutlastsLease && (p.Silent || p.Hung) && !p.RoutesNothing()
		if isUnfenceable && x.WhyNoDurabilityFence() != nil {
			x.add(*model.Refuse("preflight", "a failover would wait for ProxySQL on %s, which Remora cannot fence", p.Node).
				Advising("repair ProxySQL and the sidecar on %s. If that ProxySQL is stopped, run `remora node confirm-fenced %s`",
					p.Node, p.Node))
		}
		if !p.Silent && !p.Agent {
			x.add(x.obstaclesIn(&p)...)
		}
	}
	x.tryAgents()
}

// tryAgents needs one working agent if any are in service. Among hundreds, one usually has a
// problem.
func (x *preflight) tryAgents() {
	agents := xslices.Filter(x.Snapshot.Proxies, func(p topology.Proxy) bool {
		isInService := !p.IsStarting && !p.IsLeaving && !p.RoutesNothing()
		return p.Agent && isInService
	})
	reporting := xslices.Filter(agents, func(p topology.Proxy) bool { return !p.Silent })
	works := func(p topology.Proxy) bool { return len(x.obstaclesIn(&p)) == 0 }
	switch {
	case len(agents) > 0 && len(reporting) == 0:
		x.add(*model.Refuse("preflight", "no agent reports, so their proxies would not learn of a new primary").
			Advising("start the agents, or check their connection to the voters. `remora node list` names them"))
	case len(reporting) > 0 && !slices.ContainsFunc(reporting, works):
		x.add(x.obstaclesIn(&reporting[0])...)
	}
}

// obstaclesIn returns why a proxy whose sidecar reports would not write to the future primary.
func (x *preflight) obstaclesIn(p *topology.Proxy) (list []model.Refusal) {
	isLeftBehind := p.RoutesNothing() || (p.OutlastsLease && p.Hung)
	hasFailed := p.Error != "" && !p.IsErrorHarmless
	if !isLeftBehind && (p.Conflict != "" || p.LoginRefused || hasFailed) {
		list = append(list, *model.Refuse("preflight", "Remora cannot update ProxySQL on %s: %s", p.Node,
			cmp.Or(p.Conflict, p.Error)).Advising("see the findings of that node"))
	}
	// The lag for which a reader is shunned ends with its promotion.
	fails := slices.ContainsFunc(p.Failures, func(f topology.ServerFailure) bool { return f.Server == x.target && !f.Lagged })
	if failed := x.FailedReader(x.target); fails || (failed != nil && failed.Node == p.Node) {
		list = append(list, *model.Refuse("preflight", "ProxySQL on %s fails to use %s, which would be promoted", p.Node, x.target).
			Advising("check the accounts and the TLS settings of ProxySQL"))
	}
	if slices.ContainsFunc(p.Rows, func(r topology.Row) bool {
		return r.Writer && r.MaxConnections == 0 && x.Resolve(r.Name) == x.target
	}) {
		list = append(list, *model.Refuse("preflight", "ProxySQL on %s allows no connection to %s as the writer", p.Node, x.target).
			Advising("raise max_connections in mysql_servers"))
	}
	return list
}

package scene

import (
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
)

// Leads makes a sidecar the leader, with the problems that it reports.
func (b *Builder) Leads(node string, trouble ...string) *Builder {
	b.Case.Snapshot.Sidecars = []topology.Sidecar{{Node: node, Leads: true, Problems: trouble}}
	return b
}

// LogIns makes s1 the leader, and sets the refused logins of the sidecars.
func (b *Builder) LogIns(list ...any) *Builder {
	for i := 0; i < len(list); i += 2 {
		node := list[i].(string)
		b.Case.Snapshot.Sidecars = append(b.Case.Snapshot.Sidecars,
			topology.Sidecar{Node: node, Leads: node == "s1", LoginFailures: list[i+1].(*topology.LoginFailures)})
	}
	return b
}

// Proxy changes the state of a proxy.
func (b *Builder) Proxy(node string, change func(*topology.Proxy)) *Builder {
	for n := range b.Case.Snapshot.Proxies {
		if b.Case.Snapshot.Proxies[n].Node == node {
			change(&b.Case.Snapshot.Proxies[n])
		}
	}
	return b
}

// Serving adds readers to the committed route.
func (b *Builder) Serving(names ...string) *Builder {
	for _, n := range names {
		b.Case.Snapshot.Route.Readers = append(b.Case.Snapshot.Route.Readers, topology.Reader{Addr: At(n)})
	}
	return b
}

// ProxyOf returns the proxy of a node, which must exist.
func (b *Builder) ProxyOf(node string) *topology.Proxy {
	for n := range b.Case.Snapshot.Proxies {
		if p := &b.Case.Snapshot.Proxies[n]; p.Node == node {
			return p
		}
	}
	panic(node)
}

func (b *Builder) routedAt(at time.Time) *Builder { b.Case.Snapshot.Route.At = at; return b }

// Rerouted simulates a writer with an old role and a newer route.
func Rerouted(b *Builder) *Builder {
	b.Case.Snapshot.Route.Since = Noon.Add(-3 * time.Hour)
	return b.routedAt(Noon.Add(-time.Second))
}

// LeaseTime is the duration of a lease in cases with a silent proxy.
const LeaseTime = 2500 * time.Millisecond

// SilentProxy makes s2 silent. Every route that its proxy may hold lists the given servers.
func (b *Builder) SilentProxy(listed ...string) *Builder {
	p := b.ProxyOf("s2")
	p.Silent, p.LeaseExpired, p.CanConfirm, b.Case.LeaseTime = true, true, true, topology.Duration(LeaseTime)
	for _, name := range listed {
		b.Case.Promotable, b.Case.EverListed = append(b.Case.Promotable, At(name)), append(b.Case.EverListed, At(name))
	}
	return b
}

// Confirming lists a with its replicas b and c in the route, which the proxy of s2 has too.
func (b *Builder) Confirming() *Builder {
	b.Case.Snapshot.Route.Replication = []topology.ListedServer{{Addr: At("a")}, {Addr: At("b"), Source: At("a")},
		{Addr: At("c"), Source: At("a")}}
	return b.SilentProxy("a", "b", "c")
}

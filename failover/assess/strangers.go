package assess

import (
	"slices"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// maxStrangers limits findings and records. A client can register any number of addresses.
const maxStrangers = 100

// StrangersOf returns the replicas in the last reading of a server that are not members, and that
// the configuration does not explain either.
func (c *Cluster) StrangersOf(source *Server) model.Strangers {
	if !source.WasRead() {
		return model.Strangers{}
	}
	s := model.Strangers{Addrs: xslices.Filter(source.state.Replicas, c.isUnknown),
		Unnamed: source.state.UnnamedReplicas}
	if s.IsZero() {
		return model.Strangers{}
	}
	members := c.countUnrecognized(source)
	if len(s.Addrs)+s.Unnamed <= members {
		return model.Strangers{}
	}
	return model.Strangers{Addrs: s.Addrs[:min(len(s.Addrs), maxStrangers)], Unnamed: max(0, s.Unnamed-members)}
}

func (c *Cluster) isUnknown(a topology.Addr) bool {
	isInstance := c.Snapshot.Instance(c.Snapshot.Resolve(a)) != nil || slices.Contains(c.Consumers, a)
	return !isInstance && !c.Policy.Server(a).Ignore && !slices.Contains(c.Foreign, a)
}

// countUnrecognized counts the members that a source can list under an unknown name or under none,
// because they have no unique report_host. MariaDB then lists the address of the connection.
func (c *Cluster) countUnrecognized(source *Server) int {
	return len(xslices.Filter(c.ReplicasOf(source.Addr), func(i *Server) bool {
		isIt := func(a topology.Addr) bool { return c.Resolve(a) == i.Addr }
		return !isIt(i.ReportedAs) && !slices.ContainsFunc(source.state.Replicas, isIt)
	}))
}

// Strangers returns those that are connected to the readable servers.
func (c *Cluster) Strangers() model.Strangers {
	return c.strangersBelow(xslices.Filter(c.Servers, (*Server).Fresh))
}

func (c *Cluster) strangersBelow(sources []*Server) (all model.Strangers) {
	for _, source := range sources {
		s := c.StrangersOf(source)
		all.Addrs, all.Unnamed = append(all.Addrs, s.Addrs...), all.Unnamed+s.Unnamed
	}
	all.Addrs = topology.SortAddrs(all.Addrs)
	return all
}

// StrangersLeftBehind returns the strangers of the last recovery's old primary that are not
// connected to a server with the new transactions.
func (c *Cluster) StrangersLeftBehind() model.Strangers {
	last := c.Last
	if last == nil || last.Intent.Strangers.IsZero() || last.Intent.From == c.PrimaryAddr || !c.Primary.Fresh() {
		return model.Strangers{}
	}
	current := xslices.Filter(c.Servers, func(i *Server) bool {
		return i.Fresh() && (i == c.Primary || c.IsMember(i) || c.ReplicatesFrom(i.Addr, c.PrimaryAddr))
	})
	if last.Intent.Kind == model.KindSwitchover && slices.Contains(current, c.Server(last.Intent.From)) {
		return model.Strangers{} // they have never lost their source
	}
	before, now := last.Intent.Strangers, c.strangersBelow(current)
	isGone := func(a topology.Addr) bool { return c.isUnknown(a) && !slices.Contains(now.Addrs, a) }
	return model.Strangers{Addrs: xslices.Filter(before.Addrs, isGone), Unnamed: max(0, before.Unnamed-now.Unnamed)}
}

package assess

import (
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// maxStrangers limits findings and records. A client can register any number of addresses.
const maxStrangers = 100

// StrangersOf returns the replicas in the last reading of a server that are not members, and that
// the configuration does not explain either.
func (c Outsiders) StrangersOf(source *Server) model.Strangers {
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
	isServer := c.Snapshot.Server(c.Snapshot.Resolve(a)) != nil || slices.Contains(c.Consumers, a)
	return !isServer && !c.Policy.Server(a).Ignore && !slices.Contains(c.Foreign, a)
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
func (c Outsiders) Strangers() model.Strangers {
	return c.strangersBelow(xslices.Filter(c.Servers, (*Server).Fresh))
}

func (c *Cluster) strangersBelow(sources []*Server) (all model.Strangers) {
	for _, source := range sources {
		s := c.Outsiders().StrangersOf(source)
		all.Addrs, all.Unnamed = append(all.Addrs, s.Addrs...), all.Unnamed+s.Unnamed
	}
	all.Addrs = topology.SortAddrs(all.Addrs)
	return all
}

// StrangersLeftBehind returns the strangers of the last recovery's old primary that are not
// connected to a server with the new transactions.
func (c Outsiders) StrangersLeftBehind() model.Strangers {
	last := c.Last
	if last == nil || last.Intent.Strangers.IsZero() || last.Intent.From == c.PrimaryAddr || !c.Primary.Fresh() {
		return model.Strangers{}
	}
	current := xslices.Filter(c.Servers, func(i *Server) bool {
		return i.Fresh() && (i == c.Primary || c.ReplicatesFrom(i.Addr, c.PrimaryAddr))
	})
	if last.Intent.Kind == model.KindSwitchover && slices.Contains(current, c.Server(last.Intent.From)) {
		return model.Strangers{} // they have never lost their source
	}
	before, now := last.Intent.Strangers, c.strangersBelow(current)
	isGone := func(a topology.Addr) bool { return c.isUnknown(a) && !slices.Contains(now.Addrs, a) }
	return model.Strangers{Addrs: xslices.Filter(before.Addrs, isGone), Unnamed: max(0, before.Unnamed-now.Unnamed)}
}

// ForeignSourcesNote names the replicas whose source is not in this cluster. An operator may have
// made that source the primary.
func (c Outsiders) ForeignSourcesNote() string {
	var words strings.Builder
	for _, i := range c.Servers {
		if source := c.SourceOf(i.Addr); i.Fresh() && source != "" && c.Server(source) == nil {
			fmt.Fprintf(&words, "; %s replicates from %s, which is not a known server", i.Addr, source)
		}
	}
	return words.String()
}

// MayBeForeignPrimary says that a replica is probably the primary of another cluster, though no
// configuration says so: it is writable, has transactions of its own, and has replicas that are
// unknown here. Setting it read-only could end all writes there.
func (c Outsiders) MayBeForeignPrimary(i *Server) bool {
	isWritableReplica := i.Fresh() && i.TakesChanges() && i.IsReplica()
	if !isWritableReplica || i.Addr == c.PrimaryAddr || c.Snapshot.Route.Reads(i.Addr) {
		return false
	}
	if h := i.Record.PrimaryChange; h != nil && (h.From == i.Addr || h.To == i.Addr) {
		return false
	}
	stranger := func(a topology.Addr) bool { return c.Server(c.Resolve(a)) == nil }
	return slices.ContainsFunc(i.state.Replicas, stranger) && !keepOrigin(i.Errant, i).Empty()
}

// OutsideSources returns the sources of the primary that are not part of the cluster, by its last
// reading.
func (c Outsiders) OutsideSources() (list []topology.Addr) {
	if c.Primary == nil || c.Primary.state == nil {
		return nil
	}
	for _, src := range c.Primary.state.Sources {
		if c.Server(c.Resolve(src.Addr)) == nil {
			list = append(list, src.Addr)
		}
	}
	return list
}

// ReplicatesFromOutside says that a server replicates only from sources that the configuration
// excludes from this cluster.
func (c Outsiders) ReplicatesFromOutside(a topology.Addr) bool {
	return !slices.ContainsFunc(c.stateOf(a).Sources, func(src topology.Source) bool {
		return !c.Policy.Server(src.Addr).Ignore && !slices.Contains(c.Foreign, src.Addr)
	})
}

package assess

import (
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// maxStrangers limits findings and records. A client can register any number of addresses.
const maxStrangers = 100

// StrangersOf returns the replicas in the last reading of a server that are not members, and that
// the configuration does not explain either.
func (c *Cluster) StrangersOf(source *Server) model.Strangers {
	return c.nonMembers(source, c.isUnknown)
}

// nonMembers is the only answer to which replicas of a server are not members. It returns the
// unnamed ones, and those whose address is selected.
func (c *Cluster) nonMembers(source *Server, isSelected func(topology.Addr) bool) model.Strangers {
	if !source.WasRead() {
		return model.Strangers{}
	}
	s := model.Strangers{Unnamed: source.state.UnnamedReplicas,
		Addrs: xslices.Filter(source.state.Replicas, func(a topology.Addr) bool {
			return c.Server(c.Resolve(a)) == nil && isSelected(a)
		})}
	if s.IsZero() {
		return model.Strangers{}
	}
	members := len(xslices.Filter(c.Servers, func(server *Server) bool { return c.mayBeUnrecognized(server, source) }))
	if s.Count() <= members {
		return model.Strangers{}
	}
	return model.Strangers{Addrs: s.Addrs[:min(len(s.Addrs), maxStrangers)], Unnamed: max(0, s.Unnamed-members)}
}

func (c *Cluster) isIgnored(a topology.Addr) bool {
	return c.Policy.Server(c.Snapshot.Resolve(a)).Ignore
}

func (c *Cluster) isUnknown(a topology.Addr) bool {
	isServer := c.Snapshot.Server(c.Snapshot.Resolve(a)) != nil || slices.Contains(c.Consumers, a)
	return !isServer && !c.Policy.Server(a).Ignore && !slices.Contains(c.Foreign, a)
}

// mayBeUnrecognized reports whether the last reading of a source can list a member under an unknown
// name or under none, because it has no unique report_host. MariaDB then lists the address of the
// connection.
func (c *Cluster) mayBeUnrecognized(s, source *Server) bool {
	isIt := func(a topology.Addr) bool { return c.Resolve(a) == s.Addr }
	if s == source || isIt(s.ReportedAs) || slices.ContainsFunc(source.state.Replicas, isIt) {
		return false
	}
	x := s.ChannelTo(source.Addr)
	switch {
	case x != nil && x.IO == topology.ThreadYes && s.Reach != topology.Down:
		return true
	case source.Fresh() || (s.WasRead() && source.ReadAt.After(s.ReadAt)):
		return false
	}
	// It may have left after the last reading of the source. The ledger has the state from before.
	r := c.Records.Of(s.Addr)
	if source == c.Primary && c.Policy.Durability == policy.SemiSync {
		return r.Acks.May && r.Acks.Until == nil
	}
	return x != nil && !r.Held.Receiver
}

// acknowledgingOutsiders counts the semi-sync clients in the last reading of the primary that are
// not members: the strangers, and the servers that the policy ignores.
func (c *Cluster) acknowledgingOutsiders() (strangers, ignored int) {
	ref := c.primaryReading()
	if ref == nil {
		return 0, 0
	}
	members := xslices.Filter(c.Servers, func(s *Server) bool {
		mayAcknowledge := s.Record.Acks.May || c.Records.Of(s.Addr).Acks.May
		return mayAcknowledge && (c.isListed(s) || c.mayBeUnrecognized(s, c.Primary))
	})
	others := max(0, ref.SemiSync.Clients-len(members))
	strangers = min(others, c.notIgnored().Count()) + ref.SemiSync.Unlisted
	return strangers, min(others, len(xslices.Filter(ref.Replicas, c.isIgnored)))
}

// notIgnored returns the replicas of the primary that are neither members nor ignored.
func (c *Cluster) notIgnored() model.Strangers {
	return c.nonMembers(c.Primary, func(a topology.Addr) bool { return !c.isIgnored(a) })
}

// updateOutsideAcks records who may have acknowledged commits of the primary besides the members.
// That outlives the reading that showed it, until enough members have these commits.
func (c *Cluster) updateOutsideAcks(r *model.Record) {
	if n := len(c.ignoredAcknowledgers()); n > 0 {
		r.Excluded = r.Excluded.With(n)
	}
	if c.Intent != nil || c.primaryReading() == nil {
		return
	}
	strangers, ignored := c.acknowledgingOutsiders()
	r.Strangers, r.Excluded = c.updatedOutsideAcks(r.Strangers, strangers), c.updatedOutsideAcks(r.Excluded, ignored)
}

func (c *Cluster) updatedOutsideAcks(a model.OutsideAcks, connected int) model.OutsideAcks {
	switch {
	case connected > 0:
		return a.With(connected)
	case a.Count > 0 && a.Until == nil && c.showsAllSent():
		a.Until = c.primaryBound()
	}
	a.Until = c.updatedBound(a.Until)
	if c.isHeld(a.Until) {
		return model.OutsideAcks{}
	}
	return a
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
	current := xslices.Filter(c.Servers, func(s *Server) bool {
		return s.Fresh() && (s == c.Primary || c.ReplicatesFrom(s.Addr, c.PrimaryAddr))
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
func (c *Cluster) ForeignSourcesNote() string {
	var words strings.Builder
	for _, s := range c.Servers {
		if source := c.SourceOf(s.Addr); s.Fresh() && source != "" && c.Server(source) == nil {
			fmt.Fprintf(&words, "; %s replicates from %s, which is not a known server", s.Addr, source)
		}
	}
	return words.String()
}

// MayBeForeignPrimary reports whether a replica is probably the primary of another cluster, though
// no configuration says so: it is writable, has transactions of its own, and has replicas that are
// unknown here. Setting it read-only could end all writes there.
func (c *Cluster) MayBeForeignPrimary(s *Server) bool {
	isWritableReplica := s.Fresh() && s.IsWritableOrTop() && s.IsReplica()
	if !isWritableReplica || s.Addr == c.PrimaryAddr || c.Snapshot.Route.Reads(s.Addr) {
		return false
	}
	if h := s.Record.PrimaryChange; h != nil && (h.From == s.Addr || h.To == s.Addr) {
		return false
	}
	stranger := func(a topology.Addr) bool { return c.Server(c.Resolve(a)) == nil }
	return slices.ContainsFunc(s.state.Replicas, stranger) && !keepOrigin(s.Errant, s).Empty()
}

// OutsideSources returns the sources of the primary that are not part of the cluster, by its last
// reading.
func (c *Cluster) OutsideSources() (list []topology.Addr) {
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

// ReplicatesFromOutside reports whether a server replicates only from sources that the
// configuration excludes from this cluster.
func (c *Cluster) ReplicatesFromOutside(a topology.Addr) bool {
	return !slices.ContainsFunc(c.stateOf(a).Sources, func(src topology.Source) bool {
		return !c.Policy.Server(src.Addr).Ignore && !slices.Contains(c.Foreign, src.Addr)
	})
}

// countBeyond returns how many replicas that are not members may have acknowledged commits which a
// history lacks. Without GTID, a bound names no transactions.
func (c *Cluster) countBeyond(a model.OutsideAcks, history gtid.Set) int {
	if c.UsesGTID && a.Until.IsIn(history) {
		return 0
	}
	return a.Count
}

// AdviseAdmission says how replicas outside of the cluster become members. In observe mode Remora
// runs no operation, so it can only discover them.
func (c *Cluster) AdviseAdmission(s model.Strangers) string {
	var steps []string
	if s.Unnamed > 0 {
		steps = append(steps, "set report_host in the option file of each replica, and restart it")
	}
	switch {
	case c.Observed && c.HasAllowList:
		steps = append(steps, "add each replica to discovery.allow on each voter, and run `remora config reload` there")
	case len(s.Addrs) > 0 && !c.Observed:
		steps = append(steps, fmt.Sprintf("run `remora server add %s %s`%s", c.Snapshot.Cluster, s.Addrs[0].ShellWord(),
			phrase.When(c.HasAllowList, " on a voter, or add it to discovery.allow on each voter")))
	case len(s.Addrs) > 0:
		steps = append(steps, "add each replica to the seeds of the cluster")
	}
	return strings.Join(steps, ". Then ")
}

package assess

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Group identifies the Galera cluster or the replication group that the servers form. It is the
// zero value for other clusters. Package group decides about such a cluster.
type Group struct {
	// Kind is [topology.Galera] or [topology.GroupReplication].
	Kind string
	ID   string
}

// IsGroup says that the servers decide themselves which of them can write.
func (c *Cluster) IsGroup() bool { return c.Group.Kind != "" }

// findGroup takes the group from the route, because its members may all be down or have left. A
// forced failover accepts the group of its target, which may have been started from scratch.
func (c *Cluster) findGroup() Group {
	var g Group
	route, member := c.Snapshot.Route, c.Primary
	if l, ok := xslices.Find(route.Replication, func(l topology.ListedServer) bool { return l.Addr == route.Writer }); ok {
		g, member = (Group{l.GroupKind, l.Group}), nil
		if g.Kind == "" {
			return g
		}
	}
	switch {
	case c.Intent != nil && c.Intent.Forced && c.Intent.Kind == model.KindFailover:
		member = c.Server(c.Intent.To)
	case c.Request != nil && c.Request.Force && c.Request.Kind == model.KindFailover:
		member = c.Server(c.Request.To)
	case c.Observed || route.Writer == "":
		member = c.anyMember(g)
	}
	// Members that replicate from a server of the cluster are only replicas in it.
	if member.Member() == nil || (g.Kind == "" && slices.ContainsFunc(c.Servers, func(s *Server) bool {
		return s.Member() != nil && c.Server(c.SourceOf(s.Addr)) != nil
	})) {
		return g
	}
	return Group{member.state.ManagedBy, member.Member().Group}
}

// anyMember returns a server that shows a group. It prefers the known group.
func (c *Cluster) anyMember(known Group) *Server {
	all := xslices.Filter(c.Servers, func(s *Server) bool {
		return s.Member() != nil && (known.Kind == "" || s.Member().State != topology.Outside)
	})
	for _, fits := range []func(*Server) bool{
		func(s *Server) bool { return s.Fresh() && known.ID != "" && s.Member().Group == known.ID },
		func(s *Server) bool { return s.Member().State != topology.Outside },
		func(*Server) bool { return true },
	} {
		if s, ok := xslices.Find(all, fits); ok {
			return s
		}
	}
	return nil
}

// Member returns what the server has last said about its group; nil if it is in none.
func (s *Server) Member() *topology.Member {
	if !s.WasRead() {
		return nil
	}
	return s.state.Member
}

// IsMember says that a server of a group is a member, or should be one because it is no replica.
func (c *Cluster) IsMember(s *Server) bool {
	return c.IsGroup() && s != nil && (s.Member() != nil || !s.IsReplica())
}

// Members returns the servers for which [Cluster.IsMember] is true.
func (c Membership) Members() []*Server { return xslices.Filter(c.Servers, c.IsMember) }

// WhyNotInMajority says why a server is not known to be in the majority of the group; nil if it
// is. The result continues a sentence that begins with the address.
func (c Membership) WhyNotInMajority(s *Server) *reason.Reason {
	switch {
	case s == nil:
		return reason.New("is not a server of the cluster")
	case !s.Fresh():
		return reason.Newf("is unavailable (%s)", c.Probes().WhyUnreadable(s.Addr))
	case !c.claimsMajority(s):
		return s.state.WhyNoWriter(c.Group.ID)
	case c.isOutnumbered(s):
		return reason.New("forms a separate group of " + phrase.Count(s.Member().Size, "member"))
	case c.isNamedInForcedFailover(s):
		return nil
	}
	return c.whySeparated(s)
}

// NeedsConsent says that a separated member would count as the majority if an operator gave up the
// transactions of the others.
func (c Membership) NeedsConsent(s *Server) bool {
	return s.Fresh() && c.whySeparated(s) != nil && !c.isOutnumbered(s) && !c.isNamedInForcedFailover(s)
}

func (c *Cluster) isOfGroup(s *Server) bool {
	return s.Member() != nil && s.Member().Group == c.Group.ID
}

func (c *Cluster) claimsMajority(s *Server) bool {
	return s.Fresh() && c.isOfGroup(s) && s.Member().State != topology.Outside
}

// sees says that the view of a member contains another one.
func (c *Cluster) sees(s, other *Server) bool {
	return slices.Contains(xslices.Map(s.Member().Peers, c.Resolve), other.Addr)
}

// isRival says that a member claims a majority without another one.
func (c *Cluster) isRival(s, other *Server) bool {
	return s != other && c.claimsMajority(s) && !c.sees(s, other)
}

// isOutnumbered finds a member that was bootstrapped beside the others, and so claims a majority
// too. Only its own size counts against it, so that no member can exclude another one.
func (c *Cluster) isOutnumbered(s *Server) bool {
	rivals := xslices.Filter(c.Servers, func(o *Server) bool { return c.isRival(o, s) })
	return 2*s.Member().Size <= 1+len(rivals)
}

func (c *Cluster) hasMostMembers(s *Server) bool {
	return s.Member().HasMostOf(len(c.Membership().Members()))
}

// isWithWriter says that a member is the writer, or in its group.
func (c *Cluster) isWithWriter(s *Server) bool {
	return s == c.Primary || (c.claimsMajority(c.Primary) && c.sees(c.Primary, s) && c.sees(s, c.Primary))
}

// isNamedInForcedFailover says that an operator has named a member in a forced failover.
func (c *Cluster) isNamedInForcedFailover(s *Server) bool {
	if r := c.Request; r != nil && r.Force && r.Kind == model.KindFailover {
		return c.Resolve(r.To) == s.Addr
	}
	in := c.Intent
	return c.IsBeingPromoted(s.Addr) && in.Kind == model.KindFailover && in.Forced && in.Chosen
}

// whySeparated says why a member that claims a majority may lack transactions of the group; nil
// if nothing shows that. Its size alone does not: a group also shrinks when members stop cleanly.
func (c *Cluster) whySeparated(s *Server) *reason.Reason {
	if !c.claimsMajority(s) || c.hasMostMembers(s) || c.isWithWriter(s) {
		return nil
	}
	size, has := phrase.Count(s.Member().Size, "member"), c.Membership().GroupProgress(s)+s.Member().Queue
	for _, o := range xslices.Filter(c.Servers, c.isOfGroup) {
		// A member that is still with it may only have been read later.
		isPeer := c.sees(s, o) || (c.claimsMajority(o) && (c.sees(o, s) || !c.sees(o, o)))
		if !isPeer && !o.Record.IsSeparated && c.Membership().GroupProgress(o) > has {
			return reason.Newf("forms a separate group of %s, and lacks at least %s of %s", size,
				phrase.Count(c.Membership().GroupProgress(o)-has, "transaction"), o.Addr)
		}
	}
	return reason.If(s.Record.IsSeparated, "has formed a separate group of %s, and lacks what the others have "+
		"committed since", size)
}

// GroupProgress counts the transactions of the group that a member has applied.
func (c Membership) GroupProgress(s *Server) uint64 {
	if c.Group.Kind == topology.GroupReplication || s.Member() == nil {
		return s.Executed.Set().Count()
	}
	return s.Member().Applied
}

// updateSeparated records a member that runs beside the group of the writer. When that group has
// failed, no reading shows this any more.
func (c *Cluster) updateSeparated(s *Server, r *model.Record) {
	switch {
	case !c.IsGroup() || !c.claimsMajority(s):
	case c.hasMostMembers(s) || c.isWithWriter(s):
		r.IsSeparated = false
	case c.isRival(c.Primary, s) && c.isOutnumbered(s):
		// If the views have other addresses than Remora, an older reading may be that of a writer
		// that has left since.
		isCertain := c.sees(c.Primary, c.Primary) || c.Primary.ReadAt.After(s.ReadAt)
		r.IsSeparated = r.IsSeparated || isCertain
	}
}

// WhyNoWriter is [Membership.WhyNotInMajority] for a member that must accept writes now.
func (c Membership) WhyNoWriter(s *Server) *reason.Reason {
	if why := c.WhyNotInMajority(s); why != nil {
		return why
	}
	return s.state.WhyNoWriter(c.Group.ID)
}

// throttledLag is the limit for the lag of a reader during flow control.
const throttledLag = topology.Duration(2 * time.Second)

// WhyNotSynced is [Membership.WhyNotInMajority] for a member that must have current data. A reader
// may lag twice as much as a new one, so that a lag around the limit does not change the route
// often.
func (c Membership) WhyNotSynced(s *Server) *reason.Reason {
	if why := c.WhyNotInMajority(s); why != nil {
		return why
	}
	limit, longestQueue := c.Policy.Readers.MaxLag, uint64(c.Policy.Readers.MaxQueue)
	if s.Member().IsThrottled { // flow control keeps its queue short, and causal reads wait for it
		limit = min(limit, throttledLag)
	}
	if !c.Reads().IsReader(s) {
		limit, longestQueue = limit/2, (longestQueue+1)/2
	}
	switch m := s.Member(); {
	case m.State == topology.Donor:
		return reason.New("is a donor")
	case m.State == topology.Maintenance:
		return reason.New("is in maintenance mode")
	case !m.State.Answers():
		return s.state.WhyNoWriter(c.Group.ID)
	case m.State != topology.Synced:
		return reason.New("is " + string(m.State))
	case m.Lag > limit:
		return reason.Newf("is %s behind the group", phrase.Duration(m.Lag.D()))
	case longestQueue > 0 && m.Queue > longestQueue:
		return reason.Newf("is %s behind the group", phrase.Count(m.Queue, "transaction"))
	}
	return nil
}

// IsUnusable says that a member is known to be unable to take the writes.
func (c Membership) IsUnusable(s *Server) bool {
	switch {
	case s == nil:
		return false
	case c.IsDead(s.Addr):
		return true
	case s.Fresh():
		return c.WhyNoWriter(s) != nil
	}
	return c.isExpelled(s)
}

// isExpelled says that most members have a newer view without a member. That needs no agreement of
// the sidecars.
func (c *Cluster) isExpelled(s *Server) bool {
	if s.Member() == nil || !c.sees(s, s) { // the views may have other addresses than Remora
		return false
	}
	witnesses := xslices.Filter(c.Servers, func(o *Server) bool {
		return c.isRival(o, s) && o.Member().View > s.Member().View
	})
	return 2*len(witnesses) > len(c.Membership().Members())
}

// FollowsElection says that an intent only records what Group Replication decides. Neither a pause
// nor a hook can stop it.
func (c Membership) FollowsElection(in *model.Intent) bool {
	return c.Group.Kind == topology.GroupReplication && in.Kind == model.KindFailover && !in.Forced
}

// RefuseInGroup refuses a command that applies only to replication; nil in other clusters.
func (c Membership) RefuseInGroup(command, instead string) *model.Refusal {
	if !c.IsGroup() {
		return nil
	}
	return &model.Refusal{Rule: "group", Remedy: instead, Message: fmt.Sprintf("the command %q does not apply to "+
		"cluster %s, which uses %s", command, c.Snapshot.Cluster, GroupName(c.Group.Kind))}
}

// GroupName returns the official name of a kind of group.
func GroupName(kind string) string {
	return map[string]string{topology.Galera: "Galera", topology.GroupReplication: "Group Replication"}[kind]
}

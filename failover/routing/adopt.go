package routing

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/refuse"
	"github.com/remora-ha/remora/failover/explain/say"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Adopt finds the first route of a cluster that has none: exactly one server accepts writes and
// is no replica, and all others replicate from it. Everything else is refused, because a wrong
// first route would split the cluster. A server may be down if a replica shows who the primary
// is. A server that is neither readable nor down is refused. A dead primary is never adopted:
// without the ledger, nothing shows how far behind its replicas are, or that it was the last one.
func Adopt(c *assess.Cluster) (topology.Route, *model.Refusal) {
	if no := c.RefuseFirstRoute(); no != nil {
		return topology.Route{}, no
	}
	var writable, down []topology.Addr
	for _, s := range c.Servers {
		switch {
		case s.Reach == topology.Down:
			down = append(down, s.Addr)
		case !s.Fresh():
			return topology.Route{}, RefuseUnreadable(c, s)
		case s.IsGroupMember():
			return topology.Route{}, s.RefuseGroupMember()
		case s.IsWritableOrTop():
			writable = append(writable, s.Addr)
		}
	}
	switch {
	case len(c.Servers) == 0:
		return topology.Route{}, refuse.NoServers(c.Snapshot.Cluster)
	case len(writable) == 0 && !c.Site.State.MayWrite():
		return topology.Route{}, refuse.OnlyReplicas(c.ForeignSourcesNote())
	case len(writable) == 0:
		return topology.Route{}, refuseReadOnly(c)
	case len(writable) > 1 && !c.Site.State.MayWrite():
		return topology.Route{}, refuse.SeveralTopServers(topology.JoinAddrs(writable))
	case len(writable) > 1:
		return topology.Route{}, refuse.SeveralWriters(topology.JoinAddrs(writable))
	}
	return adoptWritable(c, writable[0], down)
}

// adoptWritable adopts the only writable server, if the replicas confirm that it is the primary.
func adoptWritable(c *assess.Cluster, primary topology.Addr, down []topology.Addr) (topology.Route, *model.Refusal) {
	if c.Server(primary).IsReplica() && !c.ReplicatesFromOutside(primary) {
		return topology.Route{}, refuse.WritableReplica(primary, c.SourceOf(primary))
	}
	testimony := 0
	for _, s := range c.Servers {
		if s.Addr == primary || s.Reach == topology.Down {
			continue
		}
		if !c.ReplicatesFrom(s.Addr, primary) {
			kind, remedy := adviseAttaching(c.Server(primary), s)
			route, no := topology.Route{}, refuse.NotBelowWriter(s.Addr, primary, remedy)
			no.Action = new(kind.On(s.Addr).Saying("%s", remedy))
			no.Action.Source = primary
			return route, no
		}
		testimony++
	}
	if len(down) > 0 && testimony == 0 {
		return topology.Route{}, refuse.WriterUnconfirmed(primary, topology.JoinAddrs(down))
	}
	return RouteTo(c, primary), nil
}

// adviseAttaching describes what to do with a server that does not replicate from the writable one.
// Replication could overwrite rows that only that server has, and would delete its relay log.
func adviseAttaching(primary, s *assess.Server) (advice.Kind, string) {
	unapplied := primary.Executed.With(s.Executed).Missing(s.Received).Set()
	if extra := s.Below(primary).Extra().Union(unapplied); !extra.Empty() {
		return advice.ExcludeServer, say.ExcludeOrRepairErrant(primary.Addr, s.Addr,
			phrase.Count(extra.Count(), "transaction"), assess.ClipSet(extra), rivalsPage)
	}
	if why := s.Below(primary).DescribeUnavailable(); why != nil {
		return advice.ExcludeServer, say.ExcludeForNow(primary.Addr, s.Addr, why)
	}
	opening, otherwise := "if", ""
	switch src := s.Channel(); {
	case src == nil:
		otherwise = say.IfSettingsDamaged
	case src.Received.Empty(): // after a restart, MariaDB does not show what the relay log contains
		opening = say.CopyRelayLogFirst(s.Addr)
	}
	return advice.AttachByHand, say.AttachOrExclude(opening, primary.Addr, s.Addr, otherwise)
}

const rivalsPage = "docs/on-call/emergency.md#several-servers-may-be-the-primary"

// refuseReadOnly explains what to do if no server is writable.
func refuseReadOnly(c *assess.Cluster) *model.Refusal {
	r := refuse.NoWriter(readOnlyPrimary(c), c.Snapshot.Cluster, c.ForeignSourcesNote())
	action := advice.Read.Now().Seeing(rivalsPage)
	if down, ok := xslices.Find(possiblePrimaries(c), func(s *assess.Server) bool { return !s.Fresh() }); ok {
		r.Remedy = say.StartPossiblePrimary(down.Addr)
		r.Action = new(advice.StartServer.On(down.Addr).Saying("%s", say.MayBePrimary))
		if down.Reach == topology.Stuck || down.AcceptsLogins() { // it runs
			r.Remedy = fmt.Sprintf("find out why Remora cannot read %s", down.Addr)
			r.Action = new(advice.Read.On(down.Addr).Seeing("docs/on-call/symptoms.md#a-server-does-not-answer").
				Saying("%s", say.MayBePrimary))
		}
		return r
	}
	if r.Subject != "" {
		r.Remedy, action = adviseReadOnlyPrimary(c, c.Server(r.Subject))
	} else if rivals := rivalPrimaries(c); len(rivals) > 1 {
		r.Remedy, action = adviseChoice(c, rivals), advice.ChoosePrimary.On(assess.Addrs(rivals)...)
		action.Excluded = assess.Addrs(xslices.Filter(rivals, func(s *assess.Server) bool {
			return slices.ContainsFunc(c.ReplicasOf(s.Addr), func(r *assess.Server) bool { return hasLostFor(s, r) })
		}))
	}
	r.Action = new(action.Saying("%s", r.Remedy))
	return r
}

// rivalPrimaries returns the servers that have no source in the cluster, or that are in a ring.
// It returns none if a server replicates from an unknown server, which may be the primary.
func rivalPrimaries(c *assess.Cluster) []*assess.Server {
	if slices.ContainsFunc(possiblePrimaries(c), func(s *assess.Server) bool {
		isKnown := func(src *assess.Channel) bool { return c.Server(src.Source) != nil }
		return !c.ReplicatesFromOutside(s.Addr) && !slices.ContainsFunc(s.Channels, isKnown)
	}) {
		return nil
	}
	return xslices.Filter(possiblePrimaries(c), func(s *assess.Server) bool {
		return c.ReplicatesFromOutside(s.Addr) || c.ReplicatesFrom(s.Addr, s.Addr)
	})
}

// adviseChoice lists the evidence for each server that may be the primary. It names no winner:
// after an interrupted failover, the replicas can still follow the old primary.
func adviseChoice(c *assess.Cluster, rivals []*assess.Server) string {
	text := say.ChooseLastPrimary(topology.JoinAddrs(assess.Addrs(rivals)), rivalsPage)
	for _, s := range rivals {
		text += fmt.Sprintf(". %s has %s", s.Addr, phrase.Count(len(c.ReplicasOf(s.Addr)), "replica"))
		for _, other := range rivals {
			extra := other.Received.Missing(s.Received).Set()
			text += say.AndOtherLacks.When(!extra.Empty(), phrase.Count(extra.Count(), "transaction"), other.Addr)
		}
		isAhead := func(r *assess.Server) bool { return hasLostFor(s, r) }
		if replica, ok := xslices.Find(c.ReplicasOf(s.Addr), isAhead); ok {
			text += say.DoNotOpenBehind(s.Addr, replica.Addr)
		}
	}
	return text
}

// hasLostFor reports whether a replica has received transactions which its source no longer has.
func hasLostFor(source, replica *assess.Server) bool {
	return replica.Fresh() && replica.Below(source).IsAhead()
}

// possiblePrimaries leaves out the addresses that have never answered and that are connected to
// another server as replicas, such as binary log consumers.
func possiblePrimaries(c *assess.Cluster) []*assess.Server {
	return xslices.Filter(c.Servers, func(s *assess.Server) bool {
		return s.WasRead() || !slices.ContainsFunc(c.Servers, func(source *assess.Server) bool {
			return source.Fresh() && source.Lists(s.Addr) &&
				c.SourceOf(source.Addr) != s.Addr
		})
	})
}

// adviseReadOnlyPrimary advises to make the source of all replicas writable, unless it has lost
// transactions that one of them has.
func adviseReadOnlyPrimary(c *assess.Cluster, top *assess.Server) (remedy string, _ advice.Action) {
	var errant []topology.Addr
	for _, s := range possiblePrimaries(c) {
		if s == top || top.HasApplied(s.Received) {
			continue
		}
		if hasLostFor(top, s) {
			return say.DoNotOpenTop(top.Addr, s.Addr),
				advice.PromoteByHand.On(top.Addr)
		}
		errant = append(errant, s.Addr)
	}
	return say.OpenTopByHand(top.Addr, say.ExceptErrant.When(len(errant) > 0, topology.JoinAddrs(errant))),
		advice.OpenByHand.On(top.Addr).Running("SET GLOBAL read_only=0")
}

// readOnlyPrimary returns the server without a source from which all others replicate; "" if
// there is none. It ignores servers that are only behind it, such as a former primary.
func readOnlyPrimary(c *assess.Cluster) topology.Addr {
	all := possiblePrimaries(c)
	// A single server can be a former primary that nobody knows of any more.
	if len(all) < 2 || slices.ContainsFunc(all, func(s *assess.Server) bool { return !s.Fresh() }) {
		return ""
	}
	for _, top := range all {
		isRival := func(s *assess.Server) bool {
			isBehind := !s.Executed.Empty() && top.HasApplied(s.Received) &&
				!s.HasApplied(top.Executed) && !s.IsReplica()
			return s != top && !c.ReplicatesFrom(s.Addr, top.Addr) && !isBehind
		}
		if !top.IsReplica() && !top.Executed.Empty() && !slices.ContainsFunc(all, isRival) {
			return top.Addr
		}
	}
	return ""
}

// RefuseUnreadable explains why a server that is neither readable nor down prevents a route.
func RefuseUnreadable(c *assess.Cluster, s *assess.Server) *model.Refusal {
	if v, ok := xslices.Find(s.Views, func(v topology.View) bool { return v.Reach == topology.Denied }); ok {
		return refuse.AdoptionLogIn(s.Addr, v.Error)
	}
	return refuse.AdoptionUnread(s.Addr, c.WhyUnreadable(s.Addr))
}

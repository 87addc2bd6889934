package routing

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/assess"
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
		return topology.Route{}, model.Refuse("route", "cluster %s has no servers", c.Snapshot.Cluster).
			Advising("add the address of a server to the cluster's `seeds`")
	case len(writable) == 0 && !c.Site.State.MayWrite():
		return topology.Route{}, model.Refuse("route", "all reachable servers are replicas%s", c.ForeignSourcesNote()).
			Advising("start the top server, and add it to the cluster's seeds")
	case len(writable) == 0:
		return topology.Route{}, refuseReadOnly(c)
	case len(writable) > 1 && !c.Site.State.MayWrite():
		return topology.Route{}, model.Refuse("route", "more than one server could be the top server: %s",
			topology.JoinAddrs(writable)).Advising("let all other servers of this site replicate from one of them")
	case len(writable) > 1:
		return topology.Route{}, model.Refuse("route", "more than one server is writable: %s", topology.JoinAddrs(writable)).
			Advising("run `SET GLOBAL read_only=1` on all servers except the primary. If a server belongs to another cluster, " +
				"exclude it: add a rule with `ignore: true` to policy.servers")
	}
	return adoptWritable(c, writable[0], down)
}

// adoptWritable adopts the only writable server, if the replicas confirm that it is the primary.
func adoptWritable(c *assess.Cluster, primary topology.Addr, down []topology.Addr) (topology.Route, *model.Refusal) {
	if c.Server(primary).IsReplica() && !c.ReplicatesFromOutside(primary) {
		return topology.Route{}, model.RefuseServer(primary, "route", "%s is writable, but it replicates from %s",
			primary, c.SourceOf(primary)).
			Advising("if the writable server is the primary, remove its replication configuration. If its source is the primary, " +
				"make the source the only writable server. If the source is missing from this cluster, add it to the cluster's seeds. " +
				"If the source belongs to another cluster, exclude it: add a rule with `ignore: true` to policy.servers")
	}
	testimony := 0
	for _, s := range c.Servers {
		if s.Addr == primary || s.Reach == topology.Down {
			continue
		}
		if !c.ReplicatesFrom(s.Addr, primary) {
			kind, remedy := adviseAttaching(c.Server(primary), s)
			route, no := topology.Route{}, model.RefuseServer(s.Addr, "route", "%s is writable, but %s does not replicate from it",
				primary, s.Addr).Advising("%s", remedy)
			no.Action = new(kind.On(s.Addr).Saying("%s", remedy))
			no.Action.Source = primary
			return route, no
		}
		testimony++
	}
	if len(down) > 0 && testimony == 0 {
		return topology.Route{}, model.RefuseServer(primary, "route",
			"%s is writable, but Remora cannot confirm that it is the primary without reaching %s", primary, topology.JoinAddrs(down)).
			Advising("start each unreachable server, or remove it from the cluster")
	}
	return RouteTo(c, primary), nil
}

// adviseAttaching describes what to do with a server that does not replicate from the writable one.
// Replication could overwrite rows that only that server has, and would delete its relay log.
func adviseAttaching(primary, s *assess.Server) (advice.Kind, string) {
	unapplied := primary.Executed.With(s.Executed).Missing(s.Received).Set()
	if extra := s.Below(primary).Extra().Union(unapplied); !extra.Empty() {
		return advice.ExcludeServer, fmt.Sprintf("if %s is the primary, exclude %s for now: "+
			"add a rule with `ignore: true` to policy.servers, and then run `remora config apply`. Do not make it a replica, "+
			"because it has %s that the primary lacks: %s. See %s", primary.Addr, s.Addr, phrase.Count(extra.Count(), "transaction"),
			assess.ClipSet(extra), rivalsPage)
	}
	if why := s.Below(primary).DescribeUnavailable(); why != nil {
		return advice.ExcludeServer, fmt.Sprintf("if %s is the primary, exclude %s for now: "+
			"add a rule with `ignore: true` to policy.servers, and then run `remora config apply`. Do not make it a replica: %s",
			primary.Addr, s.Addr, why)
	}
	opening, otherwise := "if", ""
	switch src := s.Channel(); {
	case src == nil:
		otherwise = ". If that fails because a crash has damaged its old replication settings, copy its relay log files, " +
			"and run `STOP REPLICA; RESET REPLICA ALL` on it"
	case src.Received.Empty(): // after a restart, MariaDB does not show what the relay log contains
		opening = fmt.Sprintf("first copy the relay log files of %s, because they may hold the last copy of some transactions. If",
			s.Addr)
	}
	return advice.AttachByHand, fmt.Sprintf("%s %s is the primary, make %s a replica of it%s. To exclude that server instead, "+
		"add a rule with `ignore: true` to policy.servers, and then run `remora config apply`", opening, primary.Addr, s.Addr,
		otherwise)
}

const rivalsPage = "docs/on-call/emergency.md#several-servers-may-be-the-primary"

// refuseReadOnly explains what to do if no server is writable.
func refuseReadOnly(c *assess.Cluster) *model.Refusal {
	r := model.RefuseServer(readOnlyPrimary(c), "route", "no server in cluster %s is writable%s",
		c.Snapshot.Cluster, c.ForeignSourcesNote()).
		Advising("run `SET GLOBAL read_only=0` on the primary. If Remora has not discovered the primary, add it to the cluster's " +
			"seeds with `remora config apply`")
	action := advice.Read.Now().Seeing(rivalsPage)
	if down, ok := xslices.Find(possiblePrimaries(c), func(s *assess.Server) bool { return !s.Fresh() }); ok {
		r.Remedy = fmt.Sprintf("start %s, which is unreachable and may be the primary. If you cannot, promote a replica manually "+
			"as described in docs/on-call/by-hand.md. If it is not a server of this cluster, add a rule with `ignore: true` to "+
			"policy.servers", down.Addr)
		const mayBePrimary = "it may be the primary. If you cannot, promote a replica manually as described in " +
			"docs/on-call/by-hand.md. If it is not a server of this cluster, add a rule with `ignore: true` to policy.servers"
		r.Action = new(advice.StartServer.On(down.Addr).Saying(mayBePrimary))
		if down.Reach == topology.Stuck || down.AcceptsLogins() { // it runs
			r.Remedy = fmt.Sprintf("find out why Remora cannot read %s", down.Addr)
			r.Action = new(advice.Read.On(down.Addr).Seeing("docs/on-call/symptoms.md#a-server-does-not-answer").
				Saying(mayBePrimary))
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
	text := fmt.Sprintf("find out which of %s was the primary last, and make only that one writable. See %s",
		topology.JoinAddrs(assess.Addrs(rivals)), rivalsPage)
	for _, s := range rivals {
		text += fmt.Sprintf(". %s has %s", s.Addr, phrase.Count(len(c.ReplicasOf(s.Addr)), "replica"))
		for _, other := range rivals {
			extra := other.Received.Missing(s.Received).Set()
			text += phrase.When(!extra.Empty(), ", and %s that %s lacks", phrase.Count(extra.Count(), "transaction"), other.Addr)
		}
		isAhead := func(r *assess.Server) bool { return hasLostFor(s, r) }
		if replica, ok := xslices.Find(c.ReplicasOf(s.Addr), isAhead); ok {
			text += fmt.Sprintf(". Do not make %s writable, because it lacks transactions that its replica %s has", s.Addr, replica.Addr)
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
			return fmt.Sprintf("do not make %s writable, because it lacks transactions that its replica %s has. "+
					"The most recent writes may be lost, or may exist only in the tables of %s, so keep a copy of its data. "+
					"Promote the most advanced replica manually as described in docs/on-call/by-hand.md", top.Addr, s.Addr, top.Addr),
				advice.PromoteByHand.On(top.Addr)
		}
		errant = append(errant, s.Addr)
	}
	return fmt.Sprintf("%s is not a replica, and it has every transaction that the other servers have%s. If %s is the primary, "+
			"run `SET GLOBAL read_only=0` on it. Do not do that at a standby site; see `remora site join`",
			top.Addr, phrase.When(len(errant) > 0, ", except for errant transactions on %s", topology.JoinAddrs(errant)), top.Addr),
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
		return model.RefuseServer(s.Addr, "route", "%s rejects Remora's login: %s", s.Addr, v.Error).
			Advising("if Remora's account does not exist, create it on the primary as described in docs/reference/privileges.md. " +
				"Otherwise, correct the password. If the cluster uses a separate account, set `account` in the cluster's configuration")
	}
	return model.RefuseServer(s.Addr, "route", "%s is unavailable (%s)", s.Addr, c.WhyUnreadable(s.Addr)).
		Advising("make the server reachable from the sidecars. To exclude it instead, remove it from the seeds or add a rule with " +
			"`ignore: true` to policy.servers, and then run `remora config apply`")
}

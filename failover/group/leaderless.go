package group

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/failover/replication/promotion"
	"github.com/remora-ha/remora/internal/xslices"
)

// A proxy without a leader chooses its writer itself, see [topology.Route.Choose]. This file has
// the leader's part: the order of the members, and the return to one writer.

// inOrder returns the writer and the members in the order in which they would follow it. Of equal
// members, Group Replication elects the one with the lowest server_uuid.
func inOrder(c *assess.Cluster, writer topology.Addr) []*assess.Server {
	preference := []policy.Promotion{policy.Must, policy.Prefer, policy.Neutral, policy.PreferNot, policy.MustNot}
	old := c.Policy.Server(writer)
	members := xslices.Filter(c.Servers, func(s *assess.Server) bool { return c.IsMember(s) || s.Addr == writer })
	slices.SortStableFunc(members, func(a, b *assess.Server) int {
		x, y := c.Policy.Server(a.Addr), c.Policy.Server(b.Addr)
		last := cmp.Or(weightOf(c, b)-weightOf(c, a), cmp.Compare(a.Addr, b.Addr))
		if elects(c) {
			last = cmp.Compare(a.ServerUUID, b.ServerUUID)
		}
		return cmp.Or(
			assess.FalseFirst(promotion.Crosses(old.Region, x.Region), promotion.Crosses(old.Region, y.Region)),
			assess.FalseFirst(promotion.Crosses(old.DataCenter, x.DataCenter), promotion.Crosses(old.DataCenter, y.DataCenter)),
			cmp.Compare(slices.Index(preference, cmp.Or(x.Promotion, policy.Neutral)),
				slices.Index(preference, cmp.Or(y.Promotion, policy.Neutral))),
			last)
	})
	return members
}

// weightOf returns the weight of a member in the writer hostgroup. ProxySQL's monitor prefers the
// highest one.
func weightOf(c *assess.Cluster, s *assess.Server) int {
	for _, r := range c.Snapshot.Route.Rows {
		if r.Writer && r.Server == s.Addr {
			return r.Weight
		}
	}
	return 1
}

// Links returns the members for the route to a writer. A proxy may choose only those that the
// leader could choose on its own.
func Links(c *assess.Cluster, writer topology.Addr) []topology.ListedServer {
	return xslices.Map(inOrder(c, writer), func(s *assess.Server) topology.ListedServer {
		link := topology.ListedServer{Addr: s.Addr, GroupKind: c.Group.Kind, Group: c.Group.ID}
		if s.Addr == writer {
			link.CommitsAlone = commitsAlone(c, s)
		} else if !elects(c) {
			link.IsExcluded = isExcluded(c, writer, s)
		}
		return link
	})
}

// isExcluded says that only an operator may make a member the successor of a writer.
func isExcluded(c *assess.Cluster, writer topology.Addr, s *assess.Server) bool {
	return c.Paused != nil || c.Policy.Failover == policy.Manual || len(refuseByPolicy(c, writer, s)) > 0
}

func isOpen(p topology.Proxy) bool { return p.Mode == topology.Open && !p.Silent }

func isUsedWithoutRoute(c *assess.Cluster, a topology.Addr) bool {
	return slices.ContainsFunc(c.Snapshot.Proxies, func(p topology.Proxy) bool { return isOpen(p) && p.IsOpenedTo(a) })
}

// silentProxies names the proxies that may be choosing their writers themselves.
func silentProxies(c *assess.Cluster) (nodes []string) {
	for _, p := range c.Snapshot.Proxies {
		if p.Silent && p.CanConfirm {
			nodes = append(nodes, p.Node)
		}
	}
	return nodes
}

// OperatorsWriter returns the usable member for which operators have opened the most proxies; empty
// if there is none.
func OperatorsWriter(c *assess.Cluster) (best topology.Addr) {
	opened := map[topology.Addr]int{}
	for _, p := range c.Snapshot.Proxies {
		if p.Override == nil || p.Agent || !isOpen(p) {
			continue
		}
		a := c.Resolve(p.Override.Primary)
		opened[a]++
		if opened[a] > opened[best] && canFollow(c, c.Server(a)) {
			best = a
		}
	}
	return best
}

// canFollow says that a member can take the writes, and that no change to it has just failed.
func canFollow(c *assess.Cluster, s *assess.Server) bool {
	if c.Membership().WhyNoWriter(s) != nil {
		return false
	}
	wasStopped := c.Stopped != nil && c.Stopped.Intent.To == s.Addr
	wasRolledBack := hasJustRolledBack(c) && c.Last.Intent.To == s.Addr
	return !wasStopped && !wasRolledBack
}

// chosenWithoutLeader returns the member of Galera that an operator has chosen instead of the
// writer, or else that of most proxies; nil if the writer stays.
func chosenWithoutLeader(c *assess.Cluster) *assess.Server {
	if c.Observed || elects(c) {
		return nil
	}
	s := c.Server(OperatorsWriter(c))
	if s == nil && c.Snapshot.HasOwnWriters() {
		s = inUse(c)
		if s != nil && isExcluded(c, c.PrimaryAddr, s) {
			return nil
		}
	}
	if s == c.Primary || !canFollow(c, s) {
		return nil
	}
	return s
}

// follow makes a member the writer that clients already use.
func follow(c *assess.Cluster, to *assess.Server) model.Decision {
	in := &model.Intent{ID: diagnosis.NewID(c), Cluster: c.Snapshot.Cluster, Kind: model.KindFailover,
		From: c.PrimaryAddr, To: to.Addr, At: c.Snapshot.TakenAt, IsInGroup: true, ChosenWithoutLeader: true,
		Reason: fmt.Sprintf("most proxies chose %s while they had no leader", to.Addr)}
	if OperatorsWriter(c) == to.Addr {
		in.Reason = fmt.Sprintf("an operator opened proxies for %s while they had no leader", to.Addr)
	}
	if c.Membership().WhyNoWriter(c.Primary) == nil {
		in.Kind, in.Deadline = model.KindSwitchover, in.At.Add(plan.SwitchoverTimeout(c).D())
	}
	return model.Decision{Intent: in, Message: fmt.Sprintf("%s: %s; the %s starts", in.Cluster, in.Reason, in.Kind)}
}

// secondWriter returns a member besides the writer whose clients commit while a sidecar is silent;
// nil if there is none. The commits of a former writer count when all proxies have had time to
// leave it.
func secondWriter(c *assess.Cluster) *assess.Server {
	if len(silentProxies(c)) == 0 {
		return nil
	}
	settledAt := c.LocalTime(c.Snapshot.Route.Began()).Add(c.LeaseTime.D() + topology.LongStall.D())
	s, _ := xslices.Find(inMajority(c), func(s *assess.Server) bool {
		return s != c.Primary && s.Member().IsWriting && s.ReadAt.After(settledAt)
	})
	return s
}

// whyTwoWriters says what shows that two members of a managed Galera cluster get writes; nil if
// nothing does.
func whyTwoWriters(c *assess.Cluster) *reason.Reason {
	if c.Observed || elects(c) || c.Intent != nil {
		return nil
	}
	if list := disagreement(c); list != nil {
		return reason.Newf("the proxies have different writers: %s", phrase.List(list))
	}
	if s := secondWriter(c); s != nil {
		return reason.Newf("clients commit on %s, although %s is the writer. They may use ProxySQL on %s, whose "+
			"sidecar is not reporting", s.Addr, c.PrimaryAddr, phrase.List(silentProxies(c)))
	}
	return nil
}

// withOwnWriters corrects the answer that nobody can write. Proxies that choose for themselves may
// still reach a member.
func withOwnWriters(c *assess.Cluster, w model.Writes) model.Writes {
	nodes := silentProxies(c)
	for _, p := range c.Snapshot.Proxies {
		if isOpen(p) && p.IsOpenedTo(p.Writer) {
			nodes = append(nodes, p.Node)
		}
	}
	if len(nodes) > 0 && w.Possible == model.WritesImpossible {
		w.Possible = model.WritesUnknown
		w.Cause += fmt.Sprintf(" ProxySQL on %s may have a writer of its own.", phrase.List(nodes))
	}
	return w
}

// commitsAlone says that a server would commit writes that never reach the group.
func commitsAlone(c *assess.Cluster, s *assess.Server) bool {
	if !s.IsOpen() || c.Membership().WhyNotInMajority(s) == nil {
		return false
	}
	return s.Member() == nil || s.Member().State.Answers()
}

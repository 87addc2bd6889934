package decision

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// ruleForeignServers refuses hostgroups that serve other servers than those of the cluster.
const ruleForeignServers = "foreign_servers"

// WaitCountToKeep is the wait count of the policy, or the higher one for which the primary already
// waits. Remora lowers no protection when it begins to manage a cluster.
func WaitCountToKeep(c *assess.Cluster) int {
	n := c.Policy.WaitCount
	for _, s := range c.Servers {
		isPrimary := s == c.Primary || (c.PrimaryAddr == "" && s.IsWritableOrTop())
		if c.Policy.Durability == policy.SemiSync && isPrimary && s.Commits.IsEnabled {
			n = max(n, s.Commits.Required)
		}
	}
	return n
}

// refuseTooFewReplicas refuses a cluster in which semi-sync would permit no failover. One replica
// becomes the primary, and others must acknowledge its commits.
func refuseTooFewReplicas(c *assess.Cluster) *model.Refusal {
	if c.Policy.Durability != policy.SemiSync {
		return nil
	}
	need := WaitCountToKeep(c) + 1
	if !c.Traits.HasWaitCount {
		need = 2
	}
	working := xslices.Filter(c.Others(), func(s *assess.Server) bool {
		return s.Replicates() && !s.IsDelayed() && !s.IsLeftAlone()
	})
	if len(working) >= need || (len(working) > 0 && c.MayRunAlone(working[0]) && c.MayRunAlone(c.Primary)) {
		return nil
	}
	remedy := "start or add a replica. " + phrase.Capitalize(c.AdviseDegrade())
	if outside := c.Strangers(); !outside.IsZero() {
		remedy = fmt.Sprintf("the primary also has %s, which Remora does not count. To change that, %s", outside,
			c.AdviseAdmission(outside))
	}
	return &model.Refusal{Rule: model.RuleTooFewReplicas, Subject: c.PrimaryAddr, Overridable: true,
		Title: "The cluster has too few replicas for semi-sync",
		Message: fmt.Sprintf("with `durability: semi_sync`, a failover needs %d working replicas without a delay, but "+
			"the cluster has %d", need, len(working)),
		Remedy: remedy}
}

// isForeign reports whether an address in a proxy belongs to no server of the cluster.
func isForeign(c *assess.Cluster, a topology.Addr) bool {
	return a != "" && !slices.Contains(c.Addresses(), c.Resolve(a)) && !c.Policy.Server(a).Ignore
}

// refuseForeignServers refuses hostgroups whose clients would reach another cluster than before.
// Force takes only readers beside servers of the cluster, because writes to the wrong cluster
// cannot be undone.
func refuseForeignServers(c *assess.Cluster, p *topology.Proxy) *model.Refusal {
	const remedy = "give this cluster other hostgroups with `remora config apply`, or delete these rows from " +
		"mysql_servers in that proxy"
	no := &model.Refusal{Rule: ruleForeignServers, Subject: c.PrimaryAddr, Title: "The hostgroups serve other servers"}
	readers := xslices.Filter(p.Readers, func(a topology.Addr) bool { return isForeign(c, a) })
	switch {
	case isForeign(c, p.Writer):
		no.Message = fmt.Sprintf("the proxy on %s sends writes to %s, outside of this cluster", p.Node, p.Writer)
		no.Remedy = remedy
	case len(readers) > 0:
		no.Message = fmt.Sprintf("the proxy on %s sends reads to %s, outside of this cluster", p.Node,
			topology.JoinAddrs(readers))
		no.Overridable = p.Writer != "" || len(readers) < len(p.Readers)
		no.Remedy = remedy + phrase.When(no.Overridable, ". To take them offline, run `remora cluster manage` with --force")
	default:
		return nil
	}
	return no
}

// RefuseUnattended returns what prevents Remora from managing a cluster by itself, although a
// person could do so.
func RefuseUnattended(c *assess.Cluster) *model.Refusal {
	switch {
	case !c.AwaitsChecks:
		return new(c.RefuseObserved())
	case c.IsDead(c.PrimaryAddr):
		return refuseManageWithoutPrimary(c)
	}
	return nil
}

// ManageRefusals returns those of some reasons against managing a cluster that apply. If a proxy
// shows that Remora has managed it before, a lost fleet is being recovered, and clients wait.
func ManageRefusals(c *assess.Cluster, all []model.Refusal, isForced bool) []model.Refusal {
	return slices.DeleteFunc(slices.Clone(all), func(no model.Refusal) bool {
		isCheck := no.Rule == model.RuleProxies || (no.Overridable && no.Rule != ruleForeignServers)
		return (isForced && no.Overridable) || (isCheck && c.WasManaged())
	})
}

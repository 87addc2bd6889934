package diagnosis

import (
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// strangerProblems concern replicas that are not members of the cluster.
var strangerProblems = []Problem{
	{
		Code: "UnlistedReplica", Priority: Advice, Title: "SUBJECT {is|are} replicating, but not in the cluster",
		match: func(c *assess.Cluster) []hit {
			return xslices.Map(c.Strangers().Addrs, func(a topology.Addr) hit {
				return hitf(a, "%s is connected as a replica, but is not a member of the cluster. Remora does not change "+
					"it, and a failover would not move it", a)
			})
		},
		propose: proposeAdmission,
	},
	{
		Code: "UnnamedReplica", Priority: Advice, Title: "A replica outside of the cluster has no unique address",
		match: func(c *assess.Cluster) (list []hit) {
			for _, s := range xslices.Filter(c.Servers, (*assess.Server).Fresh) {
				if n := c.StrangersOf(s).Unnamed; n > 0 {
					list = append(list, hitf("", "besides the members, %s has %s", s.Addr, model.Strangers{Unnamed: n}))
				}
			}
			return list
		},
	},
	{
		Code: "UnlistedReplicaAcknowledges", Priority: weak, Title: "A replica outside of the cluster acknowledges commits",
		match: func(c *assess.Cluster) []hit {
			if c.Policy.Durability != policy.SemiSync || !c.Primary.Fresh() || c.Intent != nil {
				return nil
			}
			words := c.QuorumFor(nil, nil).Strangers
			return hits(words != nil, func() hit {
				return hitf(c.PrimaryAddr, "automatic failover is not possible, because %s", words)
			})
		},
	},
	{
		Code: "UnlistedReplicaLeftBehind", Priority: weak, Title: "A replica outside of the cluster was left behind",
		match: func(c *assess.Cluster) []hit {
			left := c.StrangersLeftBehind()
			return hits(!left.IsZero() && c.Last.Acknowledged == nil, func() hit {
				in := &c.Last.Intent
				return hitf("", "%s %s did not move %s from %s to primary %s, because Remora changes only members",
					in.Kind, in.ID, left, in.From, c.PrimaryAddr)
			})
		},
	},
}

// proposeAdmission has no command of its own, because only a person knows what a stranger is for.
func proposeAdmission(c *assess.Cluster, h hit) []advice.Action {
	how := "run `remora server add " + c.Snapshot.Cluster + " " + h.server.ShellWord() + "`"
	if c.HasAllowList {
		how += " on a voter, or add it to discovery.allow on each voter"
	}
	return []advice.Action{read(serversPage+"#a-replica-that-is-not-a-member", h.server).Saying("If it should be a "+
		"read-only member that serves reads, %s. Otherwise, add a rule with `ignore: true` to policy.servers.", how)}
}

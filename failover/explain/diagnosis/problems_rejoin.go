package diagnosis

import (
	"fmt"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// rejoinProblems concern servers that are rejoining, or whose rejoin failed.
var rejoinProblems = []Problem{
	{
		Code: "RejoinUnderWay", Priority: Advice, Title: "Rejoining SUBJECT",
		match: func(c *assess.Cluster) []hit {
			var found []hit
			for _, op := range c.Operations {
				if op.IsRejoining() {
					found = append(found, hitf(op.Server, "%s (operation %s) started %s%s%s", &op, op.ID, c.Ago(op.StartedAt),
						phrase.Colon(op.Progress.Activity), startNote(c, op.Server)))
				}
			}
			return found
		},
	},
	{
		Code: "RejoinWaits", Priority: broken, Title: "The rejoin of SUBJECT is waiting for a proxy",
		match: func(c *assess.Cluster) []hit {
			if c.Intent != nil || c.Policy.Rejoin == policy.RejoinManual || !c.Primary.Fresh() {
				return nil
			}
			return each(c.Others(), func(i *assess.Server) (string, bool) {
				needsRejoin := i.Fresh() && !i.TakesChanges() && !c.ReplicatesFrom(i.Addr, c.PrimaryAddr)
				if !needsRejoin || !i.Below(c.Primary).IsCovered() {
					return "", false
				}
				nodes := c.ProxiesStillWritingTo(i)
				return fmt.Sprintf("%s is not a replica of primary %s yet: %s; %s",
						i.Addr, c.PrimaryAddr, assess.ServedWords(nodes), assess.FenceProxiesAdvice(nodes)),
					len(nodes) > 0
			})
		},
	},
	{
		Code: "RejoinIsManual", Priority: broken, Title: "SUBJECT {is|are} waiting for a manual rejoin",
		Actions: []advice.Kind{advice.Rejoin},
		match: func(c *assess.Cluster) []hit {
			if c.Intent != nil || c.Policy.Rejoin != policy.RejoinManual || !c.Primary.Fresh() {
				return nil
			}
			return each(c.Others(), func(i *assess.Server) (string, bool) {
				isDetached := i.Fresh() && !i.IsReplica() && !i.TakesChanges() && c.ExtraOf(i).Empty()
				isInUse := i.Record.Manual.IsHold() || i.Record.Cloning != nil || c.ActiveRejoin(i.Addr) != nil
				return fmt.Sprintf("%s has no replication source, and the policy has `rejoin: manual`", i.Addr),
					isDetached && !isInUse
			})
		},
	},
	{
		Code: "RejoinFailed", Priority: broken, Title: "SUBJECT {has|have} not rejoined",
		match: func(c *assess.Cluster) []hit {
			var found []hit
			for _, i := range c.Servers {
				op, hasFailed := xslices.Find(c.Operations, func(op model.Operation) bool {
					return op.IsRejoin() && op.Server == i.Addr && op.State == model.OperationFailed
				})
				if c.ActiveRejoin(i.Addr) != nil || (hasFailed && op.Kind == model.AddServer) { // see OperationStopped
					continue
				}
				switch {
				case i.Record.Cloning != nil:
					found = append(found, hitf(i.Addr, "%s. Run `remora server rejoin` with --clone to clone again, or "+
						"with --restored if you have restored the data yourself%s",
						i.Integrity.Message, phrase.When(hasFailed, ". In operation %s, %s", op.ID, op.Message)))
				case hasFailed && !(i.Fresh() && c.ReplicatesFrom(i.Addr, c.PrimaryAddr)):
					found = append(found, hitf(i.Addr, "%s failed %s: %s", &op, c.Ago(op.ChangedAt), op.Message))
				}
			}
			return found
		},
	},
	{
		Code: "OperationStopped", Priority: weak, Title: "Planned work on the cluster has stopped",
		propose: func(_ *assess.Cluster, h hit) []advice.Action {
			return []advice.Action{advice.ReviewOperation.Now().Using("remora operation show " + h.evidence[0])}
		},
		match: func(c *assess.Cluster) (found []hit) {
			for _, op := range c.Operations {
				if op.Kind != model.RejoinServer && op.NeedsOperator() {
					found = append(found, hitAt("", fmt.Sprintf("%s has stopped: %s", &op, op.Message), op.ID))
				}
			}
			return found
		},
	},
}

// startNote asks an operator to start a server after a clone. MySQL shuts down after CLONE if no
// process manager can restart it.
func startNote(c *assess.Cluster, a topology.Addr) string {
	i := c.Server(a)
	if i == nil || i.Reach != topology.Down || c.Record(a).Cloning == nil || c.Policy.Clone.Command != "" {
		return ""
	}
	return "; mysqld shut down after the clone. If systemd does not restart mysqld, start it manually"
}

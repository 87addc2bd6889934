package diagnosis

import (
	"fmt"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
)

// rejoinProblems concern instances that are rejoining, or whose rejoin failed.
var rejoinProblems = []Problem{
	{
		Code: "RejoinUnderWay", Priority: Advice, Title: "Rejoining SUBJECT",
		Meaning: "Remora is reconfiguring an instance as a replica. The instance cannot be promoted until the rejoin " +
			"finishes.",
		Remedy: "Wait for the rejoin to finish. If mysqld shuts down after a clone, start it again.",
		match: func(c *assess.Cluster) []hit {
			var found []hit
			for _, r := range c.Rejoins {
				if r.Error == "" {
					found = append(found, hitf(r.Instance, "Remora is rejoining %s; the step %q has been "+
						"running for %s%s",
						r.Instance, r.Activity, phrase.Duration(c.Snapshot.TakenAt.Sub(r.Since)), startNote(c, r.Instance)))
				}
			}
			return found
		},
	},
	{
		Code: "RejoinWaits", Priority: broken, Title: "The rejoin of SUBJECT is waiting for a proxy",
		Meaning: "Remora is waiting to make the old primary a replica, because a proxy may still send writes to that " +
			"server. These writes cannot commit at the moment, but they could commit after a rejoin if someone made the " +
			"old primary writable.",
		Remedy: "Do not make the old primary writable. Wait until the proxy's lease expires. If ProxySQL is not " +
			"responding, see docs/how-to/sidecars.md#a-proxysql-that-does-not-answer.",
		match: func(c *assess.Cluster) []hit {
			return each(c.Others(), func(i *assess.Server) (string, bool) {
				if c.Intent != nil || c.Policy.Rejoin == policy.RejoinManual || !c.Primary.Fresh() || !i.Fresh() ||
					i.Writable() || c.ReplicatesFrom(i.Addr, c.PrimaryAddr) || !i.Below(c.Primary).IsCovered() {
					return "", false
				}
				nodes := c.ProxiesStillWritingTo(i)
				return fmt.Sprintf("%s is not a replica of primary %s yet: %s; %s",
						i.Addr, c.PrimaryAddr, assess.ServedWords(nodes), assess.CloseProxiesAdvice(nodes)),
					len(nodes) > 0
			})
		},
	},
	{
		Code: "RejoinFailed", Priority: broken, Title: "The rejoin of SUBJECT failed",
		Meaning: "Remora could not rejoin an instance to the cluster as a replica.",
		Remedy:  "Fix the cause of the error, and run `remora rejoin` again.",
		match: func(c *assess.Cluster) []hit {
			var found []hit
			for _, i := range c.Servers {
				if c.ActiveRejoin(i.Addr) == nil && i.Record.Cloning != nil {
					found = append(found, hitf(i.Addr, "%s. Run `remora rejoin` with --clone to clone again, or "+
						"with --restored if you have restored the data yourself%s",
						i.Trust.Message, rejoinFailure(c, i.Addr)))
				}
			}
			for _, r := range c.Rejoins {
				i := c.Server(r.Instance)
				if r.Error == "" || i == nil || i.Record.Cloning != nil ||
					c.Snapshot.TakenAt.Sub(r.Since) > repair.FailureReportedFor ||
					i.Fresh() && c.ReplicatesFrom(i.Addr, c.PrimaryAddr) {
					continue
				}
				found = append(found, hitf(r.Instance, "the rejoin of %s failed %s at the step %q: %s",
					r.Instance, c.Ago(r.Since), r.Activity, r.Error))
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

// rejoinFailure describes why the last rejoin of an instance failed, as far as this leader knows.
func rejoinFailure(c *assess.Cluster, a topology.Addr) string {
	for _, r := range c.Rejoins {
		if r.Instance == a && r.Error != "" {
			return fmt.Sprintf(". The last rejoin failed at the step %q: %s", r.Activity, r.Error)
		}
	}
	return ""
}

package repair

import (
	"fmt"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/phrase"
)

// refuseLastCopy refuses to delete the data of an instance that may have the only copy of rows
// which Remora cannot identify or save.
func refuseLastCopy(c *assess.Cluster, i *assess.Server, r failover.RejoinRequest) *failover.Refusal {
	if holder, lost := c.LostByPrimary(); holder != nil {
		return &failover.Refusal{Rule: "last_copy", Subject: holder.Addr,
			Message: fmt.Sprintf("primary %s has lost %s that %s still has", c.PrimaryAddr, phrase.Count(lost.Count(),
				"transaction"),
				holder.Addr),
			Remedy: fmt.Sprintf("promote a replica with `remora failover %s`", c.Snapshot.Cluster)}
	}
	why := c.WhyLastCopy(i)
	if !r.Clone || r.AllowDataLoss || why == "" {
		return nil
	}
	return &failover.Refusal{Rule: "last_copy", Subject: i.Addr,
		Message: fmt.Sprintf("%s may have the only copy of some rows: %s", i.Addr, why),
		Remedy: "back up the instance, or verify that the primary has all rows. Then repeat the command with " +
			"--allow-data-loss"}
}

// KeepRelayLog says how to rejoin a replica for which [assess.Cluster.HasLastCopyInRelayLog] is
// true.
func KeepRelayLog(c *assess.Cluster, i *assess.Server) string {
	return fmt.Sprintf("if the SQL thread is running, wait until it has applied the transactions, so that Remora can "+
		"save them. Otherwise copy the relay log files, read them with mysqlbinlog, and then run "+
		"`remora rejoin %s %s --allow-data-loss`", c.Snapshot.Cluster, i.Addr.ShellWord())
}

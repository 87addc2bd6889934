package diagnosis

import (
	"cmp"
	"fmt"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
)

// manualOpening returns what an operator has to do about a primary that Remora leaves read-only.
func manualOpening(c *assess.Cluster) assess.Instruction {
	rules := c.Policy.Repair.ReadOnlyPrimary
	opens := fmt.Sprintf("Remora will then make %s writable.", c.PrimaryAddr)
	paused := c.RefuseInactive() != nil
	if paused {
		opens = fmt.Sprintf("Remora will then make %s writable, but only after the cluster is resumed.", c.PrimaryAddr)
	}
	switch {
	case c.Observed:
		return assess.Instruct("Use your current failover tool to make %s writable.", c.PrimaryAddr)
	case paused && repair.WhyLeftReadOnly(c) == "":
		return assess.InstructCommand(c.Paused.Resume(c.Snapshot.Cluster),
			"Run `SET GLOBAL read_only=0` on %s, or end the pause with COMMAND.", c.PrimaryAddr)
	case rules == policy.ReadOnlyNever, rules == policy.ReadOnlyRestarted && c.SetReadOnlyManually() != "":
		return openingByHand(c)
	case c.Downtime(c.PrimaryAddr) != nil:
		return assess.InstructCommand(endDowntime(c, c.PrimaryAddr),
			"End the downtime: COMMAND.")
	case c.Snapshot.Route.Mode == topology.Open && c.Primary.IsReplica() && !c.Primary.MultiSource():
		return assess.Instruct("If the primary should no longer replicate from %s, run `STOP REPLICA; RESET REPLICA "+
			"ALL` on %s. %s", c.SourceOf(c.PrimaryAddr), c.PrimaryAddr, opens)
	}
	if action := openingDespiteOthers(c); action.Text != "" && !paused {
		return action
	}
	return removeObstacle(c, opens)
}

// openingByHand is the action if only an operator may make the primary writable. If it has
// restarted and lacks its own transactions, a failover comes first, because that keeps them.
func openingByHand(c *assess.Cluster) assess.Instruction {
	warning := warnOfReplicaAhead(c)
	if warning != "" && c.Record(c.PrimaryAddr).RestartedAsPrimary {
		if r := forcedFailoverAdvice(c, "To promote another server"); r.Command != "" {
			return assess.Instruct("Do not make the primary writable, because another server has transactions that " +
				"the primary wrote and no longer reports.").Else(r)
		}
	}
	return makeWritable(c, warning+"If nobody made the primary read-only on purpose, run")
}

// removeObstacle is the action if another instance keeps the primary read-only. It is empty if
// Remora removes the obstacle itself.
func removeObstacle(c *assess.Cluster, opens string) assess.Instruction {
	for _, i := range c.Others() {
		switch {
		case i.Reach == topology.Down && i.WasRead() && c.HasMore(i) != "":
			return assess.Instruct("Start %s.", i.Addr).Else(makeWritable(c,
				"If you cannot, and you accept losing the transactions that exist only on that server, run"))
		case i.Reach == topology.Down:
		case !i.Fresh() && i.WasRead() && c.HasMore(i) != "":
			return assess.Instruct("Restore the sidecars' access to %s.", i.Addr).Else(makeWritable(c,
				"If you cannot, and you accept losing the transactions that exist only on that server, run"))
		case !i.Fresh():
			return assess.Instruct("Restore the sidecars' access to %s, or stop that server. %s", i.Addr, opens).Else(
				makeWritable(c, "Alternatively, if all instances are read-only and you accept losing any transactions that "+
					"the primary lacks, run"))
		case i.Writable() && i.IsReplica() && !c.Policy.Repair.WritableReplica:
			return assess.Instruct("Run `SET GLOBAL read_only=1` on %s. %s", i.Addr, opens).
				WithSQL(c, "SET GLOBAL read_only=1", i.Addr)
		case i.Writable():
			return assess.Instruction{}
		}
	}
	if c.Snapshot.Route.Mode != topology.Open {
		return assess.Instruction{}
	}
	return cmp.Or(assess.Instruction{}.Else(forcedFailoverAdvice(c, "To promote another server instead")),
		makeWritable(c, "If the primary has all the transactions that you need, run"))
}

// makeWritable tells the operator to make the primary writable, after the start of a sentence.
func makeWritable(c *assess.Cluster, condition string) assess.Instruction {
	const statement = "SET GLOBAL read_only=0"
	return assess.Instruct("%s `%s` on %s.", condition, statement, c.PrimaryAddr).WithSQL(c, statement, c.PrimaryAddr)
}

// openingDespiteOthers is the action if only an operator can know that the other instances do not
// matter; otherwise it is empty.
func openingDespiteOthers(c *assess.Cluster) assess.Instruction {
	for _, i := range c.Others() {
		if !i.WasRead() && i.Reach == topology.Down {
			return makeWritable(c, fmt.Sprintf("Make sure that %s is stopped or read-only. Then run", i.Addr))
		}
	}
	if c.HasOnlyErrantAhead() {
		return makeWritable(c, "If you do not need the transactions that exist only on the replicas, run")
	}
	return assess.Instruction{}
}

// warnOfReplicaAhead names an instance that has transactions which the primary wrote and no longer
// has; empty if there is none. The text ends with a space.
func warnOfReplicaAhead(c *assess.Cluster) string {
	if holder := c.HolderOfLost(); holder != nil {
		return fmt.Sprintf("First check whether the primary has lost data, because %s has transactions that the "+
			"primary wrote and no longer reports. If so, fail over instead. ", holder.Addr)
	}
	return ""
}

func endDowntime(c *assess.Cluster, a topology.Addr) string {
	return fmt.Sprintf("remora downtime end %s %s", c.Snapshot.Cluster, a.ShellWord())
}

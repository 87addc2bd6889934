package diagnosis

import (
	"cmp"
	"fmt"

	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
)

// hasOnlyErrantAhead says that some replicas have more than the primary, but only what was written
// on themselves, and that no other instance may accept writes.
func hasOnlyErrantAhead(f *facts.Facts) (found bool) {
	for _, i := range otherInstances(f) {
		if i.State == nil || i.State.Writable() && i.Fresh() {
			return false
		}
		extra := facts.ExtraBeyond(f.Primary.State, i.State)
		if !extra.Empty() && (!f.Snapshot.ReplicatesFrom(i.Addr, f.PrimaryAddr) ||
			!facts.DropOrigin(extra, i.State).Empty()) {
			return false
		}
		found = found || !extra.Empty()
	}
	return found
}

// manualOpening returns what an operator has to do about a primary that Remora leaves read-only.
func manualOpening(f *facts.Facts) facts.Instruction {
	rules := f.Policy.Repair.ReadOnlyPrimary
	opens := fmt.Sprintf("Remora will then make %s writable.", f.PrimaryAddr)
	paused := facts.RefuseInactive(f) != nil
	if paused {
		opens = fmt.Sprintf("Remora will then make %s writable, but only after the cluster is resumed.", f.PrimaryAddr)
	}
	switch st := f.Primary.State; {
	case f.Case.Observed:
		return facts.Instruct("Use your current failover tool to make %s writable.", f.PrimaryAddr)
	case paused && repair.WhyLeftReadOnly(f) == "":
		return facts.InstructCommand(f.Case.Paused.Resume(f.Snapshot.Cluster),
			"Run `SET GLOBAL read_only=0` on %s, or end the pause with COMMAND.", f.PrimaryAddr)
	case rules == policy.ReadOnlyNever, rules == policy.ReadOnlyRestarted && facts.SetReadOnlyManually(f) != "":
		return openingByHand(f)
	case f.Downtime(f.PrimaryAddr) != nil:
		return facts.InstructCommand(fmt.Sprintf("remora downtime end %s %s", f.Snapshot.Cluster, f.PrimaryAddr.ShellWord()),
			"End the downtime: COMMAND.")
	case f.Snapshot.Route.Mode == topology.Open && st.IsReplica() && f.CoPrimary == nil && !st.MultiSource():
		return facts.Instruct("If the primary should no longer replicate from %s, run `STOP REPLICA; RESET REPLICA "+
			"ALL` on %s. %s", f.Snapshot.SourceOf(f.PrimaryAddr), f.PrimaryAddr, opens)
	}
	if action := openingDespiteOthers(f); action.Text != "" && !paused {
		return action
	}
	return removeObstacle(f, opens)
}

// openingByHand is the action if only an operator may make the primary writable. If it has
// restarted and lacks its own transactions, a failover comes first, because that keeps them.
func openingByHand(f *facts.Facts) facts.Instruction {
	warning := warnOfReplicaAhead(f)
	if warning != "" && f.Record(f.PrimaryAddr).RestartedAsPrimary {
		if r := forcedFailoverAdvice(f, "To promote another server"); r.Command != "" {
			return facts.Instruct("Do not make the primary writable, because another server has transactions that " +
				"the primary wrote and no longer reports.").Else(r)
		}
	}
	return makeWritable(f, warning+"If nobody made the primary read-only on purpose, run")
}

// removeObstacle is the action if another instance keeps the primary read-only. It is empty if
// Remora removes the obstacle itself.
func removeObstacle(f *facts.Facts, opens string) facts.Instruction {
	for _, i := range otherInstances(f) {
		switch {
		case i.Reach == topology.Down && i.State != nil && repair.HasMore(f, i) != "":
			return facts.Instruct("Start %s.", i.Addr).Else(makeWritable(f,
				"If you cannot, and you accept losing the transactions that exist only on that server, run"))
		case i.Reach == topology.Down:
		case !i.Fresh() && i.State != nil && repair.HasMore(f, i) != "":
			return facts.Instruct("Restore the sidecars' access to %s.", i.Addr).Else(makeWritable(f,
				"If you cannot, and you accept losing the transactions that exist only on that server, run"))
		case !i.Fresh():
			return facts.Instruct("Restore the sidecars' access to %s, or stop that server. %s", i.Addr, opens).Else(
				makeWritable(f, "Alternatively, if all instances are read-only and you accept losing any transactions that "+
					"the primary lacks, run"))
		case i.State.Writable() && i.State.IsReplica() && !f.Policy.Repair.WritableReplica:
			return facts.Instruct("Run `SET GLOBAL read_only=1` on %s. %s", i.Addr, opens).
				WithSQL(f, "SET GLOBAL read_only=1", i.Addr)
		case i.State.Writable():
			return facts.Instruction{}
		}
	}
	if f.Snapshot.Route.Mode != topology.Open {
		return facts.Instruction{}
	}
	return cmp.Or(facts.Instruction{}.Else(forcedFailoverAdvice(f, "To promote another server instead")),
		makeWritable(f, "If the primary has all the transactions that you need, run"))
}

// makeWritable tells the operator to make the primary writable, after the start of a sentence.
func makeWritable(f *facts.Facts, condition string) facts.Instruction {
	const statement = "SET GLOBAL read_only=0"
	return facts.Instruct("%s `%s` on %s.", condition, statement, f.PrimaryAddr).WithSQL(f, statement, f.PrimaryAddr)
}

// openingDespiteOthers is the action if only an operator can know that the other instances do not
// matter; otherwise it is empty.
func openingDespiteOthers(f *facts.Facts) facts.Instruction {
	for _, i := range otherInstances(f) {
		if i.State == nil && i.Reach == topology.Down {
			return makeWritable(f, fmt.Sprintf("Make sure that %s is stopped or read-only. Then run", i.Addr))
		}
	}
	if f.Primary.State.Lost.Empty() && hasOnlyErrantAhead(f) {
		return makeWritable(f, "If you do not need the transactions that exist only on the replicas, run")
	}
	return facts.Instruction{}
}

// warnOfReplicaAhead names an instance that has transactions which the primary wrote and no longer
// has; empty if there is none. The text ends with a space.
func warnOfReplicaAhead(f *facts.Facts) string {
	st := f.Primary.State
	for _, i := range otherInstances(f) {
		if i.State != nil && !facts.KeepOrigin(facts.ExtraBeyond(st, i.State), st).Empty() {
			return fmt.Sprintf("First check whether the primary has lost data, because %s has transactions that the "+
				"primary wrote and no longer reports. If so, fail over instead. ", i.Addr)
		}
	}
	return ""
}

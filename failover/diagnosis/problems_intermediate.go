package diagnosis

import (
	"fmt"

	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// intermediateProblems concern replicas that have replicas themselves. They start no recovery:
// [Repairs] moves the orphans.
var intermediateProblems = []Problem{
	{
		Code: "DeadIntermediateMaster", Priority: broken, Repaired: true,
		Title:   "SUBJECT {is|are} down, so {its|their} replicas cannot replicate",
		Meaning: "An intermediate primary is dead. All of its replicas are reachable.",
		Remedy:  "Start the dead server. Meanwhile, Remora repoints that server's replicas to the primary.",
		match:   intermediate(true, func(t tally) bool { return t.all > 1 && t.valid == t.all }),
	},
	{
		Code: "DeadIntermediateMasterWithSingleReplica", Priority: broken, Repaired: true,
		Title:   "SUBJECT {is|are} down, so {its|their} {replica|replicas} cannot replicate",
		Meaning: "An intermediate primary with a single replica is dead.",
		Remedy:  "Start the dead server. Meanwhile, Remora repoints that server's replica to the primary.",
		match:   intermediate(true, func(t tally) bool { return t.all == 1 && t.valid == 1 && t.connecting == 0 }),
	},
	{
		Code: "DeadIntermediateMasterWithSingleReplicaFailingToConnect", Priority: broken, Repaired: true,
		Title:   "SUBJECT {is|are} down, so {its|their} {replica|replicas} cannot connect",
		Meaning: "An intermediate primary with a single replica is dead, and that replica is still trying to connect.",
		Remedy:  "Start the dead server. Meanwhile, Remora repoints that server's replica to the primary.",
		match:   intermediate(true, func(t tally) bool { return t.all == 1 && t.valid == 1 && t.connecting == 1 }),
	},
	{
		Code: "DeadIntermediateMasterAndSomeReplicas", Priority: broken, Repaired: true,
		Title:   "SUBJECT and some of {its|their} replicas are down",
		Meaning: "An intermediate primary is dead, and some of its replicas are unavailable.",
		Remedy:  "Start the dead instances. Meanwhile, Remora repoints the remaining replicas to the primary.",
		match:   intermediate(true, func(t tally) bool { return t.all > 1 && 0 < t.valid && t.valid < t.all }),
	},
	{
		Code: "DeadIntermediateMasterAndReplicas", Priority: broken,
		Title:   "SUBJECT and all of {its|their} replicas are down",
		Meaning: "An intermediate primary and all of its replicas are unreachable.",
		Remedy:  "Check that these servers are running and that the sidecars can reach them.",
		match:   intermediate(true, func(t tally) bool { return t.all > 0 && t.valid == 0 }),
	},
	{
		Code: "UnreachableIntermediateMaster", Priority: weak,
		Title: "Sidecars cannot reach SUBJECT",
		Meaning: "The sidecars cannot reach an intermediate primary, but at least one of its replicas is still receiving " +
			"events from it.",
		Remedy: "Check the network between the sidecars and the intermediate primary.",
		match:  unreachableIntermediate(false),
	},
	{
		Code: "UnreachableIntermediateMasterWithLaggingReplicas", Priority: weak,
		Title: "Sidecars cannot reach SUBJECT, and {its|their} replicas are lagging",
		Meaning: "The sidecars cannot reach an intermediate primary, and all of its replicas are lagging. The replicas may " +
			"be receiving old events, so Remora cannot tell whether the intermediate primary is still working.",
		Remedy: "Check the load on the intermediate primary, and the network between that server and the sidecars.",
		match:  unreachableIntermediate(true),
	},
	{
		Code: "AllIntermediateMasterReplicasFailingToConnectOrDead", Priority: broken,
		Title:   "No replica can connect to SUBJECT",
		Meaning: "An intermediate primary is reachable, but its replicas are unavailable or cannot connect to it.",
		Remedy:  "Check the replication account, the TLS settings, and the network between these servers.",
		match: intermediate(false, func(t tally) bool {
			return t.all > 0 && t.connecting == t.valid && t.valid > 0
		}),
	},
	{
		Code: "AllIntermediateMasterReplicasNotReplicating", Priority: broken,
		Title:   "No replica of SUBJECT is replicating",
		Meaning: "An intermediate primary is reachable, but none of its replicas is replicating.",
		Remedy:  "Run `SHOW REPLICA STATUS` on each replica of the intermediate primary.",
		match: intermediate(false, func(t tally) bool {
			return t.all > 0 && t.valid == t.all && t.running == 0 && t.connecting < t.valid
		}),
	},
}

func unreachableIntermediate(lagging bool) func(*facts.Facts) []hit {
	return func(f *facts.Facts) []hit {
		return each(intermediates(f), func(i *topology.Instance) (string, bool) {
			receivers, t := f.Receivers(i.Addr), tallyOf(f, i.Addr)
			return fmt.Sprintf("the sidecars cannot reach intermediate primary %s, but %s events from it",
					i.Addr, ReceiversWords(receivers)),
				i.Reach == topology.Down && len(receivers) > 0 && t.allLag() == lagging
		})
	}
}

// intermediates returns the replicas that have replicas, except the primary and its co-primary.
func intermediates(f *facts.Facts) []*topology.Instance {
	return xslices.Filter(f.Members(), func(i *topology.Instance) bool {
		return i.Addr != f.PrimaryAddr && i != f.CoPrimary && i.State.IsReplica() && len(f.ReplicasOf(i.Addr)) > 0
	})
}

func intermediate(dead bool, count func(tally) bool) func(*facts.Facts) []hit {
	return func(f *facts.Facts) []hit {
		var found []hit
		for _, i := range intermediates(f) {
			t := tallyOf(f, i.Addr)
			if f.Dead(i.Addr) != dead || !dead && !i.Fresh() || !count(t) {
				continue
			}
			words := fmt.Sprintf("intermediate primary %s is up, but no reachable replica is replicating from "+
				"it (%d of %s reachable)",
				i.Addr, t.valid, phrase.Count(t.all, "replica"))
			if dead {
				words = fmt.Sprintf("intermediate primary %s is dead, leaving %s without a source (reachable replicas: %d)",
					i.Addr, phrase.Count(t.all, "replica"), t.valid)
			}
			words += facts.DowntimeNote(f, i.Addr)
			found = append(found, hitAt(i.Addr, words,
				append(facts.ObserverEvidence(f, i), facts.ReplicaEvidence(f, i.Addr)...)...))
		}
		return found
	}
}

package failover

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/topology"
)

// outsideProblems concern replication from and to programs outside of the cluster.
var outsideProblems = []Problem{
	{
		Code: "BinlogConsumer", Priority: advice,
		Title: "SUBJECT {is|are} reading the binary log",
		Meaning: "A program has registered as a replica, but has never answered as a server. Remora forgets it when " +
			"it disconnects.",
		Remedy: "Nothing, if it is a tool such as gh-ost. If it is a replica, correct its report_host or the network.",
		match: func(f *facts) (found []hit) {
			for _, a := range f.Case.Consumers {
				found = append(found, hit{instance: a, sentence: fmt.Sprintf("%s reads a binary log and is not a server", a)})
			}
			return found
		},
	},
	{
		Code: "PrimaryHasOutsideSource", Priority: advice,
		Title:   "Primary SUBJECT replicates from outside the cluster",
		Meaning: "The primary replicates from a server outside of the cluster. A failover ends that replication.",
		Remedy:  "Be prepared to set it up on the new primary.",
		match: func(f *facts) []hit {
			sources := outsideSources(f)
			return hits(len(sources) > 0, func() hit {
				return hitAt(f.PrimaryAddr, fmt.Sprintf("primary %s replicates from %s, and a failover would end that", f.PrimaryAddr,
					topology.JoinAddrs(sources)))
			})
		},
	},
	{
		Code: "OutsideSourceStopped", Priority: broken,
		Title:   "Replication from outside the cluster has stopped",
		Meaning: "The old primary replicated from a server outside of the cluster, and the new one does not.",
		Remedy:  "Set up that replication on the primary. If you do not need it, run `remora ack`.",
		match: func(f *facts) []hit {
			last := f.Case.Last
			if last == nil || last.Outcome != Succeeded || last.Acknowledged != nil || !f.Primary.Fresh() {
				return nil
			}
			stopped := slices.DeleteFunc(slices.Clone(last.Intent.OutsideSources), func(a topology.Addr) bool {
				return slices.Contains(outsideSources(f), a)
			})
			return hits(len(stopped) > 0, func() hit {
				return hitAt(f.PrimaryAddr, fmt.Sprintf("replication from %s ended with %s %s: %s had that source, and %s does not",
					topology.JoinAddrs(stopped), last.Intent.Kind, last.Intent.ID, last.Intent.From, f.PrimaryAddr))
			})
		},
	},
}

// outsideSources returns the sources of the primary that are not part of the cluster, by its last
// reading.
func outsideSources(f *facts) (list []topology.Addr) {
	if f.Primary == nil || f.Primary.State == nil {
		return nil
	}
	for _, src := range f.Primary.State.Sources {
		if f.Snapshot.Instance(f.Snapshot.Resolve(src.Addr)) == nil {
			list = append(list, src.Addr)
		}
	}
	return list
}

// moveChannel lets the one channel of a multi-source replica that belongs to the cluster replicate
// from the primary, if its source is dead or wrong. The other channels are not changed.
func moveChannel(f *facts, i *topology.Instance) (Step, bool) {
	inside := slices.DeleteFunc(slices.Clone(i.State.Sources), func(src topology.Source) bool {
		return f.Snapshot.Instance(f.Snapshot.Resolve(src.Addr)) == nil
	})
	if len(inside) != 1 || !inside[0].GTID || inside[0].SQL != topology.ThreadYes || !f.Primary.Fresh() ||
		f.downtime(i.Addr) != nil || whyCannotFollow(f, f.Primary, i) != "" {
		return Step{}, false
	}
	old, extra := f.Snapshot.Instance(f.Snapshot.Resolve(inside[0].Addr)), extraBeyond(f.Primary.State, i.State)
	if old == f.Primary || old.State == nil || slices.ContainsFunc(f.members(), func(o *topology.Instance) bool {
		return o != i && o.State != nil && !keepOrigin(extra, o.State).Empty()
	}) {
		return Step{}, false
	}
	isOrphan := f.dead(old.Addr) && f.Policy.Repair.Orphans && f.downtime(old.Addr) == nil
	return Step{
		Act: Repoint, Target: i.Addr, Source: f.PrimaryAddr, Replaces: inside[0].Addr,
		Reason: fmt.Sprintf("one channel of %s replicates from %s, and %s is the primary", i.Addr, old.Addr, f.PrimaryAddr),
	}, isOrphan || f.Policy.Repair.WrongSource && wrongSource(f, i, old) != ""
}

// DisconnectedConsumers returns the consumers that no instance lists any more.
func DisconnectedConsumers(c *Case) []topology.Addr {
	if c.Intent != nil || len(c.Consumers) == 0 || !c.Snapshot.Instance(c.Snapshot.Route.Writer).Fresh() {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(c.Consumers), func(a topology.Addr) bool {
		return slices.ContainsFunc(c.Snapshot.Instances, func(i topology.Instance) bool {
			return i.State != nil && slices.Contains(i.State.Replicas, a)
		})
	})
}

package diagnosis

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
)

// replicaProblems concern single replicas.
var replicaProblems = []Problem{
	{
		Code: "ReplicaIncomplete", Priority: broken, Title: "SUBJECT may be missing rows",
		Command: "remora rejoin CLUSTER INSTANCE --clone",
		Meaning: "The instance may be missing rows that the primary has, even though the instance's GTID set looks " +
			"complete. Remora does not route reads to the instance and does not promote it.",
		Remedy: "Clone the instance to replace its data. See docs/how-to/after-failover.md#replicas-that-lack-rows.",
		match: func(c *assess.Cluster) []hit {
			return each(c.Servers, func(i *assess.Server) (string, bool) {
				words := i.Trust.Why(assess.Incomplete, assess.Forgotten) // the other reasons have their own findings
				return words, words != ""
			})
		},
	},
	{
		Code: "ReplicaDead", Priority: weak, Title: "SUBJECT {is|are} down",
		Meaning: "A majority of the sidecars cannot reach a replica.",
		Remedy:  "Start the replica. If it no longer exists, run `remora forget`.",
		match: func(c *assess.Cluster) []hit {
			found := withViews(c, each(c.Others(), func(i *assess.Server) (string, bool) {
				return fmt.Sprintf("%d of %d sidecars cannot reach %s; %s",
						len(c.ObserversOfFailure(i)),
						len(c.Snapshot.Observers), i.Addr, c.LastSeen(i)),
					i.Reach == topology.Down && i.ReplacedView() == nil
			}))
			for n, h := range found {
				if last := c.Record(h.instance).Handover; last != nil && last.Kind == failover.KindFailover &&
					last.From == h.instance {
					found[n].remedy = "Start the old primary with `read_only=ON`. Remora will not route writes to " +
						"it, and will report any transactions that exist only there. Run `remora forget` only if the " +
						"server's data is permanently lost."
				}
			}
			return found
		},
	},
	{
		Code: "ConnectedToWrongPrimary", Priority: broken, Repaired: true,
		Title: "SUBJECT {replicates|replicate} from the wrong source",
		Meaning: "The replica's source does not replicate from the primary, or the last recovery did not finish repointing " +
			"the replica.",
		Remedy: "Remora repoints the replica automatically, unless the replica has transactions that the primary lacks.",
		match: func(c *assess.Cluster) []hit {
			return each(c.Others(), func(i *assess.Server) (string, bool) {
				if !i.Fresh() || c.Intent != nil || !i.IsReplica() {
					return "", false
				}
				if source := c.SourceOf(i.Addr); c.LeftBehind(i.Addr, source) {
					return fmt.Sprintf("replica %s replicates from %s%s", i.Addr, repair.DescribeFormerSource(c, i.Addr, source),
						repair.WrongSourceReason(c, i)), true
				}
				if c.ReplicatesFrom(i.Addr, c.PrimaryAddr) {
					return "", false
				}
				return fmt.Sprintf("replica %s replicates from %s, which does not replicate from primary %s%s", i.Addr,
					c.SourceOf(i.Addr), c.PrimaryAddr, repair.WrongSourceReason(c, i)), true
			})
		},
	},
	{
		Code: "ReplicationBroken", Priority: broken, Repaired: true, Title: "An error stopped replication on SUBJECT",
		Meaning: "An error stopped replication on a replica. Remora restarts replication after temporary errors, but not " +
			"if the data has diverged.",
		Remedy: "Fix the error, then start replication. See docs/how-to/replication.md#replication-that-stopped.",
		match: func(c *assess.Cluster) []hit {
			return protectRelayLogs(c, each(c.Others(), func(i *assess.Server) (string, bool) {
				src, stops := i.StoppedChannel()
				if src == nil || len(stops) == 0 {
					return "", false
				}
				return fmt.Sprintf("replica %s: %s", i.Addr, describeReplicationError(c, i, src, stops)), true
			}))
		},
	},
	{
		Code: "ReplicationStopped", Priority: weak, Repaired: true, Title: "Replication is stopped on SUBJECT",
		Meaning: "Replication is stopped on a replica, but no error is reported. This usually means that someone stopped " +
			"replication manually.",
		Remedy: "Start replication. With `repair.stopped: start`, Remora does this automatically, unless someone " +
			"stopped replication with `remora replica stop`.",
		match: func(c *assess.Cluster) []hit {
			return protectRelayLogs(c, each(c.Others(), func(i *assess.Server) (string, bool) {
				src, stops := i.StoppedChannel()
				if src == nil || len(stops) > 0 || c.Intent.Regroups() && slices.Contains(c.Intent.Regroup, i.Addr) {
					return "", false
				}
				words := fmt.Sprintf("replica %s: %s", i.Addr, stoppedWords(src))
				switch why := repair.WhyNotRestart(c, i, src); {
				case c.IsUnsettled(i):
					words += "; Remora is reconfiguring it"
				case why != "" && c.Intent == nil:
					words += "; " + why
				}
				return words, true
			}))
		},
	},
	{
		Code: "ReplicaLagging", Priority: weak, Title: "SUBJECT {is|are} lagging",
		Meaning: "A replica is lagging by more than lag.max or readers.max_lag. Remora prefers other candidates for " +
			"promotion. If the lag exceeds readers.max_lag, Remora also stops routing reads to the replica.",
		Remedy: "Check the load on the replica.",
		match: func(c *assess.Cluster) []hit {
			limit := min(c.Policy.Lag.Max, c.Policy.Readers.MaxLag).D()
			return each(c.Others(), func(i *assess.Server) (string, bool) {
				if !i.Fresh() || !i.IsReplica() {
					return "", false
				}
				lag, _ := i.Lag()
				lag = max(lag, c.MeasuredLag(i.Addr)) - i.Channel().Delay.D()
				return fmt.Sprintf("replica %s is lagging by %s (lag.max is %s, readers.max_lag is %s)", i.Addr,
					phrase.Duration(lag), c.Policy.Lag.Max, c.Policy.Readers.MaxLag), lag > limit
			})
		},
	},
	{
		Code: "ReplicaFailingToConnect", Priority: broken, Title: "SUBJECT cannot connect to {its|their} source",
		Meaning: "A replica cannot connect to its intermediate primary, although the sidecars can.",
		Remedy:  "Check the replication account, the TLS settings, and the network between the two servers.",
		match: func(c *assess.Cluster) []hit {
			return each(c.Others(), func(i *assess.Server) (string, bool) {
				src, source := i.Channel(), c.Server(c.SourceOf(i.Addr))
				if !i.Fresh() || src == nil || !source.Fresh() || source.Addr == c.PrimaryAddr ||
					src.IO != topology.ThreadConnecting {
					return "", false
				}
				return fmt.Sprintf("replica %s cannot connect to its source %s, although the sidecars can reach "+
					"the source%s", i.Addr, source.Addr,
					phrase.Colon(src.IOError)), true
			})
		},
	},
	{
		Code: "SourceHasPurged", Priority: broken, Title: "SUBJECT {needs|need} binary logs that were purged",
		Command: "remora rejoin CLUSTER INSTANCE --clone",
		Meaning: "A replica needs transactions that are not in the binary logs of the primary. The primary has " +
			"purged them, or has never logged them, for example because they were part of a backup.",
		Remedy: "Clone the replica. See docs/how-to/after-failover.md#clone-a-server.",
		match: func(c *assess.Cluster) []hit {
			return each(c.Others(), func(i *assess.Server) (string, bool) {
				if !c.Primary.Fresh() || !i.Fresh() || !i.IsReplica() {
					return "", false
				}
				gap := i.Below(c.Primary).NotKept()
				return fmt.Sprintf("replica %s needs %s that primary %s has purged from its binary logs, or never logged: %s",
					i.Addr, phrase.Count(gap.Count(), "transaction"), c.PrimaryAddr, assess.ClipSet(gap)), !gap.Empty()
			})
		},
	},
	{
		Code: "ErrantGTIDStructureWarning", Priority: broken, Repaired: true,
		Title: "SUBJECT {has|have} errant transactions", Command: "remora rejoin CLUSTER INSTANCE --discard --dry-run",
		Meaning: "A replica has transactions that the primary does not have. By default, Remora saves them as SQL " +
			"statements. If the policy sets `errant: refuse`, the replica cannot be promoted.",
		Remedy: "Review the errant transactions first. If Remora has saved them, `remora rescued list` shows them. " +
			"Then check whether they can be reverted. See docs/how-to/after-failover.md#a-diverged-server.",
		match: func(c *assess.Cluster) []hit {
			return each(c.Others(), func(i *assess.Server) (string, bool) {
				if !i.Fresh() || !i.IsReplica() || i.MultiSource() ||
					!c.ReplicatesFrom(i.Addr, c.PrimaryAddr) {
					return "", false
				}
				extra := i.Errant
				words := fmt.Sprintf("replica %s has %s that primary %s does not have: %s", i.Addr,
					phrase.Count(extra.Count(), "transaction"), c.PrimaryAddr, assess.ClipSet(extra))
				if c.Primary.Fresh() && !i.Writable() {
					words += "; " + repair.DescribeSavedTransactions(c, i, extra)
				}
				if why := repair.WhyNotInject(c, i); c.Policy.Errant == policy.ErrantInject && why != "" {
					words += "; Remora will not inject empty transactions: " + why
				}
				return words, !extra.Empty()
			})
		},
	},
}

// protectRelayLogs replaces the advice to start replication where that could lose transactions.
func protectRelayLogs(c *assess.Cluster, found []hit) []hit {
	for n, h := range found {
		if c.StartMayDeleteLastCopy(c.Server(h.instance)) {
			found[n].remedy = "Do not start replication until you have copied the relay log files. They may hold the " +
				"only copy of some transactions, and MariaDB deletes them when replication starts."
		}
	}
	return found
}

func stoppedWords(src *assess.Channel) string {
	switch {
	case src.SQL == topology.ThreadNo && src.IO == topology.ThreadNo:
		return "replication is stopped"
	case src.SQL == topology.ThreadNo:
		return "its SQL thread is stopped"
	default:
		return "its IO thread is stopped"
	}
}

// describeReplicationError says which error stopped a channel, and what Remora does about it.
func describeReplicationError(c *assess.Cluster, i *assess.Server, src *assess.Channel, stops []assess.Stop) string {
	words := fmt.Sprintf("%s by %s", stoppedWords(src), stops[0])
	if !repair.NeedsRepairByHand(c, i, stops) && c.Intent == nil {
		if why := repair.WhyNotRestart(c, i, src); why != "" {
			words += "; Remora is not restarting replication: " + why
		} else {
			words += "; Remora is restarting replication"
		}
	}
	if worst := stops[0]; worst.Advice != "" && !c.StartMayDeleteLastCopy(i) {
		words += "; " + worst.Advice
	} else if worst.Means == "" {
		words += "; Remora will not restart replication"
	}
	if src.SQLError != "" && src.SQL == topology.ThreadNo {
		words += ". Last_SQL_Error: " + src.SQLError
	}
	if src.IOError != "" && src.IO == topology.ThreadNo {
		words += ". Last_IO_Error: " + src.IOError
	}
	return words
}

// withViews adds the views of the sidecars to each hit, as evidence.
func withViews(c *assess.Cluster, found []hit) []hit {
	for n := range found {
		found[n].evidence = c.ObserverEvidence(c.Server(found[n].instance))
	}
	return found
}

package diagnosis

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/topology"
)

func primaryLostTransactions(f *facts.Facts) []hit {
	i, lost := facts.LostByPrimary(f)
	return hits(i != nil, func() hit {
		return hitf(f.PrimaryAddr, "primary %s restarted and lost %s that %s still has: %s", f.PrimaryAddr,
			phrase.Count(lost.Count(), "transaction"), i.Addr, facts.ClipSet(lost))
	})
}

// primaryProblems concern a primary that is unreachable or does not answer.
var primaryProblems = []Problem{
	{
		Code: "DeadMaster", Priority: urgent, Recovery: failover.KindFailover,
		Title: "Primary SUBJECT is down",
		Meaning: "A majority of the sidecars cannot reach the primary, and no replica is receiving events from it. All " +
			"replicas are reachable.",
		Remedy: "Remora normally fails over automatically. If it does not, run `remora status` to see what to do.",
		match: deadPrimary(false, func(t tally) bool { return t.all > 0 && t.valid == t.all },
			"and no replica is receiving events from it, although all replicas are reachable"),
	},
	{
		Code: "DeadMasterAndSomeReplicas", Priority: urgent, Recovery: failover.KindFailover,
		Title: "Primary SUBJECT and some of its replicas are down",
		Meaning: "The primary is dead, and some replicas are also unavailable. If a dead replica has replicas of its " +
			"own, Remora can promote one of those.",
		Remedy: "Wait for the automatic failover. Then look for a common cause, such as a failed host or network switch.",
		match: deadPrimary(false, func(t tally) bool {
			return 0 < t.valid && t.valid < t.all || t.valid == 0 && t.stranded > 0
		},
			"and no replica is receiving events from it. Some replicas are also unavailable"),
	},
	{
		Code: "DeadMasterAndReplicas", Priority: urgent,
		Title: "Primary SUBJECT and all of its replicas are down",
		Meaning: "The primary and all of its replicas are unreachable, so no instance can be promoted. The data center or " +
			"its network may have failed.",
		Remedy: "Check whether the servers are running, and look for a network or data center outage.",
		match: deadPrimary(false, func(t tally) bool { return t.all > 0 && t.valid+t.stranded == 0 },
			"and all of its replicas are unavailable, so no instance can be promoted"),
	},
	{
		Code: "DeadMasterWithoutReplicas", Priority: urgent,
		Title:   "Primary SUBJECT is down and has no replicas",
		Meaning: "The primary is unreachable and has no replicas, so no instance can be promoted.",
		Remedy:  "Start the primary.",
		match: deadPrimary(false, func(t tally) bool { return t.all == 0 },
			"and it has no replica that can be promoted"),
	},
	{
		Code: "UnreachableMaster", Priority: serious,
		Title: "Sidecars cannot reach primary SUBJECT",
		Meaning: "Some sidecars cannot reach the primary, but Remora cannot confirm that the primary is dead, so it " +
			"does not fail over. Either too few sidecars report the failure, or a replica is still receiving events from " +
			"the primary.",
		Remedy: "Check the network between the sidecars and the primary.",
		match:  func(f *facts.Facts) []hit { return unreachable(f, false, false) },
	},
	{
		Code: "UnreachableMasterWithLaggingReplicas", Priority: serious,
		Title: "Sidecars cannot reach primary SUBJECT, and its replicas are lagging",
		Meaning: "The sidecars cannot reach the primary, and all replicas are lagging. The replicas may be receiving old " +
			"events, so Remora cannot tell whether the primary is still working.",
		Remedy: "Check the load on the primary, and the network between it and the sidecars.",
		match:  func(f *facts.Facts) []hit { return unreachable(f, false, true) },
	},
	{
		Code: "PrimaryTooManyConnections", Priority: serious,
		Title: "Primary SUBJECT has reached its connection limit",
		Meaning: "The primary is running but has reached a connection limit. A failover would not help, because the same " +
			"clients would connect to the new primary.",
		Remedy: "Find the client that is using the most connections, or increase max_connections or " +
			"max_user_connections.",
		match: tooManyConnections,
	},
	{
		Code: "PrimaryStuck", Priority: serious, Title: "Remora cannot read the status of primary SUBJECT",
		Meaning: "A service responds at the primary's address, but no sidecar can query it. Remora does not fail over, " +
			"because the primary may still be running.",
		Remedy: "Check Remora's password and TLS settings. Also check whether another service is using the port.",
		match: func(f *facts.Facts) []hit {
			return hits(isStuck(f) && !outOfConnections(f), func() hit {
				sentence := fmt.Sprintf("primary %s responds, but no sidecar can query it%s", f.PrimaryAddr, firstProbeError(f))
				return hitAt(f.PrimaryAddr, sentence, facts.ObserverEvidence(f, f.Primary)...)
			})
		},
	},
	{
		Code: "PrimaryLogClosed", Priority: serious, Title: "Primary SUBJECT has stopped writing its binary log",
		Meaning: "The primary closed its binary log after an error and still accepts writes. Replicas do not receive " +
			"these writes, and a failover would lose them.",
		Remedy: "Find the error in the primary's error log and fix its cause, such as a full disk or too many open " +
			"files. Run `remora pause` to prevent a failover. Then restart the primary, run `remora resume`, and " +
			"clone each replica from the primary. See " +
			"docs/how-to/after-failover.md#replicas-that-lack-rows.",
		match: func(f *facts.Facts) []hit {
			return hits(f.Primary.Fresh() && f.Primary.State.LogClosed, func() hit {
				return hitf(f.PrimaryAddr, "primary %s closed its binary log after an error, so replicas are not "+
					"receiving new writes", f.PrimaryAddr)
			})
		},
	},
	{
		Code: facts.CodePrimaryLostTransactions, Priority: urgent, Recovery: failover.KindFailover,
		Title: "Primary SUBJECT lost transactions when it restarted",
		Meaning: "The primary lost its most recent transactions when it restarted, but a replica still has them. Remora " +
			"keeps the primary read-only.",
		Remedy: "Do not make the primary writable. Remora normally fails over automatically. If it does not, " +
			"run `remora status` to see what to do.",
		match: primaryLostTransactions,
	},
	{
		Code: facts.CodePrimaryHistoryShortened, Priority: serious,
		Title: "The GTID history of primary SUBJECT was reset",
		Meaning: "Transactions have disappeared from the primary's GTID history, for example after `RESET MASTER`. " +
			"Replicas silently skip new transactions that reuse these GTIDs.",
		Remedy: "Back up a replica first, because the replicas may have rows that the primary is missing. Then follow " +
			"docs/how-to/after-failover.md#replicas-that-lack-rows.",
		match: func(f *facts.Facts) []hit {
			holder, _ := facts.LostByPrimary(f)
			if !f.Primary.Fresh() || holder != nil || facts.IsResetHarmless(f) {
				return nil
			}
			lost := f.Primary.State.Lost.Union(facts.LostUnobserved(f))
			return hits(!lost.Empty(), func() hit {
				return hitf(f.PrimaryAddr, "the executed GTID set on primary %s is missing %s (%s). It may "+
					"have crashed, or someone may have run `RESET MASTER`", f.PrimaryAddr,
					phrase.Count(lost.Count(), "transaction"), facts.ClipSet(lost))
			})
		},
	},
	{
		Code: "DeadReplicationGroupMemberWithReplicas", Priority: serious,
		Title:   "Replicas depend on SUBJECT, which {is|are} down",
		Meaning: "A member of a replication group is dead, and replicas outside the group replicate from it.",
		Remedy:  "Repoint these replicas to another member of the group. Remora does not manage replication groups.",
		match: func(f *facts.Facts) []hit {
			return each(f.Members(), func(i *topology.Instance) (string, bool) {
				n := len(f.ReplicasOf(i.Addr))
				return fmt.Sprintf("%s, a member of a %s cluster, is down but is still the source for %s",
						i.Addr, facts.ManagedBy(i), phrase.Count(n, "replica")),
					facts.ManagedBy(i) != "" && n > 0 && f.Dead(i.Addr)
			})
		},
	},
}

// coPrimaryProblems concern two primaries that replicate from each other.
var coPrimaryProblems = []Problem{
	{
		Code: "DeadCoMaster", Priority: urgent, Recovery: failover.KindFailover,
		Title:   "Co-primary SUBJECT is down",
		Meaning: "Two servers replicate from each other, and the writable one is dead. All replicas are reachable.",
		Remedy:  "Wait for the automatic failover. If Remora refuses to fail over, `remora status` shows why.",
		match: deadPrimary(true, func(t tally) bool { return t.valid == t.all },
			"and no instance is receiving events from it, although the other co-primary and all replicas are reachable"),
	},
	{
		Code: "DeadCoMasterAndSomeReplicas", Priority: urgent, Recovery: failover.KindFailover,
		Title:   "Co-primary SUBJECT and some of its replicas are down",
		Meaning: "The writable co-primary is dead, and the other co-primary or some replicas are also unavailable.",
		Remedy:  "Wait for the automatic failover. Then look for a common cause, such as a failed host or network switch.",
		match: deadPrimary(true, func(t tally) bool { return t.valid < t.all },
			"and no replica is receiving events from it. Some replicas are also unavailable"),
	},
	{
		Code: "UnreachableCoMaster", Priority: serious,
		Title: "Sidecars cannot reach co-primary SUBJECT",
		Meaning: "Two servers replicate from each other, and the sidecars cannot reach the writable one. Remora cannot " +
			"confirm that the writable server is dead.",
		Remedy: "Check the network between the sidecars and the primary.",
		match:  func(f *facts.Facts) []hit { return unreachable(f, true, false) },
	},
	{
		Code: "AllCoMasterReplicasNotReplicating", Priority: broken, Title: "No server replicates from co-primary SUBJECT",
		Meaning: "Two servers are configured to replicate from each other. The writable one is reachable, but no instance " +
			"is replicating from it.",
		Remedy: "Look for a common cause, such as a failed statement, a problem with the replication account, or purged " +
			"binary logs.",
		match: func(f *facts.Facts) []hit {
			t := tallyOf(f, f.PrimaryAddr)
			return hits(f.Primary.Fresh() && f.CoPrimary != nil && t.valid == t.all && t.running == 0, func() hit {
				sentence := fmt.Sprintf("primary %s is up, but no instance is replicating from it", f.PrimaryAddr)
				return hitAt(f.PrimaryAddr, sentence, facts.ReplicaEvidence(f, f.PrimaryAddr)...)
			})
		},
	},
}

// deadPrimary matches a dead primary, in a ring or not, by the count of its replicas.
func deadPrimary(ring bool, count func(tally) bool, and string) func(*facts.Facts) []hit {
	return func(f *facts.Facts) []hit {
		return hits(f.Dead(f.PrimaryAddr) && (f.CoPrimary != nil) == ring && count(tallyOf(f, f.PrimaryAddr)), func() hit {
			return hitAt(
				f.PrimaryAddr,
				fmt.Sprintf("primary %s is dead: %d of %d sidecars cannot reach it, %s%s",
					f.PrimaryAddr, len(facts.ObserversOfFailure(f, f.Primary)), len(f.Snapshot.Observers), and,
					facts.ForeignSourcesNote(f)),
				append(facts.ObserverEvidence(f, f.Primary), facts.ReplicaEvidence(f, f.PrimaryAddr)...)...,
			)
		})
	}
}

func unreachable(f *facts.Facts, ring, lagging bool) []hit {
	if f.Primary == nil || f.Dead(f.PrimaryAddr) || (f.CoPrimary != nil) != ring {
		return nil
	}
	t := tallyOf(f, f.PrimaryAddr)
	if allLag := t.receiving > 0 && t.allLag(); allLag != lagging && !ring {
		return nil
	}
	switch f.Primary.Reach {
	case topology.Down:
		return []hit{hitAt(f.PrimaryAddr, stillReceives(f),
			append(facts.ObserverEvidence(f, f.Primary), facts.ReplicaEvidence(f, f.PrimaryAddr)...)...)}
	case topology.Partial:
		observers := facts.ObserversOfFailure(f, f.Primary)
		why := "a failover requires a majority of the sidecars to agree"
		if len(observers) > len(f.Snapshot.Observers)/2 {
			why = "Remora is waiting for the other sidecars to check the primary"
		}
		sentence := fmt.Sprintf("%d of %d sidecars (%s) cannot reach primary %s; %s",
			len(observers), len(f.Snapshot.Observers), phrase.List(observers), f.PrimaryAddr, why)
		return []hit{hitAt(f.PrimaryAddr, sentence,
			append(facts.ObserverEvidence(f, f.Primary), facts.ReplicaEvidence(f, f.PrimaryAddr)...)...)}
	}
	return nil
}

// stillReceives says why an unreachable primary does not count as dead, and when it would.
func stillReceives(f *facts.Facts) string {
	sentence := fmt.Sprintf("%d of %d sidecars cannot reach primary %s, but %s events from it",
		len(facts.ObserversOfFailure(f, f.Primary)), len(f.Snapshot.Observers), f.PrimaryAddr,
		ReceiversWords(f.Receivers(f.PrimaryAddr)))
	for _, r := range f.Receivers(f.PrimaryAddr) {
		src := f.Snapshot.ChannelTo(r, f.PrimaryAddr)
		limit := facts.SilenceLimit(f, src)
		switch {
		case limit == 0:
			sentence += fmt.Sprintf("; %s does not report replication heartbeats, so Remora will not consider the "+
				"primary dead until the IO thread on %s disconnects", r.Addr, r.Addr)
		case src.Silence == nil:
			sentence += fmt.Sprintf("; Remora will consider %s disconnected if it receives no events for %s", r.Addr,
				phrase.Duration(limit))
		default:
			sentence += fmt.Sprintf("; %s last received data %s ago and will count as disconnected if no data arrives "+
				"for another %s", r.Addr, phrase.Duration(src.Silence.D()), phrase.Duration(limit-src.Silence.D()))
		}
	}
	return sentence
}

// ReceiversWords returns a part of a sentence: "b:3306 and c:3306 are still receiving".
func ReceiversWords(list []*topology.Instance) string {
	verb := " is still receiving"
	if len(list) > 1 {
		verb = " are still receiving"
	}
	return topology.JoinAddrs(facts.Addrs(list)) + verb
}

func isStuck(f *facts.Facts) bool { return f.Primary != nil && f.Primary.Reach == topology.Stuck }

// outOfConnections says that a primary has no free connections: MySQL's errors 1040
// (ER_CON_COUNT_ERROR), 1203 (ER_TOO_MANY_USER_CONNECTIONS) and 1226 (ER_USER_LIMIT_REACHED).
func outOfConnections(f *facts.Facts) bool {
	return slices.ContainsFunc(f.Primary.Views, func(v topology.View) bool {
		return v.Alive() && slices.Contains([]int{1040, 1203, 1226}, v.Errno)
	})
}

func firstProbeError(f *facts.Facts) string {
	for _, v := range f.Primary.Views {
		if v.Error != "" {
			return ": " + v.Error
		}
	}
	return ""
}

func tooManyConnections(f *facts.Facts) []hit {
	switch {
	case isStuck(f) && outOfConnections(f):
		sentence := fmt.Sprintf("primary %s is running but has reached its connection "+
			"limit%s", f.PrimaryAddr, firstProbeError(f))
		return []hit{hitAt(f.PrimaryAddr, sentence, facts.ObserverEvidence(f, f.Primary)...)}
	case f.Primary.Fresh() && f.Primary.State.MaxConnections > 0 &&
		f.Primary.State.Connections >= f.Primary.State.MaxConnections:
		return []hit{hitf(f.PrimaryAddr, "clients are using %d of %d connections on primary %s",
			f.Primary.State.Connections, f.Primary.State.MaxConnections, f.PrimaryAddr)}
	}
	return nil
}

package diagnosis

import (
	"fmt"
	"strings"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/topology"
)

func primaryLostTransactions(f *facts.Facts) []hit {
	i, lost := facts.LostByPrimary(f)
	return hits(i != nil, func() hit {
		return hitAt(f.PrimaryAddr, fmt.Sprintf("primary %s has restarted without %s that %s has: %s", f.PrimaryAddr,
			phrase.Count(lost.Count(), "transaction"), i.Addr, facts.ClipSet(lost)))
	})
}

// primaryProblems concern a primary that is unreachable or does not answer.
var primaryProblems = []Problem{
	{
		Code: "DeadMaster", Priority: urgent, Recovery: failover.KindFailover,
		Title: "Primary SUBJECT is down",
		Meaning: "A majority of the sidecars cannot reach the primary, and no replica receives from it. All replicas " +
			"can be read.",
		Remedy: "Remora fails over, unless `remora status` shows a required action at the top.",
		match: deadPrimary(false, func(t tally) bool { return t.all > 0 && t.valid == t.all },
			"all of its replicas can be read and none receives from it"),
	},
	{
		Code: "DeadMasterAndSomeReplicas", Priority: urgent, Recovery: failover.KindFailover,
		Title: "Primary SUBJECT and some of its replicas are down",
		Meaning: "As DeadMaster, and some replicas cannot be read either. A replica of a dead replica can be " +
			"promoted, too.",
		Remedy: "Wait: Remora fails over. Then look for what the dead instances have in common.",
		match: deadPrimary(false, func(t tally) bool {
			return 0 < t.valid && t.valid < t.all || t.valid == 0 && t.stranded > 0
		},
			"some of its replicas cannot be read either, and no other receives from it"),
	},
	{
		Code: "DeadMasterAndReplicas", Priority: urgent,
		Title: "Primary SUBJECT and all of its replicas are down",
		Meaning: "The primary and all of its replicas cannot be reached: a whole data centre, or the network to it, " +
			"has failed. No instance can be promoted.",
		Remedy: "Check the network and the data centre.",
		match: deadPrimary(false, func(t tally) bool { return t.all > 0 && t.valid+t.stranded == 0 },
			"and none of its replicas can be read, so no instance can be promoted"),
	},
	{
		Code: "DeadMasterWithoutReplicas", Priority: urgent,
		Title:   "Primary SUBJECT is down and has no replica",
		Meaning: "The primary cannot be reached and has no replica. No instance can be promoted.",
		Remedy:  "Start the primary.",
		match: deadPrimary(false, func(t tally) bool { return t.all == 0 },
			"it has no replica that could be promoted"),
	},
	{
		Code: "UnreachableMaster", Priority: serious,
		Title: "Sidecars cannot reach primary SUBJECT",
		Meaning: "The sidecars cannot reach the primary, but too few of them report that, or a replica still receives " +
			"from it. It is not proven dead, so there is no failover.",
		Remedy: "Check the network between the sidecars and the primary.",
		match:  func(f *facts.Facts) []hit { return unreachable(f, false, false) },
	},
	{
		Code: "UnreachableMasterWithLaggingReplicas", Priority: serious,
		Title:   "Sidecars cannot reach primary SUBJECT, and its replicas lag",
		Meaning: "As UnreachableMaster, and all replicas lag: what they receive may be old.",
		Remedy:  "Check the network between the sidecars and the primary, and the load of the primary.",
		match:   func(f *facts.Facts) []hit { return unreachable(f, false, true) },
	},
	{
		Code: "PrimaryTooManyConnections", Priority: serious,
		Title: "Primary SUBJECT has too many connections",
		Meaning: "The primary is alive, but all of its connections are taken. A failover would not help: the clients " +
			"would follow.",
		Remedy: "Find the client that takes the connections, or raise max_connections.",
		match:  tooManyConnections,
	},
	{
		Code: "PrimaryStuck", Priority: serious,
		Title: "Remora cannot read the status of primary SUBJECT",
		Meaning: "A program answers at the address of the primary, but no sidecar can use it. The primary is not " +
			"dead, so there is no failover.",
		Remedy: "Check Remora's password and TLS, and whether another service uses the port.",
		match: func(f *facts.Facts) []hit {
			return hits(isStuck(f) && !outOfConnections(f), func() hit {
				sentence := fmt.Sprintf("primary %s answers, but no sidecar can use it%s", f.PrimaryAddr, firstProbeError(f))
				return hitAt(f.PrimaryAddr, sentence, facts.ObserverEvidence(f, f.Primary)...)
			})
		},
	},
	{
		Code: "PrimaryLogClosed", Priority: serious,
		Title: "Primary SUBJECT has stopped writing its binary log",
		Meaning: "The primary closed its binary log after an error and still accepts writes. Replicas do not receive " +
			"these writes, and a failover would lose them.",
		Remedy: "Remove the cause, for example too many open files. Restart the primary, then clone its replicas: " +
			"see docs/operations.md#replicas-that-lack-rows.",
		match: func(f *facts.Facts) []hit {
			return hits(f.Primary.Fresh() && f.Primary.State.LogClosed, func() hit {
				return hitAt(f.PrimaryAddr, fmt.Sprintf("primary %s closed its binary log after an error: "+
					"no replica receives its new writes", f.PrimaryAddr))
			})
		},
	},
	{
		Code: facts.CodePrimaryLostTransactions, Priority: urgent, Recovery: failover.KindFailover,
		Title:   "Primary SUBJECT lost transactions in a restart",
		Meaning: "The primary has restarted without its last transactions, and a replica has them. It stays read-only.",
		Remedy:  "Remora fails over, unless `remora status` shows a required action. Do not make the primary writable.",
		match:   primaryLostTransactions,
	},
	{
		Code: "PrimaryHistoryShortened", Priority: serious,
		Title: "The GTID history of primary SUBJECT was reset",
		Meaning: "The primary no longer has transactions that it had before, for example after RESET MASTER. Replicas " +
			"skip new transactions with the same GTIDs, without an error.",
		Remedy: "The replicas may have rows that it lacks: see docs/operations.md#replicas-that-lack-rows.",
		match: func(f *facts.Facts) []hit {
			holder, _ := facts.LostByPrimary(f)
			return hits(f.Primary.Fresh() && !f.Primary.State.Lost.Empty() && holder == nil, func() hit {
				lost := f.Primary.State.Lost
				return hitAt(f.PrimaryAddr, fmt.Sprintf("primary %s no longer has %s that it had before, as after RESET MASTER: %s",
					f.PrimaryAddr, phrase.Count(lost.Count(), "transaction"), facts.ClipSet(lost)))
			})
		},
	},
	{
		Code: "DeadReplicationGroupMemberWithReplicas", Priority: serious,
		Title:   "Replicas depend on SUBJECT, which {is|are} down",
		Meaning: "A member of a replication group is dead, and replicas outside of the group replicate from it.",
		Remedy:  "Let these replicas replicate from another member. Remora does not change replication groups.",
		match: func(f *facts.Facts) []hit {
			return each(f.Members(), func(i *topology.Instance) (string, bool) {
				n := len(f.ReplicasOf(i.Addr))
				return fmt.Sprintf("%s of a %s cluster is dead, and %s from it",
						i.Addr, facts.ManagedBy(i), phrase.Plural(n, "replica replicates", "replicas replicate")),
					facts.ManagedBy(i) != "" && n > 0 && f.Dead(i.Addr)
			})
		},
	},
}

// coPrimaryProblems concern two primaries that replicate from each other.
var coPrimaryProblems = []Problem{
	{
		Code: "DeadCoMaster", Priority: urgent, Recovery: failover.KindFailover,
		Title: "Co-primary SUBJECT is down",
		Meaning: "Of two primaries that replicate from each other, the one that accepts writes is dead. All replicas " +
			"can be read.",
		Remedy: "Wait: Remora fails over. If it refuses to, `remora status` says why.",
		match: deadPrimary(true, func(t tally) bool { return t.valid == t.all },
			"its co-primary and all replicas can be read and none receives from it"),
	},
	{
		Code: "DeadCoMasterAndSomeReplicas", Priority: urgent, Recovery: failover.KindFailover,
		Title:   "Co-primary SUBJECT and some of its replicas are down",
		Meaning: "As DeadCoMaster, and the other primary or some replicas cannot be read either.",
		Remedy:  "Wait: Remora fails over. Then look for what the dead instances have in common.",
		match: deadPrimary(true, func(t tally) bool { return t.valid < t.all },
			"some of its replicas cannot be read either, and no other receives from it"),
	},
	{
		Code: "UnreachableCoMaster", Priority: serious,
		Title:   "Sidecars cannot reach co-primary SUBJECT",
		Meaning: "As UnreachableMaster, where two primaries replicate from each other.",
		Remedy:  "Check the network between the sidecars and the primary.",
		match:   func(f *facts.Facts) []hit { return unreachable(f, true, false) },
	},
	{
		Code: "AllCoMasterReplicasNotReplicating", Priority: broken,
		Title: "No server replicates from co-primary SUBJECT",
		Meaning: "Two primaries should replicate from each other. The one that accepts writes can be reached, but no " +
			"instance replicates from it.",
		Remedy: "Look for a common cause: a statement, the replication account, or purged binary logs.",
		match: func(f *facts.Facts) []hit {
			t := tallyOf(f, f.PrimaryAddr)
			return hits(f.Primary.Fresh() && f.CoPrimary != nil && t.valid == t.all && t.running == 0, func() hit {
				sentence := fmt.Sprintf("primary %s answers, but no instance replicates from it", f.PrimaryAddr)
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
		sentence := fmt.Sprintf("%s cannot reach primary %s: %d of %d sidecars, a majority is needed to call it dead",
			phrase.List(facts.ObserversOfFailure(f, f.Primary)), f.PrimaryAddr, len(facts.ObserversOfFailure(f, f.Primary)),
			len(f.Snapshot.Observers))
		if len(facts.ObserversOfFailure(f, f.Primary)) > len(f.Snapshot.Observers)/2 {
			sentence += ", and the others have not checked it yet"
		}
		return []hit{hitAt(f.PrimaryAddr, sentence,
			append(facts.ObserverEvidence(f, f.Primary), facts.ReplicaEvidence(f, f.PrimaryAddr)...)...)}
	}
	return nil
}

// stillReceives says why an unreachable primary does not count as dead, and when it would.
func stillReceives(f *facts.Facts) string {
	sentence := fmt.Sprintf("%d of %d sidecars cannot reach primary %s, but %s from it",
		len(facts.ObserversOfFailure(f, f.Primary)), len(f.Snapshot.Observers), f.PrimaryAddr,
		ReceiversWords(f.Receivers(f.PrimaryAddr)))
	for _, r := range f.Receivers(f.PrimaryAddr) {
		src := f.Snapshot.ChannelTo(r, f.PrimaryAddr)
		limit := facts.SilenceLimit(f, src)
		switch {
		case limit == 0:
			sentence += fmt.Sprintf("; %s shows no heartbeats: the primary is dead when the IO thread of %s loses it",
				r.Addr, r.Addr)
		case src.Silence == nil:
			sentence += fmt.Sprintf("; the primary is dead when %s receives nothing for %s", r.Addr, phrase.Duration(limit))
		default:
			sentence += fmt.Sprintf("; %s last heard from it %s ago: it is dead when nothing comes for another %s",
				r.Addr, phrase.Duration(src.Silence.D()), phrase.Duration(limit-src.Silence.D()))
		}
	}
	return sentence
}

// ReceiversWords returns a part of a sentence: "b:3306 and c:3306 still receive".
func ReceiversWords(list []*topology.Instance) string {
	verb := " still receives"
	if len(list) > 1 {
		verb = " still receive"
	}
	return topology.JoinAddrs(facts.Addrs(list)) + verb
}

func isStuck(f *facts.Facts) bool { return f.Primary != nil && f.Primary.Reach == topology.Stuck }

// outOfConnections says that a primary has no free connections: MySQL's errors 1040
// (ER_CON_COUNT_ERROR) and 1203 (ER_TOO_MANY_USER_CONNECTIONS).
func outOfConnections(f *facts.Facts) bool {
	for _, v := range f.Primary.Views {
		for _, mark := range []string{"1040", "1203", "oo many connections", "max_user_connections"} {
			if v.Alive() && strings.Contains(v.Error, mark) {
				return true
			}
		}
	}
	return false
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
		sentence := fmt.Sprintf("primary %s is alive, but has no free connection%s", f.PrimaryAddr, firstProbeError(f))
		return []hit{hitAt(f.PrimaryAddr, sentence, facts.ObserverEvidence(f, f.Primary)...)}
	case f.Primary.Fresh() && f.Primary.State.MaxConnections > 0 &&
		f.Primary.State.Connections >= f.Primary.State.MaxConnections:
		return []hit{hitAt(f.PrimaryAddr, fmt.Sprintf("clients use %d of %d connections of primary %s",
			f.Primary.State.Connections, f.Primary.State.MaxConnections, f.PrimaryAddr))}
	}
	return nil
}

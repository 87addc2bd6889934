package diagnosis

import (
	"fmt"

	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
)

// replicationProblems concern a living primary whose replicas do not replicate.
var replicationProblems = []Problem{
	{
		Code: "MasterSingleReplicaNotReplicating", Priority: broken,
		Title:   "The only replica of SUBJECT is not replicating",
		Meaning: "The primary's only replica is not replicating.",
		Remedy: "Run `SHOW REPLICA STATUS` on the replica to find the cause. This replica is the only failover " +
			"candidate.",
		match: following(func(t tally) bool { return t.all == 1 && t.valid == 1 && t.running == 0 },
			"its only replica is not replicating"),
	},
	{
		Code: "MasterSingleReplicaDead", Priority: broken,
		Title:   "The only replica of SUBJECT is down",
		Meaning: "The primary's only replica is unavailable.",
		Remedy:  "Start the replica.",
		match: following(func(t tally) bool { return t.all == 1 && t.valid == 0 },
			"its only replica is unavailable"),
	},
	{
		Code: "AllMasterReplicasNotReplicating", Priority: broken,
		Title:   "No replica of SUBJECT is replicating",
		Meaning: "The primary is reachable, but no replica is replicating from it.",
		Remedy: "Look for a common cause, such as a failed statement, a problem with the replication account, or purged " +
			"binary logs.",
		match: following(func(t tally) bool { return t.all > 1 && t.valid == t.all && t.running == 0 },
			"none of its replicas is replicating"),
	},
	{
		Code: "AllMasterReplicasNotReplicatingOrDead", Priority: broken,
		Title:   "All replicas of SUBJECT are down or not replicating",
		Meaning: "The primary is reachable. Some of its replicas are unavailable, and the others are not replicating.",
		Remedy:  "Start the replicas that are down, and run `SHOW REPLICA STATUS` on the others.",
		match: following(func(t tally) bool { return t.all > 1 && 0 < t.valid && t.valid < t.all && t.running == 0 },
			"some of its replicas are unavailable and the others are not replicating"),
	},
	{
		Code: "FirstTierReplicaFailingToConnectToMaster", Priority: broken, Title: "SUBJECT cannot connect to the primary",
		Meaning: "A replica cannot connect to the primary, but the sidecars can.",
		Remedy:  "Check the replication account, the TLS settings, and the network between the two servers.",
		match: func(f *facts.Facts) []hit {
			return each(f.DirectReplicas, func(r *topology.Instance) (string, bool) {
				src := f.Snapshot.ChannelTo(r, f.PrimaryAddr)
				return fmt.Sprintf("replica %s cannot connect to primary %s, although the sidecars can reach "+
						"the primary%s",
						r.Addr, f.PrimaryAddr, phrase.Colon(src.IOError)),
					f.Primary.Fresh() && r.Fresh() && src.IO == topology.ThreadConnecting
			})
		},
	},
}

// semiSyncProblems concern a primary that waits for acknowledgements.
var semiSyncProblems = []Problem{
	{
		Code: "LockedSemiSyncMaster", Priority: serious, Title: "Commits on SUBJECT are waiting for a semi-sync replica",
		Meaning: "Commits are waiting for acknowledgements because too few semi-sync replicas are connected.",
		Remedy:  "Start the missing replicas.",
		match: semiSync(func(s topology.SemiSync) bool { return s.Clients < s.WaitCount && s.Waiting > 0 },
			func(a topology.Addr, s topology.SemiSync) string {
				return fmt.Sprintf("commits are blocked on primary %s: %s (acknowledgements required: %d, semi-sync replicas "+
					"connected: %d)", a, phrase.Plural(s.Waiting, "session is waiting", "sessions are waiting"), s.WaitCount, s.Clients)
			}),
	},
	{
		Code: "LockedSemiSyncMasterHypothesis", Priority: weak, Title: "Too few semi-sync replicas: the next commit on SUBJECT will block",
		Meaning: "Too few semi-sync replicas are connected. The next commit will block, waiting for an acknowledgement.",
		Remedy:  "Start the missing replicas.",
		match: semiSync(func(s topology.SemiSync) bool { return s.Clients < s.WaitCount && s.Waiting == 0 },
			func(a topology.Addr, s topology.SemiSync) string {
				return fmt.Sprintf("the next commit on primary %s will wait for a semi-sync replica (acknowledgements "+
					"required: %d, semi-sync replicas connected: %d)", a, s.WaitCount, s.Clients)
			}),
	},
	{
		Code: "PrimarySemiSyncBlocked", Priority: serious, Repaired: true, Title: "Semi-sync is blocking commits on SUBJECT",
		Meaning: "Commits are waiting for acknowledgements. Too few semi-sync replicas are connected, or they are not " +
			"receiving events.",
		Remedy: "If replicas are down, start them. If they are running, check their disks and the network. The " +
			"semi_sync.blocked setting controls what Remora does while commits are blocked.",
		match: func(f *facts.Facts) []hit {
			words := repair.BlockedCommits(f)
			return hits(words != "", func() hit {
				return hitAt(f.PrimaryAddr, words+"; "+repair.BlockedResolution(f), facts.ReplicaEvidence(f, f.PrimaryAddr)...)
			})
		},
	},
	{
		Code: "PrimarySemiSyncStalled", Priority: serious, Repaired: true,
		Title: "Commits on SUBJECT are not being acknowledged",
		Meaning: "No commit has succeeded for 2 s, although enough semi-sync replicas are connected. An acknowledgement " +
			"may have been lost. Replicas do not resend acknowledgements after they reconnect.",
		Remedy: "If the replicas have received the transactions, Remora unblocks the waiting commits automatically. " +
			"Otherwise, check the disks on the replicas.",
		match: func(f *facts.Facts) []hit {
			words := repair.StalledCommits(f)
			return hits(words != "", func() hit {
				return hitAt(f.PrimaryAddr, words, facts.ReplicaEvidence(f, f.PrimaryAddr)...)
			})
		},
	},
	{
		Code: "NotEnoughValidSemiSyncReplicasStructureWarning", Priority: weak,
		Title: "SUBJECT has too few semi-sync replicas",
		Meaning: "Semi-sync has fallen back to asynchronous replication, or fewer semi-sync replicas are available than " +
			"the policy requires.",
		Remedy: "If replicas are down, start them. If semi-sync is disabled on a running replica, enable it.",
		match:  notEnoughSemiSync,
	},
	{
		Code: "ReplicaNotAcknowledging", Priority: weak, Repaired: true,
		Title: "SUBJECT {is|are} not acknowledging transactions",
		Meaning: "Semi-sync is enabled on both the primary and the replica, but the replica is not acknowledging " +
			"transactions.",
		Remedy: "Restart the IO thread on the replica. With `durability: semi_sync`, Remora does this automatically.",
		match: func(f *facts.Facts) []hit {
			return each(f.DirectReplicas, func(r *topology.Instance) (string, bool) {
				return fmt.Sprintf("replica %s is not acknowledging transactions from primary %s, although semi-sync is enabled "+
						"on both",
						r.Addr, f.PrimaryAddr),
					// with semi_sync, Remora sets it: see PolicyMismatch
					f.Policy.Durability != policy.SemiSync && repair.SilentAcknowledger(f, r)
			})
		},
	},
	{
		Code: "ReplicaWaitsForAcknowledgement", Priority: broken, Title: "Semi-sync is blocking the applier on SUBJECT",
		Meaning: "A replica is not applying transactions. Source-side semi-sync is enabled on the replica, so each commit " +
			"on the replica waits for an acknowledgement.",
		Remedy: "Run `SET GLOBAL rpl_semi_sync_source_enabled=0` on the replica. On MariaDB and with the older MySQL " +
			"plugin, the variable is rpl_semi_sync_master_enabled.",
		match: func(f *facts.Facts) []hit {
			return each(otherInstances(f), func(i *topology.Instance) (string, bool) {
				if !i.Fresh() || !i.State.IsReplica() {
					return "", false
				}
				s := i.State.SemiSync
				return fmt.Sprintf("replica %s is not applying transactions, because it is also configured as a "+
						"semi-sync source. Each commit waits for %s, but this replica has %s of its own",
						i.Addr, phrase.Count(s.WaitCount, "acknowledgement"),
						phrase.Count(s.Clients, "semi-sync replica")),
					s.SourceEnabled && s.SourceActive && s.Waiting > 0 && s.Clients < max(s.WaitCount, 1)
			})
		},
	},
}

// notEnoughSemiSync finds a primary that certainly has too few replicas to acknowledge its commits,
// or whose commits do not wait although semi-sync is on.
func notEnoughSemiSync(f *facts.Facts) []hit {
	if !f.Primary.Fresh() {
		return nil
	}
	s, ready, want := f.Primary.State.SemiSync, len(repair.Acknowledgers(f)), f.WaitCount(f.Primary)
	switch {
	case f.Policy.Durability == policy.SemiSync && ready < want:
		return []hit{hitf(f.PrimaryAddr, "%s ready to acknowledge writes on primary %s, but the policy requires %d",
			phrase.Plural(ready, "semi-sync replica is", "semi-sync replicas are"), f.PrimaryAddr, want)}
	case f.Policy.Durability != policy.SemiSync && s.SourceEnabled && !s.SourceActive:
		return []hit{hitf(f.PrimaryAddr, "semi-sync is enabled but inactive on primary %s, so replication is "+
			"asynchronous (acknowledgements required: %d, semi-sync replicas connected: %d)",
			f.PrimaryAddr, s.WaitCount, s.Clients)}
	}
	return nil
}

// following matches a living primary, not of a ring, by the count of its replicas.
func following(count func(tally) bool, words string) func(*facts.Facts) []hit {
	return func(f *facts.Facts) []hit {
		return hits(f.Primary.Fresh() && f.CoPrimary == nil && count(tallyOf(f, f.PrimaryAddr)), func() hit {
			sentence := fmt.Sprintf("primary %s is reachable, but %s%s", f.PrimaryAddr, words,
				facts.DowntimeNote(f, f.PrimaryAddr))
			return hitAt(f.PrimaryAddr, sentence, facts.ReplicaEvidence(f, f.PrimaryAddr)...)
		})
	}
}

func semiSync(
	match func(topology.SemiSync) bool, words func(topology.Addr, topology.SemiSync) string,
) func(*facts.Facts) []hit {
	return func(f *facts.Facts) []hit {
		if !f.Primary.Fresh() {
			return nil
		}
		s := f.Primary.State.SemiSync
		return hits(s.SourceEnabled && s.SourceActive && match(s), func() hit {
			return hitAt(f.PrimaryAddr, words(f.PrimaryAddr, s), facts.ReplicaEvidence(f, f.PrimaryAddr)...)
		})
	}
}

package promotion

import (
	"slices"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
)

// replicaRules ask whether the server is a working replica of the primary.
var replicaRules = []rule{
	{
		Problem: model.Problem{
			Finding: "ReplicaUnreadable", Check: "server_unreadable", Rule: model.RuleStale,
			RefusalTitle: "Remora cannot read SUBJECT",
			Meaning: "Remora has no current status of a server. The server does not answer, answers only with errors, or " +
				"has not been read yet.",
			Why:    "Such a server gets no reads, and Remora does not promote it.",
			Remedy: "If the server is down, start it read-only. Otherwise, make sure that the sidecars can connect to it.",
		},
		check: "candidate reachable",
		find: func(s *selection, x *Candidate) *reason.Reason {
			return reason.If(!x.Fresh(), "Remora cannot read the status of %s: %s (%s)", x.Addr, s.WhyUnreadable(x.Addr),
				s.LastSeen(x.Server))
		},
	},
	{
		Problem: model.Problem{
			Finding: "GroupMember", Check: "group_member", Rule: model.RuleMember,
			RefusalTitle: "SUBJECT is a Group Replication or Galera member",
			Meaning: "A server is a member of Galera or Group Replication. Remora neither changes nor promotes it. If it " +
				"is the primary, there is no failover.",
			Why: "Such a cluster has its own consensus. Remora neither changes nor promotes its members.",
			Remedy: "Use ProxySQL's monitor for that cluster. If the server is the primary, run `remora cluster remove " +
				"CLUSTER`. Otherwise add a rule with `ignore: true` to policy.servers.",
		},
		check: "candidate replicates directly",
		find: func(_ *selection, x *Candidate) *reason.Reason {
			if no := x.RefuseGroupMember(); no != nil {
				return reason.New(no.Message)
			}
			return nil
		},
	},
	{
		Problem: model.Problem{
			Rule: model.RuleFlavor, IsWaivable: true,
			RefusalTitle: "SUBJECT runs a different database product",
			Meaning: "The server runs MariaDB in a MySQL cluster, or MySQL in a MariaDB cluster. The other servers " +
				"would not be able to replicate from it.",
			Remedy: "Promote another server.",
			Effect: "the other servers stop replicating, and serve no reads",
		},
		check: "version", cost: losesRows,
		find: func(s *selection, x *Candidate) *reason.Reason {
			return reason.If(x.Fresh() && x.Product != s.Product,
				"%s runs %s, but the other servers run %s and would not be able to replicate from it", x.Addr, x.Product, s.Product)
		},
	},
	{
		Problem: model.Problem{
			Finding: "RejoinUnderWay", Rule: model.RuleBusy,
			RefusalTitle: "SUBJECT is in use by an operation",
			Meaning: "Remora is reconfiguring a server as a replica. The server cannot be promoted until the " +
				"rejoin finishes.",
			Remedy: "Wait for the rejoin to finish. If mysqld shuts down after a clone, start it again.",
		},
		check: "candidate replicates directly",
		find: func(s *selection, x *Candidate) *reason.Reason {
			op := s.ActiveRejoin(x.Addr)
			return reason.If(op != nil && !op.IsResting(), "Remora is rejoining %s to the cluster", x.Addr)
		},
	},
	{
		Problem: model.Problem{
			Rule:         model.RuleNoReplica,
			RefusalTitle: "SUBJECT does not replicate from the primary",
			Meaning:      "The server does not replicate from the primary.",
			Remedy:       "Configure the server as a replica of the primary, even if the primary is dead.",
		},
		check: "candidate replicates directly",
		find: func(s *selection, x *Candidate) *reason.Reason {
			switch {
			case !x.Fresh() || s.MayBeTarget(x.Addr):
				return nil
			case !x.IsReplica():
				return reason.Newf("%s does not replicate", x.Addr)
			default:
				return reason.If(!s.Related(x.Addr), "%s replicates from %s, not from primary %s", x.Addr, s.SourceOf(x.Addr), s.PrimaryAddr)
			}
		},
		// A diverged server must not simply be made a replica.
		remedy: func(s *selection, x *Candidate) (text, page string) {
			return phrase.When(s.Primary.Fresh() && !x.Errant.Empty(),
				"run `remora server rejoin %s %s --discard --dry-run` to see whether its errant transactions can be reverted",
				s.Snapshot.Cluster, x.Addr.ShellWord()), ""
		},
	},
	{
		Problem: model.Problem{
			Finding: "NoFailoverSupportStructureWarning", Rule: model.RuleGTID,
			RefusalTitle: "SUBJECT does not use GTID positioning",
			Meaning: "A replica does not use GTID positioning. If other replicas use GTID positioning, Remora does not " +
				"promote this replica.",
			Remedy: "Configure the replica with MASTER_USE_GTID=slave_pos (MariaDB) or SOURCE_AUTO_POSITION=1 (MySQL).",
		},
		page:  "docs/on-call/replication.md#without-gtid",
		check: "GTID",
		find: func(s *selection, x *Candidate) *reason.Reason {
			return reason.If(x.IsReplica() && x.Channel().LacksGTID && !s.MayHaveDisabledGTID(x.Server),
				"%s does not use GTID positioning", x.Addr)
		},
	},
	{
		Problem: model.Problem{
			Rule:         model.RulePosition,
			RefusalTitle: "Without GTIDs, Remora cannot compare SUBJECT with the other replicas",
			Meaning: "The cluster does not use GTID, and the server's binary log position cannot be compared with " +
				"those of the other replicas.",
			Remedy: "Make the server replicate directly from the primary, or enable GTID positioning in the cluster.",
		},
		check: "GTID",
		find: func(s *selection, x *Candidate) *reason.Reason {
			if !x.Fresh() {
				return nil
			}
			return s.DescribeIncomparable(x.Server)
		},
	},
	{
		Problem: model.Problem{
			Finding: "NoLoggingReplicasStructureWarning", Check: "binary_log", Rule: model.RuleLogBin,
			RefusalTitle: "SUBJECT does not log the transactions that it applies",
			Meaning: "A server does not write replicated transactions to its binary log: log_bin or log_replica_updates " +
				"is off.",
			Why: "Remora can promote a replica only if the replica writes all replicated transactions to its binary " +
				"log. If no replica does, no failover is possible.",
			Remedy: "Enable log_bin and log_replica_updates in the server's option file, and restart the server. On " +
				"MariaDB, the second setting is called log_slave_updates.",
		},
		check: "binary log",
		find: func(_ *selection, x *Candidate) *reason.Reason {
			return reason.If(x.Fresh() && !x.LogsReplicated,
				"%s does not log replicated transactions, so other servers would not be able to replicate from it", x.Addr)
		},
	},
	{
		Problem: model.Problem{
			Finding: "MultiSourceReplica", Rule: "channels", IsWaivable: true,
			RefusalTitle: "SUBJECT replicates from several sources",
			Meaning: "The server replicates from several sources. Remora repoints only the channel that belongs to " +
				"this cluster, and promotes the server only in a forced recovery.",
			Remedy: "Before a promotion, remove all replication channels except the one from the primary. If " +
				"replication stops on this server, repair it manually.",
			Effect: "no server receives the transactions of the other sources any more",
		},
		page:  "docs/on-call/replication.md#a-replica-with-several-sources",
		check: "candidate replicates directly", cost: undoesSetting,
		find: func(_ *selection, x *Candidate) *reason.Reason {
			return reason.If(x.MultiSource(),
				"%s replicates from several sources: %s. A promotion would remove all of these replication channels",
				x.Addr, x.ChannelNames())
		},
	},
	{
		Problem: model.Problem{
			Finding: "ReplicationBroken", Rule: model.RuleSQLError,
			RefusalTitle: "An error stopped the SQL thread on SUBJECT",
			Meaning: "An error stopped replication on a replica. Remora restarts replication after temporary errors, " +
				"but not if the data has diverged.",
			Remedy: "Fix the error shown by `SHOW REPLICA STATUS`, then start replication.",
		},
		page:  "docs/on-call/replication.md#replication-that-stopped",
		check: "candidate replicates directly",
		find: func(_ *selection, x *Candidate) *reason.Reason {
			if !x.CannotApply() {
				return nil
			}
			return reason.Newf("%s cannot apply its relay log%s", x.Addr, phrase.Colon(assess.Gist(x.Channel().SQLError)))
		},
	},
	{
		Problem: model.Problem{
			Rule: model.RuleStoppedManually, IsWaivable: true,
			RefusalTitle: "The SQL thread on SUBJECT was stopped manually",
			Meaning: "A person has stopped the SQL thread, or has told it where to stop. The replica may have data that " +
				"the next transaction deletes, so Remora does not start the thread.",
			Remedy: "Start the SQL thread, or choose the server with --to.",
			Effect: "SERVER applies its whole relay log, so its earlier state is gone",
		},
		check: "candidate replicates directly", cost: undoesSetting,
		// The promotion would apply transactions although a person has stopped that.
		find: func(s *selection, x *Candidate) *reason.Reason {
			if !x.Record.Held.Applier || s.Request.Target == x.Addr || s.IsBeingPromoted(x.Addr) {
				return nil
			}
			hasAllOfPrimary := x.WasRead() && s.Primary.WasRead() && x.HasApplied(s.Primary.Executed)
			hasMore := func(o *Candidate) bool { return o.Counted.Compare(x.Counted) == gtid.Ahead }
			if hasAllOfPrimary && x.HasAppliedAll() && !slices.ContainsFunc(s.All, hasMore) {
				return nil
			}
			return reason.Newf("the SQL thread on %s was stopped manually", x.Addr)
		},
	},
}

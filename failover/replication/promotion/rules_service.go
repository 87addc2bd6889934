package promotion

import (
	"fmt"
	"strings"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
)

// serviceRules ask whether the server could be the primary of the others.
var serviceRules = []rule{
	{
		Problem: model.Problem{
			Rule: "data_center", IsWaivable: true,
			RefusalTitle: "SUBJECT is in another data center",
			Meaning:      "The policy does not allow promoting a server in another data center.",
			Remedy:       "Set data_center.cross to `last_resort` or `allow` in the policy.",
		},
		check: "data center", cost: breaksPolicy,
		find: func(s *selection, x *Candidate) *reason.Reason {
			from := s.Policy.Server(s.PrimaryAddr).DataCenter
			return reason.If(Crosses(from, x.rule.DataCenter) && s.Policy.DataCenter.Cross == policy.Forbid,
				"%s is in data center %s, but primary %s is in %s, and the policy forbids promotion across data centers",
				x.Addr, x.rule.DataCenter, s.PrimaryAddr, from)
		},
	},
	{
		Problem: model.Problem{
			Rule: "region", IsWaivable: true,
			RefusalTitle: "SUBJECT is in another region",
			Meaning:      "The policy does not allow promoting a server in another region.",
			Remedy:       "Set data_center.cross_region to `last_resort` or `allow` in the policy.",
		},
		check: "data center", cost: breaksPolicy,
		find: func(s *selection, x *Candidate) *reason.Reason {
			from := s.Policy.Server(s.PrimaryAddr).Region
			return reason.If(Crosses(from, x.rule.Region) && s.Policy.DataCenter.CrossRegion == policy.Forbid,
				"%s is in region %s, but primary %s is in %s, and the policy forbids promotion across regions",
				x.Addr, x.rule.Region, s.PrimaryAddr, from)
		},
	},
	{
		Problem: model.Problem{
			Finding: "MultipleMajorVersionsLoggingReplicasStructureWarning", Check: "versions", Rule: model.RuleVersion,
			IsWaivable:   true,
			RefusalTitle: "SUBJECT runs a newer version than most replicas",
			Meaning: "The servers run different major versions, or the cluster mixes MySQL and MariaDB. Remora does not " +
				"promote a server that is newer than most replicas.",
			Why: "An older server may be unable to replicate from a newer one.",
			Remedy: "Upgrade the replicas that run an older version, and the primary last. Do not mix MySQL and MariaDB " +
				"in one cluster.",
			Effect: "these replicas may stop replicating, and then serve no reads",
		},
		check: "version", cost: harmsService,
		find: func(s *selection, x *Candidate) *reason.Reason {
			below, of := s.countLost(x, func(o *Candidate) bool { return o.Below(x.Server).IsOlder() })
			return reason.If(2*below > of,
				"%s runs version %s, but %d of %d replicas run an older version and would not be able to replicate from this server",
				x.Addr, x.Version, below, of)
		},
	},
	{
		Problem: model.Problem{
			Finding: "StatementAndRowLoggingReplicasStructureWarning", Check: "binlog_format", Rule: "binlog_format", IsWaivable: true,
			RefusalTitle: "Most replicas cannot replicate from SUBJECT because of binlog_format",
			Meaning: "A server does not log full rows, or the servers use different values of binlog_format. A replica " +
				"with STATEMENT cannot replicate from a server with ROW or MIXED.",
			Why: "With statement-based logging, a statement can give a different result on a replica. Remora also needs " +
				"row events to revert the transactions of a diverged server.",
			Remedy: "Set binlog_format = ROW and binlog_row_image = FULL on all servers.",
			Effect: "these replicas may stop replicating, and then serve no reads",
		},
		check: "binary log", cost: harmsService,
		find: func(s *selection, x *Candidate) *reason.Reason {
			refuse, of := s.countLost(x, func(o *Candidate) bool { return o.Below(x.Server).RefusesRows() })
			return reason.If(2*refuse > of,
				"%s uses binlog_format %s, but %d of %d replicas use STATEMENT and would not be able to replicate from this server",
				x.Addr, x.BinlogFormat, refuse, of)
		},
	},
	{
		Problem: model.Problem{
			Rule: model.RuleTooFewReplicas, IsWaivable: true,
			RefusalTitle: "SUBJECT would have too few semi-sync replicas",
			Meaning: "The new primary would have too few semi-sync replicas. Force lowers the wait count, or turns semi-sync " +
				"off if no replica can follow. Remora restores it when the replicas return.",
			Remedy: "Start the missing replicas or the old primary. A cluster needs one replica more than wait_count. " +
				"If it has fewer, add a replica, or set `semi_sync.blocked: degrade` in the policy.",
			Effect: "commits wait only for the replicas that follow SERVER, or for none",
		},
		check: "wait count", cost: harmsService,
		find: func(s *selection, x *Candidate) *reason.Reason {
			if s.Policy.Durability != policy.SemiSync || s.Request.Open || !x.Fresh() || s.MayRunAlone(x.Server) {
				return nil
			}
			replicas, behind := s.acknowledging(x)
			have, want := len(replicas), s.WaitCount(x.Server)
			if why := x.WhyNeverAlone(); why != nil && s.Degrades() {
				behind = append(behind, why.String())
			}
			return reason.If(have < want,
				"as the new primary, %s would have too few semi-sync replicas (%d below it, %d required)%s",
				x.Addr, have, want, phrase.Colon(strings.Join(behind, "; ")))
		},
		// A running replica may be unable to replicate from x.
		remedy: func(s *selection, x *Candidate) (text, page string) {
			for _, o := range s.All {
				if o != x && s.needsOnlyRevert(o.Server) {
					return fmt.Sprintf("start %s, or revert the extra transactions of the old primary with `remora server rejoin "+
						"%s %s --discard`, unless Remora is already doing that", s.PrimaryAddr, s.Snapshot.Cluster, o.Addr.ShellWord()), ""
				}
				if o == x || !canBeMoved(s.Cluster, o) {
					continue
				}
				switch why := o.Below(x.Server).Follows().Reason; {
				case why == assess.Older:
					return fmt.Sprintf("upgrade %s first, or promote another replica", o.Addr), ""
				case why == assess.SameID:
					return fmt.Sprintf("give %s a unique server_id, or promote another replica", o.Addr), ""
				case why == assess.MustApplyFirst && s.couldAcknowledge(o, x):
					return assess.AdviseApplying(o.Server), assess.ApplyFirstPage
				}
			}
			return "", ""
		},
	},
	{
		Problem: model.Problem{
			Check: "semi_sync_plugin", Rule: "semi_sync_plugin", IsWaivable: true,
			RefusalTitle: "SUBJECT does not have the semi-sync plugin",
			Meaning:      "The cluster uses `durability: semi_sync`, but a MySQL server is missing a semi-sync plugin.",
			Why: "Every server needs both semi-sync plugins (source and replica), because any server can become the " +
				"primary or a replica.",
			Remedy: "Install the plugin with the statement that `remora doctor` prints. If you force the promotion " +
				"instead, commits will not wait for any replica.",
			Command: "remora doctor CLUSTER",
			Effect:  "commits wait for no replica, so the next failover can lose them",
		},
		check: "wait count", cost: harmsService,
		find: func(s *selection, x *Candidate) *reason.Reason {
			return reason.If(s.Policy.Durability == policy.SemiSync && x.Fresh() && x.Commits.HasNoPlugin,
				"%s does not have the rpl_semi_sync_source plugin, but the policy requires semi-sync", x.Addr)
		},
	},
	{
		Problem: model.Problem{
			Rule:         model.RuleSilentProxy,
			RefusalTitle: "A silent proxy may not notice the promotion of SUBJECT",
			Meaning: "A sidecar is not reporting. Its ProxySQL sends writes to the old primary while a majority of the " +
				"servers confirms that route, and Remora cannot change enough replicas to prevent such a majority.",
			Remedy: "Start that sidecar (after `remora fleet recover`, first run `remora node reset` there). If you " +
				"cannot, stop its ProxySQL and run `remora node confirm-fenced NODE`.",
		},
		check: "promotion rule",
		// This rule does not apply to semi-sync, where the durability fence usually makes a
		// silent proxy harmless. Otherwise the plan waits.
		find: func(s *selection, x *Candidate) *reason.Reason {
			if s.Request.Kind != model.KindFailover || s.Policy.Durability == policy.SemiSync || !x.Fresh() {
				return nil
			}
			return s.DescribeConfirmers(func(o *assess.Server) bool {
				return o == x.Server || (o.Fresh() && o.MayBeMoved()) || !s.LeftSince(o).IsZero()
			})
		},
	},
}

// Crosses reports whether two data centers or regions are known and differ.
func Crosses(from, to string) bool { return from != "" && to != "" && from != to }

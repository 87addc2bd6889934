package promotion

import (
	"fmt"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
)

const errantEffect = "its errant transactions can change or delete acknowledged rows on all servers"

// dataRules ask whether the server has the data of the primary.
var dataRules = []rule{
	{
		Problem: model.Problem{
			Finding: "ErrantGTIDStructureWarning", Rule: model.RuleErrant, IsWaivable: true,
			RefusalTitle: "SUBJECT has errant transactions",
			Meaning: "A replica has transactions that the primary does not have. By default, Remora saves them as SQL " +
				"statements. If the policy sets `errant: refuse`, the replica is promoted only by `remora failover " +
				"--to` or `remora switchover --force --to`.",
			Remedy: "Review the errant transactions first. If Remora has saved them, `remora rescued list` shows them. " +
				"Then run `remora server rejoin CLUSTER SERVER --discard --dry-run` to see whether they can be reverted. If " +
				"they cannot, use --clone to replace all data.",
			Command: "remora server rejoin CLUSTER SERVER --discard --dry-run",
			Effect:  errantEffect,
		},
		page:  "docs/on-call/after-failover.md#a-diverged-server",
		check: "no errant transactions", cost: losesRows,
		find: func(s *selection, x *Candidate) *reason.Reason {
			return reason.If(!s.Policy.ToleratesErrant() && !x.Errant.Empty(), "%s has %s that primary %s did not write: %s",
				x.Addr, phrase.Count(x.Errant.Count(), "transaction"), s.PrimaryAddr, assess.ClipSet(x.Errant))
		},
		// A forced request must name the server.
		remedy: func(s *selection, x *Candidate) (text, page string) {
			if !s.Request.Force || s.isNamed(x) {
				return "", ""
			}
			return fmt.Sprintf("choose another server, or name this one with `--to SERVER`. In that case, %s", errantEffect), ""
		},
	},
	{
		Problem: model.Problem{
			Finding: "RejoinFailed", Rule: model.RuleClone,
			RefusalTitle: "The clone to SUBJECT has not finished",
			Meaning:      "A rejoin has failed, or a clone to the server has not finished, so that its data is incomplete.",
			Remedy: "Fix the cause of the error. Then repeat the rejoin. After an unfinished clone, run `remora server " +
				"rejoin CLUSTER SERVER --clone`.",
			Command: "remora server rejoin CLUSTER SERVER --clone",
		},
		check: "complete data",
		find: func(_ *selection, x *Candidate) *reason.Reason {
			return x.Integrity.Why(assess.Cloning, assess.Unproved)
		},
	},
	{
		Problem: model.Problem{
			Finding: "ReplicaIncomplete", Rule: "incomplete", IsWaivable: true,
			RefusalTitle: "SUBJECT may be missing rows",
			Meaning: "The server may be missing rows that the primary has, even though the server's GTID set looks " +
				"complete. Remora does not route reads to the server and does not promote it.",
			Remedy:  "Run `remora server rejoin CLUSTER SERVER --clone` to replace its data.",
			Command: "remora server rejoin CLUSTER SERVER --clone",
			Effect:  "clients do not find the rows that SERVER lacks, and replicas that have them can stop with an error",
		},
		page:  "docs/on-call/replication.md#missing-rows",
		check: "complete data", cost: losesRows,
		find: func(_ *selection, x *Candidate) *reason.Reason {
			return x.Integrity.Why(assess.Incomplete)
		},
	},
	{
		Problem: model.Problem{
			Finding: "DataInDoubt", Check: "doubted", Rule: model.RuleDoubted, IsWaivable: true,
			RefusalTitle: "The data on SUBJECT may differ from those of the primary",
			Meaning: "The server lacks tables or columns, has continued after a data error, or somebody has removed its source or changed " +
				"its position. So it may lack rows although its GTID set is complete. A failover promotes it last, and a " +
				"switchover to it is refused.",
			Why: "After its promotion, clients would not find rows that they have written.",
			Remedy: "Clone the server, or compare its rows and run `remora server confirm-data CLUSTER SERVER`. Copy missing " +
				"tables, or add them to optional_tables in the policy.",
			Effect: "clients do not find the rows or tables that SERVER lacks",
		},
		page:  "docs/on-call/replication.md#a-doubted-server",
		check: "complete data", cost: mayLoseDatabase,
		// This rule refuses only a switchover. In a failover, a doubt lowers the rank.
		find: func(s *selection, x *Candidate) *reason.Reason {
			if !s.beginsSwitchover() {
				return nil
			}
			return x.Doubt
		},
	},
	{
		Problem: model.Problem{
			Rule: "other_results", IsWaivable: true,
			RefusalTitle: "Clients would get other results from SUBJECT",
			Meaning: "A variable such as sql_mode or time_zone, a column or a unique key differs from the primary. A failover " +
				"promotes the server last, and a switchover to it is refused.",
			Remedy: "Run `remora doctor`, and make the servers equal. If the change is intended, accept it in `exceptions`, " +
				"or use --force.",
			Effect: "statements on SERVER can fail, or store and return other values",
		},
		page:  "docs/reference/readiness.md#equal-servers",
		check: "complete data", cost: harmsService,
		find: func(s *selection, x *Candidate) *reason.Reason {
			if !s.beginsSwitchover() {
				return nil
			}
			return x.otherResults
		},
	},
	{
		Problem: model.Problem{
			Rule: model.RuleKeptCondition, IsWaivable: true,
			RefusalTitle: "SUBJECT would become the primary with an unsafe setting",
			Meaning: "The server does not sync each commit, and Remora may not change that. Or somebody has changed a " +
				"variable that Remora needs in ProxySQL. A switchover is refused, and a failover records it.",
			Remedy: "Run `remora doctor`, and follow its advice.",
			Effect: "writes on SERVER can be lost or repeated in a later failure",
		},
		check: "complete data", cost: harmsService,
		find: func(s *selection, x *Candidate) *reason.Reason {
			if !s.beginsSwitchover() {
				return nil
			}
			return s.WhyNotKept(x.Server)
		},
	},
	{
		Problem: model.Problem{
			Rule:         model.RuleForgotten,
			RefusalTitle: "SUBJECT has lost part of its GTID history",
			Meaning: "Some transactions that the server applied are missing from its GTID set. The server's data " +
				"may have been deleted.",
			Remedy:  "Run `remora server rejoin CLUSTER SERVER --clone`.",
			Command: "remora server rejoin CLUSTER SERVER --clone",
		},
		check: "complete data",
		find: func(_ *selection, x *Candidate) *reason.Reason {
			return x.Integrity.Why(assess.Forgotten)
		},
	},
	{
		Problem: model.Problem{
			Finding: "DuplicateServerID", Check: "server_id", Rule: model.RuleServerID,
			RefusalTitle: "SUBJECT has the same server_id as another server",
			Meaning: "Two servers have the same server_id or server_uuid. Replication between them either stops or " +
				"silently skips transactions.",
			Why: "A replica silently skips transactions that carry its own server_id.",
			Remedy: "Give the server a unique server_id, both at runtime and in its option file. If its server_uuid is " +
				"duplicated, stop it, delete auto.cnf, and start it again.",
		},
		check: "complete data",
		find:  func(_ *selection, x *Candidate) *reason.Reason { return x.Integrity.Why(assess.SameID) },
	},
	{
		Problem: model.Problem{
			Rule: "empty", IsWaivable: true,
			RefusalTitle: "SUBJECT has received no transactions from the primary",
			Meaning:      "The server has not received any transactions from the primary.",
			Remedy:       "Wait until the server has caught up, or replace its data by rejoining it with --clone.",
			Effect:       "clients do not find the rows that SERVER lacks, and replicas that have them can stop with an error",
		},
		check: "complete data", cost: losesRows,
		find: func(s *selection, x *Candidate) *reason.Reason {
			executed := s.Primary.WasRead() && !s.Primary.Executed.Empty()
			return reason.If(executed && x.Fresh() && x.Progress().Empty(), "%s has not received any transactions from primary %s",
				x.Addr, s.PrimaryAddr)
		},
	},
	{
		Problem: model.Problem{
			Finding: "SourceHasPurged", Rule: model.RulePurged,
			RefusalTitle: "SUBJECT needs binary logs that were purged",
			Meaning: "A replica needs transactions that are not in the binary logs of the primary. The primary has " +
				"purged them, or has never logged them.",
			Remedy:  "Run `remora server rejoin CLUSTER SERVER --clone`.",
			Command: "remora server rejoin CLUSTER SERVER --clone",
		},
		page:  "docs/on-call/after-failover.md#clone-a-server",
		check: "complete data",
		find: func(s *selection, x *Candidate) *reason.Reason {
			if !s.beginsSwitchover() || !s.Primary.Fresh() || !x.Fresh() {
				return nil
			}
			gap := x.Below(s.Primary).Unavailable()
			return reason.If(!gap.Empty(), "%s cannot catch up because it is missing %s that primary %s has purged: %s",
				x.Addr, phrase.Count(gap.Count(), "transaction"), s.PrimaryAddr, assess.ClipSet(gap))
		},
	},
}

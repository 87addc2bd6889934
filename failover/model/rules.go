package model

import (
	"fmt"

	"github.com/remora-ha/remora/failover/model/topology"
)

// The rules of a [Refusal] that other decisions depend on. catalogue.Rules explains all rules.
const (
	RuleAcknowledgements = "acknowledgements"
	RuleAlive            = "alive"
	RuleAntiFlap         = "anti_flap"
	RuleBinlogFilters    = "binlog_filters"
	RuleBusy             = "busy"
	RuleClone            = "clone"
	RuleCloneCommand     = "clone_command"
	RuleContained        = "contained"
	RuleDivergent        = "divergent"
	RuleDoctor           = "doctor"
	RuleKeptCondition    = "kept_condition"
	RuleDoubted          = "doubted"
	RuleDowntime         = "downtime"
	RuleDurability       = "durability"
	RuleErrant           = "errant"
	RuleFilters          = "filters"
	RuleFlavor           = "flavor"
	RuleForgotten        = "forgotten"
	RuleGTID             = "gtid"
	RuleHook             = "hook"
	RuleIndirect         = "indirect"
	RuleLag              = "lag"
	RuleLastCopy         = "last_copy"
	RuleLogBin           = "log_bin"
	RuleManual           = "manual"
	RuleMember           = "member"
	RuleNoCandidate      = "no_candidate"
	RuleNoReplica        = "no_replica"
	RuleObserved         = "observed"
	RuleOlder            = "older"
	RulePaused           = "paused"
	RulePosition         = "position"
	RulePrimaryDowntime  = "primary_downtime"
	RuleProxies          = "proxies"
	RulePurged           = "purged"
	RulePreflight        = "preflight"
	RuleRequest          = "request"
	RuleSemiSyncPlugin   = "semi_sync_plugin"
	RuleServerID         = "server_id"
	RuleSilentProxy      = "silent_proxy"
	RuleSources          = "sources"
	RuleSQLError         = "sql_error"
	RuleStale            = "stale"
	RuleStopped          = "stopped"
	RuleStoppedManually  = "stopped_manually"
	RuleTarget           = "target"
	RuleTooFewReplicas   = "too_few_replicas"
	RuleVersion          = "version"
	RuleWrites           = "writes"
)

// RefuseGroupMember returns the refusal to manage, change or promote a member of a group.
func RefuseGroupMember(a topology.Addr, kind topology.GroupKind) *Refusal {
	return &Refusal{
		Rule: RuleMember, Subject: a,
		Message: fmt.Sprintf("%s is a member of a %s cluster, so Remora neither changes nor promotes it", a, kind.Name()),
		Remedy:  fmt.Sprintf("use ProxySQL's table %s for that cluster instead of Remora", kind.Table()),
	}
}

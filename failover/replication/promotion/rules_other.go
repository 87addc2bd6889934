package promotion

import (
	"github.com/remora-ha/remora/failover/model"
)

// otherRules are the reasons for refusals that do not depend on the candidate.
var otherRules = []Rule{
	{
		Name: "adopt", Title: "Remora cannot tell which server is the primary",
	},
	{
		Name: "alive", Overridable: true, Title: "The primary is still running",
		Command: "remora switchover CLUSTER",
	},
	{
		Name: model.RuleAntiFlap, Overridable: true, Title: "The last failover was too recent",
		Command: "remora recovery ack CLUSTER",
	},
	{
		Name: model.RuleCloneCommand, Title: "The policy has no clone command",
	},
	{
		Name: model.RuleContained, Title: "SUBJECT does not need a clone",
		Command: "remora server rejoin CLUSTER SERVER",
	},
	{
		Name: model.RuleDivergent, Overridable: true, Title: "The servers have diverged",
	},
	{
		Name: model.RuleHook, Overridable: true, Title: "A hook stopped the recovery",
		Command: "remora failover CLUSTER",
	},
	{
		Name: "known_loss", Overridable: true, Title: "A failover now would lose transactions",
	},
	{
		Name: "left_behind", Title: "A proxy may still send writes to SUBJECT",
	},
	{
		Name: model.RuleManual, Overridable: true, Title: "Automatic failover is turned off",
		Command: "remora failover CLUSTER",
	},
	{
		Name: model.RuleNoCandidate, Title: "No server can be promoted",
	},
	{
		Name: model.RuleOlder, Title: "SUBJECT runs an older version than the primary",
	},
	{
		Name: model.RuleObserved, Title: "The cluster is in observe mode",
	},
	{
		Name: "site", Title: "The state of a site does not allow this",
	},
	{
		Name: "open_intent", Title: "A recovery is already running",
	},
	{
		Name: "cannot_cancel", Title: "There is no recovery that can be cancelled",
	},
	{
		Name: "unconfirmed", Title: "The situation has changed since the confirmation",
	},
	{
		Name: model.RulePaused, Overridable: true, Title: "Automatic failover is paused",
	},
	{
		Name: model.RulePrimaryDowntime, Overridable: true, Title: "SUBJECT is in downtime",
		Command: "remora server undrain --downtime-only CLUSTER SERVER",
	},
	{
		Name: "primary", Overridable: true, Title: "The primary is not ready for this operation",
	},
	{
		Name: model.RuleProxies, Overridable: true, Title: "A proxy cannot pause writes",
	},
	{
		Name: "repeated", Title: "This request was already executed",
	},
	{
		Name: "replaced", Title: "The server at SUBJECT has been replaced",
	},
	{
		Name: "replicas", Title: "Other servers replicate from SUBJECT",
	},
	{
		Name: "reported_only", Title: "This finding does not trigger a failover",
		Command: "remora failover CLUSTER",
	},
	{
		Name: "cycle", Title: "The replica would replicate from itself",
	},
	{
		Name: "cannot_follow", Title: "SUBJECT cannot replicate from the requested source",
	},
	{
		Name: model.RuleDurability, Overridable: true, Title: "Semi-sync durability cannot be guaranteed",
	},
	{
		Name: model.RuleAcknowledgements, Title: "Commits depend on semi-sync acknowledgements from SUBJECT",
	},
	{
		Name: model.RuleRequest, Title: "The request is not valid",
	},
	{
		Name: "route", Title: "The primary is not known yet",
	},
	{
		Name: "sources", Overridable: true, Title: "The primary replicates from an external source",
	},
	{
		Name: model.RuleTarget, Title: "SUBJECT cannot be the target",
		Command: "remora topology CLUSTER",
	},
	{
		Name: model.RuleUnread, Title: "The Raft leader has not checked all servers yet",
	},
	{
		Name: "writable", Title: "SUBJECT is writable",
	},
	{
		Name: model.RulePreflight, Title: "A step of a failover would fail",
	},
	{
		Name: model.RuleDoctor, Overridable: true, Title: "The doctor reports an error",
	},
	{
		Name: model.RuleLastCopy, Title: "SUBJECT may have the only copy of some rows",
	},
	{
		Name: "privileged_session", Overridable: true, Title: "A client of the primary can bypass read_only",
	},
	{
		Name: "command", Title: "A command of the operation cannot run",
	},
	{
		Name: "donor", Title: "The chosen donor cannot provide the data",
	},
	{
		Name: "drained", Title: "SUBJECT is out of service",
	},
	{
		Name: "ended", Title: "The operation has ended",
	},
	{
		Name: "not_restarted", Title: "SUBJECT has not restarted",
	},
	{
		Name: "privileges", Title: "A privilege is missing on SUBJECT",
	},
	{
		Name: "proxy", Title: "A proxy is not ready for the change",
	},
	{
		Name: "readers", Title: "Reads would have no server",
	},
	{
		Name: "report_host", Title: "SUBJECT has no report_host",
	},
	{
		Name: "retention", Title: "The binary logs expire too soon",
	},
	{
		Name: "settings", Title: "A setting of SUBJECT prevents the copy",
	},
	{
		Name: "timeout", Title: "The operation has waited too long",
	},
	{
		Name: "upgrade", Overridable: true, Title: "SUBJECT is not ready for the upgrade",
	},
	{
		Name: "mode", Title: "The cluster is already in that mode",
	},
	{
		Name: "policy", Title: "The policy no longer asks for a copy",
	},
}

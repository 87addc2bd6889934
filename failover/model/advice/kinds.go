package advice

import (
	"slices"

	"github.com/remora-ha/remora/internal/xslices"
)

// Kind identifies an action. docs/reference/messages.md#actions lists all kinds.
type Kind string

// Remora's own commands. The leader advises them only if it would accept them now.
const (
	Failover        Kind = "failover"
	CancelRecovery  Kind = "cancel_recovery"
	Switchover      Kind = "switchover"
	ForceSwitchover Kind = "force_switchover"
	SetWritable     Kind = "set_writable"
	ForceWritable   Kind = "force_writable"
	StartReplica    Kind = "start_replica"
	AttachReplica   Kind = "attach_replica"
	ConfirmData     Kind = "confirm_data"
	Rejoin          Kind = "rejoin"
	Revert          Kind = "discard"
	Clone           Kind = "clone"
	ForceClone      Kind = "force_clone"
	Resume          Kind = "resume"
	EndDowntime     Kind = "end_downtime"
	Acknowledge     Kind = "acknowledge"
	ConfirmFenced   Kind = "confirm_fenced"
	OpenProxy       Kind = "open_proxy"
	RecoverFleet    Kind = "recover_fleet"
	ReviewLoss      Kind = "review_loss"
	ReviewSaved     Kind = "review_saved"
	ReviewOperation Kind = "review_operation"
	RunDoctor       Kind = "run_doctor"
	ApplyFixes      Kind = "apply_fixes"
	AddAppliers     Kind = "add_appliers"
	Manage          Kind = "manage"
)

// Actions on database servers. A scenario on real servers follows each manual step; see
// TestEachManualStepIsProved in test/explore.
const (
	StartServer      Kind = "start_server"
	KillSession      Kind = "kill_session"
	KillStatement    Kind = "kill_statement"
	SetReadOnly      Kind = "set_read_only"
	StartReplication Kind = "start_replication"
	Reconnect        Kind = "reconnect"
	EnableSemiSync   Kind = "enable_semi_sync"
	RemoveSource     Kind = "remove_source"
	ChangeServerID   Kind = "change_server_id"
	RelaxStrictMode  Kind = "relax_strict_mode"
	RestoreGTIDs     Kind = "restore_gtids"
	ReleaseForClone  Kind = "release_for_clone"
	EnableBinlog     Kind = "enable_binlog"
	RepairAccount    Kind = "repair_account"
	OpenByHand       Kind = "open_by_hand"
	AttachByHand     Kind = "attach_by_hand"
	TakeOverSite     Kind = "take_over_site"
	RejoinSite       Kind = "rejoin_site"
	RebuildSite      Kind = "rebuild_site"
	ForceRebuildSite Kind = "force_rebuild_site"
	PromoteByHand    Kind = "promote_by_hand"
	ChoosePrimary    Kind = "choose_primary"
	ExcludeServer    Kind = "exclude_server"
)

// Actions on nodes.
const (
	StartSidecar   Kind = "start_sidecar"
	CheckSidecar   Kind = "check_sidecar"
	StartProxy     Kind = "start_proxy"
	RestartProxy   Kind = "restart_proxy"
	RemoveConflict Kind = "remove_conflict"
)

// Actions that change nothing.
const (
	Wait         Kind = "wait"
	UseOtherTool Kind = "use_other_tool"
	Read         Kind = "read"
)

// Info is a row of the table of actions. In Text and Command, CLUSTER, SERVER and NODE stand for
// names, and DETAIL for what is specific to the reason.
type Info struct {
	Kind                Kind
	Cost                Cost // empty: Harmless
	Text, Command, Page string
	// PodCommand replaces a Command with ssh for a node in a pod, and PodPage replaces Page.
	PodCommand, PodPage string
	// Meaning describes a kind whose Text is only a placeholder.
	Meaning string
	// Forces is the kind that does the same without force.
	Forces Kind
	// IsForMany is true if one action can have several subjects.
	IsForMany bool
}

const (
	emergency     = "docs/on-call/emergency.md"
	afterFailover = "docs/on-call/after-failover.md"
)

var kinds = []Info{
	{Kind: Wait, Text: "Wait. DETAIL"},
	{Kind: Failover, Cost: CanLoseData, Text: "Fail over to SERVER. DETAIL",
		Command: "remora failover CLUSTER --to SERVER"},
	{Kind: CancelRecovery, Command: "remora recovery cancel CLUSTER", Page: "docs/on-call/symptoms.md#a-failover-takes-long",
		Text: "If you trust SERVER again, cancel the failover. Writes return there, and automatic failover is paused."},
	{Kind: Switchover, Text: "Switch over to SERVER. DETAIL", Command: "remora switchover CLUSTER --to SERVER"},
	{Kind: ForceSwitchover, Cost: CanLoseData, Forces: Switchover, Text: "Force a switchover to SERVER. DETAIL",
		Command: "remora switchover CLUSTER --to SERVER --force"},
	{Kind: TakeOverSite, Cost: CanLoseData, Page: "docs/optional/standby.md#take-over",
		Text: "If the other site is lost, make this one active.", Command: "remora site takeover CLUSTER"},
	{Kind: RejoinSite, Cost: ReplacesData, Page: "docs/optional/standby.md#a-diverged-standby", Command: "remora site rejoin CLUSTER",
		Text: "Review the transactions with `remora rescued list`. If the upstream is the right one, revert them on " +
			"all servers of this site."},
	{Kind: RebuildSite, Cost: ReplacesData, Page: "docs/optional/standby.md#rebuild-a-standby", Command: "remora site rebuild CLUSTER",
		Text: "Replace the data of all servers of this site with a copy of the upstream. DETAIL"},
	{Kind: ForceRebuildSite, Cost: CanLoseData, Forces: RebuildSite, Command: "remora site rebuild CLUSTER --allow-data-loss",
		Text: "Back up this site. Then replace its data with a copy of the upstream. DETAIL"},
	{Kind: SetWritable, Text: "Make SERVER writable, unless somebody has made it read-only on purpose.",
		Command: "remora cluster set-writable CLUSTER"},
	{Kind: ForceWritable, Cost: CanLoseData, Forces: SetWritable, Page: afterFailover + "#accept-a-loss",
		Text:    "Make SERVER writable without the transactions that only other servers have. DETAIL",
		Command: "remora cluster set-writable CLUSTER --allow-data-loss"},
	{Kind: StartReplica, IsForMany: true, Text: "Start replication on SERVER, unless it was stopped on purpose.",
		Command: "remora replica start SERVER"},
	{Kind: AttachReplica, IsForMany: true, Text: "When nobody works on SERVER any more, let it replicate again.",
		Command: "remora replica attach SERVER"},
	{Kind: ConfirmData, Cost: CanLoseData, Page: "docs/on-call/replication.md#a-doubted-server",
		Text: "Compare the rows of SERVER with those of another server. If they differ, copy the rows or rebuild the " +
			"server. If nothing is missing, confirm that.",
		Command: "remora server confirm-data CLUSTER SERVER"},
	{Kind: Rejoin, Text: "Make SERVER a replica again. It keeps its data.", Command: "remora server rejoin CLUSTER SERVER"},
	{Kind: Revert, Cost: ReplacesData, Page: afterFailover + "#a-diverged-server",
		Text:    "Revert the extra transactions on SERVER. Remora saves them first.",
		Command: "remora server rejoin CLUSTER SERVER --discard"},
	{Kind: Clone, Cost: ReplacesData, Text: "Replace all data on SERVER with a copy.",
		Command: "remora server rejoin CLUSTER SERVER --clone"},
	{Kind: ForceClone, Cost: CanLoseData, Forces: Clone,
		Text:    "Back up SERVER, because it may have the only copy of some rows. Then replace its data with a copy.",
		Command: "remora server rejoin CLUSTER SERVER --clone --allow-data-loss"},
	{Kind: Resume, Text: "End the pause, so that Remora can act.", Command: "remora resume CLUSTER"},
	{Kind: EndDowntime, IsForMany: true, Text: "End the downtime of SERVER, so that Remora can act.",
		Command: "remora server undrain --downtime-only CLUSTER SERVER"},
	{Kind: Acknowledge, Text: "Review the last failover, and acknowledge it. That allows the next one.",
		Command: "remora recovery ack CLUSTER"},
	{Kind: ConfirmFenced, Cost: Interrupts, IsForMany: true, Text: "Stop ProxySQL on NODE, and then confirm that.",
		Command: "remora node confirm-fenced NODE"},
	{Kind: OpenProxy, Cost: CanLoseData, Page: emergency, Command: "remora proxy open CLUSTER --primary SERVER",
		Text: "Make sure that SERVER is the primary, and send the writes of this proxy there."},
	{Kind: RecoverFleet, Cost: Interrupts, Page: emergency, Command: "ssh NODE remora fleet recover",
		PodPage: "docs/start/kubernetes.md#recover-a-fleet",
		Text:    "Stop all sidecars, and ProxySQL on each host that you cannot reach. Then recover the fleet on NODE."},
	{Kind: ReviewLoss, Text: "See what the record says about the loss. Then acknowledge it with `remora recovery ack`.",
		Page: afterFailover},
	{Kind: ReviewSaved, Page: afterFailover + "#a-diverged-server",
		Text: "Check which of the saved transactions of SERVER the primary needs. DETAIL"},
	{Kind: ReviewOperation, Text: "See where the operation has stopped. Then resume or cancel it.",
		Page: "docs/operate/rolling-restart.md#if-it-stops"},
	{Kind: RunDoctor, IsForMany: true, Text: "Let the doctor name the setting and its correction.",
		Command: "remora doctor CLUSTER"},
	{Kind: ApplyFixes, IsForMany: true, Text: "Let the doctor correct the setting.", Command: "remora doctor --fix"},
	{Kind: AddAppliers, IsForMany: true, Text: "Let the doctor add applier threads, on one replica at a time.",
		Command: "remora doctor CLUSTER --fix"},
	{Kind: Manage, Text: "To let Remora manage the cluster, stop the other tool while the cluster is healthy.",
		Command: "remora cluster manage CLUSTER --dry-run"},

	{Kind: StartServer, IsForMany: true, Text: "Start or restart SERVER, or repair the network. DETAIL"},
	{Kind: KillSession, Cost: Interrupts, Text: "End the session on SERVER that holds the lock. DETAIL"},
	{Kind: KillStatement, Cost: Interrupts,
		Text: "Interrupt the statement on SERVER behind which the writes wait. It has changed nothing yet."},
	{Kind: SetReadOnly, IsForMany: true, Text: "Make SERVER read-only. DETAIL"},
	{Kind: StartReplication, IsForMany: true, Text: "Start replication on SERVER, unless it was stopped on purpose."},
	{Kind: Reconnect, Text: "Restart the IO thread on SERVER, because its connection may be dead."},
	{Kind: EnableSemiSync, Text: "Let SERVER acknowledge commits. Repeat that after each of its restarts."},
	{Kind: RemoveSource, Cost: Interrupts, Text: "Remove the replication source of SERVER. DETAIL"},
	{Kind: ChangeServerID, Text: "DETAIL Change the server_id of SERVER now, and then in its option file."},
	{Kind: RelaxStrictMode, Text: "Disable gtid_strict_mode on SERVER until the failover has ended, so that its " +
		"relay log can be applied. DETAIL"},
	{Kind: RestoreGTIDs, Cost: CanLoseData, Text: "Verify that SERVER still has all its rows; Remora has only " +
		"checked its databases. Then restore its GTID history, so that it can be promoted."},
	{Kind: ReleaseForClone, Cost: CanLoseData, Text: "DETAIL Pause the cluster, and disable semi-sync on SERVER. " +
		"Then clone the replica, and resume the cluster."},
	{Kind: EnableBinlog, Text: "Enable log_bin and log_replica_updates on SERVER, and restart that server."},
	{Kind: RepairAccount, Text: "DETAIL Create or unlock the account on SERVER. If its authentication plugin is " +
		"missing, choose another one with `ALTER USER ... IDENTIFIED WITH`."},
	{Kind: OpenByHand, Text: "DETAIL", Meaning: "Make the server writable that was the primary of a new cluster."},
	{Kind: AttachByHand, Text: "DETAIL", Meaning: "Make a server of a new cluster a replica of the source."},
	{Kind: PromoteByHand, Cost: CanLoseData, Text: "DETAIL", Meaning: "Replace the server with a replica by hand."},
	{Kind: ChoosePrimary, Text: "DETAIL", Meaning: "Find out which of the servers was the primary last."},
	{Kind: ExcludeServer, Text: "DETAIL", Meaning: "Exclude the server with a rule in the policy."},

	{Kind: StartSidecar, IsForMany: true, Text: "Start the sidecar on NODE. DETAIL",
		Command: "ssh NODE systemctl start remora", PodCommand: "kubectl describe pod POD -n NAMESPACE"},
	{Kind: CheckSidecar, IsForMany: true, Text: "Check the sidecar on NODE, and the network to it. DETAIL",
		Command: "ssh NODE systemctl status remora", PodCommand: "kubectl describe pod POD -n NAMESPACE"},
	{Kind: StartProxy, IsForMany: true, Text: "Start ProxySQL on NODE. DETAIL",
		Command: "ssh NODE systemctl start proxysql", PodCommand: "kubectl describe pod POD -n NAMESPACE"},
	{Kind: RestartProxy, Cost: Interrupts, IsForMany: true, Text: "Restart ProxySQL on NODE. DETAIL",
		Command: "ssh NODE systemctl restart proxysql",
		// An agent can name any pod. With the label, it cannot make an operator delete a database.
		PodCommand: "kubectl delete pod -n NAMESPACE -l remora-agent --field-selector metadata.name=POD"},
	{Kind: RemoveConflict, IsForMany: true, Text: "Remove the conflicting setting from ProxySQL on NODE.",
		Page: "docs/reference/proxysql.md#conflicts"},

	{Kind: UseOtherTool, Text: "Use the tool that manages this cluster. Remora only observes it."},
	{Kind: Read, IsForMany: true, Text: "DETAIL",
		Meaning: "Read a page that lists possible causes and remedies. Remora knows no step that is proved to help."},
}

// Kinds returns the table of all actions.
func Kinds() []Info { return slices.Clone(kinds) }

// Info returns the row of a kind; the zero value for an unknown one.
func (k Kind) Info() Info {
	x, _ := xslices.Find(kinds, func(x Info) bool { return x.Kind == k })
	return x
}

package say

// The sentences of package plan.
var (
	StepKeepsFailing = New("; the step \"{step}\" has been failing for {time}: {error}")

	MustStopAcknowledging   = New("{server} must stop acknowledging writes from {from}")
	ProxiesMustStopFirst    = New("ProxySQL on {missing} must first stop sending writes to {from}")
	CouldStillCommit        = New("{words}. The old primary could still commit, because {why}")
	MustNotAcknowledgeLater = New("{server} stays stopped, and must not acknowledge writes from {from} when somebody " +
		"starts it")
	WouldAcknowledgeAfterRestart = New("ProxySQL on {open} may still send writes to {from}, and {stopped} would acknowledge " +
		"them after a restart")
	PromotionRepeated      = New("{why}, so the promotion is repeated")
	ReceivedMoreThanTarget = New("{server} has received more from {from} than {target}")
	MayHaveReturned        = New("{servers} cannot be reached, and may have returned to {from} before all proxies were " +
		"fenced")

	EqualTargetIsReady     = New("{to} cannot be promoted right now, and {target} has received all the same transactions")
	OldPrimaryIsOnlyChoice = New("the old primary {from} is responding again, and neither {to} nor any other replica " +
		"can be promoted")
	PromotionUnknown          = New("{to} is unavailable ({reach}), so Remora cannot tell whether it was already promoted")
	TargetUnfit               = New("{to} can no longer be promoted, but {target} can")
	TargetLags                = New("{to} lags, {target} does not")
	ReceivedMore              = New("{target} received more than {to}")
	MustAcknowledgeNewPrimary = New("{target} must stop acknowledging writes from {from}, and start acknowledging writes " +
		"from {target2}")

	DonorMustApply     = New("{donor} must apply its relay log before it can send the missing transactions to {target}")
	MustFetchFromDonor = New("{target} must fetch the transactions that only {donor} has")
	MustApplyRelayLog  = New("{server} must apply its relay log")
	MustApplyAll       = New("{to} must apply all transactions from {from}")

	ProxiesMustStop = New("{from} has failed, so all proxies must stop sending it writes")
	TakesOver       = New("{target} takes over from {from}")
	NoProxyToFence  = New(". There is no proxy to block client access to {from}. The old primary could still " +
		"commit writes, because {why_may_commit}")
	SafeWithoutProxy = New(". ProxySQL on {missing} has not confirmed that it stopped sending writes. The " +
		"promotion is still safe, because {from} has too few semi-sync replicas left to commit transactions")
	ProxiesCanOpen       = New("all proxies can now send writes to {target}{unfenced}")
	NextFailoverChooses  = New("{cut_short}; the next failover will choose another primary")
	MayBeDead            = New("{to} is unavailable ({reach}) and may be dead")
	DiedDuringRecovery   = New("{to} died before the {kind} finished")
	MustFollowNewPrimary = New("{server} must replicate from the new primary")
	StillWritable        = New("{from} is up and still writable")

	MustApplyForPosition = New("{target} must apply its relay log, so that Remora can record the binary log position " +
		"at which the other replicas will start")
	MustCatchUpForPosition = New("{target} must apply all transactions from {source}, so that Remora can record the " +
		"binary log position at which the other replicas will start")
	TooFewFollowers = New("{target} would have too few replicas to acknowledge its writes; the policy requires " +
		"{wait_count}")
	AnswersAgain      = New("{why}; {from} answers again")
	FollowsAtPosition = New("{server} can replicate from {target} after reaching position {source} in the binary " +
		"log of {from}")

	NeedsBothReadings  = New("Remora needs the current status of both {from} and {to}")
	LagUnknown         = New("the lag of {to} is unknown")
	CatchUpTooLong     = New("{to} needs about {time} to catch up, which exceeds switchover.max_lag ({max_lag})")
	WritableTarget     = New("{to} is writable, but it is not the primary")
	TooFewLeft         = New("{from} has too few semi-sync replicas left")
	EnoughFollowers    = New("enough replicas now replicate from {to}, so writes to {from} can be paused")
	RegroupingTimedOut = New("Remora could not repoint {servers} to {to} in time. It is pausing writes to {from} " +
		"anyway, and will retry the repointing during the promotion")
	WillAcknowledge      = New("{server} will be a semi-sync replica of {to}")
	NotReceivingYet      = New("{server} is not receiving events from {to} yet")
	ChangedSinceSelected = New("the replication status of {server} changed after Remora selected it for repointing")
	WillFollowTarget     = New("{server} will replicate from {to} and stop acknowledging writes from {from}")
	MustLevelFirst       = New("before {server} can be repointed, the transactions that it has received must be " +
		"applied on both {server} and {to}")

	ReturnedComplete        = New("{from} returned with all transactions before {to} could be promoted")
	TooFewConnected         = New("too few semi-sync replicas are connected to {from}")
	ClosedForComparison     = New("{from} must not accept writes while Remora compares it with its replicas")
	BlockedUntilReturn      = New("writes stay blocked until {from} returns, or until you continue the failover")
	BlockedUntilTargetKnown = New("writes stay blocked until Remora can read {to}, or knows that it is down")
	SoWritesStayBlocked     = New("{message}, so writes stay blocked")
	ReversedButReadOnly     = New("{why_reversed}. {from} stays read-only, because {obstacle}")
	RollsBack               = New("Remora rolls back to {from}")
	BlockedUntilReadOnly    = New("writes stay blocked while Remora cannot set {from} read-only: {failure_of}")
	StaysReadOnly           = New("{from} stays read-only, because {message}")
	ReturnsAfterTestWrite   = New("writes return to {from} if it commits a test write")

	FollowsAgain            = New("{to} follows {from} again")
	ReceivesAgain           = New("{server} receives from {from} again")
	MustReopen              = New("{from} must be writable again. Reason for the rollback: {why}")
	MustReadBeforeReopening = New("{from} is unavailable ({why_unreadable}), and Remora must read it before it accepts " +
		"writes again. Reason for the rollback: {why}")
	ReadOnlyAfterRestart = New("{why}. {from} stays read-only after its restart, because {message}")
	LostAndStaysClosed   = New("{from} has lost transactions and must not accept writes, because {lacks}")
	TargetMustClose      = New("{to} must not accept writes. Reason for the rollback: {why}")
	MustLeaveTarget      = New("{from} must stop replicating from {to}. Reason for the rollback: {why}")
	MayStillBeReadOnly   = New("{why}. Remora cannot read {from}, which may still be read-only")

	SilentProxyHasLease      = New("{describe_silence}, so ProxySQL there may send writes to {from} for another {lease_time}")
	SilentProxyNeedsMajority = New("{describe_silence}. ProxySQL there stops sending writes to {from} only after half of " +
		"the servers have left it")
	StopProxyAndConfirm  = New("{obstacle}. Stop ProxySQL on {nodes}, then run `{confirm_fenced_command}`")
	ClosedUntilPromoted  = New("{target} must not accept writes before it is promoted")
	MustNotReturn        = New("{server} cannot follow {target}, and must not return to {from}")
	ConfirmFencedCommand = New("remora node confirm-fenced {node}")

	NotDoneWithin    = New("not done within {time}")
	DiedAnd          = New("; {from} died, and {held}")
	CannotPauseProxy = New("Remora cannot pause writes in ProxySQL on {silent}, because its sidecar's lease has " +
		"expired. Writes through that ProxySQL would fail once {from} is read-only")
	NotPartOfCluster  = New("{to} is not part of the cluster")
	NoLongerReachable = New("{to} is no longer reachable")
	MustStopWrites    = New("{from} must stop accepting writes")
	MustStartReceiver = New("{to} must start its IO thread to receive all transactions from {from}")
	OpenedTooEarly    = New("{to} was made writable without the last transactions of {from}")

	RelaxForWrites = New("writes wait for {server}, which applies faster without syncing")
	MustSync       = New("{server} must have all its transactions on disk")
)

// The sentences of package plan that have no arguments.
const (
	RecoveryComplete = "the recovery is complete"
)

package say

// The sentences of package moves.
var (
	StopsReplicating      = New("{server} stops replicating")
	MustCopyAcknowledged  = New("{server} must apply the transactions that {other} has acknowledged")
	MustApplyAcknowledged = New("{server} must stop its IO thread and apply the transactions that it has acknowledged")
	MustApplyExecuted     = New("{server} must apply all transactions that {other} has executed")
	WillBeDetached        = New("{server} will no longer have a replication source and will stay read-only")

	SeeRejoinOptions = New("run `remora server rejoin {cluster} {server} --dry-run` to see your options")
	StopInstead      = New("run `remora replica stop {server}` instead")
)

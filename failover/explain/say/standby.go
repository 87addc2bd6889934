package say

// The sentences of package standby.
var (
	KeepForwarding  = New("The proxies keep forwarding writes to {servers}.")
	AllStayReadOnly = New("All servers stay read-only. {writes}")
	ChannelRemains  = New("{primary} keeps its channel {upstream_channel}. Nothing replaces that server, or " +
		"moves the channel after a failover of the upstream. No site switch and no takeover is possible.")
	StandbyIsReadOnly = New("{primary} is read-only, because this site is a standby; see `remora site takeover " +
		"{cluster} --help`")

	OtherSiteEvent        = New("the other site {event} in generation {generation}")
	SwitchStopped         = New("the switch was stopped")
	SwitchTimedOut        = New("the switch was not done within {time}; Remora was {activity}")
	RecoveryStoppedSwitch = New("{kind} {id} has stopped the switch")
	IsReadOnly            = New("{primary} is read-only")
	WrittenAfterSeal      = New("somebody has written to {primary} after the seal")
	LeftUpstream          = New("{primary} has left its upstream")
	StillFollowsUpstream  = New("{primary} still follows its upstream")
	OtherSealed           = New("the other site is sealed, and {primary} has all its transactions")
	UpstreamClosed        = New("the upstream is read-only, and {primary} has all its transactions")
	AwaitingReading       = New("waiting for a reading of {server}, which may accept writes")
	AwaitingReadOnly      = New("waiting until you make {server} read-only")
	AwaitingQuiet         = New("waiting until {server} gets no more transactions")
	SettingReadOnly       = New("setting {primary} read-only{detail}")
	MakingWritable        = New("making {primary} writable{detail}")
	HoldingAnd            = New("holding writes, and ")
	Reverting             = New("reverting the transactions{detail}")
	AwaitingUpstream      = New("waiting until {primary} follows the upstream and has caught up")

	SiteIs         = New("the site is {state}")
	UpstreamSource = New("{source} is the source in the upstream")
	UpstreamLacks  = New("the upstream lacks {gtids}")
)

// The sentences of package standby that have no arguments.
const (
	KeepRefusing               = "The proxies keep refusing writes."
	HasUpstreamNow             = "the cluster has an upstream now"
	AllRestarted               = "all sidecars have restarted, and the primary has not stayed writable"
	ProxiesHold                = "the proxies hold writes"
	OtherStillStandby          = "the other site is still a standby"
	AwaitingHold               = "waiting until all proxies hold writes"
	AwaitingOtherOpen          = "waiting until the other site has all transactions and is open"
	AwaitingWithdrawal         = "waiting until the other site confirms that it will not open"
	SourceChanged              = "its source is no longer the primary of the upstream"
	NoUpstream                 = "the cluster follows no upstream"
	ChannelAccountRejected     = "the source rejects the account of the channel"
	ChannelStillConnecting     = "the channel is still connecting, although the leader can reach the source"
	MustNotAcknowledgeUpstream = "it must not acknowledge the commits of the upstream"
	RevertBegins               = "a revert begins"
)

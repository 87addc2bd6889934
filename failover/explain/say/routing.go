package say

// The sentences of package routing.
var (
	ExcludeOrRepairErrant = New("if {primary} is the primary, exclude {server} for now: add a rule with `ignore: true` " +
		"to policy.servers, and then run `remora config apply`. Do not make it a replica, because it has " +
		"{transactions} that the primary lacks: {gtids}. See {rivals_page}")
	ExcludeForNow = New("if {primary} is the primary, exclude {server} for now: add a rule with `ignore: true` " +
		"to policy.servers, and then run `remora config apply`. Do not make it a replica: {why}")
	CopyRelayLogFirst = New("first copy the relay log files of {server}, because they may hold the last copy of " +
		"some transactions. If")
	AttachOrExclude = New("{opening} {primary} is the primary, make {server} a replica of it{otherwise}. To " +
		"exclude that server instead, add a rule with `ignore: true` to policy.servers, and then run `remora config " +
		"apply`")
	StartPossiblePrimary = New("start {down}, which is unreachable and may be the primary. If you cannot, promote a " +
		"replica manually as described in docs/on-call/emergency.md. If it is not a server of this cluster, add a " +
		"rule with `ignore: true` to policy.servers")
	ChooseLastPrimary = New("find out which of {servers} was the primary last, and make only that one writable. " +
		"See {rivals_page}")
	AndOtherLacks   = New(", and {transactions} that {other} lacks")
	DoNotOpenBehind = New(". Do not make {server} writable, because it lacks transactions that its replica " +
		"{replica} has")
	DoNotOpenTop = New("do not make {top} writable, because it lacks transactions that its replica {server} " +
		"has. The most recent writes may be lost, or may exist only in the tables of {top}, so keep a copy of its " +
		"data. Promote the most advanced replica manually as described in docs/on-call/emergency.md")
	OpenTopByHand = New("{top} is not a replica, and it has every transaction that the other servers " +
		"have{note}. If {top} is the primary, run `SET GLOBAL read_only=0` on it. Do not do that at a standby site; " +
		"see `remora site join`")
	ExceptErrant = New(", except for errant transactions on {servers}")
)

// The sentences of package routing that have no arguments.
const (
	IfSettingsDamaged = ". If that fails because a crash has damaged its old replication settings, copy its " +
		"relay log files, and run `STOP REPLICA; RESET REPLICA ALL` on it"
	MayBePrimary = "it may be the primary. If you cannot, promote a replica manually as described in " +
		"docs/on-call/emergency.md. If it is not a server of this cluster, add a rule with `ignore: true` to " +
		"policy.servers"
)

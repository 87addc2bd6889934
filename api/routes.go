package api

import (
	"maps"
	"slices"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model"
)

// The endpoints, except those that begin an operation.
var (
	GetHealth = query[map[string]any](Endpoint{Pattern: "GET /v1/health",
		Summary: "Check that the sidecar answers"})
	GetSession = query[Session](Endpoint{Pattern: "GET /v1/session",
		Summary: "Show the session of the browser"})
	LogIn = call[SessionRequest, Session](Endpoint{Pattern: "POST /v1/session",
		Summary: "Log in with a token"})
	LogOut = action(Endpoint{Pattern: "DELETE /v1/session",
		Summary: "Log out"})
	GetStatus = query[Status](Endpoint{Pattern: "GET /v1/status", Role: "read",
		Summary: "Show all sidecars, and all clusters or the named ones", Query: "cluster"})
	GetFleet = query[Fleet](Endpoint{Pattern: "GET /v1/fleet", Role: "read",
		Summary: "Show one row for each cluster"})
	RunDoctor = query[diagnostics.Report](Endpoint{Pattern: "GET /v1/doctor", Role: "read",
		Summary: "Check the configuration of servers and proxies", Query: "cluster"})
	ListEvents = query[EventsReply](Endpoint{Pattern: "GET /v1/events", Role: "read",
		Summary: "List events", Query: "after limit cluster kind priority audit"})
	ListRescued = query[[]RescuedFile](Endpoint{Pattern: "GET /v1/rescued", Role: "read",
		Summary: "List the files with saved transactions"})
	GetRescued = define(Endpoint{Pattern: "GET /v1/rescued/{id}", Role: "operate",
		Summary: "Download saved transactions", Reply: "application/sql"})
	CheckRescued = query[RescuedCheck](Endpoint{Pattern: "GET /v1/rescued/{id}/check", Role: "operate",
		Summary: "Compare saved transactions with the primary"})
	ListRecoveries = query[[]RecoveryRecord](Endpoint{Pattern: "GET /v1/recoveries", Role: "read",
		Summary: "List recoveries", Query: "cluster limit"})
	GetRecovery = query[RecoveryRecord](Endpoint{Pattern: "GET /v1/recoveries/{id}", Role: "read",
		Summary: "Show a recovery"})
	GetReport = define(Endpoint{Pattern: "GET /v1/recoveries/{id}/report", Role: "read",
		Summary: "Write the report of a recovery", Reply: "text/*", Query: "format"})
	GetCluster = query[ClusterStatus](Endpoint{Pattern: "GET /v1/clusters/{cluster}", Role: "read",
		Summary: "Show a cluster"})
	GetSnapshot = query[model.Input](Endpoint{Pattern: "GET /v1/clusters/{cluster}/snapshot", Role: "read",
		Summary: "Show the input of the decisions"})
	GetTopology = query[TopologyReply](Endpoint{Pattern: "GET /v1/clusters/{cluster}/topology", Role: "read",
		Summary: "Show the replication tree"})
	CompareKV = query[KVReply](Endpoint{Pattern: "GET /v1/clusters/{cluster}/kv", Role: "read",
		Summary: "Compare the KV stores with the route"})
	SubmitKV = query[KVReply](Endpoint{Pattern: "POST /v1/clusters/{cluster}/kv", Role: "operate",
		Summary: "Write the route to the KV stores"})
	StartSwitchover = call[RecoveryRequest, RecoveryReply](Endpoint{Pattern: "POST /v1/clusters/{cluster}/switchover",
		Role: "operate", Summary: "Start a switchover"})
	StartFailover = call[RecoveryRequest, RecoveryReply](Endpoint{Pattern: "POST /v1/clusters/{cluster}/failover", Role: "operate",
		Summary: "Force a failover"})
	Acknowledge = command[AcknowledgeRequest](Endpoint{Pattern: "POST /v1/clusters/{cluster}/acknowledge", Role: "operate",
		Summary: "Acknowledge the last recovery"})
	SetDowntime = command[DowntimeRequest](Endpoint{Pattern: "POST /v1/clusters/{cluster}/downtime", Role: "operate",
		Summary: "Start or end a downtime"})
	PauseCluster = call[PauseRequest, PauseReply](Endpoint{Pattern: "POST /v1/clusters/{cluster}/pause", Role: "operate",
		Summary: "Pause a cluster"})
	ResumeCluster = command[ResumeRequest](Endpoint{Pattern: "POST /v1/clusters/{cluster}/resume", Role: "operate",
		Summary: "Resume a cluster"})
	ManageCluster = call[ManageRequest, ManageReply](Endpoint{Pattern: "POST /v1/clusters/{cluster}/manage", Role: "operate",
		Summary: "Manage an observed cluster"})
	RunHookTest = call[HookTestRequest, model.HookResult](Endpoint{Pattern: "POST /v1/clusters/{cluster}/hook-test", Role: "admin",
		Summary: "Run a hook as a test"})
	ReleaseCluster = call[ManageRequest, ManageReply](Endpoint{Pattern: "POST /v1/clusters/{cluster}/release", Role: "operate",
		Summary: "Stop managing a cluster"})
	CancelRecovery = call[CancelRequest, CancelReply](Endpoint{Pattern: "POST /v1/clusters/{cluster}/cancel", Role: "operate",
		Summary: "Cancel the running recovery"})
	SetWritable = call[WritableRequest, WritableReply](Endpoint{Pattern: "POST /v1/clusters/{cluster}/set-writable", Role: "operate",
		Summary: "Make the primary writable"})
	ConfirmData = command[ConfirmDataRequest](Endpoint{Pattern: "POST /v1/clusters/{cluster}/confirm-data", Role: "operate",
		Summary: "Confirm the data of a doubted server"})
	GetTrend = query[Trend](Endpoint{Pattern: "GET /v1/clusters/{cluster}/trend", Role: "read",
		Summary: "Get the lag and the commit time of the last hour"})
	ListOperations = query[model.Operations](Endpoint{Pattern: "GET /v1/clusters/{cluster}/operations", Role: "read",
		Summary: "List the long operations", AllowsDrainRole: true})
	AskSite = call[SiteQuestion, model.SiteReport](Endpoint{Pattern: "POST /v1/clusters/{cluster}/site-report", Role: "site",
		Summary: "Ask for the state of this site"})
	GetPairing = query[Pairing](Endpoint{Pattern: "GET /v1/clusters/{cluster}/pairing", Role: "pair",
		Summary: "Describe a cluster for its future standby"})
	Pair = call[PairRequest, TokenReply](Endpoint{Pattern: "POST /v1/clusters/{cluster}/pairing", Role: "pair",
		Summary: "Pair an active cluster with a standby site"})
	ControlOperation = call[ControlRequest, model.Operation](Endpoint{
		Pattern: "POST /v1/clusters/{cluster}/operations/{id}/control", Role: "operate",
		Summary: "Pause, resume or cancel an operation"})
	SetProperties = command[PropertiesRequest](Endpoint{Pattern: "POST /v1/clusters/{cluster}/properties", Role: "operate",
		Summary: "Set tags or a promotion rule"})
	ForgetServer = action(Endpoint{Pattern: "DELETE /v1/clusters/{cluster}/servers/{server}", Role: "admin",
		Summary: "Forget a server"})
	ApplyFix = call[FixRequest, FixReply](Endpoint{Pattern: "POST /v1/doctor/fix", Role: "operate",
		Summary: "Apply fixes of the doctor"})
	TransferLeadership = call[LeaderRequest, LeaderReply](Endpoint{Pattern: "POST /v1/leader/transfer", Role: "operate",
		Summary: "Transfer the leadership"})
	UpgradeFleet = call[UpgradeRequest, UpgradeReply](Endpoint{Pattern: "POST /v1/fleet/upgrade", Role: "admin",
		Summary: "Raise the format version"})
	PauseFleet = call[PauseRequest, PauseReply](Endpoint{Pattern: "POST /v1/pause", Role: "operate",
		Summary: "Pause all clusters"})
	ResumeFleet = command[ResumeRequest](Endpoint{Pattern: "POST /v1/resume", Role: "operate",
		Summary: "Resume all clusters"})
	SendTestEvent = action(Endpoint{Pattern: "POST /v1/webhooks/{name}/test", Role: "operate",
		Summary: "Send a test event to a webhook"})
	GetConfig = query[Config](Endpoint{Pattern: "GET /v1/config", Role: "read",
		Summary: "Show the configuration of the clusters"})
	SetConfig = call[ConfigRequest, ConfigReply](Endpoint{Pattern: "POST /v1/config", Role: "admin",
		Summary: "Change the configuration of the clusters"})
	ReloadConfig = query[ReloadReply](Endpoint{Pattern: "POST /v1/config/reload", Role: "admin", IsLocal: true,
		Summary: "Read the file of this node again"})
	GetBackup = query[map[string]any](Endpoint{Pattern: "GET /v1/fleet/backup", Role: "admin",
		Summary: "Download the ledger"})
	ListNodes = query[NodeList](Endpoint{Pattern: "GET /v1/nodes", Role: "read",
		Summary: "List the voters and the agents"})
	DrainNode = command[DrainRequest](Endpoint{Pattern: "POST /v1/nodes/{node}/drain", Role: "operate",
		Summary: "Take a proxy out of service"})
	// These two need the role admin: if the proxy of the node still sends writes, a failover can
	// lead to two writers.
	RemoveNode = command[RemoveRequest](Endpoint{Pattern: "POST /v1/nodes/{node}/remove", Role: "admin",
		Summary: "Remove a node from the fleet"})
	ConfirmFenced = action(Endpoint{Pattern: "POST /v1/nodes/{node}/confirm-fenced", Role: "admin",
		Summary: "Confirm that a proxy is stopped"})
	ListTokens = query[[]TokenStatus](Endpoint{Pattern: "GET /v1/tokens", Role: "admin",
		Summary: "List the API tokens"})
	CreateToken = call[TokenRequest, TokenReply](Endpoint{Pattern: "POST /v1/tokens", Role: "admin",
		Summary: "Create an API token"})
	RevokeToken = action(Endpoint{Pattern: "DELETE /v1/tokens/{name}", Role: "admin",
		Summary: "Revoke an API token"})
)

var operationSummaries = map[model.OperationKind]string{
	model.RejoinServer:        "Make a server a replica",
	model.AddServer:           "Add a server",
	model.RollingRestart:      "Restart or upgrade all servers",
	model.DrainServer:         "Take a server out of service",
	model.UndrainServer:       "Return a server to service",
	model.ScheduledSwitchover: "Schedule a switchover",
	model.SiteSwitch:          "Move the writes to the other site",
	model.SiteTakeover:        "Make this site active without the other one",
	model.SiteRejoin:          "Revert the transactions that the upstream lacks",
	model.SiteRebuild:         "Replace the data of a standby with a copy of its upstream",
	model.MoveReplicas:        "Move, stop or start replicas",
}

// OperationKinds returns the kinds of operations that a request can begin, sorted.
func OperationKinds() []model.OperationKind { return slices.Sorted(maps.Keys(operationSummaries)) }

// BeginOperation returns the endpoint that begins an operation of a kind.
func BeginOperation(kind model.OperationKind) Endpoint {
	role := "operate"
	if kind.NeedsAdmin() {
		role = "admin"
	}
	return Endpoint{Pattern: "POST /v1/clusters/{cluster}/operations/" + string(kind), Role: role,
		AllowsDrainRole: kind == model.DrainServer || kind == model.UndrainServer,
		Summary:         operationSummaries[kind], Request: OperationRequest{}, Reply: model.Operation{}}
}

package api

import (
	"context"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model"
)

// Endpoint is one method and path under /v1. The client, the server and the OpenAPI document all
// use the table in this file.
type Endpoint struct {
	// Pattern is the method and the path, in the syntax of net/http.ServeMux.
	Pattern string
	// Role is the least role that a caller needs. Without one, no login is needed.
	Role string
	// AllowsDrainRole is true if a token with the role drain may call the route too.
	AllowsDrainRole bool
	Summary         string
	// Request and Reply are zero values of the JSON bodies; nil: none. A string is the media type of a
	// body that is not JSON.
	Request, Reply any
	// Query has the names of the query parameters, separated by spaces.
	Query string
}

// The endpoints, except those that begin an operation.
var (
	GetHealth = define(Endpoint{Pattern: "GET /v1/health",
		Summary: "Check that the sidecar answers", Reply: map[string]any{}})
	GetSession = define(Endpoint{Pattern: "GET /v1/session",
		Summary: "Show the session of the browser", Reply: Session{}})
	LogIn = define(Endpoint{Pattern: "POST /v1/session",
		Summary: "Log in with a token", Request: SessionRequest{}, Reply: Session{}})
	LogOut = define(Endpoint{Pattern: "DELETE /v1/session",
		Summary: "Log out"})
	GetStatus = define(Endpoint{Pattern: "GET /v1/status", Role: "read",
		Summary: "Show all sidecars and clusters", Reply: Status{}})
	GetFleet = define(Endpoint{Pattern: "GET /v1/fleet", Role: "read",
		Summary: "Show one row for each cluster", Reply: Fleet{}})
	RunDoctor = define(Endpoint{Pattern: "GET /v1/doctor", Role: "read",
		Summary: "Check the configuration of servers and proxies", Reply: diagnostics.Report{}, Query: "cluster"})
	ListEvents = define(Endpoint{Pattern: "GET /v1/events", Role: "read",
		Summary: "List events", Reply: EventsReply{}, Query: "after limit cluster kind priority audit"})
	ListRescued = define(Endpoint{Pattern: "GET /v1/rescued", Role: "read",
		Summary: "List the files with saved transactions", Reply: []RescuedFile{}})
	GetRescued = define(Endpoint{Pattern: "GET /v1/rescued/{id}", Role: "operate",
		Summary: "Download saved transactions", Reply: "application/sql"})
	CheckRescued = define(Endpoint{Pattern: "GET /v1/rescued/{id}/check", Role: "operate",
		Summary: "Compare saved transactions with the primary", Reply: RescuedCheck{}})
	ListRecoveries = define(Endpoint{Pattern: "GET /v1/recoveries", Role: "read",
		Summary: "List recoveries", Reply: []RecoveryRecord{}, Query: "cluster limit"})
	GetRecovery = define(Endpoint{Pattern: "GET /v1/recoveries/{id}", Role: "read",
		Summary: "Show a recovery", Reply: RecoveryRecord{}})
	GetReport = define(Endpoint{Pattern: "GET /v1/recoveries/{id}/report", Role: "read",
		Summary: "Write the report of a recovery", Reply: "text/*", Query: "format"})
	GetCluster = define(Endpoint{Pattern: "GET /v1/clusters/{cluster}", Role: "read",
		Summary: "Show a cluster", Reply: ClusterStatus{}})
	GetSnapshot = define(Endpoint{Pattern: "GET /v1/clusters/{cluster}/snapshot", Role: "read",
		Summary: "Show the input of the decisions", Reply: model.Input{}})
	GetTopology = define(Endpoint{Pattern: "GET /v1/clusters/{cluster}/topology", Role: "read",
		Summary: "Show the replication tree", Reply: TopologyReply{}})
	CompareKV = define(Endpoint{Pattern: "GET /v1/clusters/{cluster}/kv", Role: "read",
		Summary: "Compare the KV stores with the route", Reply: KVReply{}})
	SubmitKV = define(Endpoint{Pattern: "POST /v1/clusters/{cluster}/kv", Role: "operate",
		Summary: "Write the route to the KV stores", Reply: KVReply{}})
	StartSwitchover = define(Endpoint{Pattern: "POST /v1/clusters/{cluster}/switchover", Role: "operate",
		Summary: "Start a switchover", Request: RecoveryRequest{}, Reply: RecoveryReply{}})
	StartFailover = define(Endpoint{Pattern: "POST /v1/clusters/{cluster}/failover", Role: "operate",
		Summary: "Force a failover", Request: RecoveryRequest{}, Reply: RecoveryReply{}})
	Acknowledge = define(Endpoint{Pattern: "POST /v1/clusters/{cluster}/acknowledge", Role: "operate",
		Summary: "Acknowledge the last recovery", Request: AcknowledgeRequest{}})
	SetDowntime = define(Endpoint{Pattern: "POST /v1/clusters/{cluster}/downtime", Role: "operate",
		Summary: "Start or end a downtime", Request: DowntimeRequest{}})
	PauseCluster = define(Endpoint{Pattern: "POST /v1/clusters/{cluster}/pause", Role: "operate",
		Summary: "Pause a cluster", Request: PauseRequest{}, Reply: PauseReply{}})
	ResumeCluster = define(Endpoint{Pattern: "POST /v1/clusters/{cluster}/resume", Role: "operate",
		Summary: "Resume a cluster", Request: ResumeRequest{}})
	ManageCluster = define(Endpoint{Pattern: "POST /v1/clusters/{cluster}/manage", Role: "operate",
		Summary: "Manage an observed cluster", Request: ManageRequest{}, Reply: ManageReply{}})
	RunHookTest = define(Endpoint{Pattern: "POST /v1/clusters/{cluster}/hook-test", Role: "admin",
		Summary: "Run a hook as a test", Request: HookTestRequest{}, Reply: model.HookResult{}})
	ReleaseCluster = define(Endpoint{Pattern: "POST /v1/clusters/{cluster}/release", Role: "operate",
		Summary: "Stop managing a cluster", Request: ManageRequest{}, Reply: ManageReply{}})
	CancelRecovery = define(Endpoint{Pattern: "POST /v1/clusters/{cluster}/cancel", Role: "operate",
		Summary: "Cancel the running recovery", Request: CancelRequest{}, Reply: CancelReply{}})
	SetWritable = define(Endpoint{Pattern: "POST /v1/clusters/{cluster}/set-writable", Role: "operate",
		Summary: "Make the primary writable", Request: WritableRequest{}, Reply: WritableReply{}})
	ConfirmData = define(Endpoint{Pattern: "POST /v1/clusters/{cluster}/confirm-data", Role: "operate",
		Summary: "Confirm the data of a doubted server", Request: ConfirmDataRequest{}})
	GetTrend = define(Endpoint{Pattern: "GET /v1/clusters/{cluster}/trend", Role: "read",
		Summary: "Get the lag and the commit time of the last hour", Reply: Trend{}})
	ListOperations = define(Endpoint{Pattern: "GET /v1/clusters/{cluster}/operations", Role: "read",
		Summary: "List the long operations", Reply: model.Operations{}, AllowsDrainRole: true})
	AskSite = define(Endpoint{Pattern: "POST /v1/clusters/{cluster}/site-report", Role: "site",
		Summary: "Ask for the state of this site", Request: SiteQuestion{}, Reply: model.SiteReport{}})
	GetPairing = define(Endpoint{Pattern: "GET /v1/clusters/{cluster}/pairing", Role: "pair",
		Summary: "Describe a cluster for its future standby", Reply: Pairing{}})
	Pair = define(Endpoint{Pattern: "POST /v1/clusters/{cluster}/pairing", Role: "pair",
		Summary: "Pair an active cluster with a standby site", Request: PairRequest{}, Reply: TokenReply{}})
	ControlOperation = define(Endpoint{Pattern: "POST /v1/clusters/{cluster}/operations/{id}/control", Role: "operate",
		Summary: "Pause, resume or cancel an operation", Request: ControlRequest{}, Reply: model.Operation{}})
	SetProperties = define(Endpoint{Pattern: "POST /v1/clusters/{cluster}/properties", Role: "operate",
		Summary: "Set tags or a promotion rule", Request: PropertiesRequest{}})
	ForgetServer = define(Endpoint{Pattern: "DELETE /v1/clusters/{cluster}/servers/{server}", Role: "admin",
		Summary: "Forget a server"})
	ApplyFix = define(Endpoint{Pattern: "POST /v1/doctor/fix", Role: "operate",
		Summary: "Apply fixes of the doctor", Request: FixRequest{}, Reply: FixReply{}})
	TransferLeadership = define(Endpoint{Pattern: "POST /v1/leader/transfer", Role: "operate",
		Summary: "Transfer the leadership", Request: LeaderRequest{}, Reply: LeaderReply{}})
	UpgradeFleet = define(Endpoint{Pattern: "POST /v1/fleet/upgrade", Role: "admin",
		Summary: "Raise the format version", Request: UpgradeRequest{}, Reply: UpgradeReply{}})
	PauseFleet = define(Endpoint{Pattern: "POST /v1/pause", Role: "operate",
		Summary: "Pause all clusters", Request: PauseRequest{}, Reply: PauseReply{}})
	ResumeFleet = define(Endpoint{Pattern: "POST /v1/resume", Role: "operate",
		Summary: "Resume all clusters", Request: ResumeRequest{}})
	SendTestEvent = define(Endpoint{Pattern: "POST /v1/webhooks/{name}/test", Role: "operate",
		Summary: "Send a test event to a webhook"})
	GetConfig = define(Endpoint{Pattern: "GET /v1/config", Role: "read",
		Summary: "Show the configuration of the clusters", Reply: Config{}})
	SetConfig = define(Endpoint{Pattern: "POST /v1/config", Role: "admin",
		Summary: "Change the configuration of the clusters", Request: ConfigRequest{}, Reply: ConfigReply{}})
	ReloadConfig = define(Endpoint{Pattern: "POST /v1/config/reload", Role: "admin",
		Summary: "Read the file of this node again", Reply: ReloadReply{}})
	GetBackup = define(Endpoint{Pattern: "GET /v1/fleet/backup", Role: "admin",
		Summary: "Download the ledger", Reply: map[string]any{}})
	ListNodes = define(Endpoint{Pattern: "GET /v1/nodes", Role: "read",
		Summary: "List the voters and the agents", Reply: NodeList{}})
	DrainNode = define(Endpoint{Pattern: "POST /v1/nodes/{node}/drain", Role: "operate",
		Summary: "Take a proxy out of service", Request: DrainRequest{}})
	RemoveNode = define(Endpoint{Pattern: "POST /v1/nodes/{node}/remove", Role: "admin",
		Summary: "Remove a node from the fleet", Request: RemoveRequest{}})
	ConfirmFenced = define(Endpoint{Pattern: "POST /v1/nodes/{node}/confirm-fenced", Role: "admin",
		Summary: "Confirm that a proxy is stopped"})
	ListTokens = define(Endpoint{Pattern: "GET /v1/tokens", Role: "admin",
		Summary: "List the API tokens", Reply: []TokenStatus{}})
	CreateToken = define(Endpoint{Pattern: "POST /v1/tokens", Role: "admin",
		Summary: "Create an API token", Request: TokenRequest{}, Reply: TokenReply{}})
	RevokeToken = define(Endpoint{Pattern: "DELETE /v1/tokens/{name}", Role: "admin",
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

// defined does not change after the package is initialized.
var defined []Endpoint

func define(e Endpoint) Endpoint {
	defined = append(defined, e)
	return e
}

// Endpoints returns all endpoints.
func Endpoints() []Endpoint {
	all := slices.Clone(defined)
	for _, kind := range OperationKinds() {
		all = append(all, BeginOperation(kind))
	}
	return all
}

// target is an endpoint with its parameters.
type target struct{ method, path string }

// at fills in the parameters of the path, in their order.
func (e Endpoint) at(values ...string) target {
	method, path, _ := strings.Cut(e.Pattern, " ")
	segments := strings.Split(path, "/")
	for n, segment := range segments {
		if strings.HasPrefix(segment, "{") {
			segments[n], values = url.PathEscape(values[0]), values[1:]
		}
	}
	return target{method, strings.Join(segments, "/")}
}

// withQuery adds encoded query parameters.
func (t target) withQuery(query string) target { return target{t.method, t.path + "?" + query} }

func (c *Client) call(ctx context.Context, t target, in, out any) error {
	return c.Do(ctx, t.method, t.path, in, out)
}

package schemas

import (
	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model"
)

// operation is a route under /v1.
type operation struct {
	pattern, role, summary string
	request, reply         any    // nil: no body; a string is the media type of a body that is not JSON
	query                  string // the names of its parameters, separated by spaces
}

const cluster = "/v1/clusters/{cluster}"

var operations = []operation{
	{"GET /v1/health", "none", "Check that the sidecar answers", nil, map[string]any{}, ""},
	{"GET /v1/session", "none", "Show the session of the browser", nil, api.Session{}, ""},
	{"POST /v1/session", "none", "Log in with a token", api.SessionRequest{}, api.Session{}, ""},
	{"DELETE /v1/session", "none", "Log out", nil, nil, ""},
	{"GET /v1/status", "read", "Show all sidecars and clusters", nil, api.Status{}, ""},
	{"GET /v1/fleet", "read", "Show one row for each cluster", nil, api.Fleet{}, ""},
	{"GET /v1/doctor", "read", "Check the configuration of servers and proxies", nil, diagnostics.Report{}, "cluster"},
	{"GET /v1/events", "read", "List events", nil, api.EventsReply{}, "after limit cluster kind priority audit"},
	{"GET /v1/rescued", "read", "List the files with saved transactions", nil, []api.RescuedFile{}, ""},
	{"GET /v1/rescued/{id}", "operate", "Download saved transactions", nil, "application/sql", ""},
	{"GET /v1/rescued/{id}/check", "operate", "Compare saved transactions with the primary", nil, api.RescuedCheck{}, ""},
	{"GET /v1/recoveries", "read", "List recoveries", nil, []api.RecoveryRecord{}, "cluster limit"},
	{"GET /v1/recoveries/{id}", "read", "Show a recovery", nil, api.RecoveryRecord{}, ""},
	{"GET /v1/recoveries/{id}/report", "read", "Write the report of a recovery", nil, "text/*", "format"},
	{"GET " + cluster, "read", "Show a cluster", nil, api.ClusterStatus{}, ""},
	{"GET " + cluster + "/snapshot", "read", "Show the input of the decisions", nil, model.Case{}, ""},
	{"GET " + cluster + "/topology", "read", "Show the replication tree", nil, api.TopologyReply{}, ""},
	{"GET " + cluster + "/kv", "read", "Compare the KV stores with the route", nil, api.KVReply{}, ""},
	{"POST " + cluster + "/kv", "operate", "Write the route to the KV stores", nil, api.KVReply{}, ""},
	{"POST " + cluster + "/switchover", "operate", "Start a switchover", api.RecoveryRequest{}, api.RecoveryReply{}, ""},
	{"POST " + cluster + "/failover", "operate", "Force a failover", api.RecoveryRequest{}, api.RecoveryReply{}, ""},
	{"POST " + cluster + "/acknowledge", "operate", "Acknowledge the last recovery", api.AcknowledgeRequest{}, nil, ""},
	{"POST " + cluster + "/downtime", "operate", "Start or end a downtime", api.DowntimeRequest{}, nil, ""},
	{"POST " + cluster + "/pause", "operate", "Pause a cluster", api.PauseRequest{}, api.PauseReply{}, ""},
	{"POST " + cluster + "/resume", "operate", "Resume a cluster", api.ResumeRequest{}, nil, ""},
	{"POST " + cluster + "/manage", "operate", "Manage an observed cluster", api.ManageRequest{}, api.ManageReply{}, ""},
	{"POST " + cluster + "/hook-test", "admin", "Run a hook as a test", api.HookTestRequest{}, model.HookResult{}, ""},
	{"POST " + cluster + "/release", "operate", "Stop managing a cluster", api.ManageRequest{}, api.ManageReply{}, ""},
	{"POST " + cluster + "/operations/rejoin", "operate", "Make a server a replica", api.OperationRequest{}, model.Operation{}, ""},
	{"POST " + cluster + "/cancel", "operate", "Cancel the running recovery", api.CancelRequest{}, api.CancelReply{}, ""},
	{"POST " + cluster + "/set-writable", "operate", "Make the primary writable", api.WritableRequest{},
		api.WritableReply{}, ""},
	{"GET " + cluster + "/trend", "read", "Get the lag and the commit time of the last hour", nil, api.Trend{}, ""},
	{"GET " + cluster + "/operations", "read", "List the long operations", nil, model.Operations{}, ""},
	{"POST " + cluster + "/operations/add", "admin", "Add a server",
		api.OperationRequest{}, model.Operation{}, ""},
	{"POST " + cluster + "/operations/rolling_restart", "admin", "Restart or upgrade all servers",
		api.OperationRequest{}, model.Operation{}, ""},
	{"POST " + cluster + "/operations/drain", "operate", "Take a server out of service",
		api.OperationRequest{}, model.Operation{}, ""},
	{"POST " + cluster + "/operations/undrain", "operate", "Return a server to service",
		api.OperationRequest{}, model.Operation{}, ""},
	{"POST " + cluster + "/operations/switchover", "operate", "Schedule a switchover",
		api.OperationRequest{}, model.Operation{}, ""},
	{"POST " + cluster + "/operations/site_switch", "operate", "Move the writes to the other site",
		api.OperationRequest{}, model.Operation{}, ""},
	{"POST " + cluster + "/operations/site_takeover", "operate", "Make this site active without the other one",
		api.OperationRequest{}, model.Operation{}, ""},
	{"POST " + cluster + "/operations/site_rejoin", "operate", "Revert the transactions that the upstream lacks",
		api.OperationRequest{}, model.Operation{}, ""},
	{"POST " + cluster + "/operations/site_rebuild", "admin", "Replace the data of a standby with a copy of its upstream",
		api.OperationRequest{}, model.Operation{}, ""},
	{"POST " + cluster + "/site-report", "site", "Ask for the state of this site",
		api.SiteQuestion{}, model.SiteReport{}, ""},
	{"POST " + cluster + "/operations/{id}/control", "operate", "Pause, resume or cancel an operation",
		api.ControlRequest{}, model.Operation{}, ""},
	{"POST " + cluster + "/operations/move", "operate", "Move, stop or start replicas", api.OperationRequest{}, model.Operation{}, ""},
	{"POST " + cluster + "/properties", "operate", "Set tags or a promotion rule", api.PropertiesRequest{}, nil, ""},
	{"DELETE " + cluster + "/instances/{instance}", "admin", "Forget a server", nil, nil, ""},
	{"POST /v1/doctor/fix", "operate", "Apply fixes of the doctor", api.FixRequest{}, api.FixReply{}, ""},
	{"POST /v1/leader/transfer", "operate", "Transfer the leadership", api.LeaderRequest{}, api.LeaderReply{}, ""},
	{"POST /v1/fleet/upgrade", "admin", "Raise the format version", api.UpgradeRequest{}, api.UpgradeReply{}, ""},
	{"POST /v1/pause", "operate", "Pause all clusters", api.PauseRequest{}, api.PauseReply{}, ""},
	{"POST /v1/resume", "operate", "Resume all clusters", api.ResumeRequest{}, nil, ""},
	{"POST /v1/webhooks/{name}/test", "operate", "Send a test event to a webhook", nil, nil, ""},
	{"GET /v1/config", "read", "Show the configuration of the clusters", nil, api.Config{}, ""},
	{"POST /v1/config", "admin", "Change the configuration of the clusters", api.ConfigRequest{}, api.ConfigReply{}, ""},
	{"POST /v1/config/reload", "admin", "Read the file of this node again", nil, api.ReloadReply{}, ""},
	{"GET /v1/fleet/backup", "admin", "Download the ledger", nil, map[string]any{}, ""},
	{"GET /v1/nodes", "read", "List the voters and the agents", nil, api.NodeList{}, ""},
	{"POST /v1/nodes/{node}/drain", "operate", "Take a proxy out of service", api.DrainRequest{}, nil, ""},
	{"POST /v1/nodes/{node}/remove", "admin", "Remove a node from the fleet", api.RemoveRequest{}, nil, ""},
	{"POST /v1/nodes/{node}/confirm-fenced", "admin", "Confirm that a proxy is stopped", nil, nil, ""},
	{"GET /v1/tokens", "admin", "List the API tokens", nil, []api.TokenStatus{}, ""},
	{"POST /v1/tokens", "admin", "Create an API token", api.TokenRequest{}, api.TokenReply{}, ""},
	{"DELETE /v1/tokens/{name}", "admin", "Revoke an API token", nil, nil, ""},
}

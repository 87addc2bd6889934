package peer

import (
	"context"
	"net/http"
	"net/url"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/doctor"
)

// Client adds the requests between sidecars to the client of the public API.
type Client struct{ *api.Client }

// SubmitReport sends the observations of this node to the leader.
func (c Client) SubmitReport(ctx context.Context, h Report) (reply ReportReply, err error) {
	return reply, c.Do(ctx, http.MethodPost, "/peer/v1/report", h, &reply)
}

// Probe asks the node to read the state of servers immediately.
func (c Client) Probe(ctx context.Context, r ProbeRequest) (reply ProbeReply, err error) {
	return reply, c.Do(ctx, http.MethodPost, "/peer/v1/probe", r, &reply)
}

// ExamineNode returns what the node found on its own host, including its ProxySQL.
func (c Client) ExamineNode(ctx context.Context) (n doctor.Node, err error) {
	return n, c.Do(ctx, http.MethodGet, "/peer/v1/doctor/node", nil, &n)
}

// PinnedSessions returns the sessions of the node's proxy that are bound to one server connection.
// A switchover disconnects them.
func (c Client) PinnedSessions(ctx context.Context) (list []diagnostics.PinnedSessions, err error) {
	return list, c.Do(ctx, http.MethodGet, "/peer/v1/doctor/node/sessions", nil, &list)
}

// PrepareProxy prepares the node's proxy for a switchover, so that its sessions can continue on
// another server.
func (c Client) PrepareProxy(ctx context.Context, r PrepareRequest) error {
	return c.Do(ctx, http.MethodPost, "/peer/v1/proxy/prepare", r, nil)
}

// AttemptPause makes one attempt to pause writes in the node's proxy.
func (c Client) AttemptPause(ctx context.Context, r AttemptRequest) (reply AttemptReply, err error) {
	return reply, c.Do(ctx, http.MethodPost, "/peer/v1/proxy/drain", r, &reply)
}

// FixProxy asks the node to correct settings of its own proxy.
func (c Client) FixProxy(ctx context.Context, fix diagnostics.Fix) error {
	return c.Do(ctx, http.MethodPost, "/peer/v1/doctor/node/fix", fix, nil)
}

// PlanRelease returns what the release of a cluster would change in the node's proxy.
func (c Client) PlanRelease(ctx context.Context, cluster string) (changes []string, err error) {
	return changes, c.Do(ctx, http.MethodGet, "/peer/v1/proxy/release?cluster="+url.QueryEscape(cluster), nil, &changes)
}

// Hello introduces this node. The leader also admits it to the fleet.
func (c Client) Hello(ctx context.Context, h Hello) (reply HelloReply, err error) {
	return reply, c.Do(ctx, http.MethodPost, "/peer/v1/hello", h, &reply)
}

// Definitions returns the keys of the commands and accounts in the node's file.
func (c Client) Definitions(ctx context.Context) (keys []string, err error) {
	return keys, c.Do(ctx, http.MethodGet, "/peer/v1/definitions", nil, &keys)
}

// SubmitAgentReport sends the report of an agent to the leader. A follower forwards it.
func (c Client) SubmitAgentReport(ctx context.Context, h AgentReport) (reply AgentReply, err error) {
	return reply, c.Do(ctx, http.MethodPost, "/agent/v1/report", h, &reply)
}

// AwaitRoutes waits until the leader has new routes for an agent. A follower forwards the request.
func (c Client) AwaitRoutes(ctx context.Context, r RoutesRequest) (routes Routes, err error) {
	return routes, c.Do(ctx, http.MethodPost, "/agent/v1/routes", r, &routes)
}

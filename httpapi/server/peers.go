package server

import (
	"context"
	"fmt"
	"net/http"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/httpapi/peer"
)

// sidecarRoutes are the requests between sidecars. Only those of agents are forwarded.
func (s *server) sidecarRoutes(node PeerService) []route {
	return []route{
		{unlisted("POST /peer/v1/report", access.Sidecar), handle(s, func(r *http.Request, h peer.Report) (any, error) {
			if err := speaksFor(r, h.Node); err != nil {
				return nil, err
			}
			h.ShareTexts()
			return node.SubmitReport(r.Context(), h)
		})},
		{unlisted("POST /peer/v1/hello", access.Sidecar), handle(s, func(r *http.Request, h peer.Hello) (any, error) {
			if err := speaksFor(r, h.Name); err != nil {
				return nil, err
			}
			return node.Hello(r.Context(), h)
		})},
		{unlisted("GET /peer/v1/definitions", access.Sidecar), handle(s, func(r *http.Request, _ none) (any, error) {
			return node.Definitions(r.Context())
		})},
		{unlisted("POST /agent/v1/report", access.Agent), onLeader(s, func(r *http.Request, h peer.AgentReport) (any, error) {
			if isLarge(r) {
				h.Wait = 0 // it would keep its turn
			}
			return node.SubmitAgentReport(r.Context(), h)
		})},
		{unlisted("POST /agent/v1/routes", access.Agent), onLeader(s, func(r *http.Request, q peer.RoutesRequest) (any, error) {
			callerOf(r).endTurn() // from now on it only waits
			return node.AwaitRoutes(r.Context(), q)
		})},
		{unlisted("POST /agent/v1/setup", access.Agent), onLeader(s, func(r *http.Request, q peer.SetupReport) (any, error) {
			return node.SubmitSetup(r.Context(), q)
		})},
		{unlisted("POST /peer/v1/proxy/setup", access.Sidecar), handle(s, func(r *http.Request, q peer.SetupRequest) (any, error) {
			return node.ProxySetup(r.Context(), q)
		})},
		{unlisted("GET /peer/v1/proxy/release", access.Sidecar), handle(s, func(r *http.Request, _ none) (any, error) {
			return node.PlanRelease(r.Context(), r.URL.Query().Get("cluster"))
		})},
		{unlisted("POST /peer/v1/probe", access.Sidecar), handle(s, func(r *http.Request, p peer.ProbeRequest) (any, error) {
			return node.Probe(r.Context(), p)
		})},
		{unlisted("GET /peer/v1/doctor/node", access.Sidecar), handle(s, func(r *http.Request, _ none) (any, error) {
			return node.ExamineNode(r.Context())
		})},
		{unlisted("GET /peer/v1/doctor/node/sessions", access.Sidecar), handle(s, func(r *http.Request, _ none) (any, error) {
			return node.PinnedSessions(r.Context())
		})},
		{unlisted("POST /peer/v1/proxy/prepare", access.Sidecar),
			handle(s, func(r *http.Request, p peer.PrepareRequest) (any, error) {
				return nil, node.PrepareProxy(r.Context(), p)
			})},
		{unlisted("POST /peer/v1/proxy/drain", access.Sidecar),
			handle(s, func(r *http.Request, d peer.AttemptRequest) (any, error) { return node.AttemptPause(r.Context(), d) })},
		{unlisted("POST /peer/v1/doctor/node/fix", access.Sidecar),
			handle(s, func(r *http.Request, fix diagnostics.Fix) (any, error) {
				return nil, node.FixProxy(r.Context(), fix)
			})},
	}
}

// speaksFor returns an error if a message names another node than the certificate of its sender.
// Without certificates it accepts every name.
func speaksFor(r *http.Request, name string) error {
	if id, certified := access.IdentityOf(r.Context()); certified && id.Node != name {
		return fmt.Errorf("%w: the message claims to be from node %.100q, but the certificate belongs to %s",
			api.ErrForbidden, name, id.Node)
	}
	return nil
}

// PeerService answers the requests of other sidecars.
type PeerService interface {
	// SubmitReport processes the report of another sidecar. Only the leader can do that.
	SubmitReport(ctx context.Context, h peer.Report) (peer.ReportReply, error)
	Hello(ctx context.Context, h peer.Hello) (peer.HelloReply, error)
	Definitions(ctx context.Context) ([]string, error)
	SubmitAgentReport(ctx context.Context, h peer.AgentReport) (peer.AgentReply, error)
	AwaitRoutes(ctx context.Context, r peer.RoutesRequest) (peer.Routes, error)
	PlanRelease(ctx context.Context, cluster string) ([]string, error)
	Probe(ctx context.Context, r peer.ProbeRequest) (peer.ProbeReply, error)
	ExamineNode(ctx context.Context) (doctor.Node, error)
	PinnedSessions(ctx context.Context) ([]diagnostics.PinnedSessions, error)
	PrepareProxy(ctx context.Context, r peer.PrepareRequest) error
	// AttemptPause makes one attempt to pause writes in this node's proxy.
	AttemptPause(ctx context.Context, r peer.AttemptRequest) (peer.AttemptReply, error)
	ProxySetup(ctx context.Context, r peer.SetupRequest) (*doctor.Setup, error)
	SubmitSetup(ctx context.Context, r peer.SetupReport) (peer.SetupReply, error)
	FixProxy(ctx context.Context, fix diagnostics.Fix) error
}

package requests

import (
	"context"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/internal/xslices"
)

// Probe reads servers now, as the leader requested.
func (s *Handlers) Probe(ctx context.Context, r peer.ProbeRequest) (peer.ProbeReply, error) {
	views := s.Observer.ProbeNow(ctx, r.Servers, r.RefreshOnly)
	now := time.Now()
	aged := xslices.Map(views, func(v topology.View) peer.AgedView { return peer.Age(v, now) })
	return peer.ProbeReply{Node: s.Settings.Node, Views: aged}, nil
}

// SubmitReport receives the report of a sidecar. Only the leader accepts it.
func (s *Handlers) SubmitReport(ctx context.Context, h peer.Report) (peer.ReportReply, error) {
	t := s.Leading()
	if t == nil {
		return peer.ReportReply{}, s.FollowerError("accept the report")
	}
	reply, err := t.Receiver.Receive(ctx, h)
	reply.IsCutOff, reply.LacksUsers = t.IsCutOff(h.Node), s.Checkup.LacksUsers(h.Node)
	return reply, err
}

// Hello answers the greeting of another voter.
func (s *Handlers) Hello(ctx context.Context, h peer.Hello) (peer.HelloReply, error) {
	return s.Greeter.Answer(ctx, h)
}

// SubmitAgentReport receives the report of an agent. Only the leader accepts it.
func (s *Handlers) SubmitAgentReport(ctx context.Context, h peer.AgentReport) (peer.AgentReply, error) {
	t := s.Leading()
	if t == nil {
		return peer.AgentReply{}, s.FollowerError("accept the report")
	}
	reply, err := t.Receiver.ReceiveAgent(ctx, h, t.Ended())
	reply.LacksUsers = s.Checkup.LacksUsers(h.Report.Node)
	return reply, err
}

// AwaitRoutes waits until there are new routes for an agent. Only the leader can do that.
func (s *Handlers) AwaitRoutes(ctx context.Context, r peer.RoutesRequest) (peer.Routes, error) {
	t := s.Leading()
	if t == nil {
		return peer.Routes{}, s.FollowerError("provide the routes")
	}
	return t.Receiver.AwaitRoutes(ctx, r, t.Ended())
}

// Definitions returns the keys of the commands and accounts in this node's file.
func (s *Handlers) Definitions(context.Context) ([]string, error) {
	return s.Settings.Current().Definitions(), nil
}

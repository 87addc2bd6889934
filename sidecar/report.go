package sidecar

import (
	"context"
	"time"

	"github.com/remora-ha/remora/httpapi/peer"
)

// Probe reads servers now, as the leader requested.
func (s *Sidecar) Probe(ctx context.Context, r peer.ProbeRequest) (peer.ProbeReply, error) {
	reply := peer.ProbeReply{Node: s.cfg.Node}
	views := s.observer.ProbeNow(ctx, r.Servers, r.RefreshOnly)
	now := time.Now()
	for _, v := range views {
		reply.Views = append(reply.Views, peer.Age(v, now))
	}
	return reply, nil
}

// SubmitReport receives the report of a sidecar. Only the leader accepts it.
func (s *Sidecar) SubmitReport(ctx context.Context, h peer.Report) (peer.ReportReply, error) {
	t := s.leading()
	if t == nil {
		return peer.ReportReply{}, s.errFollower("accept the report")
	}
	reply, err := t.Receiver.Receive(ctx, h)
	reply.IsCutOff = t.IsCutOff(h.Node)
	return reply, err
}

package sidecar

import (
	"context"
	"time"

	"github.com/remora-ha/remora/httpapi/peer"
)

// Probe reads instances now, as the leader requested.
func (s *Sidecar) Probe(ctx context.Context, r peer.ProbeRequest) (peer.ProbeReply, error) {
	reply := peer.ProbeReply{Node: s.cfg.Node}
	views := s.observer.ProbeNow(ctx, r.Instances, r.RefreshOnly)
	now := time.Now()
	for _, v := range views {
		reply.Views = append(reply.Views, peer.Age(v, now))
	}
	return reply, nil
}

// Heartbeat receives the heartbeat of a sidecar. Only the leader accepts it.
func (s *Sidecar) Heartbeat(ctx context.Context, h peer.Heartbeat) (peer.HeartbeatReply, error) {
	t := s.leading()
	if t == nil {
		return peer.HeartbeatReply{}, s.errFollower("accept the heartbeat")
	}
	return t.Receiver.Receive(ctx, h)
}

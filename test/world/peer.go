package world

import (
	"context"
	"syscall"
	"time"

	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/sidecar/leader"
)

// peerClient is another sidecar's API as a process reaches it.
type peerClient struct {
	from *process
	to   *node
}

// call sends a request, lets the other node answer, and returns the answer. The caller waits no
// longer than ctx: a frozen node answers nobody when it continues.
func call[T any](ctx context.Context, c peerClient, answer func(*process) (T, error)) (none T, _ error) {
	w := c.from.node.w
	if err := c.from.enter(ctx); err != nil {
		return none, err
	}
	if c.to == nil {
		return none, syscall.EHOSTUNREACH
	}
	if err := w.net.pass(ctx, c.from.node.host, c.to.host, APIPort); err != nil {
		return none, err
	}
	w.mu.Lock()
	p := c.to.running
	w.mu.Unlock()
	var reply T
	var err error = syscall.ECONNREFUSED
	if p != nil && p.sidecar != nil {
		answered := make(chan struct{})
		w.running.Go(func() {
			defer close(answered)
			reply, err = answer(p)
			if dead := p.enter(ctx); dead != nil {
				err = dead
			}
		})
		select {
		case <-answered:
		case <-ctx.Done():
			return none, ctx.Err()
		}
	}
	if lost := w.net.pass(ctx, c.to.host, c.from.node.host, APIPort); lost != nil {
		return none, lost
	}
	if err != nil {
		return none, err
	}
	return reply, nil
}

// SubmitReport implements sidecar.Peer.
func (c peerClient) SubmitReport(ctx context.Context, h peer.Report) (peer.ReportReply, error) {
	reply, err := call(ctx, c, func(p *process) (peer.ReportReply, error) {
		p.mu.Lock()
		before := p.round
		p.mu.Unlock()
		reply, err := p.sidecar.SubmitReport(ctx, h)
		if err == nil && reply.Lease > 0 {
			p.mu.Lock()
			asked := p.round > before
			p.mu.Unlock()
			p.node.w.checks.granted(p, h.Node, asked)
		}
		return reply, err
	})
	if err != nil {
		return peer.ReportReply{}, err
	}
	if err := c.from.enter(ctx); err != nil {
		return peer.ReportReply{}, err
	}
	if reply.Lease > 0 {
		c.from.mu.Lock()
		c.from.leases = append(c.from.leases, leaseGot{time.Now(), reply.Index})
		c.from.mu.Unlock()
	}
	return reply, nil
}

// Probe implements sidecar.Peer.
func (c peerClient) Probe(ctx context.Context, r peer.ProbeRequest) (peer.ProbeReply, error) {
	return call(ctx, c, func(p *process) (peer.ProbeReply, error) { return p.sidecar.Probe(ctx, r) })
}

// nodeClient reaches the proxy of another sidecar. Its other methods serve the doctor and the dry
// run, for which the sidecar of the caller answers.
type nodeClient struct {
	leader.NodeClient
	peer peerClient
}

// PrepareProxy implements leader.NodeClient.
func (c nodeClient) PrepareProxy(ctx context.Context, r peer.PrepareRequest) error {
	_, err := call(ctx, c.peer, func(p *process) (struct{}, error) { return struct{}{}, p.sidecar.PrepareProxy(ctx, r) })
	return err
}

// AttemptPause implements leader.NodeClient.
func (c nodeClient) AttemptPause(ctx context.Context, r peer.AttemptRequest) (peer.AttemptReply, error) {
	return call(ctx, c.peer, func(p *process) (peer.AttemptReply, error) { return p.sidecar.AttemptPause(ctx, r) })
}

package requests

import (
	"context"
	"fmt"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/httpapi/peer"
)

// FixProxy changes a setting of this node's proxy if the doctor's table of fixes allows it.
func (s *Handlers) FixProxy(ctx context.Context, fix diagnostics.Fix) error {
	switch why := fix.Refused(); {
	case why != nil:
		return fmt.Errorf("%w: %s", api.ErrBadInput, why)
	case fix.Proxy != s.Settings.Node || s.Ports.ProxyExaminer == nil:
		return fmt.Errorf("%w: %s has no proxy named %q", api.ErrBadInput, s.Settings.Node, fix.Proxy)
	}
	return s.Ports.ProxyExaminer.ApplyFix(ctx, fix)
}

// PrepareProxy lets the sessions of this node's proxy change servers, because a switchover will
// begin soon. During the switchover it waits for open transactions.
func (s *Handlers) PrepareProxy(ctx context.Context, r peer.PrepareRequest) error {
	if _, known := s.Specs().Clusters[r.Cluster]; !known {
		return fmt.Errorf("%w: cluster %.100q does not exist", api.ErrBadInput, r.Cluster)
	}
	if s.Ports.Proxy == nil {
		return nil
	}
	if r.Hold.For > 0 {
		s.Local.Hold(ctx, r.Cluster, r.Hold.Epoch, r.Hold.For.D())
		return nil
	}
	if r.Transactions > 0 && !r.KeepsInserts {
		return s.Local.AwaitTransactions(ctx, r.Cluster, r.Transactions.D())
	}
	return s.Local.Prepare(ctx, r.Cluster, r.KeepsInserts)
}

// AttemptPause makes one attempt to pause writes in this node's proxy.
func (s *Handlers) AttemptPause(ctx context.Context, r peer.AttemptRequest) (reply peer.AttemptReply, err error) {
	switch _, known := s.Specs().Clusters[r.Cluster]; {
	case !known:
		return reply, fmt.Errorf("%w: cluster %.100q does not exist", api.ErrBadInput, r.Cluster)
	case s.Ports.Proxy == nil:
		return reply, nil
	case r.HasFailed:
		s.Local.EndAttempt(r.Cluster)
		return reply, nil
	case r.Hold.For <= 0:
		reply.NeedsAttempts, err = s.Local.MayNeedAttempts(ctx, r.Cluster)
		return reply, err
	}
	unfinished, isHeld, err := s.Local.AttemptPause(ctx, r.Cluster, r.Hold.Epoch, min(r.Hold.For.D(), model.MaxHold))
	return peer.AttemptReply{WasSkipped: !isHeld, Unfinished: unfinished}, err
}

// PinnedSessions returns the sessions of this node's proxy that cannot change servers.
func (s *Handlers) PinnedSessions(ctx context.Context) ([]diagnostics.PinnedSessions, error) {
	if s.Ports.ProxyExaminer == nil {
		return nil, nil
	}
	return s.Ports.ProxyExaminer.PinnedSessions(ctx)
}

// PlanRelease returns what the release of a cluster would change in this node's proxy.
func (s *Handlers) PlanRelease(ctx context.Context, cluster string) ([]string, error) {
	c, known := s.Specs().Clusters[cluster]
	if !known || s.Ports.Proxy == nil {
		return nil, fmt.Errorf("%w: %s has no proxy for cluster %.100q", api.ErrBadInput, s.Settings.Node, cluster)
	}
	return s.Ports.Proxy.Release(ctx, s.Ports.Consensus.State().Clusters[cluster].Desired(), c.Hostgroups, true)
}

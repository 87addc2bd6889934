package sidecar

import (
	"context"
	"math/rand/v2"
	"reflect"
	"time"

	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/internal/async"
)

// setupSender tells the leader the users and rules of an agent's proxy.
type setupSender struct {
	read func(ctx context.Context, key string) (*doctor.Setup, error)
	send func(ctx context.Context, r peer.SetupReport) (peer.SetupReply, error)

	key  string
	sent *doctor.Setup // what the leader has; nil: nothing
}

// sendSetups runs until ctx ends. The pauses are random, so that agents do not all send at once.
func (a *Agent) sendSetups(ctx context.Context) {
	a.mu.Lock()
	secret := a.identity.Secret
	a.mu.Unlock()
	sender := setupSender{
		read: func(ctx context.Context, key string) (*doctor.Setup, error) {
			return readSetup(ctx, &a.cfg, a.ports.ProxySetup, key)
		},
		send: func(ctx context.Context, r peer.SetupReport) (peer.SetupReply, error) {
			r.Node, r.Secret = a.cfg.Node, secret
			return a.ports.SetupClient(a.target()).SubmitSetup(ctx, r)
		},
	}
	for pause := setupInterval; async.Sleep(ctx, pause/2+rand.N(pause/2)); { //nolint:gosec // no secret
		pause = sender.next(ctx)
	}
}

// next sends one report, and returns the pause before the next one.
func (s *setupSender) next(ctx context.Context) time.Duration {
	ctx, cancel := context.WithTimeout(ctx, agentSetupInterval)
	defer cancel()
	report, pause := peer.SetupReport{Key: s.key}, agentSetupInterval
	var setup *doctor.Setup
	if s.key != "" {
		var err error
		if setup, err = s.read(ctx, s.key); err != nil {
			report.Error, pause = topology.ErrorText(err), setupRetry
		} else if !reflect.DeepEqual(setup, s.sent) {
			report.Setup = setup
		}
	}
	reply, err := s.send(ctx, report)
	switch s.sent = nil; {
	case err != nil:
		return setupRetry
	case !reply.IsKnown:
		s.key = reply.Key
		return setupInterval
	}
	s.sent = setup
	return pause
}

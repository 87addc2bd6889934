package checkup

import (
	"context"
	"math/rand/v2"
	"reflect"
	"time"

	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/external"
)

// setupSender tells the leader the users and rules of an agent's proxy.
type setupSender struct {
	read func(ctx context.Context, key string) (*doctor.Setup, error)
	send func(ctx context.Context, r peer.SetupReport) (peer.SetupReply, error)

	key  string
	sent *doctor.Setup // what the leader has; nil: nothing
}

// SendSetups tells the leader the users and rules of an agent's proxy until ctx ends. The pauses
// are random, so that agents do not all send at once.
func SendSetups(ctx context.Context, cfg *config.Config, read external.ProxySetup,
	send func(context.Context, peer.SetupReport) (peer.SetupReply, error)) {
	sender := setupSender{send: send, read: func(ctx context.Context, key string) (*doctor.Setup, error) {
		return ReadSetup(ctx, cfg, read, key)
	}}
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

package bench

import (
	"context"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/fleet"
)

func withTwoServers(o *fleet.Options) {
	o.Topology.Servers = 2
	o.Policy += "\nsemi_sync: {blocked: degrade}"
}

// killOnlyReplica measures how long writes wait until the primary runs alone.
func killOnlyReplica(ctx context.Context, r *Run) error {
	const limit = 3000 // milliseconds
	r.SetLimit(writesBack, 0, limit)
	opts := measured()
	withTwoServers(&opts)
	return r.rounds(ctx, opts, func(ctx context.Context, s *stage, _ int) error {
		load, err := s.clients(ctx, 16)
		if err != nil {
			return err
		}
		defer load.Stop()
		replica, killed := s.f.DB.Servers[1], time.Now()
		if err := replica.Kill(); err != nil {
			return err
		}
		back, err := load.First(ctx, time.Now())
		if err != nil {
			return err
		}
		load.Stop()
		s.AddTime(writesBack, back.Sub(killed))
		took, err := s.f.ReturnServer(ctx, replica)
		if err != nil {
			return err
		}
		s.AddTime("replica back", took)
		if err := s.f.CaughtUp(ctx); err != nil {
			return err
		}
		return s.awaitReadiness(ctx, model.ReadyWithoutLoss) // the next round must not begin with a lone primary
	})
}

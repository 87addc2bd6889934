package bench

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/scale"
)

// idleCost measures each process of a fleet without clients.
func idleCost(ctx context.Context, r *Run) error {
	return r.InLab(ctx, func(ctx context.Context, l *lab.Lab) error {
		opts := measured()
		opts.StandIn, opts.Binary, opts.Topology.Server.Flavor = r.StandIn, r.Binary, r.Flavor
		s, err := r.start(ctx, l, opts)
		if err != nil {
			return err
		}
		agent, agentErr := s.f.AddAgent(ctx, "idle")
		leader, err := s.f.Leader(ctx)
		if err := cmp.Or(agentErr, err, wait(ctx, 3*warm)); err != nil {
			return err
		}
		follower, _ := xslices.Find(s.f.Sidecars, func(p *lab.Process) bool { return p != leader })
		pids := map[string]int{"leader": leader.PID(), "follower": follower.PID(), "agent": agent.PID(),
			"proxy": agent.Proxy.PID()}
		for range r.N {
			before, beforeErr := cpuTimes(pids)
			waitErr := wait(ctx, idleTime)
			after, err := cpuTimes(pids)
			if err := cmp.Or(beforeErr, waitErr, err); err != nil {
				return err
			}
			for _, name := range slices.Sorted(maps.Keys(pids)) {
				r.Add(name+": CPU time in a second", "ms", ms(after[name]-before[name])/idleTime.Seconds())
			}
		}
		return nil
	})
}

func cpuTimes(pids map[string]int) (map[string]time.Duration, error) {
	times := map[string]time.Duration{}
	for name, pid := range pids {
		usage, err := scale.UsageOf(pid)
		if err != nil {
			return nil, err
		}
		times[name] = usage.CPU
	}
	return times, nil
}

package bench

import (
	"context"
)

const switchoverWriters = 16

func switchovers() []Measurement {
	return []Measurement{
		{Name: "switchover", About: "a planned change under load, from another node each time", Times: 20, Run: switchover},
		{Name: "switchover-sysbench", About: "a planned change under 32 sysbench threads", Times: 10,
			Run: sysbenchSwitchover},
	}
}

func switchover(ctx context.Context, r *Run) error {
	r.SetLimit(longestPause, 300, 0)
	return r.rounds(ctx, measured(), switchoverOf(switchoverWriters))
}

func switchoverOf(writers int) func(context.Context, *stage, int) error {
	return func(ctx context.Context, s *stage, i int) error { return switchoverRound(ctx, s, i, writers) }
}

func switchoverRound(ctx context.Context, s *stage, i, writers int) error {
	load, err := s.clients(ctx, writers)
	if err != nil {
		return err
	}
	defer load.Stop()
	for _, server := range s.f.DB.Servers { // a switchover needs two more requests to end a session of root
		server.DB().SetMaxIdleConns(0)
	}
	res, err := s.f.Switchover(ctx, load, i%len(s.f.Sidecars), "")
	if err != nil {
		return err
	}
	load.Stop()
	s.AddTime(longestPause, res.Pause())
	s.addPhases(res.Recovery, res.Paused)
	s.note(res, i)
	for _, e := range res.Failures {
		s.AddViolation("a client got an error: %s", e)
	}
	return nil
}

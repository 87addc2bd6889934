package bench

import (
	"context"
	"time"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// event is something that happens to the primary in a [contest].
type event struct {
	name        string
	mostRounds  int // 0 for no limit
	needsRemora bool
	// play returns how long its command took; 0 for a fault.
	play func(context.Context, *contestant) (time.Duration, error)
}

var (
	plannedChange = event{name: "switchover", play: func(ctx context.Context, t *contestant) (time.Duration, error) {
		return t.Switchover(ctx)
	}}
	waitingChange = event{name: "waiting switchover", needsRemora: true,
		play: typing("switchover", fleet.Cluster, "--wait-for-transactions", "15s")}
	rollingRestart = event{name: "rolling restart", needsRemora: true, mostRounds: 1,
		play: typing("cluster", "rolling-restart", fleet.Cluster, "--command", "restart")}

	kill     = event{name: "kill", play: failing((*lab.Server).Kill)}
	fewKills = event{name: "kill", mostRounds: 3, play: failing((*lab.Server).Kill)}
	freeze   = event{name: "freeze", play: failing((*lab.Server).Freeze)}
	shutdown = event{name: "shutdown", play: func(ctx context.Context, t *contestant) (time.Duration, error) {
		return 0, t.Fail(ctx, t.load, func(s *lab.Server) error { return s.Stop(ctx) })
	}}
)

func typing(args ...string) func(context.Context, *contestant) (time.Duration, error) {
	return func(ctx context.Context, t *contestant) (time.Duration, error) { return t.remora.Command(ctx, args...) }
}

func failing(fault func(*lab.Server) error) func(context.Context, *contestant) (time.Duration, error) {
	return func(ctx context.Context, t *contestant) (time.Duration, error) { return 0, t.Fail(ctx, t.load, fault) }
}

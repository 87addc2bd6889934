package bench

import (
	"context"
	"time"

	"github.com/remora-ha/remora/test/applications"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// event is something that happens to the primary in a [contest].
type event struct {
	name        string
	mostRounds  int // 0 for no limit
	needsRemora bool
	// A planned event has a command, which returns its duration. Each other one has a fault.
	command func(context.Context, *contestant) (time.Duration, error)
	fault   func(context.Context, *lab.Server) error
}

var (
	plannedChange = event{name: "switchover", command: func(ctx context.Context, t *contestant) (time.Duration, error) {
		return t.Switchover(ctx)
	}}
	waitingChange = event{name: "waiting switchover", needsRemora: true,
		command: typing("switchover", fleet.Cluster, "--wait-for-transactions", "15s")}
	rollingRestart = event{name: "rolling restart", needsRemora: true, mostRounds: 1,
		command: typing("cluster", "rolling-restart", fleet.Cluster, "--command", "restart")}

	kill     = event{name: "kill", fault: func(_ context.Context, s *lab.Server) error { return s.Kill() }}
	fewKills = event{name: "kill", mostRounds: 3, fault: kill.fault}
	freeze   = event{name: "freeze", fault: func(_ context.Context, s *lab.Server) error { return s.Freeze() }}
	shutdown = event{name: "shutdown", fault: func(ctx context.Context, s *lab.Server) error { return s.Stop(ctx) }}
)

func typing(args ...string) func(context.Context, *contestant) (time.Duration, error) {
	return func(ctx context.Context, t *contestant) (time.Duration, error) { return t.remora.Command(ctx, args...) }
}

// play returns the duration of the command, or what ends the fault.
func (e event) play(ctx context.Context, t *contestant, load *lab.Load) (time.Duration, applications.Restore, error) {
	if e.fault == nil {
		took, err := e.command(ctx, t)
		return took, func(context.Context) error { return nil }, err
	}
	restore, err := t.Fail(ctx, load, func(s *lab.Server) error { return e.fault(ctx, s) })
	return 0, restore, err
}

package world

import (
	"context"
	"time"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/hooks"
)

// restarter gives a sidecar what a rolling restart needs: a command, and preflights that pass.
type restarter struct{ p *process }

// Run implements leader.Commands. The command line is the address of a server.
func (r restarter) Run(ctx context.Context, c hooks.Command) hooks.Result {
	if err := r.p.enter(ctx); err != nil {
		return hooks.Result{Err: err}
	}
	return hooks.Result{Err: r.p.node.w.options.Restart(topology.Addr(c.Args[len(c.Args)-1]))}
}

// Test implements leader.Tester.
func (restarter) Test(_ context.Context, a topology.Addr, _ bool) model.ServerTest {
	return model.ServerTest{Server: a, At: time.Now(), Preflight: model.Preflight{At: time.Now(), HasReadClients: true}}
}

// Login implements leader.Tester.
func (r restarter) Login(ctx context.Context, a topology.Addr, _ bool) model.ServerTest {
	return r.Test(ctx, a, false)
}

// LongTransactions implements leader.Tester.
func (restarter) LongTransactions(context.Context, topology.Addr) ([]string, error) { return nil, nil }

// OpenTransactions implements leader.Tester.
func (restarter) OpenTransactions(context.Context, topology.Addr) (open []uint64, idle int, err error) {
	return nil, 0, nil
}

// SessionUsers implements leader.Tester.
func (restarter) SessionUsers(context.Context, topology.Addr) ([]string, error) { return nil, nil }

// AwaitShortTransactions implements leader.Tester.
func (restarter) AwaitShortTransactions(context.Context, topology.Addr) error { return nil }

// StoredPrograms implements leader.Tester.
func (restarter) StoredPrograms(context.Context, topology.Addr) (diagnostics.StoredPrograms, error) {
	return diagnostics.StoredPrograms{WereRead: true}, nil
}

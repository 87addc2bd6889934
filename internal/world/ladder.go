package world

import (
	"context"
	"time"

	"github.com/remora-ha/remora/sidecar/proxy"
	"github.com/remora-ha/remora/topology"
)

// ladder simulates one cutoff method: it kills a proxy that hangs, and the proxy restarts.
type ladder struct{ admin }

// ladder is nil in a world without one.
func (w *World) ladder(p *process) proxy.Cutoff {
	if !w.options.KillHungProxy {
		return nil
	}
	return ladder{admin{p, p.node.proxy}}
}

// angelTime is how long the angel takes.
const angelTime = time.Second

// Disconnect implements proxy.Cutoff.
func (l ladder) Disconnect(ctx context.Context, _ string, _ []topology.Addr) (proxy.CutoffResult, error) {
	if err := l.p.enter(ctx); err != nil {
		return proxy.CutoffResult{}, err
	}
	l.x.w.event("%s: cuts its proxy off", l.x.name)
	l.x.crash()
	l.x.unfreeze()
	time.AfterFunc(angelTime, l.x.restart)
	return proxy.CutoffResult{Method: "stopped"}, nil
}

// Release implements proxy.Cutoff.
func (ladder) Release(context.Context, string) error { return nil }

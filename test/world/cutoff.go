package world

import (
	"context"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/sidecar/proxy"
)

// cutoffMethod simulates one cutoff method: it kills a proxy that hangs, and the proxy restarts.
type cutoffMethod struct{ admin }

// cutoff returns the cutoff method of a process, or nil if the world has none.
func (w *World) cutoff(p *process) proxy.Cutoff {
	if !w.options.KillHungProxy {
		return nil
	}
	return cutoffMethod{admin{p, p.node.proxy}}
}

// angelTime is how long ProxySQL's angel process takes to restart it.
const angelTime = time.Second

// Disconnect implements proxy.Cutoff.
func (c cutoffMethod) Disconnect(ctx context.Context, _ string, _ []topology.Addr) (proxy.CutoffResult, error) {
	if err := c.p.enter(ctx); err != nil {
		return proxy.CutoffResult{}, err
	}
	c.x.w.event("%s: cuts its proxy off", c.x.name)
	_, end := c.x.w.declare(Fault{Kind: KillProxy, Who: []string{c.x.name}})
	c.x.crash()
	c.x.unfreeze()
	time.AfterFunc(angelTime, func() {
		c.x.restart()
		end()
	})
	return proxy.CutoffResult{Method: "stopped"}, nil
}

// Release implements proxy.Cutoff.
func (cutoffMethod) Release(context.Context, string) error { return nil }

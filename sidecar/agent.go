package sidecar

import (
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/sidecar/agent"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/external"
)

// Agent is the process of an [agent.Agent].
type Agent struct {
	*agent.Agent

	reloader *reloader
	alive    atomic.Pointer[time.Time]
}

// NewAgent returns an Agent that can reload its configuration.
func NewAgent(cfg config.Config, ports external.Ports, voters agent.Voters, log *slog.Logger, version string) (*Agent, error) {
	cfg.EnableReload()
	node, err := agent.New(cfg, ports, voters, log, version)
	if err != nil {
		return nil, err
	}
	a := &Agent{Agent: node, reloader: &reloader{cfg: &cfg, log: log, specs: node.Specs}}
	node.Notices, node.Alive = a.reloader.notices, func() { noteAlive(&a.alive) }
	return a, nil
}

// Health is like [Sidecar.Health].
func (a *Agent) Health() (alive, ready error) { return hung(&a.alive), a.Unready() }

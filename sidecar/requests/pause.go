package requests

import (
	"context"
	"fmt"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/httpapi/server"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/leader"
)

func (s *Handlers) pauseRoutes() []server.Route {
	return []server.Route{
		server.Call(api.PauseFleet, s.Pause),
		server.Call(api.PauseCluster, s.Pause),
		server.Command(api.ResumeFleet, s.Resume),
		server.Command(api.ResumeCluster, s.Resume),
	}
}

// settlePause is how long a pause waits for decisions that were made before it. A recovery that
// starts because of one is reported.
const settlePause = 2 * time.Second

// Pause pauses the automatic actions of a cluster, or of all clusters if the name is empty. It
// returns the recoveries that are running, which Remora completes.
func (s *Handlers) Pause(ctx context.Context, cluster string, r api.PauseRequest) (reply api.PauseReply, err error) {
	now := s.FleetTime()
	p := model.Paused{By: r.By, Reason: r.Reason, At: now}
	switch {
	case r.For < 0:
		return reply, fmt.Errorf("%w: invalid pause duration %s", api.ErrBadInput, r.For)
	case r.By == "":
		return reply, fmt.Errorf("%w: a pause requires the requester's name in the `by` field",
			api.ErrBadInput)
	case r.For > 0:
		p.Until = now.Add(r.For.D())
	}
	state := s.Ports.Consensus.State()
	before := state.Paused
	if cluster != "" {
		before = state.Clusters[cluster].Paused
	}
	reply.Replaced = before.Current(now)
	t, err := s.changePause(ctx, cluster, ledger.Command{At: now, Pause: &ledger.Pause{Cluster: cluster, Paused: p}})
	if err != nil {
		return reply, err
	}
	s.Log.Warn("automatic actions paused", "cluster", cluster, "by", r.By, "until", p.Until, "reason", r.Reason)
	bounded, cancel := context.WithTimeout(ctx, settlePause)
	defer cancel()
	reply.Running = []string{}
	clusters := []string{cluster}
	if cluster == "" {
		clusters = s.Specs().Names()
	}
	t.AwaitCycles(bounded, clusters)
	for _, name := range clusters {
		if in := s.Ports.Consensus.State().Clusters[name].Intent; in != nil {
			reply.Running = append(reply.Running, in.ID)
		}
	}
	return reply, nil
}

// Resume ends the pause of a cluster, or that of the fleet if the name is empty.
func (s *Handlers) Resume(ctx context.Context, cluster string, r api.ResumeRequest) error {
	if _, err := s.changePause(ctx, cluster, ledger.Command{By: r.By, At: s.FleetTime(),
		Resume: &ledger.Resume{Cluster: cluster}}); err != nil {
		return err
	}
	s.Log.Info("automatic actions resumed", "cluster", cluster, "by", r.By)
	return nil
}

// changePause commits a command about a cluster or the fleet. It returns the current term.
func (s *Handlers) changePause(ctx context.Context, cluster string, cmd ledger.Command) (*leader.Term, error) {
	t := s.Leading()
	switch {
	case t == nil:
		return nil, s.FollowerError("pause or resume")
	case cluster != "":
		return t, s.submit(ctx, cluster, cmd)
	}
	return t, s.commit(ctx, "pause or resume", cmd)
}

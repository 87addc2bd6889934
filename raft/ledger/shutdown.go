package ledger

import (
	"fmt"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// FeatureShutdown names the [Feature] that fences the proxies when MySQL shuts down.
const FeatureShutdown = "shutdown"

// NoteShutdown records a shutdown of the primary, or its end. See [Cluster.Desired] for its fence.
type NoteShutdown struct {
	Cluster string        `json:"cluster"`
	Server  topology.Addr `json:"server"`
	// Shutdown is nil if the server answers again.
	Shutdown *model.Shutdown `json:"shutdown,omitzero"`
}

func (n *NoteShutdown) cluster() string { return n.Cluster }

func (n *NoteShutdown) change(s *State, c *Cluster, e entry) Result {
	switch {
	case n.Server != c.Route.Writer || c.Route.Epoch == 0:
		return refuse(RuleNotTheWriter, "%s is not the primary", orNone(n.Server))
	case c.Observed && n.Shutdown != nil:
		return refuse(RuleObserved, "cluster %s is in observe mode", c.Name)
	case n.Shutdown == nil && c.Intent != nil: // the end of the fence needs a new route
		return c.refuseRunning()
	case n.Shutdown == nil:
		if c.isFencedForShutdown() {
			c.setRoute(c.Route.Writer, c.Route.Readers, nil, e)
		}
		c.Shutdown = nil
		return Result{Epoch: c.Route.Epoch}
	}
	next := *n.Shutdown
	switch {
	case c.isFencedForShutdown():
		next.IsAnnounced, next.Epoch = true, c.Shutdown.Epoch
	case next.IsAnnounced && c.Intent != nil && c.Desired().Mode == topology.Fenced:
		next.Epoch = c.Desired().Epoch
	case next.IsAnnounced:
		next.Epoch = e.epoch
		s.note(e, event.Event{Kind: event.RecoveryStep, Cluster: c.Name, Server: n.Server,
			Message: fmt.Sprintf("Primary %s is shutting down, so Remora fences the proxies.", n.Server)})
	}
	c.Shutdown = &next
	return Result{Epoch: next.Epoch}
}

func (c Cluster) isFencedForShutdown() bool { return c.Shutdown != nil && c.Shutdown.IsAnnounced }

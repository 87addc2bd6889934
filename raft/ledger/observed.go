package ledger

import (
	"fmt"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model"
)

// Manage ends the observe mode of a cluster. From then on the proxies apply the route, which gets
// a new epoch.
type Manage struct {
	Cluster string `json:"cluster"`
	Expect  uint64 `json:"expect"` // as in [SetRoute]
}

func (t *Manage) cluster() string { return t.Cluster }

func (t *Manage) change(s *State, c *Cluster, e entry) Result {
	switch {
	case !c.Observed:
		return refuse(RuleObserved, "Remora already manages %s", c.Name)
	case c.Route.Writer == "":
		return refuse(RuleNotTheWriter, "the primary of %s is not known yet", c.Name)
	case t.Expect != c.Route.Epoch:
		return c.refuseStale(t.Expect)
	}
	c.setRoute(c.Route.Writer, c.Route.Readers, nil, e)
	c.Observed = false
	s.note(e, event.Event{Kind: event.Managed, Cluster: c.Name, Server: c.Route.Writer,
		Message: fmt.Sprintf("Remora now manages %s. The primary is %s.", c.Name, c.Route.Writer)})
	return Result{Epoch: e.epoch}
}

// Release returns a cluster to observe mode. The route gets a new epoch, at which each sidecar
// removes its changes from its proxy.
type Release struct {
	Cluster string `json:"cluster"`
	Expect  uint64 `json:"expect"` // as in [SetRoute]
}

func (r *Release) cluster() string { return r.Cluster }

func (r *Release) change(s *State, c *Cluster, e entry) Result {
	switch {
	case c.Observed:
		return refuse(RuleObserved, "cluster %s is already in observe mode", c.Name)
	case c.Intent != nil:
		return c.refuseRunning()
	case c.Route.Writer == "":
		return refuse(RuleNotTheWriter, "the primary of %s is not known yet", c.Name)
	case r.Expect != c.Route.Epoch:
		return c.refuseStale(r.Expect)
	}
	for _, a := range c.Servers {
		if c.Records.Of(a).Undo.Has(model.RelaxedSyncing) {
			return refuse(RuleObserved, "Remora has to restore the syncing on %s first; try again when that server "+
				"answers and no switchover waits for it, or forget the server", a)
		}
	}
	s.interruptMoves(c, e, "the cluster was released")
	c.Observed, c.Records = true, c.Records.WithAll(endManual)
	c.setRoute(c.Route.Writer, c.Route.Readers, nil, e)
	s.note(e, observedEvent(c.Name))
	return Result{Epoch: e.epoch}
}

func observedEvent(cluster string) event.Event {
	return event.Event{Kind: event.Observed, Cluster: cluster,
		Message: fmt.Sprintf("Remora is observing %s and will not change anything until you run `remora cluster manage %s`.",
			cluster, cluster)}
}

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
	// KeepsSettings sets [Cluster.KeepsSettings], also in a cluster that is managed already.
	KeepsSettings bool `json:"keeps_settings,omitzero" feature:"kept_settings"`
}

func (t *Manage) cluster() string { return t.Cluster }

func (t *Manage) change(s *State, c *Cluster, e entry) Result {
	switch {
	case !c.Observed && t.KeepsSettings && !c.KeepsSettings:
		c.KeepsSettings = true
		s.note(e, event.Event{Kind: event.Managed, Cluster: c.Name, Server: c.Route.Writer,
			Message: fmt.Sprintf("Remora now keeps the settings of the servers of %s after each restart.", c.Name)})
		return Result{Epoch: c.Route.Epoch}
	case !c.Observed:
		return refuse(RuleObserved, "Remora already manages %s", c.Name)
	case c.Route.Writer == "":
		return refuse(RuleNotTheWriter, "the primary of %s is not known yet", c.Name)
	case t.Expect != c.Route.Epoch:
		return c.refuseStale(t.Expect)
	}
	c.setRoute(c.Route.Writer, c.Route.Readers, nil, e)
	c.Observed, c.AwaitsChecks, c.KeepsSettings = false, false, t.KeepsSettings
	s.note(e, event.Event{Kind: event.Managed, Cluster: c.Name, Server: c.Route.Writer,
		Message: fmt.Sprintf("Remora now manages %s. The primary is %s.", c.Name, c.Route.Writer)})
	return Result{Epoch: e.epoch}
}

const keptSettings = "kept_settings"

// Keeping reports whether Remora may set the kept settings of a cluster, or would after [Manage] if
// it is observed. awaitsConsent is true if it is managed, and Manage would still allow that.
func (s *State) Keeping(cluster string) (keeps, awaitsConsent bool) {
	isOn := s.Has(keptSettings)
	c, exists := s.Clusters[cluster]
	keeps = isOn && (c.KeepsSettings || !exists || c.Observed)
	return keeps, isOn && !keeps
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
	case c.AwaitsChecks: // no proxy has had a route
		c.AwaitsChecks = false
		s.note(e, observedEvent(c.Name))
		return Result{}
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

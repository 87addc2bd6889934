package ledger

import (
	"fmt"

	"github.com/remora-ha/remora/api/event"
)

// Manage ends the observe mode of a cluster. From then on the proxies apply the route, which gets
// a new epoch.
type Manage struct {
	Cluster string `json:"cluster"`
	Expect  uint64 `json:"expect"` // as in [SetRoute]
}

func (t *Manage) apply(s *State, e entry) Result {
	const action = "taking over"
	c, refusal := s.cluster(t.Cluster, action)
	switch {
	case refusal.Refused != "":
		return refusal
	case !c.Observed:
		return refuse(RuleObserved, "%s cluster %s is refused: Remora already controls it", action, c.Name)
	case c.Route.Writer == "":
		return refuse(RuleNotTheWriter, "%s cluster %s is refused: its primary is not known yet", action, c.Name)
	case t.Expect != c.Route.Epoch:
		return refuseStale(action, c, t.Expect)
	}
	c.Observed = false
	c.Route = c.newRoute(c.Route.Writer, c.Route.Readers, e)
	s.Clusters[c.Name] = c
	s.note(e, event.Event{Kind: event.Managed, Cluster: c.Name, Instance: c.Route.Writer,
		Message: fmt.Sprintf("Remora controls %s now. The primary is %s.", c.Name, c.Route.Writer)})
	return Result{Epoch: e.epoch}
}

func observedEvent(cluster string) event.Event {
	return event.Event{Kind: event.Observed, Cluster: cluster,
		Message: fmt.Sprintf("Remora observes %s. It changes nothing there until `remora manage %s`.", cluster, cluster)}
}

// Observes says whether Remora only monitors a cluster. For a cluster that is not in the ledger
// yet, the configuration decides.
func (s *State) Observes(cluster string, configured bool) bool {
	if c, known := s.Clusters[cluster]; known {
		return c.Observed
	}
	return configured
}

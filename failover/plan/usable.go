package plan

import "github.com/remora-ha/remora/failover/topology"

// eventsOf lists the scheduled events of an instance by its last reading; nil: unknown.
func eventsOf(p *Planner, a topology.Addr) *topology.Events {
	if st := p.Snapshot.State(a); st != nil {
		return st.Events
	}
	return nil
}

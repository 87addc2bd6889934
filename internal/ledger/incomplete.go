package ledger

import (
	"slices"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/topology"
)

func (r *RecordIncomplete) cluster() string { return r.Cluster }

func (r *RecordIncomplete) change(_ *State, c *Cluster, _ entry) Result {
	c.Incomplete = filtered(r.Incomplete, func(x failover.Incomplete) bool {
		return !c.knows(x.Instance) || !c.knows(x.Primary)
	})
	return Result{}
}

// afterClone returns the list of incomplete instances after an instance got a copy of the writer's
// data.
func (c Cluster) afterClone(a topology.Addr) (list []failover.Incomplete) {
	for _, x := range c.Incomplete {
		switch {
		case x.Primary == a:
			continue // the rows that the others lack do not exist any more
		case x.Instance == a:
			x.Cloned = !c.lacksRowsOf(c.Route.Writer, x.Primary)
		case x.Instance == c.Route.Writer && !x.Cloned && !slices.ContainsFunc(c.Incomplete,
			func(o failover.Incomplete) bool { return o.Instance == a && o.Primary == x.Primary }):
			list = append(list, failover.Incomplete{Instance: a, Primary: x.Primary, Since: x.Since, Reason: x.Reason})
		}
		list = append(list, x)
	}
	return list
}

func (c Cluster) lacksRowsOf(a, primary topology.Addr) bool {
	return slices.ContainsFunc(c.Incomplete, func(x failover.Incomplete) bool {
		return x.Instance == a && x.Primary == primary && !x.Cloned
	})
}

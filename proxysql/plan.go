package proxysql

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/model/topology"
)

// plan contains the changes that a route requires, computed from one state.
type plan struct {
	rows    []row    // the managed rows that memory must contain
	memory  []change // necessary changes in memory
	runtime []change // differences in runtime
	limit   bool     // max_num_online_servers must be set in memory
	online  int      // the wanted max_num_online_servers
	publish bool     // LOAD is necessary
}

// makePlan compares a state with a route.
func makePlan(s *state, route topology.Route, hg Hostgroups, hasAttributes bool) plan {
	wanted := want(route, hg)
	p := plan{rows: wantRows(s.memory, s.runtime, wanted, hg)}
	p.memory = diff(s.memory, p.rows)
	loaded, runtime := slices.Clone(p.rows), byKey(s.runtime)
	for n, r := range loaded {
		if have, ok := runtime[r.key()]; ok && wanted[r.place()].Weight == 0 {
			loaded[n].Weight = have.Weight // the operator decides when to load another weight
		}
	}
	p.runtime = diffRuntime(s.runtime, loaded, hg)
	p.online = onlineLimit(route)
	p.limit = hasAttributes && s.limit != p.online
	p.publish = len(p.runtime) > 0 || (hasAttributes && s.runtimeLimit != p.online)
	for _, c := range s.claims {
		p.publish = p.publish || isRuntime(c.table)
	}
	return p
}

// keepWeight is the weight of a row in an update that does not change it.
const keepWeight = -1

// updates returns the rows for an update. It sets only the weights that must change, because the
// operator may have changed others since the reading.
func (p plan) updates() []row {
	rows := slices.Clone(p.rows)
	for n, r := range rows {
		if !slices.ContainsFunc(p.memory, func(c change) bool {
			return c.Row.key() == r.key() && (c.Have == nil || c.Have.Weight != r.Weight)
		}) {
			rows[n].Weight = keepWeight
		}
	}
	return rows
}

// settled reports whether nothing has to be changed for the epoch.
func (p plan) settled(s *state, epoch uint64) bool {
	hasChanges := len(p.memory) > 0 || p.limit || p.publish
	return s.epoch == epoch && !hasChanges && len(s.claims) == 0
}

// describe lists the changes of a plan for an operator who has not applied it yet.
func (p plan) describe(hg Hostgroups) (list []string) {
	for _, c := range p.memory {
		switch r := c.Row; {
		case c.Have == nil:
			list = append(list, fmt.Sprintf("add %s to hostgroup %d as %s", r.addr(), r.Hostgroup, r.Status))
		case c.Have.Status != r.Status:
			list = append(list, fmt.Sprintf("set %s %s in hostgroup %d (currently %s)", r.addr(), r.Status, r.Hostgroup,
				c.Have.Status))
		default:
			list = append(list, fmt.Sprintf("set the weight of %s in hostgroup %d to %d (currently %d)", r.addr(),
				r.Hostgroup, r.Weight, c.Have.Weight))
		}
	}
	for _, c := range p.runtime {
		if !slices.ContainsFunc(p.memory, func(m change) bool { return m.Row.key() == c.Row.key() }) {
			list = append(list, fmt.Sprintf("load %s in hostgroup %d to runtime as %s", c.Row.addr(), c.Row.Hostgroup,
				c.Row.Status))
		}
	}
	if p.limit {
		list = append(list, fmt.Sprintf("limit hostgroup %d to one ONLINE server", hg.Writer))
	}
	return list
}

// drift lists changes by other tools in a ProxySQL that had applied the route.
func (p plan) drift(s *state, hg Hostgroups) []string {
	var list []string
	seen := map[place]bool{}
	for _, c := range p.runtime {
		list = append(list, c.String())
		seen[c.Row.place()] = true
	}
	for _, c := range p.memory {
		if !seen[c.Row.place()] {
			list = append(list, c.String()+" (in memory, not loaded)")
		}
	}
	if p.limit || (p.publish && len(p.runtime) == 0 && len(s.claims) == 0) {
		list = append(list, fmt.Sprintf("hostgroup %d: max_num_online_servers is not %d", hg.Writer, p.online))
	}
	return list
}

// warnings lists problems that an operator must correct, because Remora does not manage these
// settings.
func warnings(s *state, hg Hostgroups) []string {
	list := slices.Clone(s.pending)
	for _, r := range s.memory {
		if r.Hostgroup == hg.Writer && r.Status == online && r.Weight == 0 {
			list = append(list, fmt.Sprintf("%s in hostgroup %d has weight 0, so the primary receives no queries",
				r.addr(), r.Hostgroup))
		}
	}
	return list
}

// exposed reports whether runtime routes more to the writer hostgroup than the route allows. Such a
// ProxySQL has not applied the route.
func exposed(s *state, route topology.Route, hg Hostgroups) bool {
	for _, r := range s.runtime {
		if r.Hostgroup != hg.Writer || r.Status == offlineHard || forwards(route, r) {
			continue
		}
		mine := route.Writer != "" && !route.IsStandby && r.addr() == route.Writer
		switch {
		case !mine, route.Mode == topology.Fenced:
			return true
		case route.Mode == topology.Paused && r.Status.routed():
			return true
		}
	}
	return false
}

// missing returns the rows that memory does not contain.
func (p plan) missing() []row {
	var rows []row
	for _, c := range p.memory {
		if c.Have == nil {
			rows = append(rows, c.Row)
		}
	}
	return rows
}

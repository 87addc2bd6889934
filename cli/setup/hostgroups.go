package setup

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/proxysql"
)

// NotChosen stands for a hostgroup that the operator has not named.
const NotChosen = -1

// Hostgroups completes the hostgroups that the operator has chosen. A row of
// mysql_replication_hostgroups decides first. Otherwise the writer hostgroup is the one that has
// only the primary, and the reader hostgroup the one that has replicas. If no hostgroup has
// replicas, the readers get an unused one. Hostgroups never guesses between several.
func (c *Cluster) Hostgroups(chosen topology.Hostgroups) (topology.Hostgroups, error) {
	primary := c.Servers[0]
	writers := xslices.Filter(primary.Hostgroups, func(id int) bool { return len(c.inHostgroup(id)) == 1 })
	var readers []int
	for _, s := range c.Servers[1:] {
		readers = append(readers, s.Hostgroups...)
	}
	if pairs := xslices.Filter(c.Proxy.Pairs, func(p topology.Hostgroups) bool {
		return slices.Contains(primary.Hostgroups, p.Writer)
	}); len(pairs) > 0 {
		writers = xslices.Map(pairs, func(p topology.Hostgroups) int { return p.Writer })
		readers = xslices.Map(pairs, func(p topology.Hostgroups) int { return p.Reader })
	}
	var err error
	chosen.Writer, err = only("writer", chosen.Writer, writers)
	if err != nil {
		return chosen, err
	}
	if len(readers) == 0 {
		readers = []int{unused(c.Proxy, chosen.Writer)}
	}
	chosen.Reader, err = only("reader", chosen.Reader, readers)
	if err == nil && chosen.Reader == 0 {
		err = errors.New("the reader hostgroup is 0, which Remora cannot manage; see docs/reference/proxysql.md#hostgroup-0")
	}
	return chosen, err
}

// only returns the chosen hostgroup, or else the only candidate.
func only(role string, chosen int, candidates []int) (int, error) {
	slices.Sort(candidates)
	candidates = slices.Compact(candidates)
	switch {
	case chosen != NotChosen:
		return chosen, nil
	case len(candidates) == 0:
		return 0, fmt.Errorf("no ProxySQL hostgroup contains only the primary; set --%s-hostgroup", role)
	case len(candidates) > 1:
		return 0, fmt.Errorf("hostgroups %s could each be the %s hostgroup; choose one with --%s-hostgroup",
			phrase.List(xslices.Map(candidates, strconv.Itoa)), role,
			role)
	}
	return candidates[0], nil
}

// unused returns the first hostgroup above the writer hostgroup that ProxySQL does not use.
func unused(l proxysql.Layout, writer int) int {
	for id := writer + 1; ; id++ {
		if !slices.Contains(l.Used, id) {
			return id
		}
	}
}

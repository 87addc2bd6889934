package assess

import (
	"fmt"
	"strconv"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// onProxies examines the last report of each proxy.
func onProxies(look func(*Cluster, *topology.Proxy, reporter)) func(*Cluster) []model.Risk {
	return func(c *Cluster) (list []model.Risk) {
		for n := range c.Snapshot.Proxies {
			p := &c.Snapshot.Proxies[n]
			look(c, p, func(item, format string, args ...any) {
				list = append(list, model.Risk{Node: p.Node, Item: item, Message: fmt.Sprintf(format, args...)})
			})
		}
		return list
	}
}

func retryingVariable(_ *Cluster, p *topology.Proxy, report reporter) {
	if p.RepeatsWrites != "" && !p.RepeatsByRule() {
		report("", "%s", p.RepeatsWrites)
	}
}

func retryingRule(_ *Cluster, p *topology.Proxy, report reporter) {
	if p.RepeatsByRule() {
		report("", "%s", p.RepeatsWrites)
	}
}

func killing(c *Cluster, p *topology.Proxy, report reporter) {
	if c.CanEndWaits(*p) {
		report("", "mysql-kill_backend_connection_when_disconnect is true")
	}
}

func otherHostgroups(c *Cluster, p *topology.Proxy, report reporter) {
	for _, group := range p.OtherHostgroups {
		report(strconv.Itoa(group), "hostgroup %d contains the primary %s, but Remora does not update this hostgroup "+
			"during a failover", group, c.PrimaryAddr)
	}
}

func conflicting(c *Cluster, p *topology.Proxy, report reporter) {
	if p.Conflict != "" && !c.Observed {
		report("", "%s", p.Conflict)
	}
}

package assess

import (
	"fmt"
	"strconv"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// onProxies examines the last report of each proxy.
func onProxies(look func(*Evidence, *topology.Proxy, reporter)) func(*Evidence) []model.Risk {
	return func(e *Evidence) (list []model.Risk) {
		for n := range e.Proxies {
			p := &e.Proxies[n]
			look(e, p, func(item, format string, args ...any) {
				list = append(list, model.Risk{Node: p.Node, Item: item, Message: fmt.Sprintf(format, args...)})
			})
		}
		return list
	}
}

func retryingVariable(_ *Evidence, p *topology.Proxy, report reporter) {
	if p.RepeatsWrites != "" && !p.RepeatsByRule() {
		report("", "%s", p.RepeatsWrites)
	}
}

func retryingRule(_ *Evidence, p *topology.Proxy, report reporter) {
	if p.RepeatsByRule() {
		report("", "%s", p.RepeatsWrites)
	}
}

func killing(e *Evidence, p *topology.Proxy, report reporter) {
	if e.CanEndWaits(*p) {
		report("", "mysql-kill_backend_connection_when_disconnect is true")
	}
}

func otherHostgroups(e *Evidence, p *topology.Proxy, report reporter) {
	for _, group := range p.OtherHostgroups {
		report(strconv.Itoa(group), "hostgroup %d contains the primary %s, but Remora does not update this hostgroup "+
			"during a failover", group, e.PrimaryAddr)
	}
}

func conflicting(e *Evidence, p *topology.Proxy, report reporter) {
	if p.Conflict != "" && !e.Observed {
		report("", "%s", p.Conflict)
	}
}

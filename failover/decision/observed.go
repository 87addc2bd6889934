package decision

import (
	"fmt"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
)

// decideObserved answers a request that would change the cluster.
func decideObserved(f *facts.Facts) failover.Decision {
	r := facts.RefuseObserved(f)
	return failover.Decision{Message: fmt.Sprintf("%s: %s refused: %s", f.Snapshot.Cluster, f.Case.Request.Kind, r),
		Refusals: []failover.Refusal{r}}
}

// NewPrimary returns the primary that another tool has promoted in an observed cluster. It is empty
// if the primary of the route is still the only one, or if it is not clear which instance it is.
func NewPrimary(c *failover.Case) topology.Addr {
	f := facts.FactsOf(c)
	if f.Primary == nil || !f.Primary.Fresh() && f.Primary.Reach != topology.Down {
		return ""
	}
	var primary topology.Addr
	for _, i := range f.Members() {
		if !i.Fresh() || !i.State.Writable() || i.State.IsReplica() && !facts.ReplicatesFromOutside(f, i.Addr) {
			continue
		}
		if primary != "" {
			return ""
		}
		primary = i.Addr
	}
	if primary == f.PrimaryAddr {
		return ""
	}
	return primary
}

// PlanManage says what Remora will change when it takes over an observed cluster, and what
// prevents that. Clients notice nothing if every proxy already sends writes to the primary.
func PlanManage(c *failover.Case) failover.ManagePlan {
	f := facts.FactsOf(c)
	t := failover.ManagePlan{Changes: []failover.ManageChange{}, Refusals: []failover.Refusal{}, Warnings: []string{
		"Stop the tool that currently manages the cluster. Otherwise both tools may start conflicting failovers.",
	}}
	refuse := func(rule, change, format string, args ...any) {
		t.Refusals = append(t.Refusals, failover.Refusal{Rule: rule, Subject: f.PrimaryAddr, Remedy: change,
			Message: fmt.Sprintf(format, args...)})
	}
	switch {
	case !c.Observed:
		refuse("observed", "no action is needed", "Remora already manages cluster %s", f.Snapshot.Cluster)
		return t
	case f.PrimaryAddr == "":
		t.Refusals = append(t.Refusals, diagnosis.NoRoute(f))
		return t
	case f.Dead(f.PrimaryAddr):
		t.Warnings = append(t.Warnings, fmt.Sprintf("Primary %s is dead, so Remora will start a failover immediately.",
			f.PrimaryAddr))
	case !f.Primary.Fresh() || !f.Primary.State.Writable():
		refuse("primary", "make the primary writable, or wait until the other tool promotes another instance",
			"primary %s is unavailable or read-only", f.PrimaryAddr)
	}
	for _, p := range f.Snapshot.Proxies {
		switch {
		case p.Seen.IsZero() || p.Silent || p.LeaseExpired:
			refuse("proxies", "start the sidecar", "the sidecar on %s is not reporting", p.Node)
		case p.Conflict != "":
			refuse("proxies", "remove the conflicting settings, or set hostgroups.remove_conflicts: true on each node (see "+
				"docs/proxysql.md#conflicts)", "another tool manages the proxy on %s: %s", p.Node, p.Conflict)
		case p.Error != "":
			refuse("proxies", "correct that", "the proxy on %s: %s", p.Node, p.Error)
		case p.Mode == topology.Open && p.Writer != f.PrimaryAddr:
			refuse("proxies", "wait until the other tool corrects the proxy", "the proxy on %s sends writes to %s, not to %s",
				p.Node, p.Writer, f.PrimaryAddr)
		}
		for _, what := range p.Drift {
			t.Changes = append(t.Changes, failover.ManageChange{Node: p.Node, Description: what})
		}
	}
	managed := *c
	managed.Observed, managed.Paused = false, nil
	for _, step := range repair.Repairs(&managed) {
		t.Changes = append(t.Changes, failover.ManageChange{Node: string(step.Target), Description: step.String()})
	}
	return t
}

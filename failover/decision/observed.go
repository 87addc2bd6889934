package decision

import (
	"fmt"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
)

// decideObserved answers a request that would change the cluster.
func decideObserved(f *facts.Facts) failover.Decision {
	r := facts.RefuseObserved(f)
	return failover.Decision{Message: fmt.Sprintf("%s: %s refused: %s", f.Snapshot.Cluster, f.Case.Request.Kind, r),
		Refusals: []failover.Refusal{r}}
}

// NewPrimary returns the primary that an operator or another tool has promoted. It is empty if the
// primary of the route is still the only one, or if it is not clear which instance it is.
func NewPrimary(c *failover.Case) topology.Addr {
	f := facts.FactsOf(c)
	if primary := facts.OnlyWritable(f); primary != f.PrimaryAddr {
		return primary
	}
	return ""
}

// PlanManage says what Remora will change when it takes over an observed cluster, and what
// prevents that. Clients notice nothing if every proxy already sends writes to the primary.
func PlanManage(c *failover.Case) failover.ManagePlan {
	f := facts.FactsOf(c)
	t := failover.ManagePlan{Changes: []failover.ManageChange{}, Refusals: []failover.Refusal{}, Warnings: []string{
		"Stop the tool that currently manages the cluster. Otherwise that tool and Remora may start conflicting " +
			"failovers.",
	}}
	refuse := func(rule, change, format string, args ...any) {
		t.Refusals = append(t.Refusals, failover.Refusal{Rule: rule, Subject: f.PrimaryAddr, Remedy: change,
			Message: fmt.Sprintf(format, args...)})
	}
	switch {
	case !c.Observed:
		refuse("mode", "no action is needed", "Remora already manages cluster %s", f.Snapshot.Cluster)
		return t
	case f.PrimaryAddr == "":
		t.Refusals = append(t.Refusals, diagnosis.NoRoute(f))
		return t
	case f.Dead(f.PrimaryAddr):
		t.Warnings = append(t.Warnings, fmt.Sprintf("Primary %s is dead, so Remora will try to fail over at once.",
			f.PrimaryAddr))
	case !f.Primary.Fresh() || !f.Primary.State.Writable():
		refuse("primary", "wait until the other tool promotes another instance, or make the primary writable. If the "+
			"primary is down, start it first",
			"primary %s is unavailable or read-only", f.PrimaryAddr)
	}
	for _, p := range f.Snapshot.Proxies {
		switch {
		case p.Seen.IsZero() || p.Silent || p.LeaseExpired:
			refuse("proxy", "start the sidecar", "the sidecar on %s is not reporting", p.Node)
		case p.Conflict != "":
			refuse("proxy", "see docs/reference/proxysql.md#conflicts", "Remora cannot manage the proxy on %s: %s", p.Node,
				p.Conflict)
		case p.Error != "":
			refuse("proxy", "fix the cause of this error, and run `remora manage` "+
				"again", "the sidecar on %s reports a problem with its proxy: "+
				"%s", p.Node, p.Error)
		case p.Mode == topology.Open && p.Writer != f.PrimaryAddr:
			refuse("proxy", "wait until the other tool updates the proxy's routing",
				"the proxy on %s sends writes to %s instead of primary %s",
				p.Node, p.Writer, f.PrimaryAddr)
		}
		for _, what := range p.Drift {
			t.Changes = append(t.Changes, failover.ManageChange{Node: p.Node, Description: what})
		}
	}
	if f.Policy.Durability == policy.SemiSync && f.Policy.SemiSync.Manage {
		t.Warnings = append(t.Warnings, fmt.Sprintf("Remora will enable semi-sync on all replicas, and then on %s. "+
			"After that, each commit waits for an acknowledgement. The wait is unlimited unless you set "+
			"semi_sync.timeout.", f.PrimaryAddr))
	}
	t.Changes = append(t.Changes, firstServerChanges(f)...)
	return t
}

// firstServerChanges lists what Remora does first on the servers when it manages the cluster.
func firstServerChanges(f *facts.Facts) (list []failover.ManageChange) {
	managed := *f.Case
	managed.Observed, managed.Paused = false, nil
	for _, step := range repair.Repairs(&managed) {
		list = append(list, failover.ManageChange{Node: string(step.Target),
			Description: step.String() + phrase.When(step.Reason != "", ", because %s", step.Reason)})
	}
	if f.Policy.Heartbeat.Interval > 0 {
		list = append(list, failover.ManageChange{Node: string(f.PrimaryAddr),
			Description: "write heartbeats, and create the table remora.heartbeat if they need it"})
	}
	return list
}

// PlanRelease says what prevents the release of a cluster, and what remains afterwards. Only the
// sidecars know the changes in their proxies.
func PlanRelease(c *failover.Case) failover.ManagePlan {
	f := facts.FactsOf(c)
	t := failover.ManagePlan{Changes: []failover.ManageChange{}, Refusals: []failover.Refusal{}, Warnings: Leftovers(f)}
	refuse := func(rule, change, format string, args ...any) {
		t.Refusals = append(t.Refusals, failover.Refusal{Rule: rule, Subject: f.PrimaryAddr, Remedy: change,
			Message: fmt.Sprintf(format, args...)})
	}
	switch {
	case c.Observed:
		refuse("mode", "no action is needed", "cluster %s is already in observe mode", f.Snapshot.Cluster)
		return t
	case f.PrimaryAddr == "":
		t.Refusals = append(t.Refusals, diagnosis.NoRoute(f))
	case c.Intent != nil:
		refuse("open_intent", "wait for the running recovery to finish", "%s %s is in progress", c.Intent.Kind, c.Intent.ID)
	case !f.Primary.Fresh() || !f.Primary.State.Writable():
		refuse("primary", "first follow the advice in `remora status` to restore "+
			"writes", "primary %s is unavailable or read-only",
			f.PrimaryAddr)
	}
	for _, p := range f.Snapshot.Proxies {
		if fault := p.Fault(); fault != "" && p.Conflict == "" {
			refuse("proxy", fmt.Sprintf("make sure that the sidecar and ProxySQL on %s are running and responding. To "+
				"release the cluster while the sidecars are unavailable, see "+
				"docs/how-to/emergency.md", p.Node), "the proxy on %s cannot be released while its status is "+
				"\"%s\"", p.Node, fault)
		}
	}
	return t
}

// Leftovers describes what stays as it is when Remora stops managing a cluster.
func Leftovers(f *facts.Facts) []string {
	list := []string{
		"After the release, this cluster will have no automatic failover. Start the tool that replaces Remora.",
		"Remora's accounts and the `remora` database remain on the servers. Replicas stay read-only and keep the " +
			"replication account and the heartbeat period that Remora configured.",
	}
	if f.Primary.Fresh() && f.Primary.State.SemiSync.WaitsWithoutLimit() {
		list = append(list, fmt.Sprintf("Semi-sync stays enabled on %s without a timeout, so commits wait until a "+
			"replica acknowledges them.", f.PrimaryAddr))
	}
	if len(f.Snapshot.Publications) > 0 {
		list = append(list, "Remora will stop updating this cluster's keys in KV stores such as Consul. It will not "+
			"delete the existing keys or the generated files.")
	}
	return list
}

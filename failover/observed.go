package failover

import (
	"fmt"

	"github.com/remora-ha/remora/failover/topology"
)

// In observe mode another tool controls the cluster. Remora monitors it, follows the changes of its
// primary, and changes nothing on servers, proxies and external stores.

// observed is the refusal to change a cluster in observe mode.
func observed(f *facts) Refusal {
	return Refusal{
		Rule: "observed", Subject: f.primary, Message: fmt.Sprintf("Remora only observes cluster %s", f.s.Cluster),
		Remedy: fmt.Sprintf("stop the other tool, then run `remora manage %s`", f.s.Cluster),
	}
}

// decideObserved answers a request that would change the cluster.
func decideObserved(f *facts) Decision {
	r := observed(f)
	return Decision{Message: fmt.Sprintf("%s: %s refused: %s", f.s.Cluster, f.c.Request.Kind, r), Refusals: []Refusal{r}}
}

// NewPrimary returns the primary that another tool has promoted in an observed cluster. It is empty
// if the primary of the route is still the only one, or if it is not clear which instance it is.
func NewPrimary(c *Case) topology.Addr {
	f := newFacts(c)
	if f.prim == nil || !f.prim.Fresh() && f.prim.Reach != topology.Down {
		return ""
	}
	var primary topology.Addr
	for _, i := range f.members() {
		if !i.Fresh() || !i.State.Writable() || i.State.IsReplica() && !replicatesFromOutside(f, i.Addr) {
			continue
		}
		if primary != "" {
			return ""
		}
		primary = i.Addr
	}
	if primary == f.primary {
		return ""
	}
	return primary
}

// ManagePlan is what the end of the observe mode changes.
type ManagePlan struct {
	Changes  []ManageChange `json:"changes"`
	Refusals []Refusal      `json:"refusals"`
	Warnings []string       `json:"warnings"`
}

// ManageChange is one change in a proxy or on an instance.
type ManageChange struct {
	Node        string `json:"node"` // the sidecar of the proxy, or the instance
	Description string `json:"description"`
}

// PlanManage says what Remora will change when it takes over an observed cluster, and what
// prevents that. Clients notice nothing if every proxy already sends writes to the primary.
func PlanManage(c *Case) ManagePlan {
	f := newFacts(c)
	t := ManagePlan{Changes: []ManageChange{}, Refusals: []Refusal{}, Warnings: []string{
		"Stop the tool that controls the cluster now, or its failovers will conflict with those of Remora.",
	}}
	refuse := func(rule, change, format string, args ...any) {
		t.Refusals = append(t.Refusals, Refusal{Rule: rule, Subject: f.primary, Remedy: change,
			Message: fmt.Sprintf(format, args...)})
	}
	switch {
	case !c.Observed:
		refuse("observed", "nothing is to be done", "Remora already controls cluster %s", f.s.Cluster)
		return t
	case f.primary == "":
		t.Refusals = append(t.Refusals, noRoute(f))
		return t
	case f.dead(f.primary):
		t.Warnings = append(t.Warnings, fmt.Sprintf("Primary %s is dead: Remora starts a failover at once.", f.primary))
	case !f.prim.Fresh() || !f.prim.State.Writable():
		refuse("primary", "make it writable, or wait until the other tool has promoted another instance",
			"primary %s cannot be read, or is read-only", f.primary)
	}
	for _, p := range f.s.Proxies {
		switch {
		case p.Seen.IsZero() || p.Silent || p.LeaseExpired:
			refuse("proxies", "start the sidecar", "the sidecar of %s is silent", p.Node)
		case p.Conflict != "":
			refuse("proxies", "set hostgroups.remove_conflicts: true on each node, or remove it: see docs/proxysql.md#conflicts",
				"another tool manages the proxy of %s: %s", p.Node, p.Conflict)
		case p.Error != "":
			refuse("proxies", "correct that", "the proxy of %s: %s", p.Node, p.Error)
		case p.Mode == topology.Open && p.Writer != f.primary:
			refuse("proxies", "let the other tool correct that, or wait", "the proxy of %s sends writes to %s, not to %s",
				p.Node, p.Writer, f.primary)
		}
		for _, what := range p.Drift {
			t.Changes = append(t.Changes, ManageChange{p.Node, what})
		}
	}
	managed := *c
	managed.Observed, managed.Paused = false, nil
	for _, step := range Repairs(&managed) {
		t.Changes = append(t.Changes, ManageChange{string(step.Target), step.String()})
	}
	return t
}

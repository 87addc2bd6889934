package decision

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/repair"
)

// decideObserved answers a request that would change the cluster.
func decideObserved(c *assess.Cluster) model.Decision {
	r := c.RefuseObserved()
	return model.Decision{Message: fmt.Sprintf("%s: %s refused: %s", c.Snapshot.Cluster, c.Request.Kind, r),
		Refusals: []model.Refusal{r}}
}

// NewPrimary returns the primary that an operator or another tool has promoted. It is empty if the
// primary of the route is still the only one, or if it is not clear which server it is.
func NewPrimary(c *assess.Cluster) topology.Addr {
	if primary := c.OnlyWritable(); primary != c.PrimaryAddr {
		return primary
	}
	return ""
}

// PlanManage describes what Remora will change when it takes over an observed cluster, and what
// prevents that. Clients notice nothing if every proxy already sends writes to the primary.
func PlanManage(c *assess.Cluster) model.ManagePlan {
	t := planTakingProxies(c)
	if !c.Observed {
		return t
	}
	if c.PrimaryAddr == "" {
		t.Refusals = append(t.Refusals, NoRoute(c))
		return t
	}
	for _, s := range c.Servers {
		if no := s.RefuseGroupMember(); no != nil {
			t.Refusals = append(t.Refusals, *no)
		}
	}
	t.Add(refuseTooFewReplicas(c))
	if n := WaitCountToKeep(c); n > c.Policy.WaitCount {
		t.Changes = append(t.Changes, model.ManageChange{Node: string(c.PrimaryAddr),
			Description: fmt.Sprintf("keep the wait count of %d, and raise policy.wait_count to that number", n)})
	}
	if c.Policy.Durability == policy.SemiSync && c.Policy.SemiSync.Manage {
		t.Warnings = append(t.Warnings, fmt.Sprintf("Remora will enable semi-sync on all replicas, and then on %s. "+
			"After that, each commit waits for an acknowledgement. The wait is unlimited unless you set semi_sync.timeout.",
			c.PrimaryAddr))
	}
	t.Changes = append(t.Changes, firstServerChanges(c)...)
	t.Warnings = append(t.Warnings, "From then on, Remora keeps read_only and the replication settings as the policy says.")
	return t
}

// planTakingProxies is the part of [PlanManage] that concerns the proxies.
func planTakingProxies(c *assess.Cluster) model.ManagePlan {
	t := model.ManagePlan{Changes: []model.ManageChange{}, Refusals: []model.Refusal{}, Warnings: []string{
		"Stop the tool that currently manages the cluster. Otherwise that tool and Remora may start conflicting failovers.",
	}}
	switch {
	case !c.Observed:
		t.Add(model.RefuseServer(c.PrimaryAddr, "request", "Remora already manages cluster %s", c.Snapshot.Cluster).
			Advising("no action is needed"))
		return t
	case c.PrimaryAddr == "":
		return t
	case c.IsDead(c.PrimaryAddr):
		t.Warnings = append(t.Warnings, fmt.Sprintf("Primary %s is dead, so Remora will try to fail over at once.", c.PrimaryAddr))
	case c.Primary.Fresh() && c.Site.State == model.SiteAsking: // only a managed site learns its role
	case !c.Primary.Fresh() || !c.Primary.IsWritableOrTop():
		t.Add(refuseManageWithoutPrimary(c))
	}
	for _, p := range c.Snapshot.Proxies {
		switch {
		case p.IsSilentAgent():
			t.Add(refuseSilentAgent(c, p.Node))
		case p.Seen.IsZero() || p.Silent || p.LeaseExpired:
			t.Add(model.RefuseServer(c.PrimaryAddr, "proxies", "the sidecar on %s is not reporting", p.Node).Advising("start the sidecar"))
		case p.Conflict != "":
			t.Add(model.RefuseServer(c.PrimaryAddr, "proxies", "Remora cannot manage the proxy on %s: %s", p.Node, p.Conflict).
				Advising("see docs/reference/proxysql.md#conflicts"))
		case p.Error != "":
			t.Add(model.RefuseServer(c.PrimaryAddr, "proxies", "the sidecar on %s reports a problem with its proxy: %s",
				p.Node, p.Error).Advising("fix the cause of this error, and run `remora cluster manage` again"))
		case p.Mode == topology.Open && p.Writer != c.PrimaryAddr && !isForeign(c, p.Writer):
			t.Add(model.RefuseServer(c.PrimaryAddr, "proxies", "the proxy on %s sends writes to %s instead of primary %s",
				p.Node, p.Writer, c.PrimaryAddr).Advising("wait until the other tool updates the proxy's routing"))
		}
		t.Add(refuseForeignServers(c, &p))
		for _, what := range p.Drift {
			t.Changes = append(t.Changes, model.ManageChange{Node: p.Node, Description: what})
		}
	}
	return t
}

// firstServerChanges lists what Remora does first on the servers when it manages the cluster.
func firstServerChanges(c *assess.Cluster) (list []model.ManageChange) {
	active := asActive(c)
	steps := repair.Repairs(active)
	if all := repair.AllSemiSyncChanges(active); len(all) > 0 {
		steps = append(slices.DeleteFunc(steps, func(s model.Step) bool { return s.Kind == model.SetSemiSync }), all...)
	}
	for _, step := range steps {
		if step.Kind == model.Repoint && repair.CanRepairChannelTimes(active, active.Server(step.Target)) {
			continue // see below
		}
		needsReason := step.Reason != "" && (step.Kind != model.SetSemiSync || step.Target == c.PrimaryAddr)
		list = append(list, model.ManageChange{Node: string(step.Target),
			Description: step.String() + phrase.When(needsReason, ", because %s", step.Reason)})
	}
	for _, r := range active.DirectReplicas {
		if repair.CanRepairChannelTimes(active, r) {
			list = append(list, model.ManageChange{Node: string(r.Addr), Description: fmt.Sprintf("reconnect to the primary with "+
				"a heartbeat period of %s, and retry a lost connection every second for a day", c.Policy.Detection.HeartbeatPeriod)})
		}
	}
	if c.KeepsSettings && c.Policy.Durability == policy.SemiSync {
		list = append(list, keptSyncing())
	}
	if c.Policy.Heartbeat.Interval > 0 {
		list = append(list, model.ManageChange{Node: string(c.PrimaryAddr),
			Description: "write heartbeats, and create the table remora.heartbeat if they need it"})
	}
	return list
}

func keptSyncing() model.ManageChange {
	return model.ManageChange{Node: "each server", Description: assess.SyncingIsKept}
}

// PlanConsent describes what changes in a managed cluster when Remora may keep its settings.
func PlanConsent(c *assess.Cluster) model.ManagePlan {
	t := model.ManagePlan{Refusals: []model.Refusal{}, Warnings: []string{}}
	for _, s := range c.Servers {
		for _, set := range c.KeptSyncing(s) {
			t.Changes = append(t.Changes, model.ManageChange{Node: string(s.Addr), Description: set.Statement()})
		}
	}
	t.Changes = append(t.Changes, keptSyncing())
	return t
}

// PlanRelease describes what prevents the release of a cluster. Only the sidecars know the changes
// in their proxies.
func PlanRelease(c *assess.Cluster) model.ManagePlan {
	t := model.ManagePlan{Changes: []model.ManageChange{}, Refusals: []model.Refusal{}}
	switch {
	case c.AwaitsChecks: // no proxy has had a route
		return t
	case c.Observed:
		t.Add(model.RefuseServer(c.PrimaryAddr, "request", "cluster %s is already in observe mode", c.Snapshot.Cluster).
			Advising("no action is needed"))
		return t
	case c.PrimaryAddr == "":
		t.Refusals = append(t.Refusals, NoRoute(c))
	case c.Intent != nil:
		t.Add(model.RefuseServer(c.PrimaryAddr, "open_intent", "%s %s is in progress", c.Intent.Kind, c.Intent.ID).
			Advising("wait for the running recovery to finish"))
	case c.IsChangingRole():
		t.Add(model.RefuseServer(c.PrimaryAddr, "site", "the state of this site is %s", c.Site.State).Advising("see `remora status`"))
	case !c.Primary.Fresh() || !c.Primary.IsWritableOrTop():
		t.Add(model.RefuseServer(c.PrimaryAddr, "primary", "primary %s is unavailable or read-only", c.PrimaryAddr).
			Advising("first follow the advice in `remora status` to restore writes"))
	}
	for _, p := range c.Snapshot.Proxies {
		switch {
		case p.Fault() == "" || p.Conflict != "":
		case p.IsSilentAgent():
			t.Add(refuseSilentAgent(c, p.Node))
		default:
			t.Add(model.RefuseServer(c.PrimaryAddr, "proxies", "the proxy on %s cannot be released while its status is \"%s\"",
				p.Node, p.Fault()).
				Advising("make sure that the sidecar and ProxySQL on %s are running and responding. "+
					"To release the cluster while the sidecars are unavailable, see docs/on-call/emergency.md", p.Node))
		}
	}
	return t
}

// Leftovers describes what stays as it is when Remora stops managing a cluster.
func Leftovers(c *assess.Cluster) []string {
	list := []string{
		"After the release, this cluster will have no automatic failover. Start the tool that replaces Remora.",
		"Remora's accounts and the `remora` database remain on the servers. Replicas stay read-only and keep the replication " +
			"account and the heartbeat period that Remora configured.",
	}
	if c.Primary.Fresh() && c.Primary.Commits.WaitForever {
		list = append(list, fmt.Sprintf("Semi-sync stays enabled on %s without a timeout, so commits wait until a replica "+
			"acknowledges them. A replica does not do that after its restart. Unless the next tool manages semi-sync, run "+
			"`SET GLOBAL rpl_semi_sync_source_enabled=0` there (on MariaDB: rpl_semi_sync_master_enabled).", c.PrimaryAddr))
	}
	if c.KeepsSettings && c.Policy.Durability == policy.SemiSync {
		list = append(list, assess.SyncingStays)
	}
	return append(list, LeftInStores(c)...)
}

// LeftInStores is the part of [Leftovers] that also applies to a standby.
func LeftInStores(c *assess.Cluster) (list []string) {
	if len(c.Snapshot.Publications) > 0 {
		list = append(list, "Remora will stop updating this cluster's keys in KV stores such as Consul. "+
			"It will not delete the existing keys, services or generated files.")
	}
	return list
}

// asActive assesses the cluster as if nothing prevented automatic actions.
func asActive(c *assess.Cluster) *assess.Cluster {
	return c.With(func(x *model.Input) { x.Paused, x.Observed, x.Request = nil, false, nil })
}

// WarnOfEmptyPods describes what a release means for proxies in pods, which keep nothing.
func WarnOfEmptyPods(c *assess.Cluster) []string {
	if !slices.ContainsFunc(c.Snapshot.Proxies, func(p topology.Proxy) bool { return c.Pods[p.Node] != "" }) {
		return nil
	}
	return []string{"New proxy pods will get no servers for this cluster, but will become ready. THEIR CLIENTS WILL GET ERRORS. " +
		"Move the applications to other proxies first, or use `remora pause` instead."}
}

func refuseManageWithoutPrimary(c *assess.Cluster) *model.Refusal {
	return model.RefuseServer(c.PrimaryAddr, "primary", "primary %s is unavailable or read-only", c.PrimaryAddr).
		Advising("wait until the other tool promotes another server, or make the primary writable. If the primary is down, " +
			"start it first")
}

func refuseSilentAgent(c *assess.Cluster, node string) *model.Refusal {
	return model.RefuseServer(c.PrimaryAddr, "proxies", "agent %s is not reporting", node).
		Advising("start the agent. If its ProxySQL has ended, run `remora node remove %s --force`", node)
}

package decision

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/condition"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/explain/refuse"
	"github.com/remora-ha/remora/failover/explain/say"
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
		t.Refusals = append(t.Refusals, diagnosis.NoRoute(c))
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
		t.Warnings = append(t.Warnings, say.WillEnableSemiSync(c.PrimaryAddr))
	}
	t.Changes = append(t.Changes, firstServerChanges(c)...)
	t.Warnings = append(t.Warnings, say.OnlyFirstChanges)
	return t
}

// planTakingProxies is the part of [PlanManage] that concerns the proxies.
func planTakingProxies(c *assess.Cluster) model.ManagePlan {
	t := model.ManagePlan{Changes: []model.ManageChange{}, Refusals: []model.Refusal{}, Warnings: []string{
		say.StopOtherTool,
	}}
	switch {
	case !c.Observed:
		t.Add(refuse.AlreadyManaged(c.PrimaryAddr, c.Snapshot.Cluster))
		return t
	case c.PrimaryAddr == "":
		return t
	case c.IsDead(c.PrimaryAddr):
		t.Warnings = append(t.Warnings, say.WillFailOverAtOnce(c.PrimaryAddr))
	case c.Primary.Fresh() && c.Site.State == model.SiteAsking: // only a managed site learns its role
	case !c.Primary.Fresh() || !c.Primary.IsWritableOrTop():
		t.Add(refuse.ManageWithoutPrimary(c.PrimaryAddr))
	}
	for _, p := range c.Snapshot.Proxies {
		switch {
		case p.IsSilentAgent():
			t.Add(refuse.SilentAgent(c.PrimaryAddr, p.Node))
		case p.Seen.IsZero() || p.Silent || p.LeaseExpired:
			t.Add(refuse.ManageSilentSidecar(c.PrimaryAddr, p.Node))
		case p.Conflict != "":
			t.Add(refuse.ManageProxyConflict(c.PrimaryAddr, p.Node, p.Conflict))
		case p.Error != "":
			t.Add(refuse.ManageProxyError(c.PrimaryAddr, p.Node, p.Error))
		case p.Mode == topology.Open && p.Writer != c.PrimaryAddr && !isForeign(c, p.Writer):
			t.Add(refuse.ManageOtherWriter(c.PrimaryAddr, p.Node, p.Writer))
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
		list = append(list, model.ManageChange{Node: string(step.Target),
			Description: step.String() + phrase.When(step.Reason != "", ", because %s", step.Reason)})
	}
	if c.KeepsSettings && c.Policy.Durability == policy.SemiSync {
		list = append(list, keptSyncing())
	}
	if c.Policy.Heartbeat.Interval > 0 {
		list = append(list, model.ManageChange{Node: string(c.PrimaryAddr),
			Description: say.WritesHeartbeats})
	}
	return list
}

func keptSyncing() model.ManageChange {
	return model.ManageChange{Node: "each server", Description: condition.SyncingIsKept}
}

// PlanConsent describes what changes in a managed cluster when Remora may keep its settings.
func PlanConsent(c *assess.Cluster) model.ManagePlan {
	t := model.ManagePlan{Refusals: []model.Refusal{}, Warnings: []string{}}
	for _, s := range c.Servers {
		for _, set := range condition.KeptSyncing(c, s) {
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
		t.Add(refuse.AlreadyObserved(c.PrimaryAddr, c.Snapshot.Cluster))
		return t
	case c.PrimaryAddr == "":
		t.Refusals = append(t.Refusals, diagnosis.NoRoute(c))
	case c.Intent != nil:
		t.Add(refuse.PrimaryInRecovery(c.PrimaryAddr, c.Intent.Kind, c.Intent.ID))
	case c.IsChangingRole():
		t.Add(refuse.ReleaseInSiteState(c.PrimaryAddr, c.Site.State))
	case !c.Primary.Fresh() || !c.Primary.IsWritableOrTop():
		t.Add(refuse.ReleaseWithoutPrimary(c.PrimaryAddr))
	}
	for _, p := range c.Snapshot.Proxies {
		switch {
		case p.Fault() == "" || p.Conflict != "":
		case p.IsSilentAgent():
			t.Add(refuse.SilentAgent(c.PrimaryAddr, p.Node))
		default:
			t.Add(refuse.ReleaseFaultyProxy(c.PrimaryAddr, p.Node, p.Fault()))
		}
	}
	return t
}

// Leftovers describes what stays as it is when Remora stops managing a cluster.
func Leftovers(c *assess.Cluster) []string {
	list := []string{
		say.NoFailoverAfterRelease,
		say.AccountsRemain,
	}
	if c.Primary.Fresh() && c.Primary.Commits.WaitForever {
		list = append(list, say.SemiSyncRemains(c.PrimaryAddr))
	}
	if c.KeepsSettings && c.Policy.Durability == policy.SemiSync {
		list = append(list, condition.SyncingStays)
	}
	return append(list, LeftInStores(c)...)
}

// LeftInStores is the part of [Leftovers] that also applies to a standby.
func LeftInStores(c *assess.Cluster) (list []string) {
	if len(c.Snapshot.Publications) > 0 {
		list = append(list, say.KeysRemain)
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
	return []string{say.PodsGetNoServers}
}

package leader

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/kind"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/leader/survey"
)

// follow changes the route of an observed cluster when another tool has promoted a server.
func (ctl *Controller) follow(ctx context.Context, c *assess.Cluster) bool {
	if !c.Observed {
		return false
	}
	writer := decision.NewPrimary(c)
	if writer == "" || !ctl.commit(ctx, "new primary not recorded", ledger.Command{SetRoute: &ledger.SetRoute{
		Cluster: ctl.cluster, Expect: c.Snapshot.Route.Epoch, Writer: writer, Readers: routing.RouteTo(c, writer).Readers,
		Replication: routing.ReplicationOf(c, writer)}}) {
		return false
	}
	ctl.Log.Info("another tool changed the primary", "from", c.Snapshot.Route.Writer, "to", writer)
	return true
}

// Manage ends the observe mode, or only says what that would change. `doctor` are the errors of
// the doctor. A repetition, as after a lost answer, only waits for the proxies.
func (ctl *Controller) Manage(ctx context.Context, r api.ManageRequest,
	doctor []model.Refusal) (reply api.ManageReply,
	err error) {
	ctl.awaitReaders(ctx)
	if err := ctl.takeTurnUnlessRecovering(ctx); err != nil {
		return reply, err
	}
	defer ctl.turn.End()
	c, unread := ctl.readAll(ctx, nil)
	if c.AwaitsConsent {
		return ctl.consent(ctx, c, r)
	}
	if !c.Observed && !r.DryRun && !r.IsAutomatic {
		reply.ManagePlan = model.ManagePlan{Changes: []model.ManageChange{}, Refusals: []model.Refusal{}, Warnings: []string{}}
		return reply, ctl.confirmManaged(ctx, c.Snapshot.Route.Epoch)
	}
	reply.ManagePlan = kind.Of(c).PlanManage(c)
	reply.Refusals = decision.ManageRefusals(c, slices.Concat(reply.Refusals, doctor, unreadProxies(c)), r.Force)
	if r.IsAutomatic {
		reply.Add(decision.RefuseUnattended(c))
	}
	if unread != "" {
		reply.Refusals = append(reply.Refusals, notRead(unread))
	}
	switch {
	case r.DryRun:
		return reply, nil
	case len(reply.Refusals) > 0:
		return reply, &api.RefusedError{Refusals: reply.Refusals,
			Message: fmt.Sprintf("Remora cannot manage %s: %s", ctl.cluster, reply.Refusals[0])}
	}
	if err := ctl.keepWaitCount(ctx, c); err != nil {
		return reply, fmt.Errorf("manage %s: %w", ctl.cluster, err)
	}
	res, err := ctl.Proposer.Commit(ctx, ledger.Command{By: r.By, Manage: &ledger.Manage{Cluster: ctl.cluster,
		Expect: c.Snapshot.Route.Epoch, KeepsSettings: true}})
	if res.IsRefused() {
		return reply, &api.RefusedError{Message: res.Refused}
	}
	if err != nil {
		return reply, fmt.Errorf("manage %s: %w", ctl.cluster, err)
	}
	ctl.Log.Warn("cluster now managed", "by", r.By, "epoch", res.Epoch)
	if r.IsAutomatic { // the next new cluster need not wait, and the status shows a proxy that is behind
		return reply, nil
	}
	return reply, ctl.confirmManaged(ctx, res.Epoch)
}

// confirmManaged waits until each proxy has applied a route of the managed cluster.
func (ctl *Controller) confirmManaged(ctx context.Context, epoch uint64) error {
	isApplied := func(p topology.Proxy) bool { return p.Epoch >= epoch || p.RoutesNothing() }
	if behind := ctl.awaitProxies(ctx, isApplied); len(behind) > 0 {
		return fmt.Errorf("cluster %s is now managed, but ProxySQL on %s did not confirm the change within %s. "+
			"A failover would wait for this confirmation; see `remora status`",
			ctl.cluster, strings.Join(behind, ", "), manageTimeout)
	}
	return nil
}

// Release returns the cluster to observe mode, or only says what that would change.
func (ctl *Controller) Release(ctx context.Context, r api.ManageRequest) (reply api.ManageReply, err error) {
	ctl.awaitReaders(ctx)
	changes, unplanned := []model.ManageChange{}, []model.Refusal(nil)
	if !ctl.observes() {
		changes, unplanned = ctl.planReleases(ctx)
	}
	if err := ctl.takeTurnUnlessRecovering(ctx); err != nil {
		return reply, err
	}
	defer ctl.turn.End()
	c, _ := ctl.readAll(ctx, nil)
	reply.ManagePlan = decision.PlanRelease(c)
	if !c.AwaitsChecks {
		reply.Warnings = append(kind.Of(c).Leftovers(c), decision.WarnOfEmptyPods(c)...)
	}
	if len(reply.Refusals) == 0 {
		reply.Changes, reply.Refusals = changes, append(reply.Refusals, unplanned...)
	}
	switch {
	case r.DryRun:
		return reply, nil
	case len(reply.Refusals) > 0:
		return reply, &api.RefusedError{Refusals: reply.Refusals,
			Message: fmt.Sprintf("Remora cannot release %s: %s", ctl.cluster, reply.Refusals[0])}
	}
	ctl.runner.CancelShortRepairs()
	res, err := ctl.Proposer.Commit(ctx, ledger.Command{By: r.By, Release: &ledger.Release{Cluster: ctl.cluster,
		Expect: c.Snapshot.Route.Epoch}})
	if res.IsRefused() {
		return reply, &api.RefusedError{Message: res.Refused}
	}
	if err != nil {
		return reply, fmt.Errorf("release %s: %w", ctl.cluster, err)
	}
	ctl.Log.Warn("cluster released", "by", r.By, "epoch", res.Epoch)
	if behind := ctl.awaitProxies(ctx,
		func(p topology.Proxy) bool { return p.StoredEpoch >= res.Epoch }); len(behind) > 0 {
		return reply, fmt.Errorf("cluster %s is now in observe mode, but Remora could not restore the ProxySQL "+
			"configuration on %s within %s. "+
			"Remora keeps trying, so do not stop any sidecar yet; see `remora status`", ctl.cluster,
			strings.Join(behind, ", "), manageTimeout)
	}
	return reply, nil
}

// planReleases asks the sidecars what a release would change in their proxies.
func (ctl *Controller) planReleases(ctx context.Context) (changes []model.ManageChange,
	refusals []model.Refusal) {
	ctx, cancel := context.WithTimeout(ctx, manageTimeout)
	defer cancel()
	changes = []model.ManageChange{}
	for _, p := range ctl.InputOf(nil).Snapshot.Proxies {
		if p.Agent || (p.Fault() != "" && p.Conflict == "") {
			continue // the leader cannot ask an agent, and the plan refuses a faulty proxy
		}
		list, err := ctl.Ports.NodeClient(p.Node).PlanRelease(ctx, ctl.cluster)
		if err != nil {
			refusals = append(refusals, *model.Refuse("proxies", "the proxy on %s could not be queried: %s",
				p.Node, topology.ErrorText(err)).Advising("see `remora status`, and try again"))
		}
		for _, what := range list {
			changes = append(changes, model.ManageChange{Node: p.Node, Description: what})
		}
	}
	return changes, refusals
}

// awaitReaders waits until the route has the current read replicas, and the proxies are compared
// with it. Otherwise `manage` soon after a failover would withdraw reads from working replicas.
func (ctl *Controller) awaitReaders(ctx context.Context) {
	for began := time.Now(); ctx.Err() == nil && time.Since(began) < manageTimeout; async.Sleep(ctx, survey.IdleCycle) {
		c := ctl.assessed()
		behind := slices.ContainsFunc(c.Snapshot.Proxies, func(p topology.Proxy) bool {
			return p.LedgerEpoch < c.Snapshot.Route.Epoch
		})
		if c.Intent != nil || (!behind && ctl.wantedRoute(c, nil).SameServers(c.Snapshot.Route)) {
			return
		}
	}
}

// manageTimeout is how long Manage waits for the read replicas, and then for the proxies.
const manageTimeout = 10 * time.Second

// awaitProxies waits until all proxies are done. It returns the nodes of the others.
func (ctl *Controller) awaitProxies(ctx context.Context, isDone func(topology.Proxy) bool) (behind []string) {
	for began := time.Now(); ; async.Sleep(ctx, survey.IdleCycle) {
		behind = nil
		for _, p := range ctl.InputOf(nil).Snapshot.Proxies {
			if !isDone(p) {
				behind = append(behind, p.Node)
			}
		}
		if len(behind) == 0 || ctx.Err() != nil || time.Since(began) > manageTimeout {
			return behind
		}
	}
}

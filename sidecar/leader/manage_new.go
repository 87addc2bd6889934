package leader

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/kind"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/raft/ledger"
)

const (
	// The checks include the doctor, which asks all nodes. So the pause between two attempts doubles
	// from firstCheckPause to longestCheckPause, unless the readings show a change.
	firstCheckPause, longestCheckPause = time.Second, 20 * time.Second
	// hostgroupsDelay is how long the sidecars get to read and report other hostgroups.
	hostgroupsDelay = 3 * time.Second
	// maxChecks limits the attempts of all clusters that run at the same time.
	maxChecks = 8
)

// manageWhenReady repeats `remora cluster manage` for a new cluster with `mode: manage`. It returns
// when the cluster is managed or released, or when ctx ends.
func (ctl *Controller) manageWhenReady(ctx context.Context) {
	if !ctl.awaitFirstRoute(ctx) {
		return
	}
	var due time.Time
	var known []string // the obstacles before the last attempt
	pause, groups := firstCheckPause, ctl.Ports.Consensus.State().Spec(ctl.cluster).Hostgroups
	for ; ctx.Err() == nil; async.Sleep(ctx, firstCheckPause) {
		state := ctl.Ports.Consensus.State()
		if !state.Clusters[ctl.cluster].AwaitsChecks {
			return
		}
		if now := state.Spec(ctl.cluster).Hostgroups; now != groups {
			groups, due = now, time.Time{}
			async.Sleep(ctx, hostgroupsDelay)
			continue
		}
		if obstacles := ctl.visibleObstacles(); !slices.Equal(obstacles, known) || !time.Now().Before(due) {
			ctl.tryToManage(ctx)
			known, due, pause = obstacles, time.Now().Add(pause), min(2*pause, longestCheckPause)
		}
	}
}

// awaitFirstRoute returns false if ctx ends first. Until then, the status says why there is none.
func (ctl *Controller) awaitFirstRoute(ctx context.Context) bool {
	changed, stop := ctl.LedgerChanged.Watch(ctl.cluster)
	defer stop()
	for !ctl.hasRoute() && ctx.Err() == nil {
		async.Await(ctx, changed, nil, longestCheckPause)
	}
	return ctx.Err() == nil
}

// visibleObstacles returns the rules that refuse the cluster according to the current readings.
func (ctl *Controller) visibleObstacles() []string {
	c := ctl.assessed()
	plan := kind.Of(c).PlanManage(c)
	plan.Add(decision.RefuseUnattended(c))
	return xslices.Map(plan.Refusals, func(no model.Refusal) string { return no.Rule })
}

// tryToManage makes one attempt, and keeps the reasons against it for the status.
func (ctl *Controller) tryToManage(ctx context.Context) {
	end, ok := ctl.checking.Take(ctx)
	if !ok {
		return
	}
	defer end()
	_, err := ctl.Ports.Manage(ctx, ctl.cluster, api.ManageRequest{IsAutomatic: true})
	refused, isRefused := errors.AsType[*api.RefusedError](err)
	switch {
	case isRefused && len(refused.Refusals) > 0:
		before := ctl.failedChecks.Swap(&refused.Refusals)
		if before == nil || (*before)[0].Rule != refused.Refusals[0].Rule {
			ctl.Log.Warn("cluster not managed yet", "reason", refused.Refusals[0].String())
		}
		ctl.wake()
	case err != nil && ctx.Err() == nil && !isRefused:
		ctl.Log.Warn("management not confirmed", "error", err)
	}
}

// unreadProxies refuses a cluster until each sidecar has compared its proxy with a route. Before
// that, its report does not show which servers the hostgroups serve.
func unreadProxies(c *assess.Cluster) (list []model.Refusal) {
	for _, p := range c.Snapshot.Proxies {
		isReporting := !p.Seen.IsZero() && !p.Silent
		if c.Observed && c.PrimaryAddr != "" && isReporting && p.LedgerEpoch == 0 {
			list = append(list, model.Refusal{Rule: model.RuleProxies, Subject: c.PrimaryAddr,
				Title:   "A proxy has not been read yet",
				Message: fmt.Sprintf("the sidecar on %s has not read the hostgroups of this cluster yet", p.Node),
				Remedy:  "try again in a moment"})
		}
	}
	return list
}

// keepWaitCount raises the wait count of the policy to that which the primary has.
func (ctl *Controller) keepWaitCount(ctx context.Context, c *assess.Cluster) error {
	state := ctl.Ports.Consensus.State()
	spec, found := state.Spec(ctl.cluster), decision.WaitCountToKeep(c)
	if found <= max(c.Policy.WaitCount, spec.Policy.WaitCount) {
		return nil
	}
	spec.Policy.WaitCount = found
	_, err := ctl.Proposer.Commit(ctx, ledger.Command{Configure: &ledger.Configure{Expect: state.Specs.Version,
		Put: map[string]policy.Cluster{ctl.cluster: spec}}})
	if err != nil {
		ctl.Log.Warn("wait count not recorded", "error", err)
	}
	return err
}

package cli

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/xslices"
)

// The sidecars get newClusterTime to find the servers of a new cluster, and to read their proxies.
const newClusterTime, newClusterPoll = 15 * time.Second, time.Second

// addOptions are the choices of `cluster add` that are no part of the configuration.
type addOptions struct {
	trust             *trustOptions
	isForced, manages bool
}

// joinsManagedFleet reports whether a cluster would be the only observed one. `remora init` has
// then written the mode for the time before the first `cluster manage`.
func joinsManagedFleet(fleet api.Config, spec policy.Cluster) bool {
	for _, c := range fleet.Clusters {
		if c.Mode == policy.Observe {
			return false
		}
	}
	return len(fleet.Clusters) > 0 && spec.Mode == policy.Observe && spec.UsesProxy()
}

// addAndManage adds a cluster in observe mode, and manages it if no proxy uses its hostgroups.
func (a *app) addAndManage(ctx context.Context, f *fleet, r api.ConfigRequest, name string, warnings []string) error {
	r.By, f.timeout = a.user(), max(f.timeout, slowRequest, releaseTimeout)
	reply, err := f.ask("change the configuration").Configure(ctx, r)
	if err != nil {
		return err
	}
	var plan api.ManageReply
	if !r.DryRun {
		if plan, err = manageUnused(ctx, f, name, r.By); err != nil {
			return fmt.Errorf("cluster %s was added, but: %w\ncheck `remora status %[1]s`", name, err)
		}
	}
	reply.Warnings = append(reply.Warnings, warnings...)
	shown := reply
	for _, no := range plan.Refusals { // for --json
		reply.Warnings = append(slices.Clip(reply.Warnings), fmt.Sprintf("Remora only observes %s: %s", name, no))
	}
	return a.give(reply, func(p *page) {
		viewDifferences(p, shown, appliedHeading(reply, r.DryRun))
		durability := r.Clusters[name].Policy.Durability
		switch {
		case r.DryRun:
			p.say(0, plain, "Remora would manage %s if its hostgroups are empty, and if it passes the checks.", name)
		case len(plan.Refusals) > 0:
			p.say(0, warn, "Cluster %s has the durability %s. Remora only observes it:", name, durability)
			viewRefusals(p, 2, plan.Refusals)
			p.say(0, plain, "Afterwards, run: remora cluster manage %s", name)
		default:
			p.say(0, good, "Remora manages cluster %s, with the durability %s.", name, durability)
			viewChanges(p, &plan, false)
			p.gap()
			p.say(0, plain, "Its applications need users in each ProxySQL. Add them, and run: remora doctor %s", name)
		}
	})
}

// manageUnused returns what it has changed, or the refusals that have lasted for newClusterTime.
func manageUnused(ctx context.Context, f *fleet, name, by string) (plan api.ManageReply, err error) {
	for left := newClusterTime; ; left -= newClusterPoll {
		if !async.Sleep(ctx, newClusterPoll) {
			return plan, ctx.Err()
		}
		plan, err = f.ask("check "+name).Manage(ctx, name, api.ManageRequest{By: by, DryRun: true})
		isLast := left <= newClusterPoll
		switch {
		case err != nil && isLast, len(plan.Refusals) > 0 && isLast:
			return plan, err
		case err != nil || len(plan.Refusals) > 0:
			continue
		}
		status, err := f.ask("read the status of "+name).Cluster(ctx, name)
		if err != nil {
			return plan, err
		}
		if no := refuseUsedHostgroups(status.Proxies); no != nil {
			plan.Refusals = append(plan.Refusals, *no)
			return plan, nil
		}
		return f.askOnce("manage "+name, "check `remora status`").Manage(ctx, name, api.ManageRequest{By: by})
	}
}

// refuseUsedHostgroups leaves a cluster to a person if somebody has already put it into a proxy.
func refuseUsedHostgroups(proxies []topology.Proxy) *model.Refusal {
	used := xslices.Filter(proxies, func(p topology.Proxy) bool { return !p.IsEmpty })
	if len(used) == 0 {
		return nil
	}
	nodes := xslices.Map(used, func(p topology.Proxy) string { return p.Node })
	return &model.Refusal{Rule: model.RuleObserved, Remedy: "stop that tool, if there is one",
		Message: fmt.Sprintf("its hostgroups have servers on %s, so another tool may manage it", phrase.Clip(phrase.List(nodes), 200))}
}

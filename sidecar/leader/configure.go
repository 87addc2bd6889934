package leader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/remora-ha/remora/sidecar/leader/recovery"
	"github.com/remora-ha/remora/sidecar/leader/survey"
	"github.com/remora-ha/remora/sidecar/preflight"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
)

// Configure changes the configuration of the clusters. It first releases those that are removed.
func (t *Term) Configure(ctx context.Context, r api.ConfigRequest) (api.ConfigReply, error) {
	state := t.Ports.Consensus.State()
	reply, next := api.ConfigReply{Version: state.Specs.Version}, map[string]policy.Cluster{}
	maps.Copy(next, state.Specs.Clusters)
	cfg := t.Config.Current()
	inherited := cfg.ClusterFile().Defaults(state.Specs.Clusters).NewCluster()
	for name, spec := range r.Clusters {
		next[name] = spec.Completed(next[name]).Completed(inherited)
	}
	for _, name := range r.Remove {
		delete(next, name)
	}
	if err := errors.Join(cfg.CheckClusters(next, state.Specs.Clusters),
		cfg.CheckSiteLinks(next, r.SiteLinks)); err != nil {
		return reply, fmt.Errorf("%w: %w", api.ErrBadInput, err)
	}
	reply.Changes = policy.Compare(state.Specs.Clusters, next)
	if len(reply.Changes)+len(r.SiteLinks) == 0 {
		return reply, nil
	}
	if r.Version != state.Specs.Version {
		return reply, api.Refusef("the configuration has changed in the meantime: it is now at version %d instead of %d; "+
			"review the differences again",
			state.Specs.Version, r.Version)
	}
	cmd, err := commandFor(state, next, reply.Changes)
	cmd.SiteLinks = r.SiteLinks
	if err == nil {
		reply.Warnings, err = t.checkDefinitions(ctx, state, cmd.Put)
	}
	if err == nil && !r.DryRun { // a login to another host needs an entry in the audit log
		var warnings []string
		warnings, err = t.checkNewClusters(ctx, state, cmd.Put)
		reply.Warnings = append(reply.Warnings, warnings...)
	}
	for _, name := range cmd.Remove {
		reply.Warnings = append(reply.Warnings, state.SavedFilesOf(name)...)
		if err == nil {
			err = t.releaseForRemoval(ctx, name, api.ManageRequest{By: r.By, DryRun: true})
		}
	}
	if err != nil || r.DryRun {
		return reply, err
	}
	if err := t.commitConfiguration(ctx, cmd, r.By); err != nil {
		return reply, errors.Join(err, t.manageAgain(ctx, state, cmd.Remove, r.By))
	}
	reply.Version = t.Ports.Consensus.State().Specs.Version
	return reply, nil
}

func (t *Term) commitConfiguration(ctx context.Context, cmd *ledger.Configure, by string) error {
	for _, name := range cmd.Remove {
		if err := t.releaseForRemoval(ctx, name, api.ManageRequest{By: by}); err != nil {
			return err
		}
	}
	res, err := t.Proposer.Commit(ctx, ledger.Command{By: by, Configure: cmd})
	if res.IsRefused() {
		return &api.RefusedError{Message: res.Refused}
	}
	return err
}

// manageAgain reverts the release of clusters whose removal has failed. It does so even if the
// client has disconnected.
func (t *Term) manageAgain(ctx context.Context, before *ledger.State, clusters []string, by string) (failed error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 3*manageTimeout)
	defer cancel()
	for _, name := range clusters {
		ctl := t.Controller(name)
		if ctl == nil || before.Observes(name) || !t.Ports.Consensus.State().Observes(name) {
			continue
		}
		_, err := ctl.Manage(ctx, api.ManageRequest{By: by, Force: true}, nil)
		if err != nil && t.Ports.Consensus.State().Observes(name) {
			failed = errors.Join(failed, fmt.Errorf("cluster %s could not be removed and is now in observe mode, "+
				"without automatic failover; retry the removal, or run `remora cluster manage %[1]s`", name))
		}
	}
	return failed
}

// commandFor returns the command that makes some changes, or why one of them is impossible now.
func commandFor(state *ledger.State, next map[string]policy.Cluster, changes []policy.Difference) (*ledger.Configure,
	error) {
	cmd := &ledger.Configure{Expect: state.Specs.Version, Put: map[string]policy.Cluster{}}
	for _, d := range changes {
		if d.Action == policy.Remove {
			cmd.Remove = append(cmd.Remove, d.Cluster)
			continue
		}
		if why := state.RefuseChange(d); why != nil {
			return cmd, api.Refusef("cannot change the configuration: %s", why)
		}
		spec := next[d.Cluster]
		spec.Mode = cmp.Or(state.Spec(d.Cluster).Mode, spec.Mode)
		cmd.Put[d.Cluster] = spec
	}
	for name, c := range state.Clusters {
		for added, spec := range cmd.Put {
			i := slices.IndexFunc(spec.Seeds, func(a topology.Addr) bool { return slices.Contains(c.Servers, a) })
			if _, stays := next[name]; i >= 0 && stays && added != name && !slices.Contains(state.Spec(added).Seeds,
				spec.Seeds[i]) {
				return cmd, api.Refusef("cannot change the configuration: seed %s of cluster %s is already a server of "+
					"cluster %s; a server can belong to only one cluster",
					spec.Seeds[i], added, name)
			}
		}
	}
	return cmd, nil
}

// checkDefinitions returns an error if a voter's file lacks a command or an account that clusters
// use. That node could not fail over as the leader. The warnings name voters that did not answer.
func (t *Term) checkDefinitions(ctx context.Context, state *ledger.State,
	clusters map[string]policy.Cluster) (warnings []string, _ error) {
	if len(config.Undefined(clusters, nil)) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, recovery.AskClients)
	defer cancel()
	nodes := state.NodesWith(ledger.Voter, ledger.Joining)
	keys, errs := make([][]string, len(nodes)), make([]error, len(nodes))
	var asking sync.WaitGroup
	for i, n := range nodes {
		asking.Go(func() { keys[i], errs[i] = t.Ports.NodeClient(n.Name).Definitions(ctx) })
	}
	asking.Wait()
	for i, n := range nodes {
		if errs[i] != nil {
			warnings = append(warnings, n.Name+" did not respond; make sure that its configuration file defines all "+
				"the `commands` and `mysql.accounts` entries that the clusters use")
		} else if missing := config.Undefined(clusters, keys[i]); len(missing) > 0 {
			return nil, api.Refusef("cannot change the configuration: the configuration file on %s does not define "+
				"%s; update that file, and run `remora config reload` there", n.Name, phrase.List(missing))
		}
	}
	return warnings, nil
}

// checkNewClusters refuses a new cluster with a seed that is a member of a group. The warnings name
// those whose first seed refuses Remora's login. It reads as many seeds as it can within
// AskClients.
func (t *Term) checkNewClusters(ctx context.Context, state *ledger.State,
	clusters map[string]policy.Cluster) (warnings []string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, recovery.AskClients)
	defer cancel()
	for _, name := range slices.Sorted(maps.Keys(clusters)) {
		if _, exists := state.Specs.Clusters[name]; exists || t.Ports.ReadSeed == nil || ctx.Err() != nil {
			continue
		}
		seeds := t.readSeeds(ctx, clusters[name])
		for _, s := range seeds {
			if s.State != nil && s.State.Group != "" {
				no := model.RefuseGroupMember(s.Server, s.State.Group)
				return nil, &api.RefusedError{Refusals: []model.Refusal{*no},
					Message: fmt.Sprintf("cannot add cluster %s: %s", name, no)}
			}
		}
		if seeds[0].Reach == topology.Denied {
			warnings = append(warnings, fmt.Sprintf("%s in cluster %s rejects Remora's login (%s). Check the "+
				"password. If the account does not exist, create it on the cluster's primary, or use another "+
				"account from mysql.accounts", seeds[0].Server, name, seeds[0].Error))
		}
	}
	return warnings, nil
}

func (t *Term) readSeeds(ctx context.Context, spec policy.Cluster) []topology.View {
	seeds := make([]topology.View, len(spec.Seeds))
	var reading sync.WaitGroup
	for n, a := range spec.Seeds {
		reading.Go(func() { seeds[n] = t.Ports.ReadSeed(ctx, spec, a) })
	}
	reading.Wait()
	return seeds
}

// releaseForRemoval releases the proxies of a cluster, and waits until all of them have registered
// that.
func (t *Term) releaseForRemoval(ctx context.Context, cluster string, r api.ManageRequest) error {
	ctl, state := t.Controller(cluster), t.Ports.Consensus.State()
	if ctl == nil || state.Clusters[cluster].Route.Epoch == 0 {
		return nil
	}
	if !state.Observes(cluster) || state.Clusters[cluster].AwaitsChecks {
		plan, err := ctl.Release(ctx, r)
		if err == nil && len(plan.Refusals) > 0 {
			err = &api.RefusedError{Refusals: plan.Refusals,
				Message: fmt.Sprintf("Remora cannot release %s: %s", cluster, plan.Refusals[0])}
		}
		if err != nil {
			return err
		}
	}
	removal := policy.Difference{Cluster: cluster, Action: policy.Remove}
	for began := time.Now(); !r.DryRun && time.Since(began) < manageTimeout; {
		if t.Ports.Consensus.State().RefuseChange(removal) == nil || !async.Sleep(ctx, survey.IdleCycle) {
			break
		}
	}
	return nil
}

// passwordRetry is the pause before a new replication password is tested again.
const passwordRetry = 5 * time.Second

// recordPassword commits that the replication password has changed, so that the replicas get it. It
// waits until all voters have the new password and the primary accepts it.
func (ctl *Controller) recordPassword(ctx context.Context, c *model.Input) {
	if ctl.Ports.Passwords == nil || c.Observed || time.Since(ctl.passwordTestedAt) < passwordRetry {
		return
	}
	state := ctl.Ports.Consensus.State()
	digest, all := ctl.Ports.Passwords(ctl.cluster)
	if digest == "" || digest == state.Clusters[ctl.cluster].PasswordDigest {
		return
	}
	record := ledger.Command{RecordPassword: &ledger.RecordPassword{Cluster: ctl.cluster, Digest: digest}}
	if state.Clusters[ctl.cluster].PasswordDigest == "" {
		ctl.commit(ctx, "replication password not recorded", record)
		return
	}
	for _, name := range state.Voters() {
		if said, ok := ctl.Evidence.Node(name); ok && said.PasswordDigest != all &&
			!ctl.Evidence.IsSilent(name, ctl.Ports.Clock().Boot) {
			return
		}
	}
	ctl.passwordTestedAt = time.Now()
	ctl.background.Go(func() {
		bounded, cancel := context.WithTimeout(ctx, preflight.Limit)
		defer cancel()
		test := ctl.adapters.Tester.Login(bounded, c.Snapshot.Route.Writer, true)
		if bounded.Err() == nil && test.Login == "" && test.Replication == "" {
			ctl.commit(ctx, "replication password not recorded", record)
		}
	})
}

// setPassword executes a step that gives a replica the current password, and records that.
func (ctl *Controller) setPassword(ctx context.Context, step model.Step) error {
	digest, _ := ctl.Ports.Passwords(ctl.cluster)
	if digest != ctl.Ports.Consensus.State().Clusters[ctl.cluster].PasswordDigest {
		return fmt.Errorf("%s: the sidecar on %s is configured with a different replication password than the fleet; "+
			"set the same password everywhere, then run `remora config reload` on all nodes",
			step, ctl.Config.Node)
	}
	if err := ctl.adapters.Servers.Do(ctx, step); err != nil {
		return err
	}
	_, err := ctl.Proposer.Commit(ctx, ledger.Command{RecordPassword: &ledger.RecordPassword{Cluster: ctl.cluster,
		Digest: digest, Updated: step.Target}})
	return err
}

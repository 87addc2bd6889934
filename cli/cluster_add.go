package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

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
	blocked           string // the flag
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
	reply, err := api.SetConfig.Send(ctx, f.ask("change the configuration"), r)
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
		plan, err = api.ManageCluster.Send(ctx, f.ask("check "+name), api.ManageRequest{By: by, DryRun: true}, name)
		isLast := left <= newClusterPoll
		switch {
		case err != nil && isLast, len(plan.Refusals) > 0 && isLast:
			return plan, err
		case err != nil || len(plan.Refusals) > 0:
			continue
		}
		status, err := api.GetCluster.Send(ctx, f.ask("read the status of "+name), name)
		if err != nil {
			return plan, err
		}
		if no := refuseUsedHostgroups(status.Proxies); no != nil {
			plan.Refusals = append(plan.Refusals, *no)
			return plan, nil
		}
		return api.ManageCluster.Send(ctx, f.askOnce("manage "+name, "check `remora status`"), api.ManageRequest{By: by}, name)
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

func (a *app) addClusterCommand() *cobra.Command {
	var r api.ConfigRequest
	var seeds []string
	var like, durability, blocked string
	var observe, force bool
	var trust trustOptions
	var spec policy.Cluster
	c := &cobra.Command{
		Use:   "add CLUSTER --seed HOST:PORT [--writer-hostgroup ID --reader-hostgroup ID]",
		Short: "Add a cluster to the fleet",
		Long: `Adds a cluster to the fleet. Before you run this command, create Remora's accounts on the
primary. The cluster inherits the fleet's mode and policy, or another cluster's policy if you
specify --like. To use a custom policy, define the cluster in a file and run ` + "`remora config apply`" + `.

In the mode manage, Remora manages the cluster as soon as it passes the checks of
` + "`remora cluster manage`" + `. Until then it only observes the cluster, and the status says why.

If Remora manages all other clusters, the command also manages the new one in the mode observe,
provided that its hostgroups are empty in all proxies. If another tool manages it, use --observe.`,
		Example:               "  remora cluster add shop --seed db4:3306 --writer-hostgroup 30 --reader-hostgroup 40 --like main",
		DisableFlagsInUseLine: true, Args: takes("CLUSTER"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			for _, text := range seeds {
				seed, err := topology.ParseAddr(text)
				if err != nil {
					return fmt.Errorf("--seed: %w", err)
				}
				spec.Seeds = append(spec.Seeds, seed)
			}
			current, err := f.configWithDefaults(ctx)
			_, exists := current.Clusters[args[0]]
			spec.Mode, spec.Policy = current.Defaults.Mode, current.Defaults.Policy
			switch model, hasModel := current.Clusters[like]; {
			case err != nil:
				return err
			case exists:
				return exitWith(exitRefused, fmt.Errorf("cluster %s already exists; change it with `remora config apply`", args[0]))
			case like != "" && !hasModel:
				return fmt.Errorf("--like: cluster %q does not exist", like)
			case hasModel:
				spec.Policy, spec.Account = model.Policy, cmp.Or(spec.Account, model.Account)
				spec.Hostgroups.RemoveConflicts = model.Hostgroups.RemoveConflicts && spec.UsesProxy()
			}
			if observe {
				spec.Mode = policy.Observe
			}
			spec.Policy.Durability = cmp.Or(policy.Durability(durability), spec.Policy.Durability)
			r.Clusters, r.Version = map[string]policy.Cluster{args[0]: spec}, current.Version
			return a.addCluster(ctx, f, r, args[0], addOptions{trust: &trust, isForced: force, blocked: blocked,
				manages: !observe && joinsManagedFleet(current, spec)})
		}),
	}
	fl := c.Flags()
	fl.StringSliceVar(&seeds, "seed", nil, "discover the cluster from the server at `HOST:PORT`; can be repeated")
	fl.IntVar(&spec.Hostgroups.Writer, "writer-hostgroup", 0, "`ID` of the ProxySQL writer hostgroup")
	fl.IntVar(&spec.Hostgroups.Reader, "reader-hostgroup", 0, "`ID` of the ProxySQL reader hostgroup")
	fl.StringVar(&spec.Account, "account", "", "`NAME` of the account to use, from mysql.accounts in the configuration")
	fl.StringVar(&like, "like", "", "use the same policy, account and remove_conflicts as `CLUSTER`")
	fl.StringVar(&durability, "durability", "", "`MODE` semi_sync or async, instead of the inherited one")
	fl.StringVar(&blocked, "blocked", "", blockedUsage)
	fl.BoolVar(&observe, "observe", false, "only monitor the cluster until you run 'remora cluster manage'")
	fl.BoolVar(&r.DryRun, "dry-run", false, "check the configuration and the login to the seeds, without adding the cluster")
	fl.BoolVar(&force, "force", false, "add the cluster even if Remora cannot log in to a seed")
	trust.addTo(c)
	_ = c.MarkFlagRequired("seed") // the flag exists
	c.MarkFlagsRequiredTogether("writer-hostgroup", "reader-hostgroup")
	return c
}

func viewNewCluster(p *page, name string, spec policy.Cluster) {
	next := fmt.Sprintf("Remora only observes it until you run `remora cluster manage %s`", name)
	if spec.Mode == policy.Manage {
		next = fmt.Sprintf("Remora manages it when it passes the checks; see `remora status %s`", name)
	}
	p.say(0, plain, "Cluster %s has the durability %s. %s.", name, spec.Policy.Durability, next)
}

// hasTwoServers reports whether the seeds show a primary with one replica, and no other server.
func hasTwoServers(seeds []api.ServerCheck) bool {
	hasOneReplica := func(c api.ServerCheck) bool { return c.IsWritable && len(c.Related)+c.UnnamedReplicas == 1 }
	hasOthers := func(c api.ServerCheck) bool { return len(c.Related)+c.UnnamedReplicas > 1 }
	return len(seeds) <= 2 && slices.ContainsFunc(seeds, hasOneReplica) && !slices.ContainsFunc(seeds, hasOthers)
}

// addCluster trusts the seeds of a new cluster, tests the login there, and adds the cluster.
func (a *app) addCluster(ctx context.Context, f *fleet, r api.ConfigRequest, name string, o addOptions) error {
	spec := r.Clusters[name]
	n, err := a.meetServers(ctx, f, api.CheckRequest{Servers: spec.Seeds, Account: spec.Account}, o.trust)
	if err != nil {
		return err
	}
	dry := r
	dry.DryRun, dry.Trust, dry.By = true, n.accepted, a.user()
	if _, err := api.SetConfig.Send(ctx, n.fleet.ask("change the configuration"), dry); err != nil {
		return n.explain(err)
	}
	found, err := n.logIn(ctx)
	if err != nil {
		return err
	}
	failed := xslices.Filter(found, func(c api.ServerCheck) bool { return c.Error != "" })
	if len(failed) > 0 && !o.isForced {
		return exitWith(exitRefused, n.explain(fmt.Errorf("cluster %s was not added, because Remora cannot log in to %s\n%s\n"+
			"Remora's accounts must exist on that cluster: pipe `sudo remora init accounts` to its primary. To add it while a "+
			"seed is down, use --force", name, describeServers(failed),
			xslices.Join(failed, "\n", func(c api.ServerCheck) string { return fmt.Sprintf("- %s: %s", c.Server, c.Error) }))))
	}
	waits := spec.Policy.Durability == policy.SemiSync && spec.Policy.SemiSync.Blocked == policy.BlockedWait
	blocked, err := a.askForBlocked(ctx, o.blocked, waits && hasTwoServers(found))
	if err != nil {
		return err
	}
	spec.Policy.SemiSync.Blocked = cmp.Or(policy.Blocked(blocked), spec.Policy.SemiSync.Blocked)
	r.Clusters[name] = spec
	warnings := xslices.Map(failed, func(c api.ServerCheck) string {
		return fmt.Sprintf("Remora cannot log in to %s: %s", c.Server, c.Error)
	})
	warnings = append(warnings, warnOfOtherServers(name, found)...)
	if n.advice != "" {
		warnings = append(warnings, n.advice)
	}
	send := func(f *fleet, r api.ConfigRequest) error {
		if o.manages {
			return a.addAndManage(ctx, f, r, name, warnings)
		}
		return a.configure(ctx, f, r, true, warnings)
	}
	if r.DryRun {
		return send(n.fleet, dry)
	}
	if err := n.commit(ctx); err != nil {
		return err
	}
	if len(n.accepted) > 0 { // the trusted servers are a part of the configuration
		current, err := api.GetConfig.Send(ctx, f.ask("read the fleet's configuration"))
		if _, exists := current.Clusters[name]; err != nil {
			return err
		} else if !exists {
			r.Version = current.Version
		}
	}
	return send(f, r)
}

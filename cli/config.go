package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"gopkg.in/yaml.v3"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/sidecar/config"
)

// slowRequest is the shortest time that the CLI waits for a request that releases proxies or waits
// for a lease.
const slowRequest = time.Minute

// fleetConfigCommands are the commands that work on the configuration in the fleet.
func (a *app) fleetConfigCommands() []*cobra.Command {
	diff := &cobra.Command{
		Use: "diff [FILE]", Short: "Compare the clusters in a file with the fleet's configuration",
		Long: "Shows what `remora config apply` would change. Only the `clusters`, `policy` and `mode` settings\n" +
			"in the file are compared. The exit code is 2 if there are differences.", Args: takes("[FILE]"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			clusters, current, err := a.fileAndFleet(ctx, f, args)
			if err != nil {
				return err
			}
			reply := api.ConfigReply{Version: current.Version, Changes: policy.Compare(current.Clusters, clusters),
				Warnings: modeWarnings(current.Clusters, clusters)}
			return errors.Join(a.give(reply, func(p *page) {
				viewDifferences(p, reply, fmt.Sprintf("The file differs from version %d of the fleet's "+
					"configuration:", reply.Version))
			}), exitIf(len(reply.Changes) > 0, exitUnhealthy))
		}),
	}
	export := &cobra.Command{
		Use: "export", Short: "Print the fleet's clusters as YAML",
		Long: "Prints the complete configuration of every cluster in the fleet. You can edit the output and pass\n" +
			"it to `remora config apply`.", Args: takes(),
		RunE: a.online(func(ctx context.Context, f *fleet, _ []string) error {
			current, err := f.ask("export the configuration").Config(ctx)
			if err != nil {
				return err
			}
			if a.flags.json {
				return a.printJSON(current)
			}
			_, _ = fmt.Fprintf(a.out, "# Version %d of the fleet's configuration.\n", current.Version)
			out := yaml.NewEncoder(a.out)
			out.SetIndent(2)
			return errors.Join(out.Encode(map[string]any{"clusters": current.Clusters}), out.Close())
		}),
	}
	return []*cobra.Command{diff, a.applyCommand(), export, a.reloadCommand()}
}

func (a *app) applyCommand() *cobra.Command {
	var r api.ConfigRequest
	var prune, yes bool
	c := &cobra.Command{
		Use: "apply [FILE]", Short: "Apply the clusters and policies in a file to all sidecars",
		Long: `Updates the fleet's clusters and policies from a file. All changes take effect together, without
a restart. If the fleet already matches the file, nothing changes and the exit code is 0.

A cluster keeps its durability and its wait count if the file omits them. A new cluster must pass
the checks of ` + "`remora cluster manage`" + ` before Remora manages it.

Clusters that are not in the file are kept unless you add --prune. This command does not apply
local settings such as passwords and the ` + "`commands`" + ` section; see ` + "`remora config reload`" + `.`,
		Example: `  remora config apply clusters.yaml --dry-run
  remora config apply clusters.yaml --if-version 7 --json`, Args: takes("[FILE]"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			clusters, current, err := a.fileAndFleet(ctx, f, args)
			if err != nil {
				return err
			}
			warnings := modeWarnings(current.Clusters, clusters)
			r.Clusters, r.Version = map[string]policy.Cluster{}, cmp.Or(r.Version, current.Version)
			for _, d := range policy.Compare(current.Clusters, clusters) {
				switch {
				case d.Action != policy.Remove:
					r.Clusters[d.Cluster] = clusters[d.Cluster]
				case prune:
					r.Remove = append(r.Remove, d.Cluster)
				default:
					warnings = append(warnings, fmt.Sprintf("cluster %s is not in the file; add --prune to remove it "+
						"from the fleet", d.Cluster))
				}
			}
			return a.configure(ctx, f, r, yes, warnings)
		}),
	}
	c.Flags().BoolVar(&r.DryRun, "dry-run", false, "validate and show the changes without applying them")
	c.Flags().Uint64Var(&r.Version, "if-version", 0, "apply the file only if the fleet's configuration version "+
		"still equals `VERSION`")
	c.Flags().BoolVar(&prune, "prune", false, "release and remove the clusters that are not in the file")
	c.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask before removing clusters")
	return c
}

// fileAndFleet returns the clusters in a file and those of the fleet.
func (a *app) fileAndFleet(ctx context.Context, f *fleet, args []string) (map[string]policy.Cluster, api.Config,
	error) {
	file := cmp.Or(strings.Join(args, ""), a.configFile())
	if file == "" {
		return nil, api.Config{}, errNoConfig
	}
	loaded, err := config.LoadClusters(file)
	if err == nil && len(loaded.Written) == 0 {
		err = fmt.Errorf("%s defines no clusters; to print the fleet's clusters, run `remora config export`", file)
	}
	if err != nil {
		return nil, api.Config{}, err
	}
	current, err := f.ask("read the fleet's configuration").Config(ctx)
	return loaded.For(current.Clusters, new(current.Inherited())), current, err
}

// modeWarnings names the clusters whose mode differs, because applying a file does not change it.
func modeWarnings(current, file map[string]policy.Cluster) (list []string) {
	for _, name := range slices.Sorted(maps.Keys(file)) {
		if now, ok := current[name]; ok && now.Mode != file[name].Mode {
			list = append(list, fmt.Sprintf("cluster %s stays in %s mode, although the file specifies a different "+
				"mode. To change the mode, run `remora cluster manage` or `remora cluster release`",
				name, now.Mode))
		}
	}
	return list
}

// configure sends a change and shows the result. It asks before it removes clusters.
func (a *app) configure(ctx context.Context, f *fleet, r api.ConfigRequest, yes bool, warnings []string) error {
	const what = "change the configuration"
	r.By, f.timeout = a.user(), max(f.timeout, slowRequest)
	if len(r.Remove) > 0 && !r.DryRun && !yes {
		check := r
		check.DryRun = true
		if _, err := f.ask(what).Configure(ctx, check); err != nil {
			return err
		}
		if err := a.confirm(what, fmt.Sprintf("Remora will remove %s from the fleet. This stops automatic failover, "+
			"removes Remora's changes from ProxySQL, and deletes the recovery history. Continue? "+
			"[y/N] ", phrase.List(r.Remove)), "y", "yes"); err != nil {
			return err
		}
	}
	reply, err := f.ask(what).Configure(ctx, r)
	if err != nil {
		return err
	}
	reply.Warnings = append(reply.Warnings, warnings...)
	return a.give(reply, func(p *page) {
		viewDifferences(p, reply, appliedHeading(reply, r.DryRun))
		for _, d := range reply.Changes {
			if d.Action == policy.Add && !r.DryRun {
				viewNewCluster(p, d.Cluster, r.Clusters[d.Cluster])
			}
		}
	})
}

func appliedHeading(reply api.ConfigReply, isDryRun bool) string {
	if isDryRun {
		return fmt.Sprintf("Nothing was changed. These changes would be applied to version %d of the configuration:", reply.Version)
	}
	return fmt.Sprintf("Applied version %d of the configuration:", reply.Version)
}

func viewNewCluster(p *page, name string, spec policy.Cluster) {
	next := fmt.Sprintf("Remora only observes it until you run `remora cluster manage %s`", name)
	if spec.Mode == policy.Manage {
		next = fmt.Sprintf("Remora manages it when it passes the checks; see `remora status %s`", name)
	}
	p.say(0, plain, "Cluster %s has the durability %s. %s.", name, spec.Policy.Durability, next)
}

func viewDifferences(p *page, reply api.ConfigReply, heading string) {
	if len(reply.Changes) == 0 {
		p.say(0, plain, "No changes. The fleet's configuration is at version %d.", reply.Version)
	} else {
		p.say(0, plain, "%s", heading)
		t := &table{head: []string{"CLUSTER", "ACTION", "SETTING", "FROM", "TO"}}
		for _, d := range reply.Changes {
			t.add(d.Cluster, cell{string(d.Action), map[policy.Action]tone{policy.Add: good, policy.Remove: bad}[d.Action]},
				d.Key, d.From, d.To)
		}
		p.table(2, t)
	}
	for _, warning := range reply.Warnings {
		p.say(0, warn, "Warning: %s.", warning)
	}
}

func (a *app) reloadCommand() *cobra.Command {
	return &cobra.Command{
		Use: "reload", Short: "Reload a sidecar's configuration file",
		Long: `Makes a sidecar reload its configuration file, as SIGHUP does. This updates secrets, certificates,
passwords and the log level, as well as the mysql, commands and discovery sections. The output
lists any changes that require a restart. If the file is invalid, nothing changes.

The command affects only the sidecar that it connects to, so run it on each voter. To reload an
agent (a sidecar that does not vote), send it SIGHUP instead.`, Args: takes(),
		RunE: a.online(func(ctx context.Context, f *fleet, _ []string) error {
			f.nodes = f.nodes[:1] // another node has another file
			reply, err := f.ask("reload the configuration").Reload(ctx)
			if err != nil {
				return err
			}
			return a.give(reply, func(p *page) {
				p.say(0, good, "Reloaded the configuration file, secrets and certificates on %s.", reply.Node)
				if len(reply.Applied) > 0 {
					p.say(0, plain, "Changed: %s.", strings.Join(reply.Applied, ", "))
				}
				if len(reply.NeedsRestart) > 0 {
					p.say(0, warn, "The changes to %s take effect only after you restart the "+
						"sidecar.", strings.Join(reply.NeedsRestart, ", "))
				}
				if len(reply.Clusters) > 0 {
					p.say(0, warn, "The clusters in the file differ from the fleet's configuration; see `remora config "+
						"diff`. If you want all of these changes, run `remora config apply`. If the file is outdated, edit "+
						"the output of `remora config export` and apply that instead.")
				}
			})
		}),
	}
}

func (a *app) clusterCommand() *cobra.Command {
	var r api.ConfigRequest
	var yes bool
	remove := &cobra.Command{
		Use: "remove CLUSTER", Short: "Stop managing a cluster and remove it from the fleet",
		Long: "Releases the cluster as `remora cluster release` does, then deletes the cluster and its history from the\n" +
			"fleet. The proxies continue to send writes to the current primary.", Args: takes("CLUSTER"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			current, err := f.ask("read the fleet's configuration").Config(ctx)
			if _, ok := current.Clusters[args[0]]; err != nil || !ok {
				return cmp.Or(err, fmt.Errorf("cluster %q does not exist; see `remora status`", args[0]))
			}
			r.Remove, r.Version = args, current.Version
			return a.configure(ctx, f, r, yes, nil)
		}),
	}
	remove.Flags().BoolVar(&r.DryRun, "dry-run", false, "check whether the cluster can be removed, without changing "+
		"anything")
	remove.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	return group("cluster", "Add, manage, release or restart a cluster; make its primary writable", nil,
		a.addClusterCommand(), remove, a.manageCommand(), a.releaseCommand(), a.setWritableCommand(),
		a.rollingRestartCommand(), a.snapshotCommand(), a.analyzeCommand())
}

func (a *app) addClusterCommand() *cobra.Command {
	var r api.ConfigRequest
	var seeds []string
	var like, durability string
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
			current, err := f.ask("read the fleet's configuration").Config(ctx)
			_, exists := current.Clusters[args[0]]
			spec.Mode, spec.Policy = current.Inherited().Mode, current.Inherited().Policy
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
			return a.addCluster(ctx, f, r, args[0], addOptions{&trust, force, !observe && joinsManagedFleet(current, spec)})
		}),
	}
	fl := c.Flags()
	fl.StringSliceVar(&seeds, "seed", nil, "discover the cluster from the server at `HOST:PORT`; can be repeated")
	fl.IntVar(&spec.Hostgroups.Writer, "writer-hostgroup", 0, "`ID` of the ProxySQL writer hostgroup")
	fl.IntVar(&spec.Hostgroups.Reader, "reader-hostgroup", 0, "`ID` of the ProxySQL reader hostgroup")
	fl.StringVar(&spec.Account, "account", "", "`NAME` of the account to use, from mysql.accounts in the configuration")
	fl.StringVar(&like, "like", "", "use the same policy, account and remove_conflicts as `CLUSTER`")
	fl.StringVar(&durability, "durability", "", "`MODE` semi_sync or async, instead of the inherited one")
	fl.BoolVar(&observe, "observe", false, "only monitor the cluster until you run 'remora cluster manage'")
	fl.BoolVar(&r.DryRun, "dry-run", false, "check the configuration and the login to the seeds, without adding the cluster")
	fl.BoolVar(&force, "force", false, "add the cluster even if Remora cannot log in to a seed")
	trust.addTo(c)
	_ = c.MarkFlagRequired("seed") // the flag exists
	c.MarkFlagsRequiredTogether("writer-hostgroup", "reader-hostgroup")
	return c
}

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
			current, err := api.GetConfig.Send(ctx, f.ask("export the configuration"))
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
	return []*cobra.Command{diff, a.applyCommand(), a.setCommand(), export, a.reloadCommand()}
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

func (a *app) setCommand() *cobra.Command {
	var r api.ConfigRequest
	c := &cobra.Command{
		Use: "set CLUSTER KEY VALUE", Short: "Change one key of a cluster in the fleet's configuration",
		Long: `Changes one key, with the checks of ` + "`remora config apply`" + `, and shows the difference. A key of the
policy may omit "policy.". The value is YAML. A list is replaced as a whole.

The command changes no file. If you keep the clusters in a file, make the same change there.`,
		Example: `  remora config set main semi_sync.blocked degrade
  remora config set main optional_tables '[scratch.*]' --dry-run`, Args: takes("CLUSTER", "KEY", "VALUE"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			name := args[0]
			current, err := f.configWithDefaults(ctx)
			if err != nil {
				return err
			}
			before, exists := current.Clusters[name]
			if !exists {
				return fmt.Errorf("the fleet has no cluster %q; see `remora status`", name)
			}
			file, err := config.WithKey(name, before, args[1], args[2])
			if err != nil {
				return err
			}
			r.Version, r.Clusters = current.Version, file.For(current.Clusters, &current.Defaults)
			if r.Clusters[name].Mode != before.Mode {
				return errors.New("to change the mode, run `remora cluster manage` or `remora cluster release`")
			}
			return a.configure(ctx, f, r, false, nil)
		}),
	}
	c.Flags().BoolVar(&r.DryRun, "dry-run", false, "validate and show the change without applying it")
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
	current, err := f.configWithDefaults(ctx)
	return loaded.For(current.Clusters, &current.Defaults), current, err
}

// configWithDefaults reads the fleet's configuration for a command that may add a cluster. It
// refuses a sidecar that sends no defaults, because that one would manage the cluster without
// checks.
func (f *fleet) configWithDefaults(ctx context.Context) (api.Config, error) {
	current, err := api.GetConfig.Send(ctx, f.ask("read the fleet's configuration"))
	if err == nil && current.Defaults.Mode == "" {
		err = errors.New("the sidecar runs Remora c39fbaf1 or older, which this command cannot use; see docs/start/upgrade.md")
	}
	return current, err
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
		if _, err := api.SetConfig.Send(ctx, f.ask(what), check); err != nil {
			return err
		}
		if err := a.confirm(what, fmt.Sprintf("Remora will remove %s from the fleet. This stops automatic failover, "+
			"removes Remora's changes from ProxySQL, and deletes the recovery history. Continue? "+
			"[y/N] ", phrase.List(r.Remove)), "y", "yes"); err != nil {
			return err
		}
	}
	reply, err := api.SetConfig.Send(ctx, f.ask(what), r)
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
			reply, err := api.ReloadConfig.Send(ctx, f.ask("reload the configuration"))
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

func (a *app) configCommand() *cobra.Command {
	var isOffline bool
	check := &cobra.Command{
		Use: "check [FILE]", Short: "Check a configuration file and show a summary",
		Long: `Checks the keys, values and secrets in a configuration file, and reports every error with its
line number and key. It then checks that this version can read the node's data_dir, and that Remora
can log in to each server. It changes nothing, and also works while the sidecar runs.

The exit code is 2 if this version cannot start with the data, if a server rejects the login, or if
the login would fail once a restart clears the caching_sha2_password cache. An unreachable server
does not change the exit code.`, Args: takes("[FILE]"),
		RunE: func(c *cobra.Command, args []string) error {
			cfg, err := a.sidecarConfig(args)
			if err != nil {
				return err
			}
			return a.checkConfig(c.Context(), cfg.File, &cfg, isOffline)
		},
	}
	check.Flags().BoolVar(&isOffline, "offline", false, "do not connect to the servers")
	show := &cobra.Command{
		Use: "show [FILE]", Short: "Print the configuration, including default values",
		Long: `Prints the complete configuration, including defaults, as YAML (or as JSON with --json).
It shows where secrets are stored, but not their values.`, Args: takes("[FILE]"),
		RunE: func(_ *cobra.Command, args []string) error {
			cfg, err := a.sidecarConfig(args)
			if err != nil {
				return err
			}
			return a.showConfig(&cfg)
		},
	}
	return group("config", "Check or import a configuration file, or change the fleet's shared configuration", nil,
		append([]*cobra.Command{check, show, a.importCommand()}, a.fleetConfigCommands()...)...)
}

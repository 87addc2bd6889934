package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"gopkg.in/yaml.v3"

	"github.com/remora-ha/remora/internal/host"
	"github.com/remora-ha/remora/sidecar"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/offline"
	"github.com/remora-ha/remora/sidecar/proxy"
)

func (a *app) runCommand() *cobra.Command {
	return &cobra.Command{
		Use: "run --config FILE", Short: "Run the sidecar",
		Long: `Runs the sidecar in the foreground until it receives SIGINT or SIGTERM. It logs to stderr.

If the configuration file is invalid, the sidecar starts with the last valid configuration and
reports the problem. It keeps a copy of that configuration in $STATE_DIRECTORY. If this variable is
not set, the sidecar uses /var/lib/remora. If that directory is missing or not writable, the sidecar
uses ~/.local/state/remora.`,
		DisableFlagsInUseLine: true, Args: takes(),
		RunE: func(c *cobra.Command, _ []string) error {
			if err := host.Supported(); err != nil {
				return err
			}
			cfg, err := a.sidecarConfig(nil)
			if err != nil {
				cfg, err = config.LoadLastValid(cmp.Or(a.configFile(), a.defaultConfig), err)
			}
			if err != nil {
				return err
			}
			collectGarbage(len(cfg.Clusters))
			log := cfg.Logger(a.err)
			return sidecar.Serve(c.Context(), cfg, log, a.thisBuild().String())
		},
	}
}

func (a *app) superviseCommand() *cobra.Command {
	return &cobra.Command{
		Use: "supervise --config FILE -- PROXYSQL [ARGUMENT...]", Short: "Run an agent and its ProxySQL in one container",
		Long: `Runs ProxySQL, an agent and the watchdog together. If one of them exits, the command stops the
others. Because ProxySQL stops when its agent does, the fleet can safely remove an agent that has
stopped sending reports. ProxySQL must run in the foreground.

On SIGTERM, the agent first drains the proxy and leaves the fleet. Then ProxySQL stops.`,
		Example:               "  remora proxy supervise --config /etc/remora/agent.yaml -- proxysql -f -c /etc/proxysql.cnf",
		DisableFlagsInUseLine: true, Args: cobra.MinimumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			cfg, err := a.sidecarConfig(nil)
			if err = cmp.Or(host.Supported(), err); err != nil {
				return err
			}
			if !cfg.IsAgent() || cfg.Lease.File == "" {
				return fmt.Errorf("`remora proxy supervise` requires `role: agent` and lease.file in %s", cfg.File)
			}
			self, err := os.Executable()
			if err != nil {
				return err
			}
			if err := os.MkdirAll(filepath.Dir(cfg.Lease.File), 0o750); err != nil {
				return fmt.Errorf("lease.file: %w", err)
			}
			agent := exec.Command(self, "run", "--config", cfg.File) //nolint:gosec,noctx // Supervise ends both
			proxySQL := exec.Command(args[0], args[1:]...)           //nolint:gosec,noctx // the operator's own command
			agent.Stdout, agent.Stderr, proxySQL.Stdout, proxySQL.Stderr = os.Stdout, os.Stderr, os.Stdout, os.Stderr
			watchdog := proxy.WatchdogConfig{Hostgroups: map[string]int{}, Grace: watchdogInterval, Interval: watchdogInterval}
			completeWatchdog(&watchdog, &cfg, func(string) bool { return false })
			return sidecar.Supervise(c.Context(), agent, proxySQL, watchdog, cfg.Logger(a.err).With("part", "watchdog"))
		},
	}
}

// collectGarbage sets how much the heap can grow between two garbage collections. The environment
// variable GOGC has priority.
func collectGarbage(clusters int) {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(heapGrowth(clusters))
	}
}

// heapGrowth returns this growth in percent. With a hundred clusters, the heap has only a few
// megabytes, and with a small growth the collector would run all the time during failovers. With
// thousands of clusters, less than Go's default costs a third of the CPU time of a busy leader.
func heapGrowth(clusters int) int { return min(400, max(100, 40_000/max(1, clusters))) }

// checkTimeout is how long `remora config check` waits for ProxySQL and the servers.
const checkTimeout = 10 * time.Second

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

// sidecarConfig loads the file in the arguments, or else the one that the other commands use.
func (a *app) sidecarConfig(args []string) (config.Config, error) {
	file := cmp.Or(strings.Join(args, ""), a.configFile())
	if file == "" {
		return config.Config{}, errNoConfig
	}
	return loadConfig(file)
}

var errNoConfig = errors.New("cannot find a readable configuration file\n" +
	"use `--config FILE` or set REMORA_CONFIG")

func (a *app) checkConfig(ctx context.Context, file string, cfg *config.Config, isOffline bool) error {
	logIns, proxy := []offline.LoginCheck{}, ""
	if !isOffline {
		ctx, cancel := context.WithTimeout(ctx, checkTimeout)
		defer cancel()
		var err error
		if proxy, err = offline.CheckProxy(ctx, cfg); err != nil {
			return err
		}
		found, err := offline.CheckLogins(ctx, cfg)
		if err != nil {
			return err
		}
		logIns = append(logIns, found...)
	}
	data := offline.CheckData(cfg)
	refused := slices.ContainsFunc(logIns, isRefused) || data.Error != ""
	err := a.give(map[string]any{"ok": !refused, "file": file, "log_ins": logIns, "proxysql_error": proxy, "data_dir": data,
		"exposed_secrets": cfg.ExposedSecrets(), "warnings": append([]string{}, configWarnings(cfg)...)}, func(p *page) {
		viewVerdictOfCheck(p, file, logIns, proxy, data)
		viewConfig(p, cfg)
		viewLogIns(p, logIns)
	})
	if data.Error != "" { // on stderr, because the scripts of the package hide stdout
		return errors.Join(err, exitWith(exitUnhealthy, errors.New(data.Error)))
	}
	return errors.Join(err, exitIf(refused, exitUnhealthy))
}

// showConfig prints the configuration with its YAML keys.
func (a *app) showConfig(cfg *config.Config) error {
	raw, err := cfg.YAML()
	if err != nil {
		return fmt.Errorf("cannot print the configuration: %w", err)
	}
	if !a.flags.json {
		_, err := a.out.Write(raw)
		return err
	}
	var doc map[string]any
	if err := yaml.Unmarshal(raw, &doc); err != nil {
		return fmt.Errorf("cannot print the configuration: %w", err)
	}
	return a.printJSON(doc)
}

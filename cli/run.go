package cli

import (
	"cmp"
	"errors"
	"os"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/internal/host"
	"github.com/remora-ha/remora/sidecar"
	"github.com/remora-ha/remora/sidecar/config"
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

// collectGarbage sets how much the heap can grow between two garbage collections. The environment
// variable GOGC has priority.
func collectGarbage(clusters int) {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(heapGrowth(clusters))
	}
}

// heapGrowth returns this growth in percent.
func heapGrowth(clusters int) int {
	switch {
	case clusters <= 100: // the heap is so small that the collector would run all the time during failovers
		return 400
	case clusters <= 400: // the leader stays below 150 MB
		return 40
	default: // less than Go's default costs a third of the CPU time of a busy leader
		return 100
	}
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

package cli

import (
	"log/slog"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/internal/host"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/proxy"
)

// completeWatchdog takes the values for which there is no option from the configuration of the
// sidecar.
func (c clientConfig) completeWatchdog(cfg *proxy.WatchdogConfig, given func(option string) bool) {
	cfg.Fencing, cfg.TLS = c.ProxySQL.Fencing, c.ProxySQL.TLS
	if !given("admin") && c.ProxySQL.Admin != "" {
		cfg.Admin = c.ProxySQL.Admin
	}
	if !given("user") && c.ProxySQL.User != "" {
		cfg.User = c.ProxySQL.User
	}
	// The systemd units name a password file, which a configuration may not use.
	if _, err := cfg.Password.Read(); !given("password-file") || err != nil && c.ProxySQL.Password != (config.Secret{}) {
		cfg.Password = c.ProxySQL.Password
	}
	if !given("lease-file") {
		cfg.LeaseFile = c.Lease.File
	}
	if !given("hostgroup") {
		for _, cluster := range c.Clusters {
			cfg.Hostgroups = append(cfg.Hostgroups, cluster.Hostgroups.Writer)
		}
		slices.Sort(cfg.Hostgroups)
	}
}

func (a *app) watchdogCommand() *cobra.Command {
	var cfg proxy.WatchdogConfig
	c := &cobra.Command{
		Use: "watchdog --lease-file FILE --password-file FILE", Short: "Fence ProxySQL if its sidecar's lease expires",
		Long: `Monitors the sidecar's lease file (lease.file in its configuration). The lease is the
sidecar's permission to route writes. If it expired more than --grace ago, the watchdog blocks
writes through ProxySQL (fencing). The sidecar unblocks them when it has a valid lease again.

With --config, options that are not on the command line come from the sidecar's configuration.
The watchdog also uses the configured proxysql.fencing methods if ProxySQL is not responding.

The watchdog runs until SIGINT or SIGTERM. With --once, it checks the lease and exits, which is
suitable for ProxySQL's scheduler. The exit code is 1 if fencing failed.`,
		Example: `  remora watchdog --lease-file /run/remora/lease --password-file /etc/remora/proxysql
  remora watchdog --once --lease-file=/run/remora/lease --password-file=/etc/remora/proxysql --hostgroup=10`,
		DisableFlagsInUseLine: true, Args: takes(),
		RunE: func(c *cobra.Command, _ []string) error {
			log := slog.New(slog.NewTextHandler(a.err, nil))
			if c.Flags().Changed("config") { // ignore REMORA_CONFIG: the watchdog must not depend on the environment
				file, err := a.readClientConfig(a.flags.config)
				switch {
				case err == nil:
					file.completeWatchdog(&cfg, c.Flags().Changed)
				case cfg.LeaseFile == "" || cfg.Password.File == "":
					return err
				default: // an error in the file must not prevent the watchdog from fencing the writers
					log.Error("configuration not read", "error", err)
				}
			}
			if err := host.Supported(); err != nil {
				return err
			}
			return proxy.Watchdog(c.Context(), cfg, log)
		},
	}
	fl := c.Flags()
	fl.StringVar(&cfg.LeaseFile, "lease-file", "", "the sidecar's lease `FILE`")
	fl.StringVar(&cfg.Admin, "admin", "127.0.0.1:6032", "`HOST:PORT` of the ProxySQL admin interface")
	fl.StringVar(&cfg.User, "user", "admin", "`NAME` of the ProxySQL admin user")
	fl.StringVar(&cfg.Password.File, "password-file", "", "`FILE` with the ProxySQL admin password")
	fl.DurationVar(&cfg.Grace, "grace", 100*time.Millisecond, "how long to wait after the lease expires before fencing "+
		"ProxySQL")
	fl.DurationVar(&cfg.Interval, "interval", 100*time.Millisecond, "interval between checks")
	fl.IntSliceVar(&cfg.Hostgroups, "hostgroup", nil, "`ID` of a writer hostgroup to fence even if the lease file "+
		"cannot be read; can be repeated")
	fl.BoolVar(&cfg.Now, "now", false, "fence the writer hostgroups now and exit, even if the lease is valid")
	fl.BoolVar(&cfg.Once, "once", false, "check the lease once and exit")
	return c
}

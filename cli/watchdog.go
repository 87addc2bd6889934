package cli

import (
	"cmp"
	"errors"
	"log/slog"
	"time"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/internal/host"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/offline"
	"github.com/remora-ha/remora/sidecar/proxy"
)

// watchdogInterval is the default of the interval and of the grace period.
const watchdogInterval = 100 * time.Millisecond

// completeWatchdog takes the values for which there is no option from the configuration of the
// sidecar.
func completeWatchdog(cfg *proxy.WatchdogConfig, c *config.Config, given func(option string) bool) {
	cfg.Fencing, cfg.TLS, cfg.DataDir, cfg.TTL = c.ProxySQL.Fencing, c.ProxySQL.TLS, c.DataDir, c.Lease.TTL.D()
	if !given("admin") && c.ProxySQL.Admin != "" {
		cfg.Admin = c.ProxySQL.Admin
	}
	if !given("user") && c.ProxySQL.User != "" {
		cfg.User = c.ProxySQL.User
	}
	// The systemd units name a password file, which a configuration may not use.
	if _, err := cfg.Password.Read(); !given("password-file") || (err != nil && c.ProxySQL.Password != (config.Secret{})) {
		cfg.Password = c.ProxySQL.Password
	}
	cfg.LeaseFile, cfg.OtherLeaseFile = cmp.Or(c.Lease.File, cfg.LeaseFile), cfg.LeaseFile
	if !given("hostgroup") {
		for name, cluster := range c.Clusters {
			if cluster.UsesProxy() {
				cfg.Hostgroups[name] = cluster.Hostgroups.Writer
			}
		}
	}
}

// configureWatchdog completes the options from --config. An error in that file must not prevent the
// watchdog from fencing the writers, so it is only logged if the options are sufficient.
func (a *app) configureWatchdog(cfg *proxy.WatchdogConfig, given func(option string) bool, log *slog.Logger) error {
	file, err := a.usableConfig(a.flags.config)
	if err != nil && (cfg.LeaseFile == "" || cfg.Password.File == "") {
		return err
	}
	if err == nil {
		if completeWatchdog(cfg, &file, given); file.Lease.File == "" {
			return errors.New("the sidecar writes no lease file, so the watchdog would block writes; set lease.file")
		}
		cfg.Confirmer, err = offline.NewConfirmer(&file)
	}
	if err != nil {
		log.Error("cannot read the configuration", "error", err,
			"effect", "the watchdog will block writes whenever the sidecar is down")
	}
	return nil
}

func (a *app) watchdogCommand() *cobra.Command {
	cfg := proxy.WatchdogConfig{Hostgroups: map[string]int{}, TTL: config.Default().Lease.TTL.D()}
	var hostgroups []int
	c := &cobra.Command{
		Use: "watchdog --config FILE", Short: "Block writes if the sidecar is down and the primary may have changed",
		Long: `Monitors the sidecar's lease file (lease.file in its configuration). The lease is the sidecar's
permission to route writes. If the sidecar stops renewing it, the watchdog queries the database
servers. Writes continue as long as the servers show that the primary has not changed.
If the primary has changed or cannot be verified, the watchdog blocks writes in ProxySQL (fencing)
until it can verify the primary again.

Flags default to the values in the sidecar's configuration. To verify the primary, the watchdog
needs the MySQL password and read access to data_dir. If either is missing, or if you omit --config,
the watchdog blocks writes as soon as the lease has expired.

The watchdog runs until it receives SIGINT or SIGTERM. With --once, it checks the lease, fences
ProxySQL if necessary, and exits, so you can run it from ProxySQL's scheduler. The exit code is 1
if fencing failed.`,
		Example: `  remora watchdog --config /etc/remora/config.yaml
  remora watchdog --once --lease-file=/run/remora/lease --password-file=/etc/remora/proxysql --hostgroup=10`,
		DisableFlagsInUseLine: true, Args: takes(),
		RunE: func(c *cobra.Command, _ []string) error {
			log := slog.New(slog.NewTextHandler(a.err, nil))
			for _, hg := range hostgroups {
				cfg.Hostgroups[proxy.Placeholder(hg)] = hg
			}
			if c.Flags().Changed("config") { // ignore REMORA_CONFIG: the watchdog must not depend on the environment
				if err := a.configureWatchdog(&cfg, c.Flags().Changed, log); err != nil {
					return err
				}
			}
			if err := cfg.Password.CheckFile(); err != nil { // the password may be right, so the watchdog must run
				log.Warn("password file is suspicious", "error", err, "effect", "this counts as part of the password")
			}
			if err := host.Supported(); err != nil {
				return err
			}
			return proxy.RunWatchdog(c.Context(), cfg, log)
		},
	}
	fl := c.Flags()
	fl.StringVar(&cfg.LeaseFile, "lease-file", "", "read the sidecar's lease from `FILE`, unless the file in "+
		"--config exists")
	fl.StringVar(&cfg.Admin, "admin", "127.0.0.1:6032", "connect to the ProxySQL admin interface at `HOST:PORT`")
	fl.StringVar(&cfg.User, "user", "admin", "log in to the ProxySQL admin interface as `NAME`")
	fl.StringVar(&cfg.Password.File, "password-file", "", "read the ProxySQL admin password from `FILE`")
	fl.DurationVar(&cfg.Grace, "grace", watchdogInterval, "how long to wait after the lease expires before fencing "+
		"ProxySQL")
	fl.DurationVar(&cfg.Interval, "interval", watchdogInterval, "interval between checks")
	fl.IntSliceVar(&hostgroups, "hostgroup", nil, "`ID` of a writer hostgroup to fence if the lease file "+
		"cannot be read; can be repeated")
	fl.BoolVar(&cfg.UntilRenewed, "until-renewed", false, "exit as soon as the sidecar renews its lease")
	fl.BoolVar(&cfg.Once, "once", false, "check the lease, fence ProxySQL if necessary, and exit")
	return c
}

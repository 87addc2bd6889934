package cli

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/internal/hooks"
	"github.com/remora-ha/remora/templates"
)

// renderFlags are the options of `remora kv render`.
type renderFlags struct {
	cfg           templates.Config
	permissions   string
	check, reload string
	once, dryRun  bool
	wait          time.Duration
}

func (a *app) renderCommand() *cobra.Command {
	var f renderFlags
	c := &cobra.Command{
		Use: "render --template FILE --destination FILE", Short: "Generate a proxy configuration with the " +
			"server addresses from Consul",
		Long: `Generates a proxy configuration file from a template and the server addresses in Consul.
The command keeps the file up to date until it receives SIGINT or SIGTERM.
With --check, it validates each new file before replacing the old one. If it cannot generate or
validate the new file, it keeps the old one and retries.

There are two built-in templates: "` + templates.HAProxy + `" and
"` + templates.ProxySQL + `".

Pass the Consul token with --consul-token-file or CONSUL_HTTP_TOKEN.
The --check and --reload commands run in /bin/sh, with the file's path in $REMORA_FILE.`,
		Example: `  remora kv render --template embedded:haproxy.cfg.ctmpl --destination /etc/haproxy/haproxy.cfg \
    --check 'haproxy -c -f "$REMORA_FILE"' --reload 'systemctl reload haproxy' \
    --haproxy-socket /run/haproxy-master.sock
  remora kv render --template my.ctmpl --destination my.cfg --dry-run`,
		DisableFlagsInUseLine: true,
		Args:                  takes(),
		RunE:                  func(c *cobra.Command, _ []string) error { return a.render(c, &f) },
	}
	fl := c.Flags()
	fl.StringVar(&f.cfg.Source, "template", "", "path to a template `FILE`, or the name of a built-in template")
	fl.StringVar(&f.cfg.Destination, "destination", "", "write the generated configuration to `FILE`")
	fl.StringVar(&f.permissions, "permissions", "",
		"set the file permissions to `MODE`, in octal (default: unchanged for an existing file, 0600 for a "+
			"new file)")
	fl.StringVar(&f.check, "check", "", "validate the new file with `COMMAND`; $REMORA_FILE contains the file's path")
	fl.StringVar(&f.reload, "reload", "", "run `COMMAND` after the file is replaced")
	fl.DurationVar(&f.cfg.ReloadTimeout, "reload-timeout", templates.DefaultCommandTimeout, "timeout for the --reload "+
		"command")
	fl.StringVar(&f.cfg.Prefix, "prefix", templates.DefaultPrefix, "read the cluster keys under `PREFIX` in Consul")
	fl.StringToStringVar(&f.cfg.Env, "env", nil,
		"set an environment variable for the template (`NAME=VALUE`); can be repeated")
	fl.StringVar(&f.cfg.Socket, "haproxy-socket", "", "use HAProxy's master or stats socket at `PATH` to switch "+
		"traffic to a new primary without waiting for a reload")
	fl.StringSliceVar(&f.cfg.Consul.Addresses, "consul", nil, "connect to the Consul agent at `HOST:PORT`; with several, "+
		"use the next when one fails (default: $CONSUL_HTTP_ADDR if set, otherwise 127.0.0.1:8500)")
	fl.StringVar(&f.cfg.Consul.Datacenter, "consul-datacenter", "", "read from the data center `NAME` (default: that of the agent)")
	fl.StringVar(&f.cfg.Consul.Namespace, "consul-namespace", "", "read from the namespace `NAME` (default: $CONSUL_NAMESPACE)")
	fl.StringVar(&f.cfg.Consul.Partition, "consul-partition", "", "read from the partition `NAME` (default: $CONSUL_PARTITION)")
	fl.StringVar(&f.cfg.Consul.TokenFile, "consul-token-file", "", "read the Consul token from `FILE`")
	fl.BoolVar(&f.cfg.Consul.IsSecure, "consul-tls", false, "use TLS for Consul")
	fl.StringVar(&f.cfg.Consul.TLS.CAFile, "consul-ca", "", "read the CA certificates for Consul from `FILE`")
	fl.StringVar(&f.cfg.Consul.TLS.CertFile, "consul-cert", "", "read the client certificate from `FILE`")
	fl.StringVar(&f.cfg.Consul.TLS.KeyFile, "consul-key", "", "read the client certificate's private key from `FILE`")
	fl.StringVar(&f.cfg.Consul.TLS.ServerName, "consul-server-name", "", "expect `NAME` in the certificates of the agents")
	fl.BoolVar(&f.once, "once", false, "render the file once and exit")
	fl.BoolVar(&f.dryRun, "dry-run", false, "print the generated file to stdout without replacing the old one; "+
		"--check still runs")
	fl.DurationVar(&f.wait, "wait", 10*time.Second, "with --once or --dry-run: how long to wait for Consul")
	return c
}

func (a *app) render(c *cobra.Command, f *renderFlags) error {
	if f.permissions != "" {
		mode, err := strconv.ParseUint(f.permissions, 8, 32)
		if err != nil {
			return fmt.Errorf("--permissions %q is not a valid file mode: use octal digits such as 0640", f.permissions)
		}
		f.cfg.Permissions = fs.FileMode(mode)
	}
	if f.check != "" {
		f.cfg.Check = hooks.Shell(f.check)
	}
	if f.reload != "" {
		f.cfg.Reload = hooks.Shell(f.reload)
	}
	addEnvironment(&f.cfg.Consul)
	if f.once || f.dryRun {
		return a.renderOnce(c, f)
	}
	f.cfg.Log = slog.New(slog.NewTextHandler(a.err, nil))
	return templates.Render(c.Context(), f.cfg, false, false, nil)
}

// addEnvironment takes what the options omit from the variables of Consul's own tools.
func addEnvironment(c *templates.Consul) {
	if len(c.Addresses) == 0 {
		c.Addresses = strings.Fields(strings.ReplaceAll(os.Getenv("CONSUL_HTTP_ADDR"), ",", " "))
	}
	c.Namespace = cmp.Or(c.Namespace, os.Getenv("CONSUL_NAMESPACE"))
	c.Partition = cmp.Or(c.Partition, os.Getenv("CONSUL_PARTITION"))
	if c.TokenFile == "" {
		c.Token = os.Getenv("CONSUL_HTTP_TOKEN")
	}
}

func (a *app) renderOnce(c *cobra.Command, f *renderFlags) error {
	ctx, cancel := context.WithTimeout(c.Context(), f.wait)
	defer cancel()
	if err := templates.Render(ctx, f.cfg, true, f.dryRun, a.out); err != nil {
		return fmt.Errorf("rendering %w", err)
	}
	return nil
}

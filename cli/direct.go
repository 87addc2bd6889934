package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/offline"
)

// direct returns the function of a command that needs no sidecar. It gets the cluster in the first
// argument, or all clusters.
func (a *app) direct(run func(context.Context, *offline.Direct, []string) error) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, args []string) error {
		d, err := a.newDirect()
		if err != nil {
			return err
		}
		defer d.Close()
		clusters, err := d.Clusters(strings.Join(args, ""))
		if err != nil {
			return err
		}
		if d.StoreError != nil {
			a.warn("cannot read the routing state saved on this node: %v", d.StoreError)
		}
		return run(c.Context(), d, clusters)
	}
}

// newDirect returns access to the servers with the configuration of this host.
func (a *app) newDirect() (*offline.Direct, error) {
	file := a.configFile()
	if file == "" {
		return nil, errNoConfig
	}
	cfg, err := a.usableConfig(file)
	if err != nil {
		return nil, err
	}
	d, err := offline.NewDirect(&cfg)
	if err != nil {
		return nil, withAdvice(err, file, a.secretsError)
	}
	return d, nil
}

// usableConfig returns a configuration for reading the servers. If the file names a password or a
// directory that does not exist, it prefers the last valid one.
func (a *app) usableConfig(file string) (config.Config, error) {
	content, err := a.readConfigText(file)
	if err != nil {
		return config.Config{}, fmt.Errorf("configuration: %w", err)
	}
	cfg, err := content.Unchecked()
	if err != nil {
		return cfg, err
	}
	cfg.File = file
	if wrong := cfg.CheckForReading(); wrong != nil {
		if last, err := config.ParseLastValid(file); err == nil && last.CheckForReading() == nil {
			a.warn("using the last valid configuration, because the current one has an error: %v", wrong)
			return last, nil
		}
	}
	return cfg, nil
}

// warn prints a warning to stderr.
func (a *app) warn(format string, args ...any) {
	a.showOnStderr(func(p *page) { p.row(0, cell{"remora: warning:", warn}, fmt.Sprintf(format, args...)) })
}

// orWithoutLeader adds the flag --without-leader, with which a command runs another function.
func (a *app) orWithoutLeader(c *cobra.Command, run func(context.Context, *offline.Direct, []string) error) {
	withoutLeader := c.Flags().Bool("without-leader", false,
		"query the database servers and this host's ProxySQL directly, even if no sidecar is running")
	for _, other := range []string{"watch", "fix"} {
		if c.Flags().Lookup(other) != nil {
			c.MarkFlagsMutuallyExclusive("without-leader", other)
		}
	}
	online := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		if *withoutLeader {
			return a.direct(run)(c, args)
		}
		return online(c, args)
	}
}

func (a *app) directStatus(ctx context.Context, d *offline.Direct, clusters []string) error {
	s := d.Status(ctx, clusters)
	return errors.Join(a.give(s, func(p *page) { viewDirectStatus(p, &s) }),
		exitIf(!s.Availability.Possible.IsNormal(), exitUnhealthy))
}

func viewDirectStatus(p *page, s *api.Status) {
	p.say(0, warn, "This status was collected on %s, directly from the database servers. The sidecars and the other "+
		"proxies were not queried.", s.Node)
	for i := range s.Clusters {
		c := &s.Clusters[i]
		p.gap()
		p.row(0, cell{"Cluster " + c.Name + ":", bold}, headline(c.Writes.Possible), "· primary "+orNobody(c.Primary))
		p.label("Affected", plain, c.Writes.Affected)
		p.label("Cause", plain, c.Writes.Cause)
		viewActions(p, 2, c.Writes.Actions)
		for _, x := range c.Proxies {
			if x.Mode != "" {
				p.say(2, plain, "%-9s writes %s", "ProxySQL", joined(" to ", modeCell(x.Mode).text, string(x.Writer)))
			}
			if x.Override != nil {
				p.say(2, warn, "%-9s %s at %s", "Override", x.Override, p.instant(x.Override.At))
			}
		}
		viewServers(p, c.Servers, false)
	}
}

func (a *app) directTopology(ctx context.Context, d *offline.Direct, clusters []string) error {
	if len(clusters) != 1 {
		return fmt.Errorf("there are %d clusters; specify one of %s", len(clusters), strings.Join(clusters, ", "))
	}
	c := d.Read(ctx, clusters[0])
	c.Snapshot.Route.Writer, _ = explain.DirectWrites(assess.Of(&c))
	t := api.TopologyReply{Cluster: clusters[0], Node: c.Snapshot.Observers[0], Lines: topology.Lines(&c.Snapshot),
		Snapshot: c.Snapshot}
	return a.give(t, func(p *page) { viewTopology(p, &t) })
}

func (a *app) directDoctor(ctx context.Context, d *offline.Direct, clusters []string) error {
	done := a.working(ctx, "checking the servers and this host's proxy", doctorTimeout)
	ctx, cancel := context.WithTimeout(ctx, doctorTimeout)
	defer cancel()
	r := d.Examine(ctx, clusters)
	done()
	return errors.Join(a.give(r, func(p *page) { viewReport(p, r) }), doctorCode(r))
}

package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/kind"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/host"
	"github.com/remora-ha/remora/sidecar"
	"github.com/remora-ha/remora/sidecar/offline"
	"github.com/remora-ha/remora/sidecar/proxy"
)

// overrideOptions are the options of a command that changes this host's proxy.
type overrideOptions struct {
	mode        topology.Mode
	primary     string
	yes, dryRun bool
}

// overridePlan is what such a command would do.
type overridePlan struct {
	Cluster  string            `json:"cluster"`
	Override topology.Override `json:"override"`
	Changes  []string          `json:"changes"`
	Warnings []string          `json:"warnings"`
}

func (a *app) proxyCommand() *cobra.Command {
	command := func(mode topology.Mode, c *cobra.Command) *cobra.Command {
		o := overrideOptions{mode: mode}
		c.Args, c.RunE = takes("CLUSTER"), a.direct(func(ctx context.Context, d *offline.Direct, clusters []string) error {
			return a.override(ctx, d, clusters[0], &o)
		})
		if mode != topology.Fenced {
			c.Flags().StringVar(&o.primary, "primary", "", "send writes to the server at `HOST:PORT`")
		}
		c.Flags().BoolVar(&o.yes, "yes", false, "do not ask for confirmation")
		c.Flags().BoolVar(&o.dryRun, "dry-run", false, "run the safety checks and show any risks, but change nothing")
		return c
	}
	open := command(topology.Open, &cobra.Command{
		Use: "open CLUSTER --primary HOST:PORT", Short: "Allow writes through this host's ProxySQL while there is no " +
			"leader",
		Long: `Makes this host's ProxySQL send writes to the server given by --primary. Use this command when
there is no leader. It refuses to run if another server is writable. While this override is in
effect, neither the sidecar nor the watchdog fences this proxy, so you must make sure that no other
server accepts writes.

When the sidecar reconnects to a leader, Remora records this manual override in its history and
manages the proxy again. If you promoted another server manually, Remora accepts it as the
primary. See docs/on-call/emergency.md.`,
		Example: "  remora proxy open main --primary db1:3306",
	})
	_ = open.MarkFlagRequired("primary") // the flag exists
	return group("proxy", "Open or fence this host's ProxySQL in an emergency, or supervise it", nil,
		a.superviseCommand(), open,
		command(topology.Fenced, &cobra.Command{
			Use: "fence CLUSTER", Short: "Block writes through this host's ProxySQL",
			Long: `Blocks writes through this host's ProxySQL, and disconnects the sessions that are using the
primary. Reads from replicas continue.

Use this command when there is no leader. Writes stay blocked until you run
` + "`remora proxy open`" + ` or until the sidecar reconnects to a leader.`,
		}),
		command(topology.Observed, &cobra.Command{
			Use: "release CLUSTER", Short: "Remove Remora's changes from this host's ProxySQL",
			Long: `Works like ` + "`remora cluster release`" + `, but affects only this host and does not need a leader. ProxySQL
then sends writes to the writable server, so exactly one server must be writable. At a standby, it
keeps forwarding or refusing writes.

Afterwards, disable the sidecar and the watchdog. Otherwise, Remora manages this proxy again as
soon as the sidecar connects to a leader.`,
		}))
}

// override checks a change of this host's proxy, asks for confirmation, and makes it.
func (a *app) override(ctx context.Context, d *offline.Direct, cluster string, o *overrideOptions) error {
	c := d.Read(ctx, cluster)
	plan, err := a.planOverride(ctx, d, assess.Of(&c), o)
	if err != nil {
		return err
	}
	if o.dryRun {
		return a.give(plan, func(p *page) {
			viewOverride(p, &plan)
			p.say(0, plain, "Nothing was changed.")
		})
	}
	a.showOnStderr(func(p *page) { viewOverride(p, &plan) })
	if !o.yes {
		question := fmt.Sprintf("To continue, type the name of the cluster (%s): ", cluster)
		if err := a.confirm("change of the proxy", question, cluster); err != nil {
			return err
		}
		now := d.Read(ctx, cluster) // the question may have waited for a long time
		if plan, err = a.planOverride(ctx, d, assess.Of(&now), o); err != nil {
			return err
		}
	}
	notStored, err := d.Override(ctx, assess.Of(&c), plan.Override)
	if notStored != nil {
		a.warn("could not save the manual override: %v. The change will not appear in the history, and a running "+
			"sidecar or watchdog will revert it. Stop the sidecar and the watchdog, and repeat the command", notStored)
	}
	if err != nil {
		return exitWith(exitUnknown, fmt.Errorf("%w\ncheck the result with `remora status --without-leader`", err))
	}
	return a.done("%s.", plan.Override.String())
}

func (a *app) planOverride(ctx context.Context, d *offline.Direct, c *assess.Cluster, o *overrideOptions) (overridePlan,
	error) {
	s := &c.Snapshot
	if len(s.Proxies) == 0 {
		return overridePlan{}, errors.New("this node has no ProxySQL")
	}
	if p := s.Proxies[0]; p.Mode == "" {
		return overridePlan{}, fmt.Errorf("cannot read ProxySQL: %s", p.Error)
	}
	plan := overridePlan{Cluster: s.Cluster, Warnings: []string{},
		Override: topology.Override{Node: s.Proxies[0].Node, Mode: o.mode, By: a.user(), At: time.Now().UTC()}}
	if o.mode != topology.Fenced {
		if err := plan.choosePrimary(c, o.primary); err != nil {
			return plan, err
		}
	}
	if refusal := a.askFleet(ctx, &plan); refusal != nil {
		return plan, refuseOverride(refusal.String())
	}
	var err error
	switch o.mode {
	case topology.Open:
		plan.Changes = []string{fmt.Sprintf("send writes to %s", plan.Override.Primary)}
		plan.Warnings = append(plan.Warnings, "Remora will not fence this proxy. Sidecars that this host cannot reach "+
			"may promote another server. If they do, two servers will accept writes and their data will diverge.")
	case topology.Fenced:
		plan.Changes = []string{"block writes, and disconnect the sessions that are using the primary"}
		plan.Warnings = append(plan.Warnings, "The clients of this proxy cannot write until you run `remora proxy "+
			"open`, or until the sidecar reconnects to a leader.")
	default:
		plan.Changes, err = d.PlanRelease(ctx, c, plan.Override.Primary)
		plan.Warnings = slices.Concat(plan.Warnings, kind.Of(c).Leftovers(c),
			[]string{"Disable the sidecar and the watchdog on this host afterwards. Otherwise, Remora will manage this " +
				"proxy again."})
	}
	return plan, err
}

// choosePrimary checks the requested primary. Without one, it takes the only writable server.
func (plan *overridePlan) choosePrimary(c *assess.Cluster, requested string) (err error) {
	primary, _ := explain.DirectWrites(c)
	if requested != "" {
		if primary, err = topology.ParseAddr(requested); err != nil {
			return fmt.Errorf("--primary: %w", err)
		}
	}
	if primary == "" {
		return refuseOverride("the primary is unknown; find it with `remora status --without-leader`, and specify it " +
			"with --primary")
	}
	for _, row := range c.Snapshot.Route.Rows {
		if row.Name == primary {
			primary = row.Server
		}
	}
	plan.Override.Primary = c.Snapshot.Resolve(primary)
	check := kind.Of(c).CheckPrimary
	if plan.Override.Mode == topology.Observed {
		check = kind.Of(c).CheckRelease
	}
	refusal, warnings := check(c, plan.Override.Primary)
	plan.Warnings = append(plan.Warnings, warnings...)
	if refusal != nil {
		return refuseOverride(refusal.String())
	}
	return nil
}

func refuseOverride(why string) error {
	return exitWith(exitRefused, fmt.Errorf("refused: %s\nnothing was changed", why))
}

// askFleet returns a refusal if a leader controls this proxy, or has another primary.
func (a *app) askFleet(ctx context.Context, plan *overridePlan) (refusal *reason.Reason) {
	f, err := a.fleet()
	var s api.Status
	if err == nil {
		f.timeout = min(f.timeout, 2*time.Second)
		s, err = clusterStatus(ctx, f, plan.Cluster)
	}
	if _, isUnanswered := errors.AsType[*unansweredError](err); err != nil && !isUnanswered {
		plan.Warnings = append(plan.Warnings, fmt.Sprintf("A leader may be running, but Remora could not query the "+
			"sidecars to check: %v",
			err))
	}
	if err != nil || s.Leader == "" {
		return nil
	}
	return leadersObjection(&s, &plan.Override)
}

func leadersObjection(s *api.Status, o *topology.Override) *reason.Reason {
	switch c := &s.Clusters[0]; {
	case c.Observed && o.Mode != topology.Observed:
		return reason.Newf("cluster %s is in observe mode, so Remora does not change its ProxySQL settings", c.Name)
	case o.Mode == topology.Open && c.Primary != o.Primary && c.Writes.Possible == model.WritesImpossible &&
		c.Recovery == nil:
		return nil // the operator has promoted a server, and the leader will adopt it
	case slices.ContainsFunc(s.Nodes, func(n api.NodeStatus) bool { return n.Name == o.Node && n.Leased }):
		return reason.Newf("the leader %s controls this proxy and would revert the change; check `remora status`. To "+
			"replace the primary, run `remora failover`. To stop managing the cluster, run `remora cluster release`", s.Leader)
	case o.Mode == topology.Open && c.Primary != o.Primary:
		return reason.Newf("the leader %s reports that the server you specified is not the primary (current "+
			"primary: %s)", s.Leader, orNobody(c.Primary))
	case o.Mode != topology.Fenced && !c.Observed && c.Paused == nil:
		return reason.Newf("the leader %s can still start a failover, but would not be able to fence this proxy. "+
			"Start the sidecar on this host, or run `remora pause %s --reason maintenance` first", s.Leader, c.Name)
	}
	return nil
}

func viewOverride(p *page, plan *overridePlan) {
	p.heading("Planned ProxySQL changes on %s for cluster %s:", plan.Override.Node, plan.Cluster)
	for _, change := range plan.Changes {
		p.say(2, plain, "%s", change)
	}
	p.gap()
	for _, w := range plan.Warnings {
		p.say(2, warn, "! %s", w)
	}
	p.gap()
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

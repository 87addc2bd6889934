package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

func (a *app) drainServerCommand() *cobra.Command {
	var o orderOptions
	c := a.orderCommand(&cobra.Command{
		Use: "drain CLUSTER HOST:PORT", Short: "Take a server out of service for maintenance",
		Long: `Takes a server out of service without a client error. It switches over if the server is the primary,
and waits for the last read and for other running work, such as a backup. It names the clients
that can still reach the server in other ways. It refuses if the cluster could not commit
without the server. The server is then in a downtime that lasts until ` + "`remora server undrain`" + `.
You can repeat the command.

During a downtime, Remora does not promote or repair the server, and sends it no new reads.
--downtime-only begins one at once, without checks and without a switchover. A primary then keeps
its writes, and gets no automatic failover.`,
		Example: "  remora server drain main db2:3306\n" +
			"  remora server drain main db2:3306 --downtime-only --for 2h --reason 'new disks'",
		Args: takes("CLUSTER", "HOST:PORT"),
	}, model.DrainServer, &o)
	period := c.Flags().Duration("for", time.Hour, "with --downtime-only: how long the downtime lasts")
	return a.withDowntimeOnly(c, &o, period, "only begin a downtime, or change its end")
}

func (a *app) undrainServerCommand() *cobra.Command {
	var o orderOptions
	c := a.orderCommand(&cobra.Command{
		Use: "undrain CLUSTER HOST:PORT", Short: "Return a server to service",
		Long: `Waits until the server runs, ends its drain or downtime, and starts its replication. It returns
when the server has caught up, has passed a preflight, acknowledges commits and serves reads.
You can repeat the command.`, Args: takes("CLUSTER", "HOST:PORT"),
	}, model.UndrainServer, &o)
	return a.withDowntimeOnly(c, &o, nil, "only end the downtime, even if the server is down")
}

// withDowntimeOnly adds the flag with which a drain or an undrain does only its change of the
// downtime. A nil period ends the downtime.
func (a *app) withDowntimeOnly(c *cobra.Command, o *orderOptions, period *time.Duration, help string) *cobra.Command {
	isDowntimeOnly := c.Flags().Bool("downtime-only", false, help)
	operate := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		if !*isDowntimeOnly && c.Flags().Changed("for") {
			return errors.New("--for requires --downtime-only; a drain lasts until `remora server undrain`")
		}
		if !*isDowntimeOnly {
			return operate(c, args)
		}
		unused := []string{"dry-run", "no-wait", "phase-timeout", "to", "end-reads-after", "throttle"}
		if flag, ok := xslices.Find(unused, c.Flags().Changed); ok {
			return fmt.Errorf("--%s does not apply to --downtime-only; nothing was changed", flag)
		}
		return a.online(func(ctx context.Context, f *fleet, args []string) error {
			if period == nil {
				return a.setDowntime(ctx, f, args, 0, "")
			}
			if *period <= 0 {
				return fmt.Errorf("invalid --for %s: use a duration such as 30m or 2h", period)
			}
			return a.setDowntime(ctx, f, args, topology.Duration(*period), o.Reason)
		})(c, args)
	}
	return c
}

func downtimeOf(c *api.ClusterStatus, a topology.Addr) *model.Downtime {
	return xslices.FindPointer(c.Downtimes, func(d *model.Downtime) bool { return d.Server == a })
}

func describeDowntime(p *page, d *model.Downtime, now time.Time) string {
	if d == nil {
		return ""
	}
	return "until " + endOfDowntime(p, d, now) + phrase.When(d.By != "", ", by %s", d.By) + phrase.Colon(d.Reason)
}

func endOfDowntime(p *page, d *model.Downtime, now time.Time) string {
	if d.IsDrain() {
		return "it is undrained"
	}
	return p.moment(d.Until, now)
}

// setDowntime starts a downtime, or ends it if period is 0.
func (a *app) setDowntime(ctx context.Context, f *fleet, args []string, period topology.Duration, reason string) error {
	server, err := topology.ParseAddr(args[1])
	if err != nil {
		return err
	}
	r := api.DowntimeRequest{Server: server, For: period, Reason: reason, By: a.user()}
	err = api.SetDowntime.Send(ctx, f.ask(fmt.Sprintf("downtime of %s in %s", server, args[0])), r, args[0])
	switch {
	case err != nil:
		return err
	case period == 0:
		return a.done("%s: ended the downtime for %s", args[0], server)
	}
	reads := awaitNoReads(ctx, f, args[0], server)
	return a.done("%s: %s is in downtime until %s. Remora will not promote or repair it. %s", args[0], server,
		a.page().instant(time.Now().Add(period.D())), reads)
}

// withdrawTime is how long to wait until the proxies send no new reads to a server in downtime.
const withdrawTime = 10 * time.Second

// awaitNoReads waits for a while until no reporting proxy sends new reads to a server. It
// returns a sentence about these reads.
func awaitNoReads(ctx context.Context, f *fleet, cluster string, server topology.Addr) string {
	ctx, cancel := context.WithTimeout(ctx, withdrawTime)
	defer cancel()
	for {
		s, err := clusterStatus(ctx, f, cluster)
		if err == nil && !readThrough(&s, server) {
			return "Unless it is the primary, it receives no new reads"
		}
		if err == nil && s.Clusters[0].State == model.StateFailingOver {
			return "A failover is running, so the proxies may send reads to it until that has ended"
		}
		if !pause(ctx, retryEvery) {
			return "Some proxies may still send reads to it"
		}
	}
}

func readThrough(s *api.Status, server topology.Addr) bool {
	c := &s.Clusters[0]
	return slices.ContainsFunc(c.Servers, func(i api.ServerStatus) bool {
		return i.Addr == server && i.ServesReads && i.Addr != c.Primary
	}) || slices.ContainsFunc(s.Nodes, func(n api.NodeStatus) bool {
		return !n.Witness && n.Role != "silent" && len(n.AppliedEpochs) > 0 && n.AppliedEpochs[c.Name] < c.Epoch
	})
}

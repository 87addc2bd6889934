package cli

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
)

func (a *app) releaseCommand() *cobra.Command {
	var r api.ManageRequest
	var yes bool
	c := &cobra.Command{
		Use: "release CLUSTER", Short: "Stop managing a cluster, and remove Remora's changes from every ProxySQL",
		Long: `Returns a cluster to observe mode, in which Remora performs no failovers. Clients are not affected.

Remora removes the rows and the query rules that it added to each ProxySQL, both in memory and on
disk. It restores any ProxySQL settings that ` + "`remora cluster manage`" + ` removed, such as rows in
mysql_replication_hostgroups. The current primary stays in the writer hostgroup. From then on,
ProxySQL accepts writes immediately after a restart, without waiting for its sidecar.

The two variables that Remora requires get their former values. Other variables that you changed
with ` + "`remora doctor --fix`" + ` stay.

To manage the cluster again, run ` + "`remora cluster manage`" + `.`,
		Example: `  remora cluster release main --dry-run
  remora cluster release main`, Args: takes("CLUSTER"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			cluster, what := args[0], "release of "+args[0]
			f.timeout = max(f.timeout, releaseTimeout)
			plan, err := api.ReleaseCluster.Send(ctx, f.ask(what), api.ManageRequest{DryRun: true}, cluster)
			if err != nil {
				return err
			}
			if r.DryRun || len(plan.Refusals) > 0 {
				return errors.Join(a.give(plan, func(p *page) { viewRelease(p, cluster, &plan) }),
					exitIf(len(plan.Refusals) > 0, exitRefused))
			}
			a.showOnStderr(func(p *page) { viewChanges(p, &plan, true) })
			if !yes {
				question := "To stop managing this cluster, type its name (" + cluster + "): "
				if err := a.confirm(what, question, cluster); err != nil {
					return err
				}
			}
			r.By = a.user()
			reply, err := api.ReleaseCluster.Send(ctx, f.askOnce(what, "check `remora status`"), r, cluster)
			if err != nil {
				return err
			}
			return a.give(reply, func(p *page) {
				p.say(0, good, "Released cluster %s. It is now in observe mode.", cluster)
			})
		}),
	}
	c.Flags().BoolVar(&r.DryRun, "dry-run", false, "show what would change, without changing anything")
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return c
}

// releaseTimeout is how long the leader may need to manage or release a cluster.
const releaseTimeout = 35 * time.Second

func viewRelease(p *page, cluster string, plan *api.ManageReply) {
	if len(plan.Refusals) > 0 {
		p.say(0, bad, "Remora cannot release %s. Nothing was changed.", cluster)
		viewRefusals(p, 2, plan.Refusals)
		return
	}
	p.say(0, good, "Remora is ready to release %s. Nothing was changed.", cluster)
	viewChanges(p, plan, true)
	p.say(0, plain, "To continue, run: remora cluster release %s", cluster)
}

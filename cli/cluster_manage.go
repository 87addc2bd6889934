package cli

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/phrase"
)

func (a *app) manageCommand() *cobra.Command {
	r := api.ManageRequest{}
	c := &cobra.Command{
		Use: "manage CLUSTER", Short: "Let Remora manage a cluster that is in observe mode",
		Long: `Switches a cluster from observe mode to manage mode, in which Remora handles routing and failover.
Before you run this command, stop the tool that currently manages the cluster. Remora takes over
only if no proxy uses the hostgroups for other servers, if the cluster has enough replicas for its
durability, and if the doctor reports no error.

For a cluster that an earlier release began to manage, the command lets Remora keep the syncing of
the servers after each restart.

With --dry-run, the command shows what Remora would change in each proxy and on each server.`,
		Example: `  remora cluster manage main --dry-run
  remora cluster manage main`, Args: takes("CLUSTER"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			r.By = a.user()
			f.timeout = max(f.timeout, releaseTimeout)
			reply, err := api.ManageCluster.Send(ctx, f.ask("manage "+args[0]), r, args[0])
			if err != nil {
				return err
			}
			return errors.Join(a.give(reply, func(p *page) { viewManage(p, args[0], r, &reply) }),
				exitIf(len(reply.Refusals) > 0, exitRefused))
		}),
	}
	c.Flags().BoolVar(&r.Force, "force", false, "continue although the doctor reports an error, replicas are missing, or "+
		"the reader hostgroup has other servers")
	c.Flags().BoolVar(&r.DryRun, "dry-run", false, "show what would change, without changing anything")
	return c
}

func viewManage(p *page, cluster string, r api.ManageRequest, reply *api.ManageReply) {
	switch {
	case !r.DryRun:
		p.say(0, good, "Remora manages cluster %s.", cluster)
	case len(reply.Refusals) > 0:
		p.say(0, bad, "Remora cannot manage %s yet. Nothing was changed.", cluster)
		viewRefusals(p, 2, reply.Refusals)
	default:
		p.say(0, good, "Remora is ready to manage %s. Nothing was changed.", cluster)
	}
	viewChanges(p, reply, r.DryRun)
	if r.DryRun && len(reply.Refusals) == 0 {
		p.say(0, plain, "To continue, run: remora cluster manage %s%s", cluster, phrase.When(r.Force, " --force"))
	}
}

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

// viewChanges shows each change once, below the places where it happens.
func viewChanges(p *page, plan *api.ManageReply, withWarnings bool) {
	var changes []string
	places := map[string][]string{}
	for _, x := range plan.Changes {
		if places[x.Description] == nil {
			changes = append(changes, x.Description)
		}
		places[x.Description] = append(places[x.Description], x.Node)
	}
	heading := ""
	for _, change := range changes {
		if where := "On " + strings.Join(places[change], ", ") + ":"; where != heading {
			heading = where
			p.gap()
			p.wrapped(2, cell{}, bold, heading)
		}
		p.wrapped(4, cell{"-", dim}, plain, change)
	}
	if withWarnings {
		p.gap()
		for _, w := range plan.Warnings {
			p.wrapped(2, cell{}, warn, w)
		}
	}
}

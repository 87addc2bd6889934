package cli

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
)

func (a *app) manageCommand() *cobra.Command {
	r := api.ManageRequest{}
	c := &cobra.Command{
		Use: "manage CLUSTER", Short: "Let Remora manage a cluster that it only monitors (observe mode)",
		Long: `Takes a cluster out of observe mode. First stop the tool that currently manages the cluster.
To avoid affecting clients, Remora first checks that every proxy sends writes to the primary.

With --dry-run, it shows what Remora would change in each proxy and on each instance.`,
		Example: `  remora manage main --dry-run
  remora manage main`, Args: takes("CLUSTER"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			r.By = a.user()
			reply, err := f.ask("taking over "+args[0]).Manage(ctx, args[0], r)
			if err != nil {
				return err
			}
			return errors.Join(a.give(reply, func(p *page) { viewManage(p, args[0], r.DryRun, &reply) }),
				exitIf(len(reply.Refusals) > 0, exitRefused))
		}),
	}
	c.Flags().BoolVar(&r.DryRun, "dry-run", false, "show what would change, without changing anything")
	return c
}

func viewManage(p *page, cluster string, dryRun bool, reply *api.ManageReply) {
	switch {
	case !dryRun:
		p.say(0, good, "Remora manages cluster %s.", cluster)
	case len(reply.Refusals) > 0:
		p.say(0, bad, "Remora cannot manage %s yet. Nothing was changed.", cluster)
		viewRefusals(p, 2, reply.Refusals)
	default:
		p.say(0, good, "Remora is ready to manage %s. Nothing was changed.", cluster)
	}
	t := &table{head: []string{"WHERE", "CHANGE"}}
	for _, x := range reply.Changes {
		t.add(x.Node, x.Description)
	}
	if len(t.rows) > 0 {
		p.gap()
		p.table(2, t)
	}
	if !dryRun {
		return
	}
	p.gap()
	for _, w := range reply.Warnings {
		p.say(2, warn, "%s", w)
	}
	if len(reply.Refusals) == 0 {
		p.say(0, plain, "To continue, run: remora manage %s", cluster)
	}
}

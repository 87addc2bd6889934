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
		Use:   "manage CLUSTER",
		Short: "Let Remora control a cluster that it only observes",
		Long: `Ends the observe mode of a cluster. Every proxy must already send writes to the
primary, so clients are not affected. First stop the tool that controls the cluster
now.

With --dry-run, shows what Remora will change in each proxy and on each instance.`,
		Example: `  remora manage main --dry-run
  remora manage main`,
		Args: takes("CLUSTER"),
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
	c.Flags().BoolVar(&r.DryRun, "dry-run", false, "only show what would change")
	return c
}

func viewManage(p *page, cluster string, dryRun bool, reply *api.ManageReply) {
	switch {
	case !dryRun:
		p.say(0, good, "Remora controls cluster %s.", cluster)
	case len(reply.Refusals) > 0:
		p.say(0, bad, "Takeover of %s is not possible. Nothing was changed.", cluster)
		viewRefusals(p, 2, reply.Refusals)
	default:
		p.say(0, good, "Takeover of %s is possible. Nothing was changed.", cluster)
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
		p.say(0, plain, "To do it: remora manage %s", cluster)
	}
}

package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
)

func (a *app) rejoinCommand() *cobra.Command {
	var r api.RejoinRequest
	var yes bool
	var wait time.Duration
	c := &cobra.Command{
		Use: "rejoin CLUSTER HOST:PORT", Short: "Make an instance a replica of the primary again",
		Long: `Makes an instance a replica of the primary. If the instance has transactions that the primary
does not have, choose one of these options:

--discard uses the row images in the instance's binary log to revert these transactions, and
then deletes the instance's binary logs. Remora cannot revert DDL, or changes that were logged
without full row images. It also cannot revert a change if the table has triggers or if the row
was changed again later.

--clone replaces all data on the instance with a copy from another instance. It uses
clone.command if the policy sets it, and MySQL's CLONE otherwise.

In both cases, Remora first saves the transactions as SQL. To list the saved files, run
` + "`remora rescued list`" + `. With --allow-data-loss, Remora continues even if the transactions cannot
be saved.

If Remora reports that the instance's data may be incomplete, restore it from a backup or check
that nothing is missing. Then run this command with --restored to confirm that the data is complete.

Before it changes data, the command shows the steps and asks for confirmation. In scripts, add
--yes. For the exit codes, see ` + "`remora help exit-codes`" + `.`, Example: "  remora rejoin main db1:3306 --discard --dry-run",
		Args: takes("CLUSTER", "HOST:PORT"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) (err error) {
			r.Instance, err = topology.ParseAddr(args[1])
			if err != nil {
				return err
			}
			r.By = a.user()
			f.timeout = max(f.timeout, time.Minute) // the dry run may have to read binary logs
			return a.rejoin(ctx, f, args[0], r, yes, wait)
		}),
	}
	flags := c.Flags()
	flags.BoolVar(&r.Discard, "discard", false, "revert the transactions that the primary does not have")
	flags.BoolVar(&r.Clone, "clone", false, "replace all data on the instance with a fresh copy")
	flags.BoolVar(&r.AllowDataLoss, "allow-data-loss", false,
		"continue even if the instance may have data that Remora cannot save")
	flags.BoolVar(&r.Restored, "restored", false, "confirm that the instance's data is complete")
	flags.BoolVar(&r.DryRun, "dry-run", false, "show the steps without changing anything")
	flags.BoolVar(&yes, "yes", false, "do not ask for confirmation")
	flags.DurationVar(&wait, "wait", 2*time.Hour, "how long to wait for the result; the rejoin continues even if the "+
		"wait times out")
	c.MarkFlagsMutuallyExclusive("discard", "clone", "restored")
	return c
}

func (a *app) rejoin(ctx context.Context, f *fleet, cluster string, r api.RejoinRequest, yes bool,
	wait time.Duration) error {
	what := fmt.Sprintf("rejoin %s in %s", r.Instance, cluster)
	dry := r
	dry.DryRun = true
	plan, err := f.ask(what).Rejoin(ctx, cluster, dry)
	if err != nil {
		return err
	}
	if r.DryRun || !a.flags.json {
		if err := a.give(plan, func(p *page) { viewRejoin(p, cluster, r, plan) }); err != nil || r.DryRun {
			return err
		}
	}
	if (r.Discard || r.Clone || r.Restored) && !yes {
		question := fmt.Sprintf("To continue, type the instance's address (%s): ", r.Instance)
		if err := a.confirm(what, question, string(r.Instance)); err != nil {
			return err
		}
	}
	r.NoWait = r.Clone
	if !r.NoWait {
		f.timeout = wait
	}
	reply, err := f.askOnce(what, "the rejoin may still be running: check `remora status` for RejoinUnderWay or "+
		"RejoinFailed before you try again").Rejoin(ctx, cluster, r)
	switch {
	case err != nil:
		return err
	case r.NoWait:
		ctx, cancel := context.WithTimeout(ctx, wait)
		defer cancel()
		return a.followOperation(ctx, f, cluster, reply.Operation)
	case a.flags.json:
		return a.printJSON(reply)
	}
	return a.done("%s: %s is a replica of the primary again", cluster, r.Instance)
}

// viewRejoin shows the steps of a rejoin and their effect on the data.
func viewRejoin(p *page, cluster string, r api.RejoinRequest, plan api.RejoinReply) {
	p.row(0, cell{cluster + ":", bold}, fmt.Sprintf("steps to make %s a replica", r.Instance))
	stages := make([]model.Stage, len(plan.Plan))
	for n, step := range plan.Plan {
		stages[n] = model.Stage{step}
		switch step.Act {
		case model.Discard:
			p.say(2, warn, "Remora will revert %s and delete the instance's binary logs.", phrase.Count(plan.Rows, "row change"))
		case model.Clone:
			p.say(2, warn, "Remora will delete all data on %s and replace it with a copy from %s.", step.Target, step.Source)
		}
	}
	viewPlan(p, stages)
}

func (a *app) setWritableCommand() *cobra.Command {
	var r api.WritableRequest
	var yes bool
	c := &cobra.Command{
		Use: "set-writable [CLUSTER]", Short: "Make a read-only primary writable, if that is safe", Args: takes("[CLUSTER]"),
		Long: `Makes the primary writable if it is read-only and Remora does not change that by itself. Use it
instead of SET GLOBAL read_only=0. It first reads all servers, and refuses if another one is writable,
or may have transactions that the primary has lost. With semi_sync, it enables semi-sync first.

With --allow-data-loss, it continues without such transactions, after a confirmation.`,
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			cluster, err := clusterOf(ctx, f, args)
			if err != nil {
				return err
			}
			what, dry := "make the primary of "+cluster+" writable", r
			r.By, dry.DryRun, f.timeout = a.user(), true, max(f.timeout, 30*time.Second)
			plan, err := f.ask(what).SetWritable(ctx, cluster, dry)
			if err != nil {
				return err
			}
			view := func(p *page) { viewStep(p, 0, "-", plan.Step) }
			if r.DryRun {
				return a.give(plan, view)
			}
			if r.AllowDataLoss && !yes {
				a.showOnStderr(view)
				if err := a.confirm(what, "To continue, type the name of the cluster ("+cluster+"): ", cluster); err != nil {
					return err
				}
			}
			reply, err := f.askOnce(what, "the primary may be writable now; check `remora status`").SetWritable(ctx, cluster, r)
			if err != nil {
				return err
			}
			return a.done("%s: %s is writable", cluster, reply.Step.Target)
		}),
	}
	c.Flags().BoolVar(&r.AllowDataLoss, "allow-data-loss", false, "continue even if other servers may have more "+
		"transactions")
	c.Flags().BoolVar(&r.DryRun, "dry-run", false, "show the step without changing anything")
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return c
}

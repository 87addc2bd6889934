package cli

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
)

func (a *app) clusterCommand() *cobra.Command {
	var r api.ConfigRequest
	var yes bool
	remove := &cobra.Command{
		Use: "remove CLUSTER", Short: "Stop managing a cluster and remove it from the fleet",
		Long: "Releases the cluster as `remora cluster release` does, then deletes the cluster and its history from the\n" +
			"fleet. The proxies continue to send writes to the current primary.", Args: takes("CLUSTER"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			current, err := api.GetConfig.Send(ctx, f.ask("read the fleet's configuration"))
			if _, ok := current.Clusters[args[0]]; err != nil || !ok {
				return cmp.Or(err, fmt.Errorf("cluster %q does not exist; see `remora status`", args[0]))
			}
			r.Remove, r.Version = args, current.Version
			return a.configure(ctx, f, r, yes, nil)
		}),
	}
	remove.Flags().BoolVar(&r.DryRun, "dry-run", false, "check whether the cluster can be removed, without changing "+
		"anything")
	remove.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	return group("cluster", "Add, manage, release or restart a cluster; make its primary writable", nil,
		a.addClusterCommand(), remove, a.manageCommand(), a.releaseCommand(), a.setWritableCommand(),
		a.rollingRestartCommand(), a.snapshotCommand(), a.analyzeCommand())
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
			plan, err := api.SetWritable.Send(ctx, f.ask(what), dry, cluster)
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
			reply, err := api.SetWritable.Send(ctx, f.askOnce(what, "the primary may be writable now; check `remora status`"), r, cluster)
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

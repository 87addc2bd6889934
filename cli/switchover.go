package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
)

func (a *app) switchoverCommand() *cobra.Command {
	var o recoveryOptions
	var dry, force, yes, verbose, throttle bool
	var transactions time.Duration
	var at string
	c := &cobra.Command{
		Use: "switchover CLUSTER", Short: "Make another server the primary without losing transactions",
		Long: `Makes another server the primary. The proxies pause writes until the new primary is
writable. If a step fails before the promotion, the switchover is rolled back.

If the new primary lags, it first catches up while clients still write. Remora relaxes its syncing
for that time. If it is too slow, the command ends after a few seconds, and Remora undoes that.
With --throttle, the proxies also slow down the writes. --dry-run shows what that costs.

With --json, the command prints the result of the switchover or the dry run. If Remora refuses
the request, the output contains the reasons.
For the exit codes, see ` + "`remora help exit-codes`" + `.`, Example: `  remora switchover main --dry-run
  remora switchover main --to db2:3306
  remora switchover main --throttle
  remora switchover main --at 03:00
  remora switchover main --wait-for-transactions 5m`, Args: takesClusterAndNoTarget,
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			r, err := a.request(&o, model.KindSwitchover)
			if err != nil {
				return err
			}
			r.Force, r.MayCatchUp, r.Throttle = force, !force, throttle
			if at != "" {
				return a.order(ctx, f, args, &orderOptions{at: at, OperationRequest: api.OperationRequest{DryRun: dry,
					Order: model.Order{Kind: model.ScheduledSwitchover, To: r.To, Reason: r.Reason,
						SwitchoverTimeout: r.Timeout, Throttle: throttle}}})
			}
			planned := r.To
			if dry || force {
				reply, err := dryRun(ctx, f, args[0], r)
				r.DryRun = dry
				if err == nil && dry {
					return errors.Join(a.give(reply, func(p *page) { viewDryRun(p, args[0], &reply, &r, verbose) }),
						exitIf(reply.Decision.Intent == nil, exitRefused))
				} else if err == nil {
					err = a.confirmForced(args[0], &reply, &r, yes, verbose)
				}
				if err != nil {
					return err
				}
				planned = reply.Decision.Intent.To
			}
			if transactions > 0 {
				if err := a.awaitTransactions(ctx, f, args[0], r, transactions); err != nil {
					return err
				}
			}
			return a.recover(ctx, f, args[0], r, planned, o.wait)
		}),
	}
	o.flags(c)
	c.Flags().DurationVar(&o.timeout, "timeout", 0,
		"maximum time that writes stay paused before the switchover is rolled back "+
			"(default: switchover.timeout in the policy)")
	c.Flags().DurationVar(&transactions, "wait-for-transactions", 0,
		"wait up to `TIME` for long transactions and advisory locks to end; if they do not, cancel the "+
			"switchover")
	c.Flags().BoolVar(&force, "force", false,
		"override some safety checks after asking for confirmation; 'remora help refusals' shows which ones")
	c.Flags().BoolVar(&yes, "yes", false, "with --force: do not ask for confirmation")
	c.Flags().BoolVar(&dry, "dry-run", false, "show the steps and any blockers, without changing anything")
	c.Flags().BoolVarP(&verbose, "verbose", "v", false, "with --dry-run: show all checks, candidates and steps")
	c.Flags().StringVar(&at, "at", "", atHelp)
	c.Flags().BoolVar(&throttle, "throttle", false, throttleHelp)
	c.MarkFlagsMutuallyExclusive("throttle", "force")
	c.MarkFlagsMutuallyExclusive("at", "force")
	c.MarkFlagsMutuallyExclusive("at", "wait-for-transactions")
	return c
}

func (a *app) failoverCommand() *cobra.Command {
	var o recoveryOptions
	var yes, verbose, isDryRun bool
	c := &cobra.Command{
		Use: "failover CLUSTER", Short: "Replace a failed primary now",
		Long: `Fences the primary and promotes another server, even if the primary is still running. If the
primary is healthy, use ` + "`remora switchover`" + ` instead, which does not lose transactions.

It chooses the server that an automatic failover would choose. If no server passes all rules, it
chooses the one whose refusals cost least. It promotes a server with errant transactions only if
you name it with --to.

The command first lists the transactions that may be lost, and each rule that it overrides.
It then asks you to confirm by typing the cluster name. In scripts, add --yes.

With --json, the command changes nothing unless you also add --yes.
For the exit codes, see ` + "`remora help exit-codes`" + `.`, Args: takesClusterAndNoTarget,
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			cluster := args[0]
			r, err := a.request(&o, model.KindFailover)
			if err != nil {
				return err
			}
			r.Force = true
			reply, err := dryRun(ctx, f, cluster, r)
			if err != nil {
				return err
			}
			if isDryRun {
				return errors.Join(a.give(reply, func(p *page) { viewDryRun(p, cluster, &reply, &r, verbose) }),
					exitIf(reply.Decision.Intent == nil, exitRefused))
			}
			if err := a.confirmForced(cluster, &reply, &r, yes, verbose); err != nil {
				return err
			}
			return a.recover(ctx, f, cluster, r, reply.Decision.Intent.To, o.wait)
		}),
	}
	o.flags(c)
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	c.Flags().BoolVar(&isDryRun, "dry-run", false, "show what would happen, without changing anything")
	c.Flags().BoolVarP(&verbose, "verbose", "v", false, "show all candidates and steps")
	return c
}

// confirmForced shows what a forced recovery would override and lose, and asks for confirmation.
func (a *app) confirmForced(cluster string, reply *api.RecoveryReply, q *api.RecoveryRequest, yes, verbose bool) error {
	would := reply.Decision.Intent != nil
	// With --json, stdout is for the result.
	if !a.flags.json || !would || !yes {
		err := a.give(reply, func(p *page) {
			viewDryRun(p, cluster, reply, q, verbose)
			p.gap()
		})
		if err != nil {
			return err
		}
	}
	if !would {
		return exit(exitRefused)
	}
	q.Confirmed = []string{} // the situation can change after the dry run
	for _, r := range reply.Decision.Overridden {
		q.Confirmed = append(q.Confirmed, r.Rule)
	}
	if yes {
		return nil
	}
	if reply.Decision.Intent.Waived.IsMoreThanPostponement() {
		q.To = reply.Decision.Intent.To // the same rules can cost more on another server
	}
	a.interactive = a.interactive && !a.flags.json // --json alone is a dry run
	return a.confirm(fmt.Sprintf("%s of %s", q.Kind, cluster),
		fmt.Sprintf("To start the %s, type the name of the cluster (%s): ", q.Kind, cluster), cluster)
}

// takesClusterAndNoTarget names the flag for a server that was given as a second argument.
func takesClusterAndNoTarget(c *cobra.Command, args []string) error {
	err := takes("CLUSTER")(c, args)
	if len(args) == 2 {
		return fmt.Errorf("%w\nto choose the new primary, use --to HOST:PORT", err)
	}
	return err
}

package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/phrase"
)

func (a *app) cancelCommand() *cobra.Command {
	var r api.CancelRequest
	var wait time.Duration
	c := &cobra.Command{
		Use: "cancel CLUSTER", Short: "Cancel the running failover or switchover", Args: takes("CLUSTER"),
		Long: `Cancels the running failover or switchover, unless the new primary is already writable. It also
pauses the cluster, so that no automatic failover starts until you run ` + "`remora resume`" + `.

A switchover is rolled back. If you cancel a failover, writes return only if the old primary has
all transactions and commits a test write. While it is down, the proxies keep blocking writes, and
` + "`remora failover`" + ` continues the recovery. Add --dry-run to see which case applies.`,
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			r.By = a.user()
			return a.cancelRecovery(ctx, f, args[0], r, wait)
		}),
	}
	c.Flags().StringVar(&r.Reason, "reason", "", "reason to save with the pause")
	c.Flags().BoolVar(&r.DryRun, "dry-run", false, "show what would happen, without changing anything")
	c.Flags().DurationVar(&wait, "wait", time.Minute, "how long to wait for the result")
	return c
}

func (a *app) cancelRecovery(ctx context.Context, f *fleet, cluster string, r api.CancelRequest,
	wait time.Duration) error {
	what := "cancel the recovery of " + cluster
	reply, err := api.CancelRecovery.Send(ctx, f.ask(what), api.CancelRequest{DryRun: true}, cluster)
	if err != nil {
		return err
	}
	if r.DryRun {
		return a.give(reply, func(p *page) {
			p.say(0, plain, "Recovery %s can be cancelled. Nothing was changed.", reply.Recovery)
			p.say(2, plain, "After a cancellation, %s. Automatic failover is then paused.", reply.Effect)
		})
	}
	r.Recovery, f.timeout = reply.Recovery, max(f.timeout, 30*time.Second) // a running step ends first
	reply, err = api.CancelRecovery.Send(ctx, f.askOnce(what, "it may be cancelled now; check `remora status`"), r, cluster)
	if err != nil {
		return err
	}
	err = a.give(reply, func(p *page) {
		p.say(0, plain, "Cancelled recovery %s. %s", reply.Recovery, phrase.Sentence(reply.Effect))
		p.say(0, warn, "Automatic failover is paused until you run `remora resume %s`.%s", cluster,
			phrase.When(!reply.Ends, " That does not continue this recovery; see `remora status`."))
	})
	if err != nil || !reply.Ends {
		return err
	}
	bounded, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	rec, err := a.follow(bounded, f, reply.Recovery)
	if err != nil {
		return exitWith(exitUnknown, fmt.Errorf("recovery %s is cancelled, but %w\ncheck `remora status %s`",
			reply.Recovery, err, cluster))
	}
	if a.flags.json {
		return nil
	}
	return a.show(func(p *page) { viewEnd(p, &rec) })
}

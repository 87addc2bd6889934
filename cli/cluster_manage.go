package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/internal/xslices"
)

// manageOptions are the flags of `remora cluster manage`.
type manageOptions struct {
	api.ManageRequest
	yes, noFix         bool
	user, passwordFile string
	hasUser            bool
}

func (a *app) manageCommand() *cobra.Command {
	var o manageOptions
	c := &cobra.Command{
		Use: "manage CLUSTER", Short: "Let Remora manage a cluster that is in observe mode",
		Long: `Switches a cluster from observe mode to manage mode, in which Remora handles routing and failover.
Before you run this command, stop the tool that currently manages the cluster.

The command shows one plan for the proxies and the servers, asks once, and carries it out. The plan
includes the fixes of the doctor, missing plugins and the options of replication. For some of them
it asks for an admin account of the servers, which it does not store. It lists what only you can
correct. It changes nothing if an error would remain, if a proxy uses the hostgroups for other
servers, or if the cluster has too few replicas for its durability.

Without a terminal, the command makes these corrections only with --yes.

For a cluster that an earlier release began to manage, the command lets Remora keep the syncing of
the servers after each restart.`,
		Example: `  remora cluster manage main
  remora cluster manage main --yes --user root --password-file root.txt`, Args: takes("CLUSTER"),
	}
	c.RunE = a.online(func(ctx context.Context, f *fleet, args []string) error {
		o.By, o.Corrects, o.hasUser = a.user(), !o.noFix && (o.yes || a.interactive), c.Flags().Changed("user")
		f.timeout = max(f.timeout, releaseTimeout)
		return a.manage(ctx, f, args[0], &o)
	})
	fl := c.Flags()
	fl.BoolVar(&o.Force, "force", false, "continue although the doctor reports an error, replicas are missing, or "+
		"the reader hostgroup has other servers")
	fl.BoolVar(&o.DryRun, "dry-run", false, "show what would change, without changing anything")
	fl.BoolVar(&o.yes, "yes", false, "carry out the plan without asking")
	fl.BoolVar(&o.noFix, "no-fix", false, "make none of the doctor's corrections, and do not ask")
	fl.StringVar(&o.user, "user", "root", "log in to the database servers as admin user `NAME`, if the plan needs that")
	fl.StringVar(&o.passwordFile, "password-file", "", "read the password of the database admin account from `FILE`")
	return c
}

func (a *app) manage(ctx context.Context, f *fleet, cluster string, o *manageOptions) error {
	if o.Corrects || o.DryRun {
		plan, err := o.plan(ctx, f, cluster)
		if err != nil {
			return err
		}
		if o.DryRun || len(plan.Refusals) > 0 {
			return errors.Join(a.give(plan, func(p *page) { viewManageDryRun(p, cluster, o.ManageRequest, &plan) }),
				exitIf(len(plan.Refusals) > 0, exitRefused))
		}
		return a.adopt(ctx, f, cluster, o, &plan)
	}
	reply, err := api.ManageCluster.Send(ctx, f.ask("manage "+cluster), o.ManageRequest, cluster)
	if err != nil {
		return err
	}
	return a.give(reply, func(p *page) {
		p.say(0, good, "Remora manages cluster %s.", cluster)
		viewChanges(p, &reply, false)
	})
}

func (o *manageOptions) plan(ctx context.Context, f *fleet, cluster string) (api.ManageReply, error) {
	r := o.ManageRequest
	r.DryRun = true
	return api.ManageCluster.Send(ctx, f.ask("plan the management of "+cluster), r, cluster)
}

// adopt shows a plan, asks, and carries it out. Remora changes a server with its own account only
// while it manages the cluster, so those fixes come last.
func (a *app) adopt(ctx context.Context, f *fleet, cluster string, o *manageOptions, shown *api.ManageReply) error {
	a.showOnStderr(func(p *page) {
		p.say(0, bold, "To manage %s, Remora will make these changes:", cluster)
		viewManagePlan(p, shown)
	})
	if !o.yes {
		if err := a.confirm("manage "+cluster, "Make these changes? [y/N] ", consents...); err != nil {
			return err
		}
	}
	if err := a.runAdminSteps(ctx, f, cluster, o, shown.Adoption.AdminSteps); err != nil {
		return err
	}
	ofProxy := func(fix diagnostics.Fix) bool { return fix.Proxy != "" }
	before, err := a.applyFixes(ctx, f, cluster, xslices.Filter(shown.Adoption.Fixes, ofProxy))
	if err != nil {
		return err
	}
	if len(shown.Adoption.AdminSteps) > 0 {
		o.awaitEffects(ctx, f, cluster)
	}
	reply, err := api.ManageCluster.Send(ctx, f.ask("manage "+cluster), o.ManageRequest, cluster)
	if err != nil {
		a.showOnStderr(func(p *page) { viewFailedFixes(p, before.Results) })
		return fmt.Errorf("%w\nthe corrections that were made stay", err)
	}
	after, err := a.applyPatiently(ctx, f, cluster, xslices.Filter(reply.Adoption.Fixes, func(fix diagnostics.Fix) bool {
		return !ofProxy(fix) && slices.ContainsFunc(shown.Adoption.Fixes, fix.Same)
	}))
	reply.Adoption = shown.Adoption
	results := slices.Concat(before.Results, after)
	hasFailed := slices.ContainsFunc(results, func(x api.FixResult) bool { return x.Error != "" })
	return errors.Join(err, a.give(manageOutput{reply, results}, func(p *page) {
		p.say(0, good, "Remora manages cluster %s.", cluster)
		viewFailedFixes(p, results)
		viewRemaining(p, shown.Adoption.Remaining, "They take effect at the next restart; drain a server before that.")
	}), exitIf(hasFailed, exitUnhealthy))
}

// applyPatiently repeats the fixes that fail, for effectTime. Remora begins to manage with repairs
// of its own, which stop replication for a moment.
func (a *app) applyPatiently(ctx context.Context, f *fleet, cluster string, fixes []diagnostics.Fix) ([]api.FixResult, error) {
	var done []api.FixResult
	for began := time.Now(); ; {
		reply, err := a.applyFixes(ctx, f, cluster, fixes)
		fixes = nil
		for _, x := range reply.Results {
			if x.Error != "" {
				fixes = append(fixes, x.Fix)
			}
		}
		if err != nil || len(fixes) == 0 || time.Since(began) > effectTime || !pause(ctx, time.Second) {
			return append(done, reply.Results...), err
		}
		done = append(done, xslices.Filter(reply.Results, func(x api.FixResult) bool { return x.Error == "" })...)
	}
}

// effectTime is how long the sidecars may need to see what an admin has changed.
const effectTime = 10 * time.Second

// awaitEffects waits until the leader no longer sees the problems that the admin has corrected.
func (o *manageOptions) awaitEffects(ctx context.Context, f *fleet, cluster string) {
	for began := time.Now(); time.Since(began) < effectTime; {
		plan, err := o.plan(ctx, f, cluster)
		if err != nil || len(plan.Refusals)+len(plan.Adoption.AdminSteps) == 0 || !pause(ctx, retryEvery) {
			return
		}
	}
}

// manageOutput is the JSON output of an adoption.
type manageOutput struct {
	api.ManageReply
	Results []api.FixResult `json:"results,omitempty"`
}

// runAdminSteps asks for the admin account. The other tool may have changed the cluster while the
// person read the plan, so only those steps run that a new plan has too.
func (a *app) runAdminSteps(ctx context.Context, f *fleet, cluster string, o *manageOptions, shown []diagnostics.Advice) error {
	if len(shown) == 0 {
		return nil
	}
	d, err := a.newDirect()
	if err != nil {
		return fmt.Errorf("nothing was changed, because the admin's statements need the configuration of a voter: %w", err)
	}
	defer d.Close()
	if !o.hasUser && o.passwordFile == "" {
		o.user, err = a.askFor(ctx, "user", "Admin account on the database servers (used only now)", o.user)
		if err != nil {
			return err
		}
	}
	password, err := a.askForPassword(ctx, "password-file", "Database admin password", o.passwordFile)
	if err != nil {
		return err
	}
	now, err := o.plan(ctx, f, cluster)
	if err != nil {
		return err
	}
	if len(now.Refusals) > 0 {
		return exitWith(exitRefused, fmt.Errorf("nothing was changed, because now %s", now.Refusals[0]))
	}
	return d.RunAsAdmin(ctx, cluster, o.user, password, xslices.Filter(now.Adoption.AdminSteps,
		func(step diagnostics.Advice) bool { return slices.ContainsFunc(shown, step.HasSameStatements) }))
}

func viewFailedFixes(p *page, results []api.FixResult) {
	for _, x := range results {
		if x.Error != "" {
			p.wrapped(2, cell{"✗", bad}, plain, fmt.Sprintf("%s: %s: %s. To try again, run `remora doctor --fix`.",
				x.Fix.Location(), x.Fix, x.Error))
		}
	}
}

package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model"
)

// doctorTimeout is the time limit of the checks. It is long enough for a follower that first waits
// for the leader and then runs the checks itself.
const doctorTimeout = 25 * time.Second

func (a *app) doctorCommand() *cobra.Command {
	var fix, yes bool
	c := &cobra.Command{
		Use: "doctor [CLUSTER]", Short: "Check the configuration for problems that would affect a failover",
		Long: `Checks the database settings and accounts, ProxySQL, Consul, the clocks and the sidecars.
The output explains why each problem matters and how to fix it.

By default, the command changes nothing. With --fix, it lists the available fixes and applies
them after you confirm. Then it shows what remains. It never restarts a server. See also
docs/operate/monitoring.md#the-doctor.

The exit code is 2 if there are errors or warnings, or if a fix has failed. It is 6 if no
problems were found but some checks could not run.`,
		Example: "  remora doctor main\n  remora doctor --fix", Args: takes("[CLUSTER]"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			f.timeout = max(f.timeout, doctorTimeout)
			return a.doctor(ctx, f, strings.Join(args, ""), fix, yes)
		}),
	}
	c.Flags().BoolVar(&fix, "fix", false, "fix settings after asking for confirmation")
	c.Flags().BoolVar(&yes, "yes", false, "with --fix: do not ask for confirmation")
	a.orWithoutLeader(c, a.directDoctor)
	return c
}

func (a *app) doctor(ctx context.Context, f *fleet, cluster string, fix, yes bool) error {
	r, err := a.examine(ctx, f, cluster)
	if err != nil {
		return err
	}
	if !fix {
		return errors.Join(a.give(r, func(p *page) { viewReport(p, r) }), doctorCode(r))
	}
	fixes := r.Fixes()
	if len(fixes) == 0 {
		return errors.Join(a.give(fixOutput{Report: r, Results: []api.FixResult{}}, func(p *page) {
			viewReport(p, r)
			p.say(0, plain, "There is nothing that Remora can fix automatically.")
		}), doctorCode(r))
	}
	a.showOnStderr(func(p *page) {
		p.heading("Remora will run:")
		viewFixes(p, fixes)
	})
	if !yes {
		if err := a.confirm("doctor --fix", "Run these statements? [y/N] ", consents...); err != nil {
			return err
		}
	}
	reply, err := a.applyFixes(ctx, f, cluster, fixes)
	if err != nil {
		return err
	}
	if r, err = a.examine(ctx, f, cluster); err != nil {
		return err
	}
	hasFailed := slices.ContainsFunc(reply.Results, func(x api.FixResult) bool { return x.Error != "" })
	return errors.Join(a.give(fixOutput{r, reply.Results}, func(p *page) { viewFixResults(p, reply, r) }),
		cmp.Or(doctorCode(r), exitIf(hasFailed, exitUnhealthy)))
}

func (a *app) applyFixes(ctx context.Context, f *fleet, cluster string, fixes []diagnostics.Fix) (api.FixReply, error) {
	if len(fixes) == 0 {
		return api.FixReply{}, nil
	}
	f.timeout += time.Duration(len(fixes)) * model.ConfigureApplier.Info().Limit
	return api.ApplyFix.Send(ctx, f.askOnce("fix settings", "some settings may have been changed; run the command again to check"),
		api.FixRequest{Cluster: cluster, Fixes: fixes, By: a.user()})
}

// fixOutput is the JSON output of --fix: the results, and a new report with the remaining problems.
type fixOutput struct {
	diagnostics.Report
	Results []api.FixResult `json:"results"`
}

// examine runs the checks. On a terminal, it shows the elapsed time.
func (a *app) examine(ctx context.Context, f *fleet, cluster string) (diagnostics.Report, error) {
	defer a.working(ctx, "checking servers, proxies and sidecars", f.timeout)()
	return f.ask("doctor").Examine(ctx, cluster)
}

// working shows on a terminal what is running and the elapsed time, until done is called.
func (a *app) working(ctx context.Context, what string, limit time.Duration) (done func()) {
	if !a.live || !a.interactive {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for began := time.Now(); ; {
			_, _ = fmt.Fprintf(a.err, "\r%s … %d s (timeout %d s) ", what, int(time.Since(began).Seconds()),
				int(limit.Seconds()))
			if !pause(ctx, time.Second) {
				break
			}
		}
		_, _ = io.WriteString(a.err, "\r\x1b[K")
	}()
	return func() {
		cancel()
		<-ended
	}
}

// doctorCode is the exit code for a report.
func doctorCode(r diagnostics.Report) error {
	switch r.Worst() {
	case diagnostics.Error, diagnostics.Warning:
		return exit(exitUnhealthy)
	case diagnostics.Unknown:
		return exit(exitUnchecked)
	}
	return nil
}

func viewFixes(p *page, fixes []diagnostics.Fix) {
	for _, f := range fixes {
		for _, st := range f.Statements() {
			p.row(2, cell{f.Location() + ":", dim}, st)
		}
		if f.RestartsApplier {
			p.row(2, cell{f.Location() + ":", dim}, "(the SQL thread is stopped meanwhile; the relay log stays)")
		}
	}
}

func viewFixResults(p *page, reply api.FixReply, r diagnostics.Report) {
	p.heading("Result:")
	for _, res := range reply.Results {
		mark := cell{"✓", good}
		if res.Error != "" {
			mark = cell{"✗", bad}
		}
		p.row(2, mark, cell{res.Fix.Location() + ":", dim}, res.Fix.String())
		if res.Error != "" {
			p.say(4, bad, "%s", res.Error)
		}
	}
	p.gap()
	viewReport(p, r)
}

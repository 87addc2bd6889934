package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// confirm asks a question on the terminal. It returns an error unless the user types one of the
// answers.
func (a *app) confirm(what, question string, answers ...string) error {
	refusal := what + ": not confirmed, so nothing was changed"
	if !a.interactive {
		mode := "in non-interactive mode"
		if a.flags.json {
			mode = "with --json"
		}
		return exitWith(exitRefused, fmt.Errorf("%s\ncannot ask for confirmation %s; add --yes to continue", refusal, mode))
	}
	_, _ = io.WriteString(a.err, question) // without the question nobody types the answer
	line, _ := bufio.NewReader(a.in).ReadString('\n')
	if !slices.Contains(answers, strings.TrimSpace(line)) {
		return exitWith(exitRefused, errors.New(refusal))
	}
	return nil
}

// done prints what was done, with --json as {"done": …}.
func (a *app) done(format string, args ...any) error {
	sentence := fmt.Sprintf(format, args...)
	return a.give(map[string]string{"done": sentence}, func(p *page) { p.say(0, plain, "%s", sentence) })
}

func (a *app) ackCommand() *cobra.Command {
	var comment string
	c := &cobra.Command{
		Use: "ack CLUSTER [ID]", Short: "Acknowledge past failovers to allow automatic failover again",
		Long: `Within the period of policy.anti_flap (default: 10m), Remora starts no second failover that could
lose transactions, and no fourth failover. Acknowledging the failover lifts this block and clears any
related warning about lost transactions. Specify an ID to acknowledge a single failover,
or omit it to acknowledge all of the cluster's past failovers.

Warning: if the current primary is dead, this command can trigger a failover immediately.`,
		Args: takes("CLUSTER", "[ID]"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			r, which := api.AcknowledgeRequest{By: a.user(), Comment: comment}, "all recoveries"
			if len(args) == 2 {
				list, err := f.ask("recoveries").Recoveries(ctx)
				if err != nil {
					return err
				}
				rec, err := findRecovery(list, args[1])
				if err != nil {
					return err
				}
				r.Recovery, which = rec.Intent.ID, "recovery "+rec.Intent.ID
			}
			if err := f.ask("acknowledging "+which+" of "+args[0]).Acknowledge(ctx, args[0], r); err != nil {
				return err
			}
			return a.done("%s: %s acknowledged by %s", args[0], which, r.By)
		}),
	}
	c.Flags().StringVar(&comment, "comment", "", "comment to save in the history, such as the root cause")
	return c
}

// withDowntimeOnly adds the flag with which a drain or an undrain does only its change of the
// downtime. A nil period ends the downtime.
func (a *app) withDowntimeOnly(c *cobra.Command, o *orderOptions, period *time.Duration, help string) *cobra.Command {
	isDowntimeOnly := c.Flags().Bool("downtime-only", false, help)
	operate := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		if !*isDowntimeOnly && c.Flags().Changed("for") {
			return errors.New("--for requires --downtime-only; a drain lasts until `remora server undrain`")
		}
		if !*isDowntimeOnly {
			return operate(c, args)
		}
		unused := []string{"dry-run", "no-wait", "phase-timeout", "to", "end-reads-after", "throttle"}
		if flag, ok := xslices.Find(unused, c.Flags().Changed); ok {
			return fmt.Errorf("--%s does not apply to --downtime-only; nothing was changed", flag)
		}
		return a.online(func(ctx context.Context, f *fleet, args []string) error {
			if period == nil {
				return a.setDowntime(ctx, f, args, 0, "")
			}
			if *period <= 0 {
				return fmt.Errorf("invalid --for %s: use a duration such as 30m or 2h", period)
			}
			return a.setDowntime(ctx, f, args, topology.Duration(*period), o.Reason)
		})(c, args)
	}
	return c
}

func downtimeOf(c *api.ClusterStatus, a topology.Addr) *model.Downtime {
	if d, ok := xslices.Find(c.Downtimes, func(d model.Downtime) bool { return d.Server == a }); ok {
		return &d
	}
	return nil
}

func describeDowntime(p *page, d *model.Downtime, now time.Time) string {
	if d == nil {
		return ""
	}
	return "until " + endOfDowntime(p, d, now) + phrase.When(d.By != "", ", by %s", d.By) + phrase.Colon(d.Reason)
}

func endOfDowntime(p *page, d *model.Downtime, now time.Time) string {
	if d.IsDrain() {
		return "it is undrained"
	}
	return p.moment(d.Until, now)
}

// setDowntime starts a downtime, or ends it if period is 0.
func (a *app) setDowntime(ctx context.Context, f *fleet, args []string, period topology.Duration, reason string) error {
	server, err := topology.ParseAddr(args[1])
	if err != nil {
		return err
	}
	r := api.DowntimeRequest{Server: server, For: period, Reason: reason, By: a.user()}
	err = f.ask(fmt.Sprintf("downtime of %s in %s", server, args[0])).Downtime(ctx, args[0], r)
	switch {
	case err != nil:
		return err
	case period == 0:
		return a.done("%s: ended the downtime for %s", args[0], server)
	}
	reads := awaitNoReads(ctx, f, args[0], server)
	return a.done("%s: %s is in downtime until %s. Remora will not promote or repair it. %s", args[0], server,
		a.page().instant(time.Now().Add(period.D())), reads)
}

// withdrawTime is how long to wait until the proxies send no new reads to a server in downtime.
const withdrawTime = 10 * time.Second

// awaitNoReads waits for a while until no reporting proxy sends new reads to a server. It
// returns a sentence about these reads.
func awaitNoReads(ctx context.Context, f *fleet, cluster string, server topology.Addr) string {
	ctx, cancel := context.WithTimeout(ctx, withdrawTime)
	defer cancel()
	for {
		s, err := clusterStatus(ctx, f, cluster)
		if err == nil && !readThrough(&s, server) {
			return "Unless it is the primary, it receives no new reads"
		}
		if err == nil && s.Clusters[0].State == model.StateFailingOver {
			return "A failover is running, so the proxies may send reads to it until that has ended"
		}
		if !pause(ctx, retryEvery) {
			return "Some proxies may still send reads to it"
		}
	}
}

func readThrough(s *api.Status, server topology.Addr) bool {
	c := &s.Clusters[0]
	return slices.ContainsFunc(c.Servers, func(i api.ServerStatus) bool {
		return i.Addr == server && i.ServesReads && i.Addr != c.Primary
	}) || slices.ContainsFunc(s.Nodes, func(n api.NodeStatus) bool {
		return !n.Witness && n.Role != "silent" && len(n.AppliedEpochs) > 0 && n.AppliedEpochs[c.Name] < c.Epoch
	})
}

func (a *app) forgetCommand() *cobra.Command {
	return &cobra.Command{
		Use: "forget CLUSTER HOST:PORT", Short: "Forget a server that no longer exists",
		Long: `Removes a server from Remora's list of servers. The server itself is not changed.
If it still replicates and discovery.allow lists it, it becomes a member again.
If it is one of the cluster's seeds, also remove it there with ` + "`remora config apply`" + `.
To exclude it permanently, add a rule with ` + "`ignore: true`" + ` to policy.servers.`, Args: takes("CLUSTER", "HOST:PORT"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			server, err := topology.ParseAddr(args[1])
			if err != nil {
				return err
			}
			f.timeout = max(f.timeout, slowRequest) // the leader first ends the reads on the server
			if err := f.ask(fmt.Sprintf("removing %s from %s", server, args[0])).Forget(ctx, args[0],
				string(server)); err != nil {
				return err
			}
			return a.done("%s: removed %s", args[0], server)
		}),
	}
}

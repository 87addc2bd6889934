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
	"github.com/remora-ha/remora/failover/model/topology"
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
		Long: `After a failover, Remora blocks further automatic failovers for the period set by
policy.anti_flap (default: 10m). Acknowledging the failover lifts this block and clears any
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

func (a *app) downtimeCommand() *cobra.Command {
	var period time.Duration
	var reason string
	begin := &cobra.Command{
		Use: "begin CLUSTER HOST:PORT", Short: "Start a downtime period, or change its end time",
		Long: `Marks an instance as under maintenance. During the downtime, Remora does not promote or repair
the instance, and routes no new reads to it. If the instance is the primary, Remora does not
fail over automatically. Run the command again to change the end time.`,
		Example: "  remora downtime begin main db2:3306 --for 2h --reason 'new disks'",
		Args:    takes("CLUSTER", "HOST:PORT"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			if period <= 0 {
				return fmt.Errorf("invalid --for %s: use a duration such as 30m or 2h", period)
			}
			return a.setDowntime(ctx, f, args, topology.Duration(period), reason)
		}),
	}
	begin.Flags().DurationVar(&period, "for", time.Hour, "how long the downtime lasts")
	begin.Flags().StringVar(&reason, "reason", "", "reason for the downtime")
	end := &cobra.Command{
		Use: "end CLUSTER HOST:PORT", Short: "End a downtime period early", Args: takes("CLUSTER", "HOST:PORT"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			return a.setDowntime(ctx, f, args, 0, "")
		}),
	}
	list := &cobra.Command{
		Use:   "list [CLUSTER]",
		Short: "List downtime periods",
		Args:  takes("[CLUSTER]"),
		RunE:  a.online(func(ctx context.Context, f *fleet, args []string) error { return a.listDowntimes(ctx, f, args) }),
	}
	return group("downtime", "Mark an instance as under maintenance", list, list, begin, end)
}

// clusterDowntime is a downtime with its cluster.
type clusterDowntime struct {
	Cluster string `json:"cluster"`
	model.Downtime
}

func (a *app) listDowntimes(ctx context.Context, f *fleet, args []string) error {
	s, err := clusterStatus(ctx, f, args...)
	if err != nil {
		return err
	}
	list := []clusterDowntime{}
	for _, c := range s.Clusters {
		for _, d := range c.Downtimes {
			list = append(list, clusterDowntime{c.Name, d})
		}
	}
	return a.give(list, func(p *page) {
		if len(list) == 0 {
			p.say(0, plain, "No instance is in downtime.")
		}
		t := &table{head: []string{"CLUSTER", "INSTANCE", "UNTIL", "BY", "REASON"}}
		for _, d := range list {
			t.add(d.Cluster, d.Instance, endOfDowntime(p, &d.Downtime, s.TakenAt), d.By, d.Reason)
		}
		p.table(0, t)
	})
}

func endOfDowntime(p *page, d *model.Downtime, now time.Time) string {
	if d.IsDrain() {
		return "it is undrained"
	}
	return p.moment(d.Until, now)
}

// setDowntime starts a downtime, or ends it if period is 0.
func (a *app) setDowntime(ctx context.Context, f *fleet, args []string, period topology.Duration, reason string) error {
	instance, err := topology.ParseAddr(args[1])
	if err != nil {
		return err
	}
	r := api.DowntimeRequest{Instance: instance, For: period, Reason: reason, By: a.user()}
	err = f.ask(fmt.Sprintf("downtime of %s in %s", instance, args[0])).Downtime(ctx, args[0], r)
	switch {
	case err != nil:
		return err
	case period == 0:
		return a.done("%s: ended the downtime for %s", args[0], instance)
	}
	reads := awaitNoReads(ctx, f, args[0], instance)
	return a.done("%s: %s is in downtime until %s. Remora will not promote or repair it. %s", args[0], instance,
		a.page().instant(time.Now().Add(period.D())), reads)
}

// withdrawTime is how long to wait until the proxies send no new reads to an instance in downtime.
const withdrawTime = 10 * time.Second

// awaitNoReads waits for a while until no reporting proxy sends new reads to an instance. It
// returns a sentence about these reads.
func awaitNoReads(ctx context.Context, f *fleet, cluster string, instance topology.Addr) string {
	ctx, cancel := context.WithTimeout(ctx, withdrawTime)
	defer cancel()
	for {
		switch s, err := clusterStatus(ctx, f, cluster); {
		case err != nil:
		case !readThrough(&s, instance):
			return "Unless it is the primary, it receives no new reads"
		case s.Clusters[0].State == model.StateFailingOver:
			return "A failover is running, so the proxies may send reads to it until that has ended"
		}
		if !pause(ctx, retryEvery) {
			return "Some proxies may still send reads to it"
		}
	}
}

func readThrough(s *api.Status, instance topology.Addr) bool {
	c := &s.Clusters[0]
	return slices.ContainsFunc(c.Instances, func(i api.InstanceStatus) bool {
		return i.Addr == instance && i.ServesReads && i.Addr != c.Primary
	}) || slices.ContainsFunc(s.Nodes, func(n api.NodeStatus) bool {
		return !n.Witness && n.Role != "silent" && len(n.AppliedEpochs) > 0 && n.AppliedEpochs[c.Name] < c.Epoch
	})
}

func (a *app) forgetCommand() *cobra.Command {
	return &cobra.Command{
		Use: "forget CLUSTER HOST:PORT", Short: "Forget an instance that no longer exists",
		Long: `Removes an instance from Remora's list of instances. The server itself is not changed.
If it still replicates and discovery.allow lists it, it becomes a member again.
If it is one of the cluster's seeds, also remove it there with ` + "`remora config apply`" + `.
To exclude it permanently, add a rule with ` + "`ignore: true`" + ` to policy.servers.`, Args: takes("CLUSTER", "HOST:PORT"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			instance, err := topology.ParseAddr(args[1])
			if err != nil {
				return err
			}
			if err := f.ask(fmt.Sprintf("removing %s from %s", instance, args[0])).Forget(ctx, args[0],
				string(instance)); err != nil {
				return err
			}
			return a.done("%s: removed %s", args[0], instance)
		}),
	}
}

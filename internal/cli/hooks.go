package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// rehearsal is a hook with the values that it would get if a recovery started now.
type rehearsal struct {
	Hook        policy.HookPoint  `json:"hook"`
	Number      int               `json:"number"`
	Command     string            `json:"command"`
	Timeout     topology.Duration `json:"timeout"`
	MayFail     bool              `json:"may_fail,omitempty"`
	Environment []string          `json:"environment"`
}

func (a *app) hooksCommand() *cobra.Command {
	var env bool
	c := &cobra.Command{
		Use: "hooks CLUSTER [HOOK]", Short: "Show a cluster's hooks without running them",
		Long: `Shows the commands that Remora would run in a failover or switchover, with the current values
filled in. It does not run them.

To test a hook, run its command yourself with the variables that --env shows. A hook succeeds
if it exits with code 0 before its timeout.`, Example: `  remora hooks main
  remora hooks main after_failover --env`, Args: takes("CLUSTER", "[HOOK]"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			points := policy.HookPoints
			if len(args) > 1 {
				points = []policy.HookPoint{policy.HookPoint(args[1])}
				if !slices.Contains(policy.HookPoints, points[0]) {
					return fmt.Errorf("unknown hook %q; valid hooks are %s", args[1],
						phrase.List(policy.HookPoints))
				}
			}
			cs, err := f.ask("hooks of "+args[0]).Snapshot(ctx, args[0])
			if err != nil {
				return err
			}
			own, _ := a.readClientConfig(a.configFile()) // without a file, only the names are known
			cs.Policy = cs.Policy.WithCommands(func(_, name string) string {
				return cmp.Or(own.Commands[name],
					"commands."+name)
			})
			list := rehearse(assess.Of(&cs), points)
			return a.give(list, func(p *page) { viewRehearsals(p, args[0], list, env) })
		}),
	}
	c.Flags().BoolVar(&env, "env", false, "show the environment variables")
	return c
}

func rehearse(c *assess.Cluster, points []policy.HookPoint) []rehearsal {
	list := []rehearsal{}
	h := &c.Policy.Hooks
	for _, p := range points {
		o := diagnosis.ExampleHookContext(c, p, "the leader")
		for i, hook := range h.At(p) {
			list = append(list, rehearsal{
				Hook: p, Number: i + 1, Command: o.Expand(hook.Command), Timeout: topology.Duration(h.TimeoutOf(hook)),
				MayFail: hook.MayFail, Environment: o.Environment(),
			})
		}
	}
	return list
}

func viewRehearsals(p *page, cluster string, list []rehearsal, env bool) {
	if len(list) == 0 {
		p.say(0, plain, "The policy for cluster %s has no matching hooks.", cluster)
		return
	}
	for i := range list {
		r := &list[i]
		p.row(0, cell{fmt.Sprintf("%s %d", r.Hook, r.Number), bold},
			cell{fmt.Sprintf("(up to %s%s):", r.Timeout, phrase.When(r.MayFail, ", may fail")), dim})
		p.say(2, plain, "%s", r.Command)
		if env {
			for _, e := range r.Environment {
				p.say(4, dim, "%s", e)
			}
		}
	}
}

// hookCounts summarizes the hooks of a policy.
func hookCounts(h *policy.Hooks) string {
	var words []string
	for _, p := range policy.HookPoints {
		if n := len(h.At(p)); n > 0 {
			words = append(words, fmt.Sprintf("%d %s", n, p))
		}
	}
	if len(words) == 0 {
		return "none"
	}
	return fmt.Sprintf("%s; if a hook aborts a failover, Remora retries the failover after %s", strings.Join(words,
		", "), h.Retry)
}

// viewHookResults shows the results and the output of the hooks of a recovery.
func viewHookResults(p *page, r *failover.Recovery) {
	if len(r.Hooks) == 0 && r.PendingHooks == "" {
		return
	}
	p.heading("Hooks")
	for _, h := range r.Hooks {
		result := cell{"succeeded", good}
		if h.Error != "" {
			result = cell{"failed: " + h.Error, bad}
		}
		p.row(2, fmt.Sprintf("%s %d:", h.Hook, h.Number), result,
			cell{fmt.Sprintf("(%s on %s, at %s)", phrase.Duration(h.Took.D()), h.Node, p.instant(h.Started)), dim})
		p.say(4, dim, "$ %s", h.Command)
		if h.Output == "" {
			continue
		}
		for line := range strings.SplitSeq(h.Output, "\n") {
			p.say(4, plain, "%s", line)
		}
	}
	if r.PendingHooks != "" {
		p.say(2, warn, "The %s hooks have not finished yet.", r.PendingHooks)
	}
}

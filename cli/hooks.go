package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/hookenv"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// hookPreview is a hook with the values that it would get if a recovery started now.
type hookPreview struct {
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

To run them, use ` + "`remora hooks test`" + `. A hook succeeds if it exits with code 0 before its timeout.
For a cluster with the name test, write ` + "`remora hooks -- test`.", Example: `  remora hooks main
  remora hooks main after_failover --env`, Args: takes("CLUSTER", "[HOOK]"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			cs, points, err := readHooks(ctx, f, args)
			if err != nil {
				return err
			}
			own, _ := a.readClientConfig(a.configFile()) // without a file, only the names are known
			cs.Policy = cs.Policy.WithCommands(func(_, name string) string {
				return cmp.Or(own.Commands[name],
					"commands."+name)
			})
			list := previewHooks(assess.Of(&cs), points)
			return a.give(list, func(p *page) { viewHookPreviews(p, args[0], list, env) })
		}),
	}
	c.Flags().BoolVar(&env, "env", false, "show the environment variables")
	c.AddCommand(a.hooksTestCommand())
	return c
}

// readHooks returns the case of the cluster in the arguments, and the hook points that they select.
func readHooks(ctx context.Context, f *fleet, args []string) (model.Input, []policy.HookPoint, error) {
	points := policy.HookPoints
	if len(args) > 1 {
		points = []policy.HookPoint{policy.HookPoint(args[1])}
		if !slices.Contains(policy.HookPoints, points[0]) {
			return model.Input{}, nil, fmt.Errorf("unknown hook %q; valid hooks are %s", args[1],
				phrase.List(policy.HookPoints))
		}
	}
	cs, err := api.GetSnapshot.Send(ctx, f.ask("hooks of "+args[0]), args[0])
	return cs, points, err
}

func (a *app) hooksTestCommand() *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use: "test CLUSTER [HOOK]", Short: "Run a cluster's hooks inside the service of the leader",
		Long: `Shows each hook, asks whether to run it, and runs it on the leader with the permissions of the
service. The variable REMORA_TEST=1 marks the test. The failed server is test.invalid, and its
successor is the current primary.

The exit code is 2 if a hook has failed, and 3 if you have confirmed none.`,
		Example: `  remora hooks test main
  remora hooks test main before_failover --yes`, Args: takes("CLUSTER", "[HOOK]"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			cs, points, err := readHooks(ctx, f, args)
			if err != nil {
				return err
			}
			results, declined := []model.HookResult{}, error(nil)
			for _, point := range points {
				for n, hook := range cs.Policy.Hooks.At(point) {
					f.timeout = max(f.timeout, cs.Policy.Hooks.TimeoutOf(hook)+doctorTimeout)
					switch result, err := a.testHook(ctx, f, args[0], api.HookTestRequest{Hook: point, Number: n + 1}, yes); {
					case err == nil:
						results = append(results, result)
					case codeOf(err) == exitRefused && a.interactive && isRefusal(err) == nil:
						declined = err
					default:
						return err
					}
				}
			}
			return a.reportHookTests(args[0], results, declined)
		}),
	}
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return c
}

// testHook shows a hook, asks for confirmation, and runs it.
func (a *app) testHook(ctx context.Context, f *fleet, cluster string, r api.HookTestRequest,
	yes bool) (model.HookResult, error) {
	r.By, r.DryRun = a.user(), true
	hook, err := api.RunHookTest.Send(ctx, f.ask("test a hook of "+cluster), r, cluster)
	if err != nil {
		return hook, err
	}
	a.showOnStderr(func(p *page) {
		p.say(0, bold, "%s %d on %s:", hook.Hook, hook.Number, hook.Node)
		p.say(2, plain, "%s", hook.Command)
	})
	if !yes {
		if err := a.confirm("test of "+hook.String(), "Run this hook? [y/N] ", "y", "yes"); err != nil {
			return hook, err
		}
	}
	r.DryRun = false
	return api.RunHookTest.Send(ctx, f.askOnce("test "+hook.String(), "see the log of the leader"), r, cluster)
}

func (a *app) reportHookTests(cluster string, results []model.HookResult, declined error) error {
	if len(results) == 0 && declined != nil {
		return declined
	}
	return errors.Join(a.give(results, func(p *page) {
		if viewHookResults(p, &model.Recovery{Hooks: results}); len(results) == 0 {
			viewHookPreviews(p, cluster, nil, false)
		}
	}), exitIf(slices.ContainsFunc(results, func(r model.HookResult) bool { return r.Error != "" }), exitUnhealthy))
}

func previewHooks(c *assess.Cluster, points []policy.HookPoint) []hookPreview {
	list := []hookPreview{}
	h := &c.Policy.Hooks
	for _, p := range points {
		o := hookenv.Example(c, p, "the leader")
		for i, hook := range h.At(p) {
			list = append(list, hookPreview{
				Hook: p, Number: i + 1, Command: o.Expand(hook.Command), Timeout: topology.Duration(h.TimeoutOf(hook)),
				MayFail: hook.MayFail, Environment: o.Environment(),
			})
		}
	}
	return list
}

func viewHookPreviews(p *page, cluster string, list []hookPreview, env bool) {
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
func viewHookResults(p *page, r *model.Recovery) {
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
		if h.Command == "" {
			p.say(4, dim, "Its output is shown to the role operate.")
			continue
		}
		p.say(4, dim, "%s", h.Command)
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

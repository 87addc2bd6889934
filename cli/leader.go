package cli

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
)

func (a *app) leaderCommands() []*cobra.Command {
	transfer := &cobra.Command{
		Use: "transfer-leader [NODE]", Short: "Make another sidecar the leader",
		Long: `Transfers leadership to NODE, or to the most suitable sidecar if you omit NODE. Run this command
before maintenance on the leader's host. Clients are not affected.

Remora refuses the transfer during a recovery. It also refuses if NODE is not sending reports, if
NODE's disk is not responding, or if NODE cannot reach a server that other sidecars can
reach. If the current leader develops one of these problems, it hands over leadership
automatically.`, Args: takes("[NODE]"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			q := api.LeaderRequest{By: a.user()}
			if len(args) > 0 {
				q.To = args[0]
			}
			r, err := f.askOnce("transfer leadership",
				"the transfer may have succeeded; check with `remora fleet leader`").TransferLeadership(ctx, q)
			switch {
			case err != nil:
				return err
			case r.From == r.To:
				return a.done("%s is already the leader", r.To)
			default:
				return a.done("%s is now the leader (previously %s)", r.To, r.From)
			}
		}),
	}
	show := &cobra.Command{
		Use: "leader", Short: "Show the leader", Args: takes(),
		RunE: a.online(func(ctx context.Context, f *fleet, _ []string) error {
			s, err := statusOf(ctx, f)
			if err != nil {
				return err
			}
			if s.Leader == "" {
				return exitWith(exitUnhealthy, errors.New("no leader is responding\nrun `remora status` to see the cause and the "+
					"solution"))
			}
			return a.give(map[string]any{"leader": s.Leader, "term": s.Term}, func(p *page) { p.say(0, plain, "%s", s.Leader) })
		}),
	}
	return []*cobra.Command{show, transfer}
}

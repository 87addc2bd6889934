package cli

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
)

func (a *app) leaderCommand() *cobra.Command {
	transfer := &cobra.Command{
		Use:   "transfer [NODE]",
		Short: "Make another sidecar the leader",
		Long: `Transfers leadership to NODE (default: the most suitable sidecar). Use it before work on the
leader's host. Clients notice nothing.

Remora refuses this during a recovery, or if the target sidecar is not reporting, has a
disk that does not respond, or cannot reach an instance that others reach. A leader with
such a problem transfers the leadership without this command.`,
		Args: takes("[NODE]"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			q := api.LeaderRequest{By: a.user()}
			if len(args) > 0 {
				q.To = args[0]
			}
			r, err := f.ask("transferring the leadership").TransferLeadership(ctx, q)
			switch {
			case err != nil:
				return err
			case r.From == r.To:
				return a.done("%s is already the leader", r.To)
			default:
				return a.done("%s is now the leader instead of %s", r.To, r.From)
			}
		}),
	}
	show := &cobra.Command{
		Use:   "show",
		Short: "Show the leader",
		Args:  takes(),
		RunE: a.online(func(ctx context.Context, f *fleet, _ []string) error {
			s, err := statusOf(ctx, f)
			if err != nil {
				return err
			}
			if s.Leader == "" {
				return exitWith(exitUnhealthy,
					errors.New("no leader answers\nrun `remora status` for the cause and the solution"))
			}
			return a.give(map[string]any{"leader": s.Leader, "term": s.Term}, func(p *page) { p.say(0, plain, "%s", s.Leader) })
		}),
	}
	return group("leader", "Show the leader, or make another sidecar the leader", show, show, transfer)
}

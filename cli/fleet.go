package cli

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
)

func (a *app) fleetCommand() *cobra.Command {
	var r api.UpgradeRequest
	upgrade := &cobra.Command{
		Use: "upgrade", Short: "Upgrade the fleet's data format after upgrading Remora on all nodes",
		Long: `Upgrades the fleet's shared data to the newest format that all sidecars support. Until you run this
command, you can roll any node back to the previous Remora release. Once the format has been
upgraded, you can no longer downgrade Remora.`, Args: takes(),
		RunE: a.online(func(ctx context.Context, f *fleet, _ []string) error {
			r.By = a.user()
			reply, err := api.UpgradeFleet.Send(ctx, f.askOnce("upgrade the fleet", "run the command again"), r)
			if err != nil {
				return err
			}
			return a.give(reply, func(p *page) {
				switch {
				case reply.To <= reply.From:
					p.say(0, plain, "The fleet already uses format version %d, the newest version that all its sidecars "+
						"support.", reply.From)
				case r.DryRun:
					p.say(0, plain, "The format version would be raised from %d to %d. Nothing was "+
						"changed.", reply.From, reply.To)
				default:
					p.say(0, good, "Raised the format version from %d to %d.", reply.From, reply.To)
				}
			})
		}),
	}
	upgrade.Flags().BoolVar(&r.DryRun, "dry-run", false, "show the current and the new format version, without "+
		"changing anything")
	return group("fleet", "Show or change the leader; back up, recover or upgrade the sidecars", nil,
		append(slices.Concat(a.leaderCommands(), a.backupCommands()), upgrade)...)
}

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
			q := api.LeaderRequest{To: strings.Join(args, ""), By: a.user()}
			r, err := api.TransferLeadership.Send(ctx, f.askOnce("transfer leadership",
				"the transfer may have succeeded; check with `remora fleet leader`"), q)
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

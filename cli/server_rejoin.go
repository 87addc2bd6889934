package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/internal/xslices"
)

func (a *app) rejoinCommand() *cobra.Command {
	var o orderOptions
	c := a.orderCommand(&cobra.Command{
		Use: "rejoin CLUSTER HOST:PORT", Short: "Make an old primary or a diverged server a replica again, or rebuild it",
		Long: `Makes a server a replica of the primary. If the server has transactions that the primary
does not have, choose one of these options:

--discard uses the row images in the server's binary log to revert these transactions, and
then deletes the server's binary logs. Remora cannot revert DDL, or changes that were logged
without full row images. It also cannot revert a change if the row was changed again later.

--clone replaces all data on the server with a copy from another server. It uses
clone.command if the policy sets it, and MySQL's CLONE otherwise.

In both cases, Remora first saves the transactions. To list the saved files, run
` + "`remora rescued list`" + `. With --allow-data-loss, Remora continues even if the transactions cannot
be saved.

If Remora reports that the server's data may be incomplete, restore it from a backup or check
that nothing is missing. Then run this command with --restored to confirm that the data is complete.

Before it changes data, the command shows the steps and asks for confirmation. In scripts, add
--yes.`,
		Example: "  remora server rejoin main db1:3306 --discard --dry-run",
		Args:    takes("CLUSTER", "HOST:PORT"),
	}, model.RejoinServer, &o)
	flags := c.Flags()
	flags.BoolVar(&o.Discard, "discard", false, "revert the transactions that the primary does not have")
	flags.BoolVar(&o.Clone, "clone", false, "replace all data on the server with a fresh copy")
	flags.BoolVar(&o.AllowDataLoss, "allow-data-loss", false,
		"continue even if the server may have data that Remora cannot save")
	flags.BoolVar(&o.Restored, "restored", false, "confirm that the server's data is complete")
	flags.BoolVar(&o.yes, "yes", false, "do not ask for confirmation")
	c.MarkFlagsMutuallyExclusive("discard", "clone", "restored")
	return c
}

// viewRejoin shows the steps of a rejoin and their effect on the data.
func viewRejoin(p *page, op *model.Operation) {
	p.row(0, cell{op.Cluster + ":", bold}, fmt.Sprintf("steps to make %s a replica", op.Server))
	for _, step := range op.Plan {
		switch step.Kind {
		case model.Revert:
			p.say(2, warn, "Remora will revert %s and delete the server's binary logs.",
				phrase.Count(op.RowsToRevert, "row change"))
		case model.Clone:
			p.say(2, warn, "Remora will delete all data on %s and replace it with a copy from %s.", step.Target, step.Source)
		}
	}
	viewPlan(p, xslices.Map(op.Plan, func(s model.Step) model.Stage { return model.Stage{s} }))
}

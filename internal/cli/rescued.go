package cli

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/phrase"
)

func (a *app) rescuedCommand() *cobra.Command {
	list := &cobra.Command{
		Use: "list", Short: "List the SQL files that Remora saved, newest first", Args: takes(),
		RunE: a.online(func(ctx context.Context, f *fleet, _ []string) error {
			files, err := f.ask("saved transactions").RescuedFiles(ctx)
			if err != nil {
				return err
			}
			return a.give(files, func(p *page) { viewRescued(p, files) })
		}),
	}
	show := &cobra.Command{
		Use: "show ID", Short: "Print saved transactions as SQL",
		Long: "Prints the transactions in a saved SQL file. Remora fetches the file from the node that saved it.\n" +
			"If you use an API token, the token must have the operate or admin role.",
		Example: "  remora rescued show ID > lost.sql", Args: takes("ID"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			f.timeout = max(f.timeout, time.Minute) // a file can have 256 MiB
			text, err := f.ask("saved transactions").Rescued(ctx, args[0])
			switch {
			case err != nil:
				return err
			case a.flags.json:
				return a.printJSON(map[string]string{"id": args[0], "sql": string(text)})
			}
			_, err = a.out.Write(text)
			return err
		}),
	}
	return group("rescued", "List or print transactions that Remora saved from diverged instances", list, list, show)
}

func viewRescued(p *page, files []api.RescuedFile) {
	if len(files) == 0 {
		p.say(0, plain, "There are no saved transactions.")
		return
	}
	for _, f := range files {
		p.row(0, cell{f.ID, bold})
		p.say(2, plain, "%s from %s in cluster %s, saved on node %s at %s", phrase.Count(f.Transactions, "transaction"),
			f.Instance, f.Cluster, f.Node, p.instant(f.At))
		if f.IsCopy {
			p.say(2, warn, "An earlier file has the same transactions. Apply only one of the two.")
		}
		if !f.IsComplete() {
			p.say(2, warn, "Incomplete: %s", f.Note)
		}
	}
}

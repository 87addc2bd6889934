package cli

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
)

func (a *app) rescuedCommand() *cobra.Command {
	list := &cobra.Command{
		Use: "list", Short: "List the SQL files that Remora saved, newest first", Args: takes(),
		RunE: a.online(func(ctx context.Context, f *fleet, _ []string) error {
			files, err := api.ListRescued.Send(ctx, f.ask("saved transactions"))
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
	return group("rescued", "List, check or print transactions that Remora saved from diverged servers", list, list,
		a.checkRescuedCommand(), show)
}

func (a *app) checkRescuedCommand() *cobra.Command {
	return &cobra.Command{
		Use: "check [ID]", Short: "Compare saved transactions with the primary, without changing it", Args: takes("[ID]"),
		Long: `Says for each saved transaction whether the primary already has it, whether it applies cleanly after
the ones before it, or with which row it conflicts. Without an ID, it checks the newest file. The
output contains keys of rows, so an API token needs the operate or admin role.

The exit code is 3 if a transaction conflicts, or cannot be compared.`,
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			if len(args) == 0 {
				files, err := api.ListRescued.Send(ctx, f.ask("saved transactions"))
				if err != nil || len(files) == 0 {
					return cmp.Or(err, errors.New("there are no saved transactions"))
				}
				args = []string{files[0].ID}
			}
			f.timeout = max(f.timeout, 5*time.Minute)
			done := a.working(ctx, "comparing the saved transactions with the primary", f.timeout)
			r, err := api.CheckRescued.Send(ctx, f.ask("saved transactions"), args[0])
			if done(); err != nil {
				return err
			}
			return errors.Join(a.give(r, func(p *page) { viewRescuedCheck(p, args[0], r) }),
				exitIf(slices.ContainsFunc(r.Transactions, func(t model.SavedTransaction) bool {
					return t.Result == model.SavedConflicts || t.Result == model.SavedUnknown
				}), exitRefused))
		}),
	}
}

func viewRescuedCheck(p *page, id string, r api.RescuedCheck) {
	t, count := &table{head: []string{"TRANSACTION", "RESULT", "CHANGES", "TABLE", "DETAIL"}},
		map[model.SavedResult]int{}
	tones := map[model.SavedResult]tone{model.SavedApplies: good, model.SavedConflicts: bad,
		model.SavedUnknown: warn}
	for _, x := range r.Transactions {
		count[x.Result]++
		t.add(x.GTID, cell{string(x.Result), tones[x.Result]}, x.Changes, x.Table, joined(": ", x.Row, x.Reason))
	}
	p.say(0, bold, "%s, compared with primary %s", id, r.Primary)
	p.gap()
	p.table(2, t)
	p.gap()
	p.say(0, plain, "Already present: %d. Apply cleanly: %d. Conflict: %d. Unknown: %d. Nothing was changed.",
		count[model.SavedPresent], count[model.SavedApplies], count[model.SavedConflicts],
		count[model.SavedUnknown])
	switch {
	case slices.ContainsFunc(r.Transactions, func(x model.SavedTransaction) bool { return x.IsReusedID }):
		p.say(0, warn, "These rows need new IDs, and so do the rows that refer to them, even if those apply cleanly.")
		p.say(0, warn, "See docs/on-call/after-failover.md#reused-auto_increment-values.")
	case count[model.SavedApplies] == len(r.Transactions):
		p.say(0, warn, "Do not apply what no client saw succeed. `remora rescued list` shows that.")
		p.say(0, plain, "To apply them, run the output of `remora rescued show %s` on the primary.", id)
		p.say(0, plain, "First read its comments that begin with INEXACT. This check does not test triggers.")
	}
}

func viewRescued(p *page, files []api.RescuedFile) {
	if len(files) == 0 {
		p.say(0, plain, "There are no saved transactions.")
		return
	}
	for _, f := range files {
		p.row(0, cell{f.ID, bold})
		p.say(2, plain, "%s from %s in cluster %s, saved on node %s at %s", phrase.Count(f.Transactions, "transaction"),
			f.Server, f.Cluster, f.Node, p.instant(f.At))
		if f.IsUnacknowledged {
			p.say(2, plain, "No client saw that succeed, so do not apply it. The application may have repeated it.")
		}
		if f.IsCopy {
			p.say(2, warn, "An earlier file has the same transactions. Apply only one of the two.")
		}
		if !f.IsComplete() {
			p.say(2, warn, "Incomplete: %s", f.Note)
		}
		if f.SQLNote != "" {
			p.say(2, warn, "Review the SQL: %s.", f.SQLNote)
		}
		if exact := f.EventsFile(); exact != "" {
			p.say(2, plain, "The original events are in %s.", exact)
		}
	}
}

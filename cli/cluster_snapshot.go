package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/internal/textfile"
)

func (a *app) analyzeCommand() *cobra.Command {
	return &cobra.Command{
		Use: "analyze FILE|-", Short: "Show the findings and decisions for a saved snapshot",
		Long: `Shows the findings in a snapshot, and explains whether Remora would fail over. It also shows the
candidates and the planned steps. The command works offline, and the same snapshot always gives the
same result.`,
		Example: `  remora cluster snapshot main > main.json
  remora cluster analyze main.json`, Args: takes("FILE|-"),
		RunE: func(_ *cobra.Command, args []string) error {
			name, raw, err := a.document(args[0])
			if err != nil {
				return err
			}
			c, err := readInput(name, raw)
			if err != nil {
				return err
			}
			v := explain.Examine(assess.Of(c))
			return a.give(v, func(p *page) { viewExamination(p, &v) })
		},
	}
}

// maxSnapshotSize limits the snapshot of one cluster.
const maxSnapshotSize textfile.Limit = 32

func (a *app) document(file string) (name string, raw []byte, err error) {
	var text string
	if file != "-" {
		text, err = textfile.Read(file, maxSnapshotSize)
	} else {
		file = "standard input"
		text, err = textfile.ReadFrom(a.in, file, maxSnapshotSize)
	}
	if err != nil {
		return file, nil, fmt.Errorf("read the snapshot: %w", err)
	}
	return file, []byte(text), textfile.Check(file, text)
}

func (a *app) snapshotCommand() *cobra.Command {
	return &cobra.Command{
		Use: "snapshot [CLUSTER]", Short: "Print the cluster state that Remora uses for its decisions, as JSON",
		Long: `Prints the cluster state as JSON. Remora bases its decisions on this state. Attach the output
to bug reports: ` + "`remora cluster analyze`" + ` can use it to reproduce a decision on any host.
The output contains no passwords.`, Example: "  remora cluster snapshot main | remora cluster analyze -", Args: takes("[CLUSTER]"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			cluster, err := clusterOf(ctx, f, args)
			if err != nil {
				return err
			}
			s, err := api.GetSnapshot.Send(ctx, f.ask("snapshot of "+cluster), cluster)
			if err != nil {
				return err
			}
			return a.printJSON(s)
		}),
	}
}

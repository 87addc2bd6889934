package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/replication/decision"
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
			v := decision.Examine(assess.Of(c))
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

package cli

import (
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/replication/decision"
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

func (a *app) document(file string) (name string, raw []byte, err error) {
	if file != "-" {
		raw, err = os.ReadFile(file)
	} else {
		file = "standard input"
		raw, err = io.ReadAll(a.in)
	}
	if err != nil {
		return file, nil, fmt.Errorf("read the snapshot: %w", err)
	}
	return file, raw, nil
}

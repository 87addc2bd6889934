package fleet

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/lab"
)

// Managed waits until Remora manages all clusters. Many tests begin with servers that fail the
// checks on purpose, so it overrides a refusal as an operator would.
func (f *Fleet) Managed(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	return lab.Eventually(ctx, "Remora manages the clusters", 20*time.Millisecond, func() (bool, string) {
		s, err := f.Status(ctx)
		if !slices.ContainsFunc(f.Sidecars, (*lab.Process).Running) {
			cancel() // waiting would not help
		}
		if err != nil {
			return false, fmt.Sprint(err, "\n", f.Sidecars[0].LogTail(15))
		}
		for _, c := range s.Clusters {
			if slices.ContainsFunc(c.Findings, func(x model.Finding) bool { return x.Code == "ManageRefused" }) {
				_, err = api.ManageCluster.Send(ctx, f.clients[0], api.ManageRequest{Force: true}, c.Name)
			}
			if c.Epoch == 0 || c.Observed {
				return false, fmt.Sprint(c.Message, "; ", err)
			}
		}
		return true, ""
	})
}

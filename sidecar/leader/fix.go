package leader

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/replication/repair"
)

// fixTimeout limits a fix. A recovery cancels it earlier.
const fixTimeout = 3 * time.Second

// ApplyFix changes a setting as `remora doctor` proposed in facts. The leader changes servers
// itself, after a quorum round. It lets each sidecar change its own proxy, also in observe mode,
// because `remora cluster manage` requires some of these settings.
func (t *Term) ApplyFix(ctx context.Context, fix diagnostics.Fix, facts *doctor.Facts) error {
	ctx, stop := t.detachUntilTermEnds(ctx)
	defer stop()
	limit := fixTimeout
	if fix.RestartsApplier {
		limit = model.ConfigureApplier.Info().Limit
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if fix.Proxy != "" {
		if err := t.Ports.Consensus.Verify(ctx); err != nil {
			return fmt.Errorf("skipped, because this node may no longer be the leader: %w", err)
		}
		return t.Ports.NodeClient(fix.Proxy).FixProxy(ctx, fix)
	}
	d := t.Controller(fix.Cluster)
	if d == nil || d.adapters.Examiner == nil {
		return fmt.Errorf("skipped, because cluster %q does not exist", fix.Cluster)
	}
	if d.observes() {
		return fmt.Errorf("skipped, because Remora changes no server of %s in observe mode; run the statements yourself",
			fix.Cluster)
	}
	// A fix runs as a repair. So it does not run together with another repair of the server, and a
	// recovery cancels it.
	ctx, m, err := d.repairs.beginExclusive(ctx, model.Step{Kind: "apply_fix", Target: fix.Server})
	if err != nil {
		return fmt.Errorf("not sent: %w", err)
	}
	defer d.repairs.finish(m)
	writer := t.Ports.Consensus.State().Clusters[fix.Cluster].Desired().Writer
	i := slices.IndexFunc(facts.Clusters, func(c doctor.Cluster) bool { return c.Name == fix.Cluster })
	if i < 0 || facts.Clusters[i].Writer != writer {
		return fmt.Errorf("skipped, because the primary of %s has changed; try again", fix.Cluster)
	}
	if fix.RestartsApplier {
		return d.configureApplier(ctx, fix)
	}
	return d.adapters.Examiner.ApplyFix(ctx, fix)
}

// configureApplier applies a fix as a step, so that the guard checks it and the ledger records the
// stop.
func (ctl *Controller) configureApplier(ctx context.Context, fix diagnostics.Fix) error {
	if why := fix.Refused(); why != nil {
		return fmt.Errorf("skipped: %s", why)
	}
	c, _ := ctl.readAll(ctx, nil)
	step, no := repair.PlanApplierSettings(c, fix.Server, fix.Statements())
	if no != nil {
		return fmt.Errorf("skipped, because %s", no)
	}
	_, err := ctl.executor.execute(ctx, step)
	return err
}

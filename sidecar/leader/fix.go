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

// proxyFixTimeout limits the fix of a proxy.
const proxyFixTimeout = 3 * time.Second

// ApplyFix changes a setting as `remora doctor` proposed in facts. The leader changes servers
// itself, after a quorum round. It lets each sidecar change its own proxy, also in observe mode,
// because `remora cluster manage` requires some of these settings.
func (t *Term) ApplyFix(ctx context.Context, fix diagnostics.Fix, facts *doctor.Facts) error {
	ctx, stop := t.detachUntilTermEnds(ctx)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, model.ConfigureApplier.Info().Limit)
	defer cancel()
	if fix.Proxy != "" {
		ctx, cancel := context.WithTimeout(ctx, proxyFixTimeout)
		defer cancel()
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
	if why := fix.Refused(); why != nil {
		return fmt.Errorf("skipped: %s", why)
	}
	c, _ := d.readAll(ctx, nil)
	step, no := repair.PlanFix(c, fix.Server, fix.Settings, fix.RestartsApplier)
	if no != nil {
		return fmt.Errorf("skipped, because %s", no)
	}
	_, err := d.runner.RunCommand(ctx, step, func() error {
		writer := t.Ports.Consensus.State().Clusters[fix.Cluster].Desired().Writer
		if !slices.ContainsFunc(facts.Clusters, func(c doctor.Cluster) bool { return c.Name == fix.Cluster && c.Writer == writer }) {
			return fmt.Errorf("the primary of %s has changed; try again", fix.Cluster)
		}
		return nil
	})
	return err
}

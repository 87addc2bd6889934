package leader

import (
	"context"
	"encoding/json"
	"reflect"
	"slices"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/leader/recovery"
)

// largestRecord limits an encoded record, in bytes. A replica can report huge GTID sets, which must
// not keep the records of the others out of the ledger.
const largestRecord = 64 << 10

// recordShutdown returns whether the ledger has news about a shutdown of the primary. That fences
// the proxies, so it comes before all else, and needs no confirmed reading.
func (ctl *Controller) recordShutdown(ctx context.Context, c *assess.Cluster) bool {
	next := c.NextShutdown()
	isStored := ctl.Ports.Consensus.State().Has(ledger.FeatureShutdown)
	if isStored {
		ctl.unstoredShutdown.Store(nil)
	}
	if reflect.DeepEqual(next, c.Shutdown) || (next == nil && c.Intent != nil && isStored) {
		return false
	}
	if !isStored { // there is no fence, but the verdict must last
		ctl.unstoredShutdown.Store(next)
		return true
	}
	return ctl.commit(ctx, "shutdown not recorded",
		ledger.Command{NoteShutdown: &ledger.NoteShutdown{Cluster: ctl.cluster, Server: c.PrimaryAddr, Shutdown: next}})
}

// recordFacts returns whether the cycle must start again, because the ledger has a new fact.
func (ctl *Controller) recordFacts(ctx context.Context, c *assess.Cluster) bool {
	return ctl.updateRecords(ctx, c) || ctl.correctLosses(ctx, c) || ctl.noteFirstCommit(ctx, c) ||
		ctl.expireSaved(ctx, c)
}

// updateRecords commits the changed records. It returns true if a taint has changed, because the
// decisions of this cycle are then outdated.
func (ctl *Controller) updateRecords(ctx context.Context, c *assess.Cluster) bool {
	changed := xslices.Filter(c.ChangedRecords(ctl.executor.ReadDuringGTIDReset(&c.Snapshot)...),
		func(r model.Record) bool {
			encoded, _ := json.Marshal(r)
			return slices.Contains(c.Snapshot.Route.Servers, r.Addr) && len(encoded) <= largestRecord &&
				ctl.wouldChange(c.Records.Of(r.Addr), r)
		})
	return len(changed) > 0 && ctl.commit(ctx, "server records not updated",
		ledger.Command{UpdateRecords: &ledger.UpdateRecords{Cluster: ctl.cluster, Records: changed}}) &&
		slices.ContainsFunc(changed, func(r model.Record) bool {
			return !reflect.DeepEqual(r.Taints, c.Records.Of(r.Addr).Taints)
		})
}

// wouldChange reports whether a record still differs without the parts that the format of the fleet
// lacks. Otherwise each cycle would commit it again.
func (ctl *Controller) wouldChange(stored, next model.Record) bool {
	update := ledger.Command{UpdateRecords: &ledger.UpdateRecords{Cluster: ctl.cluster, Records: []model.Record{next}}}
	kept, err := update.Without(ledger.FeaturesOff(ctl.Ports.Consensus.State().Version))
	return err != nil || !reflect.DeepEqual(kept.UpdateRecords.Records, []model.Record{stored})
}

// correctLosses commits what an old primary shows about the loss of its recovery.
func (ctl *Controller) correctLosses(ctx context.Context, c *assess.Cluster) bool {
	list := c.Comparisons()
	return len(list) > 0 && ctl.commit(ctx, "loss not corrected",
		ledger.Command{CorrectLoss: &ledger.CorrectLoss{Cluster: ctl.cluster, Comparison: list[0]}})
}

// noteFirstCommit completes the record of the last recovery if that ended before its first commit.
func (ctl *Controller) noteFirstCommit(ctx context.Context, c *assess.Cluster) bool {
	last, first := c.Last, c.SeenCommits().First
	if last == nil || !last.AwaitsCommit || last.To != c.PrimaryAddr {
		return false
	}
	isNews := !first.IsZero() || (last.Outcome == model.Succeeded && recovery.HasNoCommit(c))
	return isNews && ctl.commit(ctx, "first commit not recorded",
		ledger.Command{NoteCommit: &ledger.NoteCommit{Cluster: ctl.cluster, Recovery: last.Intent.ID, At: first}})
}

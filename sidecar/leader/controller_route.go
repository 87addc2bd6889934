package leader

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/leader/survey"
)

// updateReadRoute commits a changed route to the same writer when it has stayed the same for
// settleReaders. It does so at once if a repair waits for that, or if the ledger has lost epochs.
func (ctl *Controller) updateReadRoute(ctx context.Context, c *assess.Cluster, repairs []model.Step) bool {
	cl := ctl.Ports.Consensus.State().Clusters[ctl.cluster]
	if !c.Snapshot.Server(cl.Route.Writer).Fresh() {
		return false
	}
	ctl.names.findSoon(ctx, c.Input)
	want := ctl.wantedRoute(c, repairs)
	// Sidecars acknowledged a newer epoch than the ledger has, so the ledger lost some. They ignore a
	// route unless its epoch is higher.
	// The registration of such a sidecar first raises the epochs of the ledger.
	state, newest := ctl.Ports.Consensus.State(), ctl.Evidence.NewestEpoch(ctl.cluster)
	lost := newest > cl.Route.Epoch && newest <= state.Base+state.Index
	if want.SameServers(cl.Route) && !lost {
		ctl.readersAt = time.Time{}
		return false
	}
	if ctl.readersAt.IsZero() || !want.SameServers(ctl.pending) {
		ctl.pending, ctl.readersAt = want, time.Now()
	}
	isAwaited := c.Operations.CurrentMove() != nil || c.IsDraining() ||
		slices.ContainsFunc(repairs, func(s model.Step) bool { return routing.MustWithdrawReads(c, s) })
	hasFailingReader := slices.ContainsFunc(cl.Route.Readers, func(r topology.Reader) bool {
		return !r.Leaving && c.IsSuspendedReader(r.Addr)
	})
	isUrgent := lost || isAwaited || hasFailingReader
	if (time.Since(ctl.readersAt) < settleReaders && !isUrgent) || !ctl.refresher.CheckOrRequestReadings(ctx, c.Input) {
		return false
	}
	ctl.readersAt = time.Time{}
	c = ctl.testReaders(ctx, c, topology.Route{Writer: cl.Route.Writer, Readers: want.Readers})
	if !slices.Equal(want.Readers, routing.ReadersOf(c, repairs...)) {
		return true
	}
	if !ctl.commit(ctx, "read replica list not saved", ledger.Command{SetRoute: &ledger.SetRoute{
		Cluster: ctl.cluster, Expect: cl.Route.Epoch, Writer: cl.Route.Writer, Readers: want.Readers,
		Replication: want.Replication, Rows: want.Rows,
	}}) {
		return false
	}
	if !slices.Equal(want.Readers, cl.Route.Readers) {
		ctl.Log.Info("read replicas changed", "readers", want.Readers)
	}
	ctl.reportEndedReads(c, cl.Route, want)
	return true
}

// replaceDeadReader takes the reads from a dead primary that no failover replaces. The rest of the
// route stays, because it needs a reading of the primary.
func (ctl *Controller) replaceDeadReader(ctx context.Context, c *assess.Cluster) bool {
	route, readers := c.Snapshot.Route, routing.InsteadOfWriter(c)
	if readers == nil {
		return false
	}
	return ctl.commit(ctx, "read replica list not saved", ledger.Command{SetRoute: &ledger.SetRoute{
		Cluster: ctl.cluster, Expect: route.Epoch, Writer: route.Writer, Readers: readers, Replication: route.Replication,
	}})
}

// reportEndedReads records the readers that a new route removes while proxies still use them.
func (ctl *Controller) reportEndedReads(c *assess.Cluster, old, want topology.Route) {
	for _, r := range old.Readers {
		nodes, _ := routing.NodesStillReading(&c.Snapshot, r.Addr)
		if r.Stale && !want.Reads(r.Addr) && len(nodes) > 0 {
			ctl.Recorder.Add(event.Event{Kind: event.ReadsEnded, Cluster: ctl.cluster, Server: r.Addr,
				Message: fmt.Sprintf("%s is stopped or exceeds readers.max_lag, so it was removed from the readers. ProxySQL "+
					"on %s still used it, and ends the queries that are running there.", r.Addr, phrase.List(nodes))})
		}
	}
}

// AwaitEndOfReads waits for a few seconds at most, while the route contains a read replica that the
// leader is about to remove from it.
func (ctl *Controller) AwaitEndOfReads(ctx context.Context, a topology.Addr) {
	ctx, cancel := context.WithTimeout(ctx, 3*settleReaders)
	defer cancel()
	for c, _ := ctl.readAll(ctx, nil); c.Snapshot.Route.Reads(a) && a != c.Snapshot.Route.Writer; {
		want := ctl.wantedRoute(c, nil)
		beginsToLeave := c.Snapshot.Route.Serves(a) && !want.Serves(a)
		stays := c.Snapshot.Server(a).Fresh() && want.Reads(a) && !beginsToLeave
		if stays || c.Intent != nil || !async.Sleep(ctx, survey.IdleCycle) {
			return
		}
		c = ctl.assessed()
	}
}

// wantedRoute returns the servers that the route should have now.
func (ctl *Controller) wantedRoute(c *assess.Cluster, repairs []model.Step) topology.Route {
	return topology.Route{Readers: routing.ReadersOf(c, repairs...), Rows: ctl.names.rows(c.Input),
		Replication: routing.ReplicationOf(c, c.Snapshot.Route.Writer)}
}

// recordRouteStored commits that every sidecar has stored the route, if older routes list other
// servers.
func (ctl *Controller) recordRouteStored(ctx context.Context, c *assess.Cluster) bool {
	route := c.Snapshot.Route
	return len(c.Promotable) < len(c.EverListed) && routing.AllStored(c, route.Epoch) &&
		ctl.commit(ctx, "stored routes not recorded",
			ledger.Command{Settle: &ledger.Settle{Cluster: ctl.cluster, Epoch: route.Epoch}})
}

// recordOverride commits an operator's change of a proxy when that proxy can get the route again.
// It skips every second cycle, so that a stream of changes cannot prevent a failover.
func (ctl *Controller) recordOverride(ctx context.Context, c *assess.Cluster) bool {
	o := decision.OverrideToRecord(c, ctl.lastOverridden,
		ctl.Ports.Consensus.State().Clusters[ctl.cluster].HasRecorded)
	ctl.hasRecorded = !ctl.hasRecorded && o != nil && ctl.commit(ctx, "cannot record manual proxy override",
		ledger.Command{RecordOverride: &ledger.RecordOverride{Cluster: ctl.cluster, Override: *o}})
	if ctl.hasRecorded {
		ctl.lastOverridden = o.Node
	}
	return ctl.hasRecorded
}

// awaitsRegistrations reports whether a node with an open proxy may still have to register. If the
// ledger replaces a lost one, that node may have acknowledged a higher epoch than those of the new
// ledger. If it received a route with a lower epoch, it would fence its proxy.
func (ctl *Controller) awaitsRegistrations() bool {
	registered := ctl.Ports.Consensus.State().Nodes
	return ctl.Evidence.Leases.MayHaveEarlierLease(ctl.Ports.Clock().Boot) &&
		slices.ContainsFunc(ctl.Ports.Consensus.State().Voters(), func(name string) bool { return registered[name].TTL == 0 })
}

package reporting

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/sidecar/monitor"
)

// FullViewInterval is how long a report may only confirm a view before it sends the full view
// again. Meanwhile the GTID sets at the leader are old.
const FullViewInterval = 20 * time.Second

// maxFullViews limits the full views in one report of a large fleet. Views that affect decisions
// come first. The next report follows immediately. A report with thousands of full views
// would arrive too late at a busy leader, and the sidecar would have to send it again every time.
const maxFullViews = 500

// viewDelta records what the leader already has of this node, so that a report contains only the
// changes. It contains a full view if a value changed that affects decisions, and after
// FullViewInterval. Otherwise it only confirms that the server was read again. If a report is
// not acknowledged, the leader may lack its views, and they are sent again.
type viewDelta struct {
	leader   string
	ackedSeq uint64 // the leader has everything up to this report; 0: unknown
	views    map[topology.Addr]*heldView
	proxies  map[string]topology.Proxy
	acked    map[string]uint64

	seen            []monitor.Reading // a buffer that each report reuses
	full, confirmed []topology.View   // sent in the current report
	hasMore         bool              // the current report does not contain all changes
}

// heldView is a view that the leader has.
type heldView struct {
	view  topology.View // the last full view
	at    time.Time     // when the newest sent or confirmed reading was made
	until time.Time     // when the full view must be sent again
}

// compose adds everything that the leader does not have to a report.
func (t *viewDelta) compose(h *peer.Report, leader string, seen []monitor.Reading, now time.Time) {
	if leader != t.leader {
		*t = viewDelta{leader: leader}
	}
	if t.ackedSeq == 0 {
		t.views = map[topology.Addr]*heldView{}
	}
	if len(t.views) > len(seen) {
		t.forget(seen)
	}
	h.Since = t.ackedSeq
	proxies, acked := h.Proxies, h.Acknowledged
	if h.Since > 0 {
		h.Proxies = difference(proxies, t.proxies, func(a, b topology.Proxy) bool { return reflect.DeepEqual(a, b) })
		h.Acknowledged = difference(acked, t.acked, func(a, b uint64) bool { return a == b })
	}
	t.proxies, t.acked = proxies, acked
	t.full, t.confirmed, t.hasMore = t.full[:0], t.confirmed[:0], false
	for _, urgent := range []bool{true, false} {
		for i := range seen {
			if r := &seen[i]; urgent == (r.Urgent || r.Reach != topology.Answered) {
				t.add(h, r, now)
			}
		}
	}
}

// add adds one view to a report: in full, as a confirmation, or not at all.
func (t *viewDelta) add(h *peer.Report, r *monitor.Reading, now time.Time) {
	held := t.views[r.Server]
	isHeldCurrent := held != nil && (now.Before(held.until) || !r.StateAt.After(held.view.StateAt))
	if held != nil && !held.at.Before(r.At) { // no new reading
		return
	}
	switch {
	case isHeldCurrent && !r.Urgent && !viewChanged(held.view, r.View):
		t.confirmed = append(t.confirmed, r.View)
		h.Unchanged = append(h.Unchanged, peer.UnchangedView{Server: r.Server, Age: max(0, now.Sub(r.At))})
	case h.ProbeGroup != "" && len(t.full) == maxFullViews:
		t.hasMore = true
	default:
		delete(t.views, r.Server) // until the leader acknowledges the new one
		t.full = append(t.full, r.View)
		h.Views = append(h.Views, peer.Age(r.View, now))
	}
}

// forget removes the views of servers that this sidecar no longer probes.
func (t *viewDelta) forget(seen []monitor.Reading) {
	watched := map[topology.Addr]bool{}
	for i := range seen {
		watched[seen[i].Server] = true
	}
	maps.DeleteFunc(t.views, func(a topology.Addr, _ *heldView) bool { return !watched[a] })
}

// sendFailed must be called if a report was not answered. The leader may have received it or
// not. So the next report sends the states of all proxies and all epochs again. add has already
// removed the full views that were sent.
func (t *viewDelta) sendFailed() {
	t.proxies, t.acked = nil, nil
}

// acknowledged must be called with the leader's answer. It returns true if the next report must
// follow immediately. This is the case if there are more changes, or if the leader lacks the
// earlier report and needs everything again.
func (t *viewDelta) acknowledged(h *peer.Report, ackedSeq uint64, now time.Time) (repeat bool) {
	t.ackedSeq = ackedSeq
	if ackedSeq == 0 {
		return h.Since > 0
	}
	for _, v := range t.full {
		// A random time, so that not all full views are sent in the same report.
		until := now.Add(FullViewInterval - jitter(FullViewInterval/2))
		t.views[v.Server] = &heldView{view: v, at: v.At, until: until}
	}
	for _, v := range t.confirmed {
		t.views[v.Server].at = v.At
	}
	return t.hasMore
}

// difference returns the new and changed entries of a map.
func difference[V any](now, before map[string]V, same func(a, b V) bool) map[string]V {
	changed := map[string]V{}
	for key, v := range now {
		if old, ok := before[key]; !ok || !same(old, v) {
			changed[key] = v
		}
	}
	return changed
}

// viewChanged reports whether two views differ in a value that affects decisions. It ignores values
// that change with each transaction, such as GTID sets and positions, and values that change with
// time.
func viewChanged(a, b topology.View) bool {
	hasSameResult := a.Reach == b.Reach && a.Failures == b.Failures && a.IsUnconnected == b.IsUnconnected &&
		a.IsIntermittent == b.IsIntermittent
	if !hasSameResult || !hasSameError(&a, &b) || (a.State == nil) != (b.State == nil) {
		return true
	}
	if a.State == nil {
		return false
	}
	x, y := a.State, b.State
	return (x.Connections >= x.MaxConnections) != (y.Connections >= y.MaxConnections) || !sameState(x, y)
}

func sameState(x, y *topology.State) bool {
	sameServer := sameIdentity(x, y) && sameSettings(x, y) && sameEvents(x, y) && x.Unread == y.Unread
	return sameServer && x.Group == y.Group && sameLosses(x, y) && sameReplication(x, y)
}

func sameLosses(x, y *topology.State) bool {
	return x.Lost.Empty() == y.Lost.Empty() && x.LostTail.Empty() == y.LostTail.Empty() && x.LogGap.Equal(y.LogGap) &&
		x.HasUnprovedRevert == y.HasUnprovedRevert
}

func sameReplication(x, y *topology.State) bool {
	sameSources := slices.EqualFunc(x.Sources, y.Sources, func(a, b topology.Source) bool { return sameSource(&a, &b) })
	sameCommits := sameSemiSync(x.SemiSync, y.SemiSync) && x.Released.Equal(y.Released)
	return sameSources && sameUpstream(x.Upstream, y.Upstream) && sameReplicas(x, y) && sameCommits
}

func sameUpstream(x, y *topology.Source) bool {
	if x == nil || y == nil {
		return x == y
	}
	return sameSource(x, y)
}

func sameReplicas(x, y *topology.State) bool {
	return slices.Equal(x.Replicas, y.Replicas) && x.UnnamedReplicas == y.UnnamedReplicas
}

func sameSettings(x, y *topology.State) bool {
	return x.ReadOnly == y.ReadOnly &&
		x.SuperReadOnly == y.SuperReadOnly &&
		x.TxReadOnly == y.TxReadOnly &&
		x.OfflineMode == y.OfflineMode &&
		x.BinlogFilters == y.BinlogFilters &&
		x.LogBin == y.LogBin &&
		x.LogClosed == y.LogClosed &&
		x.LogReplicaUpdates == y.LogReplicaUpdates &&
		x.BinlogFormat == y.BinlogFormat &&
		x.MayLoseCommits == y.MayLoseCommits &&
		x.BuffersCommits == y.BuffersCommits &&
		x.KeptCommitsOf == y.KeptCommitsOf &&
		x.LogTruncated == y.LogTruncated &&
		x.GTIDMode == y.GTIDMode &&
		x.GTIDStrict == y.GTIDStrict &&
		x.MaxConnections == y.MaxConnections &&
		x.FullStatementLimit == y.FullStatementLimit &&
		slices.Equal(x.PersistedWritable, y.PersistedWritable)
}

func sameIdentity(x, y *topology.State) bool {
	sameProcess := x.Flavor == y.Flavor && x.Version == y.Version && x.Machine == y.Machine && x.Boot == y.Boot
	sameIDs := x.ServerID == y.ServerID && x.ServerUUID == y.ServerUUID && x.ReportedAs == y.ReportedAs
	return sameProcess && sameIDs
}

func sameEvents(x, y *topology.State) bool {
	return x.Events.Equal(y.Events) && x.EventsError == y.EventsError
}

func sameSemiSync(x, y topology.SemiSync) bool {
	if (x.Waiting > 0) != (y.Waiting > 0) {
		return false
	}
	x.Waiting, y.Waiting = 0, 0
	return x == y
}

func sameSource(x, y *topology.Source) bool {
	if x.Channel != y.Channel || x.Addr != y.Addr || x.SourceID != y.SourceID {
		return false
	}
	sameConnection := x.GTID == y.GTID && x.HeartbeatPeriod == y.HeartbeatPeriod && x.GivesUp == y.GivesUp && x.TLS == y.TLS
	sameApplierOptions := x.Delay == y.Delay && x.Filters == y.Filters && x.WillSkip == y.WillSkip
	if !sameConnection || !sameApplierOptions || !sameThreads(x, y) {
		return false
	}
	sameProgress := x.NeverConnected == y.NeverConnected && x.Forgotten.Equal(y.Forgotten) && similarLags(x.Lag, y.Lag)
	neitherIsSilent := (x.Silence == nil) == (y.Silence == nil) && !isSilent(x) && !isSilent(y)
	return sameProgress && neitherIsSilent
}

func sameThreads(x, y *topology.Source) bool {
	sameReceiver := x.IO == y.IO && x.IOError == y.IOError && x.IOErrno == y.IOErrno && x.HasOldPosition == y.HasOldPosition
	sameApplier := x.SQL == y.SQL && x.SQLError == y.SQLError && x.SQLErrno == y.SQLErrno && x.HasUntil == y.HasUntil
	return sameReceiver && sameApplier
}

// similarLags reports whether two lags differ by one second at most, which is their resolution.
func similarLags(x, y *topology.Duration) bool {
	if x == nil || y == nil {
		return x == y
	}
	return (*x - *y).D().Abs() <= time.Second
}

// isSilent reports whether a source has sent nothing for longer than its heartbeat period, or for a
// second if it has none. Only then does the duration matter.
func isSilent(s *topology.Source) bool {
	period := cmp.Or(s.HeartbeatPeriod.D(), time.Second)
	return s.Silence != nil && s.Silence.D() > period
}

// merged returns a copy of a map with the changes. It does not modify the map, because others may
// read it concurrently.
func merged[V any](before, changed map[string]V) map[string]V {
	if len(changed) == 0 {
		return before
	}
	all := maps.Clone(before)
	if all == nil {
		all = map[string]V{}
	}
	maps.Copy(all, changed)
	return all
}

func hasSameError(a, b *topology.View) bool {
	hasSameSigns := a.AcceptsLogin == b.AcceptsLogin && a.IsShuttingDown == b.IsShuttingDown
	hasSamePast := a.WasRefused == b.WasRefused && a.HasNeverAnswered == b.HasNeverAnswered
	hasSameText := a.Error == b.Error && a.Errno == b.Errno && a.Cause == b.Cause
	return hasSameText && hasSameSigns && hasSamePast
}

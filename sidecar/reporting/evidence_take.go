package reporting

import (
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
)

// Add stores a report. It returns false if a newer one arrived before.
func (e *Evidence) Add(h peer.Report, now time.Time) bool {
	e.mu.Lock()
	r := e.report(h.Node)
	// A report with an earlier start comes from the previous process. But if such reports still
	// arrive after a TTL, the process was restarted on a host whose clock was set back.
	isFromPreviousProcess := h.ID == r.id && h.Started.Before(r.started) && now.Sub(r.heard) < e.lease.TTL.D()
	isOutOfOrder := h.Started.Equal(r.started) && h.Seq <= r.seq
	if isFromPreviousProcess || isOutOfOrder {
		e.mu.Unlock()
		return false
	}
	if r.heard.IsZero() {
		r.withoutLeader = h.WithoutLeader.D()
	}
	r.seq, r.started, r.version, r.heard, r.clock = h.Seq, h.Started, h.Version, now, h.Clock.Round(0)
	probesAll := h.ProbeGroup == "" && !topology.IsAgentName(h.Node)
	// These values can cause findings in every cluster. The texts of the problems change all the time,
	// so only their number counts.
	hasNodeChanged := len(h.Problems) != len(r.trouble) || !slices.Equal(h.Files, r.files) ||
		!reflect.DeepEqual(h.LoginFailures, r.logIns)
	forAll := (probesAll && e.Unsettled.Load() > 0) || h.ProbeGroup != r.shares || hasNodeChanged
	r.files, r.trouble, r.notices, r.shares, r.fenced = h.Files, h.Problems, h.Notices, h.ProbeGroup, false
	r.id, r.passwordDigest, r.undefined, r.index, r.silentAt = h.ID, h.PasswordDigest, h.Undefined, h.Index, 0
	r.isStopping = h.IsStopping
	r.ledgerVersion, r.logIns, r.hasProxy = h.LedgerVersion, h.LoginFailures, h.Proxy
	e.Leases.NoteTimes(h.TTL.D(), h.FenceTime.D())
	var clusters []string
	if h.Since == 0 {
		clusters = e.replace(r, h, now)
	} else {
		clusters = e.update(r, h, now)
	}
	e.mu.Unlock()
	switch {
	case forAll:
		e.Changed.Notify()
	case len(clusters) > 0:
		e.Changed.Notify(clusters...)
	}
	return true
}

// replace stores a report that contains everything. It returns the clusters that changed.
func (e *Evidence) replace(r *report, h peer.Report, now time.Time) []string {
	clusters := e.changedClusters(r, h.Views, now)
	same := func(a, b topology.Proxy) bool { return reflect.DeepEqual(a, b) }
	clusters = slices.AppendSeq(clusters, maps.Keys(difference(h.Proxies, r.Proxies, same)))
	for cluster := range r.Proxies {
		if _, has := h.Proxies[cluster]; !has {
			clusters = append(clusters, cluster)
		}
	}
	r.storeViews(h.Views, now)
	r.recordWriteChanges(h.Proxies, now)
	r.Proxies, r.Acked, r.completeSeq = h.Proxies, h.Acknowledged, h.Seq
	e.removeOldViews(r, now)
	return clusters
}

// changedClusters returns the clusters in which a full view differs from the previous one.
func (e *Evidence) changedClusters(r *report, views []peer.AgedView, now time.Time) (clusters []string) {
	for _, aged := range views {
		old, had := r.Views[aged.Server]
		if v := aged.OnClock(now); had && (v.RepeatsRefusal(old) || !viewChanged(old, v)) {
			continue
		}
		if cluster := e.ClusterOf(aged.Server); cluster != "" {
			clusters = append(clusters, cluster)
		}
	}
	return clusters
}

// update stores a report that contains the changes since an earlier one. It returns the clusters
// that changed. If the leader lacks that earlier report, it uses the full views, but not the
// confirmations, because it does not know what they confirm.
func (e *Evidence) update(r *report, h peer.Report, now time.Time) []string {
	clusters := e.changedClusters(r, h.Views, now)
	r.storeViews(h.Views, now)
	if r.completeSeq < h.Since {
		r.completeSeq = 0
		return clusters
	}
	r.completeSeq = h.Seq
	for _, again := range h.Unchanged {
		v, ok := r.Views[again.Server]
		if !ok {
			r.completeSeq = 0
			continue
		}
		if at := now.Add(-again.Age); at.After(v.At) {
			v.At = at
			r.Views[v.Server] = r.withNewerReading(v) // again.Server would keep the whole message in memory
		}
	}
	r.recordWriteChanges(h.Proxies, now)
	r.Proxies, r.Acked = merged(r.Proxies, h.Proxies), merged(r.Acked, h.Acknowledged)
	if now.Sub(r.cleanedAt) > maxViewAge {
		e.removeOldViews(r, now)
	}
	return slices.AppendSeq(clusters, maps.Keys(h.Proxies))
}

// removeOldViews removes views that a sidecar no longer renews if another sidecar has a newer one.
func (e *Evidence) removeOldViews(r *report, now time.Time) {
	r.cleanedAt = now
	maps.DeleteFunc(r.answers, func(_ topology.Addr, v topology.View) bool { return now.Sub(v.At) > maxViewAge })
	for a, v := range r.Views {
		if now.Sub(v.At) < maxViewAge {
			continue
		}
		for _, o := range e.Nodes {
			if other, ok := o.Views[a]; ok && now.Sub(other.At) < maxViewAge && !other.StateAt.Before(v.StateAt) {
				delete(r.Views, a)
				break
			}
		}
	}
}

// completeSeq returns the report of a node up to which the leader has everything, 0 if something
// is missing.
func (e *Evidence) completeSeq(node string) uint64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	if r := e.find(node); r != nil {
		return r.completeSeq
	}
	return 0
}

// storeViews stores the full views of a report. Each replaces the previous one, because
// reports are processed in their order, even if one of them took longer to arrive.
func (r *report) storeViews(views []peer.AgedView, now time.Time) {
	for _, aged := range views {
		v := aged.OnClock(now)
		r.Views[v.Server] = v
		if answer, ok := r.answers[v.Server]; ok && !answer.At.After(v.At) {
			delete(r.answers, v.Server)
		}
	}
}

// withNewerReading returns a confirmed view. If the node answered a request after the last full
// view, the view gets the newer reading from that answer. It ignores an answer that differs from
// the confirmed view.
func (r *report) withNewerReading(v topology.View) topology.View {
	answer, ok := r.answers[v.Server]
	if !ok || answer.At.After(v.At) {
		return v
	}
	delete(r.answers, v.Server)
	if answer.StateAt.After(v.StateAt) && !viewChanged(v, answer) {
		v.State, v.StateAt = answer.State, answer.StateAt
	}
	return v
}

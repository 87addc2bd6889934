package reporting

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/lease"
	"github.com/remora-ha/remora/sidecar/monitor"
)

// maxViewAge is the age after which a view is removed if another sidecar has a newer one.
const maxViewAge = 30 * time.Second

// Evidence contains what all sidecars reported to the leader in its term. It is safe for concurrent
// use.
type Evidence struct {
	lease   config.Lease
	Changed async.Signals
	// ClusterOf returns the cluster of a server, "" if it is unknown.
	ClusterOf func(topology.Addr) string

	// Unsettled counts the clusters that need a cycle after each report. The others get one only if a
	// report has changed a value on which decisions depend.
	Unsettled atomic.Int32

	termBegan time.Time

	Leases *lease.Grantor

	mu          sync.Mutex
	Nodes       map[string]*report // of voters
	agents      map[string]*report
	sortedFor   *ledger.State
	sorted      []ledger.Node
	livenessKey string // see LivenessKey
	livenessAt  time.Time
}

// report contains the last reports of one sidecar.
type report struct {
	seq uint64
	// completeSeq: the leader has everything up to this report. 0: something is missing.
	completeSeq        uint64
	started            time.Time
	version            string
	heard              time.Time
	clock              time.Time                       // the sidecar's system time in the last report; zero: unknown
	Views              map[topology.Addr]topology.View // from reports
	answers            map[topology.Addr]topology.View // from answers to requests, if they are newer
	Proxies            map[string]topology.Proxy
	writeChanges       map[string]writeChange // of its ProxySQL, by cluster
	files              []topology.File
	trouble            []string
	logIns             *topology.LoginFailures
	notices            []string
	ledgerVersion      int               // the newest that it can read
	shares             string            // the group of sidecars with which it shares the servers; "": it probes all
	Acked              map[string]uint64 // the newest acknowledged epoch of each cluster
	withoutLeader      time.Duration     // according to its first report of this term
	cleanedAt          time.Time         // when removeOldViews last ran
	fenced             bool              // an operator confirmed this after the last report
	isStopping         bool
	hasProxy           bool
	id, passwordDigest string
	undefined          int
	index              uint64 // of its ledger
	// Only agents have these. silentAt is the boot time from which the agent is silent, if a request
	// for routes broke after the last report.
	prepared map[string]string
	silentAt time.Duration
	// pendingRequests are the servers that the leader requested and the sidecar has not reported
	// yet, with the time of the request.
	pendingRequests map[topology.Addr]time.Time
}

// writeChange contains when a proxy last stopped and last started to send writes to a primary.
type writeChange struct {
	stopped, started time.Time
	writer           topology.Addr // since started
	fenced           time.Time     // see [topology.Proxy.FencedAt]
}

// fencedSince returns [topology.Proxy.FencedAt] after a report. A proxy may have been open between
// two epochs without a report of that.
func (t writeChange) fencedSince(old, p topology.Proxy, now time.Time) time.Time {
	isFenced := p.Mode == topology.Fenced || (p.Mode == topology.Paused && p.IsWriterIdle) || p.RoutesNothing()
	isUnchanged := !t.fenced.IsZero() && max(p.Epoch, p.LastReadEpoch) == max(old.Epoch, old.LastReadEpoch)
	switch {
	case isUnchanged && (isFenced || p.Mode == ""):
		return t.fenced
	case isFenced:
		return now
	}
	return time.Time{}
}

// recordWriteChanges records which proxies stop or start to send writes. It must run before
// r.Proxies is updated.
func (r *report) recordWriteChanges(proxies map[string]topology.Proxy, now time.Time) {
	for cluster, p := range proxies {
		old, known := r.Proxies[cluster]
		t := r.writeChanges[cluster]
		t.fenced = t.fencedSince(old, p, now)
		switch {
		case !known || (old.Mode == p.Mode && old.Writer == p.Writer):
		case p.Mode == topology.Open && old.Mode == "" && t.writer == p.Writer && t.started.After(t.stopped):
			// only its admin interface was slow
		case p.Mode == topology.Open:
			t.started, t.writer = now, p.Writer
		case old.Mode == topology.Open && p.Mode != "":
			t.stopped = now
		}
		if t == r.writeChanges[cluster] {
			continue
		}
		if r.writeChanges == nil {
			r.writeChanges = map[string]writeChange{}
		}
		r.writeChanges[cluster] = t
	}
}

// NewEvidence returns an Evidence for a term that began at the given boot time.
func NewEvidence(l config.Lease, began time.Duration) *Evidence {
	return &Evidence{
		lease: l, Leases: lease.NewGrantor(l, began), termBegan: time.Now(),
		ClusterOf: func(topology.Addr) string { return "" }, Nodes: map[string]*report{}, agents: map[string]*report{},
	}
}

// Views stores views from an answer to a request of the leader.
func (e *Evidence) Views(cluster string, reply peer.ProbeReply, now time.Time) {
	e.mu.Lock()
	r := e.report(reply.Node)
	for _, aged := range reply.Views {
		v := aged.OnClock(now)
		if old, had := r.answers[v.Server]; !had || !old.At.After(v.At) {
			r.answers[v.Server] = v
		}
	}
	e.mu.Unlock()
	e.Changed.Notify(cluster)
}

// NoteRequest records that the leader requests servers from a node.
func (e *Evidence) NoteRequest(node string, addrs []topology.Addr, now time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	r := e.report(node)
	for _, a := range addrs {
		r.pendingRequests[a] = now
	}
}

// AwaitsReply reports whether the leader requested a server from a node after the time `then` and
// got no answer yet.
func (e *Evidence) AwaitsReply(node string, a topology.Addr, then time.Time) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	r := e.Nodes[node]
	if r == nil {
		return false
	}
	asked, ok := r.pendingRequests[a]
	return ok && asked.After(then)
}

// Answered records that the node answered the request that was sent at the time `then`.
func (e *Evidence) Answered(node string, addrs []topology.Addr, then time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	r := e.report(node)
	for _, a := range addrs {
		if r.pendingRequests[a].Equal(then) {
			delete(r.pendingRequests, a)
		}
	}
}

// unanswered returns the servers that the leader requested recently without an answer. The reply
// to the report repeats these requests once.
func (e *Evidence) unanswered(node string, now time.Time) (list []topology.Addr) {
	e.mu.Lock()
	defer e.mu.Unlock()
	r := e.report(node)
	for a, at := range r.pendingRequests {
		if now.Sub(at) < monitor.TemporaryProbeTime/2 {
			list = append(list, a)
		}
	}
	clear(r.pendingRequests)
	return topology.SortAddrs(list)
}

// report returns the report of a node. The caller holds e.mu.
func (e *Evidence) report(node string) *report {
	r := e.find(node)
	if r == nil {
		r = &report{Views: map[topology.Addr]topology.View{}, answers: map[topology.Addr]topology.View{},
			pendingRequests: map[topology.Addr]time.Time{}}
		e.reportsOf(node)[node] = r
	}
	return r
}

// All returns all views of the servers that nodes other than `self` reported.
func (e *Evidence) All(self string, addrs []topology.Addr) []topology.View {
	e.mu.Lock()
	defer e.mu.Unlock()
	views := make([]topology.View, 0, 2*len(addrs))
	for name, r := range e.Nodes {
		if name == self {
			continue
		}
		for _, a := range addrs {
			if v, ok := r.Views[a]; ok {
				views = append(views, v)
			}
			if v, ok := r.answers[a]; ok {
				views = append(views, v)
			}
		}
	}
	return views
}

// Proxies returns the state of the proxies that may route the writes of a cluster, sorted by node.
func (e *Evidence) Proxies(cluster string, state *ledger.State, now time.Duration) []topology.Proxy {
	nodes := e.sortedNodes(state)
	list, isObserved := make([]topology.Proxy, 0, len(nodes)), state.Observes(cluster)
	for i := range nodes {
		n := &nodes[i]
		if !state.MayRoute(n, cluster) {
			continue
		}
		left := e.Leases.TimeUntilFenced(n.Name, now)
		e.mu.Lock()
		p, fenced, isStuck := topology.Proxy{}, false, n.CannotFence // as an earlier leader has recorded it
		if r := e.find(n.Name); r != nil {
			p, fenced = r.Proxies[cluster], r.fenced
			if !r.heard.IsZero() {
				isStuck = p.CannotBeFenced()
			}
			p.StoredEpoch, p.SidecarProblem = r.Acked[cluster], ""
			if len(r.trouble) > 0 && time.Since(r.heard) < e.lease.TTL.D() {
				p.SidecarProblem = r.trouble[0]
			}
			p.IsStarting, p.IsLeaving = r.isStarting(&p), r.isStopping
			t := r.writeChanges[cluster]
			p.Seen, p.WritesHeldAt, p.WritesOpenedAt, p.FencedAt = r.heard, t.stopped, t.started, t.fenced
		}
		e.mu.Unlock()
		// After the end of the lease, the sidecar fences its proxy. It does not if it cannot reach it,
		// or if it does not know yet that Remora manages the cluster.
		p.OutlastsLease = !fenced && (isStuck || (!isObserved && slices.Contains(n.Holds, cluster)))
		p.Node, p.LeaseExpired = n.Name, left <= 0 && !p.OutlastsLease
		p.Silent, p.CanConfirm, p.Agent = e.IsSilent(n.Name, now), !fenced, n.Role == ledger.Agent
		p.Absent, p.IsLeaving = n.Role == ledger.Absent, p.IsLeaving || n.Phase == ledger.Draining
		p.RemoveAfter = 0
		if p.Silent || p.LeaseExpired {
			p.RemoveAfter = e.RemoveAfter(n)
		}
		list = append(list, p)
	}
	return list
}

// isStarting reports whether a sidecar has just started, and still waits for its proxy or its first
// route. `remora proxy supervise` starts both programs at once.
func (r *report) isStarting(p *topology.Proxy) bool {
	const startTime = 30 * time.Second
	isYoung := r.heard.Sub(r.started).Abs() < startTime
	hasNoRoute := p.Epoch == 0 && p.LastReadEpoch == 0
	return isYoung && hasNoRoute && (p.NeverReached || p.Error == "")
}

// cannotFence reports whether a node has last reported a proxy that it cannot fence.
func (e *Evidence) cannotFence(node string) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, p := range e.report(node).Proxies {
		if p.CannotBeFenced() {
			return true
		}
	}
	return false
}

// IsApplying reports whether a proxy without a known problem has not reported an epoch yet.
func (e *Evidence) IsApplying(cluster string, epoch uint64, state *ledger.State, now time.Duration) bool {
	nodes := e.sortedNodes(state)
	for i := range nodes {
		var p topology.Proxy
		e.mu.Lock()
		if r := e.find(nodes[i].Name); r != nil {
			p = r.Proxies[cluster]
		}
		e.mu.Unlock()
		isBehind := p.Epoch > 0 && p.Epoch < epoch
		if isBehind && p.Error == "" && state.MayRoute(&nodes[i], cluster) && !e.IsSilent(nodes[i].Name, now) {
			return true
		}
	}
	return false
}

// sortedNodes returns all nodes. It sorts them only once for each state, because there may be
// hundreds.
func (e *Evidence) sortedNodes(state *ledger.State) []ledger.Node {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.sortedFor != state {
		e.sortedFor, e.sorted = state, state.NodesWith()
	}
	return e.sorted
}

// NewestEpoch returns the newest epoch of a cluster that any voter or its proxy has. Agents do not
// count, because their token must not decide whether Remora manages a cluster.
func (e *Evidence) NewestEpoch(cluster string) (epoch uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, r := range e.Nodes {
		epoch = max(epoch, r.Acked[cluster], r.Proxies[cluster].NewestEpoch)
	}
	return epoch
}

// IsRegistering reports whether a voter has just reported a proxy that the ledger does not have
// yet.
func (e *Evidence) IsRegistering(state *ledger.State, now time.Time) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	for name, r := range e.Nodes {
		if r.hasProxy && !state.Nodes[name].Proxy && now.Sub(r.heard) < e.lease.TTL.D() {
			return true
		}
	}
	return false
}

// SetFenced records that an operator confirmed that a silent node's proxy routes nothing. This is
// valid until the node's next report. It returns false if the node's lease may still be valid.
func (e *Evidence) SetFenced(node string, now time.Duration) (ok bool) {
	left := e.Leases.TimeUntilFenced(node, now)
	e.mu.Lock()
	defer e.mu.Unlock()
	r := e.report(node)
	r.fenced = left <= 0
	return r.fenced
}

// Files returns the rendered files of all sidecars that report, sorted by node.
func (e *Evidence) Files(now time.Time) []topology.File {
	e.mu.Lock()
	defer e.mu.Unlock()
	var list []topology.File
	for _, name := range slices.Sorted(maps.Keys(e.Nodes)) {
		if r := e.Nodes[name]; now.Sub(r.heard) < e.lease.TTL.D() {
			list = append(list, r.files...)
		}
	}
	return list
}

// probeGroupMembers returns the nodes that share the servers in the given group. It omits nodes
// without a report for `maxSilence`. At the start of a term, it includes the nodes that have not
// reported yet.
func (e *Evidence) probeGroupMembers(group string, nodes []string, now time.Time, maxSilence time.Duration) []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	var list []string
	for _, name := range nodes {
		r := e.Nodes[name]
		switch {
		case r == nil || r.heard.IsZero():
			if now.Sub(e.termBegan) < maxSilence {
				list = append(list, name)
			}
		case r.shares == group && now.Sub(r.heard) < maxSilence:
			list = append(list, name)
		}
	}
	return list
}

// SharingNodes returns the nodes that probe only a share of the servers, and whose last report
// is not older than detection.max_age.
func (e *Evidence) SharingNodes(now time.Time, fresh time.Duration) []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	var list []string
	for name, r := range e.Nodes {
		if r.shares != "" && now.Sub(r.heard) <= fresh {
			list = append(list, name)
		}
	}
	return list
}

// AnyShares reports whether any node probes only a share of the servers, according to its last
// report.
func (e *Evidence) AnyShares() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, r := range e.Nodes {
		if r.shares != "" {
			return true
		}
	}
	return false
}

// NodeState is what a sidecar last reported about itself.
type NodeState struct {
	LastReport time.Time
	Started    time.Time // of its process
	// ID, PasswordDigest, Undefined and Index are those of its [peer.Report].
	ID, PasswordDigest string
	Undefined          int
	Index              uint64
	Version            string
	Format             int // the newest format version that it supports
	// WithoutLeader is for how long it had no lease before this term, at least.
	WithoutLeader time.Duration
	Trouble       []string
	Notices       []string                // requests to an operator
	LoginFailures *topology.LoginFailures // refused logins; nil: unknown
	Shares        bool                    // it probes only a share of the servers
	Proxies       map[string]topology.Proxy
}

// Node returns the last report of a sidecar. ok is false if there was none in this term.
func (e *Evidence) Node(name string) (n NodeState, ok bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	r := e.find(name)
	if r == nil || r.heard.IsZero() {
		return n, false
	}
	return NodeState{
		LastReport: r.heard, Started: r.started, Version: r.version, Trouble: r.trouble, Notices: r.notices,
		LoginFailures: r.logIns,
		Shares:        r.shares != "",
		Proxies:       r.Proxies, Format: r.ledgerVersion, WithoutLeader: r.withoutLeader,
		ID: r.id, PasswordDigest: r.passwordDigest, Undefined: r.undefined, Index: r.index,
	}, true
}

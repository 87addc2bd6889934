package reporting

import (
	"reflect"
	"sync"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/ledger"
)

// routeFeed knows at which index the data for agents last changed. So an agent gets only what it
// lacks, and entries that do not concern it cause no message.
type routeFeed struct {
	preparing async.Signal

	mu   sync.Mutex
	last feedView
}

// feedView is one state of the feed. It never changes.
type feedView struct {
	state *ledger.State
	// specsAt is the index at which the configuration changed or the feed began, and votersAt the same
	// for the nodes. changedAt contains that index for the clusters that have changed since.
	specsAt, votersAt uint64
	changedAt         map[string]uint64
	urgentAt          map[string]uint64 // like changedAt, without changes that the next report can fetch
	writerAt          uint64            // when the writer of any cluster or its mode last changed
	newest            uint64            // the highest value in changedAt
	unrouted          []string          // the clusters whose open recovery has not committed its route yet
	prepare           map[string]string // see [peer.Routes.Prepare]
	holds             map[string]peer.Hold
}

func (f *routeFeed) view(current func() *ledger.State) feedView {
	f.mu.Lock()
	defer f.mu.Unlock()
	v, state := &f.last, current()
	switch {
	case v.state == state: // nothing has changed
	case v.state == nil || v.state.Specs != state.Specs:
		v.specsAt, v.votersAt, v.changedAt, v.urgentAt = state.Index, state.Index, nil, nil
	default:
		clusters, all := state.Changed(v.state)
		changes, urgent := map[string]uint64{}, map[string]uint64{}
		for _, name := range clusters {
			now, before := forAgents(state.Clusters[name]), forAgents(v.state.Clusters[name])
			if !reflect.DeepEqual(now, before) {
				changes[name], v.newest = state.Index, state.Index
			}
			if !reflect.DeepEqual(now.Desired(), before.Desired()) || !reflect.DeepEqual(now.Overrides, before.Overrides) {
				urgent[name] = state.Index
			}
			if a, b := now.Desired(), before.Desired(); a.Mode != b.Mode || a.Writer != b.Writer {
				v.writerAt = state.Index
			}
		}
		v.urgentAt = merged(v.urgentAt, urgent)
		v.changedAt = merged(v.changedAt, changes)
		if all && !reflect.DeepEqual(state.NodesWith(ledger.Voter),
			v.state.NodesWith(ledger.Voter)) {
			v.votersAt = state.Index
		}
	}
	if v.state != state {
		v.unrouted = nil
		for name, c := range state.Clusters {
			if c.Intent != nil && !c.Routed() {
				v.unrouted = append(v.unrouted, name)
			}
		}
	}
	v.state = state
	return *v
}

// prepare starts the preparation of a switchover, or ends it if the ID is empty.
func (f *routeFeed) prepare(cluster, id string) {
	f.mu.Lock()
	f.last.prepare = merged(f.last.prepare, map[string]string{cluster: id})
	if id == "" {
		delete(f.last.prepare, cluster)
	}
	f.mu.Unlock()
	if id != "" {
		f.preparing.Notify()
	}
}

// hold offers a hold to the agents, or withdraws the offer if it is empty.
func (f *routeFeed) hold(cluster string, h peer.Hold) {
	f.mu.Lock()
	f.last.holds = merged(f.last.holds, map[string]peer.Hold{cluster: h})
	if h.ID == "" {
		delete(f.last.holds, cluster)
	}
	f.mu.Unlock()
	if h.ID != "" {
		f.preparing.Notify()
	}
}

// routes returns what an agent lacks. isNew says that it must get this at once.
func (v feedView) routes(name string, has peer.Position) (r peer.Routes, isNew bool) {
	n := v.state.Nodes[name]
	r = peer.Routes{Fleet: v.state.Fleet, Index: v.state.Index, Phase: n.Phase, PhaseIndex: n.PhaseIndex, Holds: n.Holds}
	add := func(cluster string) {
		if c, ok := v.state.Clusters[cluster]; ok && n.Serves(cluster) {
			if r.Clusters == nil {
				r.Clusters = map[string]ledger.Cluster{}
			}
			r.Clusters[cluster], isNew = forAgents(c), isNew || v.urgentAt[cluster] > has.Index
		}
	}
	switch {
	case has.Fleet != r.Fleet || has.Index < v.specsAt:
		r.Specs = &ledger.Specs{Version: v.state.Specs.Version, Clusters: map[string]policy.Cluster{},
			Trusted: v.state.Specs.Trusted}
		r.Retired = v.state.Retired
		for cluster, spec := range v.state.Specs.Clusters {
			if add(cluster); n.Serves(cluster) {
				r.Specs.Clusters[cluster] = spec
			}
		}
	case has.Index < v.newest:
		for cluster, at := range v.changedAt {
			if at > has.Index {
				add(cluster)
			}
		}
	}
	for cluster, id := range v.prepare {
		if n.Serves(cluster) && has.Prepared[cluster] != id {
			r.Prepare = merged(r.Prepare, map[string]string{cluster: id})
		}
	}
	for cluster, h := range v.holds {
		if n.Serves(cluster) && has.Held[cluster] != h.ID {
			r.HoldWrites = merged(r.HoldWrites, map[string]peer.Hold{cluster: h})
		}
	}
	hasRequests := len(r.Prepare)+len(r.HoldWrites) > 0
	return r, isNew || r.Specs != nil || hasRequests || n.PhaseIndex > has.Index
}

// forAgents removes from a cluster what its desired route does not depend on.
func forAgents(c ledger.Cluster) ledger.Cluster {
	reduced := ledger.Cluster{Name: c.Name, Servers: c.Servers, Route: c.Route, Observed: c.Observed,
		AwaitsChecks: c.AwaitsChecks, Overrides: c.Overrides}
	if in := c.Intent; in != nil {
		reduced.Intent = &model.Intent{
			ID: in.ID, Cluster: in.Cluster, Kind: in.Kind, From: in.From, Epoch: in.Epoch, At: in.At,
			Course: model.Course{Regroup: in.Regroup},
		}
	}
	return reduced
}

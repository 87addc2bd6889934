package agent

import (
	"maps"
	"reflect"
	"sync"

	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/raft/ledger"
)

// mirror is the part of the ledger that an agent has. It is safe for concurrent use.
type mirror struct {
	node string

	mu      sync.Mutex
	state   *ledger.State
	changed chan struct{}
}

func newMirror(node string) *mirror {
	return &mirror{node: node, state: ledger.NewState(), changed: make(chan struct{})}
}

// State returns the current copy.
func (m *mirror) State() *ledger.State {
	state, _ := m.Watch()
	return state
}

// Watch also returns a channel that is closed at the next change.
func (m *mirror) Watch() (*ledger.State, <-chan struct{}) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.state, m.changed
}

// update applies a message unless it is outdated.
func (m *mirror) update(r peer.Routes) {
	m.mu.Lock()
	defer m.mu.Unlock()
	self := ledger.Node{Name: m.node, Role: ledger.Agent, Proxy: true, Phase: r.Phase, PhaseIndex: r.PhaseIndex,
		Holds: r.Holds}
	isSameFleet, next := r.Fleet == m.state.Fleet, *m.state
	if (isSameFleet && r.Index <= next.Index) || (!isSameFleet && r.Specs == nil) {
		return
	}
	next.Fleet, next.Index = r.Fleet, r.Index
	if r.Specs == nil && len(r.Clusters) == 0 && reflect.DeepEqual(self, next.Nodes[m.node]) {
		m.state = &next // nothing that anybody waits for
		return
	}
	next.Nodes, next.Clusters = map[string]ledger.Node{m.node: self}, maps.Clone(next.Clusters)
	if r.Specs != nil {
		next.Specs, next.Clusters = r.Specs, map[string]ledger.Cluster{}
	}
	maps.Copy(next.Clusters, r.Clusters)
	close(m.changed)
	m.state, m.changed = &next, make(chan struct{})
}

// Package overview keeps the overview of all clusters while this node is the leader. The
// controllers store a row for their cluster after each cycle. Streams get only the changed rows.
//
// Each change is encoded once for all streams that have the same version. A slow stream skips
// versions, and gets all changes since its own one together. So streams need no queues, and cannot
// delay the controllers. Without streams no goroutine runs.
package overview

import (
	"context"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/server"
)

const (
	// collectTime is how long changes are collected before they are sent together.
	collectTime = 50 * time.Millisecond
	// nodesInterval is the interval between two checks whether a node has become silent.
	nodesInterval = 500 * time.Millisecond
	// firstCycles is how long the first answers of a term wait until every cluster was examined.
	firstCycles = time.Second
)

// Overview contains the rows of all clusters. It is safe for concurrent use.
type Overview struct {
	// head returns the overview without clusters. Its nodes have no state of their proxies.
	head  func() api.Fleet
	ended <-chan struct{} // the end of the term
	began time.Time

	dirty    chan struct{} // has a value after a change that no stream has yet
	complete chan struct{} // closed when every cluster has a row

	mu        sync.Mutex
	clusters  map[string]*entry
	missing   int // clusters that have not been examined yet
	streams   int
	stop      chan struct{} // ends the goroutine for the streams
	version   uint64        // of the last published change
	changed   chan struct{} // closed with the next version
	nodes     []api.NodeStatus
	agents    *api.AgentSummary
	removedAt uint64 // the version in which a cluster was last removed
	nodesAt   uint64 // the version in which nodes changed

	encoded encoded
}

// encoded contains the messages for streams that have different versions.
type encoded struct {
	mu       sync.Mutex
	version  uint64            // the messages end with this version
	messages map[uint64][]byte // by the version after which they begin
}

// entry is what is known about one cluster. It is replaced and never changed.
type entry struct {
	Cluster
	version uint64
	at      time.Time
}

// New returns an Overview for a term, which ends when `ended` is closed.
func New(clusters []string, head func() api.Fleet, ended <-chan struct{}) *Overview {
	o := &Overview{head: head, ended: ended, began: time.Now(), dirty: make(chan struct{}, 1), version: 1,
		complete: make(chan struct{}), changed: make(chan struct{}), clusters: map[string]*entry{}, missing: len(clusters)}
	for _, name := range clusters {
		o.clusters[name] = &entry{Cluster: unexamined(name)}
	}
	return o
}

// Set stores the result of an examination.
func (o *Overview) Set(x Cluster) {
	o.mu.Lock()
	defer o.mu.Unlock()
	old := o.clusters[x.Row.Name]
	if old != nil && old.version > 0 && old.isSame(&x, time.Now()) {
		return
	}
	o.noteExamined(old)
	o.clusters[x.Row.Name] = &entry{x, o.version + 1, time.Now()}
	select {
	case o.dirty <- struct{}{}:
	default:
	}
}

// noteExamined counts an entry that is about to be replaced or removed. The caller holds o.mu.
func (o *Overview) noteExamined(old *entry) {
	if old != nil && old.version == 0 {
		o.missing--
		if o.missing == 0 {
			close(o.complete)
		}
	}
}

// Remove removes a cluster. Each stream then gets the whole overview again.
func (o *Overview) Remove(cluster string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.noteExamined(o.clusters[cluster])
	delete(o.clusters, cluster)
	o.removedAt = o.version + 1
	select {
	case o.dirty <- struct{}{}:
	default:
	}
}

// Fleet returns the current overview.
func (o *Overview) Fleet(ctx context.Context) api.Fleet {
	o.awaitFirst(ctx)
	return o.fleet(o.nodesNow())
}

func (o *Overview) fleet(nodes []api.NodeStatus) api.Fleet {
	f := o.head()
	f.Nodes = nodes
	rows, answer := o.since(0)
	f.Clusters, f.Availability = rows, answer
	slices.SortFunc(f.Clusters, api.CompareRows)
	return f
}

// since returns the rows that have changed after a version, and the answer for the fleet.
func (o *Overview) since(version uint64) (rows []api.ClusterRow, answer model.Availability) {
	o.mu.Lock()
	answers, changed := make([]*model.Availability, 0, len(o.clusters)), []*entry{}
	for _, e := range o.clusters {
		answers = append(answers, &e.Answer)
		if e.version > version || version == 0 {
			changed = append(changed, e)
		}
	}
	o.mu.Unlock()
	// The answer has only the first warnings and losses. They must not change with each event.
	slices.SortFunc(answers, func(a, b *model.Availability) int { return strings.Compare(a.Cluster, b.Cluster) })
	rows = make([]api.ClusterRow, len(changed))
	for i, e := range changed {
		rows[i] = e.Row
	}
	return rows, model.FleetAvailability(answers)
}

// awaitFirst waits until every cluster was examined, but not for long.
func (o *Overview) awaitFirst(ctx context.Context) {
	select {
	case <-o.complete:
	case <-time.After(firstCycles - time.Since(o.began)):
	case <-o.ended:
	case <-ctx.Done():
	}
}

var bestFirst = []api.ProxyState{api.ProxyCurrent, api.ProxyApplying, api.ProxyBehind, api.ProxyNone, api.ProxyUnknown}

// nodesNow returns the nodes with the states of their proxies.
func (o *Overview) nodesNow() []api.NodeStatus {
	nodes := o.head().Nodes
	o.mu.Lock()
	defer o.mu.Unlock()
	for i := range nodes {
		n := &nodes[i]
		switch {
		case n.Witness:
			n.ProxyState = api.ProxyNone
		case n.Role == "silent" || n.Role == "unknown":
			n.ProxyState, n.ProxyFault = api.ProxyUnknown, topology.SidecarSilent
		default:
			n.ProxyState = api.ProxyCurrent
		}
	}
	for _, e := range o.clusters {
		for node, p := range e.Faulty {
			i := slices.IndexFunc(nodes, func(n api.NodeStatus) bool { return n.Name == node })
			if i < 0 {
				continue
			}
			if slices.Index(bestFirst, p.State) > slices.Index(bestFirst, nodes[i].ProxyState) {
				nodes[i].ProxyState = p.State
			}
			nodes[i].ProxyFault = max(nodes[i].ProxyFault, p.Fault) // the order of clusters is random
		}
	}
	return nodes
}

// Follow returns a feed for one stream.
func (o *Overview) Follow() server.Feed {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.streams++
	if o.streams == 1 {
		o.nextVersion()
		o.stop = make(chan struct{})
		go o.publish(o.stop)
	}
	return &feed{Overview: o}
}

// publish makes changes visible to the streams.
func (o *Overview) publish(stop <-chan struct{}) {
	ticker := time.NewTicker(nodesInterval)
	defer ticker.Stop()
	first := o.nodesNow()
	o.mu.Lock()
	o.nodes = first
	o.mu.Unlock()
	for {
		rows := false
		select {
		case <-stop:
			return
		case <-o.ended:
			return
		case <-o.dirty:
			rows = true
			<-time.After(collectTime)
		case <-ticker.C:
		}
		nodes, agents := o.nodesNow(), o.head().Agents
		o.mu.Lock()
		other := !reflect.DeepEqual(nodes, o.nodes) || !reflect.DeepEqual(agents, o.agents)
		if rows || other {
			o.nextVersion()
		}
		if other {
			o.nodes, o.agents, o.nodesAt = nodes, agents, o.version
		}
		o.mu.Unlock()
	}
}

// nextVersion publishes all changes until now. The caller holds o.mu.
func (o *Overview) nextVersion() {
	o.version++
	close(o.changed)
	o.changed = make(chan struct{})
	select {
	case <-o.dirty:
	default:
	}
}

// feed is the stream of one client.
type feed struct {
	*Overview
	closing sync.Once
}

// Next implements [api.Feed].
func (f *feed) Next(ctx context.Context, after uint64) (server.Message, error) {
	if after == 0 {
		f.awaitFirst(ctx)
	}
	for {
		f.mu.Lock()
		version, changed := f.version, f.changed
		f.mu.Unlock()
		select {
		case <-f.ended:
			return server.Message{}, api.ErrNotLeader
		default:
		}
		if version > after {
			return f.message(after)
		}
		select {
		case <-changed:
		case <-f.ended:
		case <-ctx.Done():
			return server.Message{}, ctx.Err()
		}
	}
}

// Close implements [api.Feed].
func (f *feed) Close() {
	f.closing.Do(func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.streams--
		if f.streams == 0 {
			close(f.stop)
		}
	})
}

// message returns the event with all changes after a version.
func (o *Overview) message(after uint64) (m server.Message, err error) {
	o.encoded.mu.Lock()
	defer o.encoded.mu.Unlock()
	o.mu.Lock()
	version, nodes, agents, nodesAt := o.version, o.nodes, o.agents, o.nodesAt
	if after < o.removedAt {
		after = 0
	}
	o.mu.Unlock()
	if version != o.encoded.version {
		o.encoded.messages, o.encoded.version = map[uint64][]byte{}, version
	}
	m = server.Message{Event: "change", Data: o.encoded.messages[after], Version: version}
	if after == 0 {
		m.Event = "fleet"
	}
	if m.Data != nil {
		return m, nil
	}
	if after == 0 {
		m.Data, err = json.Marshal(o.fleet(o.nodesNow()))
	} else {
		c := api.FleetChange{TakenAt: time.Now()}
		c.Clusters, c.Availability = o.since(after)
		if nodesAt > after {
			c.Nodes, c.Agents = nodes, agents
		}
		m.Data, err = json.Marshal(c)
	}
	o.encoded.messages[after] = m.Data
	return m, err
}

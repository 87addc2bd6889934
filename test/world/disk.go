package world

import (
	"cmp"
	"encoding/json"
	"maps"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/sidecar/config"
)

// disk contains what a sidecar's raft stores beyond the end of its process. A killed process
// continues to write to a disk that nobody reads any more: see fork. A disk that hangs does not
// answer until it is released.
type disk struct {
	*raft.InmemStore
	stores consensus.Stores
	id     string // of the node in Raft
	faults *diskFaults

	mu    sync.Mutex
	held  chan struct{}     // not nil: the disk hangs until it is closed
	files map[string][]byte // the sidecar's own
}

// diskFaults counts the faults of a disk that outlast a restart of its sidecar.
type diskFaults struct{ inodes, locks atomic.Int32 }

func raise(faults *atomic.Int32) (end func()) {
	faults.Add(1)
	return func() { faults.Add(-1) }
}

func (d *disk) canReplaceFiles() bool {
	return d.faults.inodes.Load() == 0 && d.faults.locks.Load() == 0
}

func newDisk() *disk {
	d := &disk{InmemStore: raft.NewInmemStore(), stores: *consensus.MemoryStores(), files: map[string][]byte{}}
	d.stores.Logs, d.stores.Stable, d.faults = d, d, &diskFaults{}
	return d
}

func (d *disk) idOf(name string) string {
	d.id = cmp.Or(d.id, consensus.NewID(name))
	return d.id
}

// hang makes every access wait until release.
func (d *disk) hang() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.held == nil {
		d.held = make(chan struct{})
	}
}

func (d *disk) release() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.held != nil {
		close(d.held)
		d.held = nil
	}
}

func (d *disk) wait() {
	d.mu.Lock()
	held := d.held
	d.mu.Unlock()
	if held != nil {
		<-held
	}
}

// StoreLog implements raft.LogStore.
func (d *disk) StoreLog(l *raft.Log) error { return d.StoreLogs([]*raft.Log{l}) }

// StoreLogs implements raft.LogStore.
func (d *disk) StoreLogs(l []*raft.Log) error {
	d.wait()
	return d.InmemStore.StoreLogs(l)
}

// Set implements raft.StableStore.
func (d *disk) Set(key, value []byte) error {
	d.wait()
	return d.InmemStore.Set(key, value)
}

// SetUint64 implements raft.StableStore.
func (d *disk) SetUint64(key []byte, value uint64) error {
	d.wait()
	return d.InmemStore.SetUint64(key, value)
}

// stableKeys are all that raft keeps in its stable store.
var stableNumbers, stableTexts = []string{"CurrentTerm", "LastVoteTerm"}, []string{"LastVoteCand"}

// fork returns the present disk for the next process. Raft syncs each write, so nothing is lost.
// There are no snapshots in such short runs.
func (d *disk) fork() *disk {
	next := newDisk()
	next.id, next.faults = d.id, d.faults
	first, _ := d.FirstIndex()
	last, _ := d.LastIndex()
	for i := first; i <= last && i > 0; i++ {
		var l raft.Log
		if d.GetLog(i, &l) == nil {
			_ = next.InmemStore.StoreLog(&l)
		}
	}
	for _, k := range stableNumbers {
		if v, err := d.GetUint64([]byte(k)); err == nil {
			_ = next.InmemStore.SetUint64([]byte(k), v)
		}
	}
	for _, k := range stableTexts {
		if v, err := d.Get([]byte(k)); err == nil && v != nil {
			_ = next.InmemStore.Set([]byte(k), v)
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	next.files = maps.Clone(d.files)
	return next
}

// routes returns the routes that the sidecar has stored.
func (d *disk) routes() (routes map[string]topology.Route) {
	d.mu.Lock()
	defer d.mu.Unlock()
	_ = json.Unmarshal(d.files[config.AcknowledgedFile], &routes)
	return routes
}

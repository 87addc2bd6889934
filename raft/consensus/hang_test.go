package consensus

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// stuck is a log store on a disk that can hang.
type stuck struct {
	raft.LogStore
	mu   sync.Mutex
	free chan struct{} // nil: the disk works
}

func (s *stuck) hang() (free func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.free = make(chan struct{})
	return sync.OnceFunc(func() { close(s.free) })
}

// wait returns when the disk answers.
func (s *stuck) wait() {
	s.mu.Lock()
	free := s.free
	s.mu.Unlock()
	if free != nil {
		<-free
	}
}

func (s *stuck) StoreLogs(logs []*raft.Log) error {
	s.wait()
	return s.LogStore.StoreLogs(logs)
}

func (s *stuck) StoreLog(log *raft.Log) error { return s.StoreLogs([]*raft.Log{log}) }

// A leader whose disk hangs keeps its followers. Every call ends with its context, and closing the
// node lets another node lead.
func TestHungDisk(t *testing.T) {
	t.Parallel()
	disks := map[string]*stuck{}
	c := newCluster(t, 3, func(c *Config) {
		c.Stores = MemoryStores()
		disks[c.Name] = &stuck{LogStore: c.Stores.Logs}
		c.Stores.Logs = disks[c.Name]
	}).start()
	leader, _ := c.leader()
	c.apply(discover(1))
	free := disks[leader.cfg.Name].hang()
	defer free()

	short, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	if _, err := leader.Apply(short, discover(2)); !errors.Is(err, ErrAmbiguous) {
		t.Errorf("apply: %v", err)
	}
	// The followers still follow this leader.
	if err := leader.Verify(bounded(t)); err != nil {
		t.Errorf("verify: %v", err)
	}
	short, cancel = context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	for range 2 * maxAsking {
		if err := leader.Barrier(short); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("barrier: %v", err)
		}
	}
	if err := leader.Close(short); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("close: %v", err)
	}
	delete(c.nodes, leader.cfg.Name)
	c.leader()
	c.apply(discover(2))
	free()
	if err := leader.Close(bounded(t)); err != nil {
		t.Errorf("close once more: %v", err)
	}
}

// One entry announces many commits. If no request to Raft is possible, the next announcement must
// work nevertheless.
func TestOneEntryAnnouncesManyCommits(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil).start()
	leader, _ := c.leader()
	for range maxAsking {
		leader.asking <- struct{}{}
	}
	leader.announceCommits()
	for range maxAsking {
		<-leader.asking
	}
	if n := leader.announcements.Load(); n != 0 {
		t.Errorf("%d announcements wait, though none is running", n)
	}
	before := leader.raft.LastIndex()
	leader.announcements.Store(1) // simulates a running announcement
	for range 100 {
		leader.announceCommits()
	}
	if after := leader.raft.LastIndex(); after != before {
		t.Errorf("100 requests during a running announcement added %d entries", after-before)
	}
	leader.announcements.Store(0)
	leader.announceCommits()
	eventually(t, "the entry of an announcement", func() bool {
		return leader.raft.LastIndex() > before && leader.announcements.Load() == 0
	})
}

package fake

import (
	"context"
	"fmt"
	"sync"

	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/kv"
	"github.com/remora-ha/remora/kv/consul"
)

// Store is a Consul in memory. While Down or Denies is true, it returns errors.
type Store struct {
	Mu     sync.Mutex
	Down   bool
	Denies bool
	Asked  int
	Held   map[string]topology.Document
	writes int
	// Remembered has the clusters that were published, and not forgotten since.
	Remembered map[string]bool
	Drift      chan []topology.Change
}

func NewStore() *Store {
	return &Store{Held: map[string]topology.Document{}, Remembered: map[string]bool{}}
}

func (s *Store) Publish(_ context.Context, d topology.Document) (kv.Result, error) {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	s.Asked++
	if s.Denies {
		return kv.Result{}, fmt.Errorf("consul east: publish: %w", consul.ErrDenied)
	}
	if s.Down {
		return kv.Result{}, fmt.Errorf("consul east: publish: %w", consul.ErrUnreachable)
	}
	if s.Held[d.Cluster].Epoch > d.Epoch {
		return kv.Result{}, fmt.Errorf("consul east: publish: %w", kv.ErrStale)
	}
	s.writes++
	s.Held[d.Cluster], s.Remembered[d.Cluster] = d, true
	return kv.Result{Changed: true}, nil
}

func (s *Store) Show(_ context.Context, d topology.Document) (topology.Stored, error) {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	if s.Down {
		return topology.Stored{}, consul.ErrUnreachable
	}
	held := s.Held[d.Cluster]
	return topology.Stored{Epoch: held.Epoch, Document: &held}, nil
}

func (s *Store) Check(context.Context, []string) doctor.Store {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	return doctor.Store{Name: "east", Denied: s.Denies}
}

func (s *Store) Watch(ctx context.Context, notice func([]topology.Change, error)) {
	for {
		select {
		case <-ctx.Done():
			return
		case d := <-s.Drift:
			notice(d, nil)
		}
	}
}

func (s *Store) Forget(cluster string) {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	delete(s.Remembered, cluster)
}

func (s *Store) Close() {}

func (s *Store) Set(down bool) {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	s.Down = down
}

func (s *Store) Document() (topology.Document, int) {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	return s.Held["main"], s.writes
}

package consensus

import (
	"errors"
	"os"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// bbolt panics with its locks held if it cannot read a meta page. Raft cannot stop while one of its
// goroutines waits for these locks.
func TestNoOperationWaitsForADamagedFile(t *testing.T) {
	s, err := openLog(Config{Dir: t.TempDir(), Log: testLog(t, "n1")})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(s.path, 4096); err != nil {
		t.Fatal(err)
	}
	operations := []func() error{
		func() error { return s.GetLog(1, new(raft.Log)) },
		func() error { return s.StoreLog(&raft.Log{Index: 1}) },
		func() error { return s.DeleteRange(1, 1) },
		func() error { _, err := s.FirstIndex(); return err },
	}
	results := make(chan error, len(operations))
	for _, op := range operations {
		go func() { results <- op() }()
	}
	for range operations {
		select {
		case err := <-results:
			if !errors.Is(err, ErrDamagedDir) {
				t.Errorf("got %v, want %v", err, ErrDamagedDir)
			}
		case <-time.After(patience):
			t.Fatal("an operation is still waiting")
		}
	}
}

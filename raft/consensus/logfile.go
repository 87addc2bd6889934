package consensus

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// writeRetry is the pause before a failed write is tried again.
const writeRetry = 200 * time.Millisecond

// probeSize is how much a full disk must accept before the node uses it again.
const probeSize = 256 << 10

// logStore is Raft's log, term and vote in one file.
//
// Raft ends the process if it cannot write its term or read its log, and so does bbolt if the file
// is damaged. Here, writing the term waits until the disk accepts it, because a node that cannot
// store its vote must not vote. A damaged file stops the node, not the process.
type logStore struct {
	*raftboltdb.BoltStore
	path string
	log  *slog.Logger
	// running is set when Raft runs. Before that, errors are returned to the caller of Start.
	running atomic.Bool
	trouble atomic.Pointer[FileError]
	// damaged is called if the file turns out to be damaged while Raft runs.
	damaged func()
	// truncated is set after the end of the log was removed, until the new entries are written.
	truncated atomic.Bool
	// removedFrom is the lowest index at which the end of the log was removed; 0: never.
	removedFrom atomic.Uint64
	// waiting is the number of writes that wait for the disk.
	waiting atomic.Int32

	mu       sync.Mutex // held during each bbolt operation
	panicked error      // the first panic of bbolt

	end   sync.Once
	ended chan struct{}
}

// guard converts a panic of bbolt, or a page that cannot be read, into an error.
func guard(op func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w and cannot be read", ErrDamagedDir)
			if cause, ok := p.(error); ok && !errors.As(cause, new(runtime.Error)) {
				err = fmt.Errorf("%w: %w", ErrDamagedDir, cause)
			}
		}
	}()
	return op()
}

// access runs one bbolt operation at a time, and none after a panic. A panic can leave bbolt's
// locks held, and an operation that waits for them would keep Raft from stopping.
func (s *logStore) access(op func() error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.panicked != nil {
		return s.panicked
	}
	err := guard(op)
	if errors.Is(err, ErrDamagedDir) {
		s.panicked = err
	}
	return err
}

// fault returns the known problem with the file; nil: none. It ignores a full disk after the end of
// the node, because then nobody checks whether the disk works again.
func (s *logStore) fault() error {
	p := s.trouble.Load()
	if p == nil || (!errors.Is(p, ErrDamagedDir) && s.hasEnded()) {
		return nil
	}
	return p
}

func (s *logStore) hasEnded() bool {
	select {
	case <-s.ended:
		return true
	default:
		return false
	}
}

// report records a failed access, and logs each new problem once.
func (s *logStore) report(err error) error {
	if err == nil {
		return nil
	}
	now := &FileError{Path: s.path, Err: err}
	old := s.trouble.Load()
	if (old != nil && errors.Is(old, ErrDamagedDir)) || !s.trouble.CompareAndSwap(old, now) {
		return now
	}
	if s.running.Load() && (old == nil || old.Error() != now.Error()) {
		s.log.Error("cannot use raft log file", "error", now)
	}
	if s.running.Load() && old == nil && !errors.Is(err, ErrDamagedDir) {
		go s.probe()
	}
	return now
}

// probe waits until the disk accepts as much data as Raft may write at once.
func (s *logStore) probe() {
	key := []byte("DiskTest")
	for {
		select {
		case <-time.After(writeRetry):
		case <-s.ended:
			return
		}
		err := s.access(func() error {
			return cmp.Or(s.BoltStore.Set(key, make([]byte, probeSize)), s.BoltStore.Set(key, nil))
		})
		old := s.trouble.Load()
		if err == nil && old != nil && !errors.Is(old, ErrDamagedDir) && s.trouble.CompareAndSwap(old, nil) {
			s.log.Info("raft log file is writable again", "file", s.path)
			return
		}
	}
}

// read executes a read. If it fails while Raft runs, read stops the node and never returns, because
// Raft would end the whole process after an error.
func (s *logStore) read(op func() error) error {
	err := s.access(op)
	if err == nil || errors.Is(err, raft.ErrLogNotFound) || errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return err
	}
	if !errors.Is(err, ErrDamagedDir) {
		err = fmt.Errorf("%w: %w", ErrDamagedDir, err)
	}
	err = s.report(err)
	if s.running.Load() {
		s.damaged()
		<-s.ended
		runtime.Goexit()
	}
	return err
}

// write executes a write. If `must` is set and Raft runs, it repeats the write until it succeeds.
func (s *logStore) write(must bool, op func() error) error {
	defer s.waiting.Add(-1)
	for s.waiting.Add(1); ; {
		err := s.report(s.access(op))
		if err == nil || !s.running.Load() || (!must && !errors.Is(err, ErrDamagedDir)) {
			return err
		}
		if errors.Is(err, ErrDamagedDir) {
			s.damaged()
			<-s.ended
		}
		select {
		case <-time.After(writeRetry):
		case <-s.ended:
			runtime.Goexit()
		}
	}
}

// GetLog implements raft.LogStore.
func (s *logStore) GetLog(index uint64, l *raft.Log) error {
	return s.read(func() error { return s.BoltStore.GetLog(index, l) })
}

// FirstIndex implements raft.LogStore.
func (s *logStore) FirstIndex() (i uint64, err error) {
	err = s.access(func() error { i, err = s.BoltStore.FirstIndex(); return err })
	return i, err
}

// LastIndex implements raft.LogStore.
func (s *logStore) LastIndex() (i uint64, err error) {
	err = s.access(func() error { i, err = s.BoltStore.LastIndex(); return err })
	return i, err
}

// StoreLog implements raft.LogStore.
func (s *logStore) StoreLog(l *raft.Log) error { return s.StoreLogs([]*raft.Log{l}) }

// StoreLogs implements raft.LogStore. A leader that cannot write steps down. A follower that has
// just removed the end of its log must write, because Raft assumes that the removed entries are
// still there.
func (s *logStore) StoreLogs(logs []*raft.Log) error {
	err := s.write(s.truncated.Load(), func() error { return s.BoltStore.StoreLogs(logs) })
	if err == nil {
		s.truncated.Store(false)
	}
	return err
}

// DeleteRange implements raft.LogStore.
func (s *logStore) DeleteRange(from, to uint64) error {
	last, err := s.LastIndex()
	if err != nil {
		return err
	}
	err = s.write(false, func() error { return s.BoltStore.DeleteRange(from, to) })
	if err == nil && to >= last {
		s.truncated.Store(true)
		s.removedFrom.Store(min(from, cmp.Or(s.removedFrom.Load(), from)))
	}
	return err
}

// Set implements raft.StableStore.
func (s *logStore) Set(key, value []byte) error {
	return s.write(true, func() error { return s.BoltStore.Set(key, value) })
}

// SetUint64 implements raft.StableStore.
func (s *logStore) SetUint64(key []byte, value uint64) error {
	return s.write(true, func() error { return s.BoltStore.SetUint64(key, value) })
}

// Get implements raft.StableStore.
func (s *logStore) Get(key []byte) (value []byte, err error) {
	err = s.read(func() error { value, err = s.BoltStore.Get(key); return err })
	return value, err
}

// GetUint64 implements raft.StableStore.
func (s *logStore) GetUint64(key []byte) (value uint64, err error) {
	err = s.read(func() error { value, err = s.BoltStore.GetUint64(key); return err })
	return value, err
}

// release ends all calls that wait for the disk.
func (s *logStore) release() { s.end.Do(func() { close(s.ended) }) }

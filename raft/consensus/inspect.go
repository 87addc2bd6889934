package consensus

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"

	"github.com/remora-ha/remora/raft/ledger"
)

// Inspection is the content of the directory of a node.
type Inspection struct {
	// State is the ledger after all entries of the log, including those that were never committed.
	State *ledger.State
	// IsInUse is true if the node runs.
	IsInUse bool
	// IsFormat1 is true if a leader that supports only format 1 has written the last command.
	IsFormat1 bool
}

// Inspect reads the whole directory of a node as [Start] would. It changes nothing, and also works
// while the node runs. A directory without a log gives an empty state.
func Inspect(dir, name string) (Inspection, error) {
	if _, err := checkOwner(dir, name); err != nil {
		return Inspection{}, err
	}
	stores, err := openReadOnly(dir)
	if stores == nil {
		return Inspection{State: ledger.NewState()}, err
	}
	defer stores.close()
	if err := stores.log.verify(); err != nil {
		return Inspection{}, err
	}
	state, err := stores.replay(ledger.DecodeCommand)
	if err != nil {
		return Inspection{}, fmt.Errorf("cannot read the ledger in %s: %w", dir, err)
	}
	id, hasCommand := stores.lastCommandID()
	return Inspection{State: state, IsInUse: stores.isCopy, IsFormat1: hasCommand && !ledger.IsMarked(id)}, nil
}

// checkFinished returns [ledger.State.CheckFinished] for a directory, before anything is written
// there. It leaves other problems to the start, except for a damaged log, which may stay locked.
func checkFinished(dir, name string) error {
	if _, err := checkOwner(dir, name); errors.Is(err, ErrForeignDir) {
		return err
	}
	stores, err := openReadOnly(dir)
	if errors.Is(err, ErrDamagedDir) {
		return err
	}
	if stores == nil {
		return nil
	}
	defer stores.close()
	if id, _ := stores.lastCommandID(); ledger.IsMarked(id) { // a usual restart does not read the log twice
		return nil
	}
	if state, err := stores.replay(ledger.DecodeCommand); err == nil {
		if err := state.CheckFinished(); err != nil {
			return fmt.Errorf("the data in %s are unchanged, because %w\n%s", dir, err, IfFinishedElsewhere)
		}
	}
	return stores.log.fault()
}

// IfFinishedElsewhere completes an [ledger.ErrUnfinished] about the log of one node.
const IfFinishedElsewhere = "If the other nodes have recorded these steps already, let this node catch up with " +
	"that version, or run `remora node reset`."

// readOnlyStores are the stores of a directory that stays unchanged.
type readOnlyStores struct {
	Stores
	log *logStore
	// isCopy is true if the log is a copy, because a running node has locked it.
	isCopy bool
}

// openReadOnly returns nil after an error, and if the directory has no log.
func openReadOnly(dir string) (*readOnlyStores, error) {
	path := filepath.Join(dir, logFile)
	if isNew, err := checkLogFile(dir); isNew || err != nil {
		return nil, err
	}
	discard := slog.New(slog.DiscardHandler)
	s := &readOnlyStores{log: &logStore{path: path, log: discard, damaged: func() {}}}
	s.Logs, s.Snapshots = s.log, &memorySnapshots{}
	if _, err := os.Stat(filepath.Join(dir, snapshotsDir)); err == nil { // the library would create it
		s.Snapshots, err = raft.NewFileSnapshotStoreWithLogger(dir, keptSnapshots, hclogger(discard))
		if err != nil {
			return nil, &FileError{Path: filepath.Join(dir, snapshotsDir), Err: err}
		}
	}
	err := s.log.open(&bbolt.Options{ReadOnly: true, Timeout: time.Nanosecond})
	s.isCopy = errors.Is(err, berrors.ErrTimeout)
	if s.isCopy {
		err = s.log.open(&bbolt.Options{ReadOnly: true, OpenFile: copyOfLog})
	}
	if err != nil {
		return nil, &FileError{Path: path, Err: err}
	}
	return s, nil
}

func (s *readOnlyStores) close() {
	if s.log.fault() == nil { // a failed operation may still lock a damaged file
		_ = guard(s.log.Close) // nothing was written
	}
}

func (s *readOnlyStores) lastCommandID() (id string, ok bool) {
	index, _ := s.Logs.LastIndex()
	for entry := new(raft.Log); s.Logs.GetLog(index, entry) == nil; index-- {
		if entry.Type == raft.LogCommand {
			cmd, _ := ledger.DecodeCommand(entry.Data)
			return cmd.ID, true
		}
	}
	return "", false
}

// copyTime is how long copyOfLog waits for a moment without a commit.
const copyTime = 10 * time.Second

// copyOfLog opens a consistent copy of a log that is being written. bbolt changes no page that is
// in use, and commits by writing one of the first two pages. So the copy is consistent if these
// have not changed meanwhile.
func copyOfLog(path string, _ int, _ fs.FileMode) (*os.File, error) {
	original, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer original.Close()
	copied, err := os.CreateTemp("", "remora-log-")
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNotInspected, err)
	}
	_ = os.Remove(copied.Name()) // it stays open
	for began := time.Now(); time.Since(began) < copyTime; {
		before := headOf(original)
		if _, err := io.Copy(io.NewOffsetWriter(copied, 0), io.NewSectionReader(original, 0, 1<<62)); err != nil {
			return nil, errors.Join(fmt.Errorf("%w: %w", ErrNotInspected, err), copied.Close())
		}
		if bytes.Equal(before, headOf(original)) {
			return copied, nil
		}
	}
	return nil, errors.Join(fmt.Errorf("%w: it changes all the time", ErrNotInspected), copied.Close())
}

func headOf(log *os.File) []byte {
	head := make([]byte, 2*os.Getpagesize())
	n, _ := log.ReadAt(head, 0) // the copy reports the error
	return head[:n]
}

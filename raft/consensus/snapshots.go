package consensus

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

const (
	snapshotsDir = "snapshots"
	unfinished   = ".tmp" // suffix of an incomplete snapshot
)

// snapshotFiles is the library's store, but only the owner can read the files, and incomplete
// snapshots are removed.
type snapshotFiles struct {
	*raft.FileSnapshotStore
	dir string
	log *slog.Logger
	// damaged is called when a snapshot cannot be read.
	damaged func()
	trouble atomic.Pointer[FileError]
}

func openSnapshots(dir string, log *slog.Logger) (*snapshotFiles, error) {
	files, err := raft.NewFileSnapshotStoreWithLogger(dir, keptSnapshots, hclogger(log))
	path := filepath.Join(dir, snapshotsDir)
	if err != nil {
		return nil, &FileError{Path: path, Err: err}
	}
	s := &snapshotFiles{FileSnapshotStore: files, dir: path, log: log, damaged: func() {}}
	old, err := filepath.Glob(filepath.Join(path, "*"+unfinished))
	for _, name := range old {
		err = errors.Join(err, os.RemoveAll(name))
	}
	if err = errors.Join(err, makePrivate(path)); err != nil {
		return nil, &FileError{Path: path, Err: err}
	}
	return s, nil
}

// makePrivate removes the permissions of other users from a directory and its content.
func makePrivate(dir string) error {
	return filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if e.IsDir() {
			return os.Chmod(path, 0o700) //nolint:gosec // a directory needs the execute permission
		}
		return os.Chmod(path, 0o600) //nolint:gosec // other users cannot write here
	})
}

// Open implements raft.SnapshotStore.
func (s *snapshotFiles) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, content, err := s.FileSnapshotStore.Open(id)
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			err = fmt.Errorf("%w: %w", ErrDamagedDir, err)
		}
		fault := &FileError{Path: filepath.Join(s.dir, id), Err: err}
		s.trouble.Store(fault)
		s.log.Error("snapshot cannot be read", "file", fault.Path, "error", err)
		s.damaged()
		return nil, nil, fault
	}
	return meta, content, nil
}

// Create implements raft.SnapshotStore.
func (s *snapshotFiles) Create(version raft.SnapshotVersion, index, term uint64, conf raft.Configuration,
	confIndex uint64, t raft.Transport) (raft.SnapshotSink, error) {
	sink, err := s.FileSnapshotStore.Create(version, index, term, conf, confIndex, t)
	if err != nil {
		return nil, &FileError{Path: s.dir, Err: err}
	}
	return &snapshotSink{SnapshotSink: sink, in: s}, nil
}

type snapshotSink struct {
	raft.SnapshotSink
	in *snapshotFiles
}

// Close implements io.Closer.
func (s *snapshotSink) Close() error {
	path := filepath.Join(s.in.dir, s.ID())
	if err := s.SnapshotSink.Close(); err != nil {
		return &FileError{Path: path, Err: errors.Join(err, os.RemoveAll(path+unfinished))}
	}
	s.in.trouble.Store(nil)
	return makePrivate(path)
}

// Cancel implements raft.SnapshotSink.
func (s *snapshotSink) Cancel() error {
	return errors.Join(s.SnapshotSink.Cancel(), os.RemoveAll(filepath.Join(s.in.dir, s.ID())+unfinished))
}

package consensus

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"

	"github.com/remora-ha/remora/internal/atomicfile"
)

const (
	logFile      = "raft.db"
	identityFile = "node.json"
	// lockWait is how long to wait for another process that has locked the directory, and may be
	// stopping.
	lockWait = 500 * time.Millisecond
	// keptSnapshots: the newest one, and one as a fallback.
	keptSnapshots = 2
	cachedLogs    = 512
)

// Stores contain the data that must survive a restart.
type Stores struct {
	Logs      raft.LogStore
	Stable    raft.StableStore
	Snapshots raft.SnapshotStore
}

// MemoryStores returns empty stores in memory.
func MemoryStores() *Stores {
	mem := raft.NewInmemStore()
	return &Stores{Logs: mem, Stable: mem, Snapshots: &memorySnapshots{}}
}

// openedStores contains the stores of a running node. log and snapshots are nil if they are in
// memory.
type openedStores struct {
	Stores
	log       *logStore
	snapshots *snapshotFiles
}

// openStores also sets the ID of the node.
func openStores(cfg *Config) (_ *openedStores, err error) {
	cfg.ID = cmp.Or(cfg.ID, NewID(cfg.Name))
	switch {
	case cfg.Stores != nil:
		return &openedStores{Stores: *cfg.Stores}, nil
	case cfg.Dir == "":
		return &openedStores{Stores: *MemoryStores()}, nil
	}
	cfg.ID, err = claim(cfg.Dir, identity{Version: 1, Node: cfg.Name, ID: cfg.ID})
	if err != nil {
		return nil, err
	}
	log, err := openLog(*cfg)
	if err != nil {
		return nil, err
	}
	snapshots, err := openSnapshots(cfg.Dir, cfg.Log)
	if err != nil {
		return nil, errors.Join(err, log.Close())
	}
	cached, err := raft.NewLogCache(cachedLogs, log)
	if err != nil {
		return nil, errors.Join(err, log.Close())
	}
	return &openedStores{Stores: Stores{Logs: cached, Stable: log, Snapshots: snapshots}, log: log,
		snapshots: snapshots}, nil
}

// run must be called when Raft runs. damaged stops the node, replace creates a new snapshot.
func (s *openedStores) run(damaged, replace func()) {
	if s.log == nil {
		return
	}
	s.log.damaged, s.snapshots.damaged = damaged, replace
	s.log.running.Store(true)
	if s.snapshots.trouble.Load() != nil {
		replace()
	}
}

// trouble returns the known problem with the files; nil: none.
func (s *openedStores) trouble() error {
	if s.log != nil {
		if err := s.log.fault(); err != nil {
			return err
		}
		if p := s.snapshots.trouble.Load(); p != nil {
			return p
		}
	}
	return nil
}

// release ends all calls that wait for the disk.
func (s *openedStores) release() {
	if s.log != nil {
		s.log.release()
	}
}

func (s *openedStores) close() error {
	if s.log == nil || errors.Is(s.log.fault(), ErrDamagedDir) {
		return nil // the failed operation may still lock a damaged file, which is closed when the process ends
	}
	return s.log.access(s.log.Close)
}

// checkLogFile returns an error if the log is missing or empty although the node has run.
func checkLogFile(dir string) (isNew bool, err error) {
	path := filepath.Join(dir, logFile)
	info, err := os.Stat(path)
	isNew = errors.Is(err, fs.ErrNotExist)
	snapshots, globErr := filepath.Glob(filepath.Join(dir, snapshotsDir, "*-*"))
	switch {
	case err != nil && !isNew:
		return false, &FileError{Path: path, Err: err}
	case globErr == nil && isNew && len(snapshots) > 0:
		return false, &FileError{Path: path,
			Err: fmt.Errorf("%w: the file is missing, so this node has lost the record of its Raft votes", ErrDamagedDir)}
	case !isNew && info.Size() == 0:
		return false, &FileError{Path: path, Err: fmt.Errorf("%w: the file is empty", ErrDamagedDir)}
	}
	return isNew, nil
}

// openLog opens the log, which locks the directory.
func openLog(cfg Config) (*logStore, error) {
	path := filepath.Join(cfg.Dir, logFile)
	isNew, err := checkLogFile(cfg.Dir)
	if err != nil {
		return nil, err
	}
	s := &logStore{path: path, log: cfg.Log, damaged: func() {}, ended: make(chan struct{})}
	switch err = s.open(&bbolt.Options{Timeout: lockWait}); {
	case err == nil:
		if err := s.verify(); err != nil {
			return nil, errors.Join(err, guard(s.Close))
		}
		return s, nil
	case errors.Is(err, berrors.ErrTimeout):
		return nil, fmt.Errorf("cannot open %s: %w", cfg.Dir, ErrDirInUse)
	}
	if isNew {
		_ = os.Remove(path) // the new file is incomplete
	}
	return nil, &FileError{Path: path, Err: err}
}

// open opens the file, and converts the errors of a damaged one.
func (s *logStore) open(options *bbolt.Options) error {
	err := guard(func() (err error) {
		s.BoltStore, err = raftboltdb.New(raftboltdb.Options{Path: s.path, BoltOptions: options})
		return err
	})
	if errors.Is(err, berrors.ErrInvalid) || errors.Is(err, berrors.ErrVersionMismatch) || errors.Is(err, berrors.ErrChecksum) {
		return fmt.Errorf("%w: %w", ErrDamagedDir, err)
	}
	return err
}

// identity marks the directory of a node.
type identity struct {
	Version int    `json:"version"`
	Node    string `json:"node"`
	ID      string `json:"id"` // see [NewID]
}

// claim makes this node the owner of the directory, and returns its ID. `fresh` is for a node
// without a log, which has forgotten its votes. It returns an error if the directory belongs to
// another node, because a node with the log of another one could vote twice.
func claim(dir string, fresh identity) (id string, err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", &FileError{Path: dir, Err: err}
	}
	id, err = checkOwner(dir, fresh.Node)
	if err != nil {
		return "", err
	}
	if _, err := os.Stat(filepath.Join(dir, logFile)); errors.Is(err, fs.ErrNotExist) {
		return fresh.ID, writeIdentity(dir, fresh)
	}
	return id, nil
}

// checkOwner returns the ID that a node has stored in its directory; "" if the directory is new.
func checkOwner(dir, node string) (id string, err error) {
	path := filepath.Join(dir, identityFile)
	data, err := os.ReadFile(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "", checkEmpty(dir)
	case err != nil:
		return "", &FileError{Path: path, Err: err}
	}
	var stored identity
	if err := json.Unmarshal(data, &stored); err != nil || stored.ID == "" {
		return "", fmt.Errorf("cannot read %s: either the file is damaged or %w. Check that data_dir is the right "+
			"directory. If it is, move its contents elsewhere so that this node can join the fleet again. Keep the "+
			"`rescued` subdirectory, if there is one: it contains saved transactions", path, ErrForeignDir)
	}
	if stored.Version != 1 {
		return "", fmt.Errorf("cannot open %s: the directory uses data format %d, which this version of Remora "+
			"cannot read; upgrade Remora on this node", dir, stored.Version)
	}
	if stored.Node != node {
		return "", fmt.Errorf("cannot open %s: %w (%q); it belongs to node %q. Correct data_dir or the node name",
			dir, ErrForeignDir, node, stored.Node)
	}
	return stored.ID, nil
}

// checkEmpty returns an error unless a directory is new. Its mark is written before everything
// else, so a directory with content but without a mark does not belong to a node.
func checkEmpty(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("cannot initialize %s: %w", dir, err)
	}
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), atomicfile.DraftPrefix(identityFile)) && e.Name() != "lost+found" {
			return fmt.Errorf("cannot initialize %s: %w (it has no %s file but already contains %s); check "+
				"that data_dir is the right directory", dir, ErrForeignDir,
				identityFile, e.Name())
		}
	}
	return nil
}

func writeIdentity(dir string, id identity) error {
	path := filepath.Join(dir, identityFile)
	if err := atomicfile.WriteJSON(path, 0o600, id); err != nil {
		return &FileError{Path: path, Err: err}
	}
	return nil
}

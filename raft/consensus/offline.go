package consensus

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"

	"github.com/remora-ha/remora/raft/ledger"
)

// Dir is the directory of a stopped node. It is locked until Close.
type Dir struct {
	cfg    Config
	stores *openedStores
}

// OpenDir opens the directory of a node, or creates it. The error is [ErrDirInUse] if the node
// runs.
func OpenDir(path, name string) (*Dir, error) {
	d := &Dir{cfg: Config{Name: name, Dir: path, Log: slog.New(slog.DiscardHandler)}.Defaults()}
	var err error
	d.stores, err = openStores(&d.cfg)
	if errors.Is(err, ErrDamagedDir) {
		return d, nil // it can still be reset
	}
	return d, err
}

// Close unlocks the directory.
func (d *Dir) Close() error {
	stores := d.stores
	d.stores = nil
	if stores == nil {
		return nil
	}
	return stores.close()
}

// State returns the ledger after all entries of the log, including those that were never committed.
func (d *Dir) State() (*ledger.State, error) {
	if d.stores == nil {
		return nil, &FileError{Path: d.cfg.Dir, Err: ErrDamagedDir}
	}
	return d.stores.replay(d.cfg.decode)
}

// Reset gives the node a new ID and an empty log. It moves the old files to a subdirectory, and
// returns its path.
func (d *Dir) Reset(now time.Time) (id, old string, err error) {
	if old, err = os.MkdirTemp(d.cfg.Dir, "before-"+now.UTC().Format("20060102T150405Z")+"-"); err != nil {
		return "", "", err
	}
	for _, name := range []string{snapshotsDir, logFile} {
		err := os.Rename(filepath.Join(d.cfg.Dir, name), filepath.Join(old, name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", "", err
		}
	}
	if err := d.Close(); err != nil {
		return "", "", err
	}
	d.cfg.ID = ""
	d.stores, err = openStores(&d.cfg)
	return d.cfg.ID, old, err
}

// Seed stores the first state of a fleet whose only member is this node. Call it after Reset.
func (d *Dir) Seed(state *ledger.State, hostPort string) error {
	return Seed(&d.stores.Stores, state, Peer{ID: d.cfg.ID, Addr: hostPort})
}

// Seed is [Dir.Seed] for any empty stores.
func Seed(stores *Stores, state *ledger.State, self Peer) error {
	const term = 1
	if err := stores.Stable.SetUint64([]byte("CurrentTerm"), term); err != nil {
		return err
	}
	_, encoder := raft.NewInmemTransport("")
	defer func() { _ = encoder.Close() }()
	sink, err := stores.Snapshots.Create(raft.SnapshotVersionMax, state.Index, term, configurationOf([]Peer{self}), 1,
		encoder)
	if err != nil {
		return err
	}
	return document{state}.Persist(sink)
}

package proxy

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"github.com/remora-ha/remora/internal/atomicfile"
)

// reachedFile is the name of the file in data_dir.
const reachedFile = "proxysql.json"

// Reached remembers, also across restarts, that this node has reached ProxySQL at the configured
// admin address. If it never has, a refused connection does not prove that ProxySQL has ended,
// because the address can be wrong.
type Reached struct {
	Admin string
	path  string // "": not saved across restarts

	mu      sync.Mutex
	reached bool
	saved   bool
	writing bool
}

// reachedProxy is the content of the file.
type reachedProxy struct {
	Admin string `json:"admin"`
}

// OpenReached reads the file in dir. If dir is "", nothing is saved. If the file cannot be read,
// OpenReached returns an error and a usable Reached without data.
func OpenReached(dir, admin string) (*Reached, error) {
	r := &Reached{Admin: admin}
	if dir == "" {
		return r, nil
	}
	r.path = filepath.Join(dir, reachedFile)
	raw, err := os.ReadFile(r.path)
	if errors.Is(err, os.ErrNotExist) {
		return r, nil
	}
	var last reachedProxy
	if err == nil {
		err = json.Unmarshal(raw, &last)
	}
	if err != nil {
		return r, fmt.Errorf("cannot read the last known ProxySQL address from %s: %w", r.path, err)
	}
	r.reached = last.Admin == admin
	r.saved = r.reached
	return r, nil
}

// Note records that ProxySQL has answered. It writes the file in the background, because a disk
// that hangs must not delay the management of ProxySQL.
func (r *Reached) Note() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reached = true
	if r.path == "" || r.saved || r.writing {
		return
	}
	r.writing = true
	go func() {
		err := atomicfile.WriteJSON(r.path, 0o600, reachedProxy{r.Admin})
		r.mu.Lock()
		defer r.mu.Unlock()
		r.saved, r.writing = err == nil, false
	}()
}

// WasReached reports whether ProxySQL was ever reached, also by an earlier process.
func (r *Reached) WasReached() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.reached
}

// errNeverReached explains a refused connection if ProxySQL was never reached.
func (r *Reached) errNeverReached(err error) error {
	return fmt.Errorf("nothing is listening on %s, and this node has never reached ProxySQL at that address "+
		"(%w); check proxysql.admin", r.Admin, err)
}

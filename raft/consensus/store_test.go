package consensus

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/remora-ha/remora/raft/ledger"
)

// After all nodes were restarted, no data is lost.
func TestRestartFromDisk(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil).onDisk().start()
	_, before := c.leader()
	c.apply(discover(1))
	route := c.apply(ledger.Command{ID: "route", SetRoute: &ledger.SetRoute{Cluster: "main", Writer: host(1)}})
	for _, p := range c.peers {
		c.stop(p.ID)
	}
	c.start()
	leader, term := c.leader()
	if got := leader.State().Clusters["main"].Route; got.Epoch != route.Epoch || got.Writer != host(1) {
		t.Errorf("the route is %+v, it was set at epoch %d", got, route.Epoch)
	}
	if term.Number <= before.Number {
		t.Errorf("term %d after %d", term.Number, before.Number)
	}
}

// small makes a node write a snapshot after each entry and keep no older entries.
func small(c *Config) { c.SnapshotThreshold, c.TrailingLogs = 1, 1 }

// A node that has lost its memory or disk gets the state from the others: from their log, or from
// their snapshot if the log is too short.
func TestLostNodeComesBack(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct{ disk, snapshot bool }{
		"memory, by log": {false, false}, "memory, by snapshot": {false, true},
		"disk, by log": {true, false}, "disk, by snapshot": {true, true},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 3, small)
			if tc.disk {
				c.onDisk()
			}
			c.start()
			leader, _ := c.leader()
			for i := range 5 {
				c.apply(discover(i))
			}
			lost := c.followers(leader)[0].cfg.Name
			c.stop(lost)
			if tc.snapshot {
				for _, n := range c.nodes {
					knows(t, n, host(4))
					if err := n.raft.Snapshot().Error(); err != nil {
						t.Fatal(err)
					}
				}
			}
			if tc.disk {
				removeAll(t, c.dirs[lost])
			}
			c.start(lost)
			knows(t, c.nodes[lost], host(0))
			knows(t, c.nodes[lost], host(4))
		})
	}
}

// A restarted node reads its own snapshot and applies the later entries.
func TestSnapshotAndLog(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, small).onDisk().start()
	c.leader()
	c.apply(discover(1))
	if err := c.nodes["n1"].raft.Snapshot().Error(); err != nil {
		t.Fatal(err)
	}
	c.apply(discover(2))
	c.stop("n1")
	c.start("n1")
	if got := c.nodes["n1"].State().Clusters["main"].Servers; len(got) != 1 {
		t.Errorf("the snapshot holds %v", got)
	}
	c.leader()
	knows(t, c.nodes["n1"], host(2))
}

// A node keeps its identity and its log when its address changes.
func TestMovedNode(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		// In hashicorp/raft 1.8.0, updateLastAppended reads the ID of a peer without its lock, while a
		// change of the address stores the same ID again.
		t.Skip("the race detector, which runs with -short, reports a race in the library")
	}
	c := newCluster(t, 3, nil).onDisk().start()
	c.leader()
	c.apply(discover(1))
	for _, p := range c.peers {
		c.stop(p.ID)
	}
	c.peers = slices.Clone(c.peers) // the stopped nodes have the old list
	for i := range c.peers {
		c.peers[i].Addr = freeAddr(t)
	}
	c.start()
	for _, n := range c.nodes {
		for _, p := range c.peers {
			n.Relocate(p.ID, p.Addr)
		}
	}
	leader, _ := c.leader()
	c.apply(discover(2))
	if err := leader.SetPeer(t.Context(), Peer{ID: "n1", Addr: c.peers[0].Addr, NonVoter: true}); err != nil {
		t.Fatal(err)
	}
	for _, n := range c.nodes {
		knows(t, n, host(2))
	}
	if got := leader.Peers(); len(got) != 3 || got[0].NonVoter || got[0].Addr != c.peers[0].Addr {
		t.Errorf("peers are %+v", got)
	}
}

// A node refuses a snapshot of a newer version and does not change it.
func TestNewerSnapshot(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil).onDisk()
	cfg := c.config("n1").Defaults()
	s, err := openStores(&cfg)
	if err != nil {
		t.Fatal(err)
	}
	_, wire := raft.NewInmemTransport("")
	sink, err := s.Snapshots.Create(raft.SnapshotVersionMax, 9, 2, configurationOf(c.peers), 1, wire)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := sink.Write([]byte(`{"version":99,"galaxies":{}}`)); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(sink.Close(), s.close()); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if _, err := Start(c.config("n1")); !errors.Is(err, ledger.ErrNewerVersion) || !errors.Is(err, ErrHalted) {
			t.Fatalf("got %v", err)
		}
	}
	states, err := filepath.Glob(filepath.Join(c.dirs["n1"], "snapshots", "*", "state.bin"))
	if err != nil || len(states) != 1 {
		t.Fatalf("snapshots on disk: %v, %v", states, err)
	}
}

func TestDirectoryIsLocked(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil).onDisk().start()
	cfg := c.config("n1")
	cfg.Bind = freeAddr(t)
	_, err := Start(cfg)
	if !errors.Is(err, ErrDirInUse) || !strings.Contains(err.Error(), cfg.Dir) {
		t.Errorf("got %v", err)
	}
}

// A node refuses a directory that belongs to another node, or whose log is damaged, and does not
// change it.
func TestUnusableDirectory(t *testing.T) {
	t.Parallel()
	mine := `{"version":1,"node":"n1","id":"n1"}`
	for name, tc := range map[string]struct {
		files map[string]string
		err   error
		want  string
	}{
		"another node's":       {map[string]string{identityFile: `{"version":1,"node":"n7","id":"n7"}`}, ErrForeignDir, `this node ("n1"); it belongs to node "n7"`},
		"a newer format":       {map[string]string{identityFile: `{"version":2,"node":"n1","id":"n1"}`}, nil, "uses data format 2, which this version of Remora cannot read"},
		"a torn identity":      {map[string]string{identityFile: `{"ver`}, ErrForeignDir, "the file is damaged"},
		"a log without a name": {map[string]string{logFile: "log"}, ErrForeignDir, "has no node.json file but already contains raft.db"},
		"something else":       {map[string]string{"ibdata1": "tables"}, ErrForeignDir, "has no node.json file but already contains ibdata1"},
		"a damaged log":        {map[string]string{identityFile: mine, logFile: strings.Repeat("this is no database\n", 4096)}, ErrDamagedDir, "remora node reset"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 1, nil).onDisk()
			dir := c.dirs["n1"]
			for file, content := range tc.files {
				if err := os.WriteFile(filepath.Join(dir, file), []byte(content), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			_, err := Start(c.config("n1"))
			if err == nil || (tc.err != nil && !errors.Is(err, tc.err)) ||
				!strings.Contains(err.Error(), dir) || !strings.Contains(err.Error(), tc.want) {
				t.Errorf("got  %v\nwant %s", err, tc.want)
			}
			for file, content := range tc.files {
				if left, err := os.ReadFile(filepath.Join(dir, file)); err != nil || string(left) != content {
					t.Errorf("%s was changed: %v", file, err)
				}
			}
		})
	}
}

// After a failed start nothing is running or locked.
func TestStartRollsBack(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, nil).onDisk()
	other := c.config("n2")
	taken, err := Start(other)
	if err != nil {
		t.Fatal(err)
	}
	c.nodes["n2"] = taken
	cfg := c.config("n1")
	cfg.Bind = other.Advertise
	if _, err := Start(cfg); err == nil || !strings.Contains(err.Error(), cfg.Bind) {
		t.Fatalf("got %v", err)
	}
	c.start("n1") // succeeds because the directory is not locked
}

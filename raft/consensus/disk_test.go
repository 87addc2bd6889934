package consensus

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/test/suite"
)

// smallDisk creates a small file system that only this process sees.
func smallDisk(t *testing.T, size int) string {
	t.Helper()
	if os.Geteuid() != 0 {
		suite.Unavailable(t, "root")
	}
	at := t.TempDir()
	type mounted struct {
		dir *os.File
		err error
	}
	done := make(chan mounted)
	go func() {
		runtime.LockOSThread() // never unlocked: the thread ends together with its mounts
		err := errors.Join(
			syscall.Unshare(syscall.CLONE_NEWNS),
			syscall.Mount("", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, ""),
			syscall.Mount("tmpfs", at, "tmpfs", 0, fmt.Sprintf("mode=0700,size=%d", size)),
		)
		dir, openErr := os.Open(at)
		done <- mounted{dir, errors.Join(err, openErr)}
	}()
	m := <-done
	if m.err != nil {
		suite.Unavailable(t, "the right to mount a file system: "+m.err.Error())
	}
	t.Cleanup(func() { _ = m.dir.Close() })
	return fmt.Sprintf("/proc/self/fd/%d", m.dir.Fd())
}

// fill uses all space of a disk. The returned function releases it.
func fill(t *testing.T, dir string) (free func()) {
	t.Helper()
	path := filepath.Join(dir, "lost+found")
	f, err := os.Create(path)
	for block := make([]byte, 1<<16); err == nil && len(block) > 0; {
		if _, err = f.Write(block); errors.Is(err, syscall.ENOSPC) {
			block, err = block[:len(block)/2], nil
		}
	}
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
	return func() {
		if err := os.Remove(path); err != nil {
			t.Error(err)
		}
	}
}

// A node with a full disk neither ends nor votes. The other nodes continue, and so does the node
// when there is space again.
func TestFullDisk(t *testing.T) {
	t.Parallel()
	for _, who := range []string{"leader", "follower"} {
		t.Run(who, func(t *testing.T) {
			c := newCluster(t, 3, nil).onDisk()
			c.dirs["n1"] = smallDisk(t, 1<<20)
			c.start()
			leader, _ := c.leader()
			for (leader.cfg.Name == "n1") != (who == "leader") {
				to := map[string]string{"leader": "n1", "channel_boot": "n2"}[who]
				if err := leader.TransferLeadership(bounded(t), to); err != nil {
					t.Fatal(err)
				}
				leader, _ = c.leader()
			}
			c.apply(discover(1))
			full := c.nodes["n1"]
			free := fill(t, c.dirs["n1"])
			for i := 0; full.Stats().Halted == "" && i < 200; i++ {
				large := discover(1)
				large.ID = fmt.Sprint(i, strings.Repeat(" large", 5000))
				c.apply(large)
			}
			if got := full.Stats().Halted; !strings.Contains(got, "raft.db: no space left on device; free some space") {
				t.Errorf("the node says %q", got)
			}
			c.apply(discover(2))
			free()
			knows(t, full, host(2))
			eventually(t, "the node is well", func() bool { return full.Stats().Halted == "" })
		})
	}
}

// If a file is damaged while the node runs, the node ends, but not the process.
func TestDamageWhileRunning(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, func(c *Config) { c.SnapshotThreshold = 1 << 20 }).onDisk().start()
	leader, _ := c.leader()
	for i := range cachedLogs + 100 {
		c.apply(ledger.Command{ID: fmt.Sprint(i), Discover: discover(1).Discover})
	}
	hurt := c.followers(leader)[0]
	if err := os.Truncate(filepath.Join(hurt.cfg.Dir, logFile), 4096); err != nil {
		t.Fatal(err)
	}
	for i := 0; hurt.Stats().State != "shutdown" && i < 2000; i++ {
		c.apply(ledger.Command{ID: fmt.Sprint("again", i), Discover: discover(1).Discover})
		go func() { _ = hurt.stores.Logs.GetLog(2, new(raft.Log)) }() // Raft reads the log like this for a follower
	}
	got := hurt.Stats()
	if got.State != "shutdown" || !strings.Contains(got.Halted, "raft.db: ") ||
		!strings.Contains(got.Halted, "remora node reset") {
		t.Errorf("%+v", got)
	}
	c.apply(discover(5))
}

// If files were damaged while the node was stopped, the error names the file, or the node starts
// without it.
func TestDamagedFiles(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		file   string
		damage func(data []byte) []byte
		starts bool
	}{
		"half a log":            {logFile, func(d []byte) []byte { return d[:len(d)/2] }, false},
		"one page":              {logFile, func(d []byte) []byte { return d[:4096] }, false},
		"empty log":             {logFile, func([]byte) []byte { return nil }, false},
		"zeros in the log":      {logFile, func(d []byte) []byte { clear(d[8192:]); return d }, false},
		"noise in the log":      {logFile, func(d []byte) []byte { return append(d[:8192], []byte(strings.Repeat("noise", len(d)/5))...) }, false},
		"newest snapshot":       {"snapshots/*/state.bin", func(d []byte) []byte { d[len(d)/2] ^= 1; return d }, true},
		"cut snapshot":          {"snapshots/*/state.bin", func(d []byte) []byte { return d[:len(d)/2] }, true},
		"snapshot's properties": {"snapshots/*/meta.json", func(d []byte) []byte { return d[:len(d)/2] }, true},
		"identity":              {identityFile, func([]byte) []byte { return nil }, false},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 1, func(c *Config) { c.TrailingLogs = 100 }).onDisk().start()
			c.leader()
			for i := range 20 {
				c.apply(discover(i))
				if i%8 == 7 {
					if err := c.nodes["n1"].raft.Snapshot().Error(); err != nil {
						t.Fatal(err)
					}
				}
			}
			c.stop("n1")
			paths, err := filepath.Glob(filepath.Join(c.dirs["n1"], tc.file))
			if err != nil || len(paths) == 0 {
				t.Fatal(paths, err)
			}
			path := paths[len(paths)-1]
			data, err := os.ReadFile(path)
			if err == nil {
				err = os.WriteFile(path, tc.damage(data), 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
			n, err := Start(c.config("n1"))
			if !tc.starts {
				if err == nil || !strings.Contains(err.Error(), path) || strings.Contains(err.Error(), "\n") {
					t.Errorf("got %v", err)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			c.nodes["n1"] = n
			c.leader()
			knows(t, n, host(19))
			eventually(t, "the snapshot is replaced", func() bool { return n.Stats().Halted == "" })
		})
	}
}

// Other users cannot read the files of a node.
func TestFilesArePrivate(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, small).onDisk()
	c.dirs["n1"] = filepath.Join(c.dirs["n1"], "new", "data")
	c.start()
	c.leader()
	c.apply(discover(1))
	if err := c.nodes["n1"].raft.Snapshot().Error(); err != nil {
		t.Fatal(err)
	}
	err := filepath.WalkDir(c.dirs["n1"], func(path string, e os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := e.Info()
		if err == nil && info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s has mode %s", path, info.Mode())
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}

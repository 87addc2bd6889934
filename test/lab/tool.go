package lab

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
)

// ErrNoGo means that a tool cannot be built because there is no Go toolchain.
var ErrNoGo = errors.New("no go command on PATH")

// unusedAge is how long unused files stay in the cache.
const unusedAge = 24 * time.Hour

// tools are the programs built by this process, shared by its labs: linking takes seconds.
var tools = struct {
	gate
	built map[string]string
}{gate: newGate(), built: map[string]string{}}

// gate is a mutex whose wait ends with a context.
type gate chan struct{}

func newGate() gate { return make(gate, 1) }

func (g gate) enter(ctx context.Context) error {
	select {
	case g <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (g gate) leave() { <-g }

// BuildTool builds a command of this module, once in each process, and returns its path. The
// working directory must be in the module. Programs are kept in the user's cache directory, named
// after their content.
func (l *Lab) BuildTool(ctx context.Context, pkg string, flags ...string) (string, error) {
	ctx, leave, err := l.enter(ctx)
	if err != nil {
		return "", fmt.Errorf("build %s: %w", pkg, err)
	}
	defer leave()
	if err := tools.enter(ctx); err != nil {
		return "", fmt.Errorf("build %s: %w", pkg, err)
	}
	defer tools.leave()
	key := fmt.Sprint(pkg, flags)
	if file := tools.built[key]; file != "" {
		if _, err := os.Stat(file); err == nil {
			return file, nil
		}
	}
	file, err := l.build(ctx, pkg, flags)
	if err != nil {
		return "", fmt.Errorf("build %s: %w", pkg, err)
	}
	tools.built[key] = file
	return file, nil
}

func (l *Lab) build(ctx context.Context, pkg string, flags []string) (string, error) {
	goTool, err := exec.LookPath("go")
	if err != nil {
		return "", ErrNoGo
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		cache = l.dir
	}
	dir := filepath.Join(cache, "remora-lab", "tools")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	// Go links again only if the last result is not up to date.
	last, unlock, err := lastBuild(ctx, dir, pkg, flags)
	if err != nil {
		return "", err
	}
	defer unlock()
	// On the same disk, so that the result replaces the last one at once.
	work, err := os.MkdirTemp(dir, "build-*")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(work)
	args := append(append([]string{"build", "-o", last}, flags...), pkg)
	begin := time.Now()
	cmd := exec.CommandContext(ctx, goTool, args...)
	cmd.Env = append(os.Environ(), "GOTMPDIR="+work)
	if text, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("go %v: %w\n%s", args, err, text)
	}
	l.opts.Logf("lab: built %s in %v", pkg, time.Since(begin).Round(time.Millisecond))
	program, err := os.ReadFile(last)
	if err != nil {
		return "", err
	}
	sum := sha256.Sum256(program)
	file := filepath.Join(dir, path.Base(pkg)+"-"+hex.EncodeToString(sum[:8]))
	if err := install(program, file, dir); err != nil {
		return "", err
	}
	prune(filepath.Join(dir, "*"), time.Now().Add(-unusedAge))
	return file, nil
}

// lastBuild is the file with the last result of a build of this module. Nobody else
// uses it until unlock.
func lastBuild(ctx context.Context, dir, pkg string, flags []string) (file string, unlock func(), err error) {
	root, err := moduleRoot()
	if err != nil {
		return "", nil, err
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q", root, pkg, flags))
	file = filepath.Join(dir, "last-"+path.Base(pkg)+"-"+hex.EncodeToString(sum[:8]))
	lock, err := os.OpenFile(file+".lock", os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return "", nil, err
	}
	now := time.Now()
	for _, used := range []string{lock.Name(), file} {
		_ = os.Chtimes(used, now, now) // where it exists, so that nobody removes it as unused
	}
	err = Eventually(ctx, "another process to build "+pkg, 20*time.Millisecond, func() (bool, string) {
		err := unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB)
		return err == nil, fmt.Sprint(err)
	})
	if err != nil {
		return "", nil, errors.Join(err, lock.Close())
	}
	return file, func() { _ = lock.Close() }, nil
}

// install moves a program into place atomically, or marks the existing one as used.
func install(program []byte, file, dir string) error {
	now := time.Now()
	if os.Chtimes(file, now, now) == nil {
		return nil
	}
	tmp, err := os.CreateTemp(dir, "new-*")
	if err != nil {
		return err
	}
	_, err = tmp.Write(program)
	if err = errors.Join(err, tmp.Chmod(0o755), tmp.Close()); err == nil {
		err = os.Rename(tmp.Name(), file)
	}
	if err != nil {
		_ = os.Remove(tmp.Name())
	}
	return err
}

// prune removes files and directories of the cache that match a pattern and were last used before a
// given time. Running programs are not affected.
func prune(pattern string, before time.Time) {
	names, err := filepath.Glob(pattern)
	if err != nil {
		return
	}
	for _, name := range names {
		if info, err := os.Lstat(name); err == nil && info.ModTime().Before(before) {
			_ = os.RemoveAll(name)
		}
	}
}

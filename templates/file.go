package templates

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/remora-ha/remora/internal/atomicfile"
	"github.com/remora-ha/remora/internal/host"
)

// defaultMode is the mode of a new file without Config.Permissions. The file may contain passwords,
// and HAProxy reads its configuration as root.
const defaultMode = 0o600

// maxReloadPause is the longest pause between two reloads whose success is unknown.
const maxReloadPause = 5 * time.Minute

// unverifiedReload is the state after a reload for which HAProxy's socket gave no answer.
type unverifiedReload struct {
	delay time.Duration
	until time.Time // time of the next reload
	err   error     // error of the last reload
}

// place checks the new content and replaces the file.
func (r *Runner) place(ctx context.Context, contents []byte) error {
	dest := r.cfg.Destination
	old, err := os.ReadFile(dest)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return failed(NotWritten, "read the old file: %w", err)
	}
	if err == nil && bytes.Equal(old, contents) && r.modeHolds() {
		return r.reloadIfDue(ctx, contents)
	}
	draft, err := atomicfile.Prepare(dest, r.mode(), func(f *os.File) error {
		if info, err := os.Stat(dest); err == nil {
			_ = f.Chown(host.Owner(info)) // needs root; without root the file has the right owner already
		}
		_, err := f.Write(contents)
		return err
	})
	if err != nil {
		return failed(NotWritten, "cannot write a temporary file next to %s: %w; the old file was kept", dest, err)
	}
	defer draft.Discard()
	if err := r.check(ctx, draft.Path); err != nil {
		return err
	}
	r.switchAhead(ctx, Assignments(old), Assignments(contents))
	if err := os.WriteFile(r.marker(), nil, 0o600); err != nil {
		return failed(NotWritten, "cannot create the reload marker file: %w; the old file was kept", err)
	}
	if err := draft.Commit(); errors.As(err, new(*os.LinkError)) {
		return failed(NotWritten, "%w; the old file was kept", err)
	} else if err != nil {
		return &failure{state: NotWritten, err: err}
	}
	r.unverified.until = time.Time{} // a new file must be loaded at once
	return r.reloadIfDue(ctx, contents)
}

func (r *Runner) check(ctx context.Context, file string) error {
	if len(r.cfg.Check) == 0 {
		return nil
	}
	output, err := r.command(ctx, r.cfg.Check, file, r.cfg.CheckTimeout)
	if err != nil {
		return &failure{state: BadCheck, err: fmt.Errorf("the new file failed its check: %w; the old file was kept", err),
			output: output}
	}
	return nil
}

// reloadIfDue runs the reload command after the file was replaced. A marker file remains until that
// has succeeded.
func (r *Runner) reloadIfDue(ctx context.Context, contents []byte) error {
	if _, err := os.Stat(r.marker()); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if r.postponeReload() {
		return nil
	}
	if err := r.reload(ctx, contents); err != nil {
		return err
	}
	if err := os.Remove(r.marker()); err != nil {
		return failed(NotReloaded, "cannot delete the reload marker file: %w", err)
	}
	return nil
}

func (r *Runner) reload(ctx context.Context, contents []byte) error {
	if len(r.cfg.Reload) == 0 {
		return nil
	}
	before := ""
	if r.cfg.Socket != "" {
		var err error
		before, err = r.workers(ctx) // an HAProxy that is not running yet has no workers, so every worker is new
		if err != nil && time.Now().Before(r.unverified.until) {
			return r.unverified.err
		}
	}
	output, err := r.command(ctx, r.cfg.Reload, r.cfg.Destination, r.cfg.ReloadTimeout)
	succeeded := err == nil
	if succeeded && r.cfg.Socket != "" {
		err = r.newWorkers(ctx, before)
	}
	if err != nil {
		err = &failure{state: NotReloaded, err: fmt.Errorf("the new file is in place, but the reload failed: %w", err),
			output: output}
		if succeeded && errors.Is(err, ErrSocket) {
			delay := min(2*max(r.unverified.delay, r.cfg.Retry), maxReloadPause)
			r.unverified = unverifiedReload{delay: delay, until: time.Now().Add(delay), err: err}
		}
		return err
	}
	r.unverified = unverifiedReload{}
	r.switchAgain(ctx, Assignments(contents))
	return nil
}

// marker returns the path of the file that exists while a reload is due.
func (r *Runner) marker() string {
	return filepath.Join(filepath.Dir(r.cfg.Destination), "."+filepath.Base(r.cfg.Destination)+".reload-due")
}

func (r *Runner) mode() fs.FileMode {
	if r.cfg.Permissions != 0 {
		return r.cfg.Permissions
	}
	if info, err := os.Stat(r.cfg.Destination); err == nil {
		return info.Mode().Perm()
	}
	return defaultMode
}

func (r *Runner) modeHolds() bool {
	info, err := os.Stat(r.cfg.Destination)
	return err == nil && info.Mode().Perm() == r.mode()
}

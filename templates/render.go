package templates

import (
	"context"
	"io"
	"os"
	"path/filepath"
)

// Render renders one file once, or until ctx ends. A dry run checks the file and writes it to out.
// It changes nothing.
func Render(ctx context.Context, cfg Config, once, dryRun bool, out io.Writer) error {
	r, err := New(cfg)
	if err != nil {
		return err
	}
	if dryRun {
		r.dry = out
	}
	if once || dryRun {
		return r.Once(ctx)
	}
	r.Run(ctx)
	return nil
}

// renderDry checks the new content and prints it.
func (r *Runner) renderDry(ctx context.Context, contents []byte) error {
	dir, err := os.MkdirTemp("", "remora-render-*")
	if err != nil {
		return failed(NotWritten, "cannot write a temporary file for the check: %w", err)
	}
	defer os.RemoveAll(dir)
	tmp := filepath.Join(dir, filepath.Base(r.cfg.Destination))
	if err := os.WriteFile(tmp, contents, defaultMode); err != nil {
		return failed(NotWritten, "cannot write a temporary file for the check: %w", err)
	}
	if err := r.check(ctx, tmp); err != nil {
		return err
	}
	if _, err := r.dry.Write(contents); err != nil {
		return &failure{state: NotWritten, err: err}
	}
	return nil
}

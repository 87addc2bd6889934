package lab

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// BuildCommit builds Remora from a commit in the git history, and returns the path of the program.
// Its version is the commit. The program stays in the user's cache directory.
func BuildCommit(ctx context.Context, commit string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("build commit %s: %w", commit, err)
	}
	dir := filepath.Join(cache, "remora-lab", "commits")
	program := filepath.Join(dir, "remora-"+commit)
	if _, err := os.Stat(program); err == nil {
		return program, nil
	}
	if err := buildCommit(ctx, commit, program); err != nil {
		return "", fmt.Errorf("build commit %s: %w", commit, err)
	}
	return program, nil
}

func buildCommit(ctx context.Context, commit, program string) error {
	root, err := moduleRoot()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(program), 0o755); err != nil {
		return err
	}
	// On the same disk, so that the program appears at once.
	work, err := os.MkdirTemp(filepath.Dir(program), "build-*")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	run := func(args ...string) error {
		cmd := exec.CommandContext(ctx, args[0], args[1:]...)
		cmd.Dir = work
		if text, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%v: %w: %s", args, err, text)
		}
		return nil
	}
	if err := run("git", "-C", root, "archive", "--output", filepath.Join(work, "source.tar"), commit); err != nil {
		return fmt.Errorf("%w; a shallow clone needs `git fetch --unshallow`", err)
	}
	if err := run("tar", "-xf", "source.tar"); err != nil {
		return err
	}
	if err := run("go", "build", "-buildvcs=false", "-ldflags", "-w -X main.version="+commit, "./cmd/remora"); err != nil {
		return err
	}
	return os.Rename(filepath.Join(work, "remora"), program)
}

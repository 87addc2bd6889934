package lab

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"syscall"
)

// inside calls f on the thread that sees the lab's mounts. It blocks the start of all processes, so
// f must not wait for a stalled disk.
func (l *Lab) inside(f func() error) error {
	_, leave, err := l.enter(context.Background())
	if err != nil {
		return err
	}
	defer leave()
	l.spawner.run(func() { err = f() })
	return err
}

// Run runs a command on a host and waits for its end. The command sees the lab's disks and host
// names. The errors are those of [exec.Cmd.Run].
func (l *Lab) Run(host *Host, cmd *exec.Cmd) error {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	if err := l.inside(func() error { return host.start(cmd) }); err != nil {
		return err
	}
	return cmd.Wait()
}

// Exec runs a program of the system that sees the lab's disks. Its output is part of the error.
func (l *Lab) Exec(ctx context.Context, program string, args ...string) error {
	path, err := find(program)
	if err != nil {
		return err
	}
	var out bytes.Buffer
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := l.Run(nil, cmd); err != nil {
		return fmt.Errorf("%s %q: %w: %s", program, args, errors.Join(err, ctx.Err()), bytes.TrimSpace(out.Bytes()))
	}
	return nil
}

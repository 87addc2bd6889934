package lab

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Disk is an ext4 file system on a loop device that can be filled, stalled, or lose its power. It
// is mounted in a mount namespace, so only processes of the lab see it, and it disappears with
// them.
type Disk struct {
	lab        *Lab
	image, dir string

	mu     sync.Mutex
	resume func() error // nil unless the disk is stalled
}

const ballastName = ".ballast"

// The request that stops a file system, and its flag to write nothing more. See fs/ext4/ioctl.c of
// Linux.
const (
	ext4Shutdown   = 0x8004587d
	ext4NoLogFlush = 2
)

// DisksAvailable returns why this process cannot create a Disk, or nil if it can.
func DisksAvailable() error {
	if os.Geteuid() != 0 {
		return errors.New("it needs root")
	}
	if !canOpen("/dev/loop-control") {
		return errors.New("it needs loop devices")
	}
	if missing := missingOf(diskNeeds); len(missing) > 0 {
		return fmt.Errorf("it needs the Debian packages %v", missing)
	}
	return nil
}

func canOpen(device string) bool {
	f, err := os.OpenFile(device, os.O_RDWR, 0)
	return err == nil && f.Close() == nil
}

// private gives the spawner's thread a mount namespace of its own, once.
func (s *spawner) private() error {
	if s.mounts {
		return nil
	}
	if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
		return fmt.Errorf("make a mount namespace: %w", err)
	}
	// Later mounts are not visible outside the namespace.
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return fmt.Errorf("make the mounts private: %w", err)
	}
	s.mounts = true
	return nil
}

// disk mounts a disk of the given size at a directory that belongs to the account of the servers.
func (l *Lab) disk(ctx context.Context, dir string, size int64) (*Disk, error) {
	d := &Disk{lab: l, image: dir + ".img", dir: dir}
	if err := d.create(ctx, size); err != nil {
		return nil, fmt.Errorf("mount a disk at %s: %w", dir, err)
	}
	return d, nil
}

func (d *Disk) create(ctx context.Context, size int64) error {
	if err := DisksAvailable(); err != nil {
		return err
	}
	if err := errors.Join(os.MkdirAll(d.dir, 0o700), os.WriteFile(d.image, nil, 0o600),
		os.Truncate(d.image, size), d.lab.inside(d.lab.spawner.private)); err != nil {
		return err
	}
	if err := d.lab.Exec(ctx, "mkfs.ext4", "-q", "-m0", "-b4096", "-N2048", "-Jsize=4", "-Elazy_journal_init=1",
		d.image); err != nil {
		return err
	}
	if err := d.mount(ctx); err != nil {
		return err
	}
	return d.lab.inside(func() error {
		return errors.Join(os.Remove(filepath.Join(d.dir, "lost+found")), d.lab.account.own(d.dir))
	})
}

func (d *Disk) mount(ctx context.Context) error {
	return d.lab.Exec(ctx, "mount", "-n", "-o", "loop,noinit_itable", d.image, d.dir)
}

// Fill uses up all free space.
func (d *Disk) Fill() error {
	return d.lab.inside(func() error {
		ballast, err := os.OpenFile(filepath.Join(d.dir, ballastName), os.O_CREATE|os.O_WRONLY, 0o600)
		if err != nil {
			return fmt.Errorf("fill a disk: %w", err)
		}
		defer ballast.Close()
		for size, more := int64(0), int64(1<<30); more >= 4096; {
			switch err := unix.Fallocate(int(ballast.Fd()), 0, size, more); {
			case err == nil:
				size += more
			case errors.Is(err, unix.ENOSPC):
				more /= 2
			default:
				return fmt.Errorf("fill a disk: %w", err)
			}
		}
		return nil
	})
}

// Free releases the space that Fill used.
func (d *Disk) Free() error {
	return d.lab.inside(func() error { return os.RemoveAll(filepath.Join(d.dir, ballastName)) })
}

// Sync writes all cached data to the disk, so that a later power failure does not lose them.
func (d *Disk) Sync(ctx context.Context) error { return d.lab.Exec(ctx, "sync", "-f", d.dir) }

// Stall blocks every write until Resume. A process that waits for such a write cannot be killed.
func (d *Disk) Stall() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.resume != nil {
		return nil
	}
	fsfreeze, err := find("fsfreeze")
	if err != nil {
		return err
	}
	// The shell ends the stall when its input is closed. That also happens if this process is killed.
	guard := exec.Command("sh", "-c", `trap '' INT TERM HUP PIPE; "$0" -f "$1" || exit; echo; read _; "$0" -u "$1"`,
		fsfreeze, d.dir)
	guard.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // a signal to our process group must not end it
	input, _ := guard.StdinPipe()                          // both fail only for a command that was started
	output, _ := guard.StdoutPipe()
	if err := d.lab.inside(guard.Start); err != nil {
		return fmt.Errorf("stall a disk: %w", err)
	}
	if _, err := bufio.NewReader(output).ReadByte(); errors.Is(err, io.EOF) {
		return fmt.Errorf("stall a disk: fsfreeze: %w", guard.Wait())
	}
	resume := sync.OnceValue(func() error { return errors.Join(input.Close(), guard.Wait()) })
	d.resume = resume
	return d.lab.onClose(resume) // it runs before the processes are killed
}

// Resume ends a stall.
func (d *Disk) Resume() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if resume := d.resume; resume != nil {
		d.resume = nil
		return resume()
	}
	return nil
}

// FailPower kills the process that uses the disk, and discards all that was not synced.
func (d *Disk) FailPower(ctx context.Context, user *Process) error {
	if user.Running() {
		if err := user.Freeze(); err != nil { // it must not see the errors of the stopped file system
			return err
		}
	}
	err := d.lab.inside(func() error {
		root, err := os.Open(d.dir)
		if err != nil {
			return err
		}
		defer root.Close()
		return unix.IoctlSetPointerInt(int(root.Fd()), ext4Shutdown, ext4NoLogFlush)
	})
	if err = errors.Join(err, user.Kill()); err != nil {
		return fmt.Errorf("stop the disk of %s: %w", user.Name, err)
	}
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	err = Eventually(ctx, "the disk of "+user.Name+" to be unused", 10*time.Millisecond, func() (bool, string) {
		err := d.lab.inside(func() error { return unix.Unmount(d.dir, 0) })
		return err == nil, fmt.Sprint(err)
	})
	if err != nil {
		return err
	}
	return d.mount(ctx)
}

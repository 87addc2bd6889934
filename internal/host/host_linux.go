package host

import (
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Supported returns an error if the sidecar cannot run on this operating system.
func Supported() error { return nil }

// KillGroupOnCancel lets a command run in a process group of its own, which is killed when the
// context of the command ends.
func KillGroupOnCancel(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
}

// Freeze sends SIGSTOP to a process.
func Freeze(pid int) error { return syscall.Kill(pid, syscall.SIGSTOP) }

// Kill sends SIGKILL to a process.
func Kill(pid int) error { return syscall.Kill(pid, syscall.SIGKILL) }

// Owner returns the user and group IDs of a file; -1 if they are unknown.
func Owner(info fs.FileInfo) (uid, gid int) {
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		return int(stat.Uid), int(stat.Gid)
	}
	return -1, -1
}

// DiskSpace returns the free and the total bytes of the file system of a directory.
func DiskSpace(dir string) (free, total uint64, err error) {
	var disk unix.Statfs_t
	err = unix.Statfs(dir, &disk)
	return disk.Bavail * uint64(disk.Bsize), disk.Blocks * uint64(disk.Bsize), err
}

// MaxOpenFiles returns how many files the process may open.
func MaxOpenFiles() (uint64, error) {
	var limit syscall.Rlimit
	err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit)
	return limit.Cur, err
}

// Clocks reads the monotonic clock, and the one that also counts while the host is suspended.
func Clocks() (monotonic, boot time.Duration) {
	read := func(id int32) time.Duration {
		var ts unix.Timespec
		if err := unix.ClockGettime(id, &ts); err != nil {
			panic(fmt.Sprintf("read clock %d: %v", id, err)) // every Linux since 2.6.39 has both
		}
		return time.Duration(ts.Nano())
	}
	return read(unix.CLOCK_MONOTONIC), read(unix.CLOCK_BOOTTIME)
}

// BindToParent makes a command start in a process group of its own, and makes the kernel kill it
// when the thread that starts it ends.
func BindToParent(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

// KillGroup kills all processes in the group of a started command. They may have ended already.
func KillGroup(cmd *exec.Cmd) { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }

// IsOwn reports whether this process has opened a connection to a Unix socket.
func IsOwn(conn *net.UnixConn) (isOwn bool) {
	if raw, err := conn.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { // then the result is false
			peer, err := syscall.GetsockoptUcred(int(fd), syscall.SOL_SOCKET, syscall.SO_PEERCRED)
			isOwn = err == nil && int(peer.Pid) == os.Getpid()
		})
	}
	return isOwn
}

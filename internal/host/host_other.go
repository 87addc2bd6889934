//go:build !linux

package host

import (
	"errors"
	"io/fs"
	"net"
	"os/exec"
	"time"
)

var errUnsupported = errors.New("this command runs on Linux only")

// Supported returns an error, because the sidecar runs on Linux only.
func Supported() error { return errUnsupported }

// KillGroupOnCancel does nothing: only the command itself is killed.
func KillGroupOnCancel(*exec.Cmd) {}

// Freeze returns an error.
func Freeze(int) error { return errUnsupported }

// Kill returns an error.
func Kill(int) error { return errUnsupported }

// Owner returns -1.
func Owner(fs.FileInfo) (uid, gid int) { return -1, -1 }

// DiskSpace returns an error.
func DiskSpace(string) (free, total uint64, err error) { return 0, 0, errUnsupported }

// MaxOpenFiles returns an error.
func MaxOpenFiles() (uint64, error) { return 0, errUnsupported }

// Clocks returns 0.
func Clocks() (monotonic, boot time.Duration) { return 0, 0 }

// BindToParent does nothing.
func BindToParent(*exec.Cmd) {}

// KillGroup does nothing.
func KillGroup(*exec.Cmd) {}

// IsOwn returns false.
func IsOwn(*net.UnixConn) bool { return false }

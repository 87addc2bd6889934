package consensus

import (
	"errors"
	"fmt"
	"io/fs"
	"syscall"
)

// FileError contains the file, the problem and its solution.
type FileError struct {
	Path string
	Err  error
}

// Error implements error.
func (e *FileError) Error() string {
	problem := e.Err
	if inner := (*fs.PathError)(nil); errors.As(problem, &inner) && inner.Path == e.Path {
		problem = inner.Err
	}
	return fmt.Sprintf("%s: %v; %s", e.Path, problem, advice(problem))
}

// Unwrap returns the problem.
func (e *FileError) Unwrap() error { return e.Err }

func advice(err error) string {
	for _, a := range []struct {
		problem error
		advice  string
	}{
		{ErrDamagedDir, "stop this sidecar, run `remora node reset`, and start the sidecar again. It will fetch its " +
			"data from the other nodes. Reset only one node at a time"},
		{syscall.ENOSPC, "free some space on the file system, or some inodes if `df -i` shows none"},
		{syscall.EDQUOT, "raise the disk quota or free some space"},
		{syscall.EROFS, "check the kernel log to see why the file system is read-only, and then make the file system " +
			"writable"},
		{syscall.EIO, "check the disk; the kernel log has the details"},
		{syscall.EMFILE, "raise the open files limit (LimitNOFILE in the systemd unit)"},
		{fs.ErrPermission, "make Remora's user the owner of the file and its directory"},
	} {
		if errors.Is(err, a.problem) {
			return a.advice
		}
	}
	return "check the file and its file system"
}

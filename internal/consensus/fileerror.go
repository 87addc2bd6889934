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
	return fmt.Sprintf("%s: %v: %s", e.Path, problem, advice(problem))
}

// Unwrap returns the problem.
func (e *FileError) Unwrap() error { return e.Err }

func advice(err error) string {
	for _, a := range []struct {
		problem error
		advice  string
	}{
		{ErrDamagedDir, "stop this node, move the directory away and start the node: it gets its data from the others; do this on one node at a time"},
		{syscall.ENOSPC, "free some space on the file system"},
		{syscall.EDQUOT, "raise the disk quota or free some space"},
		{syscall.EROFS, "make the file system writable; the kernel's log says why it is not"},
		{syscall.EIO, "check the disk; the kernel's log has the details"},
		{syscall.EMFILE, "raise the limit of open files, in the systemd unit LimitNOFILE"},
		{fs.ErrPermission, "make the user that runs Remora the owner of the file and its directory"},
	} {
		if errors.Is(err, a.problem) {
			return a.advice
		}
	}
	return "check the file and its file system"
}

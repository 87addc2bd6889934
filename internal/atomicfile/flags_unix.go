//go:build unix

package atomicfile

import "syscall"

// readFlags make the opening of a symbolic link fail, and that of a pipe return at once.
const readFlags = syscall.O_NOFOLLOW | syscall.O_NONBLOCK

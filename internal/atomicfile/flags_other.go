//go:build !unix

package atomicfile

// readFlags is empty, because no sidecar runs on this system.
const readFlags = 0

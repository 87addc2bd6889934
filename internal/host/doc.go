// Package host contains the system calls that differ between operating systems. The sidecar runs on
// Linux only. On other systems the functions are placeholders, so that the CLI builds there.
package host

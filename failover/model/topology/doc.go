// Package topology contains the types that describe a replication cluster: the state of a
// server, the views of the sidecars, the snapshot that combines these views, the replication tree
// and the route.
//
// The package is pure: it does no I/O, starts no goroutine and reads no clock. So the same input
// always gives the same result. "Unknown" is a separate value: without a recent reading, a
// server counts neither as healthy nor as dead.
package topology

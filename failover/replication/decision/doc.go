// Package decision decides whether a recovery starts. Begin with [Decide]. The three triggers of an
// automatic failover are in triggers.go, and package promotion has the rules that can refuse it.
//
// # Readiness
//
// [Readiness] plans the failover for "the primary dies now". It compares the steps with the results
// of tests, which the leader makes through new sessions (sidecar/preflight, mysql/preflight.go).
// All interfaces show its one result. A failed test refuses a switchover. In a failover it only
// lowers the rank of a candidate.
package decision

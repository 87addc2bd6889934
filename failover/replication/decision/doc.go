// Package decision decides whether a recovery starts. [Examine] combines the results of all
// decision packages.
//
// `remora cluster analyze` calls it with a saved snapshot, and so gives the same answer on another
// machine.
//
// # Advice
//
// A reason proposes actions by their kind (failover/model/advice). decision.advise dry-runs those
// that are Remora's own commands, with the decision of that command. It drops the refused ones, and
// moves those that replace or lose data to the end. Only the table of kinds makes sentences and
// commands. diagnosis.NextStep selects the one problem that the first screen shows.
//
// # Readiness
//
// decision.runPreflight plans the failover for "the primary dies now". It compares the steps with
// the results of tests, which the leader makes through new sessions (sidecar/preflight,
// mysql/preflight.go). All interfaces show its one result. A failed test refuses a switchover. In a
// failover it only lowers the rank of a candidate.
package decision

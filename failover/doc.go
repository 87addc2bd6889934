// Package failover makes the decisions about a cluster. From a [Case], which contains the snapshot,
// the policy and the state in the ledger, it computes the findings, the decision and the remaining
// steps.
//
// The package is pure: no I/O, no goroutine, no clock. So the same case always gives the same
// result. The number of the current step is stored nowhere. After an interruption, the next leader
// compares the new snapshot with the intent, and gets the remaining steps.
//
// Each question has its own exported function and files:
//
//   - What is wrong? [Analyze]: catalogue.go and problems_*.go. [AssessWrites]: writes.go.
//   - What starts now, or why does nothing start? [Decide]: decide.go and switchover.go.
//   - Who can become primary? [Candidates]: rules*.go, candidate.go and choice.go.
//   - Which steps remain? [Remaining]: plan*.go, durability.go and regroup.go.
//   - What can be repaired without a recovery? [Repairs]: repairs*.go and rejoin.go.
//
// What differs between clusters with and without GTID is in positioning.go.
//
// All functions use the type facts: a case together with the values that several of them need.
package failover

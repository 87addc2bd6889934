// Package model defines the input and the results of the decisions about a cluster. A [Input]
// contains the snapshot, the policy and the state in the ledger. A [Examination] contains the
// findings, the decision and the remaining steps.
//
// Each package below answers one question, and imports only those above it in this list:
//
//   - assess: what is true of each server, and of each pair of replica and source?
//   - promotion: which replica is promoted?
//   - routing: which servers get writes and reads?
//   - guard: what does a step destroy or change, and may it run?
//   - repair: what can be repaired without a recovery?
//   - moves: how does an operator's request change replicas?
//   - plan: which steps of the open recovery remain?
//   - diagnosis: what is wrong, and can clients write?
//   - decision: what starts now, or why does nothing start?
//
// All of them are pure: no I/O, no goroutine, no clock. So the same case always gives the same
// result. Their tests share a builder for cases, and are in package decision.
//
// # Waived rules and the guarantee
//
// An intent stores the rules that its command has listed, and a guarantee
// (failover/model/guarantee.go). A decision asks for the one rule that concerns it, never whether
// the recovery is forced. The guarantee starts as Cluster.Guarantee, which the readiness and the
// dry run also use. The ledger can only weaken it: when a rule that protects data is waived, and
// when the route is committed. The record, the notices and the alerts take the loss from it.
//
// # Temporary changes
//
// A leader can die between any two statements. So the adapter announces a temporary change
// (model.Change), and the leader commits it before the statement is sent. The values come from the
// adapter's own reading, never from that of the plan. Each server has one list of such changes,
// Record.Undo, with their earlier values (failover/model/undo.go). A repair undoes them, and
// Cluster.isUndone says when one has ended by itself.
package model

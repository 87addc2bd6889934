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
package model

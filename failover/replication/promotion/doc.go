// Package promotion decides which replica becomes the primary. The rules_ files have one entry for
// each reason against a candidate, choice.go ranks the others, and acknowledged.go refuses a choice
// that could lose acknowledged transactions.
//
// Incomparable GTID sets are never ranked. If another replica received more, the new primary first
// gets its transactions. That replica must apply them first, so Remora ends the sessions that block
// its applier.
//
// Force lifts refusals only if no choice is possible without it (force.go). The intent waives only
// those rules.
package promotion

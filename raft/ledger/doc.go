// Package ledger contains the state that Raft replicates to all sidecars, and the commands that
// change it.
//
// The package is pure: no I/O, no goroutine, no clock, no randomness. The state depends only on the
// log of commands. So all nodes that have applied the same commands have the same state, and encode
// it to the same bytes. Times are part of the commands.
//
// The ledger guarantees for every sequence of commands:
//
//   - Epochs only increase. An epoch is the Raft index of the entry that set it, plus [State.Base].
//   - A cluster has at most one open intent.
//   - Only an intent replaces the writer in a route. It must have started with exactly this writer.
//   - A command that is applied twice changes nothing the second time, and has the same result.
//   - A refused command changes nothing. The refusal says what was requested, the reason, and the
//     current state.
//
// The ledger does not know the servers and the proxies. It does not guarantee that an intent is
// useful, that a proxy has applied a route, or that a server has the role that the route gives it.
//
// A [State] is copied on write. [State.Clone] is cheap, and later commands never change data that a
// clone contains. So a reader can keep a clone for any time.
//
// # Old formats
//
// Old formats are migrated when a log entry or a snapshot is decoded (raft/ledger/legacy.go). Files
// are never rewritten. A node stops at an entry that it cannot decode, and then answers no user.
// The leader commits a command without the parts of each ledger.Feature that the fleet's format
// lacks.
package ledger

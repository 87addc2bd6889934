// Package leader does the work of the leader. A [Term] begins when this node wins an election and
// ends when it loses the leadership. It has one [Controller] for each cluster.
//
// A controller repeats one cycle, see Controller.cycle: it collects what all sidecars reported
// ([Controller.InputOf]), lets package failover examine it, and executes the decision. Each
// component of a controller has one task:
//
//   - refresher requests new readings of servers before a change, and schedules the next cycle
//   - runner runs all steps and records their attempts; executor executes one step
//   - recovery executes the plan of the open recovery
//   - sessions keeps a session for steps on each server, and ends those of former leaders
//   - repairs starts the repairs that are due, beside the cycle
//   - hookRunner runs the hooks of an operator
//   - outages records outages of the primary that end without a failover
//   - discovery finds servers and records their identities
//   - preparer waits for long transactions and for proxies before a switchover
//   - operations executes long operations, and dataCloner their copies
//
// # What a former leader can still do
//
// The leader sends each request that changes a server shortly after a quorum confirmed the
// leadership, see [Consensus.Confirm]. When a term ends, the contexts of all its actions end, and
// their connections are closed. That discards a request that the network has not delivered.
//
// Only a session with the leader's lock on its server sends several statements in one request. It
// took the lock before a quorum round. So the next leader finds it, and ends it before it relies on
// a reading of that server. If it cannot, the readings prove nothing about replication there.
//
// So each connection can execute at most one statement too late: one that a paused process was
// allowed to send, or one that waits in the server. The next leader corrects the effect:
//
//   - A server was set writable: no proxy routes writes to it, and the leader sets it read-only.
//   - The primary was set read-only after a rollback: the leader sets it writable again if that
//     happened within a minute.
//   - Replication was stopped or points to another source: the leader repairs it. A stop after the
//     end of the recovery looks like that of an operator, so the leader only reports it.
//   - Semi-sync was changed: the leader sets it as the policy says.
//   - Sessions were ended (one request ends up to 50): their clients connect again.
//
// None of these statements can cause writes to two primaries. An acknowledged write can be lost in
// only one case: semi-sync was switched off too late, the switchover was rolled back, and the
// primary is lost before the new leader reads it.
package leader

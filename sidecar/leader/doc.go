// Package leader does the work of the leader. A [Term] begins when this node wins an election and
// ends when it loses the leadership. It has one [Controller] for each cluster.
//
// A controller repeats one cycle, see Controller.cycle: it collects what all sidecars reported
// ([Controller.InputOf]), lets package decision examine it, and executes the decision. Each package
// below this one has one task:
//
//   - survey collects the input, requests new readings, and schedules the next cycle
//   - runner executes all steps, and records their attempts
//   - recovery executes the plan of the open recovery
//   - heartbeat measures commits and replicas
//   - discovery finds servers, and records their identities
//   - hookrun runs the hooks of an operator
//   - history records outages, and counts recoveries
//   - cloning replaces the data of a server
//
// This package keeps the cycle, the requests of operators, long operations, sites and the fleet's
// members.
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
//   - Semi-sync was changed: the leader sets it as the policy says. A lowering needs the lock.
//   - Sessions were ended (one request ends up to 50): their clients connect again.
//
// None of these statements can cause writes to two primaries. An acknowledged write can be lost in
// only one case: semi-sync was switched off too late, the switchover was rolled back, and the
// primary is lost before the new leader reads it.
//
// # Steps and slow readings
//
// One runner runs all steps, and keeps one record of their attempts (sidecar/leader/runner). The
// steps of a recovery start at once, and cancel all others except saves, clones and an operator's
// revert. A command waits for the short steps on its server. After any other conflict, a step is
// planned again.
//
// Repairs run beside the loop. They never open a server except the primary of the route. A clone
// becomes a long operation.
//
// One sampler schedules the slow readings (internal/sample): tests of logins, scheduled events,
// process lists, the queries of a policy, the names in the proxies, and the upstream. No cycle
// waits for them. Only the rows of the heartbeats are read in step with their writes. The doctor
// uses the samples of logins, and reads the settings when it is asked.
//
// # Holds
//
// Throttling lets a slow target catch up before the pause. The leader asks each proxy for a short
// hold (sidecar/leader/catchup.go). A hold is no route: it is never stored, and its sidecar ends it
// by applying the present route (sidecar/proxy/hold.go). The attempts before a pause are holds too
// (sidecar/leader/recovery/attempts.go). They prove nothing, so the plan waits for the transactions
// again under the stored pause.
//
// # Handover
//
// A leader that gets the reports of no majority for one lease transfers the leadership, even if
// Raft still works (sidecar/leader/handover.go).
//
// # Large fleets
//
// The leader looks less often at clusters in which nothing happens. No server is dead before every
// reachable sidecar has tried it. When many clusters fail at once, their Raft commits and their
// loads of ProxySQL are grouped.
package leader

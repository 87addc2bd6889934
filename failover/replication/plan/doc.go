// Package plan computes the steps that remain of the open recovery. The number of the current step
// is stored nowhere: after an interruption, the next leader compares a new snapshot with the
// intent.
//
// # A failover
//
// Below, A is the old primary, B the new one, and C another replica. B must commit a test write
// before it becomes writable.
//
// With semi_sync, B and C first stop receiving from A, which then cannot commit. So B opens and C
// moves to it while the proxies are still being fenced. The route waits a moment (plan.Grace) for
// the proxies whose sidecars report, and the first commit on B waits for C. If a sidecar is silent,
// or if A could still commit, C moves before B opens. If C fails during its move, the failover
// waits for it, unless the route is already committed.
//
// A delayed or cancelled failover returns to A if that is safe
// (failover/replication/plan/reopen.go). The intent records the direction, and gets a new epoch
// with each change of it. The replicas keep their relay logs.
//
// Without GTID the leader reads the position of B in the binary logs of both servers and stores it
// with the intent, because B forgets its source.
//
// # A switchover
//
// A switchover has the same stages, but A still works. With semi-sync, the replicas that B needs
// follow B first, while clients still write to A. Then the proxies pause writes, A becomes
// read-only, and B applies the last transactions. If a step fails before the point of no return,
// the leader opens A again. If A dies, the switchover continues as a failover where an automatic
// failover is allowed. Otherwise it is rolled back at its deadline. The same applies if A returns
// without transactions that a replica has. A rollback opens a restarted A only if Remora knows of
// no server that may have more. Otherwise a repair or a failover follows. If Remora cannot read A
// for 30 s although it is not dead, the proxies send writes to it again without that check. These
// writes fail if A is already read-only, until it is writable again.
//
// # A silent proxy
//
// While the servers confirm its route, a silent proxy may still send writes to the old primary.
// Unless that server is read-only or the durability fence holds, a failover adds three steps
// (failover/replication/plan/silent.go):
//
//  1. It lets the new primary apply its relay log, and removes its source.
//  2. It moves other replicas to it until no majority is left for the old route, not even after a
//     restart. If one cannot follow, it removes that replica's source. The leader does not know
//     which route the proxy has. So the ledger keeps the servers that all such routes list
//     (promotable) and those that any lists (ever_listed), until all sidecars have stored the
//     newest one. If too few can be changed, the leader refuses and names the proxy.
//  3. It waits for lease.ttl + lease.fence_time, until all earlier confirmations have expired.
//
// # The durability fence
//
// With semi-sync, a failover first stops the receivers of the replicas. When fewer can acknowledge
// than the old primary waits for, no client can get a commit from it.
//
// The fence counts a replica as stopped only if it was read after the intent and does not receive
// from the old primary. The last state of the old primary must show that semi-sync was active, with
// a timeout of a month or more. Otherwise the leader waits for the leases, and the plan says why
// (Cluster.WhyMayCommit).
//
// A restart undoes the stop of a replica. So before the route ignores a proxy, it waits until the
// stopped replicas follow the new primary, or have no source (secureFence).
//
// If one of these replicas receives from the old primary again before the route is committed,
// Remora stops it again. If it has received more than the new primary, Remora sets that primary
// read-only and repeats the choice and the promotion. This needs GTIDs. It is not possible after
// the new primary has committed a transaction, which a scheduled event can do before any client
// does.
//
// A stopped replica that becomes unreadable may have restarted unnoticed. Its last reading
// therefore counts only if it is later than the fence of all proxies (Cluster.QuorumFor). Otherwise
// the failover waits for that replica or for the old primary, and undoes a promotion that has no
// route. A silent proxy never counts as fenced for this, and a new leader has no earlier readings.
//
// The fence depends on the configuration of the old primary. Set read_only=1 in the configuration
// file of every server, so that none starts writable.
//
// # The waits of a recovery
//
// After each attempt, the leader reads the servers and plans again. A wait without a limit protects
// data or the single writer, and the status names what a person can do. Before the point of no
// return, `remora recovery cancel` stops each of these waits, and a failover reopens a complete old
// primary after 5 s. Most fixed limits grow with the round trip to the server.
//
// A recovery waits for:
//
//   - The hooks before it. Limit: the timeout of each hook. It does not start, unless the hook may
//     fail or the request overrides it.
//   - Servers with more data than a candidate that has just started (async). Limit: lag.wait. It
//     starts, and reports the loss.
//   - Proxies that report, while the durability fence holds. Limit: 500 ms. It continues without
//     them.
//   - A proxy whose sidecar is silent, or cannot store the route. Limit: its lease, then lease.ttl
//     plus lease.fence_time. It continues.
//   - Such a proxy, if too few replicas can leave the old primary. Limit: none. Start the sidecar,
//     or run `remora node confirm-fenced`.
//   - A ProxySQL that its sidecar cannot change. Limit: none. The durability fence,
//     proxysql.fencing or a restart of ProxySQL ends it.
//   - A read-only old primary, in a cluster without proxies. Limit: 30 s. It continues.
//   - The relay log of the candidate. Limit: measured progress, in attempts of 5 s. An equal
//     replica that is ready takes over; after lag.wait, any equal one does.
//   - A donor, under async. Limit: lag.max. It continues, and reports the loss.
//   - A donor, under semi_sync. Limit: measured progress. `remora failover --to` can name another
//     server.
//   - An unreadable replica that may have acknowledged commits. Limit: none. It or the old primary
//     returns, or `remora failover` accepts the loss.
//   - A candidate that is neither readable nor down, and may be writable. Limit: none. The sidecars
//     read it, or agree that it is down.
//   - Any candidate, after the last one was refused. Limit: none. It rolls back when the old
//     primary answers. The status names the refusals.
//   - A step that the guard refuses. Limit: none. The status shows the remedy of the refusal.
//   - The promotion and its test write. Limit: 10 s for each attempt. Another candidate takes over;
//     without one, it tries again.
//   - Semi-sync replicas to follow the candidate. Limit: 30 s; none without GTID. It continues.
//     Without GTID it rolls back when the old primary answers, or `remora failover` forces it.
//   - Stopped replicas to leave the old primary, beside an open proxy. Limit: the lease time. It
//     ends the sessions that block them, or removes their source.
//   - The replicas and the test write of a reopening. Limit: 10 s each. The failover continues, and
//     does not try that again.
//   - The old primary of a cancelled recovery. Limit: none. It returns, or `remora failover`
//     continues.
//   - A switchover: its lagging target, before the intent. Limit: measured progress, and
//     switchover.catch_up_timeout. It is refused.
//   - A switchover: the regrouping. Limit: 10 s, or half of the timeout. Writes are paused anyway.
//   - A switchover: an attempt in which all transactions end. Limit: 5 s, or half of the timeout.
//     Writes are paused anyway.
//   - A switchover: open transactions and short advisory locks. Limit: switchover.grace_period. It
//     ends them.
//   - A switchover: all steps before the promotion. Limit: switchover.timeout. It rolls back.
//   - A rollback: an unreadable old primary. Limit: 30 s; none if it is dead. Writes are routed
//     there. If it is dead, run `remora failover`.
//   - The proxies to open, after the route. Limit: 1 s. It ends.
//   - The other replicas, after the route. Limit: 30 s. It ends, and repairs do the rest.
//
// A command does not wait for a step to learn that it is refused. One that changes the recovery
// interrupts a wait for replication (sidecar/leader/interrupt.go).
package plan

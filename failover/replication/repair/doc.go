// Package repair decides what Remora corrects without a recovery: stopped replication, semi-sync
// settings, writable replicas, and servers that have to rejoin.
//
// # An old primary
//
// A recovery has taken it out of all proxies. When it answers again, [Repairs] does this:
//
//  1. It sets the server read-only, even during a pause.
//  2. It saves the transactions that the primary lacks as SQL, unless the policy forbids that
//     (saveExtra).
//  3. Under semi-sync, it waits while a proxy may still send writes to the server.
//  4. If they change no data, a MySQL primary gets empty transactions for them (injectExtra). If
//     they are heartbeats or were never acknowledged, and the file can undo them, it reverts them
//     (autoRevert).
//  5. If none is left, it lets the server replicate from the primary (sourceFor).
//  6. Otherwise it replaces the data under `rejoin: clone` (autoClone), or waits for an operator.
//
// Under `rejoin: manual`, an operator requests the last three after a failover, see [PlanRejoin].
package repair

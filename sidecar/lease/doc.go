// Package lease limits how long a proxy may route writes without the leader. The [Grantor] of the
// leader grants leases. The [Holder] of each sidecar keeps one.
//
// The holder measures its lease from before the request, the grantor from after its answer. So the
// lease always ends at the holder first. Both use a clock that also runs while the host is
// suspended. The lease ends immediately after a suspend, or if the system time jumps by more than
// 500 ms.
//
// A new leader assumes that every sidecar got a lease just before its term began. It waits for the
// longest ttl and the longest fence_time that any node registered.
//
// The first lease contains an index of the ledger. The sidecar routes nothing before its own ledger
// has reached this index, because the leader made decisions without waiting for this node. During a
// recovery, nodes get no lease if their disk fails or their ledger is behind.
//
// Without a leader, the [Keeper] lets the database servers confirm the route of each cluster. Each
// confirmation is a lease for that route. [topology.Route.Contradiction] says why this is safe.
//
// # Confirmation by the servers
//
// Each route lists the primary and the replicas that a failover may change. A dead replica is
// removed from the list, but only while all sidecars report. A voter logs in to these servers when
// a quarter of its lease is over. After half of the lease, it reads them. The primary confirms the
// route if it is writable. A replica does if it is read-only and replicates from the primary,
// directly or through others that confirm. If these are a majority of the list and include the
// primary, the lease lasts for lease.ttl from the start of that reading. The route is on disk, so
// this also works after a restart. `remora watchdog` does the same while the sidecar is dead or
// hangs.
//
// Otherwise the lease ends. The sidecar sets the writer to OFFLINE_SOFT at once, and to
// OFFLINE_HARD after half of lease.fence_time, or a quarter with proxysql.fencing
// (sidecar/proxy/fence.go). If ProxySQL does not answer, proxysql.fencing can block its clients.
//
// A voter or an agent that cannot store a route does not acknowledge it, even if it has fenced its
// proxy. Each sidecar tests its disk every second (package disk), and reports a failure. During
// a recovery the leader renews no lease of such a node, and treats it as silent with its stored
// route.
package lease

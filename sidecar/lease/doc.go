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
package lease

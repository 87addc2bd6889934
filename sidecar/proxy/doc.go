// Package proxy configures this node's ProxySQL for the routes in the ledger.
//
// Each cluster has one reconciler. Without a lease from the leader, it keeps a route while the
// servers confirm it. Otherwise it fences the writer: softly at once, and hard
// after half of the fence time (fence.go). If the admin interface does not answer, a [Cutoff] can
// block the clients or stop the process. [Watchdog] does the same from another process when the
// sidecar is dead or hangs.
//
// The newest route is on disk before the leader learns that it was applied ([Acknowledged]), so a
// restarted sidecar never applies an older one.
package proxy

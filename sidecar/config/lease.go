package config

import (
	"maps"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// ClustersWithoutLease returns the clusters, sorted, for which KeepsRouteWithoutLease is true.
func (c *Config) ClustersWithoutLease() []string {
	return xslices.Filter(slices.Sorted(maps.Keys(c.Clusters)), c.KeepsRouteWithoutLease)
}

// LongestLease limits lease.ttl and lease.fence_time, because a failover may wait for both.
const LongestLease = topology.Duration(10 * time.Minute)

// KeepsRouteWithoutLease says that the proxies of the cluster keep their route without a lease.
// Then a new primary becomes writable only after every proxy has confirmed the change. So a sidecar
// can safely use the route in its own ledger, even if the ledger is old.
func (c *Config) KeepsRouteWithoutLease(cluster string) bool {
	return c.Clusters[cluster].Policy.OnLeaseLoss == policy.LeaseLossHold
}

// AcknowledgedFile is the file in data_dir with the epochs that the node's proxy has acknowledged.
const AcknowledgedFile = "acknowledged.json"

package config

import (
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
)

// LongestLease limits lease.ttl and lease.fence_time, because a failover may wait for both.
const LongestLease = topology.Duration(10 * time.Minute)

// AcknowledgedFile is the file in data_dir with the routes that the node's proxy has acknowledged.
const AcknowledgedFile = "acknowledged.json"

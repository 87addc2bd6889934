package failover

import (
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/topology"
)

// NotKept returns the transactions that a replica lacks and a source has purged. MariaDB does not
// report which ones it has purged.
func NotKept(source, replica *topology.State) gtid.Set {
	return source.Purged.Subtract(replica.Received())
}

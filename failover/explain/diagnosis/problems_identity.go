package diagnosis

import (
	"fmt"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model/topology"
)

// identityProblems concern servers that answer at the address of another one.
var identityProblems = []Problem{
	{
		Code: "ServerReplaced", Priority: broken, Title: "An unexpected server is responding at SUBJECT",
		causes: byProbes,
		match: func(c *assess.Cluster) []hit {
			return each(c.Servers, func(i *assess.Server) (string, bool) {
				view := i.ReplacedView()
				if view == nil {
					return "", false
				}
				if i.IsEmpty() && i != c.Primary {
					return fmt.Sprintf("the server at %s is a new one without tables: %s", i.Addr, view.Error), true
				}
				return fmt.Sprintf("%s appears to have been replaced: %s", i.Addr, view.Error), true
			})
		},
	},
	{
		Code: "DuplicateServerID", Priority: broken, Title: "SUBJECT {has|have} a duplicate server ID",
		match: func(c *assess.Cluster) []hit {
			ids, uuids := map[uint32]topology.Addr{}, map[string]topology.Addr{}
			return each(c.Servers, func(i *assess.Server) (string, bool) {
				if !i.Fresh() || i.ServerID == 0 {
					return "", false
				}
				if first, twice := uuids[i.ServerUUID]; twice && i.ServerUUID != "" {
					return fmt.Sprintf("%s has the same server_uuid as %s", i.Addr, first), true
				}
				uuids[i.ServerUUID] = i.Addr
				if first, twice := ids[i.ServerID]; twice {
					return fmt.Sprintf("%s and %s both have server_id %d", i.Addr, first, i.ServerID), true
				}
				ids[i.ServerID] = i.Addr
				return "", false
			})
		},
	},
}

package diagnosis

import (
	"fmt"

	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/topology"
)

// identityProblems concern servers that answer at the address of another one.
var identityProblems = []Problem{
	{
		Code: "ServerReplaced", Priority: broken,
		Title: "A different server answers at SUBJECT",
		Meaning: "Another server answers at the address of an instance. Remora neither changes nor uses it until it " +
			"replicates from the cluster.",
		Remedy: "Make it a replica of the primary, or forget it. See docs/operations.md#a-server-was-replaced.",
		match: func(f *facts.Facts) []hit {
			return each(f.Members(), func(i *topology.Instance) (string, bool) {
				view := facts.ReplacedView(i)
				if view == nil {
					return "", false
				}
				return fmt.Sprintf("another server answers at %s: %s", i.Addr, view.Error), true
			})
		},
	},
	{
		Code: "DuplicateServerID", Priority: broken,
		Title: "SUBJECT {has|have} a duplicate server ID",
		Meaning: "Two servers have the same server_id or server_uuid. Replication between them stops, or skips " +
			"transactions without an error.",
		Remedy: "Change the server_id of one. For the same server_uuid stop one, delete its auto.cnf and start it.",
		match: func(f *facts.Facts) []hit {
			ids, uuids := map[uint32]topology.Addr{}, map[string]topology.Addr{}
			return each(f.Members(), func(i *topology.Instance) (string, bool) {
				if !i.Fresh() || i.State.ServerID == 0 {
					return "", false
				}
				if first, twice := uuids[i.State.ServerUUID]; twice && i.State.ServerUUID != "" {
					return fmt.Sprintf("%s has the same server_uuid as %s", i.Addr, first), true
				}
				uuids[i.State.ServerUUID] = i.Addr
				if first, twice := ids[i.State.ServerID]; twice {
					return fmt.Sprintf("%s has the same server_id as %s: %d", i.Addr, first, i.State.ServerID), true
				}
				ids[i.State.ServerID] = i.Addr
				return "", false
			})
		},
	},
}

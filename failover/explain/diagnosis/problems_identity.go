package diagnosis

import (
	"fmt"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/topology"
)

// identityProblems concern servers that answer at the address of another one.
var identityProblems = []Problem{
	{
		Code: "ServerReplaced", Priority: broken, Title: "An unexpected server is responding at SUBJECT",
		causes: byProbes,
		match: func(c *assess.Cluster) []hit {
			return each(c.Servers, func(s *assess.Server) (string, bool) {
				view := s.ReplacedView()
				if view == nil {
					return "", false
				}
				if s.IsEmpty() && s != c.Primary {
					return fmt.Sprintf("the server at %s is a new one without tables: %s", s.Addr, view.Error), true
				}
				return fmt.Sprintf("%s appears to have been replaced: %s", s.Addr, view.Error), true
			})
		},
	},
	{
		Code: "DuplicateServerID", Priority: broken, Title: "SUBJECT {has|have} a duplicate server ID",
		match: func(c *assess.Cluster) []hit {
			ids, uuids := map[uint32]topology.Addr{}, map[string]topology.Addr{}
			return each(c.Servers, func(s *assess.Server) (string, bool) {
				if !s.Fresh() || s.ServerID == 0 {
					return "", false
				}
				if first, twice := uuids[s.ServerUUID]; twice && s.ServerUUID != "" {
					return fmt.Sprintf("%s has the same server_uuid as %s", s.Addr, first), true
				}
				uuids[s.ServerUUID] = s.Addr
				if first, twice := ids[s.ServerID]; twice {
					return fmt.Sprintf("%s and %s both have server_id %d", s.Addr, first, s.ServerID), true
				}
				ids[s.ServerID] = s.Addr
				return "", false
			})
		},
	},
}

// orFill adds the advice for a new server, if one may answer at the address of a finding.
func orFill(c *assess.Cluster, h hit, first advice.Action) []advice.Action {
	if c.Observed || !c.MayLackAccounts(c.Server(h.server)) {
		return []advice.Action{first}
	}
	return []advice.Action{first, advice.FillEmptyServer(c.Snapshot.Cluster, h.server)}
}

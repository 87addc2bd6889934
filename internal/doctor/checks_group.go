package doctor

import (
	"slices"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

const areaReplication = "Replication"

// promotionChecks prepare servers for a promotion, which no server of a group gets. Their advice
// could stop all writes there.
var promotionChecks = []string{"binary_log", "report_host", "read_only_at_boot", "super_read_only", "server_id", "gtid",
	"durability", "event_scheduler", "versions", "clone", "candidate", "replication_account", "proxy_kills"}

// isMember says that a server is in a group.
func (s *Server) isMember() bool { return s.read() && s.is.Member() != nil }

// isNotForGroup says that a finding applies only to replication, and that its subject has none.
func (f *Facts) isNotForGroup(check *Check, h *hit) bool {
	c, _ := xslices.Find(f.Clusters, func(c Cluster) bool { return c.Name == h.cluster })
	s, _ := xslices.Find(c.Servers, func(s Server) bool { return string(s.Addr) == h.where })
	w := c.writer()
	return (w == nil || w.isMember()) && slices.ContainsFunc(c.Servers, func(s Server) bool { return s.isMember() }) &&
		(slices.Contains(promotionChecks, check.Name) ||
			check.Area == areaReplication && check.Name != "paused" && check.Name != "rehearsal" && !s.is.IsReplica())
}

var groupChecks = []Check{{
	Name: "group_member",
	look: servers(func(c *Cluster, s *Server, add adder) {
		if !s.isMember() {
			return
		}
		m, isGalera := s.is.Member(), s.is.ManagedBy() == assess.GroupName(topology.Galera)
		if isGalera && !s.is.Writable() {
			add(diagnostics.Warning, "Turn read_only off, also in the option file.", "the Galera node is read-only")
		}
		if m.Size < 3 && c.primary(s) {
			add(diagnostics.Warning, "Add a member or an arbitrator.",
				"the group has fewer than three members, so a crash ends its majority")
		}
		if !m.SharesGTIDs && s.is.HasReplicas() {
			add(diagnostics.Warning, "Set wsrep_gtid_mode = ON, log_slave_updates = ON and the same wsrep_gtid_domain_id on "+
				"all members.", "its replicas cannot move to another member").why = "Its GTIDs differ from theirs."
		}
		if c.primary(s) {
			add(diagnostics.Hint, "See docs/how-to/groups.md#what-a-failure-costs.", "%s decides when writes return after "+
				"a crash", s.is.ManagedBy()).why = "The group needs six seconds or more, and Remora cannot shorten that."
		}
	}),
}}

package doctor

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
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
	isGroup := (w == nil || w.isMember()) && slices.ContainsFunc(c.Servers, func(s Server) bool { return s.isMember() })
	if !isGroup {
		return false
	}
	if slices.Contains(promotionChecks, check.Name) {
		return true
	}
	isAboutChannels := check.Area == areaReplication && check.Name != "paused" && check.Name != "preflight"
	return isAboutChannels && !s.is.IsReplica()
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
			add(diagnostics.Warning, "Set wsrep_gtid_mode = ON, log_slave_updates = ON, and the same server_id and "+
				"wsrep_gtid_domain_id on all members.", "its replicas cannot move to another member").why = "Its GTIDs differ from theirs."
		}
		if c.primary(s) {
			add(diagnostics.Hint, "See docs/optional/groups.md#what-a-failure-costs.", "%s decides when writes return after "+
				"a crash", s.is.ManagedBy()).why = "The group needs six seconds or more, and Remora cannot shorten that."
		}
	}),
}, {
	Name: checkUnreplicated,
	look: servers(func(_ *Cluster, s *Server, add adder) {
		if s.isMember() && s.is.BinlogFilters != "" {
			add(diagnostics.Warning, "Remove binlog_do_db and binlog_ignore_db.",
				"the group does not replicate what the binary log filters exclude (%s)", s.is.BinlogFilters)
		}
		if s.isMember() && len(s.OtherEngines) > 0 {
			add(diagnostics.Warning, "Convert these tables to InnoDB.",
				"by default, Galera does not replicate the rows of %s", phrase.List(s.OtherEngines))
		}
	}),
}, {
	Name: checkGroupMonitor,
	look: proxies(func(f *Facts, _ *Node, p *Proxy, add proxyAdder) {
		for _, c := range f.Clusters {
			for _, group := range p.hostgroupsLeftBy(&c) {
				p.reportClientsOf(group, &c, add)
			}
			if limit := p.MaxQueue[c.WriterGroup]; limit > 0 && c.Policy.Readers.MaxQueue == 0 {
				add(diagnostics.Warning, c.Name, fmt.Sprintf("Set readers.max_queue to %d in the policy.", limit),
					"max_transactions_behind is %d, and no longer applies when Remora manages the group", limit)
			}
		}
	}),
}}

const checkUnreplicated, checkGroupMonitor = "group_unreplicated", "group_monitor"

// hostgroupsLeftBy returns the hostgroups that ProxySQL's monitor fills for a cluster, and Remora
// does not.
func (p *Proxy) hostgroupsLeftBy(c *Cluster) (list []int) {
	for _, rule := range p.HostgroupRules {
		if slices.Contains(rule.Groups, c.WriterGroup) {
			list = append(list, rule.Groups...)
		}
	}
	return slices.DeleteFunc(list, func(group int) bool { return group == c.WriterGroup || group == c.ReaderGroup })
}

// reportClientsOf reports an error only if queries have gone to the hostgroup. That prevents
// `manage`.
func (p *Proxy) reportClientsOf(group int, c *Cluster, add proxyAdder) {
	var clients []string
	for _, u := range p.Users {
		if u.Group == group {
			clients = append(clients, "user "+u.Name)
		}
	}
	if id, has := p.QueryRules[group]; has {
		clients = append(clients, fmt.Sprint("query rule ", id))
	}
	severity := diagnostics.Warning
	if p.Queries[group] > 0 {
		severity = diagnostics.Error
	}
	if len(clients) > 0 {
		add(severity, c.Name, fmt.Sprintf("Use hostgroup %d for reads, or %d for writes.", c.ReaderGroup, c.WriterGroup),
			"Remora does not fill hostgroup %d, so %s would have no server", group, phrase.List(clients))
	}
}

// Warnings returns the findings of a report that `remora cluster manage` shows before it changes
// anything.
func Warnings(r *diagnostics.Report) (list []string) {
	for _, f := range r.Findings {
		concernsGroup := f.Check == checkUnreplicated || f.Check == checkGroupMonitor
		text := phrase.Sentence(f.Message) + " " + f.Advice.Text
		if concernsGroup && f.Severity == diagnostics.Warning && !slices.Contains(list, text) {
			list = append(list, text)
		}
	}
	return list
}

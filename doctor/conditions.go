package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/catalogue"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/condition"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// The table in package condition decides whether a condition is met. This file gives it the facts,
// and reports its risks.

// Setup returns the evidence for the conditions. `run` is the boot ID of the server.
func (s *Server) Setup(run string) model.ServerSetup {
	x := model.ServerSetup{BootID: run, Variables: s.Variables, Persisted: s.Persisted, FromStart: map[string]string{},
		MaySetFlushLog: s.MaySetFlushLog, Privileged: s.Privileged, OtherTables: s.OtherTables, Unread: s.Unchecked,
		UnsafeAtStart: slices.Clone(s.UnsafeAtStart)}
	for _, name := range slices.Sorted(maps.Keys(s.Origins)) {
		origin := strings.ToLower(s.Origins[name])
		value, isKnown := s.Variables[name]
		if !isKnown || slices.Contains([]string{"", "sql", "dynamic"}, origin) {
			continue
		}
		x.FromStart[name] = origin
		if origin != "persisted" && condition.IsUnsafeAtStart(name, value) {
			x.UnsafeAtStart = append(x.UnsafeAtStart, name)
		}
	}
	for _, ch := range s.Channels {
		if ch.AutoFailover {
			x.FailingOver = append(x.FailingOver, ch.Name)
		}
	}
	return x
}

// findRisks asks the table about a cluster.
func (c *Cluster) findRisks(nodes []Node) {
	c.assessed = c.assess().With(func(x *model.Input) {
		x.Records, x.Observed = c.Starts, c.Observed
		for _, s := range c.Servers {
			if s.read() {
				x.ServerTests = append(x.ServerTests, model.ServerTest{Server: s.Addr, Setup: s.Setup(s.is.BootID())})
			}
		}
		for _, n := range nodes {
			if n.hasProxy() && c.WriterGroup+c.ReaderGroup > 0 {
				x.Snapshot.Proxies = append(x.Snapshot.Proxies, c.reportOf(n))
			}
		}
	})
	// These rest on the probes and the records of the leader.
	isFromLeader := func(r model.Risk) bool {
		return slices.Contains([]string{condition.Acknowledger, condition.Doubted, condition.BinlogFilters}, r.Condition)
	}
	c.risks = append(slices.DeleteFunc(c.assessed.Risks(), isFromLeader),
		xslices.Filter(c.Readiness.Risks, isFromLeader)...)
}

// reportOf returns what the sidecar of a node would report about the cluster. The required
// variables and the conflicts are missing: their checks also compare the layers of ProxySQL.
func (c *Cluster) reportOf(n Node) topology.Proxy {
	p := n.Proxy
	report := topology.Proxy{Node: n.Name, RuleUsers: slices.Concat(p.RuleUsers[c.WriterGroup], p.RuleUsers[c.ReaderGroup])}
	for _, u := range p.Users {
		if c.owns(u.Group) {
			report.Users = append(report.Users, u.Name)
		}
	}
	for _, group := range p.Servers[c.Writer] {
		if !c.owns(group) && p.isDefault(group) {
			report.OtherHostgroups = append(report.OtherHostgroups, group)
		}
	}
	if id, exists := p.RetryingRules[c.WriterGroup]; exists {
		report.RepeatsWrites = topology.DescribeRetryingRule(id, c.WriterGroup)
	}
	report.ShortLimit = p.TimeLimits.DescribeShort(c.WriterGroup)
	return report
}

func (c *Cluster) owns(group int) bool { return group == c.WriterGroup || group == c.ReaderGroup }

// isDefault reports whether a hostgroup is the default of a user, and so gets writes.
func (p *Proxy) isDefault(group int) bool {
	return slices.ContainsFunc(p.Users, func(u User) bool { return u.Group == group })
}

func (n *Node) hasProxy() bool { return n.Error == "" && n.Proxy != nil && n.Proxy.Error == "" }

// adviser adds the advice for a risk. The server is nil for a proxy.
type adviser = func(c *Cluster, s *Server, r model.Risk, h *hit)

// unmet returns a check that reports the risks of a condition as errors, and the accepted ones as
// hints.
func unmet(code string, advise adviser) func(*Facts, *hits) {
	return func(f *Facts, found *hits) {
		for i := range f.Clusters {
			c := &f.Clusters[i]
			for _, r := range xslices.Filter(c.risks, func(r model.Risk) bool { return r.Condition == code }) {
				c.report(r, advise, found.at(c.Name, r.Location()))
			}
			for _, s := range c.Servers {
				if slices.Contains(s.Unchecked, code) && s.read() {
					found.at(c.Name, string(s.Addr))(diagnostics.Hint, "Check it yourself. Remora needs SELECT on *.*, "+
						"and waits one second for the answer.", "Remora could not check the condition %s completely", code)
				}
			}
		}
	}
}

func (c *Cluster) report(r model.Risk, advise adviser, add adder) {
	if r.IsAccepted {
		add(diagnostics.Hint, "Remove the entry from `exceptions` when you have corrected this.",
			"%s; the policy accepts this", r.Message)
		return
	}
	s := c.server(r.Server)
	if r.Server != "" && (s == nil || !s.read()) {
		return // the leader has an older reading
	}
	h := add(diagnostics.Error, "", "%s", r.Message)
	h.isRisk = true
	advise(c, s, r, h)
	if x, ok := assess.ExceptionFor(r); ok && h.severity == diagnostics.Error {
		h.advice.Text = strings.TrimSpace(fmt.Sprintf("%s To accept the risk instead, add `{condition: %s, name: %q}` to "+
			"`exceptions` in the policy, and run `remora config apply`.", h.advice.Text, x.Condition, x.Name))
	}
}

func (c *Cluster) server(a topology.Addr) *Server {
	if n := slices.IndexFunc(c.Servers, func(s Server) bool { return s.Addr == a }); n >= 0 {
		return &c.Servers[n]
	}
	return nil
}

// saying returns an adviser without statements.
func saying(advice string) adviser {
	return func(_ *Cluster, _ *Server, _ model.Risk, h *hit) { h.advice.Text = advice }
}

func adviseConfirmation(c *Cluster, s *Server, _ model.Risk, h *hit) {
	h.advice.Text = model.WithNames(catalogue.OfCheck(condition.Doubted).Remedy, c.Name, s.Addr)
}

func adviseBinaryLog(_ *Cluster, s *Server, r model.Risk, h *hit) {
	h.advice.Text = "Enable log_bin in the option file and restart the server."
	if r.Item != "log_bin" {
		h.advice.Text = "Set `" + s.spelled("log_slave_updates", "log_replica_updates") + " = ON` in the option file and " +
			"restart the server."
	}
}

func adviseRows(_ *Cluster, s *Server, _ model.Risk, h *hit) {
	h.advice.Text = "The change affects only new sessions. Also set `binlog_format = ROW` in the server's option file."
	rows := model.Setting{Method: model.SetGlobal, Name: "binlog_format", Value: "ROW"}
	if s.mariadb() {
		h.onServer(s.Addr, rows)
	} else { // MySQL refuses the change while an applier runs
		h.configureApplier(s, rows)
	}
	h.fix = nil // a person decides, because applications may depend on the format
}

func adviseReadOnly(_ *Cluster, s *Server, r model.Risk, h *hit) {
	if r.Item != "" {
		h.onServer(s.Addr, model.Setting{Method: model.ResetPersist, Name: r.Item})
		return
	}
	h.advice.Text = "Set `read_only = ON` in the server's option file, and restart the server."
}

func adviseSyncing(c *Cluster, s *Server, r model.Risk, h *hit) {
	if r.Item == "" {
		h.advice.Text = "Set both to 1."
		return
	}
	canBeKept := slices.ContainsFunc(c.assessed.KeptSyncing(c.assessed.Server(s.Addr)),
		func(x model.Setting) bool { return x.Name == r.Item })
	h.advice.Text = s.optionFileAdvice()
	switch {
	case canBeKept && c.KeepsSettings:
		h.severity = diagnostics.Warning
		h.advice.Text = "Remora sets it after each start while it manages the cluster. " + h.advice.Text
	case canBeKept && c.AwaitsConsent:
		h.advice.Text += " To let Remora set it after each start, run `remora cluster manage " + c.Name + "`."
	}
	h.onServer(s.Addr, s.setting(r.Item, "1"))
	if r.Item == "innodb_flush_log_at_trx_commit" && s.mariadb() && !s.MaySetFlushLog { // only an administrator can
		h.fix = nil
	}
}

func adviseSemiSyncAtStart(_ *Cluster, s *Server, r model.Risk, h *hit) {
	h.advice.Text = "Remove " + r.Item + " from the option file, and restart the server. Remora enables it after each start."
	if !off(s.Persisted[r.Item]) {
		h.advice.Text = "Remora enables it after each start."
		h.run(diagnostics.SetVariables, diagnostics.OnServer, model.Setting{Method: model.ResetPersist, Name: r.Item}.Statement())
	}
}

func adviseStrictApplier(_ *Cluster, _ *Server, r model.Risk, h *hit) {
	if strings.HasSuffix(r.Item, "_exec_mode") {
		h.run(diagnostics.SetVariables, diagnostics.OnServer, "SET GLOBAL "+r.Item+" = 'STRICT'")
		return
	}
	h.advice.Text = "Remove " + r.Item + " from the option file and restart the server. Then compare the server's " +
		"data with the primary's."
}

func adviseFixedSource(_ *Cluster, s *Server, r model.Risk, h *hit) {
	h.change(s, autoFailover, "0", r.Item)
}

func adviseWriterGroup(c *Cluster, _ *Server, _ model.Risk, h *hit) {
	h.advice.Text = fmt.Sprintf("Route this hostgroup's clients to the writer hostgroup %d.", c.WriterGroup)
}

func adviseInnoDB(c *Cluster, s *Server, r model.Risk, h *hit) {
	t, _ := xslices.Find(s.OtherTables, func(t model.TableEngine) bool { return t.String() == r.Item })
	alter := "ALTER TABLE " + quoteName(t.Database) + "." + quoteName(t.Table) + " ENGINE = InnoDB"
	h.advice.Precondition = "The statement copies the table, and blocks its writes meanwhile."
	if c.primary(s) {
		h.run(diagnostics.ConvertTable, diagnostics.OnPrimary, alter)
		return
	}
	h.run(diagnostics.ConvertTable, diagnostics.OnServer, WithoutBinlog(s.is.SuperReadOnly, alter)...)
}

func adviseRevoke(c *Cluster, s *Server, r model.Risk, h *hit) {
	if !s.mariadb() {
		h.advice.Text = "Also set `super_read_only = ON` in the server's option file."
		h.run(diagnostics.SetVariables, diagnostics.OnServer, "SET GLOBAL super_read_only = ON")
		return
	}
	isIt := func(a model.PrivilegedAccount) bool { return a.String() == r.Item }
	grants := xslices.Filter(s.Privileged, isIt)
	isEverywhere := !slices.ContainsFunc(c.Servers, func(o Server) bool {
		return !slices.Equal(xslices.Filter(o.Privileged, isIt), grants)
	})
	h.advice.Text = "Open sessions keep the privilege. So restart each ProxySQL afterwards, or end the sessions of this " +
		"account on each server."
	h.replicated(c, s, diagnostics.RevokePrivileges, func(*Server) bool { return isEverywhere }, xslices.Map(grants, revoke)...)
}

func revoke(a model.PrivilegedAccount) string {
	from := quoteName(a.User) + "@" + quoteName(a.Host)
	if a.IsPublic() {
		from = a.User
	}
	return "REVOKE " + phrase.When(a.Role != "", "%s", quoteName(a.Role)) + phrase.When(a.Role == "", "%s ON *.*", a.Privilege) +
		" FROM " + from
}

func quoteName(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

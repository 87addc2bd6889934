package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/condition"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// assess.Conditions decides whether a condition is met. This file gives it the evidence, and
// reports its risks. The advice for a condition is in the [Check] with its code.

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

// findRisks gives the table the settings that the doctor has read.
func (c *Cluster) findRisks(nodes []Node) {
	c.assessed = c.assess()
	e := assess.Evidence{Cluster: c.assessed}
	for _, s := range c.assessed.Servers {
		e.Setups = append(e.Setups, c.evidenceOf(c.server(s.Addr)))
	}
	for _, n := range nodes {
		if n.hasProxy() && c.WriterGroup+c.ReaderGroup > 0 {
			e.Proxies = append(e.Proxies, c.reportOf(n))
		}
	}
	slices.SortFunc(e.Proxies, func(a, b topology.Proxy) int { return strings.Compare(a.Node, b.Node) })
	c.risks = append(assess.RisksIn(&e),
		xslices.Filter(c.Readiness.Risks, func(r model.Risk) bool { return assess.ConditionOf(r.Condition).NeedsLeader })...)
}

func (c *Cluster) evidenceOf(s *Server) assess.ServerEvidence {
	setup, record := model.ServerSetup{}, c.Starts.Of(s.Addr)
	if s.read() {
		setup = s.Setup(s.is.BootID())
	}
	return assess.ServerEvidence{Server: s.is, Setup: &setup, IsRelaxed: record.Undo.Has(model.RelaxedSyncing),
		UnsafeStart: record.UnsafeStart.With(s.is.BootID(), setup.UnsafeAtStart...)}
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

// saying returns an adviser without statements.
func saying(advice string) adviser {
	return func(_ *Cluster, _ *Server, _ model.Risk, h *hit) { h.advice.Text = advice }
}

// reportRisks reports the risks of the condition that has the name of the check as errors, and the
// accepted ones as hints.
func (check *Check) reportRisks(f *Facts, found *hits) {
	for i := range f.Clusters {
		c := &f.Clusters[i]
		for _, r := range xslices.Filter(c.risks, func(r model.Risk) bool { return r.Condition == check.Name }) {
			check.report(c, r, found.at(c.Name, r.Location()))
		}
		for _, s := range c.Servers {
			if slices.Contains(s.Unchecked, check.Name) && s.read() {
				found.at(c.Name, string(s.Addr))(diagnostics.Hint, "Check it yourself. Remora needs SELECT on *.*, "+
					"and waits one second for the answer.", "Remora could not check the condition %s completely", check.Name)
			}
		}
	}
}

func (check *Check) report(c *Cluster, r model.Risk, add adder) {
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
	if check.advise != nil {
		check.advise(c, s, r, h)
	} else {
		h.advice.Text = model.WithNames(check.Subject().Remedy, c.Name, r.Server)
	}
	if x, ok := assess.ExceptionFor(r); ok && h.severity == diagnostics.Error {
		h.advice.Text = strings.TrimSpace(fmt.Sprintf("%s To accept the risk instead, add `{condition: %s, name: %q}` to "+
			"`exceptions` in the policy, and run `remora config apply`.", h.advice.Text, x.Condition, x.Name))
	}
}

func (c *Cluster) server(a topology.Addr) *Server {
	return xslices.FindPointer(c.Servers, func(s *Server) bool { return s.Addr == a })
}

func quoteName(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

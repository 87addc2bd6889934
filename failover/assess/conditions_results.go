package assess

import (
	"cmp"
	"slices"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/condition"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/internal/xslices"
)

// This file finds the differences from the primary by which clients get other results on a
// replica, although it has all rows.

// WhyResultsChange is the only answer to whether clients would get other results from a server as
// the primary. It is nil if no such difference is known, or if the policy accepts each.
func (c *Cluster) WhyResultsChange(s *Server) *reason.Reason {
	risks := xslices.Filter(c.risksOf(Condition.changesResults), func(r model.Risk) bool {
		return r.Server == s.Addr && !r.IsAccepted
	})
	return reason.If(len(risks) > 0, "on %s, %s", s.Addr, xslices.Join(risks, "; ", func(r model.Risk) string { return r.Message }))
}

func (row Condition) changesResults() bool { return row.Danger == otherResults }

// mustEqualPrimary reports whether a replica may become the primary, and runs the same series. An
// upgrade changes defaults and the spelling of types.
func (c *Cluster) mustEqualPrimary(s *Server) bool {
	rule := c.Policy.Server(s.Addr)
	isCandidate := s != c.Primary && !rule.Ignore && rule.Promotion != policy.MustNot
	return isCandidate && c.Primary.WasRead() && s.Series == c.Primary.Series
}

func otherSettings(e *Evidence, s ServerEvidence, report reporter) {
	primary, found := xslices.Find(e.Setups, func(o ServerEvidence) bool { return o.Server == e.Primary })
	if !found || !e.mustEqualPrimary(s.Server) {
		return
	}
	for _, name := range condition.ResultSettings {
		if condition.ChangesResults(name, primary.Setup.Variables, s.Setup.Variables) {
			report(name, "%s is %s, but %s on the primary", name, describeSetting(s.Setup, name), describeSetting(primary.Setup, name))
		}
	}
}

func describeSetting(x *model.ServerSetup, name string) string {
	const longest = 200
	value, offsets := x.Variables[name], x.Variables[condition.TimeZoneOffsets]
	return cmp.Or(phrase.Clip(value, longest), "empty") + phrase.When(name == "time_zone" && offsets != "" && offsets != value,
		" (%s)", offsets)
}

func otherDefinitions(e *Evidence, s ServerEvidence, report reporter) {
	if t := e.tablesOf(s.Server); t != nil && e.mustEqualPrimary(s.Server) {
		for _, d := range t.Differences {
			report(d.Table, "%s of table %s is %s, but %s on the primary", d.Part, phrase.Quote(d.Table),
				cmp.Or(d.OnReplica, "missing"), d.OnPrimary)
		}
	}
}

// cannotCompare reports whether the evidence for such a condition on a server is missing now.
func (c *Cluster) cannotCompare(s *Server, code string) bool {
	if !c.Primary.WasRead() {
		return s != c.Primary
	}
	if !c.mustEqualPrimary(s) {
		return false
	}
	if code == condition.EqualSettings {
		return !s.wasTested() || !c.Primary.wasTested()
	}
	t := c.tablesOf(s)
	return (t == nil || !t.AreDefinitionsCompared) && c.getsAllTables(s)
}

// noteMissingColumns doubts a replica that lacks a column. It drops those values without an error,
// so adding the column does not end the doubt.
func (c *Cluster) noteMissingColumns(s *Server, t *model.ServerTables) {
	tables := slices.Clone(t.LackColumns)
	for _, d := range s.Record.Doubts {
		if d.Kind == model.DoubtColumnsMissing && d.Other == c.PrimaryAddr {
			tables = append(tables, d.Tables...)
		}
	}
	if len(t.LackColumns) > 0 && !c.LacksColumnDoubts {
		tables = slices.Compact(slices.Sorted(slices.Values(tables)))
		s.Record.Doubts = s.Record.Doubts.With(model.Doubt{Kind: model.DoubtColumnsMissing, Since: c.Snapshot.TakenAt,
			Other: c.PrimaryAddr, Tables: tables[:min(len(tables), model.MaxMissingTables)],
			HasMore: len(tables) > model.MaxMissingTables})
	}
}

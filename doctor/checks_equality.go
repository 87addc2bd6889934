package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/condition"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/internal/xslices"
)

// equalityChecks compare the replicas with the primary. A difference is no error, because it does
// not make a failover worse than none.
var equalityChecks = []Check{
	{
		Name:    condition.EqualSettings,
		Meaning: "A global variable differs between a replica and the primary.",
		Why:     "After a promotion, applications get the settings of the new primary.",
		Remedy:  "Set the variable to the same value on all servers, also in their option files.",
		look:    servers(otherVariables),
		advise: func(c *Cluster, s *Server, r model.Risk, h *hit) {
			h.severity = diagnostics.Warning
			h.advice.Text = "Set the same value on all servers, also in their option files. " + adviseException(r)
			if w := c.writer(); w != nil && isSettable(r.Item, w.Variables[r.Item]) {
				h.run(diagnostics.SetVariables, diagnostics.OnServer, s.setting(r.Item, literal(w.Variables[r.Item])).Statement())
			}
		},
	},
	{
		Name:    condition.EqualDefinitions,
		Meaning: "A column or a unique key of the primary is missing or different on a replica.",
		Why:     "After a promotion, statements can fail, or store other values.",
		Remedy:  "Alter the table on that server after `SET sql_log_bin = 0`.",
		advise: func(_ *Cluster, _ *Server, r model.Risk, h *hit) {
			h.severity = diagnostics.Warning
			h.advice.Text = "Alter the table on this server after `SET sql_log_bin = 0`. " + adviseException(r)
		},
	},
}

func adviseException(r model.Risk) string {
	return fmt.Sprintf("If the difference is intended, add `{condition: %s, name: %q}` to `exceptions` in the policy.",
		r.Condition, r.Item)
}

// isSettable reports whether a statement gives another server this value, with the same effect.
func isSettable(name, value string) bool {
	needsRestart := slices.Contains([]string{"lower_case_table_names", "innodb_rollback_on_timeout", "ft_min_word_len"}, name) ||
		strings.HasSuffix(name, "_token_size")
	return !needsRestart && value != "SYSTEM" && !strings.ContainsAny(value, "'\\\n")
}

func literal(value string) string {
	if _, err := strconv.ParseUint(value, 10, 64); err == nil {
		return value
	}
	return "'" + value + "'"
}

// otherVariables names the differences that are no risk. It shows no values, which can be secret.
func otherVariables(c *Cluster, s *Server, add adder) {
	w := c.writer()
	if w == nil || w == s {
		return
	}
	names := xslices.Filter(slices.Sorted(maps.Keys(s.Variables)), func(name string) bool {
		isRisk := slices.ContainsFunc(c.risks, func(r model.Risk) bool { return r.Server == s.Addr && r.Item == name })
		return condition.Differs(name, w.Variables, s.Variables) && !condition.MayDiffer(name) && !isRisk
	})
	// Between series many defaults differ, so those that change results come first.
	slices.SortStableFunc(names, func(a, b string) int {
		return slices.Index(condition.ResultSettings, b) - slices.Index(condition.ResultSettings, a)
	})
	const longest = 400
	if len(names) > 0 {
		add(diagnostics.Hint, "Check that applications work with the values of this server.", "compared with the primary, %s",
			phrase.Clip("this server has other values of "+phrase.List(names), longest))
	}
}

package doctor

import (
	"slices"
	"strings"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/condition"
)

// unprovedStart finds a server whose read_only was set while it ran, so that nothing shows how it
// starts.
func unprovedStart(c *Cluster, s *Server, add adder) {
	isConfigured := func(name string) bool {
		_, isPersisted := s.Persisted[name]
		origin := strings.ToLower(s.Origins[name])
		return isPersisted || (!off(s.Variables[name]) && !slices.Contains([]string{"", "sql", "dynamic"}, origin))
	}
	hasRisk := slices.ContainsFunc(c.risks, func(r model.Risk) bool {
		return r.Condition == condition.ReadOnlyAtBoot && r.Server == s.Addr
	})
	if len(s.Origins) == 0 || hasRisk || slices.ContainsFunc([]string{"read_only", "super_read_only"}, isConfigured) {
		return
	}
	h := add(diagnostics.Warning, "", "Remora cannot see whether this server starts read-only")
	h.isPrecaution = true
	h.startReadOnly(s)
}

// startReadOnly advises what makes a server start read-only.
func (h *hit) startReadOnly(s *Server) {
	if s.mariadb() || s.Variables["persisted_globals_load"] == "OFF" {
		h.inOptionFile("read_only = ON")
		return
	}
	h.advice.Text = "Also set `super_read_only = ON` in the server's option file, for a new data directory."
	h.run(diagnostics.StartReadOnly, diagnostics.OnServer, "SET PERSIST_ONLY super_read_only = ON")
}

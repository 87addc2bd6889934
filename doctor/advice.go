package doctor

import (
	"slices"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/assess"
)

// run adds statements to the advice of a hit.
func (h *hit) run(r diagnostics.Remedy, p diagnostics.Place, statements ...string) {
	h.advice.Remedy, h.advice.Place, h.advice.Statements = r, p, statements
	h.advice.Target = h.where
}

// WithoutBinlog executes statements that change tables on one server without writing them to its
// binary log. Otherwise they would be errant transactions, which stop replication. At the end the
// session logs again, because its next statements must reach the replicas.
func WithoutBinlog(isSuperReadOnly bool, statements ...string) []string {
	if isSuperReadOnly {
		statements = slices.Concat([]string{"SET GLOBAL super_read_only = OFF"}, statements,
			[]string{"SET GLOBAL super_read_only = ON"})
	}
	return slices.Concat([]string{"SET SESSION sql_log_bin = 0"}, statements, []string{"SET SESSION sql_log_bin = 1"})
}

// replicated adds statements that change tables on all servers. They are executed once on the
// primary, if that is safe and reaches this server, otherwise on this server itself.
func (h *hit) replicated(c *Cluster, s *Server, r diagnostics.Remedy, same func(*Server) bool, statements ...string) {
	w := c.writer()
	isSafeOnPrimary := w != nil && same(w) && c.alike()
	reachesServer := s == w || s.receives()
	if !isSafeOnPrimary || !reachesServer {
		h.run(r, diagnostics.OnServer, WithoutBinlog(s.is.SuperReadOnly, statements...)...)
		return
	}
	h.run(r, diagnostics.OnPrimary, statements...)
	h.advice.Target = string(w.Addr)
}

// alike reports whether a statement about Remora's account has the same effect on every server. For
// that, all servers must be readable, have the same account, and run the same release series.
// Otherwise the statement could stop replicas.
func (c *Cluster) alike() bool {
	w := c.writer()
	return w != nil && !slices.ContainsFunc(c.Servers, func(s Server) bool {
		return !s.read() || s.Account.Name != w.Account.Name || s.is.Product != w.is.Product ||
			s.is.Series != w.is.Series
	})
}

// hasMySQL reports whether a readable server of the cluster runs MySQL.
func (c *Cluster) hasMySQL() bool {
	return slices.ContainsFunc(c.Servers, func(s Server) bool { return s.read() && !s.mariadb() })
}

// receives reports whether the server is a replica whose channels all run.
func (s *Server) receives() bool {
	return s.is.IsReplica() && !slices.ContainsFunc(s.is.Channels, func(x *assess.Channel) bool { return !x.Runs() })
}

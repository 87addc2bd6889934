package doctor

import (
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/topology"
)

// Place says where to run statements. In another place, the same statement can stop replication.
type Place string

// The places.
const (
	OnPrimary Place = "primary" // once, because the replicas receive the statements
	OnServer  Place = "server"  // on each affected server, because the statements do not replicate
	OnProxy   Place = "proxy"   // on the admin interface of the node's ProxySQL
)

// Remedy names a kind of statements that the doctor prints. Tests execute each kind on real servers
// and proxies. Only [hit.run] adds statements to an Advice, so no kind can be left out.
type Remedy string

// The remedies.
const (
	GrantPrivileges   Remedy = "grant_privileges"
	RemoveLimits      Remedy = "lift_limits"
	SetVariables      Remedy = "set_variables"
	ChangeSource      Remedy = "change_source"
	RestartApplier    Remedy = "restart_applier"
	DisableEvents     Remedy = "disable_events"
	InstallPlugin     Remedy = "install_plugin"
	ReloadTLS         Remedy = "reload_tls"
	SetProxy          Remedy = "set_proxy"
	ReleaseHostgroups Remedy = "release_hostgroups"
	KeepTransactions  Remedy = "keep_transactions"
	SaveVariables     Remedy = "save_variables"
)

// ServerRemedies lists every kind of statements for database servers.
func ServerRemedies() []Remedy {
	return []Remedy{GrantPrivileges, RemoveLimits, SetVariables, ChangeSource, RestartApplier, DisableEvents,
		InstallPlugin, ReloadTLS}
}

// ProxyRemedies lists every kind of statements for ProxySQL.
func ProxyRemedies() []Remedy {
	return []Remedy{SetProxy, ReleaseHostgroups, KeepTransactions, SaveVariables}
}

// Advice says what an operator should do about a finding.
type Advice struct {
	Remedy Remedy `json:"remedy,omitempty"` // the kind of the statements
	Place  Place  `json:"place,omitempty"`  // where to run them
	On     string `json:"on,omitempty"`     // the server, or the node whose ProxySQL it is
	// Statements are run in this order, on one connection.
	Statements []string `json:"statements,omitempty"`
	// Text is advice without a statement, such as a setting in an option file or in Remora's
	// configuration.
	Text string `json:"text,omitempty"`
}

// IsZero says that there is no advice.
func (a Advice) IsZero() bool { return len(a.Statements) == 0 && a.Text == "" }

// String returns the advice as one line.
func (a Advice) String() string {
	if len(a.Statements) == 0 {
		return a.Text
	}
	line := strings.Join(a.Statements, "; ")
	if a.Text != "" {
		line += " (" + a.Text + ")"
	}
	return line
}

// run adds statements to the advice of a hit.
func (h *hit) run(r Remedy, p Place, statements ...string) {
	h.advice.Remedy, h.advice.Place, h.advice.Statements = r, p, statements
	h.advice.On = h.where
}

// WithoutBinlog executes statements that change tables on one server without writing them to its
// binary log. Otherwise they would be errant transactions, which stop replication. At the end the
// session logs again, because its next statements must reach the replicas.
func WithoutBinlog(s *topology.State, statements ...string) []string {
	if s != nil && s.SuperReadOnly {
		statements = slices.Concat([]string{"SET GLOBAL super_read_only = OFF"}, statements,
			[]string{"SET GLOBAL super_read_only = ON"})
	}
	return slices.Concat([]string{"SET SESSION sql_log_bin = 0"}, statements, []string{"SET SESSION sql_log_bin = 1"})
}

// replicated adds statements that change tables on all servers. They are executed once on the
// primary, if that is safe and reaches this server, otherwise on this server itself.
func (h *hit) replicated(c *Cluster, s *Server, r Remedy, same func(*Server) bool, statements ...string) {
	w := c.writer()
	if w == nil || !same(w) || !c.alike() || s != w && !s.receives() {
		h.run(r, OnServer, WithoutBinlog(s.State, statements...)...)
		return
	}
	h.run(r, OnPrimary, statements...)
	h.advice.On = string(w.Addr)
}

// alike says that a statement about Remora's account has the same effect on every server. So all
// servers must be readable, have the same account, and run the same release series. Otherwise the
// statement could stop replicas.
func (c *Cluster) alike() bool {
	w := c.writer()
	return w != nil && !slices.ContainsFunc(c.Servers, func(s Server) bool {
		return !s.read() || s.Account.Name != w.Account.Name || s.State.Flavor != w.State.Flavor ||
			series(s.State.Version) != series(w.State.Version)
	})
}

// receives says that the server replicates now.
func (s *Server) receives() bool {
	return len(s.State.Sources) > 0 && !slices.ContainsFunc(s.State.Sources, func(x topology.Source) bool {
		return x.IO != topology.ThreadYes || x.SQL != topology.ThreadYes
	})
}

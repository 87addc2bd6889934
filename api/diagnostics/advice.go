package diagnostics

import (
	"slices"
	"strings"
)

// Place specifies where to run statements. In another place, the same statement can stop
// replication.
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
	RevokePrivileges  Remedy = "revoke_privileges"
	ConvertTable      Remedy = "convert_table"
	RemoveLimits      Remedy = "remove_limits"
	SetVariables      Remedy = "set_variables"
	ChangeSource      Remedy = "change_source"
	RestartApplier    Remedy = "restart_applier"
	DisableEvents     Remedy = "disable_events"
	InstallPlugin     Remedy = "install_plugin"
	StartReadOnly     Remedy = "start_read_only"
	ReloadTLS         Remedy = "reload_tls"
	SetProxy          Remedy = "set_proxy"
	ReleaseHostgroups Remedy = "release_hostgroups"
	KeepTransactions  Remedy = "keep_transactions"
	SaveVariables     Remedy = "save_variables"
)

// ServerRemedies lists every kind of statements for database servers.
func ServerRemedies() []Remedy {
	return []Remedy{GrantPrivileges, RemoveLimits, SetVariables, ChangeSource, RestartApplier, DisableEvents,
		InstallPlugin, StartReadOnly, ReloadTLS, RevokePrivileges, ConvertTable}
}

// ProxyRemedies lists every kind of statements for ProxySQL.
func ProxyRemedies() []Remedy {
	return []Remedy{SetProxy, ReleaseHostgroups, KeepTransactions, SaveVariables}
}

// Advice describes what an operator should do about a finding.
type Advice struct {
	// Remedy is the kind of the statements.
	Remedy Remedy `json:"remedy,omitempty"`
	// Place specifies where to run the statements.
	Place Place `json:"place,omitempty"`
	// Target is the server, or the node whose ProxySQL is meant.
	Target string `json:"target,omitempty"`
	// Precondition describes what to do or to check before the statements are run.
	Precondition string `json:"precondition,omitempty"`
	// Statements are run in this order, on one connection.
	Statements []string `json:"statements,omitempty"`
	// Text is advice without a statement, such as a setting in an option file or in Remora's
	// configuration.
	Text string `json:"text,omitempty"`
	// Options are the lines for the option file of the server that Text asks for.
	Options []string `json:"options,omitempty"`
}

// IsZero reports whether there is no advice.
func (a Advice) IsZero() bool { return len(a.Statements)+len(a.Options) == 0 && a.Text == "" }

// HasSameStatements reports whether two advices run the same statements in the same place.
func (a Advice) HasSameStatements(o Advice) bool {
	return a.Target == o.Target && slices.Equal(a.Statements, o.Statements)
}

// String returns the advice as one line.
func (a Advice) String() string {
	if len(a.Statements) == 0 {
		return a.Text
	}
	line := strings.Join(a.Statements, "; ")
	if text := strings.TrimSpace(a.Precondition + " " + a.Text); text != "" {
		line += " (" + text + ")"
	}
	return line
}

package model

import (
	"slices"

	"github.com/remora-ha/remora/failover/model/topology"
)

// ServerSetup is the evidence for the conditions of the promises that no probe reads.
type ServerSetup struct {
	// BootID is the run of the server in which it was read.
	BootID string `json:"boot_id,omitempty"`
	// Variables are the values of global variables. Empty: nothing was read.
	Variables map[string]string `json:"variables,omitempty"`
	// FromStart has the origin of each value that no statement has changed since the start.
	FromStart map[string]string `json:"from_start,omitempty"`
	// Persisted are the values that MySQL uses at its next start instead of those in the option file.
	Persisted map[string]string `json:"persisted,omitempty"`
	// UnsafeAtStart are the variables that had an unsafe value at the start, and not from SET PERSIST.
	UnsafeAtStart []string `json:"unsafe_at_start,omitempty"`
	// MaySetFlushLog is true if Remora's account may set innodb_flush_log_at_trx_commit.
	MaySetFlushLog bool `json:"may_set_flush_log,omitempty"`
	// FailingOver are the channels that change their source automatically.
	FailingOver []string `json:"failing_over,omitempty"`
	// Privileged are the accounts that read_only does not stop.
	Privileged []PrivilegedAccount `json:"privileged,omitempty"`
	// OtherTables are the tables of applications that do not use InnoDB.
	OtherTables []TableEngine `json:"other_tables,omitempty"`
	// Unread are the codes of the conditions whose evidence is missing or incomplete.
	Unread []string `json:"unread,omitempty"`
}

// PrivilegedAccount is an account that can write in spite of read_only.
type PrivilegedAccount struct {
	// User is the name of the account. It is PUBLIC for MariaDB's role that all accounts have.
	User string `json:"user"`
	// Host is the host of the account. It is empty for PUBLIC.
	Host string `json:"host,omitempty"`
	// Privilege is the privilege that allows it. It is empty if a role does.
	Privilege string `json:"privilege,omitempty"`
	// Role is the role from which the account gets that privilege.
	Role string `json:"role,omitempty"`
}

// IsPublic reports whether the entry stands for all accounts.
func (a PrivilegedAccount) IsPublic() bool { return a.User == "PUBLIC" && a.Host == "" }

// String returns "USER@HOST".
func (a PrivilegedAccount) String() string {
	if a.IsPublic() {
		return a.User
	}
	return a.User + "@" + a.Host
}

// TableEngine is a table with its storage engine.
type TableEngine struct {
	// Database is the database of the table.
	Database string `json:"database"`
	// Table is the name of the table.
	Table string `json:"table"`
	// Engine is the name of the engine, such as MyISAM.
	Engine string `json:"engine"`
}

// String returns "DATABASE.TABLE".
func (t TableEngine) String() string { return t.Database + "." + t.Table }

// UnsafeStart records the variables with which a server has started unsafely. The server itself
// forgets that when a statement sets them.
type UnsafeStart struct {
	// BootID is the run of the server.
	BootID string `json:"boot_id,omitempty"`
	// Variables are the names of the variables, sorted.
	Variables []string `json:"variables,omitempty"`
}

// With returns the record after a run has shown some such variables.
func (u UnsafeStart) With(run string, variables ...string) UnsafeStart {
	if u.BootID == run {
		variables = slices.Concat(u.Variables, variables)
	}
	if len(variables) == 0 {
		return UnsafeStart{}
	}
	return UnsafeStart{BootID: run, Variables: slices.Compact(slices.Sorted(slices.Values(variables)))}
}

// Risk is one place where a condition of the promises is not met.
type Risk struct {
	// Condition is the code of the condition.
	Condition string `json:"condition"`
	// Server is the server that does not meet it.
	Server topology.Addr `json:"server,omitempty"`
	// Node is set instead of Server for a proxy.
	Node string `json:"node,omitempty"`
	// Item is the variable, channel, table, account or hostgroup.
	Item string `json:"item,omitempty"`
	// Message describes what was found there.
	Message string `json:"message"`
	// IsAccepted is true if the policy has an exception for it.
	IsAccepted bool `json:"is_accepted,omitempty"`
}

// Location names the server or the proxy.
func (r Risk) Location() string {
	if r.Node != "" {
		return r.Node + "'s proxy"
	}
	return string(r.Server)
}

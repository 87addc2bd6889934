package diagnostics

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Fix is what --fix does about a finding: it changes settings of one server, or of one node's
// proxy.
type Fix struct {
	Cluster string `json:"cluster,omitempty"`
	// Server is the address of the server to change.
	Server topology.Addr `json:"server,omitempty"`
	// Proxy is the node whose ProxySQL is changed.
	Proxy string `json:"proxy,omitempty"`
	// Settings are the variables with their new values.
	Settings []model.Setting `json:"settings"`
	// RestartsApplier is true if the SQL thread is stopped while they are set. The relay log stays.
	RestartsApplier bool `json:"restarts_applier,omitempty"`
}

// Location returns the name of the server or proxy.
func (f Fix) Location() string {
	if f.Proxy != "" {
		return f.Proxy + "'s proxy"
	}
	return string(f.Server)
}

// Statements returns the statements in their order.
func (f Fix) Statements() []string {
	var memory, disk []string
	for _, s := range f.Settings {
		if f.Proxy == "" {
			memory = append(memory, s.Statement())
			continue
		}
		memory = append(memory, fmt.Sprintf("UPDATE global_variables SET variable_value = '%s' WHERE variable_name = '%s'",
			s.Value, s.Name))
		disk = append(disk, fmt.Sprintf("REPLACE INTO disk.global_variables VALUES ('%s', '%s')", s.Name, s.Value))
	}
	if f.Proxy != "" {
		memory = append(memory, "LOAD "+f.Class()+" VARIABLES TO RUNTIME")
	}
	return append(memory, disk...)
}

// Class returns the class of a proxy's variables, for LOAD and SAVE.
func (f Fix) Class() string {
	if len(f.Settings) > 0 && strings.HasPrefix(f.Settings[0].Name, "admin-") {
		return "ADMIN"
	}
	return "MYSQL"
}

// String returns all statements as one line.
func (f Fix) String() string { return strings.Join(f.Statements(), "; ") }

// Same reports whether two fixes have the same effect.
func (f Fix) Same(o Fix) bool {
	hasSamePlace := f.Cluster == o.Cluster && f.Server == o.Server && f.Proxy == o.Proxy
	return hasSamePlace && f.RestartsApplier == o.RestartsApplier && f.String() == o.String()
}

// may lists the statements and the values with which --fix may set a variable.
type may struct {
	how    string // values of model.SetMethod, separated by spaces; "" for a variable of ProxySQL
	values string // the values, separated by spaces; a range of numbers as 4..60; "" for none
}

// Safe lists everything that --fix may change. The server continues to serve and replicate
// meanwhile. No setting reduces durability, makes a server writable, or changes the routing of a
// proxy.
var Safe = map[string]may{
	// These can only increase durability.
	"sync_binlog":                    {"global persist", "1"},
	"innodb_flush_log_at_trx_commit": {"global persist", "1"},
	// On a server that is already read-only, this also blocks accounts with special privileges.
	"super_read_only": {"global reset", "ON"},
	// This removes a persisted value that overrides the option file. It has no effect before a
	// restart.
	"read_only": {"reset", ""},
	// This takes effect at the next connection of the receiver. Heartbeats are much more frequent.
	"slave_net_timeout":   {"global persist", "4..60"},
	"replica_net_timeout": {"persist", "4..60"},
	// This only lets the server accept more failed connection attempts of a host.
	"max_connect_errors": {"global persist", "1000000"},
	// These take effect at the next start of the applier, see [Fix.RestartsApplier].
	"slave_parallel_threads":        {"global", "2..64"},
	"slave_parallel_mode":           {"global", "optimistic"},
	"slave_parallel_workers":        {"persist", "2..64"},
	"replica_parallel_workers":      {"persist", "2..64"},
	"slave_parallel_type":           {"persist", "LOGICAL_CLOCK"},
	"replica_parallel_type":         {"persist", "LOGICAL_CLOCK"},
	"slave_preserve_commit_order":   {"persist", "ON"},
	"replica_preserve_commit_order": {"persist", "ON"},

	"mysql-query_retries_on_failure":                {"", "0"},
	"mysql-server_version":                          {"", anyVersion},
	"mysql-connect_timeout_server_max":              {"", "20000..3600000"},
	"mysql-connect_retries_on_failure":              {"", "10..100"},
	"mysql-kill_backend_connection_when_disconnect": {"", "false"},
	"mysql-shun_recovery_time_sec":                  {"", "1..10"},
	"admin-cluster_mysql_servers_diffs_before_sync": {"", "0"},
}

// anyVersion stands for the values that match version. A server supplies them.
const anyVersion = "VERSION"

var version = regexp.MustCompile(`^[0-9][A-Za-z0-9.+~_-]{0,99}$`)

// Refused returns the reason why --fix must not apply the fix; nil if it may.
func (f Fix) Refused() *reason.Reason {
	if (f.Server == "") == (f.Proxy == "") {
		return reason.New("a fix must specify either a server or a proxy")
	}
	if len(f.Settings) == 0 {
		return reason.New("the fix does not contain any settings")
	}
	for _, s := range f.Settings {
		row, known := Safe[s.Name]
		onProxy := strings.Contains(s.Name, "-")
		switch {
		case !known:
			return reason.New(s.Name + " must be set manually")
		case onProxy && f.Proxy == "":
			return reason.New(s.Name + " is a ProxySQL variable, not a MySQL variable")
		case !onProxy && f.Proxy != "":
			return reason.New(s.Name + " is a MySQL variable, not a ProxySQL variable")
		case onProxy && s.Method != "", !onProxy && !Listed(row.how, string(s.Method)):
			return reason.Newf("an automatic fix cannot set %s using the %q method", s.Name, s.Method)
		case s.Method == model.ResetPersist && s.Value == "":
			continue
		case row.values == anyVersion && version.MatchString(s.Value):
			continue
		case !Listed(row.values, s.Value):
			return reason.Newf("%s cannot be set to %q automatically", s.Name, s.Value)
		}
	}
	return nil
}

// Listed reports whether a space-separated list contains a word, or a range such as 1..5 that
// includes it.
func Listed(list, word string) bool {
	for _, item := range strings.Fields(list) {
		if item == word {
			return true
		}
		low, high, isRange := strings.Cut(item, "..")
		n, err := strconv.Atoi(word)
		if !isRange || err != nil || strconv.Itoa(n) != word {
			continue
		}
		least, _ := strconv.Atoi(low)
		most, _ := strconv.Atoi(high)
		if n >= least && n <= most {
			return true
		}
	}
	return false
}

// Adoption divides the problems of an observed cluster by who corrects them.
type Adoption struct {
	// Fixes are applied by Remora. Those of the proxies come before it manages the cluster, and
	// those of the servers afterwards.
	Fixes []Fix `json:"fixes,omitempty"`
	// AdminSteps are statements that need an admin account of the servers. They come first.
	AdminSteps []Advice `json:"admin_steps,omitempty"`
	// Remaining are the errors and the warnings that need a person, and the incomplete checks.
	Remaining []Finding `json:"remaining,omitempty"`
}

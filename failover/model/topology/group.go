package topology

import "strings"

// GroupKind is a kind of cluster that has its own consensus. Remora recognizes the members of such
// a group, and leaves them to ProxySQL's monitor. It is empty for a server that is in no group.
type GroupKind string

// The kinds of groups.
const (
	Galera           GroupKind = "galera"
	GroupReplication GroupKind = "group_replication"
)

// Name returns the official name of the kind.
func (k GroupKind) Name() string {
	if k == Galera {
		return "Galera"
	}
	return "Group Replication"
}

// Table returns the table that makes ProxySQL's monitor route such a group.
func (k GroupKind) Table() string { return "mysql_" + string(k) + "_hostgroups" }

// IsGroupTable reports whether a table of ProxySQL, in memory or at runtime, configures a group.
func IsGroupTable(name string) bool {
	name = strings.TrimPrefix(name, "runtime_")
	return name == Galera.Table() || name == GroupReplication.Table()
}

package condition

import (
	"slices"
	"strings"
)

// The variables that make a commit durable.
const (
	SyncBinlog = "sync_binlog"
	FlushLog   = "innodb_flush_log_at_trx_commit"
)

// Syncs reports whether a value of one of the two variables writes each commit to the disk.
func Syncs(name, value string) bool { return value == "1" || (name == FlushLog && value == "3") }

// IsOff reports whether the value of a server's variable means "off".
func IsOff(value string) bool {
	return slices.Contains([]string{"", "0", "OFF", "NO", "FALSE"}, strings.ToUpper(value))
}

// SemiSyncReplica are the names of the variable that lets a replica acknowledge.
var SemiSyncReplica = []string{"rpl_semi_sync_replica_enabled", "rpl_semi_sync_slave_enabled"}

// IsUnsafeAtStart reports whether a server must not start with a value.
func IsUnsafeAtStart(name, value string) bool {
	if name == "read_only" {
		return IsOff(value)
	}
	return slices.Contains(SemiSyncReplica, name) && !IsOff(value)
}

package condition

import (
	"path"
	"slices"
	"strconv"
)

// TimeZoneOffsets is no variable of a server, but is stored with them. It has the offsets of
// `time_zone` from UTC in January and July, because one name can mean different zones, and
// different names the same.
const TimeZoneOffsets = "time_zone offsets"

// ResultSettings are the global variables that change what a statement returns or stores, or
// whether it succeeds.
var ResultSettings = slices.Concat([]string{
	"sql_mode", "time_zone", "character_set_server", "collation_server", "character_set_collations",
	"default_collation_for_utf8mb4", "lower_case_table_names", "transaction_isolation", "tx_isolation",
	"innodb_snapshot_isolation", "autocommit", "completion_type", "explicit_defaults_for_timestamp",
	"div_precision_increment", "lc_time_names", "default_week_format", "block_encryption_mode",
	"foreign_key_checks", "unique_checks", "check_constraint_checks", "sql_safe_updates", "sql_auto_is_null",
	"auto_increment_increment", "default_storage_engine", "innodb_strict_mode", "innodb_rollback_on_timeout",
	"sql_require_primary_key", "sql_generate_invisible_primary_key", "old_mode", "init_connect",
	"ft_min_word_len", "ft_boolean_syntax", "innodb_ft_min_token_size", "innodb_ft_max_token_size",
	"innodb_ft_enable_stopword", "ngram_token_size",
}, limits)

// limits are the [ResultSettings] that do no harm if they are higher on the new primary.
var limits = []string{
	"max_allowed_packet", "group_concat_max_len", "sql_select_limit", "max_join_size", "max_sort_length",
	"max_sp_recursion_depth", "cte_max_recursion_depth", "max_recursive_iterations",
}

// ChangesResults reports whether clients can get other results on a replica, if one of the
// [ResultSettings] has these values. A variable that one server lacks is no difference.
func ChangesResults(name string, primary, replica map[string]string) bool {
	if name == "time_zone" && primary[TimeZoneOffsets] != "" && replica[TimeZoneOffsets] != "" {
		name = TimeZoneOffsets
	}
	if !Differs(name, primary, replica) {
		return false
	}
	before, _ := strconv.ParseUint(primary[name], 10, 64)
	after, _ := strconv.ParseUint(replica[name], 10, 64)
	return after < before || !slices.Contains(limits, name)
}

// Differs reports whether two servers have a variable, with different values.
func Differs(name string, a, b map[string]string) bool {
	first, isInA := a[name]
	second, isInB := b[name]
	return isInA && isInB && first != second
}

// individual are patterns for the variables that name a server, its files, its role or its state.
var individual = []string{
	"server_id", "server_uid", "server_uuid", "hostname", "*port", "*socket", "*address", "report_*", "version*",
	"*dir", "*dirs", "*directory", "*directories", "*_file", "*_files", "*_filename", "*_path", "*_basename", "*_index",
	"*password*", "ssl_*", "admin_*", "relay_log", "log_error", "secure_file_priv", "init_file", "*timestamp",
	"read_only", "super_read_only", "event_scheduler", "auto_increment_offset", "gtid_*_pos", "gtid_binlog_state",
	"gtid_domain_id", "gtid_executed", "gtid_owned", "gtid_purged", "rpl_semi_sync_*", "replicate_*", "wsrep_*",
	"*_skip_counter", "*time_zone*", "innodb_buffer_pool_*_now", "innodb_version", "build_id",
}

// checkedAlone are patterns for the variables that the doctor checks on each server.
var checkedAlone = []string{
	"binlog_row_image", "enforce_gtid_consistency", "slave_net_timeout", "replica_net_timeout", "slave_parallel_*",
	"replica_parallel_*", "*_preserve_commit_order", "skip_slave_start", "skip_replica_start",
}

// MayDiffer reports whether a difference of a variable between two servers is not worth a hint.
func MayDiffer(name string) bool {
	return slices.ContainsFunc(slices.Concat(individual, checkedAlone), func(pattern string) bool {
		matches, _ := path.Match(pattern, name)
		return matches
	})
}

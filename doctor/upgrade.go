package doctor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// UpgradeCheck is one change of a release series that can break a server or its replication. The
// sources are "Changes in MySQL 8.4", "Features Removed in MySQL 8.4", and MariaDB's pages
// "Upgrading from MariaDB 10.11 to MariaDB 11.4" and "… 11.4 to MariaDB 11.8".
type UpgradeCheck struct {
	Name, Product string
	// Since is the first series with the change. If it is empty, the check applies to each upgrade.
	Since string
	// Query returns the affected objects in the column `name`, and Options are the affected variables.
	// Without either, the check always applies.
	Query   string
	Options []string
	// Message may contain NAMES for the objects.
	Message, Remedy string
	// IsWarning is true if the upgrade works nevertheless.
	IsWarning bool
}

// OfApplications is a condition for a table of information_schema with the column TABLE_SCHEMA.
const OfApplications = "TABLE_SCHEMA NOT IN ('mysql', 'sys', 'performance_schema', 'information_schema')"

const columnsWhere = "SELECT CONCAT_WS('.', TABLE_SCHEMA, TABLE_NAME, COLUMN_NAME) AS name" +
	" FROM information_schema.COLUMNS WHERE " + OfApplications + " AND "

// UpgradeChecks are the checks of [CheckUpgrade].
var UpgradeChecks = []UpgradeCheck{
	{Name: "native_password", Product: "mysql", Since: "8.4",
		Query: "SELECT CONCAT(User, '@', Host) AS name FROM mysql.user WHERE plugin = 'mysql_native_password'" +
			" AND account_locked = 'N'",
		Message: "these accounts could not log in, because they use mysql_native_password: NAMES",
		Remedy: "change them to caching_sha2_password. For 8.4, the command can set mysql_native_password = ON instead; " +
			"then add --force"},
	{Name: "removed_options", Product: "mysql", Since: "8.4",
		Options: []string{"avoid_temporal_upgrade", "binlog_transaction_dependency_tracking",
			"default_authentication_plugin", "expire_logs_days", "log_bin_use_v1_row_events", "master_info_repository",
			"new", "old", "relay_log_info_file", "relay_log_info_repository", "show_old_temporals",
			"slave_rows_search_algorithms", "transaction_write_set_extraction"},
		Message: "the server would not start with these options: NAMES",
		Remedy:  "remove them from the option file. If the command does that, add --force"},
	{Name: "float_keys", Product: "mysql", Since: "8.4",
		Query:   columnsWhere + "DATA_TYPE IN ('float', 'double') AND EXTRA LIKE '%auto_increment%'",
		Message: "the upgrade would fail, because these FLOAT or DOUBLE columns have AUTO_INCREMENT: NAMES",
		Remedy:  "change them to an integer type"},
	{Name: "reserved_words", Product: "mysql", Since: "8.4", IsWarning: true,
		Query:   columnsWhere + "COLUMN_NAME IN ('manual', 'parallel', 'qualify', 'tablesample')",
		Message: "these names become reserved words, so statements fail and can stop replication unless they quote them: NAMES"},
	{Name: "foreign_keys", Product: "mysql", Since: "8.4", IsWarning: true,
		Message: "the server rejects a new foreign key to a column that is not unique, which would stop replication. " +
			"Change no schema during the upgrade"},
	{Name: "prepared_xa", Product: "mysql", Query: "XA RECOVER",
		Message: "the upgrade would fail, because these XA transactions are prepared: NAMES",
		Remedy:  "commit them, or roll them back"},
	{Name: "removed_options", Product: "mariadb", Since: "11.4", IsWarning: true,
		Options: []string{"date_format", "datetime_format", "innodb_change_buffer_max_size", "innodb_change_buffering",
			"innodb_defragment", "max_tmp_tables", "time_format"},
		Message: "these options no longer exist: NAMES"},
	{Name: "replication_tls", Product: "mariadb", Since: "11.4", IsWarning: true,
		Message: "new replication channels and clients verify TLS by default, and refuse an older server without it. " +
			"Existing channels and Remora's own keep their settings"},
	{Name: "snapshot_isolation", Product: "mariadb", Since: "11.8", IsWarning: true,
		Message: "innodb_snapshot_isolation becomes ON, so transactions can get error 1020. The default character set " +
			"becomes utf8mb4 with a new collation; set both explicitly to keep the present behavior"},
	{Name: "system_tables", Product: "mariadb", IsWarning: true,
		Message: "the command must run `mariadb-upgrade` after the start, or statements about events and routines can " +
			"stop replication"},
}

// CheckUpgrade returns what would break if the servers were upgraded to a release series, such as
// "8.4". An operator can override most obstacles, because the command may remove them.
func CheckUpgrade(servers []Server, series string) (obstacles []model.Refusal, warnings []string) {
	var list refusals
	if !list.refuseUnread(assessed(servers...)) {
		return list, nil
	}
	for _, s := range servers {
		switch now := s.is.Series; {
		case compareSeries(series, now) < 0:
			list.add(model.RefuseServer(s.Addr, "version", "%s runs version %s, and cannot be downgraded to %s",
				s.Addr, s.is.Version, series).Advising("add servers of that version instead"))
		case !s.mariadb() && compareSeries(now, "8.4") < 0 && compareSeries(series, "8.4") > 0:
			list.add(model.RefuseServer(s.Addr, "version", "%s runs version %s, and cannot skip 8.4", s.Addr, s.is.Version).
				Advising("upgrade to 8.4 first"))
		case now != series && s.Variables["innodb_fast_shutdown"] == "2":
			list.add(model.RefuseServer(s.Addr, "upgrade",
				"%s would not shut down cleanly, which an upgrade needs, because innodb_fast_shutdown is 2", s.Addr).
				Advising("run `SET GLOBAL innodb_fast_shutdown = 1`. If the command does that, add --force"))
			list[len(list)-1].Overridable = true
		}
	}
	for _, check := range UpgradeChecks {
		where, names, isUnknown := check.find(servers, series)
		message := strings.ReplaceAll(check.Message, "NAMES", strings.Join(names, ", "))
		switch {
		case len(where) > 0 && check.IsWarning:
			warnings = append(warnings, phrase.Sentence("In "+series+", "+message))
		case len(where) > 0:
			list = append(list, *model.RefuseServer(where[0], "upgrade", "on %s, %s", topology.JoinAddrs(where), message).
				Advising("%s", check.Remedy).Waivable())
		case isUnknown:
			warnings = append(warnings, fmt.Sprintf("Remora lacks a privilege for the check %s. Run this yourself: %s",
				check.Name, check.Query))
		}
	}
	return list, warnings
}

// find returns the servers that the change affects, and the names of some objects.
func (u *UpgradeCheck) find(servers []Server, series string) (where []topology.Addr, names []string, isUnknown bool) {
	for _, s := range servers {
		if s.is.Product != u.Product || s.is.Series == series {
			continue
		}
		crossesChange := u.Since == "" || (compareSeries(s.is.Series, u.Since) < 0 && compareSeries(series, u.Since) >= 0)
		if !crossesChange {
			continue
		}
		found, wasAnswered := s.Inventory.Samples[u.Name]
		isUnknown = isUnknown || (u.Query != "" && !wasAnswered)
		if u.Options != nil {
			found = xslices.Filter(u.Options, func(name string) bool { return slices.Contains(s.Inventory.Configured, name) })
		}
		if len(found) > 0 || (u.Query == "" && u.Options == nil) {
			where, names = append(where, s.Addr), append(names, found...)
		}
	}
	return where, slices.Compact(slices.Sorted(slices.Values(names))), isUnknown
}

// compareSeries compares two release series like [cmp.Compare].
func compareSeries(a, b string) int {
	parse := func(text string) []int {
		n := make([]int, 2)
		_, _ = fmt.Sscanf(text, "%d.%d", &n[0], &n[1]) // the API has checked the format
		return n
	}
	return slices.Compare(parse(a), parse(b))
}

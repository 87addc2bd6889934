package dialect

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/remora-ha/remora/mysql/sqltext"
)

// ReadApplierChecks is the query for [ParseApplierChecks]. Older releases have fewer columns.
const ReadApplierChecks = "SELECT * FROM performance_schema.replication_applier_configuration LIMIT 1"

// ApplierChecks are the options by which a MySQL channel limits what it applies, and chooses its
// applier. The zero value means the server's defaults.
type ApplierChecks struct {
	user, host string // PRIVILEGE_CHECKS_USER
	rowsOnly   bool   // REQUIRE_ROW_FORMAT
	primaryKey string // REQUIRE_TABLE_PRIMARY_KEY_CHECK
	applier    applier
}

// applier has the options of a channel that does not use the default applier.
type applier struct {
	version     int // APPLIER_VERSION
	workers     int // APPLIER_WORKER_COUNT
	memoryLimit int // APPLIER_EVENT_MEMORY_LIMIT
}

// firstWithAppliers is the first release of MySQL that has these options.
const firstWithAppliers = 260700

var quotedAccount = regexp.MustCompile(`^['` + "`" + `](.+)['` + "`" + `]@['` + "`" + `](.*)['` + "`" + `]$`)

// ParseApplierChecks parses a row of [ReadApplierChecks].
func ParseApplierChecks(row sqltext.Row) (c ApplierChecks) {
	if m := quotedAccount.FindStringSubmatch(row["PRIVILEGE_CHECKS_USER"]); m != nil {
		c.user, c.host = m[1], m[2]
	}
	c.rowsOnly = row["REQUIRE_ROW_FORMAT"] == "YES"
	if v := row["REQUIRE_TABLE_PRIMARY_KEY_CHECK"]; slices.Contains([]string{"ON", "OFF", "GENERATE"}, v) {
		c.primaryKey = v
	}
	if version := row.Integer("APPLIER_VERSION"); version > 1 {
		c.applier = applier{version, row.Integer("APPLIER_WORKER_COUNT"), row.Integer("APPLIER_EVENT_MEMORY_LIMIT")}
	}
	return c
}

// For returns the options that a server accepts for a new channel. Only the default applier works
// with a delay or without GTID.
func (c ApplierChecks) For(r *Reading, o SourceOptions) ApplierChecks {
	isDelayed := o.Delay != nil && *o.Delay > 0
	if r.Release() < firstWithAppliers || isDelayed || !o.At.IsZero() {
		c.applier = applier{}
	}
	return c
}

func (c ApplierChecks) clause() (text string) {
	if c.user != "" {
		text += ", PRIVILEGE_CHECKS_USER=" + sqltext.Quote(c.user) + "@" + sqltext.Quote(c.host)
	}
	if c.rowsOnly {
		text += ", REQUIRE_ROW_FORMAT=1"
	}
	if c.primaryKey != "" {
		text += ", REQUIRE_TABLE_PRIMARY_KEY_CHECK=" + c.primaryKey
	}
	if c.applier.version > 0 { // it requires GTID_ONLY, and REQUIRE_ROW_FORMAT, which was copied
		text += fmt.Sprintf(", GTID_ONLY=1, APPLIER_VERSION=%d", c.applier.version)
	}
	if c.applier.workers > 0 {
		text += fmt.Sprintf(", APPLIER_WORKER_COUNT=%d", c.applier.workers)
	}
	if c.applier.memoryLimit > 0 {
		text += fmt.Sprintf(", APPLIER_EVENT_MEMORY_LIMIT=%d", c.applier.memoryLimit)
	}
	return text
}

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
	applier    string // the options for an applier other than the default one
}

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
		c.applier = fmt.Sprintf(", GTID_ONLY=1, APPLIER_VERSION=%d", version) // it requires GTID_ONLY
		for _, name := range []string{"APPLIER_WORKER_COUNT", "APPLIER_EVENT_MEMORY_LIMIT"} {
			if n := row.Integer(name); n > 0 {
				c.applier += fmt.Sprintf(", %s=%d", name, n)
			}
		}
	}
	return c
}

// For returns the options that a server accepts for a new channel. Only the default applier works
// with a delay or without GTID.
func (c ApplierChecks) For(r *Reading, o SourceOptions) ApplierChecks {
	const firstWithAppliers = 260700
	isDelayed := o.Delay != nil && *o.Delay > 0
	if r.Release() < firstWithAppliers || isDelayed || !o.At.IsZero() {
		c.applier = ""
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
	return text + c.applier
}

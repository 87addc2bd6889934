package dialect

import (
	"regexp"
	"slices"

	"github.com/remora-ha/remora/mysql/sqltext"
)

// ReadApplierChecks is the query for [ParseApplierChecks]. Older releases have fewer columns.
const ReadApplierChecks = "SELECT * FROM performance_schema.replication_applier_configuration LIMIT 1"

// ApplierChecks are the options by which a MySQL channel limits what it applies. The zero value
// means the server's defaults.
type ApplierChecks struct {
	user, host string // PRIVILEGE_CHECKS_USER
	rowsOnly   bool   // REQUIRE_ROW_FORMAT
	primaryKey string // REQUIRE_TABLE_PRIMARY_KEY_CHECK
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
	return text
}

package dialect

import "github.com/remora-ha/remora/mysql/sqltext"

// fullStatementLimit returns max_prepared_stmt_count if the server has reached it, and otherwise 0.
func fullStatementLimit(vars, status sqltext.Row) int {
	if limit := vars.Integer("max_prepared_stmt_count"); status.Integer("prepared_stmt_count") >= limit {
		return limit
	}
	return 0
}

package binlog

import "testing"

// An old primary that has only idle transactions rejoins without an operator.
func TestOnlyStatementsWithoutAnyEffectAreIdle(t *testing.T) {
	const mark = "/* remora heartbeat */ "
	for text, want := range map[string]bool{
		"FLUSH SLOW LOGS": true,
		"ANALYZE TABLE t": true,
		mark + "CREATE DATABASE IF NOT EXISTS `remora`":      true,
		mark + "CREATE TABLE IF NOT EXISTS `remora` (a int)": false,
		"CREATE TEMPORARY TABLE t AS SELECT charge(1)":       false,
		"ANALYZE DELETE FROM t":                              false,
	} {
		if got := (&Transaction{Changes: []Change{{do: text}}}).IsIdle(); got != want {
			t.Errorf("%s: idle is %v", text, got)
		}
	}
}

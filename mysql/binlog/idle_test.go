package binlog

import "testing"

// An old primary that has only idle transactions rejoins without an operator.
func TestOnlyStatementsWithoutAnyEffectAreIdle(t *testing.T) {
	const mark = "/* remora heartbeat */ "
	r := &transactionReader{tables: map[string]*table{"`shop`.`t`": {engine: "InnoDB"}, "`shop`.`old`": {engine: "MyISAM"},
		"`other`.`t`": {engine: "Aria"}, "`shop`.`missing`": {}}}
	for text, want := range map[string]bool{
		"FLUSH SLOW LOGS":                                    true,
		"ANALYZE TABLE t":                                    true,
		"/* hostgroup=20 */ REPAIR TABLE shop.t":             true,
		"REPAIR TABLE missing":                               false,
		"repair tables `t`, shop.t quick":                    true,
		"REPAIR TABLE t, old":                                false,
		"REPAIR TABLE `other`.t":                             false,
		"REPAIR TABLE t /*! , old */":                        false,
		"REPAIR TABLE t USE_FRM":                             false,
		mark + "CREATE DATABASE IF NOT EXISTS `remora`":      true,
		mark + "CREATE TABLE IF NOT EXISTS `remora` (a int)": false,
		"CREATE TEMPORARY TABLE t AS SELECT charge(1)":       false,
		"ANALYZE DELETE FROM t":                              false,
	} {
		if got, err := r.isIdle(t.Context(), &Change{do: text, schema: "shop"}); got != want || err != nil {
			t.Errorf("%s: idle is %v, %v", text, got, err)
		}
	}
}

package binlog

import (
	"reflect"
	"strings"
	"testing"

	"github.com/go-mysql-org/go-mysql/replication"
)

func TestOnlyNamesAndLiteralsOfASavedFileReachAQuery(t *testing.T) {
	for line, want := range map[string]SavedChange{
		"INSERT INTO `a`.`b``c` (`x`, `y`) VALUES (1, 'it\\'s, )');": {"a", "b`c", nil, Values{"`x`": "1", "`y`": `'it\'s, )'`}},
		"DELETE FROM `a`.`b` WHERE `x` IS NULL AND `y`='z' AND CAST(`y` AS BINARY)=CAST('z' AS BINARY) LIMIT 1;": {
			"a", "b", Values{"`x`": "NULL", "`y`": "'z'"}, nil},
		"UPDATE `a`.`b` SET `y`=_latin1 X'e9' WHERE `x`=-1.5e+00 LIMIT 1;": {
			"a", "b", Values{"`x`": "-1.5e+00"}, Values{"`x`": "-1.5e+00", "`y`": "_latin1 X'e9'"}},
		"DELETE FROM `a`.`b` WHERE `x`=SLEEP(9) LIMIT 1;":             {},
		"DELETE FROM `a`.`b` WHERE `x`=1 OR 1 LIMIT 1;":               {},
		"DELETE FROM `a`.`b` WHERE `x`='\\' LIMIT 1;":                 {},
		"INSERT INTO `a`.`b` (`x`) VALUES (1); DROP TABLE `a`.`b`;":   {},
		"INSERT INTO `a`.`b` (`x`) VALUES ((SELECT `p` FROM `u`));":   {},
		"-- not replayable: the columns of `a`.`b` cannot be read: x": {},
	} {
		var got []SavedChange
		err := ReadSaved(strings.NewReader("\n-- 0-1-5, 2027-01-01 00:00:00 UTC, server id 1\nBEGIN;\n"+line+"\nCOMMIT;\n"),
			func(_ string, changes []SavedChange) { got = changes })
		if err != nil || !reflect.DeepEqual(got, []SavedChange{want}) {
			t.Errorf("%s: %q, %v", line, got, err)
		}
	}
}

func TestAChangeThatWasNotSavedStillCounts(t *testing.T) {
	sql, _, err := readAll(streamOf(strings.NewReader(eventPackets(formatEvent(),
		eventOf(replication.MARIADB_GTID_EVENT, gtidEvent), eventOf(replication.RAND_EVENT, "1234567812345678")))))
	must(t, err)
	var got []SavedChange
	err = ReadSaved(strings.NewReader(sql), func(_ string, changes []SavedChange) { got = changes })
	if err != nil || !reflect.DeepEqual(got, []SavedChange{{}}) {
		t.Errorf("%q, %v", got, err)
	}
}

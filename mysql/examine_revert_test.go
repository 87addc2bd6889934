package mysql

import (
	"slices"
	"strings"
	"testing"
)

func TestTheDoctorFindsTheTablesThatRuleOutARevert(t *testing.T) {
	s, _ := everyday{prepare: []string{
		"CREATE TABLE lab.plain (id INT PRIMARY KEY, doc JSON, twice INT AS (id * 2) STORED)",
		"CREATE TABLE lab.old (id INT PRIMARY KEY) ENGINE=MyISAM",
		"CREATE TABLE lab.days (id INT PRIMARY KEY, at TIMESTAMP NULL, day DATE AS (DATE(at)) STORED)",
		"CREATE VIEW lab.seen AS SELECT * FROM lab.days",
		"CREATE TABLE lab.parent (id INT PRIMARY KEY)",
		"CREATE TABLE lab.child (id INT PRIMARY KEY, parent INT, plain INT, FOREIGN KEY (plain) REFERENCES lab.plain (id)," +
			" FOREIGN KEY (parent) REFERENCES lab.parent (id) ON DELETE CASCADE)",
	}}.stage(t)
	ctx := testContext(t)
	found := servers(t, testConfig()).Examine(ctx, addr(s.Server)).Irreversible
	want := []string{"`lab`.`old` uses MyISAM", "day of `lab`.`days`"}
	if !slices.EqualFunc(found.Reasons, want, strings.Contains) || !slices.Equal(found.Parents, []string{"`lab`.`parent`"}) {
		t.Errorf("found %+v", found)
	}
}

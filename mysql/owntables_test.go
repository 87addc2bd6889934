package mysql

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/lab"
)

func TestTheTablesThatOnlyOneServerHas(t *testing.T) {
	top, ctx := startReplication(t, lab.Spec{Servers: 2}), testContext(t)
	own, other := top.Primary(), top.Servers[1]
	write(t, own, 1)
	cfg := testConfig()
	cfg.User, cfg.Password = lab.RootUser.Name, lab.RootUser.Password
	compare := func() model.OwnTables { return servers(t, cfg).CompareTables(ctx, addr(own), addr(other)) }
	c := sessionOf(t, own, lab.RootUser)
	for _, statement := range []string{"SET sql_log_bin=0", "CREATE DATABASE archive", "CREATE TABLE archive.unused (a INT)",
		"CREATE VIEW archive.v AS SELECT 1"} {
		do(t, c, statement)
	}
	if got := compare(); len(got.Names) > 0 || got.Error != "" {
		t.Errorf("without rows of its own: %+v", got)
	}
	do(t, c, "CREATE TABLE archive.old AS SELECT 1 AS a")
	do(t, c, "CREATE TABLE lab.`a``b` AS SELECT 1 AS a")
	if got := compare(); !slices.Equal(got.Names, []string{"archive.old", "lab.a`b"}) || got.HasMore || got.Error != "" {
		t.Errorf("with two tables: %+v", got)
	}
	for n := range model.MaxOwnTables {
		do(t, c, fmt.Sprintf("CREATE TABLE archive.t%d AS SELECT 1 AS a", n))
	}
	if got := compare(); len(got.Names) != model.MaxOwnTables || !got.HasMore {
		t.Errorf("with many tables: %+v", got)
	}
	cfg = testConfig()
	cfg.User, cfg.Password = lab.AppUser.Name, lab.AppUser.Password
	if got := compare(); !strings.Contains(got.Error, "SELECT ON *.*") {
		t.Errorf("with an account that sees only some tables: %+v", got)
	}
}

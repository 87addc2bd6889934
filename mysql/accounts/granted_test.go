package accounts

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/sqltext"
)

func TestGrantsAreReadWithoutTheirHashes(t *testing.T) {
	g := ParseGrants(sqltext.Result{
		{"Grants for remora@%": "GRANT RELOAD, PROCESS, SELECT (a, b) ON *.* TO `remora`@`%` IDENTIFIED BY PASSWORD" +
			" '*ABC' WITH MAX_USER_CONNECTIONS 5"},
		{"Grants for remora@%": "GRANT SELECT ON `performance_schema`.`replication_connection_status` TO `remora`@`%`"},
		{"Grants for remora@%": "GRANT `ops`@`%` TO `remora`@`%`"},
	})
	if !g.Has("PROCESS") || g.Has("SUPER") || !g.on("performance_schema.replication_connection_status", "SELECT") ||
		strings.Contains(fmt.Sprint(g), "ABC") {
		t.Errorf("%v", g)
	}
	old, now := &dialect.Reading{State: &topology.State{Flavor: "mysql", Version: "8.0.15"}},
		&dialect.Reading{State: &topology.State{Flavor: "mysql", Version: "8.0.16-7"}}
	for r, want := range map[*dialect.Reading]bool{old: false, now: true} {
		lacks := Granted{}.Account("remora@%", r)
		if got := slices.Contains(lacks.Missing[doctor.UseAlways], "SYSTEM_USER"); got != want {
			t.Errorf("%s: SYSTEM_USER is asked for: %v", r.State.Version, got)
		}
		if !slices.Contains(lacks.Missing[doctor.UseEvents], "SET_USER_ID") {
			t.Errorf("%s: before 8.2 %v are asked for", r.State.Version, lacks.Missing[doctor.UseEvents])
		}
		if !strings.Contains(strings.Join(lacks.Grant[doctor.UseAlways], ";"), "replication_applier_status_by_worker") {
			t.Errorf("%s: not all tables are asked for: %s", r.State.Version, lacks.Grant[doctor.UseAlways])
		}
	}
	all := ParseGrants(sqltext.Result{{"x": "GRANT ALL PRIVILEGES ON *.* TO root@localhost"}})
	if len(all.Lacking(MariaDBBasic)) > 0 {
		t.Errorf("%v", all)
	}
}

func TestWhichGrantsLetRemoraCallFunctions(t *testing.T) {
	for grant, want := range map[string]string{
		"ALL PRIVILEGES ON *.*": "*.*", "SELECT, EXECUTE ON `shop`.*": "shop.*", "EXECUTE ON FUNCTION `shop`.`f`": "shop.f",
		"ALL PRIVILEGES ON `remora`.*": "", "ALL PRIVILEGES ON `shop`.`t`": "", "SELECT ON *.*": "",
	} {
		g := ParseGrants(sqltext.Result{{"x": "GRANT " + grant + " TO remora"}})
		if got := strings.Join(g.executable(), " "); got != want {
			t.Errorf("%s: %q, want %q", grant, got, want)
		}
	}
}

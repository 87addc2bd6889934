package dialect

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/sqltext"
)

func TestANewChannelGetsTheApplierOfAnotherReplicaIfItCan(t *testing.T) {
	const rows = "*/, REQUIRE_ROW_FORMAT=1"
	const all = rows + ", GTID_ONLY=1, APPLIER_VERSION=2, APPLIER_WORKER_COUNT=8, APPLIER_EVENT_MEMORY_LIMIT=1073741824"
	for name, c := range map[string]struct {
		version, applier string
		options          SourceOptions
		want             string
	}{
		"the same release":    {"26.7.0", "2", SourceOptions{}, all},
		"a later release":     {"26.10.0", "2", SourceOptions{}, all},
		"an older release":    {"9.7.4", "2", SourceOptions{}, rows},
		"the default applier": {"26.7.0", "1", SourceOptions{}, rows},
		"a delay":             {"26.7.0", "2", SourceOptions{Delay: new(time.Hour)}, rows},
		"a position":          {"26.7.0", "2", SourceOptions{At: topology.Coordinates{File: "b.1", Pos: 4}}, rows},
	} {
		checks := ParseApplierChecks(sqltext.Row{"REQUIRE_ROW_FORMAT": "YES", "APPLIER_VERSION": c.applier,
			"APPLIER_WORKER_COUNT": "8", "APPLIER_EVENT_MEMORY_LIMIT": "1073741824"})
		c.options.Source = "db1:3306"
		c.options.Checks = checks.For(&Reading{State: &topology.State{Version: c.version}}, c.options)
		if got := mysql84.SetSource(c.options).SQL; !strings.HasSuffix(strings.TrimSuffix(got, " FOR CHANNEL ''"), c.want) {
			t.Errorf("%s: %s", name, got)
		}
	}
}

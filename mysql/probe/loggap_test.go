package probe

import (
	"testing"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
)

func TestReadingsShowAGapInTheBinaryLog(t *testing.T) {
	type reading struct {
		logs             bool
		logged, executed string
	}
	for _, tt := range []struct {
		name     string
		readings []reading
		want     string
	}{
		{"everything is logged", []reading{{true, "0-1-5", "0-1-5"}, {true, "0-1-9", "0-1-9"}}, ""},
		{"the log was off", []reading{{false, "", "0-1-9"}, {true, "0-1-20", "0-1-20"}}, "0-1-9"},
		{"it has applied more before its restart", []reading{{false, "", "0-1-7"}, {true, "0-1-5", "0-1-9"}}, "0-1-9"},
		{"the log was reset", []reading{{true, "0-1-9", "0-1-9"}, {true, "", "0-1-9"},
			{true, "0-1-20", "0-1-20"}}, "0-1-9"},
		{"the numbers have restarted", []reading{{true, "", "0-1-9"}, {true, "0-2-1", "0-2-1"}}, ""},
		{"a filter omits a transaction", []reading{{true, "0-1-5", "0-1-6"}}, ""},
		{"a domain has disappeared", []reading{{true, "", "1-1-5"}, {true, "", "2-1-5"}}, "2-1-5"},
	} {
		var g logGap
		var st *topology.State
		for _, r := range tt.readings {
			st = &topology.State{Flavor: "mariadb", LogBin: r.logs, LogReplicaUpdates: true,
				Executed: gtid.MustParse(r.executed), LogEmpty: r.logged == ""}
			g.note(st, gtid.MustParse(r.logged))
		}
		if !st.LogGap.Equal(gtid.MustParse(tt.want)) {
			t.Errorf("%s: the gap is %q", tt.name, st.LogGap)
		}
	}
}

package probe

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/sqltext"
)

func TestTheBinaryLogFiltersAreReadAgainAfterAnError(t *testing.T) {
	for name, tt := range map[string]struct {
		sources           []topology.Source
		failures, seconds int
		wantQueries       int
		wantFilters       string
	}{
		"a busy primary":              {nil, 1, 2, 2, "binlog_ignore_db=shop"},
		"a replica":                   {[]topology.Source{{}}, 1, 2, 2, "binlog_ignore_db=shop"},
		"a server that never answers": {nil, 100, 180, 9, ""},
	} {
		var check logCheck
		var st topology.State
		queries := 0
		for n := 1; n <= 4*tt.seconds; n++ {
			st = topology.State{LogBin: true, Sources: tt.sources, Executed: gtid.MustParse(fmt.Sprint("0-1-", n))}
			check.note(time.UnixMilli(int64(250*n)), &st, func() (sqltext.Result, error) {
				if queries++; queries <= tt.failures {
					return nil, context.DeadlineExceeded
				}
				return sqltext.Result{{"Binlog_Ignore_DB": "shop"}}, nil
			})
		}
		if queries != tt.wantQueries || st.BinlogFilters != tt.wantFilters {
			t.Errorf("%s: the filters are %q after %d queries", name, st.BinlogFilters, queries)
		}
	}
}

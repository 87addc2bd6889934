package probe

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/dialect"
)

func TestOnlyAppliedTransactionsCountAsForgotten(t *testing.T) {
	const u = "00000000-0000-0000-0000-00000000000a:"
	var l lasting
	now := time.Now()
	read := func(received, executed string, applier topology.Thread) string {
		c := dialect.Channel{ApplierState: "Replica has read all relay log; waiting for more updates"}
		c.GTID, c.SQL, c.Received = true, applier, gtid.MustParse(u+received)
		st := &topology.State{Flavor: "mysql", Executed: gtid.MustParse(u + executed), Sources: make([]topology.Source, 1)}
		now = now.Add(lastsFor)
		l.note(now, &dialect.Reading{State: st, Channels: []dialect.Channel{c}})
		return st.Source().Forgotten.String()
	}
	read("5-6", "1-6", topology.ThreadYes)
	read("5-8", "8", topology.ThreadYes) // after the reset
	if got := read("5-20", "8", topology.ThreadNo); got != u+"1-7" {
		t.Errorf("forgotten: %s", got)
	}
}

package fake

import (
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
)

// serverStart is when all servers of the fleet started.
var serverStart = time.Date(1999, 12, 31, 23, 0, 0, 0, time.UTC)

// HealthyView returns a node's view of a healthy server.
func HealthyView(node string, a, primary topology.Addr, now time.Time) topology.View {
	zero := topology.Duration(0)
	st := &topology.State{
		Flavor: "mysql", Version: "8.4.5", ServerID: uint32(a[len(a)-6]), ServerUUID: "uuid of " + string(a), LogBin: true,
		LogReplicaUpdates: true,
		BinlogFormat:      "ROW", GTIDMode: "ON", GTIDStrict: true, Uptime: topology.Duration(now.Sub(serverStart)),
		ReportedAs: a,
		Executed:   gtid.MustParse("8c2c7a2e-3e1c-11ef-9d3b-0242ac120002:1-1000000"), MaxConnections: 1000, Connections: 10,
	}
	if a != primary {
		st.ReadOnly, st.SuperReadOnly = true, true
		st.Sources = []topology.Source{{Addr: primary, IO: topology.ThreadYes, SQL: topology.ThreadYes, GTID: true,
			Received:        st.Executed,
			HeartbeatPeriod: topology.Duration(500 * time.Millisecond), Lag: &zero, Silence: &zero}}
	}
	return topology.View{Observer: node, Server: a, At: now, Reach: topology.Answered, State: st, StateAt: now}
}

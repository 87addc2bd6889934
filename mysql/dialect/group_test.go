package dialect

import (
	"maps"
	"testing"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/sqltext"
)

func TestTheStateOfAGaleraNode(t *testing.T) {
	for _, tt := range []struct {
		change sqltext.Row
		want   topology.MemberState
	}{
		{nil, topology.Synced},
		{sqltext.Row{"wsrep_cluster_status": "non-Primary"}, topology.Outside},
		{sqltext.Row{"wsrep_local_state": "1"}, topology.Joining},
		{sqltext.Row{"wsrep_local_state": "2"}, topology.Donor},
		{sqltext.Row{"wsrep_local_state": "2", "wsrep_ready": "OFF"}, topology.Rejecting},
		{sqltext.Row{"wsrep_local_state": "2", "wsrep_desync": "ON"}, topology.Desynced},
		{sqltext.Row{"wsrep_local_state": "3"}, topology.CatchingUp},
		{sqltext.Row{"wsrep_reject_queries": "ALL"}, topology.Rejecting},
		{sqltext.Row{"pxc_maint_mode": "SHUTDOWN"}, topology.Maintenance},
	} {
		row := sqltext.Row{"wsrep_cluster_status": "Primary", "wsrep_ready": "ON", "wsrep_local_state": "4"}
		if maps.Copy(row, tt.change); galeraState(row, row) != tt.want {
			t.Errorf("%v is %q, want %q", tt.change, galeraState(row, row), tt.want)
		}
	}
}

func TestAViewCountsOnlyWithAMajority(t *testing.T) {
	for others, want := range map[[2]string]topology.MemberState{
		{"ONLINE", "UNREACHABLE"}:      topology.Synced,
		{"RECOVERING", "UNREACHABLE"}:  topology.Synced,
		{"UNREACHABLE", "UNREACHABLE"}: topology.Outside,
	} {
		rows := sqltext.Result{{"id": "a", "state": "ONLINE", "role": "PRIMARY", "view_id": "17:3"},
			{"id": "b", "state": others[0]}, {"id": "c", "state": others[1]}}
		m := groupMember(map[string]sqltext.Result{partMembers: rows}, sqltext.Row{"server_uuid": "a"})
		if m.State != want || m.Primary != "a" || m.View != 3 || m.Size != 3 {
			t.Errorf("with %v: %+v", others, m)
		}
	}
}

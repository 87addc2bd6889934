package mysql

import (
	"testing"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/mysql/sqltext"
)

func TestTheCauseOfAStallNeedsEvidence(t *testing.T) {
	row := func(user, state, statement string) sqltext.Row {
		return sqltext.Row{"Id": "7", "User": user, "Command": "Query", "Time": "20", "State": state, "Info": statement}
	}
	heartbeat := func(state string) sqltext.Row { return row("remora", state, heartbeatMark+"INSERT") }
	for name, tt := range map[string]struct {
		state topology.State
		list  sqltext.Result
		want  topology.CauseKind
	}{
		"slow reads": {want: topology.CauseUnknown,
			list: sqltext.Result{heartbeat("update"), row("app", "executing", "SELECT 1")}},
		"a commit that hangs": {want: topology.CauseStorage, list: sqltext.Result{heartbeat("Commit")}},
		"a backup":            {want: topology.CauseLock, list: sqltext.Result{heartbeat("Waiting for backup lock")}},
		"semi-sync": {want: topology.CauseAcknowledgement, list: sqltext.Result{heartbeat("Commit")},
			state: topology.State{SemiSync: topology.SemiSync{Waiting: 1}}},
	} {
		a := &actor{cfg: &session.Config{User: "remora"}}
		if got := a.stallIn(tt.list, &tt.state).Cause; got != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}

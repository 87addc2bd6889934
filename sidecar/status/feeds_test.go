package status

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/api"
)

func TestAStreamAlsoSendsNewPositions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		i := api.ServerStatus{Addr: "a:3306", Executed: "0-1-10"}
		v := clusterView{status: func() api.ClusterStatus {
			return api.ClusterStatus{Servers: []api.ServerStatus{i}}
		}}
		version := func() uint64 {
			m, err := v.refresh()
			if err != nil || (m.Version > 1 && !strings.Contains(string(m.Data), i.Executed)) {
				t.Errorf("%s, %v", m.Data, err)
			}
			return m.Version
		}
		first := version()
		i.Executed = "0-1-20"
		<-time.After(clusterInterval)
		if got := version(); got != first {
			t.Error("each new position causes an event")
		}
		<-time.After(agesInterval)
		if got := version(); got != first+1 {
			t.Errorf("the last event is %d, the position is still old", got)
		}
	})
}

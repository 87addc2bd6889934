package reporting

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
)

func TestSinceWhenAProxyIsFenced(t *testing.T) {
	var r report
	at := func(seconds int) time.Time { return time.Unix(int64(seconds), 0) }
	for n, step := range []struct {
		proxy topology.Proxy
		want  time.Time
	}{
		{topology.Proxy{Epoch: 5, Mode: topology.Fenced}, at(0)},
		{topology.Proxy{Epoch: 5, Mode: topology.Fenced}, at(0)},
		{topology.Proxy{Epoch: 6, Mode: topology.Fenced}, at(2)}, // it may have been open in between
		{topology.Proxy{LastReadEpoch: 6, Hung: true}, at(2)},
		{topology.Proxy{Epoch: 6, Mode: topology.Open}, time.Time{}},
		{topology.Proxy{LastReadEpoch: 6, Hung: true}, time.Time{}},
		{topology.Proxy{Epoch: 7, Mode: topology.Paused}, time.Time{}}, // a session can still commit
		{topology.Proxy{Epoch: 7, Mode: topology.Paused, IsWriterIdle: true}, at(7)},
		{topology.Proxy{Epoch: 8, Mode: topology.Open}, time.Time{}},
		{topology.Proxy{ProcessEnded: true}, at(9)},
	} {
		proxies := map[string]topology.Proxy{"main": step.proxy}
		r.recordWriteChanges(proxies, at(n))
		r.Proxies = proxies
		if !r.writeChanges["main"].fenced.Equal(step.want) {
			t.Errorf("after report %d it is fenced since %v, want %v", n, r.writeChanges["main"].fenced, step.want)
		}
	}
}

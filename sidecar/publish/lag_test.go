package publish

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/fake"
)

func TestLagNearTheLimitRarelyChangesTheDocument(t *testing.T) {
	k := &publication{lag: map[topology.Addr]topology.LagState{}}
	at := func(lag time.Duration) topology.LagState {
		d := topology.Duration(lag)
		return k.lagOf(&topology.Server{Addr: fake.B, Reach: topology.Up,
			State: &topology.State{Sources: []topology.Source{{Addr: fake.A, Lag: &d}}}}, topology.Duration(10*time.Second))
	}
	for _, step := range []struct {
		lag  time.Duration
		want topology.LagState
	}{
		{time.Second, topology.LagOK},
		{11 * time.Second, topology.Lagging},
		{9 * time.Second, topology.Lagging},
		{5 * time.Second, topology.LagOK},
		{9 * time.Second, topology.LagOK},
	} {
		if got := at(step.lag); got != step.want {
			t.Errorf("at %s it is %s, want %s", step.lag, got, step.want)
		}
	}
	if got := k.lagOf(&topology.Server{Addr: fake.B, Reach: topology.Partial}, 0); got != topology.LagOK {
		t.Errorf("one that cannot be read is %s; it was ok", got)
	}
}

package proxy

import (
	"context"
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/proxysql"
	"github.com/remora-ha/remora/sidecar/config"
)

func TestAHungProxyStaysHungUntilItAnswersOrEnds(t *testing.T) {
	d := Dependencies{Config: &config.Config{}, States: NewStates(), Reached: &Reached{},
		Acknowledged: NewAcknowledged(nil)}
	k := &reconciler{Dependencies: d, cluster: "main"}
	fails := func(cause error) func() {
		return func() { k.failed(topology.Proxy{}, fmt.Errorf("%w: %w", proxysql.ErrUnreachable, cause)) }
	}
	answers := func() { k.report(topology.Proxy{Epoch: 5}) }
	for i, x := range []struct {
		do   func()
		hung bool
	}{
		{answers, false},
		{fails(syscall.ECONNRESET), false},
		{fails(context.DeadlineExceeded), true},
		{fails(context.Canceled), true},
		{fails(syscall.ECONNRESET), true},
		{answers, false},
		{fails(syscall.ECONNRESET), false},
		{fails(context.DeadlineExceeded), true},
		{fails(syscall.ECONNREFUSED), false},
		{fails(syscall.ECONNRESET), false},
	} {
		x.do()
		if got := k.States.All()["main"]; got.Hung != x.hung {
			t.Errorf("step %d: %+v, want hung %t", i, got, x.hung)
		}
	}
}

func TestARevertedChangeIsReportedAfterTheNextCheck(t *testing.T) {
	d := Dependencies{Config: &config.Config{}, States: NewStates(), Reached: &Reached{},
		Acknowledged: NewAcknowledged(nil)}
	k := &reconciler{Dependencies: d, cluster: "main", isRouteApplied: true}
	for age, want := range map[time.Duration]int{0: 1, CheckInterval: 1, driftShown: 0} {
		k.report(topology.Proxy{Epoch: 5, Drift: []string{"db1 is absent"}})
		k.revertedAt = k.revertedAt.Add(-age)
		k.report(topology.Proxy{Epoch: 5})
		if got := k.States.Of("main").Drift; len(got) != want {
			t.Errorf("after %v: %q", age, got)
		}
	}
}

func TestAttachedConnectionsAreReportedUntilThePauseEnds(t *testing.T) {
	d := Dependencies{Config: &config.Config{}, States: NewStates(), Reached: &Reached{},
		Acknowledged: NewAcknowledged(nil)}
	k := &reconciler{Dependencies: d, cluster: "main", isRouteApplied: true}
	k.report(topology.Proxy{Mode: topology.Paused, Attached: []topology.Connection{{User: "app", Port: 4312}}})
	for _, mode := range []topology.Mode{topology.Paused, topology.Open} {
		k.report(topology.Proxy{Mode: mode})
		if got := k.States.Of("main").Attached; (len(got) == 1) != (mode == topology.Paused) {
			t.Errorf("%s: %v", mode, got)
		}
	}
}

package proxy

import (
	"context"
	"fmt"
	"syscall"
	"testing"

	"github.com/remora-ha/remora/failover/topology"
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

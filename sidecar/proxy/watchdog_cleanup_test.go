package proxy

import (
	"context"
	"testing"
	"time"

	"github.com/remora-ha/remora/test/fake"
)

// preparedProxy needs some calls until its temporary changes have ended.
type preparedProxy struct {
	*fake.Proxy

	calls int
}

func (p *preparedProxy) EndTemporaryChanges(context.Context) (bool, error) {
	p.calls++
	return p.calls >= 3, nil
}

func TestTheWatchdogEndsTheTemporaryChangesOfADeadSidecar(t *testing.T) {
	testWatchdog(t, func(t *testing.T, g watchdogTest) {
		t.Helper()
		p := &preparedProxy{Proxy: g.fake}
		g.Proxy = p
		g.readServers()
		run := func(d time.Duration) {
			if _, err := g.runFor(t, d, WatchdogConfig{}); err != nil {
				t.Fatal(err)
			}
		}
		for range 10 {
			g.writeLease(t, 2*time.Second)
			run(time.Second / 2)
		}
		if p.calls != 0 {
			t.Errorf("%d calls while the sidecar works", p.calls)
		}
		if run(time.Minute); p.calls != 3 {
			t.Errorf("%d calls after its end", p.calls)
		}
	})
}

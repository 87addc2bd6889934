package leader

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/fake"
)

// slowLogins lets the logins to server a hang, and counts them.
type slowLogins struct {
	Tester
	hangs  atomic.Bool
	logins atomic.Int32
}

func (l *slowLogins) Test(ctx context.Context, addr topology.Addr, _ bool) model.ServerTest {
	found := model.ServerTest{Server: addr, At: time.Now()}
	if addr == fake.A && l.hangs.Load() {
		l.logins.Add(1)
		<-ctx.Done()
		found.Failure = "timeout"
	}
	return found
}

// A server blocks a host after 100 handshakes that did not end.
func TestLoginsThatHangAfterARestartAreReportedAndBecomeRare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, tester := newStage(t, policy.Hooks{}), &slowLogins{}
		s.born, s.ports.Testers = time.Now(), map[string]Tester{"main": tester}
		s.build()
		d, _ := s.lead(1)
		fake.AdvanceTime(time.Minute)
		s.mu.Lock()
		s.born = time.Now()
		s.mu.Unlock()
		tester.hangs.Store(true)
		fake.AdvanceTime(10 * time.Minute)
		last := d.assessed().LastTest(fake.A)
		if n := tester.logins.Load(); n > 20 || last == nil || last.Failure == "" {
			t.Errorf("after %d logins, the result is %+v", n, last)
		}
	})
}

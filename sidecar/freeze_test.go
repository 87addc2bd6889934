package sidecar

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/proxy"
	"github.com/remora-ha/remora/test/fake"
)

// A sidecar loses contact to the leader, and the admin interface of its proxy freezes shortly
// before the end of the lease or during the fence time. The proxy must be fenced or cut off at the
// end of the fence time, because then the failover continues. This must hold for every phase
// between the regular checks of the proxy and the end of the lease.
func TestAProxyIsClosedInTheFenceTimeWheneverItFreezes(t *testing.T) {
	const phases, step = 5, 20 * time.Millisecond
	lease := config.Default().Lease
	for name, told := range map[string]bool{"in line": false, "told to close just then": true} {
		t.Run(name, func(t *testing.T) {
			var late []string
			for phase := range time.Duration(phases) {
				for before := proxy.CheckInterval + step; before > -lease.FenceTime.D(); before -= step {
					frozen(t, proxy.CutoffResult{Method: "packet filter", UntilReleased: true},
						func(t *testing.T, f follower, p *fake.FrozenProxy, l *fakeCutoff,
							after func(time.Duration)) {
							l.takes = lease.FenceTime.D() / 2 // the longest time that the configuration allows
							after(phase * proxy.CheckInterval / phases)
							f.peer.Set(false)
							after(lease.ReportInterval.D()) // the last answer may still renew the lease
							until, _ := f.Lease.Expiry()
							over := func() time.Duration { return f.Lease.Clock().Boot - until }
							after(-before - over())
							if told {
								f.begin(t, model.KindFailover)
							}
							p.Freeze(true)
							after(lease.FenceTime.D() - over())
							if made := f.made(); !strings.Contains(made, "cut main") && !strings.Contains(made, "fence hard, end sessions") {
								late = append(late, fmt.Sprintf("frozen %s before the lease ended, looks %s later: when the fence time is "+
									"over, only this was done: %q", before, phase*proxy.CheckInterval/phases, made))
							}
						})
				}
			}
			if len(late) > 0 {
				t.Errorf("%d times, such as: %s\n%s", len(late), late[0], late[len(late)-1])
			}
		})
	}
}

package fleet_test

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

// TestHAProxyFollowsAFailover switches over and kills the primary, under clients that write through
// HAProxy.
func TestHAProxyFollowsAFailover(t *testing.T) {
	t.Parallel()
	lab.ConsulForTest(t)
	ctx, f, _ := start(t, fleet.Options{
		Topology: lab.Spec{Server: lab.ServerOptions{SemiSync: true, Appliers: 4}},
		Policy:   "anti_flap: 0s", HAProxy: true,
	}, lab.LoadOptions{Writers: 1, Pace: 20 * time.Millisecond})
	load, err := f.Lab.Load(ctx, lab.LoadOptions{Addrs: f.HAProxyAddrs(), Writers: 6, Pace: 10 * time.Millisecond,
		RejectsReadOnly: true})
	must(t, err)
	r, err := f.Switchover(ctx, load, 1, "")
	must(t, err)
	if suite.IsLong() && lab.MostOfOneWriter(r.Failures) > 1 { // HAProxy accepts no command during a slow reload
		t.Errorf("a client got several errors in the switchover: %v", r.Failures)
	}
	r, err = f.ApplyFault(ctx, load, "kill", func(p *lab.Server) error { return p.Kill() }, nil)
	must(t, err)
	t.Log(r)
	d, err := f.Published(ctx)
	must(t, err)
	if d.Writer == nil || string(d.Writer.Address) != r.To.Addr {
		t.Errorf("Consul has writer %+v, the primary is %s", d.Writer, r.To.Addr)
	}
	_, err = f.ReturnServer(ctx, r.From)
	must(t, err)
	nothingLost(t, ctx, f, load)
}

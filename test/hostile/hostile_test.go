package hostile_test

import (
	"context"
	"testing"
	"time"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/hostile"
	"github.com/remora-ha/remora/test/lab"
)

// TestHostileTraffic is the short form of `make bench WHAT=hostile`.
func TestHostileTraffic(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	l := lab.ForTest(t, lab.Options{Logf: t.Logf})
	f, err := fleet.Start(ctx, l, fleet.Options{})
	lab.Must(t, err)
	load, err := l.Load(ctx, lab.LoadOptions{Addrs: f.ClientAddrs(), Writers: 16, Pace: 50 * time.Millisecond})
	lab.Must(t, err)
	r, err := hostile.Run(ctx, f, load, hostile.Options{T: 20 * time.Second, Connections: 480, Forge: true})
	lab.Must(t, err)
	t.Logf("\n%s", r)
	if !r.Passed() {
		t.Error("hostile traffic disturbed the fleet")
	}
	for _, c := range r.Counts {
		if c.Connections == 0 {
			t.Errorf("no connection: %s", c.Name)
		}
	}
}

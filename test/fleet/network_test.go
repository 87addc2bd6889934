package fleet_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// Each sidecar and each server has a host of its own here, on a network that can be cut.

// onNetwork starts three sidecars and three servers on a network, and clients beside each proxy.
func onNetwork(t *testing.T, opts fleet.Options) (context.Context, *fleet.Fleet, *lab.Load) {
	t.Helper()
	lab.NetworkForTest(t)
	opts.Hosts, opts.Nodes, opts.Topology.Servers = true, 3, 3
	ctx, f := longReplay(t, opts)
	load, err := f.Load(ctx, lab.LoadOptions{Writers: 3, Pace: 20 * time.Millisecond})
	must(t, err)
	return ctx, f, load
}

// hostOf is the host of a server.
func hostOf(f *fleet.Fleet, s *lab.Server) *lab.Host {
	return f.Network.Hosts[len(f.Nodes)+slices.Index(f.DB.Servers, s)]
}

// interrupt unplugs a host for some time.
func interrupt(t *testing.T, ctx context.Context, f *fleet.Fleet, host *lab.Host, gone time.Duration) {
	t.Helper()
	must(t, f.Network.Unplug(ctx, host))
	hold(ctx, gone)
	must(t, f.Network.Plug(ctx, host))
}

// well waits until every server replicates and every client writes. It reverts the unacknowledged
// transactions of an old primary, as an operator would.
func well(t *testing.T, ctx context.Context, f *fleet.Fleet, load *lab.Load) {
	t.Helper()
	eventually(t, ctx, "all to be well", func() (bool, string) {
		bounded, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		err := f.Converged(bounded)
		if err == nil {
			return true, ""
		}
		c, _ := state(ctx, f)
		for _, x := range c.Findings {
			if x.Code == "OldPrimaryDiverged" {
				t.Logf("discard: %s: %v", x.Message, f.Discard(ctx, f.DB.ByAddr(string(x.Server))))
			}
		}
		return false, err.Error()
	})
	_, err := load.AwaitWrites(ctx, time.Now())
	must(t, err)
}

// primaryOf waits for a leader that names the primary.
func primaryOf(t *testing.T, ctx context.Context, f *fleet.Fleet) (primary *lab.Server) {
	t.Helper()
	eventually(t, ctx, "a primary", func() (bool, string) {
		var err error
		primary, err = f.Primary(ctx)
		return err == nil, errorText(err)
	})
	return primary
}

// yandex/mysync#188: the old primary comes and goes during a switchover, and the new
// primary lacks its last transactions.
func TestASwitchoverWhileThePrimaryComesAndGoes(t *testing.T) {
	for name, opts := range map[string]fleet.Options{
		"async":     {Policy: "failover: manual"}, // so that only a switchover can lose anything
		"semi-sync": {Topology: lab.Spec{Server: durable("semi_sync")}, Policy: "anti_flap: 0s"},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, f, load := onNetwork(t, opts)
			for _, gone := range []time.Duration{300 * time.Millisecond, 3 * time.Second} {
				for after := time.Duration(0); after <= 150*time.Millisecond; after += 50 * time.Millisecond {
					from := primaryOf(t, ctx, f)
					asked := make(chan error, 1)
					go func() {
						bounded, cancel := context.WithTimeout(ctx, 20*time.Second)
						defer cancel()
						_, err := f.AskSwitchover(bounded, 0, "", 0)
						asked <- err
					}()
					hold(ctx, after)
					interrupt(t, ctx, f, hostOf(f, from), gone)
					hold(ctx, 100*time.Millisecond)
					interrupt(t, ctx, f, hostOf(f, from), gone)
					err := <-asked
					well(t, ctx, f, load)
					t.Logf("gone for %s after %s: from %s to %s, %v", gone, after, from.Name, primaryOf(t, ctx, f).Name, err)
				}
			}
			nothingLost(t, ctx, f, load)
		})
	}
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

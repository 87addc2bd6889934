package incidents

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/test/fleet"
	"github.com/remora-ha/remora/test/lab"
)

// Each sidecar and each server has a host of its own here, on a network that can be cut.

// durable makes every commit wait for the acknowledgement of a replica, without a time limit.
var durable = lab.Spec{Servers: 3,
	Server: lab.ServerOptions{SemiSync: true, SemiSyncTimeout: 60 * 24 * time.Hour, Appliers: 4}}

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

// hold is how long a fault lasts.
func hold(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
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
		c, _ := status(ctx, f)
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
		"semi-sync": {Topology: durable, Policy: "anti_flap: 0s"},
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
			nothingLost(t, ctx, load, primaryOf(t, ctx, f))
		})
	}
}

// openark/orchestrator#1296: the zone of the primary and of the leader is lost. The leader has
// registered the recovery, or not, and nobody carries it out.
func TestAZoneWithThePrimaryAndTheLeaderIsLost(t *testing.T) {
	for _, registered := range []bool{false, true} {
		name := "at once"
		if registered {
			name = "when the recovery is registered"
		}
		t.Run(name, func(t *testing.T) {
			ctx, f, load := onNetwork(t, fleet.Options{Topology: durable})
			eventually(t, ctx, "node1 to lead", func() (bool, string) {
				_, err := f.Client(0).TransferLeadership(ctx, api.LeaderRequest{To: "node1"})
				s, _ := f.Status(ctx)
				return s.Leader == "node1", s.Leader + " leads; " + errorText(err)
			})
			must(t, f.Converged(ctx))
			dead := f.DB.Primary()
			zone := []*lab.Host{hostOf(f, dead), f.Nodes[0]}
			began := time.Now()
			if registered {
				must(t, f.Network.Unplug(ctx, zone[0]))
				eventually(t, ctx, "the recovery at node2", func() (bool, string) {
					s, err := f.Client(1).Status(ctx)
					return err == nil && s.Clusters[0].Recovery != nil, errorText(err)
				})
				must(t, f.Network.Unplug(ctx, zone[1]))
			} else {
				must(t, f.Network.Cut(ctx, lab.Partition(zone, f.Network.Others(zone...))...))
			}
			back, err := load.First(ctx, time.Now())
			must(t, err)
			t.Logf("writes are back after %s", back.Sub(began).Round(time.Millisecond))
			if back.Sub(began) > 20*time.Second {
				t.Errorf("nobody could write for %s", back.Sub(began))
			}
			must(t, f.Network.Cut(ctx))
			for _, host := range zone {
				must(t, f.Network.Plug(ctx, host))
			}
			well(t, ctx, f, load)
			list, err := f.Recoveries(ctx)
			must(t, err)
			if len(list) != 1 || list[0].Outcome != "succeeded" {
				t.Errorf("on record are %+v", list)
			}
			nothingLost(t, ctx, load, primaryOf(t, ctx, f))
		})
	}
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

// signal18/replication-manager#259: the manager reaches no server for a while. The
// primary replicates from one of its replicas, without GTID, and was set read-only
// when the network was back.
func TestAnOutageBetweenSidecarsAndServers(t *testing.T) {
	ctx, f, load := onNetwork(t, fleet.Options{Policy: "failover: manual"})
	primary, replica := f.DB.Servers[0], f.DB.Servers[1]
	must(t, primary.Follow(ctx, replica, 0))
	if primary.Flavor() == lab.MariaDB {
		must(t, primary.Replicating(ctx))
		must(t, primary.Exec(ctx, "STOP SLAVE", "CHANGE MASTER TO MASTER_USE_GTID=no", "START SLAVE"))
	}
	must(t, primary.Replicating(ctx))
	finds(t, ctx, f, "RingOfPrimaries", "")
	must(t, f.Converged(ctx))

	// These clients do not go through a proxy, and no part of the outage concerns them.
	direct, err := f.Lab.Load(ctx, lab.LoadOptions{Addrs: []string{primary.Addr}, Hosts: []*lab.Host{hostOf(f, replica)},
		Writers: 2, Pace: 20 * time.Millisecond})
	must(t, err)
	began := time.Now()
	servers := f.Network.Hosts[len(f.Nodes):]
	must(t, f.Network.Cut(ctx, lab.Partition(f.Nodes, servers)...))
	eventually(t, ctx, "the sidecars to reach no server", func() (bool, string) {
		c, err := status(ctx, f)
		return err == nil && !slices.ContainsFunc(c.Servers, func(i api.ServerStatus) bool {
			return i.Reach == "up"
		}), c.Message
	})
	must(t, f.Sidecars[0].Restart(ctx)) // it knows nothing of before
	hold(ctx, 15*time.Second)           // longer than any lease
	must(t, f.Network.Cut(ctx, lab.Partition(f.Nodes, servers[:1])...))
	hold(ctx, 5*time.Second) // the replicas can be read, the primary cannot
	must(t, f.Network.Cut(ctx))
	well(t, ctx, f, load)

	if now := primaryOf(t, ctx, f); now != primary {
		t.Errorf("the primary is %s", now.Name)
	}
	direct.Stop()
	w := direct.Window(began, time.Now())
	t.Log(w)
	if len(w.Failures) > 0 || w.Outage.Duration() > 2*time.Second {
		t.Errorf("clients were kept from the primary: %s", w)
	}
	nothingLost(t, ctx, load, primaryOf(t, ctx, f))
}

// cybozu-go/moco#419: a short network interruption. The replicas were read a moment after the
// primary, so they seemed to have errant transactions, and stopped replicating.
func TestAShortInterruptionOfTheNetwork(t *testing.T) {
	ctx, f, load := onNetwork(t, fleet.Options{Topology: durable, Policy: "anti_flap: 0s"})
	watch, stop := context.WithCancel(ctx)
	looked := make(chan int)
	go func() {
		looks := 0
		for ; watch.Err() == nil; hold(watch, 10*time.Millisecond) {
			c, err := status(watch, f)
			if err != nil {
				continue
			}
			looks++
			for _, x := range c.Findings {
				if strings.Contains(string(x.Code), "Errant") {
					t.Errorf("%s: %s", x.Code, x.Message)
				}
			}
		}
		looked <- looks
	}()
	for _, gone := range []time.Duration{100 * time.Millisecond, 300 * time.Millisecond, 600 * time.Millisecond,
		1500 * time.Millisecond} {
		for range 2 {
			primary := primaryOf(t, ctx, f)
			interrupt(t, ctx, f, hostOf(f, primary), gone)
			well(t, ctx, f, load)
			t.Logf("gone for %s: the primary was %s and is %s", gone, primary.Name, primaryOf(t, ctx, f).Name)
		}
	}
	stop()
	t.Logf("the findings were looked at %d times", <-looked)
	nothingLost(t, ctx, load, primaryOf(t, ctx, f))
}

package sidecar

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/lease"
	"github.com/remora-ha/remora/sidecar/router"
	"github.com/remora-ha/remora/test/fake"
)

func TestARestartedSidecarLeavesItsProxyOpenWhileTheWatchdogsConfirmationLasts(t *testing.T) {
	for confirmed, fencedAfter := range map[time.Duration]time.Duration{
		time.Second:     time.Second,
		5 * time.Second: 5 * time.Second, // the watchdog repeats it while a part of the sidecar hangs
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFollower()
			f.peer.Set(false)
			f.routed(t)
			f.proxy.Now = topology.Proxy{Writer: fake.A, Mode: topology.Open}
			end := time.Now().Add(confirmed)
			f.Local.WatchdogLeft = func(string) time.Duration { return time.Until(end) }
			after := f.start(t)
			if after(fencedAfter - 50*time.Millisecond); f.made() != "" {
				t.Errorf("while it lasts: %s", f.made())
			}
			if after(100 * time.Millisecond); !strings.HasPrefix(f.made(), "fence") {
				t.Errorf("after %s: %s", fencedAfter, f.made())
			}
		})
	}
}

// A restarted sidecar must not fence its proxy while the lease of the previous process lasts.
// Leaders wait for the end of that lease anyway.
func TestARestartedSidecarLeavesItsProxyOpenWhileItsFormerLeaseLasts(t *testing.T) {
	restarted := func(t *testing.T, left time.Duration) (follower, func(time.Duration)) {
		t.Helper()
		f := newFollower()
		f.peer.Set(false)
		f.routed(t)
		f.proxy.Now = topology.Proxy{Epoch: f.raft.State().Clusters["main"].Route.Epoch, Writer: fake.A, Mode: topology.Open}
		if left != 0 {
			f.Lease.Inherit(f.Ports.Clock().Boot + left)
		}
		return f, f.start(t)
	}
	synctest.Test(t, func(t *testing.T) {
		f, after := restarted(t, time.Second)
		after(900 * time.Millisecond)
		if f.made() != "" {
			t.Errorf("while it lasts: %s", f.made())
		}
		after(100*time.Millisecond + f.Settings.Lease.FenceTime.D()/2 - 10*time.Millisecond)
		if f.made() != "fence soft" {
			t.Errorf("when it is over: %s", f.made())
		}
		after(20 * time.Millisecond)
		if !f.proxy.Called("fence hard") {
			t.Errorf("after half of the fence time: %s", f.made())
		}
	})
	synctest.Test(t, func(t *testing.T) {
		f, after := restarted(t, time.Second)
		after(300 * time.Millisecond)
		f.behind(1) // the new lease requires a ledger index that this node has not reached yet
		f.peer.Set(true)
		after(300 * time.Millisecond)
		if f.made() != "" {
			t.Errorf("before it knows the newest ledger: %s", f.made())
		}
		f.catchesUp(t, after)
		after(time.Second)
		if f.proxy.Called("fence soft") || f.proxy.Called("fence hard") || f.proxy.Routes() != topology.Open {
			t.Errorf("with a lease in time it is %s: %s", f.proxy.Routes(), f.made())
		}
	})
	synctest.Test(t, func(t *testing.T) {
		f := newFollower()
		f.Local.Acknowledged.Note(topology.Route{Cluster: "main", Epoch: 90})
		f.proxy.Now = topology.Proxy{Epoch: 90, Writer: fake.A, Mode: topology.Open}
		f.Lease.Inherit(f.Ports.Clock().Boot + time.Second)
		after := f.start(t)
		after(500 * time.Millisecond)
		if f.made() != "" {
			t.Errorf("with a lease and a new ledger without a route: %s", f.made())
		}
	})
	synctest.Test(t, func(t *testing.T) {
		f, after := restarted(t, 0)
		after(10 * time.Millisecond)
		if f.made() != "fence soft" {
			t.Errorf("without a former lease: %s", f.made())
		}
	})
}

func TestOnlyATrueLeaseIsInherited(t *testing.T) {
	now := lease.Instant{Boot: time.Hour, Mono: time.Hour, Wall: time.Now()}
	good := lease.Record{Node: "n1", BootID: "b1", UntilBoottimeNs: now.Boot + time.Second, TTLNs: 2 * time.Second,
		FenceTimeNs: config.Default().Lease.FenceTime.D(), At: lease.Instant{Boot: now.Boot - time.Second,
			Mono: now.Mono - time.Second, Wall: now.Wall.Add(-time.Second)}}
	for name, tt := range map[string]struct {
		change func(*lease.Record)
		want   time.Duration
	}{
		"as it was written":            {func(*lease.Record) {}, time.Second},
		"over":                         {func(n *lease.Record) { n.UntilBoottimeNs = now.Boot - 1 }, 0},
		"of another boot":              {func(n *lease.Record) { n.BootID = "b0" }, 0},
		"of another node":              {func(n *lease.Record) { n.Node = "n2" }, 0},
		"longer than a lease":          {func(n *lease.Record) { n.UntilBoottimeNs += time.Minute }, 0},
		"the fence time has grown":     {func(n *lease.Record) { n.FenceTimeNs-- }, 0},
		"a clock jumped since":         {func(n *lease.Record) { n.At.Wall = n.At.Wall.Add(-time.Minute) }, 0},
		"the host was suspended since": {func(n *lease.Record) { n.At.Mono += time.Minute }, 0},
		"of a version without a clock": {func(n *lease.Record) { n.At = lease.Instant{} }, 0},
	} {
		note := good
		tt.change(&note)
		raw, err := json.Marshal(note)
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(t.TempDir(), router.LastLeaseFile)
		if err := os.WriteFile(path, raw, 0o600); err != nil {
			t.Fatal(err)
		}
		f := newFollower()
		f.Ports.Clock = func() lease.Instant { return now }
		f.build()
		f.Lease.Inherit(lease.PreviousLeaseEnd(path, &f.Settings, f.Ports.Clock, "b1"))
		if left := max(0, f.Lease.PreviousLeaseLeft()); left != tt.want {
			t.Errorf("%s: %s is left, want %s", name, left, tt.want)
		}
	}
}

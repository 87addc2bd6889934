package incidents

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/internal/lab"
	"github.com/remora-ha/remora/internal/lab/fleet"
)

// Tests of acknowledged writes, and of commits that wait for an acknowledgement when a recovery
// begins.

// outageLimit is how long clients may be without a primary on a busy machine.
const outageLimit = 20 * time.Second

// strike is a fault of a primary.
type strike func(primary *lab.Server) error

// recovers injects a fault into the primary while clients write. Writes must resume in time, all
// running servers must replicate again (after a repair if necessary), and no acknowledged write may
// be lost.
func recovers(t *testing.T, ctx context.Context, f *fleet.Fleet, load *lab.Load, fail strike, repair func()) {
	t.Helper()
	r, err := f.ApplyFault(ctx, load, "the failure", fail, func() error { repair(); return nil })
	must(t, err)
	t.Log(r)
	if r.WritableAfter > outageLimit {
		t.Errorf("clients could not write for %s", r.WritableAfter)
	}
	nothingLost(t, ctx, load, r.To)
}

func nothing() {}

// nothingLost ends a load and compares its acknowledged writes with the rows of the primary.
func nothingLost(t *testing.T, ctx context.Context, load *lab.Load, primary *lab.Server) {
	t.Helper()
	load.Stop()
	v, err := load.Verify(ctx, primary.DB())
	must(t, err)
	t.Log(v)
	if len(v.Lost) > 0 || v.Doubled > 0 {
		t.Error(v)
	}
}

// rejoins waits until an old primary is a replica again. It reverts the extra transactions, as the
// finding recommends.
func rejoins(t *testing.T, ctx context.Context, f *fleet.Fleet, old *lab.Server) {
	t.Helper()
	diverged := false
	eventually(t, ctx, old.Name+" to replicate, or to be found to have diverged", func() (bool, string) {
		c, err := status(ctx, f)
		if err != nil {
			return false, err.Error()
		}
		for _, x := range c.Findings {
			diverged = diverged || x.Code == "OldPrimaryDiverged" && strings.Contains(x.Sentence, "saved")
		}
		r, err := old.Replica(ctx)
		return diverged || err == nil && r != nil && r.IO == "Yes" && r.SQL == "Yes", fmt.Sprint(c.Sentence, c.Findings)
	})
	if diverged {
		t.Logf("%s has diverged", old.Name)
		must(t, f.Discard(ctx, old))
	}
	follows(t, ctx, f, old)
}

// openark/orchestrator#1312: one semi-sync replica has executed less and received more. The other
// one has lost the connection to the primary and does not notice.
func TestTheReplicaThatAcknowledgedIsNotPassedOver(t *testing.T) {
	lab.NetworkForTest(t)
	server := lab.ServerOptions{SemiSync: true, ExtraArgs: []string{"--slave-net-timeout=3600"}}
	if lab.DefaultFlavor() == lab.MySQL {
		server.ExtraArgs = []string{"--replica-net-timeout=3600"}
	}
	ctx, f := replay(t, complete, fleet.Options{Hosts: true, Topology: lab.Spec{Servers: 3, Server: server}})
	slow, cut := f.DB.Servers[1], f.DB.Servers[2]
	load, err := f.Load(ctx, lab.LoadOptions{Pace: 10 * time.Millisecond})
	must(t, err)
	reader, err := slow.DB().Conn(ctx)
	must(t, err)
	_, err = reader.ExecContext(ctx, "LOCK TABLES lab.writes READ")
	must(t, err)
	_, err = load.AwaitWrites(ctx, time.Now())
	must(t, err)
	hosts := f.Network.Hosts[len(f.Nodes):]
	must(t, f.Network.Cut(ctx, lab.Partition(hosts[:1], hosts[2:])...))
	_, err = load.AwaitWrites(ctx, time.Now())
	must(t, err)
	if r, err := cut.Replica(ctx); err != nil || r.IO != "Yes" {
		t.Fatalf("%s has noticed: %+v, %v", cut.Name, r, err)
	}
	recovers(t, ctx, f, load, (*lab.Server).Kill, nothing)
}

// commitsWait stops the receivers of the replicas, so that commits wait for an acknowledgement.
func commitsWait(t *testing.T, ctx context.Context, f *fleet.Fleet) {
	t.Helper()
	for _, s := range f.DB.Replicas() {
		must(t, s.StopReceiver(ctx))
	}
	eventually(t, ctx, "commits to wait", func() (bool, string) {
		n, err := f.DB.Primary().AwaitingAcks(ctx)
		return err == nil && n > 0, fmt.Sprint(n, err)
	})
}

// cybozu-go/moco#813: commits wait for an acknowledgement when the failover begins. On
// MySQL KILL does not end them.
func TestCommitsThatWaitDoNotHoldUpAFailover(t *testing.T) {
	ctx, f := replay(t, complete, fleet.Options{Topology: lab.Spec{Servers: 3, Server: lab.ServerOptions{SemiSync: true}}})
	load, err := f.Lab.Load(ctx, lab.LoadOptions{Addrs: f.ClientAddrs(), Pace: 10 * time.Millisecond})
	must(t, err)
	recovers(t, ctx, f, load, func(primary *lab.Server) error {
		commitsWait(t, ctx, f)
		if out, code := remora(t, ctx, f, "failover", fleet.Cluster, "--yes"); code != 0 {
			t.Errorf("exit code %d: %s", code, out)
		}
		return nil
	}, func() { rejoins(t, ctx, f, f.DB.Primary()) })
}

// cybozu-go/moco#813, the planned change: of three replicas, two of which a commit
// waits for, two have stopped.
func TestCommitsThatWaitDoNotHoldUpASwitchover(t *testing.T) {
	if lab.DefaultFlavor() == lab.MariaDB {
		t.Skip("MariaDB waits for one acknowledgement")
	}
	topology := lab.Spec{Servers: 4, Server: lab.ServerOptions{SemiSync: true}}
	ctx, f := replay(t, complete, fleet.Options{Topology: topology, Policy: "wait_count: 2"})
	load, err := f.Lab.Load(ctx, lab.LoadOptions{Addrs: f.ClientAddrs(), Pace: 10 * time.Millisecond})
	must(t, err)
	recovers(t, ctx, f, load, func(*lab.Server) error {
		must(t, f.DB.Servers[2].StopReceiver(ctx))
		must(t, f.DB.Servers[3].StopReceiver(ctx))
		finds(t, ctx, f, "PrimarySemiSyncBlocked", "")
		if out, code := remora(t, ctx, f, "switchover", fleet.Cluster, "--to", f.DB.Servers[1].Addr); code != 0 {
			t.Errorf("exit code %d: %s", code, out)
		}
		return nil
	}, nothing)
}

// yandex/mysync#206: the old primary was out of reach for a while under heavy load. It comes back
// and waits for an acknowledgement for ever.
func TestAnOldPrimaryThatWaitsForAnAcknowledgementRejoins(t *testing.T) {
	ctx, f := replay(t, complete, fleet.Options{Topology: lab.Spec{Servers: 3, Server: lab.ServerOptions{SemiSync: true}}})
	load, err := f.Lab.Load(ctx, lab.LoadOptions{Addrs: f.ClientAddrs(), Writers: 16})
	must(t, err)
	recovers(t, ctx, f, load, func(primary *lab.Server) error {
		commitsWait(t, ctx, f) // the connections of its replicas are slow
		must(t, primary.Freeze())
		for _, s := range f.DB.Replicas() {
			must(t, s.StartReceiver(ctx))
		}
		return nil
	}, func() {
		must(t, f.DB.Primary().Thaw())
		rejoins(t, ctx, f, f.DB.Primary())
	})
}

// cybozu-go/moco#947: a single server grows to three. Semi-sync is asked for while the
// new replicas are still empty.
func TestASingleServerGrowsToThreeWhileClientsWrite(t *testing.T) {
	ctx, f := replay(t, complete, fleet.Options{Topology: lab.Spec{Servers: 1}})
	primary := f.DB.Primary()
	must(t, primary.Exec(ctx, "CREATE TABLE lab.big (id INT AUTO_INCREMENT PRIMARY KEY, what MEDIUMBLOB)"))
	for range 8 {
		must(t, primary.Exec(ctx, "INSERT INTO lab.big (what) SELECT REPEAT('x', 1000000)"))
	}
	load, err := f.Lab.Load(ctx, lab.LoadOptions{Addrs: f.ClientAddrs(), Pace: 10 * time.Millisecond})
	must(t, err)
	began := time.Now()
	edit(t, f.Sidecars[0].ConfigFile(), func(text string) string {
		return strings.Replace(text, "policy:\n      {}", "policy:\n      durability: semi_sync", 1)
	})
	must(t, f.Sidecars[0].Restart(ctx))
	for _, name := range []string{"db1", "db2"} {
		opts := lab.ServerOptions{Name: name, SemiSync: true}
		if primary.Flavor() == lab.MariaDB {
			opts.ExtraArgs = []string{"--read-binlog-speed-limit=1000"} // KB a second
		}
		s, err := f.Lab.Server(ctx, opts)
		must(t, err)
		f.DB.Servers = append(f.DB.Servers, s)
		must(t, s.Replicate(ctx, primary, 0))
	}
	const active = "SHOW GLOBAL STATUS WHERE Variable_name IN " +
		"('Rpl_semi_sync_master_status', 'Rpl_semi_sync_source_status')"
	eventually(t, ctx, "two replicas that acknowledge", func() (bool, string) {
		n, err := primary.SemiSyncClients(ctx)
		must(t, err)
		row, err := primary.Row(ctx, active)
		return n == 2 && row["Value"] == "ON", fmt.Sprint(n, row, err)
	})
	must(t, f.Converged(ctx))
	_, err = load.AwaitWrites(ctx, time.Now())
	must(t, err)
	if w := load.Window(began, time.Now()); w.Outage.Duration() > 5*time.Second {
		t.Errorf("clients could not write for %s", w.Outage.Duration())
	} else {
		t.Log(w)
	}
	nothingLost(t, ctx, load, primary)
}

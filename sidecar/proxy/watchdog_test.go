package proxy

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/proxysql"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/lease"
	"github.com/remora-ha/remora/test/fake"
)

// watchdogTest is a watchdog in virtual time with a fake ProxySQL and a lease file.
type watchdogTest struct {
	*Watchdog
	fake    *fake.Proxy
	log     *strings.Builder
	file    string
	servers *listedServers
	store   Store
}

const watchdogInterval = 250 * time.Millisecond

var storedRoute = topology.Route{Cluster: "main", Epoch: 7, Writer: fake.A, Mode: topology.Open,
	Replication: []topology.ListedServer{{Addr: fake.A}, {Addr: fake.B, Source: fake.A}}}

// listedServers are the servers of storedRoute.
type listedServers struct {
	isDetached atomic.Bool // the replica has no source
	hang       atomic.Bool
	readings   atomic.Int64
}

type listedServer struct {
	*listedServers
	addr topology.Addr
}

func (listedServer) Close() {}

func (s listedServer) Probe(ctx context.Context) topology.View {
	s.readings.Add(1)
	if s.hang.Load() {
		<-ctx.Done()
		return topology.View{Reach: topology.TimedOut}
	}
	state := &topology.State{ReadOnly: s.addr != fake.A}
	if s.addr != fake.A && !s.isDetached.Load() {
		state.Sources = []topology.Source{{Addr: fake.A}}
	}
	return topology.View{Reach: topology.Answered, State: state}
}

// testWatchdog runs a test with a watchdog that cannot read the servers until readServers
// is called.
func testWatchdog(t *testing.T, test func(t *testing.T, g watchdogTest)) {
	file := filepath.Join(t.TempDir(), "lease")
	synctest.Test(t, func(t *testing.T) {
		g := watchdogTest{fake: &fake.Proxy{Now: topology.Proxy{Mode: topology.Open, Writer: fake.A}},
			log: &strings.Builder{}, file: file, servers: &listedServers{},
			store: Store{Routes: map[string]topology.Route{"main": storedRoute}, Overrides: &Overrides{},
				Specs: &ledger.Specs{}}}
		g.Watchdog = &Watchdog{Proxy: g.fake, TTL: 2 * time.Second, Grace: 500 * time.Millisecond, Clock: virtual(),
			Boot: "b1", Log: slog.New(slog.NewTextHandler(g.log, nil)), Hostgroups: map[string]int{},
			ReadLease: func() (lease.Record, error) { return readLease(file) },
			ReadStore: func() (Store, error) { return g.store, nil }}
		test(t, g)
	})
}

func (g watchdogTest) readServers() {
	g.Confirmer = lease.NewConfirmer(func(_ string, a topology.Addr) lease.Prober { return listedServer{g.servers, a} })
}

// writeLease writes a lease file that is valid for `left`.
func (g watchdogTest) writeLease(t *testing.T, left time.Duration) {
	t.Helper()
	f := lease.File{Save: lease.SaveTo(g.file), Lease: lease.NewHolder(g.Clock),
		Servers: func(string) []topology.Addr { return []topology.Addr{fake.A, fake.B} },
		Specs: func() *ledger.Specs {
			return &ledger.Specs{Clusters: map[string]policy.Cluster{"main": {Hostgroups: topology.Hostgroups{Writer: 10}}}}
		},
		Record: lease.Record{BootID: "b1", ReportIntervalNs: time.Second / 2}}
	f.Lease.Until, f.Lease.TTL = g.Clock().Boot+left, max(left, 0)
	if err := f.Write(); err != nil {
		t.Fatal(err)
	}
}

// runFor runs the watchdog for d. It returns the remaining time if the watchdog ends earlier.
func (g watchdogTest) runFor(t *testing.T, d time.Duration, cfg WatchdogConfig) (left time.Duration, _ error) {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	cfg.Interval = watchdogInterval
	end, _ := ctx.Deadline()
	err := g.run(ctx, cfg)
	return time.Until(end), err
}

// after checks at each interval for d.
func (g watchdogTest) after(t *testing.T, d time.Duration) (err error) {
	for range d / watchdogInterval {
		<-time.After(watchdogInterval)
		err = g.look(t.Context())
	}
	return err
}

func (g watchdogTest) look(ctx context.Context) error {
	_, err := g.Check(ctx)
	return err
}

func (g watchdogTest) fences() int { return strings.Count(fmt.Sprint(g.fake.Calls), "fence hard") }

func TestWatchdogFencesOncePerLostLease(t *testing.T) {
	testWatchdog(t, func(t *testing.T, g watchdogTest) {
		for range 10 {
			g.writeLease(t, 2*time.Second)
			if err := g.after(t, time.Second); err != nil || len(g.fake.Calls) > 0 {
				t.Fatalf("while the lease holds: %v, %v", g.fake.Calls, err)
			}
		}
		if err := g.after(t, 1500*time.Millisecond); err != nil || g.fences() != 0 {
			t.Fatalf("within the grace: %v, %v", g.fake.Calls, err)
		}
		if err := g.after(t, 250*time.Millisecond); err != nil || g.fences() != 1 || !g.fake.Called("end sessions") {
			t.Fatalf("after the grace: %v, %v", g.fake.Calls, err)
		}
		if err := g.after(t, 10*time.Second); err != nil || g.fences() != 1 {
			t.Errorf("again, though closed: %v, %v", g.fake.Calls, err)
		}
		g.fake.Now.Mode = topology.Open // by another tool
		if err := g.after(t, 1250*time.Millisecond); err != nil || g.fences() != 2 {
			t.Errorf("opened by another tool: %v, %v", g.fake.Calls, err)
		}
		g.writeLease(t, 2*time.Second)
		g.fake.Now.Mode = topology.Open // by the sidecar
		if err := g.after(t, time.Second); err != nil || g.fences() != 2 {
			t.Errorf("after the lease came back: %v, %v", g.fake.Calls, err)
		}
		if n := strings.Count(g.log.String(), "\n"); n != 3 {
			t.Errorf("%d sentences, want 3:\n%s", n, g.log)
		}
	})
}

func TestAWatchdogTriesAgainEachSecond(t *testing.T) {
	testWatchdog(t, func(t *testing.T, g watchdogTest) {
		g.writeLease(t, 0)
		g.fake.Err = errors.New("hangs")
		if _, _ = g.runFor(t, 5*time.Second, WatchdogConfig{}); g.fences() < 4 || g.fences() > 5 {
			t.Errorf("%d attempts in 5 s", g.fences())
		}
		if n := strings.Count(g.log.String(), "\n"); n != 1 {
			t.Errorf("%d sentences, want 1:\n%s", n, g.log)
		}
		g.fake.Err = nil
		if err := g.after(t, time.Second); err != nil || g.fake.Routes() != topology.Fenced {
			t.Errorf("%v, %v", g.fake.Routes(), err)
		}
	})
}

func TestAWatchdogWithoutAFile(t *testing.T) {
	testWatchdog(t, func(t *testing.T, g watchdogTest) {
		if err := g.after(t, 2*time.Second); err == nil || !strings.Contains(err.Error(), "no hostgroups are known") ||
			len(g.fake.Calls) > 0 {
			t.Errorf("nothing is known: %v, %v", g.fake.Calls, err)
		}
		g.Hostgroups[Placeholder(10)] = 10 // --hostgroup
		if err := g.after(t, 2*time.Second); err != nil || g.fences() != 1 {
			t.Errorf("with a hostgroup: %v, %v", g.fake.Calls, err)
		}
	})
	testWatchdog(t, func(t *testing.T, g watchdogTest) { // the file existed earlier
		g.Hostgroups[Placeholder(10)] = 10
		g.writeLease(t, 2*time.Second)
		_ = g.look(t.Context())
		if writers := g.writers(); len(writers) != 1 || writers["main"] != 10 {
			t.Errorf("the file's name for the hostgroup does not count: %v", writers)
		}
		if err := os.Remove(g.file); err != nil {
			t.Fatal(err)
		}
		if err := g.after(t, 2*time.Second); err != nil || g.fences() != 1 {
			t.Errorf("last known hostgroup: %v, %v", g.fake.Calls, err)
		}
	})
}

func TestOneLookOfAWatchdog(t *testing.T) {
	once := WatchdogConfig{Once: true}
	testWatchdog(t, func(t *testing.T, g watchdogTest) {
		g.writeLease(t, 2*time.Second)
		if left, err := g.runFor(t, time.Hour, once); err != nil || left < time.Hour || len(g.fake.Calls) > 0 ||
			g.log.Len() > 0 {
			t.Errorf("the lease holds: %v, %v\n%s", g.fake.Calls, err, g.log)
		}
		if err := os.WriteFile(g.file, []byte(`{"boot_id":"b0","writer_hostgroups":{"main":10}}`), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := g.runFor(t, time.Hour, once); err != nil || g.fences() != 1 || strings.Count(g.log.String(), "\n") != 1 {
			t.Errorf("another boot: %v, %v\n%s", g.fake.Calls, err, g.log)
		}
	})
}

// renewingProxy renews the sidecar's lease while the watchdog reads the state of ProxySQL.
type renewingProxy struct {
	*fake.Proxy
	renew func()
}

func (p renewingProxy) Status(ctx context.Context, r topology.Route, hg proxysql.Hostgroups) (topology.Proxy, error) {
	p.renew()
	return p.Proxy.Status(ctx, r, hg)
}

func TestWatchdogStopsWhenTheLeaseIsRenewed(t *testing.T) {
	testWatchdog(t, func(t *testing.T, g watchdogTest) {
		g.writeLease(t, 0)
		g.Proxy = renewingProxy{g.fake, func() { g.writeLease(t, 2*time.Second) }}
		if err := g.after(t, 2*time.Second); err != nil || g.fences() != 0 || !g.fake.Called("status") {
			t.Errorf("%v, %v", g.fake.Calls, err)
		}
	})
}

func TestWatchdogCutsOffAHungProxy(t *testing.T) {
	testWatchdog(t, func(t *testing.T, g watchdogTest) {
		frozen := &fake.FrozenProxy{Proxy: g.fake, Frozen: true}
		cutoff := &recordingCutoff{Proxy: g.fake, cut: CutoffResult{"packet filter", true}}
		g.Proxy, g.Cutoff = frozen, cutoff
		g.writeLease(t, 0)
		began := time.Now()
		if err := g.after(t, 750*time.Millisecond); err != nil || !g.fake.Called("cut main from a:3306 and b:3306") {
			t.Fatalf("%v, %v", g.fake.Calls, err)
		}
		if took := time.Since(began); took > 1250*time.Millisecond {
			t.Errorf("it took %s", took)
		}
		g.fake.Calls = nil
		if err := g.after(t, 5*time.Second); err != nil || slices.Contains(g.fake.Calls, "cut main from a:3306 and b:3306") {
			t.Errorf("what lasts is done again: %v, %v", g.fake.Calls, err)
		}
		if n := strings.Count(g.log.String(), "fenced with the packet filter method"); n != 1 {
			t.Errorf("said %d times:\n%s", n, g.log)
		}
		g.writeLease(t, 2*time.Second)
		_ = g.look(t.Context())
		g.fake.Calls = nil
		g.writeLease(t, 0)
		cutoff.cut, cutoff.err = CutoffResult{}, errors.New("no nft")
		if _, _ = g.runFor(t, 2*time.Second, WatchdogConfig{}); !strings.Contains(g.log.String(), "no nft") {
			t.Errorf("%v\n%s", g.fake.Calls, g.log)
		}
	})
}

func TestWatchdogReleasesACutoffThatHasFailed(t *testing.T) {
	testWatchdog(t, func(t *testing.T, g watchdogTest) {
		g.Proxy, g.Cutoff = unfenceable{g.fake}, &recordingCutoff{Proxy: g.fake, err: errors.New("one name has no address")}
		cluster := &guarded{name: "main", writer: 10}
		if _, err := g.fence(t.Context(), cluster); err == nil {
			t.Fatal("a partial cutoff counts as a fence")
		}
		if err := g.open(t.Context(), cluster, storedRoute, cluster.hostgroups()); err != nil || !g.fake.Called("release") {
			t.Errorf("%v, %v", g.fake.Calls, err)
		}
	})
}

// unfenceable can be read, but does not answer a fence.
type unfenceable struct{ *fake.Proxy }

func (unfenceable) Fence(ctx context.Context, _ string, _ proxysql.Hostgroups, _ bool) error {
	<-ctx.Done()
	return fmt.Errorf("%w: %w", proxysql.ErrUnreachable, ctx.Err())
}

func TestWatchdogDoesNotCutOffAfterARenewal(t *testing.T) {
	testWatchdog(t, func(t *testing.T, g watchdogTest) {
		cutoff := &recordingCutoff{Proxy: g.fake, cut: CutoffResult{"packet filter", true}}
		g.Proxy, g.Cutoff = unfenceable{g.fake}, cutoff
		g.writeLease(t, 0)
		<-time.After(time.Second)
		done := make(chan error, 1)
		go func() { done <- g.look(context.Background()) }()
		synctest.Wait() // the watchdog waits for the admin interface
		g.writeLease(t, 2*time.Second)
		if err := <-done; err != nil || g.fake.Called("cut main from a:3306 and b:3306") {
			t.Errorf("%v, %v", g.fake.Calls, err)
		}
	})
}

// The watchdog reports a wrong password when it starts, not only when it must fence the writers.
func TestWatchdogReportsAWrongPassword(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		var log strings.Builder
		answers := []string{"denied", "denied", "", ""}
		watchLogIn(ctx, func(context.Context) string {
			answer := answers[0]
			if answers = answers[1:]; len(answers) == 0 {
				cancel()
			}
			return answer
		}, slog.New(slog.NewTextHandler(&log, nil)))
		if said := log.String(); strings.Count(said, "cannot log in") != 1 || strings.Count(said, "can log in") != 1 {
			t.Errorf("it says:\n%s", said)
		}
	})
}

// virtual is a clock that uses the time of a synctest bubble.
func virtual() lease.Clock {
	clock := lease.GoClock()
	return func() lease.Instant {
		now := clock()
		now.Boot, now.Mono = now.Boot+time.Hour, now.Mono+time.Hour
		return now
	}
}

// recordingCutoff records its calls together with those of ProxySQL.
type recordingCutoff struct {
	*fake.Proxy
	cut CutoffResult
	err error
}

func (l *recordingCutoff) Disconnect(_ context.Context, cluster string, servers []topology.Addr) (CutoffResult, error) {
	_ = l.Call(fmt.Sprintf("cut %s from %s", cluster, topology.JoinAddrs(servers)))
	return l.cut, l.err
}

func (l *recordingCutoff) Release(context.Context, string) error { return l.Call("release") }

func TestWatchdogKeepsARouteWhileTheServersConfirmIt(t *testing.T) {
	for name, fault := range map[string]func(*listedServers){
		"the replica is being promoted": func(s *listedServers) { s.isDetached.Store(true) },
		"the servers do not respond":    func(s *listedServers) { s.hang.Store(true) },
	} {
		t.Run(name, func(t *testing.T) {
			testWatchdog(t, func(t *testing.T, g watchdogTest) {
				g.readServers()
				for range 10 {
					g.writeLease(t, 2*time.Second)
					_ = g.after(t, 750*time.Millisecond)
				}
				if n := g.servers.readings.Load(); n > 0 {
					t.Errorf("%d readings next to a working sidecar", n)
				}
				if _, _ = g.runFor(t, time.Hour, WatchdogConfig{}); g.fences() != 0 {
					t.Fatalf("fenced although the servers are healthy:\n%s", g.log)
				}
				fault(g.servers)
				if _, _ = g.runFor(t, g.TTL+g.Grace+watchdogInterval, WatchdogConfig{}); g.fences() != 1 {
					t.Errorf("not fenced within one lease: %v", g.fake.Calls)
				}
			})
		})
	}
}

func TestWatchdogFencesIfItCannotReadTheStoredRoute(t *testing.T) {
	testWatchdog(t, func(t *testing.T, g watchdogTest) {
		g.readServers()
		g.ReadStore = func() (Store, error) { return Store{}, context.DeadlineExceeded }
		g.writeLease(t, 0)
		if _, _ = g.runFor(t, g.TTL+g.Grace+watchdogInterval, WatchdogConfig{}); g.fences() != 1 {
			t.Errorf("not fenced: %v", g.fake.Calls)
		}
	})
}

func TestWatchdogDoesNotFenceBecauseTheAdminInterfaceIsSlow(t *testing.T) {
	testWatchdog(t, func(t *testing.T, g watchdogTest) {
		g.readServers()
		g.writeLease(t, 0)
		_ = g.after(t, time.Second)
		g.fake.Err = errors.Join(proxysql.ErrUnreachable, context.DeadlineExceeded)
		if _ = g.after(t, time.Minute); g.fake.Called("fence hard") {
			t.Errorf("the proxy had the route that the servers confirm: %s", g.log)
		}
		newer := storedRoute
		newer.Epoch++
		g.store.Routes["main"] = newer
		if _ = g.after(t, 4*time.Second); !g.fake.Called("fence hard") {
			t.Error("a proxy that was never compared with the route stays open")
		}
	})
}

func TestWatchdogRecordsItsConfirmationsForTheSidecar(t *testing.T) {
	testWatchdog(t, func(t *testing.T, g watchdogTest) {
		var record lease.Record
		g.SaveConfirmed = func(r lease.Record) { record = r }
		g.readServers()
		g.writeLease(t, 0)
		_ = g.after(t, time.Minute)
		now := g.Clock()
		if left := record.Left("main", "b1", now); left < g.TTL/4 || left > g.TTL {
			t.Errorf("the confirmation lasts for %s", left)
		}
		jumped := lease.Instant{Boot: now.Boot, Mono: now.Mono, Wall: now.Wall.Add(time.Hour)}
		if record.Left("other", "b1", now) > 0 || record.Left("main", "b2", now) > 0 ||
			record.Left("main", "b1", jumped) > 0 {
			t.Error("it is valid for another cluster, after a reboot or after a jump of the clock")
		}
		g.servers.isDetached.Store(true)
		if _ = g.after(t, g.TTL); record.Left("main", "b1", g.Clock()) > 0 {
			t.Error("it is still valid one lease after the servers have changed")
		}
	})
}

func TestWatchdogForgetsItsConfirmationsWhenAClockJumps(t *testing.T) {
	testWatchdog(t, func(t *testing.T, g watchdogTest) {
		clock, set := g.Clock, time.Duration(0)
		g.Clock = func() lease.Instant {
			now := clock()
			now.Wall = now.Wall.Add(set)
			return now
		}
		g.Grace = 0
		g.readServers()
		g.writeLease(t, 0)
		_ = g.after(t, watchdogInterval)
		g.servers.isDetached.Store(true) // while the host was paused
		set = time.Hour
		if _ = g.after(t, 2*watchdogInterval); g.fences() != 1 {
			t.Errorf("the confirmation from before the jump still counts: %v", g.fake.Calls)
		}
	})
}

func TestWatchdogFencesAProxyThatDiffersFromTheStoredRoute(t *testing.T) {
	testWatchdog(t, func(t *testing.T, g watchdogTest) {
		g.readServers()
		g.fake.Now.Writer = fake.B
		g.writeLease(t, 0)
		if _ = g.after(t, time.Second); g.fences() != 1 || !strings.Contains(g.log.String(), "instead of a:3306") {
			t.Errorf("%v\n%s", g.fake.Calls, g.log)
		}
	})
}

func TestWatchdogDoesNotFenceWhatOthersControl(t *testing.T) {
	for name, change := range map[string]func(*testing.T, Store){
		"released": func(_ *testing.T, s Store) { s.Routes["main"] = topology.Route{Epoch: 8, Mode: topology.Observed} },
		"opened by an operator": func(t *testing.T, s Store) {
			s.Overrides.Dir = t.TempDir()
			if err := errors.Join(s.Overrides.Save("main", topology.Override{Mode: topology.Open, Primary: fake.B}),
				s.Overrides.Load()); err != nil {
				t.Fatal(err)
			}
		},
	} {
		testWatchdog(t, func(t *testing.T, g watchdogTest) {
			change(t, g.store)
			g.writeLease(t, 0)
			if err := g.after(t, time.Minute); err != nil || len(g.fake.Calls) > 0 {
				t.Errorf("%s: %v, %v", name, g.fake.Calls, err)
			}
		})
	}
}

// A sidecar can die after it has opened a proxy for the first time, and before it writes its file.
func TestWatchdogGuardsAnOpenRouteThatTheFileLacks(t *testing.T) {
	for _, observed := range [][]int{{10}, nil} {
		testWatchdog(t, func(t *testing.T, g watchdogTest) {
			g.store.Specs.Clusters = map[string]policy.Cluster{"main": {Hostgroups: topology.Hostgroups{Writer: 10}}}
			record := lease.Record{BootID: "b1", ReportIntervalNs: time.Second / 2, At: g.Clock(), ObservedHostgroups: observed}
			g.ReadLease = func() (lease.Record, error) { return record, nil }
			if err := g.after(t, 3*time.Second); err != nil || g.fake.Now.Mode != topology.Fenced {
				t.Errorf("observed %v: %v, %v", observed, g.fake.Calls, err)
			}
		})
	}
}

// The fence unit runs from the failure of a sidecar until its successor has a lease.
func TestWatchdogUntilRenewed(t *testing.T) {
	testWatchdog(t, func(t *testing.T, g watchdogTest) {
		g.readServers()
		g.writeLease(t, 2*time.Second)
		time.AfterFunc(time.Minute, func() { g.writeLease(t, 2*time.Second) })
		left, err := g.runFor(t, time.Hour, WatchdogConfig{UntilRenewed: true})
		if ran := time.Hour - left; err != nil || g.fences() != 0 || ran < time.Minute || ran > time.Minute+time.Second {
			t.Errorf("ran for %s: %v, %v", ran, g.fake.Calls, err)
		}
	})
}

// The command may be interrupted after it has stored the override.
func TestWatchdogCompletesAnOperatorsClose(t *testing.T) {
	testWatchdog(t, func(t *testing.T, g watchdogTest) {
		g.readServers()
		g.store.Overrides.of = map[string]topology.Override{"main": {Mode: topology.Fenced}}
		g.writeLease(t, 0)
		if _ = g.after(t, time.Second); g.fences() != 1 {
			t.Errorf("%v", g.fake.Calls)
		}
	})
}

func TestWatchdogOpensAConfirmedRouteOnlyWithoutASidecar(t *testing.T) {
	testWatchdog(t, func(t *testing.T, g watchdogTest) {
		g.readServers()
		g.store.Specs.Clusters = map[string]policy.Cluster{"main": {Hostgroups: proxysql.Hostgroups{Writer: 10, Reader: 20}}}
		g.fake.Now.Mode = topology.Fenced
		for range 20 { // the sidecar runs, but has no lease
			g.writeLease(t, 0)
			_ = g.after(t, watchdogInterval)
		}
		g.servers.isDetached.Store(true)
		if _ = g.after(t, time.Minute); g.fake.Called("apply") {
			t.Fatalf("%v", g.fake.Calls)
		}
		g.servers.isDetached.Store(false)
		if _ = g.after(t, 2*time.Second); g.fake.Routes() != topology.Open {
			t.Errorf("%v", g.fake.Calls)
		}
	})
}

// distantServer needs 1.2 s for a login. Like a real prober, it starts again after a timeout.
type distantServer struct {
	listedServer
	isConnected chan bool
}

func (s distantServer) Probe(ctx context.Context) topology.View {
	isConnected := <-s.isConnected || async.Sleep(ctx, 1200*time.Millisecond)
	if s.isConnected <- isConnected; !isConnected {
		return topology.View{Reach: topology.TimedOut}
	}
	return s.listedServer.Probe(ctx)
}

func TestALoginThatTakesMoreThanHalfALeaseCausesNoFence(t *testing.T) {
	testWatchdog(t, func(t *testing.T, g watchdogTest) {
		g.Confirmer = lease.NewConfirmer(func(_ string, a topology.Addr) lease.Prober {
			s := distantServer{listedServer{g.servers, a}, make(chan bool, 1)}
			s.isConnected <- false
			return s
		})
		g.writeLease(t, 2*time.Second)
		record, err := g.ReadLease()
		record.ReportIntervalNs = 200 * time.Millisecond
		g.ReadLease = func() (lease.Record, error) { return record, err }
		if _, _ = g.runFor(t, time.Minute, WatchdogConfig{}); g.fences() != 0 {
			t.Errorf("fenced although the servers are healthy:\n%s", g.log)
		}
	})
}

func TestTheWatchdogFollowsItsPasswordFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "password")
	synctest.Test(t, func(t *testing.T) {
		login := followPassword(t.Context(), WatchdogConfig{Password: config.Secret{File: file}}, "old")
		for _, step := range []struct{ content, want string }{{"", "old"}, {"new\n", "new"}} {
			synctest.Wait()
			if err := os.WriteFile(file, []byte(step.content), 0o600); err != nil {
				t.Fatal(err)
			}
			fake.AdvanceTime(2 * time.Second)
			if _, got := login(); got != step.want {
				t.Errorf("with %q in the file, the password is %q", step.content, got)
			}
		}
	})
}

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
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/proxysql"
	"github.com/remora-ha/remora/sidecar/lease"
	"github.com/remora-ha/remora/test/fake"
)

// watchdogTest is a watchdog in virtual time with a fake ProxySQL and a lease file.
type watchdogTest struct {
	*watchdog
	fake *fake.Proxy
	log  *strings.Builder
	file string
}

func testWatchdog(t *testing.T, test func(t *testing.T, g watchdogTest)) {
	file := filepath.Join(t.TempDir(), "lease")
	synctest.Test(t, func(t *testing.T) {
		g := watchdogTest{fake: &fake.Proxy{Now: topology.Proxy{Mode: topology.Open}}, log: &strings.Builder{}, file: file}
		cfg := WatchdogConfig{LeaseFile: file, Grace: 500 * time.Millisecond, Interval: 250 * time.Millisecond}
		g.watchdog = newWatchdog(cfg, g.fake, virtual(), "b1", slog.New(slog.NewTextHandler(g.log, nil)))
		test(t, g)
	})
}

// writeLease writes a lease file that is valid for `left`.
func (g watchdogTest) writeLease(t *testing.T, left time.Duration) {
	t.Helper()
	f := lease.File{Path: g.file, Lease: lease.NewHolder(g.clock),
		Servers: func(string) []topology.Addr { return []topology.Addr{fake.A, fake.B} },
		Record:  lease.Record{BootID: "b1", WriterHostgroups: map[string]int{"main": 10}}}
	f.Lease.Until, f.Lease.TTL = g.clock().Boot+left, max(left, 0)
	if err := f.Write(); err != nil {
		t.Fatal(err)
	}
}

// after lets the watchdog run for d.
func (g watchdogTest) after(t *testing.T, d time.Duration) (err error) {
	for range d / g.cfg.Interval {
		<-time.After(g.cfg.Interval)
		err = g.look(t.Context())
	}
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
		if _ = g.after(t, 5*time.Second); g.fences() < 4 || g.fences() > 5 {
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
		if err := g.after(t, 2*time.Second); err == nil || !strings.Contains(err.Error(), "lists no hostgroups") ||
			len(g.fake.Calls) > 0 {
			t.Errorf("nothing is known: %v, %v", g.fake.Calls, err)
		}
		g.writers["hostgroup 10"] = 10 // --hostgroup
		if err := g.after(t, 2*time.Second); err != nil || g.fences() != 1 {
			t.Errorf("with a hostgroup: %v, %v", g.fake.Calls, err)
		}
	})
	testWatchdog(t, func(t *testing.T, g watchdogTest) { // the file existed earlier
		g.writers["hostgroup 10"] = 10
		g.writeLease(t, 2*time.Second)
		_ = g.look(t.Context())
		if len(g.writers) != 1 || g.writers["main"] != 10 {
			t.Errorf("the file's name for the hostgroup does not count: %v", g.writers)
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
	testWatchdog(t, func(t *testing.T, g watchdogTest) {
		g.cfg.Once = true
		g.writeLease(t, 2*time.Second)
		if err := g.look(t.Context()); err != nil || len(g.fake.Calls) > 0 || g.log.Len() > 0 {
			t.Errorf("the lease holds: %v, %v\n%s", g.fake.Calls, err, g.log)
		}
		if err := os.WriteFile(g.file, []byte(`{"boot_id":"b0","writer_hostgroups":{"main":10}}`), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := g.look(t.Context()); err != nil || g.fences() != 1 || strings.Count(g.log.String(), "\n") != 1 {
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
		g.proxy = renewingProxy{g.fake, func() { g.writeLease(t, 2*time.Second) }}
		if err := g.after(t, 2*time.Second); err != nil || g.fences() != 0 || !g.fake.Called("status") {
			t.Errorf("%v, %v", g.fake.Calls, err)
		}
	})
}

func TestWatchdogFencesAtOnceAfterASidecarFailure(t *testing.T) {
	testWatchdog(t, func(t *testing.T, g watchdogTest) {
		g.cfg.Once, g.cfg.Now = true, true
		g.writeLease(t, 2*time.Second)
		if err := g.look(t.Context()); err != nil || g.fences() != 1 {
			t.Errorf("the lease holds: %v, %v", g.fake.Calls, err)
		}
	})
	testWatchdog(t, func(t *testing.T, g watchdogTest) { // the sidecar has restarted meanwhile
		g.cfg.Once, g.cfg.Now = true, true
		g.writeLease(t, time.Second)
		g.proxy = renewingProxy{g.fake, func() { g.writeLease(t, 2*time.Second) }}
		if err := g.look(t.Context()); err != nil || g.fences() != 0 {
			t.Errorf("renewed: %v, %v", g.fake.Calls, err)
		}
	})
}

func TestWatchdogCutsOffAHungProxy(t *testing.T) {
	testWatchdog(t, func(t *testing.T, g watchdogTest) {
		frozen := &fake.FrozenProxy{Proxy: g.fake, Frozen: true}
		cutoff := &recordingCutoff{Proxy: g.fake, cut: CutoffResult{"packet filter", true}}
		g.proxy, g.cutoff = frozen, cutoff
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
		if n := strings.Count(g.log.String(), "(packet filter, because"); n != 1 {
			t.Errorf("said %d times:\n%s", n, g.log)
		}
		g.writeLease(t, 2*time.Second)
		_ = g.look(t.Context())
		g.fake.Calls = nil
		g.writeLease(t, 0)
		cutoff.cut, cutoff.err = CutoffResult{}, errors.New("no nft")
		if _ = g.after(t, 2*time.Second); !strings.Contains(g.log.String(), "no nft") {
			t.Errorf("%v\n%s", g.fake.Calls, g.log)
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
		g.proxy, g.cutoff = unfenceable{g.fake}, cutoff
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

package mysql

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/mysql/dialect"
	"github.com/remora-ha/remora/test/lab"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// testLimit limits each wait of a test. Normally a wait takes milliseconds, but the machine may be
// busy.
const testLimit = time.Minute

func testContext(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testLimit)
	t.Cleanup(cancel)
	return ctx
}

var parallelTests sync.Map

// runParallel runs a test in parallel with others, because it mostly waits for its servers.
// Subtests run one after the other.
func runParallel(t *testing.T) {
	t.Helper()
	if _, again := parallelTests.LoadOrStore(t, true); !again && !strings.Contains(t.Name(), "/") {
		t.Parallel()
	}
}

// startReplication starts servers. The first one is the primary.
func startReplication(t *testing.T, spec lab.Spec) *lab.Topology {
	t.Helper()
	runParallel(t)
	top, err := lab.ForTest(t, lab.Options{}).Topology(testContext(t), spec)
	must(t, err)
	return top
}

// alone starts one writable server.
func alone(t *testing.T, opts lab.ServerOptions) *lab.Server {
	t.Helper()
	runParallel(t)
	opts.Name, opts.Writable = "alone", true
	s, err := lab.ForTest(t, lab.Options{}).Server(testContext(t), opts)
	must(t, err)
	must(t, s.Exec(testContext(t), lab.CreateWrites...))
	return s
}

// only skips a test on the other flavor.
func only(t *testing.T, f lab.Flavor, why string) {
	t.Helper()
	if lab.DefaultFlavor() != f {
		t.Skipf("of %s alone: %s", f, why)
	}
}

// isOf says that a MySQL server has this release or a later one, such as 80300 for 8.3.0. MYSQLD
// can be an older one.
func isOf(t *testing.T, s *lab.Server, release int) bool {
	t.Helper()
	return (&dialect.Reading{State: look(t, s)}).Release() >= release
}

// dialectFor returns the dialect of a server.
func dialectFor(t *testing.T, s *lab.Server) dialect.Dialect {
	t.Helper()
	d, err := dialect.Of(look(t, s).Version)
	must(t, err)
	return d
}

// tagsSince is the first release whose GTIDs have tags.
const tagsSince = 80300

// in returns the word for the flavor of a server.
func in(s *lab.Server, mariadb, mysql string) string {
	if s.Flavor() == lab.MySQL {
		return mysql
	}
	return mariadb
}

func addr(s *lab.Server) topology.Addr { return topology.Addr(s.Addr) }

func testConfig() Config {
	c := DefaultConfig()
	c.User, c.Password = lab.RemoraUser.Name, lab.RemoraUser.Password
	c.ReplicationUser, c.ReplicationPassword = lab.ReplUser.Name, lab.ReplUser.Password
	c.PublicKeys, c.EventsWait = publicKeys(), topology.Duration(testLimit) // the machine may be busy
	return c
}

// publicKeys is the file with the key of the lab's servers.
var publicKeys = sync.OnceValue(func() string {
	file, err := lab.PublicKeys()
	if err != nil {
		panic(err)
	}
	return file
})

// prober returns a prober, and a channel that gets the time of each broken connection.
func prober(t *testing.T, a topology.Addr, cfg Config) (*Prober, <-chan time.Time) {
	t.Helper()
	broke := make(chan time.Time, 16)
	p := NewProber(a, cfg.Complete(), "tester", func() {
		select {
		case broke <- time.Now():
		default:
		}
	})
	t.Cleanup(p.Close)
	return p, broke
}

// probeWithin probes with a deadline. The test fails if the probe takes longer.
func probeWithin(t *testing.T, p *Prober, limit time.Duration) topology.View {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	start := time.Now()
	v := p.Probe(ctx)
	if took := time.Since(start); took > limit+2*time.Second {
		lab.TooSlow(t, "a probe with %v took %v", limit, took)
	}
	return v
}

// look reads the state of a server, which must answer.
func look(t *testing.T, s *lab.Server) *topology.State {
	t.Helper()
	v := ReadOnce(testContext(t), addr(s), testConfig().Complete(), "tester")
	if v.Reach != topology.Answered {
		t.Fatalf("%s: %s: %s", s.Name, v.Reach, v.Error)
	}
	return v.State
}

// servers returns the executor of acts.
func servers(t *testing.T, cfg Config) *Servers {
	t.Helper()
	s := NewServers(cfg.Complete(), slog.New(slog.NewTextHandler(testLog{t},
		&slog.HandlerOptions{Level: slog.LevelDebug})))
	t.Cleanup(s.Close)
	return s
}

// twice executes a step two times, because every act must be idempotent.
func twice(t *testing.T, s *Servers, step failover.Step) {
	t.Helper()
	step.Wait = max(step.Wait, topology.Duration(10*time.Second)) // the machine may be busy
	for _, turn := range []string{"first", "second"} {
		start := time.Now()
		if err := s.Do(testContext(t), step); err != nil {
			t.Fatalf("%s, the %s time: %v", step, turn, err)
		}
		t.Logf("%s, the %s time: %v", step, turn, time.Since(start).Round(10*time.Microsecond))
	}
}

type testLog struct{ t *testing.T }

func (l testLog) Write(b []byte) (int, error) {
	l.t.Logf("%s", b[:len(b)-1])
	return len(b), nil
}

func must(t *testing.T, err error) {
	t.Helper()
	lab.Must(t, err)
}

// eventually waits for a condition.
func eventually(t *testing.T, what string, fn func() (bool, string)) {
	t.Helper()
	must(t, lab.Eventually(testContext(t), what, 5*time.Millisecond, fn))
}

// covers says that a server has received everything that another one has executed.
func covers(s, other *topology.State) bool { return s.Received().Contains(other.Executed.Heads()) }

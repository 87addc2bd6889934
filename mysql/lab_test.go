package mysql

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/probe"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/test/lab"
	"github.com/remora-ha/remora/test/suite"
)

var pool lab.Pool

func TestMain(m *testing.M) {
	code := m.Run()
	if err := errors.Join(pool.Close(), goleak.Find()); err != nil && code == 0 {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

// testLimit limits each wait of a test. Normally a wait takes milliseconds, but the machine may be
// busy.
const testLimit = time.Minute

// actLimit replaces the time limits of steps. It must be less than the minute for which MySQL waits
// for the rest of a transaction, so that a step that waits for that fails.
const actLimit = topology.Duration(40 * time.Second)

// awaitedLimit replaces actLimit if a step must get some work done, and then wait until its limit.
const awaitedLimit = topology.Duration(5 * time.Second)

func testContext(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testLimit)
	t.Cleanup(cancel)
	return ctx
}

var parallelTests sync.Map

// runParallel runs a test in parallel with others, because it mostly waits for its servers.
func runParallel(t *testing.T) {
	t.Helper()
	if _, again := parallelTests.LoadOrStore(t, true); !again {
		t.Parallel()
	}
}

// startReplication borrows servers from the pool. The first one is the primary.
func startReplication(t *testing.T, spec lab.Spec) *lab.Topology {
	t.Helper()
	runParallel(t)
	return pool.Topology(t, spec)
}

// startUnused is startReplication for a test that needs more than the reset of a [lab.Pool].
func startUnused(t *testing.T, spec lab.Spec) *lab.Topology {
	t.Helper()
	runParallel(t)
	top, err := lab.ForTest(t, lab.Options{}).Topology(testContext(t), spec)
	must(t, err)
	return top
}

// alone borrows one writable server.
func alone(t *testing.T, opts lab.ServerOptions) *lab.Server {
	t.Helper()
	return startReplication(t, lab.Spec{Servers: 1, Server: opts}).Primary()
}

// only skips a test on the other flavor.
func only(t *testing.T, f lab.Flavor, why string) {
	t.Helper()
	if lab.DefaultFlavor() != f {
		t.Skipf("of %s alone: %s", f, why)
	}
}

// isOf reports whether a MySQL server has this release or a later one, such as 80300 for 8.3.0.
// MYSQLD can be an older one.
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

// since82 chooses between the words of MariaDB and MySQL 8.0, and those that MySQL has since 8.2.
func since82(t *testing.T, s *lab.Server, older, newer string) string {
	t.Helper()
	row, err := s.Row(testContext(t), "SELECT 0 /*!80200 + 1 */ AS newer")
	must(t, err)
	if s.Flavor() == lab.MySQL && row["newer"] == "1" {
		return newer
	}
	return older
}

func addr(s *lab.Server) topology.Addr { return topology.Addr(s.Addr) }

func testConfig() session.Config {
	c := session.DefaultConfig()
	c.User, c.Password = lab.RemoraUser.Name, lab.RemoraUser.Password
	c.ReplicationUser, c.ReplicationPassword = lab.ReplUser.Name, lab.ReplUser.Password
	c.PublicKeys, c.MinTimeout, c.StepTimeout = publicKeys(), actLimit, actLimit
	return c
}

// withShortTimeouts returns cfg with the real time limits, for a step that must reach one of them.
func withShortTimeouts(cfg session.Config) session.Config {
	cfg.MinTimeout = 0
	return cfg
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
func prober(t *testing.T, a topology.Addr, cfg session.Config) (*probe.Prober, <-chan time.Time) {
	t.Helper()
	broke := make(chan time.Time, 16)
	p := probe.New(a, cfg.Complete(), "tester", func() {
		select {
		case broke <- time.Now():
		default:
		}
	})
	t.Cleanup(p.Close)
	return p, broke
}

// probeWithin probes with a deadline. A long test fails if the probe takes longer.
func probeWithin(t *testing.T, p *probe.Prober, limit time.Duration) topology.View {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	start := time.Now()
	v := p.Probe(ctx)
	suite.Within(t, "the probe", time.Since(start), limit+2*time.Second)
	return v
}

// look reads the state of a server, which must answer.
func look(t *testing.T, s *lab.Server) *topology.State {
	t.Helper()
	v := probe.ReadOnce(testContext(t), addr(s), testConfig().Complete(), "tester")
	if v.Reach != topology.Answered {
		t.Fatalf("%s: %s: %s", s.Name, v.Reach, v.Error)
	}
	return v.State
}

// servers returns the executor of steps.
func servers(t *testing.T, cfg session.Config) *Servers {
	t.Helper()
	s := NewServers(cfg.Complete(), slog.New(slog.NewTextHandler(testLog{t},
		&slog.HandlerOptions{Level: slog.LevelDebug})))
	t.Cleanup(s.Close)
	return s
}

// twice executes a step two times, because every step must be idempotent.
func twice(t *testing.T, s *Servers, step model.Step) {
	t.Helper()
	for _, turn := range []string{"first", "second"} {
		start := time.Now()
		if err := s.Do(testContext(t), step); err != nil {
			t.Fatalf("%s, the %s time: %v", step, turn, err)
		}
		t.Logf("%s, the %s time: %v", step, turn, time.Since(start).Round(10*time.Microsecond))
	}
}

// manualDeadline is a context whose deadline passes when the test closes the channel.
type manualDeadline chan struct{}

func (d manualDeadline) Deadline() (time.Time, bool) { return time.Now().Add(time.Hour), true }
func (d manualDeadline) Done() <-chan struct{}       { return d }
func (d manualDeadline) Value(any) any               { return nil }

func (d manualDeadline) Err() error {
	select {
	case <-d:
		return context.DeadlineExceeded
	default:
		return nil
	}
}

// timeOutWhen executes a step whose time ends as soon as a fact is true. With a fixed time, a busy
// machine would interrupt the step at an earlier statement.
func timeOutWhen(t *testing.T, s *Servers, step model.Step, fact func() bool) error {
	t.Helper()
	deadline, ended := make(manualDeadline), make(chan error, 1)
	go func() { ended <- s.Do(deadline, step) }()
	eventually(t, "the step to get stuck", func() (bool, string) { return len(ended) > 0 || fact(), step.String() })
	close(deadline)
	return <-ended
}

// timeOutWhilePolling is timeOutWhen for a step that asks a server for the same thing without end.
func timeOutWhilePolling(t *testing.T, server *lab.Server, step model.Step) error {
	t.Helper()
	const polls = 6
	r := startRelay(t, server, "")
	step.Target = r.addr
	return timeOutWhen(t, servers(t, relayConfig()), step, func() bool {
		copies, most := map[any]int{}, 0
		for _, text := range r.texts.Range {
			copies[text]++
			most = max(most, copies[text])
		}
		return most >= polls
	})
}

// hasSession reports whether the process list of a server has a row with the condition.
func hasSession(t *testing.T, s *lab.Server, condition string) bool {
	t.Helper()
	return countOf(t, s, "information_schema.PROCESSLIST WHERE ID <> CONNECTION_ID() AND "+condition) != "0"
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

// covers reports whether s has received everything that another server has executed.
func covers(s, other *topology.State) bool { return s.Received().Contains(other.Executed.Heads()) }

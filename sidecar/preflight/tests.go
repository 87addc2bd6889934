// Package preflight schedules the tests of logins and of the steps of a recovery, and keeps their
// results. Every sidecar tests its own passwords. Only the leader tests the steps. A server that
// refuses a login is tested less and less often, because it could block the host.
package preflight

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/sample"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/monitor"
)

const (
	// testEvery is how often each server is tested, and testSpacing is the minimum time between two
	// tests. So in a large fleet each server is tested less often. A result is valid for a minute, so
	// the leader tests servers with problems every testAgain. If sidecars share the servers, the
	// minimum is sharedSpacing, because logins would cost more than the probes.
	testEvery     = 5 * time.Second
	testSpacing   = 50 * time.Millisecond
	sharedSpacing = 500 * time.Millisecond
	testAgain     = 30 * time.Second
	// Limit limits one test, and askedLimit a test for which somebody waits.
	Limit      = 3 * time.Second
	askedLimit = time.Second
	// accountEvery is how often a follower tests the replication account.
	accountEvery = time.Minute
	// clientsValidFor limits the age of an answer about direct clients, which later tests may keep.
	clientsValidFor = time.Minute
)

// Tester tests one server with new sessions, and makes no lasting changes.
type Tester interface {
	// Test checks what a recovery needs. It tests the replication account only if replication is true.
	Test(ctx context.Context, addr topology.Addr, replication bool) model.ServerTest
	// Login tests only the accounts.
	Login(ctx context.Context, addr topology.Addr, replication bool) model.ServerTest
}

// Proxy tests the login to this node's ProxySQL.
type Proxy interface {
	// LoginRefused returns why ProxySQL refuses a new session, or the empty string.
	LoginRefused(ctx context.Context) string
}

// Dependencies are what [Tests] need.
type Dependencies struct {
	Tester   func(cluster string) Tester // returns nil if there are no tests
	Examiner Proxy                       // nil on a witness
	Observer *monitor.Monitor
	Ledger   interface{ State() *ledger.State }
	IsLeader func() bool          // reports whether this node is the leader
	Changed  func(cluster string) // called when a result differs from the one before
}

// Tests are the latest results of tests that this node ran on the servers with its own
// passwords. It is safe for concurrent use.
type Tests struct {
	Dependencies
	samples *sample.Sampler[topology.Addr, result]
	denied  sync.Map // the addresses of servers that deny the probes

	mu       sync.Mutex
	proxy    string // why ProxySQL refuses proxysql.password
	complete bool   // all servers have been tested
}

// New returns Tests without results.
func New(deps Dependencies) *Tests {
	t := &Tests{Dependencies: deps}
	t.samples = sample.New(sample.Source[topology.Addr, result]{
		Every: func(last sample.Sample[result]) time.Duration {
			refused := last.Value.refused // a later test without a result does not prolong the pause
			return refused.pause() - last.At.Sub(cmp.Or(refused.last, last.At))
		},
		Merge: merge,
		Stored: func(a topology.Addr, s sample.Sample[result]) {
			if s.Err == nil && s.Value.isNews {
				t.Changed(t.Observer.ClusterOf(a))
			}
		},
	})
	return t
}

// hasLoggedInAgain reports whether a server answers this node's probes, and has denied them since
// the last call. So an earlier refusal of a test is outdated.
func (t *Tests) hasLoggedInAgain(a topology.Addr, reach topology.Reach) bool {
	switch reach {
	case topology.Denied:
		t.denied.Store(a, true)
	case topology.Answered:
		_, wasDenied := t.denied.LoadAndDelete(a)
		return wasDenied
	}
	return false
}

// Of returns the results for a cluster's servers. A refusal stays valid until the next test.
func (t *Tests) Of(s *topology.Snapshot) (list []model.ServerTest) {
	for _, server := range s.Servers {
		last := t.samples.Last(server.Addr).Value
		if last.refused.isSet() {
			last.At = s.TakenAt
		}
		if s.TakenAt.Sub(last.clientsAt) >= clientsValidFor {
			last.HasDirectClients = nil
		}
		if last.Server != "" {
			list = append(list, last.ServerTest)
		}
	}
	return list
}

// Outdate makes the next tests of servers preflights, because their cluster has changed.
func (t *Tests) Outdate(servers []topology.Addr) {
	for _, a := range servers {
		t.samples.Update(a, func(r *result) { r.preflightAt = time.Time{} })
	}
}

// RetryRefused makes the next tests try all refused accounts, because the passwords have changed.
func (t *Tests) RetryRefused() {
	for a := range t.samples.All() {
		t.samples.Update(a, func(r *result) {
			r.preflightAt, r.refused.last, r.refusedReplication.last = time.Time{}, time.Time{}, time.Time{}
		})
	}
}

// ForgetDropped forgets which databases have disappeared from a server.
func (t *Tests) ForgetDropped(a topology.Addr) {
	t.samples.Update(a, func(r *result) { r.Dropped = nil })
}

// spacing returns the minimum time between two tests.
func (t *Tests) spacing() time.Duration {
	if t.Observer.Sharing.Load() {
		return sharedSpacing
	}
	return testSpacing
}

// TestServers tests all servers one after the other until the term ends.
func (t *Tests) TestServers(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { t.testFailed(ctx) })
	for ctx.Err() == nil {
		began := time.Now()
		for name := range t.Ledger.State().Specs.Clusters {
			for _, a := range t.Observer.Servers(name) {
				running.Go(func() { t.Test(ctx, name, a, false) })
				async.Sleep(ctx, t.spacing())
			}
		}
		async.Sleep(ctx, max(testSpacing, testEvery-time.Since(began))) // longer than a test takes
		if ctx.Err() == nil {
			t.completed()
		}
	}
}

// testFailed tests the servers with problems again until the term ends.
func (t *Tests) testFailed(ctx context.Context) {
	for ctx.Err() == nil {
		async.Sleep(ctx, testAgain)
		for a, last := range t.samples.All() {
			if cluster := t.Observer.ClusterOf(a); cluster != "" && last.Value.HasProblem() {
				t.Test(ctx, cluster, a, false)
			}
		}
	}
}

// TestNow tests the servers of a cluster before an operator's request is decided.
func (t *Tests) TestNow(ctx context.Context, cluster string) {
	var running sync.WaitGroup
	for _, a := range t.Observer.Servers(cluster) {
		running.Go(func() { t.Test(ctx, cluster, a, true) })
	}
	running.Wait()
}

// TestUntested tests those of the servers whose databases were never listed. In a large fleet it
// tests none, because the logins would delay its start.
func (t *Tests) TestUntested(ctx context.Context, cluster string, servers []topology.Addr) {
	if t.Observer.Sharing.Load() {
		return
	}
	var running sync.WaitGroup
	for _, a := range servers {
		if last := t.samples.Last(a).Value; last.ListedAt.IsZero() && last.Login == "" {
			running.Go(func() { t.Test(ctx, cluster, a, true) })
		}
	}
	running.Wait()
}

// Test runs the leader's test of a server. In observe mode it only logs in.
func (t *Tests) Test(ctx context.Context, cluster string, a topology.Addr, asked bool) {
	o := testOptions{asked: asked, limit: Limit, writes: !t.Ledger.State().Observes(cluster)}
	if asked {
		o.limit = askedLimit
	}
	t.run(ctx, cluster, a, o)
}

// testOptions describe one test of a server.
type testOptions struct {
	asked    bool // somebody waits for the result
	isForced bool // test all accounts now, even those that were refused
	writes   bool // also test what would prevent writes
	limit    time.Duration
	// needsNews skips the test unless the probes show that the accounts may have changed.
	needsNews bool
}

// run tests a server if that is due or asked for, and waits for the result.
func (t *Tests) run(ctx context.Context, cluster string, a topology.Addr, o testOptions) {
	if t.Tester(cluster) == nil {
		return
	}
	own, last := t.viewOf(a), t.samples.Last(a)
	bootID, changes := last.BootID, last.Value.accountChanges
	hasRestarted := own.Reach == topology.Answered && own.State.RestartedSince(bootID)
	if own.Reach == topology.Answered && own.State != nil {
		bootID, changes = own.State.BootID(), own.State.AccountChanges
	}
	isEarly := own.Reach == topology.Answered && last.Value.mayBeRepaired(own.State)
	mayHaveNewAccounts := t.hasLoggedInAgain(a, own.Reach) || hasRestarted || isEarly
	if o.needsNews && !mayHaveNewAccounts {
		return
	}
	o.isForced = o.asked || mayHaveNewAccounts
	o.limit = topology.Allow(o.limit, own.RoundTrip)
	read := func(ctx context.Context) (result, error) {
		r, err := t.read(ctx, cluster, a, o)
		r.accountChanges = changes
		if isEarly {
			r.earlyTests = 1
		}
		return r, err
	}
	if o.isForced {
		t.samples.Take(ctx, a, bootID, read)
		return
	}
	<-t.samples.Refresh(ctx, a, bootID, read)
}

// viewOf returns this node's last probe of a server; the zero value if there is none.
func (t *Tests) viewOf(a topology.Addr) topology.View {
	if views := t.Observer.Views([]topology.Addr{a}); len(views) > 0 {
		return views[0]
	}
	return topology.View{}
}

// The errors of a test whose result does not count.
var (
	errLateOnce = errors.New("one timeout may come from a busy machine")
	errNoAnswer = errors.New("the probes judge a server that does not answer")
)

func (t *Tests) read(ctx context.Context, cluster string, a topology.Addr, o testOptions) (result, error) {
	last, interval, test := t.samples.Last(a), accountEvery, t.Tester(cluster).Login
	if t.IsLeader() {
		interval = t.Ledger.State().Spec(cluster).Policy.PreflightInterval.D()
	}
	if o.writes {
		test = t.Tester(cluster).Test
	}
	ctx, cancel := context.WithTimeout(ctx, o.limit)
	defer cancel()
	withPreflight := o.isForced || last.Value.isPreflightDue(time.Now(), interval)
	r := result{ServerTest: test(ctx, a, withPreflight), hasWrites: o.writes}
	withPreflight = withPreflight || !r.Preflight.At.IsZero() // the test adds it after a change of the accounts
	r.hasPreflight, r.isLate = withPreflight && r.Login+r.Failure == "", ctx.Err() != nil
	if t.viewOf(a).Reach != topology.Answered { // a failed login is news only while the probes work
		r.Failure = ""
	}
	wasLate := errors.Is(last.Err, errLateOnce) || (last.Err == nil && last.Value.isLate)
	switch {
	case !r.isLate, r.Cause.Kind == topology.CauseNameResolution && !o.asked:
		return r, nil
	case r.Failure == "":
		return r, errNoAnswer
	case o.asked: // its limit is too short to judge the server
		return r, sample.ErrNoResult
	case !wasLate:
		return r, errLateOnce
	}
	return r, nil
}

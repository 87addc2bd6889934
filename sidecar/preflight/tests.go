// Package preflight schedules the tests of logins and of the steps of a recovery, and keeps their
// results. Every sidecar tests its own passwords. Only the leader tests the steps. A server that
// refuses a login is tested less and less often, because it could block the host.
package preflight

import (
	"cmp"
	"context"
	"reflect"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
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

// Tests are the latest results of tests that this node ran on the servers with its own
// passwords. It is safe for concurrent use.
type Tests struct {
	Tester   func(cluster string) Tester // returns nil if there are no tests
	Examiner Proxy                       // nil on a witness
	Observer *monitor.Monitor
	Ledger   interface{ State() *ledger.State }
	IsLeader func() bool          // says whether this node is the leader
	Changed  func(cluster string) // called when a result differs from the one before

	denied sync.Map // the addresses of servers that deny the probes
	runs   sync.Map // the run of each server at its last test

	late           sync.Map // the addresses of servers whose last login took too long
	mu             sync.Mutex
	last           map[topology.Addr]model.ServerTest
	preflightTimes map[topology.Addr]time.Time // when the replication account was tested last
	refused        map[topology.Addr]refusal   // refusals of Remora's account
	// refusedReplication are the refusals of the replication account.
	refusedReplication map[topology.Addr]refusal
	proxy              string // why ProxySQL refuses proxysql.password
	complete           bool   // all servers have been tested
}

// refusal is when a server refused an account for the first and the last time.
type refusal struct{ first, last time.Time }

// retry reports whether it is time to test the account again, if nobody asks for it. The pause
// grows without a limit, because servers block a host after max_connect_errors failed handshakes in
// a row. The default is 100, and this makes about 60 attempts in a year.
func (r refusal) retry(now time.Time) bool {
	return now.Sub(r.last) >= max(testAgain, r.last.Sub(r.first)/4)
}

// note records that a server refused an account, or deletes the refusal if why is empty.
func note(refused map[topology.Addr]refusal, a topology.Addr, why string, now time.Time) {
	r, had := refused[a]
	switch {
	case why == "":
		delete(refused, a)
		return
	case !had:
		r.first = now
	}
	r.last = now
	refused[a] = r
}

// postponed reports whether to skip the test of a server because it refused Remora's account
// recently. Then the last result stays valid.
func (t *Tests) postponed(a topology.Addr, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	found := t.last[a]
	if r, isRefused := t.refused[a]; !isRefused || r.retry(now) {
		return false
	}
	found.At = now
	t.last[a] = found
	return true
}

// takeRetestTrigger reports whether a server answers this node's probes, and has denied them or
// restarted since the last call. So its accounts may have changed, and an earlier refusal is
// outdated.
func (t *Tests) takeRetestTrigger(a topology.Addr, own []topology.View) bool {
	if len(own) == 0 {
		return false
	}
	switch own[0].Reach {
	case topology.Denied:
		t.denied.Store(a, true)
	case topology.Answered:
		_, wasDenied := t.denied.LoadAndDelete(a)
		if own[0].State == nil {
			return wasDenied
		}
		before, _ := t.runs.Swap(a, own[0].State.BootID())
		run, _ := before.(string)
		return wasDenied || own[0].State.RestartedSince(run)
	}
	return false
}

// Of returns the results for a cluster's servers.
func (t *Tests) Of(s *topology.Snapshot) []model.ServerTest {
	t.mu.Lock()
	defer t.mu.Unlock()
	var list []model.ServerTest
	for _, i := range s.Servers {
		if one, ok := t.last[i.Addr]; ok {
			list = append(list, one)
		}
	}
	return list
}

// accountDue reports whether it is time to run the preflight on a server, which tests the
// replication account.
func (t *Tests) accountDue(a topology.Addr, now time.Time, interval time.Duration) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if r, refused := t.refusedReplication[a]; refused {
		return r.retry(now)
	}
	tested, ok := t.preflightTimes[a]
	if len(t.last[a].Preflight.Obstacles) > 0 {
		interval = min(interval, testAgain)
	}
	return !ok || now.Sub(tested) >= interval
}

// Outdate makes the next tests of servers preflights, because their cluster has changed.
func (t *Tests) Outdate(servers []topology.Addr) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, a := range servers {
		delete(t.preflightTimes, a)
	}
}

// failed returns the servers whose last test found a problem.
func (t *Tests) failed() (list []topology.Addr) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for a, found := range t.last {
		if found.HasProblem() {
			list = append(list, a)
		}
	}
	return list
}

// keep stores a result. It returns whether the result differs from the one before, or is the first
// and has a problem. If the test did not include the replication account (account) or writes, the
// earlier result of that part stays valid.
func (t *Tests) keep(now model.ServerTest, account, writes bool) (changed bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.last == nil {
		t.last, t.preflightTimes = map[topology.Addr]model.ServerTest{}, map[topology.Addr]time.Time{}
		t.refused, t.refusedReplication = map[topology.Addr]refusal{}, map[topology.Addr]refusal{}
	}
	note(t.refused, now.Server, cmp.Or(now.Login, now.Failure), now.At)
	before := t.last[now.Server]
	if !writes {
		now.Write, now.IsLocked, now.Privileged = before.Write, before.IsLocked, before.Privileged
	}
	if !now.HasReadLogs { // a gap in the binary log remains after a promotion
		now.Purged = before.Purged
	}
	if now.Accounts == nil { // those of a dead primary show which users the new one needs
		now.Accounts, now.HasOldAccounts = before.Accounts, before.Accounts != nil
	}
	now.CompareDatabases(&before, time.Now())
	if account && now.Login+now.Failure == "" {
		t.preflightTimes[now.Server] = now.At
		note(t.refusedReplication, now.Server, now.Replication, now.At)
	} else {
		now.Replication, now.Untested, now.Preflight = before.Replication, before.Untested, before.Preflight
	}
	t.last[now.Server] = now
	// only requests need these
	before.Server, before.At, before.Privileged = now.Server, now.At, now.Privileged
	before.HasReadLogs, before.Cause = now.HasReadLogs, now.Cause
	if !before.Preflight.At.IsZero() {
		before.Preflight.At = now.Preflight.At
	}
	before.ListedAt, before.Databases, before.Dropped = now.ListedAt, now.Databases, now.Dropped // no hurry
	return !reflect.DeepEqual(before, now)
}

// RetryRefused makes the next tests try all refused accounts, because the passwords have changed.
func (t *Tests) RetryRefused() {
	t.mu.Lock()
	defer t.mu.Unlock()
	clear(t.preflightTimes)
	for _, refused := range []map[topology.Addr]refusal{t.refused, t.refusedReplication} {
		for a, r := range refused {
			refused[a] = refusal{first: r.first}
		}
	}
}

// ForgetDropped forgets which databases have disappeared from a server.
func (t *Tests) ForgetDropped(a topology.Addr) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if found, ok := t.last[a]; ok {
		found.Dropped = nil
		t.last[a] = found
	}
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
		for _, a := range t.failed() {
			if cluster := t.Observer.ClusterOf(a); cluster != "" {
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
	t.mu.Lock()
	for _, a := range servers {
		if last := t.last[a]; last.ListedAt.IsZero() && last.Login == "" {
			running.Go(func() { t.Test(ctx, cluster, a, true) })
		}
	}
	t.mu.Unlock()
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
	asked  bool // somebody waits for the result
	writes bool // also test what would prevent writes
	limit  time.Duration
}

func (t *Tests) run(ctx context.Context, cluster string, a topology.Addr, o testOptions) {
	tester := t.Tester(cluster)
	if tester == nil {
		return
	}
	own := t.Observer.Views([]topology.Addr{a})
	o.asked = t.takeRetestTrigger(a, own) || o.asked
	if len(own) > 0 {
		o.limit = topology.Allow(o.limit, own[0].RoundTrip)
	}
	began, interval, test := time.Now(), accountEvery, tester.Login
	if !o.asked && t.postponed(a, began) {
		return
	}
	if t.IsLeader() {
		interval = t.Ledger.State().Spec(cluster).Policy.PreflightInterval.D()
	}
	if o.writes {
		test = tester.Test
	}
	bounded, cancel := context.WithTimeout(ctx, o.limit)
	defer cancel()
	account := o.asked || t.accountDue(a, began, interval)
	found := test(bounded, a, account)
	hasPreflight := account && found.Login+found.Failure == "" // before screenResult hides a failure
	if ctx.Err() != nil || !t.screenResult(&found, bounded.Err() != nil, o.asked) {
		return
	}
	if t.keep(found, hasPreflight, o.writes) {
		t.Changed(cluster)
	}
}

// screenResult reports whether to keep a result. The failure of a new session is news only while
// the old connection of the probes works. One timeout may come from a busy machine.
func (t *Tests) screenResult(found *model.ServerTest, isLate, isShort bool) bool {
	views := t.Observer.Views([]topology.Addr{found.Server})
	if len(views) == 0 || views[0].Reach != topology.Answered {
		found.Failure = ""
	}
	if found.Cause.Kind == topology.CauseNameResolution && !isShort {
		return true
	}
	if !isLate || found.Failure == "" {
		t.late.Delete(found.Server)
		return !isLate
	}
	if isShort {
		return false
	}
	_, wasLate := t.late.LoadOrStore(found.Server, true)
	return wasLate
}

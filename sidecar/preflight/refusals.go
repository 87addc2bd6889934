package preflight

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
)

const (
	// logInEvery is how often each sidecar tests its own passwords. So a wrong password is known
	// before the sidecar becomes the leader.
	logInEvery = 10 * time.Second
	// refusedFor is how long a server must refuse the leader's password before another node is a
	// better leader. By then the others have tested their passwords there. They test the replication
	// account less often.
	refusedFor            = logInEvery + Limit
	refusedReplicationFor = accountEvery + refusedFor
)

// Run tests this node's passwords until ctx ends. A leader does not test the servers here because
// TestServers does it.
func (t *Tests) Run(ctx context.Context) {
	for ctx.Err() == nil {
		began := time.Now()
		t.forgetRemoved()
		t.tryProxy(ctx)
		if !t.IsLeader() {
			t.tryServers(ctx, false)
		}
		t.watchRefused(ctx, began.Add(logInEvery))
		async.Sleep(ctx, max(testSpacing, logInEvery-time.Since(began)))
	}
}

// watchRefused ends a refusal soon after its repair. It logs in only if the probes show a change,
// and returns at a given time, or when no refusal is left.
func (t *Tests) watchRefused(ctx context.Context, until time.Time) {
	const lookEvery = 250 * time.Millisecond
	for time.Until(until) > lookEvery {
		refused := t.samples.Where(result.isRefused)
		if len(refused) == 0 || !async.Sleep(ctx, lookEvery) {
			return
		}
		for _, a := range slices.Sorted(maps.Keys(refused)) {
			if cluster := t.Observer.ClusterOf(a); cluster != "" && time.Now().Before(until) {
				writes := t.IsLeader() && !t.Ledger.State().Observes(cluster)
				t.run(ctx, cluster, a, testOptions{limit: Limit, writes: writes, needsNews: true})
			}
		}
	}
}

// IsTestedByEverySidecar reports whether every sidecar tests its passwords on a server. In a large
// fleet they do so only on primaries.
func (t *Tests) IsTestedByEverySidecar(a topology.Addr) bool {
	return !t.Observer.Sharing.Load() || t.Ledger.State().Clusters[t.Observer.ClusterOf(a)].Desired().Writer == a
}

// tryServers tests this node's passwords on the servers. If asked is true, somebody waits for the
// result.
func (t *Tests) tryServers(ctx context.Context, asked bool) {
	var running sync.WaitGroup
	for name := range t.Ledger.State().Specs.Clusters {
		for _, a := range t.Observer.Servers(name) {
			if !t.IsTestedByEverySidecar(a) && !t.refusedBy(a) {
				continue
			}
			running.Go(func() { t.run(ctx, name, a, testOptions{asked: asked, limit: Limit}) })
			if !asked {
				async.Sleep(ctx, t.spacing())
			}
		}
	}
	running.Wait()
	if ctx.Err() == nil {
		t.completed()
	}
}

// Examine tests the passwords now. In a large fleet it returns the last results instead.
func (t *Tests) Examine(ctx context.Context) *topology.LoginFailures {
	t.forgetRemoved()
	if !t.Observer.Sharing.Load() {
		t.tryServers(ctx, true)
	}
	return t.LoginFailures()
}

func (t *Tests) tryProxy(ctx context.Context) {
	if t.Examiner == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, Limit)
	defer cancel()
	if refused := t.Examiner.LoginRefused(ctx); ctx.Err() == nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.proxy = refused
	}
}

func (t *Tests) completed() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.complete = len(t.samples.Where(func(r result) bool { return r.Server != "" })) > 0
}

// refusedBy reports whether a server refused one of the accounts, or a password of the proxy.
func (t *Tests) refusedBy(a topology.Addr) bool {
	last := t.samples.Last(a).Value
	return last.isRefused() || len(last.WrongPasswords) > 0
}

// forgetRemoved deletes the results of servers that belong to no cluster.
func (t *Tests) forgetRemoved() {
	for a := range t.samples.All() {
		if t.Observer.ClusterOf(a) == "" {
			t.denied.Delete(a)
			t.samples.Forget(func(other topology.Addr) bool { return other == a })
		}
	}
}

// LoginFailures returns the refused logins; nil if not all servers have been tested yet.
func (t *Tests) LoginFailures() *topology.LoginFailures {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.complete {
		return nil
	}
	l := t.refusals(func(topology.Addr, refusal) bool { return true }, func(topology.Addr, refusal) bool { return true })
	l.Applications = t.wrongPasswords()
	return &l
}

// wrongPasswords returns those of all servers. If there are too many, it keeps whole users, and
// prefers those with sessions.
func (t *Tests) wrongPasswords() (list []topology.WrongPassword) {
	byUser, isConnected := map[string][]topology.WrongPassword{}, map[string]bool{}
	all := t.samples.Where(func(r result) bool { return len(r.WrongPasswords) > 0 })
	for _, a := range slices.Sorted(maps.Keys(all)) {
		for _, w := range all[a].Value.WrongPasswords {
			byUser[w.User], isConnected[w.User] = append(byUser[w.User], w), isConnected[w.User] || w.HasSessions
		}
	}
	for _, hasSessions := range []bool{true, false} {
		for _, user := range slices.Sorted(maps.Keys(byUser)) {
			if isConnected[user] == hasSessions && len(list)+len(byUser[user]) <= topology.MaxWrongPasswords {
				list = append(list, byUser[user]...)
			}
		}
	}
	return list
}

// RefusedLong returns the refused logins that count against this node as the leader. These are the
// ones that every sidecar has tested since the first refusal.
func (t *Tests) RefusedLong(now time.Time, isTestedByEverySidecar func(topology.Addr) bool) topology.LoginFailures {
	t.mu.Lock()
	defer t.mu.Unlock()
	longer := func(than time.Duration) func(topology.Addr, refusal) bool {
		return func(a topology.Addr, r refusal) bool { return now.Sub(r.first) >= than && isTestedByEverySidecar(a) }
	}
	return t.refusals(longer(refusedFor), longer(refusedReplicationFor))
}

// refusals summarizes the refused logins for which the functions return true. The caller holds
// t.mu.
func (t *Tests) refusals(servers, replication func(topology.Addr, refusal) bool) topology.LoginFailures {
	all := t.samples.Where(result.isRefused)
	sum := func(refusalOf func(result) refusal, counts func(topology.Addr, refusal) bool,
		why func(model.ServerTest) (string, topology.CauseKind)) (r topology.Refusals) {
		for _, a := range slices.Sorted(maps.Keys(all)) {
			refused := refusalOf(all[a].Value)
			text, cause := why(all[a].Value.ServerTest)
			if !refused.isSet() || !counts(a, refused) || !slices.Contains(ownFailures, cause) {
				continue
			}
			r.Count++
			if r.Count == 1 {
				r.First, r.Error, r.Cause = a, text, cause
			}
		}
		return r
	}
	return topology.LoginFailures{
		Servers:     sum(func(r result) refusal { return r.refused }, servers, loginFailure),
		Replication: sum(func(r result) refusal { return r.refusedReplication }, replication, replicationFailure),
		Proxy:       t.proxy,
	}
}

// ownFailures can be caused by the configuration or the host of this sidecar. A server that is
// dead, slow or full says nothing about a sidecar.
var ownFailures = []topology.CauseKind{topology.CauseLoginRefused, topology.CauseTLS, topology.CauseNameResolution}

func loginFailure(t model.ServerTest) (string, topology.CauseKind) {
	if t.Login != "" {
		return t.Login, cmp.Or(t.Cause.Kind, topology.CauseLoginRefused)
	}
	return t.Failure, t.Cause.Kind
}

func replicationFailure(t model.ServerTest) (string, topology.CauseKind) {
	return t.Replication, topology.CauseLoginRefused
}

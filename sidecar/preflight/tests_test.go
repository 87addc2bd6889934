package preflight

import (
	"context"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/sidecar/monitor"
	"github.com/remora-ha/remora/test/fake"
)

// Servers may lock an account after several failed logins. So the account is tested less often the
// longer it has been refused.
func TestARefusedAccountIsTriedSeldom(t *testing.T) {
	now := time.Now()
	for _, c := range []struct {
		refused, after time.Duration
		again          bool
	}{
		{0, 5 * time.Second, false}, {0, 30 * time.Second, true}, {8 * time.Minute, time.Minute, false},
		{8 * time.Minute, 2 * time.Minute, true}, {time.Hour, 14 * time.Minute, false}, {time.Hour, 15 * time.Minute, true},
	} {
		var login, account result
		for _, at := range []time.Time{now, now.Add(c.refused)} {
			login = merge(login, full(model.ServerTest{Server: fake.A, At: at, Login: "access denied"}))
			account = merge(account, full(model.ServerTest{Server: fake.B, At: at, Replication: "access denied"}))
		}
		if got := c.after >= login.refused.pause(); got != c.again {
			t.Errorf("refused for %v, %v later: the login is tried: %t", c.refused, c.after, got)
		}
		if got := account.isPreflightDue(now.Add(c.refused+c.after), accountEvery); got != c.again {
			t.Errorf("refused for %v, %v later: the replication account is tried: %t", c.refused, c.after, got)
		}
	}
}

// full returns the result of a test with all parts.
func full(test model.ServerTest) result {
	return result{ServerTest: test, hasPreflight: test.Login == "", hasWrites: true}
}

// keep stores the result of a test.
func (t *Tests) keep(r result) {
	t.samples.Take(context.Background(), r.Server, "", func(context.Context) (result, error) { return r, nil })
}

func newTests() *Tests {
	return New(Dependencies{Observer: &monitor.Monitor{}, Changed: func(string) {}})
}

func TestARefusalStaysValidUntilTheNextTest(t *testing.T) {
	found, now := newTests(), time.Now()
	found.keep(full(model.ServerTest{Server: fake.A, At: now, Login: "access denied"}))
	later := topology.Snapshot{TakenAt: now.Add(time.Hour), Servers: []topology.Server{{Addr: fake.A}}}
	if got := found.Of(&later); len(got) != 1 || got[0].At != later.TakenAt {
		t.Errorf("got %+v", got)
	}
}

func TestOnlyAChangedResultStartsACycle(t *testing.T) {
	good, locked := full(model.ServerTest{Server: fake.A}), full(model.ServerTest{Server: fake.A, Write: "locked"})
	if merge(result{}, good).isNews || merge(locked, locked).isNews {
		t.Error("a test without news counts as a change")
	}
	if !merge(result{}, locked).isNews || !merge(locked, good).isNews {
		t.Error("the beginning or the end of a problem counts as no change")
	}
}

// The binary logs of a primary are not read, but a gap in them remains.
func TestAGapInTheBinaryLogsIsKeptUntilTheyAreReadAgain(t *testing.T) {
	found := newTests()
	gap := gtid.MustParse("0-1-90")
	found.keep(full(model.ServerTest{Server: fake.A, HasReadLogs: true, Purged: gap}))
	found.keep(full(model.ServerTest{Server: fake.A}))
	if got := found.samples.Last(fake.A).Value.Purged; !got.Equal(gap) {
		t.Errorf("after a test without the logs: %q", got)
	}
	found.keep(full(model.ServerTest{Server: fake.A, HasReadLogs: true}))
	if got := found.samples.Last(fake.A).Value.Purged; !got.Empty() {
		t.Errorf("after a test of complete logs: %q", got)
	}
}

func TestANodeSaysWhichOfItsPasswordsAreRefused(t *testing.T) {
	found := newTests()
	every := func(topology.Addr) bool { return true }
	if found.completed(); found.LoginFailures() != nil {
		t.Error("logins that were not tried count as tried")
	}
	now := time.Now()
	found.keep(full(model.ServerTest{Server: fake.A, At: now, Replication: "wrong password"}))
	found.keep(full(model.ServerTest{Server: fake.B, At: now, Login: "access denied"}))
	found.keep(full(model.ServerTest{Server: fake.C, At: now, Login: "access denied"}))
	found.completed()
	want := topology.LoginFailures{
		Servers: topology.Refusals{Count: 2, Cause: topology.CauseLoginRefused,
			First: fake.B, Error: "access denied"},
		Replication: topology.Refusals{Count: 1, Cause: topology.CauseLoginRefused,
			First: fake.A, Error: "wrong password"},
	}
	if got := found.LoginFailures(); got == nil || !reflect.DeepEqual(*got, want) {
		t.Errorf("refused: %+v, want %+v", got, want)
	}
	if got := found.RefusedLong(now.Add(5*time.Second), every); !reflect.DeepEqual(got, topology.LoginFailures{}) {
		t.Errorf("counted against this node before the others have tested their passwords: %+v", got)
	}
	if got := found.RefusedLong(now.Add(2*time.Minute), every); !reflect.DeepEqual(got, want) {
		t.Errorf("not counted against this node: %+v", got)
	}
	found.samples.Forget(func(a topology.Addr) bool { return a == fake.C })
	found.keep(full(model.ServerTest{Server: fake.B, At: now}))
	found.keep(full(model.ServerTest{Server: fake.A, At: now}))
	if got := found.LoginFailures(); got == nil || !reflect.DeepEqual(*got, topology.LoginFailures{}) {
		t.Errorf("after the repair: %+v", got)
	}
}

// An old connection proves nothing about the password, but a probe that was denied before does.
func TestARefusedAccountIsTestedAgainWhenAProbeLogsIn(t *testing.T) {
	found := newTests()
	for n, view := range []topology.View{{Reach: topology.Answered}, {Reach: topology.Denied}, {Reach: topology.Refused},
		{Reach: topology.Answered}, {Reach: topology.Answered}} {
		if got := found.hasLoggedInAgain(fake.A, view.Reach); got != (n == 3) {
			t.Errorf("view %d: got %t", n, got)
		}
	}
}

func TestAChangeOfTheAccountsEndsThePauseOfARefusalOnlySoOften(t *testing.T) {
	for _, refused := range []model.ServerTest{{Login: "denied"}, {Replication: "denied"}} {
		refused.At = time.Now()
		last, tests := merge(result{}, full(refused)), 0
		if last.mayBeRepaired(&topology.State{}) {
			t.Error("it is tested again without a change")
		}
		for n := 1; n < 100 && last.mayBeRepaired(&topology.State{AccountChanges: n}); n++ {
			again := full(refused)
			again.accountChanges, again.earlyTests = n, 1
			last, tests = merge(last, again), tests+1
		}
		last = merge(merge(last, full(model.ServerTest{})), full(refused))
		if tests != 10 || !last.mayBeRepaired(&topology.State{AccountChanges: 1}) {
			t.Errorf("%d early tests; the next refusal has had %d", tests, last.earlyTests)
		}
	}
}

func TestANewLeaderKnowsTheAccountsOfADeadPrimary(t *testing.T) {
	found := newTests()
	found.keep(full(model.ServerTest{Server: fake.A, Accounts: []string{"shop"}})) // as a follower
	found.keep(full(model.ServerTest{Server: fake.A}))
	if got := found.samples.Last(fake.A).Value; !slices.Equal(got.Accounts, []string{"shop"}) || !got.HasOldAccounts {
		t.Errorf("%+v", got)
	}
}

func TestAPreflightIsRepeatedAfterItsInterval(t *testing.T) {
	last, interval := result{preflightAt: time.Now()}, time.Minute
	if last.isPreflightDue(last.preflightAt.Add(interval-time.Second), interval) {
		t.Error("it is due too early")
	}
	if !last.isPreflightDue(last.preflightAt.Add(interval), interval) {
		t.Error("it is not due")
	}
}

func TestOnlyAClosedPortKeepsTheAnswerAboutDirectClients(t *testing.T) {
	now := time.Now()
	for name, c := range map[string]struct {
		cause   topology.CauseKind
		after   time.Duration
		isKnown bool
	}{
		"a shutdown":             {topology.CauseConnectionRefused, 5 * time.Second, true},
		"a port closed for long": {topology.CauseConnectionRefused, time.Minute, false},
		"a failed process list":  {"", 5 * time.Second, false},
		"too many connections":   {topology.CauseConnectionLimit, 5 * time.Second, false},
	} {
		found, later := newTests(), now.Add(c.after)
		found.keep(full(model.ServerTest{Server: fake.A, At: now, HasDirectClients: new(false)}))
		found.keep(full(model.ServerTest{Server: fake.A, At: later, Cause: model.Cause{Kind: c.cause}}))
		got := found.Of(&topology.Snapshot{TakenAt: later, Servers: []topology.Server{{Addr: fake.A}}})
		if isKnown := got[0].HasDirectClients != nil; isKnown != c.isKnown {
			t.Errorf("after %s, the answer is known: %t", name, isKnown)
		}
	}
}

func TestAFailedTestKeepsThePrivilegedSessions(t *testing.T) {
	before := full(model.ServerTest{Privileged: []model.PrivilegedSession{{User: "tool"}}})
	for _, failed := range []model.ServerTest{{HasOldSessions: true}, {Cause: model.Cause{Kind: topology.CauseTLS}}} {
		if got := merge(before, full(failed)); len(got.Privileged) == 0 {
			t.Errorf("they are forgotten after %+v", failed)
		}
	}
}

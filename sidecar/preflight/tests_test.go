package preflight

import (
	"slices"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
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
		var found Tests
		for _, at := range []time.Time{now, now.Add(c.refused)} {
			found.keep(model.ServerTest{Server: fake.A, At: at, Login: "access denied"}, true, true)
			found.keep(model.ServerTest{Server: fake.B, At: at, Replication: "access denied"}, true, true)
		}
		at := now.Add(c.refused + c.after)
		if got := !found.postponed(fake.A, at); got != c.again {
			t.Errorf("refused for %v, %v later: the login is tried: %t", c.refused, c.after, got)
		}
		if got := found.accountDue(fake.B, at, accountEvery); got != c.again {
			t.Errorf("refused for %v, %v later: the replication account is tried: %t", c.refused, c.after, got)
		}
		if last := found.last[fake.A]; last.Login == "" || (!c.again && last.At != at) {
			t.Errorf("what was found does not count any more: %+v", last)
		}
	}
}

// A result is valid for a minute. In a large fleet the regular tests are less frequent than that.
func TestAServerWhereSomethingWasFoundIsTestedAgain(t *testing.T) {
	var found Tests
	now := time.Now()
	if found.keep(model.ServerTest{Server: fake.A, At: now}, true, true) {
		t.Error("a first test without a result counts as a change")
	}
	if !found.keep(model.ServerTest{Server: fake.B, At: now, Write: "locked"}, false, true) {
		t.Error("a first test that found something counts as no change")
	}
	if got := found.failed(); !slices.Equal(got, []topology.Addr{fake.B}) {
		t.Errorf("tested again: %v", got)
	}
	if !found.keep(model.ServerTest{Server: fake.B, At: now}, false, true) || len(found.failed()) > 0 {
		t.Error("a test that finds nothing any more does not end it")
	}
}

// The binary logs of a primary are not read, but a gap in them remains.
func TestAGapInTheBinaryLogsIsKeptUntilTheyAreReadAgain(t *testing.T) {
	var found Tests
	gap := gtid.MustParse("0-1-90")
	found.keep(model.ServerTest{Server: fake.A, HasReadLogs: true, Purged: gap}, true, true)
	found.keep(model.ServerTest{Server: fake.A}, true, true)
	if got := found.last[fake.A].Purged; !got.Equal(gap) {
		t.Errorf("after a test without the logs: %q", got)
	}
	found.keep(model.ServerTest{Server: fake.A, HasReadLogs: true}, true, true)
	if got := found.last[fake.A].Purged; !got.Empty() {
		t.Errorf("after a test of complete logs: %q", got)
	}
}

func TestANodeSaysWhichOfItsPasswordsAreRefused(t *testing.T) {
	var found Tests
	every := func(topology.Addr) bool { return true }
	if found.completed(); found.LoginFailures() != nil {
		t.Error("logins that were not tried count as tried")
	}
	now := time.Now()
	found.keep(model.ServerTest{Server: fake.A, At: now, Replication: "wrong password"}, true, false)
	found.keep(model.ServerTest{Server: fake.B, At: now, Login: "access denied"}, true, false)
	found.keep(model.ServerTest{Server: fake.C, At: now, Login: "access denied"}, true, false)
	found.completed()
	want := topology.LoginFailures{
		Servers: topology.Refusals{Count: 2, Cause: topology.CauseLoginRefused,
			First: fake.B, Error: "access denied"},
		Replication: topology.Refusals{Count: 1, Cause: topology.CauseLoginRefused,
			First: fake.A, Error: "wrong password"},
	}
	if got := found.LoginFailures(); got == nil || *got != want {
		t.Errorf("refused: %+v, want %+v", got, want)
	}
	if got := found.RefusedLong(now.Add(5*time.Second), every); got != (topology.LoginFailures{}) {
		t.Errorf("counted against this node before the others have tested their passwords: %+v", got)
	}
	if got := found.RefusedLong(now.Add(2*time.Minute), every); got != want {
		t.Errorf("not counted against this node: %+v", got)
	}
	found.forget(func(a topology.Addr) bool { return a == fake.C })
	found.keep(model.ServerTest{Server: fake.B, At: now}, false, false)
	found.keep(model.ServerTest{Server: fake.A, At: now}, true, false)
	if got := found.LoginFailures(); got == nil || *got != (topology.LoginFailures{}) {
		t.Errorf("after the repair: %+v", got)
	}
}

// An old connection proves nothing about the password, but a probe that was denied before does.
func TestARefusedAccountIsTestedAgainWhenAProbeLogsIn(t *testing.T) {
	var found Tests
	for n, view := range []topology.View{{Reach: topology.Answered}, {Reach: topology.Denied}, {Reach: topology.Refused},
		{Reach: topology.Answered}, {Reach: topology.Answered}} {
		if got := found.takeRetestTrigger(fake.A, []topology.View{view}); got != (n == 3) {
			t.Errorf("view %d: got %t", n, got)
		}
	}
}

func TestANewLeaderKnowsTheAccountsOfADeadPrimary(t *testing.T) {
	var found Tests
	found.keep(model.ServerTest{Server: fake.A, Accounts: []string{"shop"}}, false, false) // as a follower
	found.keep(model.ServerTest{Server: fake.A}, false, true)
	if got := found.last[fake.A]; !slices.Equal(got.Accounts, []string{"shop"}) || !got.HasOldAccounts {
		t.Errorf("%+v", got)
	}
}

package preflight

import (
	"cmp"
	"reflect"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// result is what the tests of one server have found.
type result struct {
	model.ServerTest
	hasPreflight bool // the last test included the preflight and the replication account
	hasWrites    bool // it included what would prevent writes
	isLate       bool // it reached its time limit
	isNews       bool // it differs from the one before, or is the first and has a problem

	preflightAt        time.Time // when the replication account was tested last
	clientsAt          time.Time // when HasDirectClients was read
	refused            refusal   // of Remora's account
	refusedReplication refusal

	accountChanges int // as the probes had seen them before the test
	earlyTests     int // how often a change of the accounts has ended the pause of this refusal
}

// merge returns the result after a test. The parts that the test did not include stay valid.
func merge(before, now result) result {
	now.refused = before.refused.after(cmp.Or(now.Login, now.Failure), now.At)
	if !now.hasWrites {
		now.Write, now.IsLocked, now.HasOldSessions = before.Write, before.IsLocked, before.HasOldSessions
	}
	if !now.hasWrites || now.HasOldSessions || now.Cause.Kind != "" {
		now.Privileged = before.Privileged
	}
	now.clientsAt = now.At
	// A server that shuts down has closed its port, so it gets no further clients.
	if !now.hasWrites || now.Cause.Kind == topology.CauseConnectionRefused {
		now.HasDirectClients, now.clientsAt = before.HasDirectClients, before.clientsAt
	}
	if !now.HasReadLogs { // a gap in the binary log remains after a promotion
		now.Purged = before.Purged
	}
	if now.Accounts == nil { // those of a dead primary show which users the new one needs
		now.Accounts, now.HasOldAccounts = before.Accounts, before.Accounts != nil
	}
	if now.WrongPasswords == nil {
		now.WrongPasswords = before.WrongPasswords
	}
	if len(now.Setup.Variables) == 0 {
		now.Setup = before.Setup
	}
	now.CompareDatabases(&before.ServerTest, time.Now())
	if now.hasPreflight {
		now.preflightAt, now.refusedReplication = now.At, before.refusedReplication.after(now.Replication, now.At)
	} else {
		now.preflightAt, now.refusedReplication = before.preflightAt, before.refusedReplication
		now.Replication, now.Untested, now.Preflight = before.Replication, before.Untested, before.Preflight
	}
	now.earlyTests += before.earlyTests
	if !now.isRefused() {
		now.earlyTests = 0
	}
	now.isNews = needsCycle(before.ServerTest, now.ServerTest)
	return now
}

// needsCycle reports whether two tests differ in something that the leader must see at once.
func needsCycle(before, now model.ServerTest) bool {
	before.Server, before.At, before.Privileged = now.Server, now.At, now.Privileged
	before.HasReadLogs, before.Cause = now.HasReadLogs, now.Cause
	if !before.Preflight.At.IsZero() {
		before.Preflight.At, before.Preflight.Clients = now.Preflight.At, now.Preflight.Clients
	}
	if len(before.WrongPasswords)+len(now.WrongPasswords) == 0 {
		before.WrongPasswords = now.WrongPasswords
	}
	before.ListedAt, before.Databases, before.Dropped = now.ListedAt, now.Databases, now.Dropped
	return !reflect.DeepEqual(before, now)
}

func (r result) isRefused() bool { return r.refused.isSet() || r.refusedReplication.isSet() }

// mayBeRepaired reports whether somebody has changed accounts on a server since it refused one.
// Some applications do that all the time, so the number of these tests is limited.
func (r result) mayBeRepaired(now *topology.State) bool {
	const maxEarlyTests = 10
	return r.isRefused() && now != nil && now.AccountChanges != r.accountChanges && r.earlyTests < maxEarlyTests
}

// isPreflightDue reports whether the next test must include the preflight and the replication
// account.
func (r result) isPreflightDue(now time.Time, interval time.Duration) bool {
	if r.refusedReplication.isSet() {
		return now.Sub(r.refusedReplication.last) >= r.refusedReplication.pause()
	}
	if len(r.Preflight.Obstacles) > 0 {
		interval = min(interval, testAgain)
	}
	return now.Sub(r.preflightAt) >= interval
}

// refusal is when a server refused an account for the first and the last time. The last time is
// zero if the password has changed since.
type refusal struct{ first, last time.Time }

func (r refusal) isSet() bool { return !r.first.IsZero() }

// after returns the refusal after a login. why is empty if the server has accepted it.
func (r refusal) after(why string, now time.Time) refusal {
	if why == "" {
		return refusal{}
	}
	return refusal{first: cmp.Or(r.first, now), last: now}
}

// pause returns the time until the next test of the account, if nobody asks for it. It grows
// without a limit, because servers block a host after max_connect_errors failed handshakes in a
// row. The default is 100, and this makes about 60 attempts in a year.
func (r refusal) pause() time.Duration {
	if r.last.IsZero() {
		return 0
	}
	return max(testAgain, r.last.Sub(r.first)/4)
}

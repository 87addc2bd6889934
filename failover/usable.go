package failover

import (
	"fmt"
	"time"

	"github.com/remora-ha/remora/failover/topology"
)

// ServerTest is the result of the leader's tests with new sessions of what a recovery needs. The
// connection for readings may be days old, and does not notice a changed password.
type ServerTest struct {
	Instance topology.Addr `json:"instance"`
	At       time.Time     `json:"at"`
	// Login is the reason why the server refuses a login of Remora's account. Empty: it accepts the
	// login.
	Login string `json:"login,omitempty"`
	// Replication is the reason why it refuses a login of the replication account.
	Replication string `json:"replication,omitempty"`
	// Untested is the reason why the leader could not test the replication account.
	Untested string `json:"untested,omitempty"`
	// Write is the reason why writes would fail although the instance is not read-only: a lock.
	Write string `json:"write,omitempty"`
	// Accounts are the names of the users that can log in, sorted. Empty: they were not read.
	Accounts []string `json:"accounts,omitempty"`
	// Privileged are the sessions on a primary that read_only would not stop.
	Privileged []PrivilegedSession `json:"privileged,omitempty"`
}

// HasProblem says that a test has failed.
func (t *ServerTest) HasProblem() bool { return t.Login+t.Replication+t.Untested+t.Write != "" }

// PrivilegedSession stands for the sessions of one user from one host.
type PrivilegedSession struct {
	User   string `json:"user"`
	Host   string `json:"host"`
	Active bool   `json:"active,omitempty"` // one of them has sent a statement in the last seconds
}

// String returns "a session of USER from HOST".
func (s PrivilegedSession) String() string {
	return fmt.Sprintf("a session of %s from %s", s.User, s.Host)
}

// testedFor is how long the result of a test is valid.
const testedFor = time.Minute

// tested is the last test of an instance; nil without a recent one.
func (f *facts) tested(a topology.Addr) *ServerTest {
	for i := range f.Case.ServerTests {
		if t := &f.Case.ServerTests[i]; t.Instance == a && f.Snapshot.TakenAt.Sub(t.At) < testedFor {
			return t
		}
	}
	return nil
}

// refusesWrites says why applications cannot write to an instance that is not read-only, or could
// not if it were the primary.
func refusesWrites(f *facts, i *topology.Instance) string {
	if !i.Fresh() {
		return ""
	}
	if why := i.State.Obstacle(); why != "" {
		return why
	}
	t := f.tested(i.Addr)
	if t == nil || i.Addr == f.PrimaryAddr && t.At.Before(f.Snapshot.Route.Began()) { // its promotion removed earlier causes
		return ""
	}
	return t.Write
}

// failedPromotion is the last attempt of the open intent to promote an instance, if it failed;
// otherwise nil.
func failedPromotion(f *facts, a topology.Addr) *RepairAttempt {
	if t := lastTry(f, Step{Act: Promote, Target: a}); t.failed() && f.Case.Intent != nil && t.Last.After(f.Case.Intent.At) {
		return t
	}
	return nil
}

// replicationAccount checks, before a switchover, the account with which replicas connect to their
// new source.
func replicationAccount(f *facts) []precondition {
	const name = "replication account"
	t := f.tested(f.PrimaryAddr)
	switch {
	case t == nil || t.Login != "":
		return []precondition{metCheck(name, "the replication account was not tested")}
	case t.Untested != "":
		return []precondition{metCheck(name, "the replication account cannot be tested from the leader: %s", t.Untested)}
	case t.Replication == "":
		return []precondition{metCheck(name, "primary %s accepts the replication account", f.PrimaryAddr)}
	}
	return []precondition{failedCheck(name, Refusal{
		Rule: "replication_account", Subject: f.PrimaryAddr, Overridable: true,
		Message: fmt.Sprintf("primary %s refuses the replication account, so no replica could follow a new primary: %s",
			f.PrimaryAddr, t.Replication),
		Remedy: "correct mysql.replication_user and mysql.replication_password in the sidecars' configuration, or force it",
	})}
}

// foreignSources checks that a switchover does not end replication from a server outside of the
// cluster. The new primary does not know that source.
func foreignSources(f *facts) []precondition {
	foreign := outsideSources(f)
	if !f.Primary.Fresh() || len(foreign) == 0 {
		return nil
	}
	return []precondition{failedCheck("sources of the primary", Refusal{
		Rule: "sources", Subject: f.PrimaryAddr, Overridable: true,
		Message: fmt.Sprintf("primary %s replicates from %s, which is not part of cluster %s: a switchover would end that",
			f.PrimaryAddr, topology.JoinAddrs(foreign), f.Snapshot.Cluster),
		Remedy: "remove that replication first, or force it and set it up on the new primary",
	})}
}

// eventsOf lists the scheduled events of an instance by its last reading; nil: unknown.
func eventsOf(p *planner, a topology.Addr) *topology.Events {
	if st := p.Snapshot.State(a); st != nil {
		return st.Events
	}
	return nil
}

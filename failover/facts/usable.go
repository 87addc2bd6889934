package facts

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/topology"
)

// testedFor is how long the result of a test is valid.
const testedFor = time.Minute

// RefusesWrites says why applications cannot write to an instance that is not read-only, or could
// not if it were the primary.
func RefusesWrites(f *Facts, i *topology.Instance) string {
	if !i.Fresh() {
		return ""
	}
	if why := i.State.Obstacle(); why != "" {
		return why
	}
	t := f.Tested(i.Addr)
	// its promotion removed earlier causes
	if t == nil || i.Addr == f.PrimaryAddr && t.At.Before(f.Snapshot.Route.Began()) {
		return ""
	}
	return t.Write
}

// FailedPromotion is the last attempt of the open intent to promote an instance, if it failed;
// otherwise nil.
func FailedPromotion(f *Facts, a topology.Addr) *failover.RepairAttempt {
	if t := LastTry(f, failover.Step{Act: failover.Promote, Target: a}); t.Failed() && f.Case.Intent != nil &&
		t.Last.After(f.Case.Intent.At) {
		return t
	}
	return nil
}

// ReplicationAccount checks, before a switchover, the account with which replicas connect to their
// new source.
func ReplicationAccount(f *Facts) []Precondition {
	const name = "replication account"
	t := f.Tested(f.PrimaryAddr)
	switch {
	case t == nil || t.Login != "":
		return []Precondition{MetCheck(name, "the replication account was not tested")}
	case t.Untested != "":
		return []Precondition{MetCheck(name, "the replication account cannot be tested from the leader: %s", t.Untested)}
	case t.Replication == "":
		return []Precondition{MetCheck(name, "primary %s accepts the replication account", f.PrimaryAddr)}
	}
	return []Precondition{FailedCheck(name, failover.Refusal{
		Rule: "replication_account", Subject: f.PrimaryAddr, Overridable: true,
		Message: fmt.Sprintf("primary %s rejects the replication account, so replicas probably could not log in to a "+
			"new primary either: %s",
			f.PrimaryAddr, t.Replication),
		Remedy: "fix the account on the primary, or correct mysql.replication_user and mysql.replication_password on " +
			"the sidecars",
	})}
}

// ForeignSources checks that a switchover does not end replication from a server outside of the
// cluster. The new primary does not know that source.
func ForeignSources(f *Facts) []Precondition {
	foreign := OutsideSources(f)
	if !f.Primary.Fresh() || len(foreign) == 0 {
		return nil
	}
	return []Precondition{FailedCheck("sources of the primary", failover.Refusal{
		Rule: "sources", Subject: f.PrimaryAddr, Overridable: true,
		Message: fmt.Sprintf("primary %s replicates from %s, outside cluster %s. A switchover would stop that "+
			"replication",
			f.PrimaryAddr, topology.JoinAddrs(foreign), f.Snapshot.Cluster),
		Remedy: "remove the external replication from the primary first. Alternatively, use --force, and then set up " +
			"that replication on the new primary",
	})}
}

// Tested is the last test of an instance; nil without a recent one.
func (f *Facts) Tested(a topology.Addr) *failover.ServerTest {
	if t := f.LastTest(a); t != nil && f.Snapshot.TakenAt.Sub(t.At) < testedFor {
		return t
	}
	return nil
}

// LastTest is the last test of an instance, however old it is; nil without one.
func (f *Facts) LastTest(a topology.Addr) *failover.ServerTest {
	if n := slices.IndexFunc(f.Case.ServerTests, func(t failover.ServerTest) bool { return t.Instance == a }); n >= 0 {
		return &f.Case.ServerTests[n]
	}
	return nil
}

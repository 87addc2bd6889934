package assess

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
)

// testedFor is how long the result of a test is valid.
const testedFor = time.Minute

// RefusesWrites says why applications cannot write to an instance that is not read-only, or could
// not if it were the primary.
func (c *Cluster) RefusesWrites(i *Server) *reason.Reason {
	if !i.Fresh() {
		return nil
	}
	if why := i.state.Obstacle(); why != nil {
		return why
	}
	t := c.Tested(i.Addr)
	if t == nil {
		return nil
	}
	// Its promotion removed earlier causes, and a switchover that was rolled back was one itself.
	isBeforeRecovery := t.At.Before(c.Snapshot.Route.Began()) || (c.Last != nil && t.At.Before(c.Last.EndedAt))
	if i.Addr == c.PrimaryAddr && isBeforeRecovery {
		return nil
	}
	if t.IsLocked && i.Addr == c.PrimaryAddr && c.SeenCommits().Last.After(t.At) {
		return nil // the lock has ended since the test
	}
	return reason.Reported(t.Write)
}

// FailedPromotion is the last attempt of the open intent to promote an instance, if it failed;
// otherwise nil.
func (c *Cluster) FailedPromotion(a topology.Addr) *model.RepairAttempt {
	if t := c.LastTry(model.Step{Act: model.Promote, Target: a}); t.Failed() && c.Intent != nil &&
		t.Last.After(c.Intent.At) {
		return t
	}
	return nil
}

// WhyStepsFail returns what the last rehearsal has found on a server that Remora can read through
// its old connection.
func (c *Cluster) WhyStepsFail(i *Server) []model.Refusal {
	t := c.LastTest(i.Addr)
	if t == nil || !i.Fresh() {
		return nil
	}
	refusal := model.Refusal{Rule: "rehearsal", Subject: i.Addr, Causes: []model.Cause{t.Cause}}
	switch {
	case t.Login != "":
		refusal.Message = fmt.Sprintf("Remora can no longer log in to %s: %s", i.Addr, t.Login)
		refusal.Remedy = RemedyFor(cmp.Or(t.Cause.Kind, topology.CauseLoginRefused))
	case t.Failure != "":
		refusal.Message = fmt.Sprintf("Remora cannot open a new connection to %s: %s", i.Addr, t.Failure)
		refusal.Remedy = RemedyFor(t.Cause.Kind) + ". Then run `remora doctor`, which tries again"
	default:
		return t.Rehearsed.Obstacles
	}
	return []model.Refusal{refusal}
}

// ReplicationAccount checks, before a switchover, the account with which replicas connect to their
// new source.
func (c *Cluster) ReplicationAccount() []Precondition {
	const name = "replication account"
	t := c.Tested(c.PrimaryAddr)
	switch {
	case t == nil || t.Login != "":
		return []Precondition{MetCheck(name, "the replication account was not tested")}
	case t.GetsNoPassword:
		return []Precondition{FailedCheck(name, model.Refusal{
			Rule: "replication_account", Subject: c.PrimaryAddr, Overridable: true,
			Message: fmt.Sprintf("primary %s could not become a replica, because Remora sends the replication password "+
				"only to servers that its configuration file lists", c.PrimaryAddr),
			Remedy: "add the server to discovery.allow on each voter, and run `remora config reload`",
		})}
	case t.Untested != "":
		return []Precondition{MetCheck(name, "the replication account cannot be tested from the leader: %s", t.Untested)}
	case t.Replication == "":
		return []Precondition{MetCheck(name, "primary %s accepts the replication account", c.PrimaryAddr)}
	}
	return []Precondition{FailedCheck(name, model.Refusal{
		Rule: "replication_account", Subject: c.PrimaryAddr, Overridable: true,
		Message: fmt.Sprintf("primary %s rejects the replication account, so replicas probably could not log in to a "+
			"new primary either: %s",
			c.PrimaryAddr, t.Replication),
		Remedy: "fix the account on the primary, or correct mysql.replication_user and mysql.replication_password on " +
			"the sidecars",
	})}
}

// ForeignSources checks that a switchover does not end replication from a server outside of the
// cluster. The new primary does not know that source.
func (c *Cluster) ForeignSources() []Precondition {
	foreign := c.OutsideSources()
	if x := c.Primary.UpstreamChannel(); x != nil && (c.WhyNotReplaceChannel() != nil ||
		!c.Primary.OnlyInUpstreamRelayLog().Empty()) {
		foreign = append(foreign, x.Addr) // the new primary could not continue where this channel is
	}
	if !c.Primary.Fresh() || len(foreign) == 0 {
		return nil
	}
	return []Precondition{FailedCheck("sources of the primary", model.Refusal{
		Rule: "sources", Subject: c.PrimaryAddr, Overridable: true,
		Message: fmt.Sprintf("primary %s replicates from %s, outside cluster %s. A switchover would stop that "+
			"replication",
			c.PrimaryAddr, topology.JoinAddrs(foreign), c.Snapshot.Cluster),
		Remedy: "remove the external replication from the primary first. Alternatively, use --force, and then set up " +
			"that replication on the new primary",
	})}
}

// Tested is the last test of an instance; nil without a recent one.
func (c *Cluster) Tested(a topology.Addr) *model.ServerTest {
	if t := c.LastTest(a); t != nil && c.Snapshot.TakenAt.Sub(t.At) < testedFor {
		return t
	}
	return nil
}

// LastTest is the last test of an instance, however old it is; nil without one.
func (c *Cluster) LastTest(a topology.Addr) *model.ServerTest {
	if n := slices.IndexFunc(c.ServerTests, func(t model.ServerTest) bool { return t.Instance == a }); n >= 0 {
		return &c.ServerTests[n]
	}
	return nil
}

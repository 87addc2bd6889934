package decision

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Trigger is a failure of the primary for which Remora starts a failover by itself. The status
// shows it as a finding with the same code and message.
type Trigger struct {
	// Code is that of orchestrator's analysis, where it has one.
	Code model.Code
	// Title replaces the usual title of the finding. It is mostly empty.
	Title    string
	Message  string
	Evidence []string
	// HasNoReplica is true if no server is left that a failover could promote.
	HasNoReplica bool
}

// failoverTrigger returns the reason for an automatic failover; nil if there is none.
func failoverTrigger(c *assess.Cluster) *Trigger {
	t := cmp.Or(DeadPrimary(c), PrimaryLostTransactions(c), PrimaryCannotCommit(c))
	if downtime := c.DescribeDowntime(c.PrimaryAddr); t != nil && downtime != nil {
		t.Message += "; " + downtime.String()
	}
	return t
}

// DeadPrimary is the trigger for a primary that [assess.Cluster.IsDead]; otherwise nil.
func DeadPrimary(c *assess.Cluster) *Trigger {
	if !c.IsDead(c.PrimaryAddr) {
		return nil
	}
	replicas := c.CountReplicas(c.PrimaryAddr)
	t := &Trigger{Code: deadPrimaryCode(replicas, c.RingPartner() != nil), HasNoReplica: replicas.Valid+replicas.Stranded == 0,
		Evidence: slices.Concat(c.ObserverEvidence(c.Primary), c.ReplicaEvidence(c.PrimaryAddr))}
	rest := "no replica is receiving events from it"
	switch {
	case replicas.All == 0:
		rest = "it has no replica that can be promoted"
	case t.HasNoReplica:
		rest = "all of its replicas are unavailable, so no server can be promoted"
	case replicas.Valid < replicas.All:
		rest += ". Some replicas are also unavailable"
	default:
		rest += ", although all replicas are reachable"
	}
	failure := fmt.Sprintf("is dead: %d of %d sidecars cannot reach it", len(c.ObserversOfFailure(c.Primary)),
		len(c.Snapshot.Observers))
	if c.Primary.AcceptsLogins() {
		t.Title, failure = "Primary SUBJECT does not answer queries", "counts as failed: "+c.WhyUnreadable(c.PrimaryAddr)
	}
	if view := c.Primary.ReplacedView(); view != nil {
		t.Title, failure = "Another server answers at SUBJECT", "counts as failed: "+view.Error
	}
	if c.IsShuttingDown() && len(c.Receivers(c.PrimaryAddr)) > 0 {
		failure, rest = "is shutting down", "its replicas have received its whole binary log"
	}
	t.Message = fmt.Sprintf("primary %s %s, and %s%s", c.PrimaryAddr, failure, rest, c.ForeignSourcesNote())
	return t
}

func deadPrimaryCode(replicas assess.ReplicaCounts, isRing bool) model.Code {
	switch {
	case isRing && replicas.Valid == replicas.All:
		return "DeadCoMaster"
	case isRing:
		return "DeadCoMasterAndSomeReplicas"
	case replicas.All == 0:
		return "DeadMasterWithoutReplicas"
	case replicas.Valid+replicas.Stranded == 0:
		return "DeadMasterAndReplicas"
	case replicas.Valid < replicas.All:
		return "DeadMasterAndSomeReplicas"
	}
	return "DeadMaster"
}

// PrimaryLostTransactions is the trigger for a primary whose gtid_executed lacks, after a restart,
// what a replica has; otherwise nil.
func PrimaryLostTransactions(c *assess.Cluster) *Trigger {
	s, lost := c.LostByPrimary()
	if s == nil {
		return nil
	}
	return &Trigger{Code: assess.CodePrimaryLostTransactions, Message: fmt.Sprintf(
		"primary %s restarted and lost %s that %s still has: %s", c.PrimaryAddr, phrase.Count(lost.Count(), "transaction"),
		s.Addr, assess.ClipSet(lost))}
}

// PrimaryCannotCommit is the trigger for a primary without a commit for heartbeat.failover_after;
// otherwise nil.
func PrimaryCannotCommit(c *assess.Cluster) *Trigger {
	if !c.CannotCommit() {
		return nil
	}
	return &Trigger{Code: assess.CodePrimaryCannotCommit, Message: DescribeStall(c, c.StoppedWrites())}
}

// DescribeStall describes what was measured, and what explains it.
func DescribeStall(c *assess.Cluster, s *model.Stall) string {
	cause, namesLoad := "Remora has not found the cause", false
	switch s.Cause {
	case topology.CauseLock:
		cause = "writes are waiting for a lock"
	case topology.CauseAcknowledgement:
		cause = "commits are waiting for a semi-sync acknowledgement"
	case topology.CauseTimeout:
		cause = "only its replicas still reach it"
	case topology.CauseLargeTransaction:
		cause = "a large transaction may be committing"
	case topology.CauseOverload:
		cause, namesLoad = "it is overloaded by slow reads, which still finish", true
	case topology.CauseStorage:
		cause = "writes hang in their commit, so its disk may be hung or full"
		if s.IsProven {
			cause = "it reports that its disk is full or has failed"
		}
	default:
		namesLoad = true
	}
	return fmt.Sprintf("primary %s has not committed anything for %s; %s%s%s", c.PrimaryAddr,
		phrase.Duration(c.Snapshot.TakenAt.Sub(s.Since)), cause, phrase.Colon(s.Error),
		phrase.When(namesLoad && len(s.Load) > 0, ". It is running %s",
			phrase.List(xslices.Map(s.Load, model.Load.String))))
}

// ReceiversWords returns a part of a sentence: "b:3306 and c:3306 are still receiving".
func ReceiversWords(list []*assess.Server) string {
	verb := " is still receiving"
	if len(list) > 1 {
		verb = " are still receiving"
	}
	return topology.JoinAddrs(assess.Addrs(list)) + verb
}

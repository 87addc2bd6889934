package moves

import (
	"cmp"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/refuse"
	"github.com/remora-ha/remora/failover/explain/say"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// MayEnd reports whether a refusal may end by itself in a moment, for example after an election.
func MayEnd(r *model.Refusal) bool {
	return IsAboutReading(r) || r.Rule == model.RuleStopped || r.Rule == model.RuleAcknowledgements
}

// IsAboutReading reports whether the only cause of a refusal is a server without a current reading.
func IsAboutReading(r *model.Refusal) bool { return r.Rule == model.RuleStale }

// refuseCluster returns the reason why no replica of the cluster can be changed now.
func refuseCluster(c *assess.Cluster) *model.Refusal {
	switch {
	case c.Observed:
		return new(c.RefuseObserved())
	case c.Intent != nil:
		return refuse.RecoveryRunning(c.Intent.Kind, c.Intent.ID)
	case c.PrimaryAddr == "":
		return refuse.NoPrimaryYet()
	case !c.Primary.Fresh():
		return refuse.PrimaryUnread(c.PrimaryAddr)
	case !c.UsesGTID:
		return refuse.MoveWithoutGTID(c.PrimaryAddr)
	}
	return nil
}

// refuseReplica returns the reason why the server of a move cannot be changed.
func refuseReplica(c *assess.Cluster, m model.Move) *model.Refusal {
	a, s := m.Server, c.Server(m.Server)
	if r := cmp.Or(refuseCluster(c), refuseUnusable(c, a)); r != nil {
		return r
	}
	src, isDetached := s.Channel(), c.Record(a).Manual.Action == model.MoveDetach
	switch {
	case s == c.Primary:
		return refuse.MoveOfPrimary(a)
	case s == c.RingPartner() || s.MultiSource():
		return refuse.MoveWithChannels(a)
	case s.IsWritableOrTop():
		return refuse.MoveOfWritable(a)
	case src == nil && !isDetached && (m.Action != model.MoveDetach || !c.IsMoving(a)):
		return refuse.MoveWithoutSource(a, c.Snapshot.Cluster)
	case src == nil && (m.Action == model.MoveStop || m.Action == model.MoveStart):
		return refuse.Detached(a)
	case src != nil && !src.GTID:
		return refuse.ReplicaWithoutGTID(a)
	}
	return nil
}

// refuseUnusable returns the reason why a server can be neither the replica nor the source of a
// move.
func refuseUnusable(c *assess.Cluster, a topology.Addr) *model.Refusal {
	switch s := c.Server(a); {
	case s == nil:
		return refuse.NotInCluster(a, c.Snapshot.Cluster)
	case !s.Fresh():
		return refuse.ServerUnread(a, s.Reach.Describe())
	case s.IsGroupMember():
		return s.RefuseGroupMember()
	case c.ActiveRejoin(a) != nil || c.Record(a).Cloning != nil:
		return refuse.BeingRejoined(a)
	}
	return nil
}

// refuseSource returns the reason why a server cannot replicate from a source.
func refuseSource(c *assess.Cluster, s *assess.Server, source topology.Addr) *model.Refusal {
	if r := refuseUnusable(c, source); r != nil {
		return r
	}
	to := c.Server(source)
	if to == s || (to != c.Primary && c.ReplicatesFrom(source, s.Addr)) {
		return refuse.Cycle(source, s.Addr, phrase.When(to != s, " through %s", source))
	}
	if t := c.LastTest(source); t != nil && t.GetsNoPassword && to != c.Primary && source != c.SourceOf(s.Addr) {
		return refuse.SourceGetsNoPassword(source, s.Addr)
	}
	if source != c.SourceOf(s.Addr) {
		if r := cmp.Or(refuseIntermediate(c, to), refuseData(c, s, to)); r != nil {
			return r
		}
	}
	switch why := cmp.Or(s.Below(to).Follows().WhyNot(), c.WouldDisconnect(s, source)); {
	case why == nil:
		return nil
	case !s.Below(to).IsCompatible():
		return refuse.IncompatibleSource(s.Addr, why)
	default:
		return refuse.CannotFollowSource(s.Addr, why)
	}
}

// refuseIntermediate returns the reason why a replica would not pass on all transactions of the
// primary.
func refuseIntermediate(c *assess.Cluster, to *assess.Server) *model.Refusal {
	if to != c.Primary && !c.ReplicatesFrom(to.Addr, c.PrimaryAddr) {
		return refuse.SourceOutsideTree(to.Addr, c.PrimaryAddr)
	}
	for _, to := range append([]*assess.Server{to}, c.Between(to)...) {
		switch a := to.Addr; {
		case to == c.Primary:
			return nil
		case !to.Replicates():
			return refuse.SourceStopped(a)
		case !to.LogsReplicated || to.LogClosed:
			return refuse.SourceWithoutLog(a)
		case to.Channel().Filters != "" || to.BinlogFilters != "":
			return refuse.SourceFiltered(a)
		case to.IsDelayed():
			return refuse.SourceDelayed(a, to.Channel().Delay)
		}
	}
	return nil
}

// refuseData describes which transactions or rows prevent that a server gets a new source.
func refuseData(c *assess.Cluster, s, to *assess.Server) *model.Refusal {
	rejoin := func(a topology.Addr) string {
		return say.SeeRejoinOptions(c.Snapshot.Cluster, a)
	}
	for _, x := range []*assess.Server{s, to} {
		if errant := x.Errant; !errant.Empty() {
			return refuse.MoveWithErrant(x.Addr, assess.ClipSet(errant), rejoin(x.Addr))
		}
	}
	if to.IsTainted() {
		return refuse.SourceIncomplete(to.Addr, to.Integrity.Message)
	}
	if src := s.Channel(); src != nil && src.SQLErrno != 0 {
		return refuse.MoveWithSQLError(s.Addr, src.SQLErrno)
	}
	if c.RowsMayDiffer(s.Addr, c.PrimaryAddr) != nil && !c.ReplicatesFrom(s.Addr, c.PrimaryAddr) {
		return refuse.MoveWithDifferentRows(s.Addr, rejoin(s.Addr))
	}
	return nil
}

// refuseLastAcknowledger refuses to take a replica from the primary if commits would then wait.
func refuseLastAcknowledger(c *assess.Cluster, s *assess.Server) *model.Refusal {
	have, want := len(otherAcknowledgers(c, s)), max(c.WaitCount(c.Primary), c.Primary.Commits.Required)
	isReceiving := s.Receives(c.PrimaryAddr) && s.IsSemiSyncReplica()
	if have >= want || (!acknowledges(c, s) && (!isReceiving || !c.Primary.Commits.IsEnabled)) {
		return nil
	}
	left := "no replica"
	if have > 0 {
		left = "only " + phrase.Count(have, "replica")
	}
	return refuse.LastAcknowledger(s.Addr, c.PrimaryAddr, phrase.Count(want, "acknowledgement"), left)
}

// refuseDetach refuses a detach that attach cannot revert, or that prevents automatic failovers.
func refuseDetach(c *assess.Cluster, s *assess.Server) *model.Refusal {
	remedy := say.StopInstead(s.Addr)
	if s.IsDelayed() || s.Channel().Filters != "" {
		return refuse.DetachRemovesOptions(s.Addr, remedy)
	}
	usable := xslices.Filter(c.Servers, func(o *assess.Server) bool {
		return o != c.Primary && o.Fresh() && o.IsReplica() && o.CanAcknowledge()
	})
	if c.Policy.Durability == policy.SemiSync && slices.Contains(usable, s) && len(usable) == c.WaitCount(c.Primary)+1 {
		return refuse.DetachBlocksFailover(s.Addr, remedy)
	}
	return nil
}

func delayOf(s *assess.Server) time.Duration {
	if !s.IsReplica() {
		return 0
	}
	return s.Channel().Delay.D()
}

// refuseLag refuses a move that would have to wait too long for a server.
func refuseLag(c *assess.Cluster, s *assess.Server, mustWait bool) *model.Refusal {
	if lag, known := s.TimeToCatchUp(); mustWait && known && lag+delayOf(s) > c.Policy.Lag.Max.D() {
		return refuse.MoveWithLag(s.Addr, phrase.Duration(lag))
	}
	return nil
}

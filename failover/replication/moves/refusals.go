package moves

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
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
		return model.Refuse("open_intent", "%s %s is running", c.Intent.Kind, c.Intent.ID).Advising("wait for its end")
	case c.PrimaryAddr == "":
		return model.Refuse("route", "the primary is not known yet").Advising("check `remora status`")
	case !c.Primary.Fresh():
		return model.RefuseServer(c.PrimaryAddr, "stale", "primary %s cannot be read", c.PrimaryAddr).
			Advising("check `remora status`, and try again")
	case !c.UsesGTID:
		return model.RefuseServer(c.PrimaryAddr, "gtid", "the cluster does not use GTID positioning").
			Advising("enable GTID positioning, or reconfigure the replica manually")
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
		return model.RefuseServer(a, "target", "%s is the primary", a).Advising("to change the primary, run `remora switchover`")
	case s == c.RingPartner() || s.MultiSource():
		return model.RefuseServer(a, "channels", "%s either has several sources or is in a replication ring with the primary", a).
			Advising("reconfigure its replication manually")
	case s.IsWritableOrTop():
		return model.RefuseServer(a, "writable", "%s accepts writes", a).Advising("make it read-only first")
	case src == nil && !isDetached && (m.Action != model.MoveDetach || !c.IsMoving(a)):
		return model.RefuseServer(a, "no_replica", "%s has no replication source and was not detached with `remora replica detach`",
			a).Advising("run `remora server rejoin %s %s`", c.Snapshot.Cluster, a.ShellWord())
	case src == nil && (m.Action == model.MoveStop || m.Action == model.MoveStart):
		return model.RefuseServer(a, "no_replica", "%s is detached", a).Advising("run `remora replica attach %s`", a.ShellWord())
	case src != nil && !src.GTID:
		return model.RefuseServer(a, "gtid", "%s does not use GTID positioning", a).Advising("enable GTID positioning on it")
	}
	return nil
}

// refuseUnusable returns the reason why a server can be neither the replica nor the source of a
// move.
func refuseUnusable(c *assess.Cluster, a topology.Addr) *model.Refusal {
	switch s := c.Server(a); {
	case s == nil:
		return model.RefuseServer(a, "target", "%s is not a server of cluster %s", a, c.Snapshot.Cluster).
			Advising("see `remora topology %s`", c.Snapshot.Cluster)
	case !s.Fresh():
		return model.RefuseServer(a, "stale", "%s cannot be read (%s)", a, s.Reach.Describe()).
			Advising("check `remora status`, and try again")
	case s.IsGroupMember():
		return s.RefuseGroupMember()
	case c.ActiveRejoin(a) != nil || c.Record(a).Cloning != nil:
		return model.RefuseServer(a, "busy", "%s is being rejoined", a).Advising("complete the rejoin first")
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
		return model.RefuseServer(source, "cannot_follow", "%s would replicate from itself%s", s.Addr, phrase.When(to != s,
			" through %s", source)).Advising("choose a source that does not replicate from %s, directly or indirectly", s.Addr)
	}
	if t := c.LastTest(source); t != nil && t.GetsNoPassword && to != c.Primary && source != c.SourceOf(s.Addr) {
		return model.RefuseServer(source, "replication_account",
			"%s would send the replication password to %s, which the configuration file of the leader does not list", s.Addr, source).
			Advising("add the server to discovery.allow on each voter, and run `remora config reload`")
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
		return model.RefuseServer(s.Addr, "cannot_follow", "%s", why).
			Advising("choose a source whose version is not newer than the replica's, and do not mix MySQL and MariaDB. " +
				"Also check that the binlog_format settings are compatible")
	default:
		return model.RefuseServer(s.Addr, "cannot_follow", "%s", why).Advising("choose another source, or see `remora doctor`")
	}
}

// refuseIntermediate returns the reason why a replica would not pass on all transactions of the
// primary.
func refuseIntermediate(c *assess.Cluster, to *assess.Server) *model.Refusal {
	if to != c.Primary && !c.ReplicatesFrom(to.Addr, c.PrimaryAddr) {
		return model.RefuseServer(to.Addr, "no_replica", "%s does not replicate from primary %s", to.Addr, c.PrimaryAddr).
			Advising("choose another source")
	}
	for _, to := range append([]*assess.Server{to}, c.Between(to)...) {
		switch a := to.Addr; {
		case to == c.Primary:
			return nil
		case !to.Replicates():
			return model.RefuseServer(a, "stopped", "%s is not replicating", a).Advising("start its replication, or choose another source")
		case !to.LogsReplicated || to.LogClosed:
			return model.RefuseServer(a, "log_bin", "%s does not write the primary's transactions to its binary log", a).
				Advising("choose another source")
		case to.Channel().Filters != "" || to.BinlogFilters != "":
			return model.RefuseServer(a, "filters", "%s has replication or binary log filters, so its replicas would miss transactions",
				a).Advising("choose another source")
		case to.IsDelayed():
			return model.RefuseServer(a, "delayed", "%s is delayed by %s", a, to.Channel().Delay).Advising("choose another source")
		}
	}
	return nil
}

// refuseData describes which transactions or rows prevent that a server gets a new source.
func refuseData(c *assess.Cluster, s, to *assess.Server) *model.Refusal {
	rejoin := func(a topology.Addr) string {
		return fmt.Sprintf("run `remora server rejoin %s %s --dry-run` to see your options", c.Snapshot.Cluster, a.ShellWord())
	}
	for _, x := range []*assess.Server{s, to} {
		if errant := x.Errant; !errant.Empty() {
			return model.RefuseServer(x.Addr, "errant", "%s has errant transactions: %s", x.Addr, assess.ClipSet(errant)).
				Advising("%s", rejoin(x.Addr))
		}
	}
	if to.IsTainted() {
		return model.RefuseServer(to.Addr, "incomplete", "%s", to.Integrity.Message).Advising("choose another source")
	}
	if src := s.Channel(); src != nil && src.SQLErrno != 0 {
		return model.RefuseServer(s.Addr, "sql_error", "the SQL thread on %s stopped with error %d", s.Addr, src.SQLErrno).
			Advising("correct the error first")
	}
	if c.RowsMayDiffer(s.Addr, c.PrimaryAddr) != nil && !c.ReplicatesFrom(s.Addr, c.PrimaryAddr) {
		return model.RefuseServer(s.Addr, "incomplete", "the rows on %s may differ from those on the primary", s.Addr).
			Advising("%s", rejoin(s.Addr))
	}
	return nil
}

// refuseLastAcknowledger refuses to take a replica from the primary if commits would then wait.
func refuseLastAcknowledger(c *assess.Cluster, s *assess.Server) *model.Refusal {
	have, want := c.SpareAcknowledgers(s), c.IndispensableAcknowledgers()
	isReceiving := s.Receives(c.PrimaryAddr) && s.IsSemiSyncReplica()
	if have >= want || (!acknowledges(c, s) && (!isReceiving || !c.Primary.Commits.IsEnabled)) {
		return nil
	}
	left := "no replica"
	if have > 0 {
		left = "only " + phrase.Count(have, "replica")
	}
	return model.RefuseServer(s.Addr, "acknowledgements",
		"each commit on %s waits for %s. Without %s, %s would be left to acknowledge commits", c.PrimaryAddr, phrase.Count(want,
			"acknowledgement"), s.Addr, left).
		Advising("first undrain another semi-sync replica, or connect one directly to the primary. %s",
			phrase.Capitalize(c.AdviseDegrade()))
}

// refuseDetach refuses a detach that attach cannot revert, or that prevents automatic failovers.
func refuseDetach(c *assess.Cluster, s *assess.Server) *model.Refusal {
	remedy := fmt.Sprintf("run `remora replica stop %s` instead", s.Addr.ShellWord())
	if s.IsDelayed() || s.Channel().Filters != "" {
		return model.RefuseServer(s.Addr, "channels", "detaching %s would remove its replication delay or replication filters",
			s.Addr).Advising("%s", remedy)
	}
	usable := xslices.Filter(c.Servers, func(o *assess.Server) bool {
		return o != c.Primary && o.Fresh() && o.IsReplica() && o.CanAcknowledge()
	})
	needsAll := c.Policy.Durability == policy.SemiSync && !c.MayRunAlone(c.Primary)
	if needsAll && slices.Contains(usable, s) && len(usable) == c.WaitCount(c.Primary)+1 {
		return model.RefuseServer(s.Addr, "acknowledgements",
			"detaching %s would block automatic failover, because a new primary would have too few semi-sync replicas", s.Addr).
			Advising("%s", remedy)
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
		return model.RefuseServer(s.Addr, "lag", "%s is lagging by %s, which exceeds lag.max", s.Addr, phrase.Duration(lag)).
			Advising("wait until the replica has caught up")
	}
	return nil
}

package moves

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

const (
	tryLater    = "check `remora status`, and try again"
	otherSource = "choose another source"
)

func refuse(rule string, subject topology.Addr, remedy, format string, args ...any) *model.Refusal {
	return &model.Refusal{Rule: rule, Subject: subject, Message: fmt.Sprintf(format, args...), Remedy: remedy}
}

// MayEnd reports whether a refusal may end by itself in a moment, for example after an election.
func MayEnd(r *model.Refusal) bool {
	return IsAboutReading(r) || r.Rule == model.RuleStopped || r.Rule == model.RuleAcknowledgements
}

// IsAboutReading reports whether the only cause of a refusal is a server without a current reading.
func IsAboutReading(r *model.Refusal) bool {
	return r.Rule == model.RuleStale || r.Rule == model.RuleUnread
}

// refuseCluster returns the reason why no replica of the cluster can be changed now.
func refuseCluster(c *assess.Cluster) *model.Refusal {
	switch {
	case c.Observed:
		return new(c.RefuseObserved())
	case c.Intent != nil:
		return refuse("open_intent", "", "wait for the running recovery to "+
			"finish", "%s %s is running", c.Intent.Kind, c.Intent.ID)
	case c.PrimaryAddr == "":
		return refuse("route", "", tryLater, "the primary is not known yet")
	case !c.Primary.Fresh():
		return refuse("stale", c.PrimaryAddr, tryLater, "primary %s cannot be read", c.PrimaryAddr)
	case !c.UsesGTID:
		return refuse("gtid", c.PrimaryAddr, "enable GTID positioning, or reconfigure the replica manually",
			"the cluster does not use GTID positioning")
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
		return refuse("target", a, "to change the primary, run `remora switchover`", "%s is the primary", a)
	case s == c.RingPartner() || s.MultiSource():
		return refuse("channels", a, "reconfigure its replication manually", "%s either has several sources or is in a "+
			"replication ring with the primary", a)
	case s.IsWritableOrTop():
		return refuse("writable", a, "make it read-only first", "%s accepts writes", a)
	case src == nil && !isDetached && (m.Action != model.MoveDetach || !c.IsMoving(a)):
		return refuse("no_replica", a, fmt.Sprintf("run `remora server rejoin %s %s`", c.Snapshot.Cluster, a.ShellWord()),
			"%s has no replication source and was not detached with `remora replica detach`", a)
	case src == nil && (m.Action == model.MoveStop || m.Action == model.MoveStart):
		return refuse("no_replica", a, fmt.Sprintf("run `remora replica attach %s`", a.ShellWord()), "%s is detached", a)
	case src != nil && !src.GTID:
		return refuse("gtid", a, "enable GTID positioning on it", "%s does not use GTID positioning", a)
	}
	return nil
}

// refuseUnusable returns the reason why a server can be neither the replica nor the source of a
// move.
func refuseUnusable(c *assess.Cluster, a topology.Addr) *model.Refusal {
	switch s := c.Server(a); {
	case s == nil:
		return refuse("target", a, fmt.Sprintf("see `remora topology %s`", c.Snapshot.Cluster),
			"%s is not a server of cluster %s", a, c.Snapshot.Cluster)
	case !s.Fresh():
		return refuse("stale", a, tryLater, "%s cannot be read (%s)", a, s.Reach.Describe())
	case s.IsGroupMember():
		return s.RefuseGroupMember()
	case c.ActiveRejoin(a) != nil || c.Record(a).Cloning != nil:
		return refuse("busy", a, "complete the rejoin first", "%s is being rejoined", a)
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
		return refuse("cycle", source, fmt.Sprintf("choose a source that does not replicate from %s, directly or "+
			"indirectly", s.Addr),
			"%s would replicate from itself%s", s.Addr, phrase.When(to != s, " through %s", source))
	}
	if t := c.LastTest(source); t != nil && t.GetsNoPassword && to != c.Primary && source != c.SourceOf(s.Addr) {
		return refuse("replication_account", source, "add the server to discovery.allow on each voter, and run `remora "+
			"config reload`", "%s would send the replication password to %s, which the configuration file of the leader "+
			"does not list", s.Addr, source)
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
		return refuse("cannot_follow", s.Addr, "choose a source whose version is not newer than the replica's, and do "+
			"not mix MySQL and MariaDB. Also check that the binlog_format settings are compatible", "%s", why)
	default:
		return refuse("cannot_follow", s.Addr, otherSource+", or see `remora doctor`", "%s", why)
	}
}

// refuseIntermediate returns the reason why a replica would not pass on all transactions of the
// primary.
func refuseIntermediate(c *assess.Cluster, to *assess.Server) *model.Refusal {
	if to != c.Primary && !c.ReplicatesFrom(to.Addr, c.PrimaryAddr) {
		return refuse("no_replica", to.Addr, otherSource, "%s does not replicate from primary %s", to.Addr, c.PrimaryAddr)
	}
	for _, to := range append([]*assess.Server{to}, c.Between(to)...) {
		switch a := to.Addr; {
		case to == c.Primary:
			return nil
		case !to.Replicates():
			return refuse("stopped", a, "start its replication, or "+otherSource, "%s is not replicating", a)
		case !to.LogsReplicated || to.LogClosed:
			return refuse("log_bin", a, otherSource, "%s does not write the primary's transactions to its binary log", a)
		case to.Channel().Filters != "" || to.BinlogFilters != "":
			return refuse("filters", a, otherSource, "%s has replication or binary log filters, so its replicas would "+
				"miss transactions", a)
		case to.IsDelayed():
			return refuse("delayed", a, otherSource, "%s is delayed by %s", a, to.Channel().Delay)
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
			return refuse("errant", x.Addr, rejoin(x.Addr), "%s has errant transactions: %s", x.Addr,
				assess.ClipSet(errant))
		}
	}
	if to.IsTainted() {
		return refuse("incomplete", to.Addr, otherSource, "%s", to.Integrity.Message)
	}
	if src := s.Channel(); src != nil && src.SQLErrno != 0 {
		return refuse("sql_error", s.Addr, "correct the error first", "the SQL thread on %s stopped with error %d", s.Addr,
			src.SQLErrno)
	}
	if c.RowsMayDiffer(s.Addr, c.PrimaryAddr) != nil && !c.ReplicatesFrom(s.Addr, c.PrimaryAddr) {
		return refuse("incomplete", s.Addr, rejoin(s.Addr), "the rows on %s may differ from those on the primary", s.Addr)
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
	return refuse("acknowledgements", s.Addr, "first connect another semi-sync replica directly to the primary",
		"each commit on %s waits for %s. Without %s, %s would be left to acknowledge commits", c.PrimaryAddr,
		phrase.Count(want, "acknowledgement"), s.Addr, left)
}

// refuseDetach refuses a detach that attach cannot revert, or that prevents automatic failovers.
func refuseDetach(c *assess.Cluster, s *assess.Server) *model.Refusal {
	remedy := fmt.Sprintf("run `remora replica stop %s` instead", s.Addr.ShellWord())
	if s.IsDelayed() || s.Channel().Filters != "" {
		return refuse("channels", s.Addr, remedy, "detaching %s would remove its replication delay or replication "+
			"filters", s.Addr)
	}
	usable := xslices.Filter(c.Servers, func(o *assess.Server) bool {
		return o != c.Primary && o.Fresh() && o.IsReplica() && o.CanAcknowledge()
	})
	if c.Policy.Durability == policy.SemiSync && slices.Contains(usable, s) && len(usable) == c.WaitCount(c.Primary)+1 {
		return refuse("acknowledgements", s.Addr, remedy, "detaching %s would block automatic failover, "+
			"because a new primary would have too few semi-sync replicas", s.Addr)
	}
	return nil
}

// refuseLag refuses a move that would have to wait too long for a server.
func refuseLag(c *assess.Cluster, s *assess.Server, mustWait bool) *model.Refusal {
	if lag, known := s.Lag(); mustWait && known && lag > c.Policy.Lag.Max.D() {
		return refuse("lag", s.Addr, "wait until the replica has caught up",
			"%s is lagging by %s, which exceeds lag.max", s.Addr,
			phrase.Duration(lag))
	}
	return nil
}

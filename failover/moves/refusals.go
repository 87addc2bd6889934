package moves

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

const (
	tryLater    = "check `remora status`, and try again"
	otherSource = "choose another source"
)

func refuse(rule string, subject topology.Addr, remedy, format string, args ...any) *failover.Refusal {
	return &failover.Refusal{Rule: rule, Subject: subject, Message: fmt.Sprintf(format, args...), Remedy: remedy}
}

// MayEnd says that a refusal may end by itself in a moment, for example after an election.
func MayEnd(r *failover.Refusal) bool {
	return IsAboutReading(r) || r.Rule == "stopped" || r.Rule == "acknowledgements"
}

// IsAboutReading says that the only cause of a refusal is a server without a current reading.
func IsAboutReading(r *failover.Refusal) bool { return r.Rule == "stale" || r.Rule == "unread" }

// refuseCluster says why no replica of the cluster can be changed now.
func refuseCluster(f *facts.Facts) *failover.Refusal {
	switch {
	case f.Case.Observed:
		return new(facts.RefuseObserved(f))
	case f.Case.Intent != nil:
		return refuse("open_intent", "", "wait for the running recovery to "+
			"finish", "%s %s is running", f.Case.Intent.Kind, f.Case.Intent.ID)
	case f.PrimaryAddr == "":
		return refuse("route", "", tryLater, "the primary is not known yet")
	case !f.Primary.Fresh():
		return refuse("stale", f.PrimaryAddr, tryLater, "primary %s cannot be read", f.PrimaryAddr)
	case !f.UsesGTID:
		return refuse("gtid", f.PrimaryAddr, "enable GTID positioning, or reconfigure the replica manually",
			"the cluster does not use GTID positioning")
	}
	return nil
}

// refuseReplica says why the instance of a move cannot be changed.
func refuseReplica(f *facts.Facts, m failover.Move) *failover.Refusal {
	a, i := m.Instance, f.Snapshot.Instance(m.Instance)
	if r := cmp.Or(refuseCluster(f), refuseUnusable(f, a)); r != nil {
		return r
	}
	src, isDetached := i.State.Source(), f.Manual(a).Action == failover.MoveDetach
	switch {
	case i == f.Primary:
		return refuse("target", a, "to change the primary, run `remora switchover`", "%s is the primary", a)
	case i == f.CoPrimary || i.State.MultiSource():
		return refuse("channels", a, "reconfigure its replication manually", "%s either has several sources or is in a "+
			"replication ring with the primary", a)
	case i.State.Writable():
		return refuse("writable", a, "make it read-only first", "%s accepts writes", a)
	case src == nil && !isDetached && (m.Action != failover.MoveDetach || !f.IsMoving(a)):
		return refuse("no_replica", a, fmt.Sprintf("run `remora rejoin %s %s`", f.Snapshot.Cluster, a.ShellWord()),
			"%s has no replication source and was not detached with `remora replica detach`", a)
	case src == nil && (m.Action == failover.MoveStop || m.Action == failover.MoveStart):
		return refuse("no_replica", a, fmt.Sprintf("run `remora replica attach %s`", a.ShellWord()), "%s is detached", a)
	case src != nil && !src.GTID:
		return refuse("gtid", a, "enable GTID positioning on it", "%s does not use GTID positioning", a)
	}
	return nil
}

// refuseUnusable says why an instance can be neither the replica nor the source of a move.
func refuseUnusable(f *facts.Facts, a topology.Addr) *failover.Refusal {
	switch i := f.Snapshot.Instance(a); {
	case i == nil:
		return refuse("target", a, fmt.Sprintf("see `remora topology %s`", f.Snapshot.Cluster),
			"%s is not an instance of cluster %s", a, f.Snapshot.Cluster)
	case !i.Fresh():
		return refuse("stale", a, tryLater, "%s cannot be read (%s)", a, i.Reach.Describe())
	case i.State.ManagedBy != "":
		return refuse("member", a, "use the Group Replication or Galera tools "+
			"instead", "%s is managed by %s", a, facts.ManagedBy(i))
	case facts.ActiveRejoin(f, a) != nil || f.UnfinishedClone(a) != nil:
		return refuse("busy", a, "complete the rejoin first", "%s is being rejoined", a)
	}
	return nil
}

// refuseSource says why an instance cannot replicate from a source.
func refuseSource(f *facts.Facts, i *topology.Instance, source topology.Addr) *failover.Refusal {
	if r := refuseUnusable(f, source); r != nil {
		return r
	}
	to := f.Snapshot.Instance(source)
	if to == i || to != f.Primary && f.Snapshot.ReplicatesFrom(source, i.Addr) {
		return refuse("cycle", source, fmt.Sprintf("choose a source that does not replicate from %s, directly or "+
			"indirectly", i.Addr),
			"%s would replicate from itself%s", i.Addr, phrase.When(to != i, " through %s", source))
	}
	if source != f.Snapshot.SourceOf(i.Addr) {
		if r := cmp.Or(refuseIntermediate(f, to), refuseData(f, i, to)); r != nil {
			return r
		}
	}
	switch why := cmp.Or(facts.WhyCannotFollow(f, to, i), facts.WouldDisconnect(f, i, source)); {
	case why == "":
		return nil
	case !f.Compatible(to.State, i.State):
		return refuse("cannot_follow", i.Addr, "choose a source whose version is not newer than the replica's, and do "+
			"not mix MySQL and MariaDB. Also check that the binlog_format settings are compatible", "%s", why)
	default:
		return refuse("cannot_follow", i.Addr, otherSource+", or see `remora doctor`", "%s", why)
	}
}

// refuseIntermediate says why a replica would not pass on all transactions of the primary.
func refuseIntermediate(f *facts.Facts, to *topology.Instance) *failover.Refusal {
	if to != f.Primary && !f.Snapshot.ReplicatesFrom(to.Addr, f.PrimaryAddr) {
		return refuse("no_replica", to.Addr, otherSource, "%s does not replicate from primary %s", to.Addr, f.PrimaryAddr)
	}
	for range f.Snapshot.Instances { // a ring has no end
		if to == nil || to == f.Primary {
			break
		}
		switch a, st := to.Addr, to.State; {
		case !facts.Replicates(to):
			return refuse("stopped", a, "start its replication, or "+otherSource, "%s is not replicating", a)
		case !st.LogBin || !st.LogReplicaUpdates || st.LogClosed:
			return refuse("log_bin", a, otherSource, "%s does not write the primary's transactions to its binary log", a)
		case st.Source().Filters != "" || st.BinlogFilters != "":
			return refuse("filters", a, otherSource, "%s has replication or binary log filters, so its replicas would "+
				"miss transactions", a)
		case facts.Delayed(st):
			return refuse("delayed", a, otherSource, "%s is delayed by %s", a, st.Source().Delay)
		}
		to = f.Snapshot.Instance(f.Snapshot.SourceOf(to.Addr))
	}
	return nil
}

// refuseData says which transactions or rows prevent that an instance gets a new source.
func refuseData(f *facts.Facts, i, to *topology.Instance) *failover.Refusal {
	rejoin := func(a topology.Addr) string {
		return fmt.Sprintf("run `remora rejoin %s %s --dry-run` to see your options", f.Snapshot.Cluster, a.ShellWord())
	}
	for _, x := range []*topology.Instance{i, to} {
		if errant := f.Errant(x); !errant.Empty() {
			return refuse("errant", x.Addr, rejoin(x.Addr), "%s has errant transactions: %s", x.Addr,
				facts.ClipSet(errant))
		}
	}
	if why := facts.DescribeMissingData(f, to.Addr); why != "" && to != f.Primary {
		return refuse("incomplete", to.Addr, otherSource, "%s", why)
	}
	if src := i.State.Source(); src != nil && src.SQLErrno != 0 {
		return refuse("sql_error", i.Addr, "correct the error first", "the SQL thread on %s stopped with error %d", i.Addr,
			src.SQLErrno)
	}
	if facts.RowsMayDiffer(f, i.Addr, f.PrimaryAddr) != nil && !f.Snapshot.ReplicatesFrom(i.Addr, f.PrimaryAddr) {
		return refuse("incomplete", i.Addr, rejoin(i.Addr), "the rows on %s may differ from those on the primary", i.Addr)
	}
	return nil
}

// refuseLastAcknowledger refuses to take a replica from the primary if commits would then wait.
func refuseLastAcknowledger(f *facts.Facts, i *topology.Instance) *failover.Refusal {
	have, want := len(otherAcknowledgers(f, i)), max(f.WaitCount(f.Primary), f.Primary.State.SemiSync.WaitCount)
	isReceiving := f.Receives(i, f.PrimaryAddr) && i.State.SemiSync.ReplicaEnabled
	if have >= want || !acknowledges(f, i) && (!isReceiving || !f.Primary.State.SemiSync.SourceEnabled) {
		return nil
	}
	left := "no replica"
	if have > 0 {
		left = "only " + phrase.Count(have, "replica")
	}
	return refuse("acknowledgements", i.Addr, "first connect another semi-sync replica directly to the primary",
		"each commit on %s waits for %s. Without %s, %s would be left to acknowledge commits", f.PrimaryAddr,
		phrase.Count(want, "acknowledgement"), i.Addr, left)
}

// refuseDetach refuses a detach that attach cannot revert, or that prevents automatic failovers.
func refuseDetach(f *facts.Facts, i *topology.Instance) *failover.Refusal {
	remedy := fmt.Sprintf("run `remora replica stop %s` instead", i.Addr.ShellWord())
	if facts.Delayed(i.State) || i.State.Source().Filters != "" {
		return refuse("channels", i.Addr, remedy, "detaching %s would remove its replication delay or replication "+
			"filters", i.Addr)
	}
	usable := xslices.Filter(f.Members(), func(o *topology.Instance) bool {
		return o != f.Primary && o.Fresh() && o.State.IsReplica() && facts.CanAcknowledge(o.State) && !facts.Delayed(o.State)
	})
	if f.Policy.Durability == policy.SemiSync && slices.Contains(usable, i) && len(usable) == f.WaitCount(f.Primary)+1 {
		return refuse("acknowledgements", i.Addr, remedy, "detaching %s would block automatic failover, "+
			"because a new primary would have too few semi-sync replicas", i.Addr)
	}
	return nil
}

// refuseLag refuses a move that would have to wait too long for an instance.
func refuseLag(f *facts.Facts, i *topology.Instance, mustWait bool) *failover.Refusal {
	if lag, known := facts.ReplicaLag(f, i); mustWait && known && lag > f.Policy.Lag.Max.D() {
		return refuse("lag", i.Addr, "wait until the replica has caught up",
			"%s is lagging by %s, which exceeds lag.max", i.Addr,
			phrase.Duration(lag))
	}
	return nil
}

package facts

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/topology"
)

// FalseFirst compares two booleans so that false sorts before true.
func FalseFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	default:
		return 1
	}
}

// WhyCannotFollow says why a replica could never replicate from a source; empty if it could.
func WhyCannotFollow(f *Facts, source, replica *topology.Instance) string {
	from, st := source.State, replica.State
	switch {
	case !f.Compatible(from, st):
		return fmt.Sprintf("%s (%s, binlog_format %s) cannot replicate from %s (%s, binlog_format %s)", replica.Addr,
			st.Version, st.BinlogFormat, source.Addr, from.Version, from.BinlogFormat)
	case HasSameServerID(from, st):
		return fmt.Sprintf("%s has the same server_id as %s", replica.Addr, source.Addr)
	case HasIDOfPrimary(f, replica): // Remora does not change a server that may be the primary
		return fmt.Sprintf("%s has the same server_id as primary %s", replica.Addr, f.PrimaryAddr)
	case DescribeUnavailable(f, source, replica) != "":
		return DescribeUnavailable(f, source, replica)
	case SkipsOwnTransactions(from, st):
		return fmt.Sprintf("%s has lost transactions that it originally wrote. It cannot get them back through "+
			"replication, because a replica skips events that have its own server_id", replica.Addr)
	}
	return DescribeForgotten(replica)
}

// DescribeUnavailable says that a replica needs transactions that are not in the binary logs of a
// source; empty if it does not.
func DescribeUnavailable(f *Facts, source, replica *topology.Instance) string {
	switch {
	case LacksAfterMove(f, source.State, replica.State).Empty():
		return ""
	case MustApplyFirst(f, source, replica):
		return fmt.Sprintf("%s must first apply its relay log, because %s has some of these transactions only in its "+
			"tables, not in its binary logs", replica.Addr, source.Addr)
	}
	return fmt.Sprintf("%s is missing transactions that %s has purged from its binary logs, or never logged",
		replica.Addr, source.Addr)
}

// MustApplyFirst says that a replica can follow a source only after it has applied its relay log.
// It is false on MariaDB while both threads are stopped: starting one deletes the relay log.
func MustApplyFirst(f *Facts, source, replica *topology.Instance) bool {
	src := replica.State.Source()
	if src == nil || replica.State.Flavor == "mariadb" && src.IO == topology.ThreadNo && src.SQL != topology.ThreadYes {
		return false
	}
	return !LacksAfterMove(f, source.State, replica.State).Empty() && LacksForever(f, source.State, replica.State).Empty()
}

// AdviseApplying is the remedy for [MustApplyFirst].
func AdviseApplying(replica *topology.Instance) string {
	const page = "See docs/how-to/replication.md#a-replica-must-apply-its-relay-log-first"
	src := replica.State.Source()
	switch {
	case src.SQL == topology.ThreadYes:
		return fmt.Sprintf("wait until %s has applied its relay log. %s", replica.Addr, page)
	case Delayed(replica.State): // it may have been stopped to keep data that the others have deleted
		return fmt.Sprintf("find out why the delayed replica %s was stopped before you start it. %s", replica.Addr, page)
	}
	return fmt.Sprintf("start only the SQL thread on %s%s, and wait until it has applied its relay log. %s",
		replica.Addr, phrase.When(src.SQLErrno != 0, " after you have fixed error %d", src.SQLErrno), page)
}

// TooOld says that a replica runs an older release series than a source. A replica that follows the
// primary can follow every server that is not newer than the primary.
func TooOld(f *Facts, replica, source *topology.State) bool {
	if f.Primary != nil && f.Primary.State != nil && !older(f.Primary.State, source) {
		return false
	}
	return older(replica, source)
}

func older(a, b *topology.State) bool {
	aMajor, aMinor := a.MajorVersion()
	bMajor, bMinor := b.MajorVersion()
	return aMajor < bMajor || aMajor == bMajor && aMinor < bMinor
}

// RefusesRows says that a replica stops at the first row that its source logs. MySQL cannot write
// rows to its own binary log with binlog_format=STATEMENT (error 1666,
// ER_BINLOG_ROW_INJECTION_AND_STMT_MODE). MariaDB can.
func RefusesRows(source, replica *topology.State) bool {
	return replica.Flavor == "mysql" && source.BinlogFormat == "ROW" && replica.BinlogFormat == "STATEMENT" &&
		replica.LogBin && replica.LogReplicaUpdates
}

// ClusterFlavor is the flavor of the primary, or of most replicas if the primary was never read.
func ClusterFlavor(f *Facts) string {
	if f.Primary != nil && f.Primary.State != nil {
		return f.Primary.State.Flavor
	}
	return MostCommon(f, func(st *topology.State) string { return st.Flavor })
}

// MostCommon is the value that most readable replicas have. If several are equally common, that of
// the primary wins, then the first in order.
func MostCommon(f *Facts, value func(*topology.State) string) string {
	counts, primary := map[string]int{}, ""
	if f.Primary != nil && f.Primary.State != nil {
		primary = value(f.Primary.State)
	}
	for _, i := range f.Members() {
		if i.Addr != f.PrimaryAddr && i.Fresh() {
			counts[value(i.State)]++
		}
	}
	values := slices.SortedFunc(maps.Keys(counts), func(a, b string) int {
		return cmp.Or(-cmp.Compare(counts[a], counts[b]), FalseFirst(a != primary, b != primary), cmp.Compare(a, b))
	})
	if len(values) == 0 {
		return ""
	}
	return values[0]
}

// Compatible says that a replica can apply what a source would log.
func (f *Facts) Compatible(source, replica *topology.State) bool {
	return source.Flavor == replica.Flavor && !TooOld(f, replica, source) && !RefusesRows(source, replica)
}

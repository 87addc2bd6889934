package facts

import (
	"cmp"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Under semi-sync, each acknowledged commit is on wait_count of the servers whose records say that
// they may acknowledge. The functions in this file keep that true, and use it in a failover.
//
// A server can start and stop acknowledging between two readings without Remora's help. No record
// shows that.

// mayAcknowledgeNow says that, by its last reading, a server acknowledges commits of the primary or
// will do so as soon as it connects.
func (f *Facts) mayAcknowledgeNow(i *topology.Instance) bool {
	src := f.Snapshot.ChannelTo(i, f.PrimaryAddr)
	return src != nil && src.IO != topology.ThreadNo && i.State.UsesSemiSync()
}

// isListed says that the last reading of the primary names a server as a connected replica.
func (f *Facts) isListed(i *topology.Instance) bool {
	ref := f.Reference()
	return ref != nil && ref.SemiSync.Clients > 0 &&
		slices.ContainsFunc(ref.Replicas, func(a topology.Addr) bool { return f.Snapshot.Resolve(a) == i.Addr })
}

// isAbsent says that a server was no semi-sync client at the last reading of the primary. The list
// of replicas proves that if Remora knows all names in it. Otherwise every client must be another
// replica that says so itself.
func (f *Facts) isAbsent(i *topology.Instance) bool {
	ref := f.Reference()
	if ref == nil || f.isListed(i) {
		return false
	}
	isUnknown := func(a topology.Addr) bool { return f.Snapshot.Instance(f.Snapshot.Resolve(a)) == nil }
	if len(ref.Replicas) >= ref.SemiSync.Clients && !slices.ContainsFunc(ref.Replicas, isUnknown) {
		return true
	}
	return ref.SemiSync.Clients <= len(xslices.Filter(f.DirectReplicas, func(o *topology.Instance) bool {
		return o != i && f.Receives(o, f.PrimaryAddr) && o.State.SemiSync.ReplicaActive
	}))
}

// primaryBound returns what replicas can have acknowledged until the last reading of the primary.
// MySQL does not count a commit as executed while it still waits for a second acknowledgement.
func (f *Facts) primaryBound() *failover.Bound {
	ref := f.Reference()
	b := &failover.Bound{Set: decidingPart(f, ref, ref.Received())}
	if s := ref.SemiSync; s.WaitCount > 1 && s.Waiting > 0 {
		b.InFlight = max(ref.Connections, s.Waiting)
	}
	return b
}

// updateAcks applies the readings of a server and of the primary to the record of the server.
func (f *Facts) updateAcks(i *topology.Instance, r *failover.Record) {
	isNew, a := r.Run == "", &r.Acks
	if i.State != nil && i.State.Run() != r.Run && !f.acceptRun(i, r) {
		a.May, a.Until = true, nil
		return
	}
	ref := f.Reference()
	isPrimaryLater := ref != nil &&
		(f.Primary.ReadAt.After(i.ReadAt) || r.Cloning != nil && f.Primary.ReadAt.After(r.Cloning.Since))
	isCurrent := f.hasLastWord(i) && r.Cloning == nil && !IsUnsettled(f, i) && !f.hasUnnamedRelayLog(i)
	var until *failover.Bound
	switch {
	case i.Fresh() && r.Cloning == nil && f.mayAcknowledgeNow(i):
		a.May, a.Until = true, nil
	case isCurrent:
		until = &failover.Bound{Set: decidingPart(f, i.State, i.State.Received().Union(i.State.Lost))}
	case isPrimaryLater && f.isAbsent(i) && f.canBound(i):
		until = f.primaryBound()
	case isPrimaryLater && f.isListed(i) && (i.State == nil || i.State.UsesSemiSync()),
		i.State == nil && (ref == nil || isNew),
		f.mayAcknowledgeNow(i) && (!isPrimaryLater || isNew):
		a.May, a.Until = true, nil
	}
	if a.May && a.Until == nil {
		a.Until = until
	}
	if a.Discarded = f.updatedBound(a.Discarded); isPrimaryLater {
		a.Until = f.updatedBound(a.Until)
	}
}

// acceptRun records a new run of a server, together with what its restart may have discarded. It is
// false while nothing limits that: the primary has not been read since the restart.
func (f *Facts) acceptRun(i *topology.Instance, r *failover.Record) bool {
	st, a, ref := i.State, &r.Acks, f.Reference()
	switch {
	case f.Policy.Server(f.PrimaryAddr).Ignore, !a.May && (f.isAbsent(i) || f.Policy.Durability != policy.SemiSync):
	case ref != nil && st.RestartGap > 0 && st.FormerRun == r.Run &&
		i.ReadAt.Add(-st.RestartGap.D()).After(f.Primary.ReadAt): // it was read while idle, so Lost is complete
	case ref != nil && f.Primary.ReadAt.After(i.ReadAt.Add(-st.ObservedUptime.D())):
		a.May, a.Discarded = true, f.primaryBound()
	case f.isAbsent(i) && f.canBound(i):
		a.Discarded = f.primaryBound()
	default:
		return false
	}
	r.Run = st.Run()
	return true
}

// updatedBound replaces a bound that could never be reached: the commits in flight have ended, or
// the primary accepts writes without a part of it.
func (f *Facts) updatedBound(b *failover.Bound) *failover.Bound {
	switch ref := f.Reference(); {
	case b == nil || !ref.Writable():
		return b
	case !ref.Received().Contains(b.Set):
		return f.primaryBound()
	case b.InFlight > 0 && (ref.SemiSync.Waiting == 0 || ref.Executed.Subtract(b.Set).Count() >= uint64(b.InFlight)):
		return &failover.Bound{Set: f.primaryBound().Set}
	}
	return b
}

// clearAcks removes the bounds that enough servers hold which still acknowledge.
func (f *Facts) clearAcks() {
	isHeld := func(b *failover.Bound) bool {
		return b != nil && requiredAcknowledgements(f) <= len(xslices.Filter(f.Members(), func(o *topology.Instance) bool {
			r := f.Record(o.Addr)
			return o.Fresh() && r.Acks.May && r.Acks.Until == nil && r.Run == o.State.Run() && r.Cloning == nil &&
				b.IsIn(o.State.Received())
		}))
	}
	for _, i := range f.Members() {
		a := &f.Record(i.Addr).Acks
		if isHeld(a.Discarded) {
			a.Discarded = nil
		}
		if a.Discarded == nil && isHeld(a.Until) {
			*a = failover.Acks{}
		}
	}
}

// hasUnnamedRelayLog says that a replica has received transactions that no GTID set names. MariaDB
// reports the content of a relay log only with GTID positioning.
func (f *Facts) hasUnnamedRelayLog(i *topology.Instance) bool {
	return i.State != nil && i.State.Flavor == "mariadb" && slices.ContainsFunc(i.State.Sources,
		func(src topology.Source) bool { return f.LacksGTID(&src) && src.ReadTo != src.AppliedTo })
}

// requiredAcknowledgements is how many replicas have acknowledged each commit.
func requiredAcknowledgements(f *Facts) int {
	k := f.WaitCount(f.Primary)
	if ref := f.Reference(); ref != nil && ref.SemiSync.SourceEnabled && ref.SemiSync.WaitCount > 0 {
		k = min(k, ref.SemiSync.WaitCount) // it may have been degraded
	}
	return k
}

// AckQuorum sorts the servers that may have acknowledged commits of the primary.
type AckQuorum struct {
	Known     []topology.Addr // Remora knows all that they have acknowledged
	Unread    []topology.Addr // cannot be read
	Restarted []topology.Addr // may have lost what they had acknowledged
	Unapplied []topology.Addr // can be read, and do not say what is in their relay log
	// Strangers describes semi-sync clients of the primary that are no known instance, if they can
	// change the result.
	Strangers string
	// All is the number of the servers. Needed of them must be known: all but wait_count - 1.
	All, Needed int
}

// QuorumFor says whether the servers with a promoted instance and its donor, which may be nil, have
// every acknowledged commit. It is the only answer to "who may have acknowledged?".
func (f *Facts) QuorumFor(promoted, donor *topology.Instance) (q AckQuorum) {
	var has gtid.Set
	for _, i := range []*topology.Instance{promoted, donor} {
		if i != nil {
			has = has.Union(i.State.Received())
		}
	}
	for _, i := range f.Members() {
		r, list := f.Record(i.Addr), &q.Unread
		switch {
		case !r.Acks.May:
			continue
		case i.State != nil && i.State.Run() != r.Run, r.Acks.Discarded != nil && !r.Acks.Discarded.IsIn(has):
			list = &q.Restarted
		case r.Acks.Until.IsIn(has):
			list = &q.Known
		case r.Cloning != nil: // what it acknowledged is gone with its data
		case i != promoted && f.hasUnnamedRelayLog(i):
			list = &q.Unapplied
		case f.hasLastWord(i):
			list = &q.Known
		}
		*list = append(*list, i.Addr)
		q.All++
	}
	q.Needed = q.All - requiredAcknowledgements(f) + 1
	q.Strangers = f.describeStrangers(len(q.Known) - q.Needed)
	return q
}

// describeStrangers names semi-sync clients that belong to another cluster or cannot be discovered,
// if there are more than `spare`; otherwise it is empty.
func (f *Facts) describeStrangers(spare int) string {
	ref := f.Reference()
	if ref == nil {
		return ""
	}
	var list []string
	for _, a := range ref.Replicas {
		if f.Snapshot.Instance(f.Snapshot.Resolve(a)) == nil && !f.Policy.Server(a).Ignore {
			list = append(list, cmp.Or(string(a), "a replica without report_host"))
		}
	}
	known := xslices.Filter(f.Members(), func(i *topology.Instance) bool {
		a := f.Record(i.Addr).Acks
		return a.May && (a.Until == nil || f.isListed(i))
	})
	n := min(len(list), max(0, ref.SemiSync.Clients-len(known)))
	if ref.SemiSync.Unlisted > 0 {
		n, list = n+ref.SemiSync.Unlisted, append(list, "a semi-sync client")
	}
	return phrase.When(n > max(0, spare), "at least one replica is unknown to Remora: %s. An unknown replica may have "+
		"the only copy of some acknowledged transactions from primary %s", strings.Join(list, ", "), f.PrimaryAddr)
}

// MayHaveDiscarded says that a replica may have lost acknowledged commits that no other one has.
func (f *Facts) MayHaveDiscarded(i *topology.Instance) bool {
	r := f.Record(i.Addr)
	return !i.State.Lost.Empty() || i.State.Run() != r.Run || r.Acks.Discarded != nil
}

// canBound says that the last reading of the primary contains all that a server has acknowledged,
// if it was absent then: Remora has not started it since, and the primary has lost nothing.
func (f *Facts) canBound(i *topology.Instance) bool {
	ref := f.Reference()
	return isSettledAt(f, i.Addr, f.Primary.ReadAt) && (ref.Writable() || !ref.MayLoseCommits && ref.Lost.Empty())
}

// hasLastWord says that a server has acknowledged nothing since its last reading: that is current,
// or the open recovery had taken the server from the old primary.
func (f *Facts) hasLastWord(i *topology.Instance) bool {
	in := f.Case.Intent
	return i.Fresh() || HasLeft(f, i) || in != nil && i.State != nil && i.ReadAt.After(in.At) && !IsUnsettled(f, i) &&
		f.Snapshot.ChannelTo(i, f.PrimaryAddr) == nil && slices.Contains(in.Replicas, i.Addr)
}

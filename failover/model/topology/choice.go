package topology

import (
	"cmp"
	"slices"

	"github.com/remora-ha/remora/failover/model/reason"
)

// A group has its own consensus. So a proxy without a leader does not only confirm the route of a
// group: it chooses the writer, by the same rules and in the same order as the leader.
// test/model/groups.pml checks this.

// toleratedTimeouts is the number of timeouts in a row after which a proxy leaves a member.
// ProxySQL's monitor has the same default (mysql-monitor_galera_healthcheck_max_timeout_count).
const toleratedTimeouts = 3

// Assignment is the part of a route that a proxy without a leader can change.
type Assignment struct {
	// Writer is the server that gets writes.
	Writer Addr `json:"writer"`
	// Readers are sorted by address.
	Readers []Reader `json:"readers,omitempty"`
}

// AllowsChoice says that the route lists the members of a group.
func (r Route) AllowsChoice() bool { return len(r.Replication) > 0 && r.Replication[0].GroupKind != "" }

// CommitsAlone says that the writer accepts writes outside of its group.
func (r Route) CommitsAlone() bool {
	return slices.ContainsFunc(r.Replication, func(l ListedServer) bool { return l.CommitsAlone })
}

// HasOwnWriter says that a proxy has chosen another writer than the ledger has at this epoch.
func (r Route) HasOwnWriter() bool { return r.Agreed != nil && r.Agreed.Writer != r.Writer }

// WithWriter returns the open route with a proxy's choice, at the same epoch. It returns r if that
// allows no such choice.
func (r Route) WithWriter(a Addr) Route {
	if !r.AllowsChoice() || !r.IsConfirmable() || !r.Lists(a) {
		return r
	}
	r.Agreed = cmp.Or(r.Agreed, &Assignment{r.Writer, r.Readers})
	r.Writer, r.Mode, r.Successor = a, Open, ""
	return r
}

// Keeping returns what a proxy applies that has the route `own`, and gets this one from the leader.
// It keeps its own writer until the leader has decided about that, and during a change to it.
func (r Route) Keeping(own Route) Route {
	isUndecided := r.Epoch == own.Epoch && r.Mode == Open
	if own.HasOwnWriter() && (isUndecided || r.Successor == own.Writer) {
		return r.WithWriter(own.Writer)
	}
	return r
}

func (r Route) voteOfMember(l ListedServer, s *State) (vote Vote) {
	why, m := s.WhyNoWriter(l.Group), s.Member
	switch {
	case m == nil || m.State == Outside || m.Group != l.Group:
	case !m.HasMostOf(len(r.Replication)): // somebody may have bootstrapped it
		why = reason.Newf("is in a group of %d of the %d members", m.Servers(), len(r.Replication))
	default:
		vote.Member = m
	}
	vote.Against = reason.If(why != nil, "%s %s", l.Addr, why)
	return vote
}

// Outdated returns what counts for a member until it answers, after this earlier vote or the zero
// value. It permits no write, and a member that was unfit for reads stays so.
func (v Vote) Outdated(a Addr) Vote {
	isFirst := v == Vote{}
	return Vote{Against: reason.Newf("%s has not responded", a), MayRun: isFirst || v.MayRun || v.isSynced()}
}

func (v Vote) canWrite() bool { return v.Member != nil && v.Against == nil }

func (v Vote) isSynced() bool { return v.Member != nil && v.Member.State == Synced }

// presentWriter is the member that a proxy keeps if it can. A change continues without the leader.
func (r Route) presentWriter() Addr { return cmp.Or(r.Successor, r.Writer) }

// KeepsWriter says that the vote of the present writer makes those of the others irrelevant.
func (r Route) KeepsWriter(votes map[Addr]Vote) bool {
	present := r.presentWriter()
	return r.mayOpen(present, votes[present]) && votes[present].Member.WhyLeave() == nil
}

// mayOpen says that a member can write. A new primary of Group Replication would read old rows
// until it has applied its queue.
func (r Route) mayOpen(a Addr, v Vote) bool {
	isNewPrimary := a != r.Writer && r.Replication[0].GroupKind == GroupReplication
	return v.canWrite() && (!isNewPrimary || v.Member.Queue == 0)
}

// Choose returns the route that a proxy without a leader applies, or why no member can take its
// writes. The route must allow a choice.
func (r Route) Choose(votes map[Addr]Vote) (Route, *reason.Reason) {
	writer := r.chooseWriter(votes)
	if writer == "" {
		return r, reason.Newf("no member can take the writes (%s)", r.dissent(r.Writer, votes))
	}
	r = r.WithWriter(writer)
	r.Readers = r.chooseReaders(votes)
	return r, nil
}

func (r Route) chooseWriter(votes map[Addr]Vote) Addr {
	present := r.presentWriter()
	if r.KeepsWriter(votes) || (votes[present].MayRun && r.isInView(present, votes)) {
		return present
	}
	var fallback Addr
	if r.mayOpen(present, votes[present]) {
		fallback = present
	}
	for _, l := range r.Replication {
		v := votes[l.Addr]
		switch {
		case l.IsExcluded || !r.mayOpen(l.Addr, v):
		case v.isSynced():
			return l.Addr
		default:
			fallback = cmp.Or(fallback, l.Addr)
		}
	}
	return fallback
}

// isInView says that the majority still has a member, and has elected no other one.
func (r Route) isInView(a Addr, votes map[Addr]Vote) (isSeen bool) {
	for _, l := range r.Replication {
		v := votes[l.Addr]
		if l.GroupKind == GroupReplication && v.canWrite() {
			return false
		}
		if m := v.Member; m != nil && (m.Servers() >= len(r.Replication) || slices.Contains(m.Peers, a)) {
			isSeen = true
		}
	}
	return isSeen
}

// chooseReaders withdraws the members that are not synced. Without any reader, the writer reads.
func (r Route) chooseReaders(votes map[Addr]Vote) []Reader {
	readers := slices.Clone(cmp.Or(r.Agreed, &Assignment{Readers: r.Readers}).Readers)
	serves := func(x Reader) bool { return !x.Leaving }
	hadReader := slices.ContainsFunc(readers, serves)
	for n, x := range readers {
		if v, isMember := votes[x.Addr]; isMember && !v.isSynced() && !v.MayRun {
			readers[n].Leaving = true
		}
	}
	if !hadReader || slices.ContainsFunc(readers, serves) {
		return readers
	}
	readers = slices.DeleteFunc(readers, func(x Reader) bool { return x.Addr == r.Writer })
	readers = append(readers, Reader{Addr: r.Writer})
	slices.SortFunc(readers, func(a, b Reader) int { return cmp.Compare(a.Addr, b.Addr) })
	return readers
}

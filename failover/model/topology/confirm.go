package topology

import (
	"cmp"
	"slices"

	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/internal/xslices"
)

// ListedServer is the place of one server in the replication topology of a route.
type ListedServer struct {
	Addr Addr `json:"addr"`
	// ID is the identity of the server. It is empty if that is unknown.
	ID string `json:"id,omitempty"`
	// Source is the source of its default channel, spelled as the server reports it; empty: none.
	Source Addr `json:"source,omitempty"`
	// Parent is the address under which the route lists that source, if it is spelled differently.
	Parent Addr `json:"parent,omitempty"`
}

// Listed returns the addresses in r.Replication, sorted.
func (r Route) Listed() []Addr {
	return SortAddrs(xslices.Map(r.Replication, func(l ListedServer) Addr { return l.Addr }))
}

// IsConfirmable reports whether the servers can confirm the route: it is open, and lists its
// writer.
func (r Route) IsConfirmable() bool { return r.Mode == Open && !r.NeedsLeader && r.Lists(r.Writer) }

// Lists reports whether r.Replication contains a server.
func (r Route) Lists(a Addr) bool {
	return slices.ContainsFunc(r.Replication, func(l ListedServer) bool { return l.Addr == a })
}

// Vote is what one listed server contributes to the confirmation of a route.
type Vote struct {
	// Source is the source of a replica, as the route lists it.
	Source Addr
	// Against is the reason why the server does not confirm the route, whatever the others say.
	Against *reason.Reason
	// IsDemoted is true if the writer has become a replica, so the route has been replaced.
	IsDemoted bool
}

// VoteOf returns the vote of a listed server from a probe.
func (r Route) VoteOf(l ListedServer, v View) Vote {
	against := func(format string, args ...any) Vote { return Vote{Against: reason.Newf(format, args...)} }
	if v.Reach != Answered || v.State == nil {
		return against("%s cannot be read: %s", l.Addr, cmp.Or(v.Error, "no response"))
	}
	source := cmp.Or(v.State.Source(), &Source{}).Addr
	switch isWriter := l.Addr == r.Writer; {
	case l.ID != "" && v.State.ID() != l.ID:
		return against("the server_uuid or server_id of %s has changed", l.Addr)
	case isWriter && source != "" && source != l.Source:
		return Vote{Against: reason.Newf("primary %s replicates from %s", l.Addr, source), IsDemoted: !v.State.Writable()}
	case isWriter && r.IsStandby:
		if !v.State.isTopServer() {
			return against("%s is not the top server of a standby", l.Addr)
		}
	case isWriter && !v.State.Writable():
		return against("primary %s is read-only", l.Addr)
	case !isWriter && v.State.Writable():
		return against("replica %s is writable", l.Addr)
	}
	return Vote{Source: r.listedAs(source)}
}

// listedAs returns the address under which the route lists the source of a replica.
func (r Route) listedAs(source Addr) Addr {
	for _, l := range r.Replication {
		if l.Source == source && l.Parent != "" {
			return l.Parent
		}
	}
	return source
}

func (s *State) isTopServer() bool { return s.Upstream != nil && !s.Writable() }

// Contradiction returns the reason why the votes of the listed servers do not confirm the route;
// nil if they do. A server without a vote counts as unreadable.
//
// A route is confirmed by its writer, together with enough replicas for a majority of the list. A
// replica counts if it replicates from the writer, directly or through others that count. A
// failover beside a silent proxy first takes so many replicas from the old primary that no majority
// is left, and then waits until earlier confirmations have expired. So a sidecar without a leader
// may keep a confirmed route for one lease. test/model checks this rule.
func (r Route) Contradiction(votes map[Addr]Vote) *reason.Reason {
	if why := r.dissent(r.Writer, votes); why != nil {
		return why
	}
	confirming := 0
	var first *reason.Reason
	for _, l := range r.Replication {
		why := r.dissent(l.Addr, votes)
		first = cmp.Or(first, why)
		if why == nil {
			confirming++
		}
	}
	if 2*confirming > len(r.Replication) {
		return nil
	}
	return reason.Newf("only %d of the %d servers confirm the route (%s)", confirming, len(r.Replication), first)
}

// dissent returns the reason why a server does not count for the route; nil if it does.
func (r Route) dissent(a Addr, votes map[Addr]Vote) *reason.Reason {
	for range r.Replication { // a ring has no end
		vote, hasVoted := votes[a]
		switch {
		case !hasVoted:
			return reason.Newf("%s has not responded", a)
		case vote.Against != nil || a == r.Writer:
			return vote.Against
		case !r.Lists(vote.Source):
			return reason.Newf("the source of %s is now %s", a, cmp.Or(vote.Source, "none"))
		}
		a = vote.Source
	}
	return reason.Newf("%s does not replicate from %s", a, r.Writer)
}

package assess

import (
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/model/gtid"
)

// A server must not give the GTIDs of removed transactions to other data, so empty transactions
// take them. From then on, only [model.ExtraGTIDs] shows which servers have the originals.

// largestExtra limits the text of a GTID set that is added to a record, in bytes.
const largestExtra = 8 << 10

// updateExtras follows the extra transactions of all servers.
func (c *Cluster) updateExtras() {
	if c.Primary == nil || !c.UsesGTID {
		return
	}
	var seen, adopted gtid.Set
	if c.Primary.Fresh() && c.Intent == nil { // it has these with their data, or by the policy
		has := c.Primary.state.Executed
		adopted = has.Subtract(c.Records.RemovedGTIDs()).Union(heldBy(c.Primary, c.Primary.Record.Extra.Held).Intersect(has))
	}
	for _, s := range c.Servers {
		if s.Fresh() && s.Record.Cloning == nil && !s.Record.Revert.IsOpen() {
			seen = seen.Union(c.readExtras(s))
		}
	}
	for _, s := range c.Servers {
		x := &s.Record.Extra
		switch {
		case s == c.Primary:
		case s.Fresh(): // also in its relay log
			x.Held = x.Held.Union(heldBy(s, seen))
		case !c.hasFollowedPrimary(s):
			x.Held = x.Held.Union(seen)
		}
		x.Held, x.Removed = x.Held.Subtract(adopted), x.Removed.Subtract(adopted)
		if stored := c.Records.Of(s.Addr).Extra; x.Equal(stored) {
			*x = stored
		}
	}
}

// readExtras applies the reading of a server to its record, and returns its extra transactions.
func (c *Cluster) readExtras(s *Server) gtid.Set {
	x := &s.Record.Extra
	extra := filterSet(c.ExtraOf(s), func(entry string) bool {
		return slices.ContainsFunc(c.Servers, func(o *Server) bool { return o.WasRead() && o.hasWritten(entry) })
	})
	if len(extra.String()) > largestExtra {
		extra = gtid.Set{}
	}
	if own := filterSet(extra, s.hasWritten); !x.Last.Contains(own) {
		x.Last, x.LastHistory = own, s.state.Executed
	}
	x.Remove(filterSet(x.Held.Subtract(s.state.Received()), s.hasWritten))
	x.Held = heldBy(s, x.Held.Union(extra).Union(c.copiedExtras(s)))
	if hidden := c.hiddenOn(s); c.IsHarmless(s.Addr, hidden) {
		x.Held = x.Held.Subtract(hidden)
	}
	return extra
}

// heldBy returns the part of a set that a server may have. The state of MariaDB also includes the
// numbers that an origin has skipped, so there the last transaction of that origin decides.
func heldBy(s *Server, set gtid.Set) gtid.Set {
	has := s.state.Received()
	if set.Flavor() == gtid.MariaDB {
		set = set.EntriesSharedWith(has.Ends())
	}
	return set.Intersect(has)
}

// copiedExtras recognizes a server that Remora has not known, or a restored backup: it has the
// history of another one with its extra transactions, and nothing that the cluster wrote since.
func (c *Cluster) copiedExtras(s *Server) (set gtid.Set) {
	if !c.Primary.Fresh() || c.Intent != nil || s == c.Primary || c.ReplicatesFrom(s.Addr, c.PrimaryAddr) {
		return set
	}
	for n := range c.Records {
		if x := &c.Records[n].Extra; x.LastHistory.Contains(s.state.Executed) {
			set = set.Union(x.Last)
		}
	}
	return set
}

// hasFollowedPrimary reports whether the last reading shows a direct replica of the primary. It
// cannot get any transaction that the primary lacks.
func (c *Cluster) hasFollowedPrimary(s *Server) bool {
	return s.ChannelTo(c.PrimaryAddr) != nil && s.ReadAt.After(c.Snapshot.Route.Began())
}

// hiddenOn returns the removed transactions that a server may still have, although the GTIDs of the
// primary include them.
func (c *Cluster) hiddenOn(s *Server) gtid.Set {
	if s == c.Primary || !s.WasRead() || !c.Primary.WasRead() {
		return gtid.Set{}
	}
	return heldBy(s, s.Record.Extra.Held).Intersect(c.Records.RemovedGTIDs()).Intersect(c.Primary.state.Executed)
}

// HiddenExtra is [Cluster.ExtraOf] for the transactions whose GTIDs were reserved. The binary log
// of the server shows whether it has the originals.
func (c *Cluster) HiddenExtra(s *Server) gtid.Set {
	if !s.Fresh() || s.HasOpenRevert() {
		return gtid.Set{}
	}
	return c.hiddenOn(s)
}

func (c *Cluster) mayHaveRemovedRows(s *Server) Verdict {
	return Verdict{Unknown, Incomplete, fmt.Sprintf("%s may have the rows of %s, which were removed from the cluster. "+
		"Primary %s has reserved these GTIDs", s.Addr, ClipSet(c.hiddenOn(s)), c.PrimaryAddr)}
}

// reservedOn returns the empty transactions that a MySQL server may have got before the last
// reading of the primary shows them.
func (c *Cluster) reservedOn(s *Server) gtid.Set {
	removed := c.Records.RemovedGTIDs().Subtract(s.Record.Extra.Held)
	switch {
	case !s.Traits.CanInject:
		return gtid.Set{}
	case c.IsBeingPromoted(s.Addr):
		return removed
	case s.Record.Watch.BootID == "" && s.Record.PrimaryChange == nil, !s.IsReplica(): // it may have joined with them
		return gtid.Set{}
	}
	return removed.Intersect(s.Channel().raw.Received)
}

// reservedInPromotion is how many empty transactions may delay a promotion.
const reservedInPromotion = 100

// DueReservation returns the GTIDs that the primary has to reserve now. Otherwise their origin does
// that in its promotion. The old primary of the last recovery waits for it, because a standby or
// another outside replica may have its transactions, and only different GTIDs show that.
func (c *Cluster) DueReservation() (due gtid.Set) {
	if !c.Traits.CanInject || !c.Primary.Fresh() || !c.Primary.Writable() {
		return due
	}
	removed := c.Records.RemovedGTIDs().Subtract(c.Primary.state.Executed)
	for _, s := range c.Servers {
		removed = removed.Subtract(s.Record.Extra.Held)
	}
	for _, s := range c.Servers {
		if removed.Empty() || !s.WasRead() || s == c.Primary {
			continue
		}
		own, h := filterSet(removed, s.hasWritten), s.Record.PrimaryChange
		if wasReplaced := h != nil && h.From == s.Addr; !wasReplaced || own.Count() > reservedInPromotion {
			due = due.Union(own)
		}
	}
	return due
}

package assess

import (
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// ExtraOf returns the transactions that a read-only server has and the primary will never get:
// the errant ones of a replica, or everything beyond the primary for a server that does not
// follow it. Without a living primary, it is known only for an old primary. Empty if unknown.
func (c *Cluster) ExtraOf(s *Server) gtid.Set {
	switch {
	case !s.Fresh():
		return gtid.Set{}
	case s.Addr == c.PrimaryAddr || s.IsWritableOrTop() || s.state.Group != "": // its history still grows
		return gtid.Set{}
	case !c.Primary.Fresh():
		extra, _ := c.extraAtPromotion(s)
		return extra
	case c.ReplicatesFrom(s.Addr, c.PrimaryAddr):
		return s.Errant
	default:
		return s.Below(c.Primary).Diverged()
	}
}

// Savings are the files in which a set of transactions was saved, and the transactions that are in
// none of them.
type Savings struct {
	files []*model.SavedFile
	// Untried are the transactions without any file, and unsafe those without a complete one.
	Untried, unsafe gtid.Set
}

// SavingsOf searches the saved files for a set of transactions: complete files first, then newer
// ones.
func (c *Cluster) SavingsOf(a topology.Addr, set gtid.Set) Savings {
	s := Savings{unsafe: set, Untried: set}
	for _, whole := range []bool{true, false} {
		for n := len(c.Rescued) - 1; n >= 0; n-- {
			r := &c.Rescued[n]
			if r.Server != a || r.Obsolete || r.IsComplete() != whole || s.Untried.Intersect(r.Set).Empty() {
				continue
			}
			s.files, s.Untried = append(s.files, r), s.Untried.Subtract(r.Set)
			if whole {
				s.unsafe = s.unsafe.Subtract(r.Set)
			}
		}
	}
	return s
}

// AreGrowing reports whether transactions keep coming after others have been saved.
func (s Savings) AreGrowing(now time.Time) bool {
	const lately = 10 * time.Second
	isNew := func(f *model.SavedFile) bool { return now.Sub(f.At) < lately }
	return (s.HasFiles() && !s.Untried.Empty()) || (len(s.files) > 1 && slices.ContainsFunc(s.files, isNew))
}

// Files returns the files that have the transactions, the newest first.
func (s Savings) Files() []*model.SavedFile { return s.files }

// savedBetween returns the transactions of a server that were completely saved between two
// times. Remora saves only what a primary in service lacks.
func (c *Cluster) savedBetween(a topology.Addr, since, until time.Time) gtid.Set {
	var set gtid.Set
	for i := range c.Rescued {
		r := &c.Rescued[i]
		isUsable := !r.Obsolete && r.IsComplete()
		isInPeriod := r.At.After(since) && r.At.Before(until)
		if r.Server == a && isUsable && isInPeriod {
			set = set.Union(r.Set)
		}
	}
	return set
}

// String lists the files: "saved in FILE on NODE and saved in …".
func (s Savings) String() string {
	return xslices.Join(s.files, " and ", (*model.SavedFile).String)
}

// HasFiles reports whether some of the transactions are saved.
func (s Savings) HasFiles() bool { return len(s.files) > 0 }

// Irreversible returns the number of saved transactions that a revert would refuse, such as DDL.
func (s Savings) Irreversible() (n int) {
	for _, file := range s.files {
		n += file.Irreversible
	}
	return n
}

// HasGaps reports whether Remora has tried to save all transactions, and could not save some.
func (s Savings) HasGaps() bool { return s.Untried.Empty() && !s.unsafe.Empty() }

// IsSaved reports whether a set of transactions was completely saved, so that the server may lose
// them.
func (c *Cluster) IsSaved(a topology.Addr, set gtid.Set) bool {
	return c.SavingsOf(a, set).unsafe.Empty()
}

// IsHarmless reports whether the binary log has proved that a set of transactions changes no data
// of users.
func (c *Cluster) IsHarmless(a topology.Addr, set gtid.Set) bool {
	return c.isSavedAs(a, set, (*model.SavedFile).IsHarmless)
}

// MayBeReverted reports whether a set of transactions is saved, and no client can miss it.
func (c *Cluster) MayBeReverted(a topology.Addr, set gtid.Set) bool {
	return c.isSavedAs(a, set, (*model.SavedFile).MayBeReverted)
}

// isSavedAs reports whether a set is completely saved, and each of its files meets a condition.
func (c *Cluster) isSavedAs(a topology.Addr, set gtid.Set, meets func(*model.SavedFile) bool) bool {
	s := c.SavingsOf(a, set)
	return !set.Empty() && s.unsafe.Empty() && len(xslices.Filter(s.files, meets)) == len(s.files)
}

// LackingErrant lists the servers that may never receive the errant transactions of a replica if
// that replica is promoted. MariaDB sends only what follows the position of a replica in each
// domain. After the next write of the new primary, no GTID shows the gap any more. A policy that
// tolerates errant transactions has accepted such differences.
func (c *Cluster) LackingErrant(candidate topology.Addr) (list []topology.Addr) {
	to := c.Server(candidate)
	if !to.WasRead() {
		return nil
	}
	errant := to.Errant
	if (c.Request != nil && c.Request.Force) || (c.Intent != nil && len(c.Intent.Waived) > 0) {
		errant = errant.Union(c.savedErrant(to))
	}
	if errant.Empty() || c.Policy.ToleratesErrant() || c.IsHarmless(candidate, errant) {
		return nil
	}
	isPromoted := to.IsWritableOrTop() && !to.IsReplica() // then these can be the writes of clients
	if isPromoted || !errant.SharesDomain(dropOrigin(to.state.Received(), to)) {
		return nil
	}
	for _, s := range c.Servers {
		if !s.state.Received().Contains(errant) {
			list = append(list, s.Addr)
		}
	}
	return list
}

// savedErrant returns the own transactions of a replica that were saved under the current primary,
// and that the replica still has. GTIDs do not show them if strict mode was enabled again after
// later transactions, or if there is no reading of the primary. An operator may have repaired the
// rows since, so this justifies neither a refusal nor a discard.
func (c *Cluster) savedErrant(s *Server) gtid.Set {
	if s == nil || s.state == nil {
		return gtid.Set{}
	}
	saved := c.savedBetween(s.Addr, c.Snapshot.Route.Began(), c.Snapshot.TakenAt).Intersect(s.state.Executed)
	return keepOrigin(saved, s).Subtract(c.stateOf(c.PrimaryAddr).Received())
}

// HasHeartbeats reports whether some of the transactions are Remora's own heartbeats.
func (s Savings) HasHeartbeats() bool {
	return slices.ContainsFunc(s.files, func(r *model.SavedFile) bool { return r.Heartbeats > 0 })
}

// PurgedExtra returns the transactions that only a server has, and that its binary logs no
// longer contain.
func (c *Cluster) PurgedExtra(s *Server) gtid.Set {
	if !s.Fresh() {
		return gtid.Set{}
	}
	return c.ExtraOf(s).Intersect(c.purged(s))
}

// ReceivedExtra returns the transactions that only a server has, and that it cannot revert because
// its source has sent them.
func (c *Cluster) ReceivedExtra(s *Server) gtid.Set {
	if !c.Traits.RevertsOnlyOwn || !s.IsReplica() {
		return gtid.Set{}
	}
	return c.ExtraOf(s).Intersect(s.state.Source().Received)
}

// Whole extends a set to everything that the same servers may have written. MariaDB reports only
// the last transaction of each server; without strict mode, earlier ones may have numbers between
// those of the primary. The binary log shows which numbers exist.
func (c *Cluster) Whole(s *Server, set gtid.Set) gtid.Set {
	known := c.promotedWith()
	if c.Primary.Fresh() {
		known = c.Primary.Received.set
	}
	if s.state.GTIDStrict || (!c.Primary.Fresh() && known.Empty()) {
		return set
	}
	return s.Received.set.Subtract(known).EntriesSharedWith(set)
}

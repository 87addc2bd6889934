package assess

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// WhyDoubted is the only answer to whether the tables of a server may lack what its history has,
// although nothing is wrong with that history. It names all that Remora has seen; nil if there is
// nothing. The server may be nil, unreadable or the primary.
//
// A doubt changes the rank, the reads and the statements, and refuses a switchover. It is no part
// of [Cluster.Guarantee], which is about the history.
func (c *Cluster) WhyDoubted(s *Server) *reason.Reason {
	return reason.Join(xslices.Map(c.DoubtsAbout(s), func(d model.Doubt) string { return describeDoubt(s, &d) }), "; ")
}

// DoubtsAbout returns the doubts that [Cluster.WhyDoubted] describes.
func (c *Cluster) DoubtsAbout(s *Server) model.Doubts {
	if s == nil {
		return nil
	}
	return s.Record.Doubts.Without(func(d model.Doubt) bool {
		switch d.Kind {
		case model.DoubtDataError: // nothing is skipped until the applier continues
			return s.isStoppedAtData()
		case model.DoubtInherited:
			return c.Server(d.Other).isStoppedAtData() && c.ReplicatesFrom(s.Addr, d.Other)
		}
		return d.IsDetached && c.IsBeingPromoted(s.Addr) // a promotion by hand begins like that
	})
}

// IsDetachedByHand reports whether a server has no source, because a person has removed it with
// SQL.
func (s *Server) IsDetachedByHand() bool {
	return slices.ContainsFunc(s.Record.Doubts, func(d model.Doubt) bool { return d.IsDetached })
}

// MayHaveSkippedChanges reports whether a doubt about a server concerns more than whole tables.
func (c *Cluster) MayHaveSkippedChanges(s *Server) bool {
	return slices.ContainsFunc(c.DoubtsAbout(s), func(d model.Doubt) bool { return d.Kind != model.DoubtTablesMissing })
}

func describeDoubt(s *Server, d *model.Doubt) string {
	seen := d.Since.UTC().Format(time.DateTime) + " UTC"
	switch d.Kind {
	case model.DoubtDataError:
		return fmt.Sprintf("the applier of %s stopped with %s at %s, and the transaction may have been skipped", s.Addr,
			NewStop(d.Errno, ""), seen)
	case model.DoubtSkipCounter:
		return fmt.Sprintf("somebody told the applier of %s to skip events (seen at %s)", s.Addr, seen)
	case model.DoubtPositionSet:
		return fmt.Sprintf("somebody changed the replication position of %s (seen at %s)", s.Addr, seen)
	case model.DoubtSourceRemoved:
		return fmt.Sprintf("somebody removed the source of %s (seen at %s), and may have changed its data", s.Addr, seen)
	case model.DoubtInherited:
		return fmt.Sprintf("%s has got data from %s, which may lack changes (seen at %s)", s.Addr, d.Other, seen)
	case model.DoubtTablesMissing:
		return fmt.Sprintf("%s lacks tables of %s: %s", s.Addr, d.Other, listTables(d))
	case model.DoubtColumnsMissing:
		return fmt.Sprintf("%s lacked columns of %s in %s (seen at %s), and has dropped all values that were written to them",
			s.Addr, d.Other, listTables(d), seen)
	}
	return fmt.Sprintf("Remora has recorded the doubt %s about %s", phrase.Quote(string(d.Kind)), s.Addr)
}

func listTables(d *model.Doubt) string {
	names := xslices.Map(d.Tables, phrase.Quote)
	if d.HasMore {
		names = append(names, "possibly others")
	}
	return phrase.List(names)
}

// updateDoubts adds to the records what the readings show, and removes the doubts that have ended.
func (c *Cluster) updateDoubts() {
	if c.LacksDoubts {
		return
	}
	for _, s := range c.Servers {
		c.updateTableDoubts(s)
		switch r := s.Record; {
		case s == c.Primary && s.IsDetachedByHand(): // that was the first step of a promotion by hand
			r.Doubts = r.Doubts.Without(func(d model.Doubt) bool { return d.IsDetached })
			r.Manual, r.Watch = model.ManualState{}, model.Watch{}
		case s == c.Primary:
			r.Watch = model.Watch{}
		case s.Fresh() && r.Cloning == nil:
			c.noteApplier(s)
			c.updateWatch(s)
			c.noteSource(s)
		}
	}
	c.inheritFromDonors()
}

// noteApplier records the signs that a single reading of a channel from the cluster shows.
func (c *Cluster) noteApplier(s *Server) {
	if c.hasPassedByRetry(s) && !s.Record.Doubts.Has(model.DoubtSkipCounter) {
		s.Record.Doubts = s.Record.Doubts.Without(func(d model.Doubt) bool {
			return d.Kind == model.DoubtDataError && isUnknownError(d.Errno)
		})
	}
	for _, x := range s.Channels {
		if c.Server(x.Source) == nil {
			continue
		}
		if x.hasDataError() {
			c.doubtChanges(s, model.Doubt{Kind: model.DoubtDataError, Errno: x.SQLErrno, After: s.state.Executed})
		}
		if x.raw.WillSkip {
			c.doubtChanges(s, model.Doubt{Kind: model.DoubtSkipCounter, After: s.state.Executed})
		}
	}
}

// doubtChanges records that a server may skip changes. Its replicas would not get them either.
func (c *Cluster) doubtChanges(s *Server, d model.Doubt) {
	d.Since = c.Snapshot.TakenAt
	isNew := !s.Record.Doubts.Has(d.Kind)
	s.Record.Doubts = s.Record.Doubts.With(d)
	if !isNew || c.Intent != nil {
		return
	}
	for _, below := range c.Under(s.Addr) {
		c.inherit(below, s)
	}
}

func (c *Cluster) inherit(s, from *Server) {
	s.Record.Doubts = s.Record.Doubts.With(model.Doubt{Kind: model.DoubtInherited, Since: c.Snapshot.TakenAt, Other: from.Addr})
}

// noteSource updates the doubts that depend on the source of a replica.
func (c *Cluster) noteSource(s *Server) {
	r := s.Record
	for _, d := range r.Doubts {
		if d.IsDetached && s.IsReplica() {
			d.IsDetached = false
			r.Doubts = r.Doubts.With(d)
			c.endDetachment(s)
		}
	}
	r.Doubts = r.Doubts.Without(func(d model.Doubt) bool { // it has left before anything was skipped
		isPending := d.Kind == model.DoubtInherited && c.Server(d.Other).isStoppedAtData()
		return isPending && s.IsReplica() && !c.ReplicatesFrom(s.Addr, d.Other)
	})
}

// inheritFromDonors doubts the target of a failover if it has not received the transaction that
// another replica may have skipped. The binary log of that replica would not contain it.
func (c *Cluster) inheritFromDonors() {
	if !c.IsChangingPrimary() || c.Intent.Kind != model.KindFailover {
		return
	}
	to := c.Server(c.Intent.To)
	if !to.Fresh() {
		return
	}
	for _, donor := range c.Others() {
		if !donor.Fresh() || to.Received.Contains(donor.Executed) == Yes {
			continue
		}
		if slices.ContainsFunc(c.DoubtsAbout(donor), func(d model.Doubt) bool {
			return exact(donor.state, d.After).Contains(to.Received) == Yes
		}) {
			c.inherit(to, donor)
		}
	}
}

// settingErrors stop an applier for a setting or for an errant transaction. After the correction it
// applies the same transaction again, and the error says nothing about its rows.
var settingErrors = []int{1044, 1142, 1153, 1197, 1227, 1593, 1666, 1950, 13117, 13125}

// hasDataError reports whether the applier has stopped at different data. An error that Remora does
// not know counts as such.
func (x *Channel) hasDataError() bool {
	if x.SQLErrno == 0 || len(x.Stops) == 0 {
		return false
	}
	isLasting := NewStop(x.SQLErrno, x.SQLError).Remedy == ByHand
	return isLasting && !slices.Contains(settingErrors, x.SQLErrno)
}

// isStoppedAtData reports whether such an error still keeps a server from applying. It accepts nil.
func (s *Server) isStoppedAtData() bool {
	return s.IsReplica() && s.Channel().hasDataError() && s.CannotApply()
}

// WhyDoubtRemains returns what the readings and the last comparison still show about a server, so
// that a confirmation would not end its doubt; nil if it would.
func (c *Cluster) WhyDoubtRemains(a topology.Addr) *reason.Reason {
	after := c.With(func(x *model.Input) { x.Records = x.Records.With(a, func(r *model.Record) { r.Doubts = nil }) })
	if s := after.Server(a); s.Fresh() && s.isStoppedAtData() {
		return reason.Newf("the applier of %s is still stopped with %s", a, NewStop(s.Channel().SQLErrno, ""))
	}
	return after.WhyDoubted(after.Server(a))
}

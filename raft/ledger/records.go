package ledger

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
)

func (i *Identify) cluster() string { return i.Cluster }

func (i *Identify) change(_ *State, c *Cluster, _ entry) Result {
	if len(i.Servers) == 0 {
		return refuse(RuleCommand, "no servers were given")
	}
	for _, x := range i.Servers {
		if x.Identity.IsZero() {
			return refuse(RuleCommand, "%s has no server identity", orNone(x.Addr))
		}
		addrs := append([]topology.Addr{x.Addr}, x.Names...)
		if n := slices.IndexFunc(addrs, func(a topology.Addr) bool { return !c.knows(a) }); n >= 0 {
			return c.refuseUnknown(addrs[n])
		}
		var merged model.Record
		for _, a := range addrs {
			c.dropName(a)
			merged = mergeRecords(merged, c.Records.Of(a))
			c.Records = c.Records.With(a, func(r *model.Record) { *r = model.Record{Addr: a} })
		}
		merged.Addr, merged.Identity = x.Addr, x.Identity
		merged.Names = filtered(topology.SortAddrs(slices.Clone(x.Names)), func(a topology.Addr) bool { return a == x.Addr })
		c.Records = c.Records.With(x.Addr, func(r *model.Record) { *r = merged })
	}
	return Result{}
}

// Server returns the record for an address; ok is false if no server has answered there.
func (c Cluster) Server(a topology.Addr) (r model.Record, ok bool) {
	r = c.Records.Of(a)
	return r, !r.Identity.IsZero()
}

// mergeRecords unites the records of two addresses of one server.
func mergeRecords(r, o model.Record) model.Record {
	if r.BootID == "" {
		r, o = o, r
	}
	r.Taints, r.Errant = slices.Concat(r.Taints, o.Taints), r.Errant.Union(o.Errant)
	r.Cloning, r.Manual, r.PrimaryChange = cmp.Or(r.Cloning, o.Cloning), cmp.Or(r.Manual, o.Manual),
		cmp.Or(r.PrimaryChange, o.PrimaryChange)
	r.Strangers, r.Excluded = cmp.Or(r.Strangers, o.Strangers), cmp.Or(r.Excluded, o.Excluded)
	r.TLS, r.Revert = cmp.Or(r.TLS, o.TLS), cmp.Or(r.Revert, o.Revert)
	r.Extra.Held, r.Extra.Removed = r.Extra.Held.Union(o.Extra.Held), r.Extra.Removed.Union(o.Extra.Removed)
	if o.Lowered != nil {
		r.Lowered = r.Lowered.To(o.Lowered.WaitCount, o.Lowered.Since, o.Lowered.Epoch)
	}
	r.HasManagedSemiSync = r.HasManagedSemiSync || o.HasManagedSemiSync
	r.HasOldPassword = r.HasOldPassword || o.HasOldPassword
	r.Undo = o.Undo.With(r.Undo...)
	for _, d := range o.Doubts {
		r.Doubts = r.Doubts.With(d)
	}
	if o.Acks.May {
		r.Acks.May, r.Acks.Until, r.Acks.Discarded = true, nil, cmp.Or(r.Acks.Discarded, o.Acks.Discarded)
	}
	return r
}

// dropName removes an address from the other names of a server.
func (c *Cluster) dropName(a topology.Addr) {
	c.Records = c.Records.With(a, func(r *model.Record) {
		r.Names = filtered(r.Names, func(name topology.Addr) bool { return name == a })
	})
}

// UpdateRecords replaces records by what the leader has derived from them and from its readings. It
// is refused if one of them has changed since.
type UpdateRecords struct {
	Cluster string         `json:"cluster"`
	Records []model.Record `json:"records"`
}

func (u *UpdateRecords) cluster() string { return u.Cluster }

func (u *UpdateRecords) change(s *State, c *Cluster, e entry) Result {
	before := c.Records.Of(c.Route.Writer).Lowered
	for _, x := range u.Records {
		switch old := c.Records.Of(x.Addr); {
		case !c.knows(x.Addr):
			return c.refuseUnknown(x.Addr)
		case old.Version != x.Version || old.Addr != x.Addr || !slices.Equal(old.Names, x.Names):
			return refuse(RuleStale, "the record of %s has changed", x.Addr)
		}
		c.Records = c.Records.With(x.Addr, func(r *model.Record) { *r = x })
	}
	s.noteLowered(c, c.Route.Writer, before, e)
	return Result{}
}

// MayAcknowledge records that Remora is about to let a server acknowledge commits.
type MayAcknowledge struct {
	Cluster string        `json:"cluster"`
	Server  topology.Addr `json:"server"`
	// Restart is the run in which it begins to acknowledge. Records do not change while the primary is
	// away, so an earlier restart would otherwise seem to have followed this command.
	Restart model.Restart `json:"restart,omitzero"`
}

func (m *MayAcknowledge) cluster() string { return m.Cluster }

func (m *MayAcknowledge) change(_ *State, c *Cluster, _ entry) Result {
	if !c.knows(m.Server) {
		return c.refuseUnknown(m.Server)
	}
	c.Records = c.Records.With(m.Server, func(r *model.Record) { r.MarkAsAcknowledger(m.Restart) })
	return Result{}
}

// NoteChange records a temporary change that a step is about to make on a server, or its end.
type NoteChange struct {
	Cluster string        `json:"cluster"`
	Server  topology.Addr `json:"server"`
	Change  model.Change  `json:"change"`
}

func (n *NoteChange) cluster() string { return n.Cluster }

func (n *NoteChange) change(_ *State, c *Cluster, e entry) Result {
	if !c.knows(n.Server) {
		return c.refuseUnknown(n.Server)
	}
	if c.Observed && n.Change.Relaxes.IsSet() { // nobody would undo it
		return refuse(RuleObserved, "cluster %s is in observe mode", c.Name)
	}
	c.Records = c.Records.With(n.Server, func(r *model.Record) { r.Note(n.Change, e.at) })
	return Result{}
}

// CorrectLoss corrects the loss of a recovery after its old primary has returned.
type CorrectLoss struct {
	Cluster    string           `json:"cluster"`
	Comparison model.Comparison `json:"comparison"`
}

func (x *CorrectLoss) cluster() string { return x.Cluster }

func (x *CorrectLoss) change(s *State, c *Cluster, e entry) Result {
	a, id := x.Comparison.Server, x.Comparison.Recovery
	h := c.Records.Of(a).PrimaryChange
	if h == nil || h.Recovery != id || !h.AwaitsComparison {
		return refuse(RuleDone, "%s was already compared", a)
	}
	done := *h
	done.AwaitsComparison = false
	c.Records = c.Records.With(a, func(r *model.Record) { r.PrimaryChange, r.Unconfirmed = &done, gtid.Set{} })
	c.Recoveries = slices.Clone(c.Recoveries)
	if rec := c.Ended(id); rec != nil {
		before := rec.Loss().Summary
		*rec = rec.Corrected(x.Comparison)
		if rec.Loss().Summary != before {
			s.note(e, event.Event{Kind: event.RecoveryStep, Cluster: c.Name, Server: a, Recovery: id,
				Message: fmt.Sprintf("%s has returned. The %s lost %s.", a, rec.Intent.Kind, rec.Loss().Summary)})
		}
	}
	return Result{}
}

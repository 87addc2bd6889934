package ledger

import (
	"reflect"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// Nodes have their snapshots at different indexes. So the replay of legacy entries must give the
// same state as the translation of a later legacy snapshot. That includes the version of each
// record, which decides whether an [UpdateRecords] is accepted.
//
// Some commands have more effects on records today. [State.runLegacy] first puts these effects into
// the records, so that the command does not count them as changes, and removes them afterwards.

// followLegacy sets [State.IsLegacy] for the next command.
func (s *State) followLegacy(cmd Command) {
	if cmd.Legacy.IsLegacy && s.Version == 1 {
		s.IsLegacy = true
	}
	if !s.IsLegacy || !cmd.endsLegacy() {
		return
	}
	if u := cmd.UpdateRecords; u.hasExcluded() && !IsMarked(cmd.ID) {
		s.adoptVersions(u)
	}
	s.endLegacy()
}

// adoptVersions is for a legacy log that format 1 has continued with a [Forget]. That entry looks
// like a legacy one, but has changed the record of the primary on the other nodes.
func (s *State) adoptVersions(u *UpdateRecords) {
	s.change(u.Cluster, func(c *Cluster) Result {
		c.Records = editRecords(c.Records, func(r *model.Record) {
			if x := model.Records(u.Records).Of(r.Addr); x.Excluded.Count > 0 {
				r.Version = x.Version
			}
		})
		return Result{}
	})
}

// runLegacy is [State.run] by the rules of the legacy format.
func (s *State) runLegacy(op any, facts LegacyEntry, e entry) Result {
	x, ok := op.(clusterOperation)
	if !ok {
		return s.run(op, e)
	}
	before, exists := s.Clusters[x.cluster()]
	if !exists {
		return s.run(op, e)
	}
	prepared := before
	prepared.Records = editRecords(before.allRecords(), func(r *model.Record) { anticipate(op, &before, r, e) })
	s.Clusters[before.Name] = prepared
	result := s.run(withLegacyRules(op), e)
	after, exists := s.Clusters[before.Name]
	switch {
	case result.IsRefused():
		s.Clusters[before.Name] = before
	case exists:
		after.Records = editRecords(after.Records, func(r *model.Record) { retract(op, &before, r) })
		after.noteLegacy(op, facts, &before)
		s.Clusters[before.Name] = after
	}
	return result
}

// allRecords returns the records, with an empty one for each server that has none.
func (c *Cluster) allRecords() model.Records {
	all := slices.Clone(c.Records)
	for _, a := range c.Servers {
		if r := c.Records.Of(a); r.Version == 0 {
			all = append(all, r)
		}
	}
	slices.SortFunc(all, func(a, b model.Record) int { return compareAddr(a.Addr, b.Addr) })
	return all
}

// withLegacyRules replaces the operations that had other effects.
func withLegacyRules(op any) any {
	switch op := op.(type) {
	case *CommitRoute: // a route must not weaken the guarantee, which only the intent had
		kept := *op
		kept.Guarantee = model.Guarantee{Holds: true}
		return &kept
	case *Identify:
		if len(op.Servers) > 0 {
			return legacyIdentify{op}
		}
	case *HoldWrites:
		return legacyHoldWrites{op}
	case *CorrectLoss:
		return legacyCorrectLoss{op}
	}
	return op
}

// legacyIdentify takes only three kinds of changes to undo from each record that it merges. The
// other kinds come from one record.
type legacyIdentify struct{ *Identify }

func (i legacyIdentify) change(s *State, c *Cluster, e entry) Result {
	for _, x := range i.Servers {
		base := c.baseOfMerge(append([]topology.Addr{x.Addr}, x.Names...))
		if result := (&Identify{Servers: []model.Record{x}}).change(s, c, e); result.IsRefused() {
			return result
		}
		c.Records = editRecords(c.Records, func(r *model.Record) {
			if r.Addr == x.Addr {
				r.Undo = xslices.Filter(r.Undo, func(u model.Undo) bool {
					return base.Undo.Has(u.Kind) || u.Kind == model.StoppedThreads || u.Kind == model.SuspendedSettings ||
						u.Kind == model.RelaxedSyncing
				})
			}
		})
	}
	return Result{}
}

// baseOfMerge returns the record into which [Identify] merges the others: the first one with a boot
// ID, or else the last one.
func (c *Cluster) baseOfMerge(addrs []topology.Addr) (base model.Record) {
	for n, a := range addrs {
		base = model.Record{}
		own := slices.IndexFunc(c.Records, func(r model.Record) bool { return r.Addr == a })
		if own >= 0 && !slices.Contains(addrs[:n], a) {
			base = c.Records[own]
		}
		if base.BootID != "" {
			break
		}
	}
	return base
}

// legacyHoldWrites has fenced the proxies of a group, which gave the intent a new epoch.
type legacyHoldWrites struct{ *HoldWrites }

func (p legacyHoldWrites) change(s *State, c *Cluster, e entry) Result {
	if c.IsLegacyGroup && !c.Routed() {
		in, rec := *c.Intent, *c.Recovery
		in.Epoch = e.epoch
		c.setIntent(in, &rec)
	}
	return p.HoldWrites.change(s, c, e)
}

// legacyCorrectLoss has trusted semi-sync in a standby too.
type legacyCorrectLoss struct{ *CorrectLoss }

func (x legacyCorrectLoss) change(s *State, c *Cluster, e entry) Result {
	id := x.Comparison.Recovery
	if rec := c.Ended(id); rec != nil && rec.Intent.IsInStandby {
		c.Recoveries = slices.Clone(c.Recoveries)
		c.Ended(id).Intent.IsInStandby = false
		defer func() { c.Ended(id).Intent.IsInStandby = true }()
	}
	return x.CorrectLoss.change(s, c, e)
}

// noteLegacy records the facts of an entry that was executed.
func (c *Cluster) noteLegacy(op any, facts LegacyEntry, before *Cluster) {
	switch op := op.(type) {
	case *SetRoute:
		c.IsLegacyGroup = facts.ListsGroup || (c.IsLegacyGroup && len(op.Replication) == 0)
	case *CommitRoute:
		c.IsLegacyGroup = facts.ListsGroup || (c.IsLegacyGroup && len(op.Replication) == 0)
	case *Retarget:
		in, rec := *c.Intent, *c.Recovery
		in.Guarantee = before.Intent.Guarantee // only force has weakened it
		if facts.IsForced && op.By != "" {
			in.Guarantee = forcedGuarantee
		}
		c.setIntent(in, &rec)
	}
}

// anticipate puts into a record what only today's rules would change there.
func anticipate(op any, c *Cluster, r *model.Record, e entry) {
	switch op := op.(type) {
	case *CommitRoute:
		r.WasDetached = r.Addr == c.Records.Of(op.Writer).Addr
	case *Forget:
		anticipateForget(c, r)
	case *NoteChange:
		r.Undo = editUndo(r.Undo, func(u *model.Undo) {
			if u.Kind != model.StoppedThreads {
				u.At = e.at
			}
		})
	case *Conclude:
		r.Undo = editUndo(r.Undo, func(u *model.Undo) {
			if !hasLegacyAuthor(u.Kind) {
				u.By = op.IntentID
			}
		})
		if c.IsLegacyGroup { // a group moved no events
			r.EventsDue = &model.EventsDue{}
		}
	case *UpdateRecords:
		// Only changed records were sent. In a group, the change may be in a retired field.
		r.WasDetached = c.IsLegacyGroup
	case *BeginClone, *EndClone, *BeginOperation:
		if r.PrimaryChange != nil {
			r.PrimaryChange = new(*r.PrimaryChange)
			r.PrimaryChange.AwaitsComparison = false
		}
	case *UpdateOperation:
		anticipateForget(c, r)
		if old, today, ok := awaitsOperator(op, c, r); ok {
			changes := old != r.Cloning.AwaitsOperator
			r.Cloning = new(*r.Cloning)
			r.Cloning.AwaitsOperator = today != changes
		}
	}
}

func anticipateForget(c *Cluster, r *model.Record) {
	if r.Addr == c.Records.Of(c.Route.Writer).Addr {
		r.Excluded = r.Excluded.With(1)
	}
}

// retract removes from a record what only today's rules have put there. c is the cluster before the
// command.
func retract(op any, c *Cluster, r *model.Record) {
	r.WasDetached, r.Excluded = false, model.OutsideAcks{}
	r.Undo = editUndo(r.Undo, func(u *model.Undo) {
		if u.Kind != model.StoppedThreads {
			u.At = time.Time{}
		}
		if !hasLegacyAuthor(u.Kind) {
			u.By = ""
		}
	})
	switch op := op.(type) {
	case *Conclude:
		if c.IsLegacyGroup {
			r.EventsDue = c.Records.Of(r.Addr).EventsDue
		}
		if h := r.PrimaryChange; h != nil && c.Intent != nil && h.Recovery == c.Intent.ID {
			wasForced := c.Intent.Guarantee == forcedGuarantee && op.Outcome.HasPromoted()
			r.PrimaryChange = new(*h)
			r.PrimaryChange.Waived = legacyForce{Forced: wasForced}.waived()
		}
	case *BeginClone, *EndClone, *BeginOperation:
		if r.PrimaryChange != nil {
			r.PrimaryChange = c.Records.Of(r.Addr).PrimaryChange
		}
	case *UpdateOperation:
		if old, _, ok := awaitsOperator(op, c, r); ok {
			r.Cloning = new(*r.Cloning)
			r.Cloning.AwaitsOperator = old
		}
	}
}

// awaitsOperator returns what [Cluster.updateCloning] sets by the legacy rules and by those of
// today. ok is false if it does not change this record.
func awaitsOperator(u *UpdateOperation, c *Cluster, r *model.Record) (old, today, ok bool) {
	op := &u.Operation
	if r.Cloning == nil || !op.IsRejoin() || c.Records.Of(op.Server).Addr != r.Addr {
		return false, false, false
	}
	always := r.Cloning.IsOutdated || op.State == model.OperationCancelled
	return always || op.IsInterrupted, always || op.State == model.OperationFailed, true
}

// hasLegacyAuthor reports whether the legacy format stored which recovery has left a change.
func hasLegacyAuthor(kind model.UndoKind) bool {
	return kind == model.StoppedInRecovery || kind == model.LateReadOnly
}

// editRecords returns a changed copy of the records, with the same versions. Like
// [model.Records.With], it leaves out empty ones.
func editRecords(records model.Records, edit func(*model.Record)) (edited model.Records) {
	for _, r := range records {
		if edit(&r); !reflect.DeepEqual(r, model.Record{Addr: r.Addr, Version: r.Version}) {
			edited = append(edited, r)
		}
	}
	return edited
}

func editUndo(list model.UndoList, edit func(*model.Undo)) model.UndoList {
	list = slices.Clone(list)
	for n := range list {
		edit(&list[n])
	}
	return list
}

package ledger

import (
	"reflect"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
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
	prepared.Records = editRecords(before.Records, func(r *model.Record) { anticipate(op, &before, r, e) })
	s.Clusters[before.Name] = prepared
	result := s.run(withLegacyGuarantee(op), e)
	after, exists := s.Clusters[before.Name]
	switch {
	case result.IsRefused():
		s.Clusters[before.Name] = before
	case exists:
		after.Records = editRecords(after.Records, func(r *model.Record) { retract(op, &before, r) })
		after.noteLegacy(op, facts)
		s.Clusters[before.Name] = after
	}
	return result
}

// withLegacyGuarantee keeps a route from weakening the guarantee, which only the intent had.
func withLegacyGuarantee(op any) any {
	route, ok := op.(*CommitRoute)
	if !ok {
		return op
	}
	kept := *route
	kept.Guarantee = model.Guarantee{Holds: true}
	return &kept
}

// noteLegacy records the facts of an entry that was executed.
func (c *Cluster) noteLegacy(op any, facts LegacyEntry) {
	switch op := op.(type) {
	case *SetRoute:
		c.IsLegacyGroup = facts.ListsGroup || (c.IsLegacyGroup && len(op.Replication) == 0)
	case *CommitRoute:
		c.IsLegacyGroup = facts.ListsGroup || (c.IsLegacyGroup && len(op.Replication) == 0)
	case *Retarget:
		if facts.IsForced && op.By != "" {
			in, rec := *c.Intent, *c.Recovery
			in.Guarantee = forcedGuarantee
			c.setIntent(in, &rec)
		}
	}
}

// anticipate puts into a record what only today's rules would change there.
func anticipate(op any, c *Cluster, r *model.Record, e entry) {
	switch op := op.(type) {
	case *CommitRoute:
		r.WasDetached = r.Addr == op.Writer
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
	if r.Addr == c.Route.Writer {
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

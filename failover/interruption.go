package failover

import (
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/topology"
)

// Interruption is how long writes were impossible because of a recovery: from the first proxy that
// held writes, or the last successful probe of a dead primary, until the last proxy opened.
type Interruption struct {
	// From is the start of the interruption.
	From time.Time `json:"from"`
	// To is the end of the interruption.
	To time.Time `json:"to"`
	// Took is the length of the interruption.
	Took topology.Duration `json:"took"`
	// AtMost says that writes may have stopped after From, AtLeast that a proxy opened after To. For
	// an outage, AtLeast says that writes may have stopped before From.
	AtMost bool `json:"at_most,omitempty"`
	// AtLeast says that the interruption may have been longer than Took.
	AtLeast bool `json:"at_least,omitempty"`
}

// Interruption is nil if the recovery has not opened the writes yet, or is not known
// to have stopped them.
func (r *Recovery) Interruption() *Interruption {
	if r.Intent.IsInStandby {
		return nil
	}
	if r.Intent.IsUnconfirmed || r.IsCancelledWithoutWrites() {
		return nil
	}
	if r.Intent.Kind == KindOutage {
		from, _ := r.writesStopped()
		return &Interruption{From: from, To: r.EndedAt, Took: topology.Duration(max(0, r.EndedAt.Sub(from))), AtMost: true,
			AtLeast: r.Intent.LastWritable.IsZero()}
	}
	w := Interruption{To: r.WritesOpenedAt}
	if w.To.IsZero() {
		w.To, w.AtLeast = r.RoutedAt, true
		if r.Outcome == RolledBack {
			w.To = r.EndedAt
		}
	}
	w.From, w.AtMost = r.writesStopped()
	if w.From.IsZero() || w.To.IsZero() || r.Outcome == Aborted || r.Intent.ByHand {
		return nil
	}
	for _, s := range r.Steps { // under semi-sync, commits also wait for a replica that is still being moved
		if end := s.Started.Add(s.Took.D()); s.Step.Act == Repoint && s.Step.BlocksWrites && s.Error == "" &&
			end.After(w.To) && !end.After(r.EndedAt) {
			w.To, w.AtMost = end, true // another replica may have been faster
		}
	}
	w.Took = topology.Duration(max(0, w.To.Sub(w.From)))
	return &w
}

// writesStopped is when writes stopped; early says that it may have been later.
func (r *Recovery) writesStopped() (at time.Time, early bool) {
	closes := func(s StepResult) bool { return s.Step.Act == CloseProxies || s.Step.Act == HoldWrites }
	switch i := slices.IndexFunc(r.Steps, closes); {
	case !r.Intent.LastWritable.IsZero():
		return r.Intent.LastWritable, true
	case !r.WritesHeldAt.IsZero():
		return r.WritesHeldAt, false
	case i >= 0:
		return r.Steps[i].Started, true
	case r.Outcome == RolledBack:
		return time.Time{}, false // perhaps before any proxy held writes
	default:
		return r.Intent.At, true
	}
}

// OpeningTime is how long the end of a recovery waits for proxies to open, so that the record is
// complete.
const OpeningTime = time.Second

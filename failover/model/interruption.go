package model

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Interruption is how long writes were impossible: from the last time at which clients could write
// until all proxies were open and a commit had succeeded.
type Interruption struct {
	// From is the start of the interruption.
	From time.Time `json:"from"`
	// To is the end of the interruption.
	To time.Time `json:"to"`
	// Took is the length of the interruption.
	Took topology.Duration `json:"took"`
	// AtMost is true if Took is an upper bound: the readings do not show the exact moments.
	AtMost bool `json:"at_most,omitempty"`
	// AtLeast is true if Took is a lower bound: Remora has not seen the beginning or the end.
	AtLeast bool `json:"at_least,omitempty"`
	// Text is the length with its bound, rounded outward: "at most 120 ms".
	Text string `json:"text"`
}

// String returns the length with its bound: "at most 120 ms".
func (w *Interruption) String() string {
	if w.AtMost {
		return "at most " + phrase.UpperBound(w.Took.D())
	}
	return phrase.When(w.AtLeast, "at least ") + phrase.LowerBound(w.Took.D())
}

// Describe is String for a sentence about an ended recovery. A lower bound can be far too low.
func (w *Interruption) Describe() string {
	return w.String() + phrase.When(w.AtLeast, " (only a part of the outage was measured)")
}

func between(from, to time.Time) *Interruption {
	if from.IsZero() || to.IsZero() {
		return nil
	}
	return &Interruption{From: from, To: to, Took: topology.Duration(max(0, to.Sub(from)))}
}

// Interruption returns the upper bound if both ends are known, and otherwise the lower bound. It is
// nil if the recovery has not opened the writes yet, or is not known to have stopped them.
func (r *Recovery) Interruption() *Interruption {
	in := &r.Intent
	if in.IsInStandby || in.IsUnconfirmed || in.ChosenWithoutLeader || r.IsCancelledWithoutWrites() {
		return nil
	}
	if r.Outcome == Aborted && in.Kind != KindOutage {
		return nil
	}
	if w := between(r.lastWritable(), r.writableAgain()); w != nil {
		w.AtMost = true
		w.Text = w.String()
		return w
	}
	w := between(r.firstBlocked(), r.lastBlocked())
	if w != nil {
		w.AtLeast = true
		w.Text = w.String()
	}
	return w
}

// WithoutDetails returns a small copy of the record, with the same Interruption.
func (r *Recovery) WithoutDetails() Recovery {
	short := *r
	short.Intent.LastWritable = r.lastWritable()
	short.Steps, short.Hooks, short.Intent.Evidence = nil, nil, nil
	return short
}

// followsFailure reports whether writes had stopped before the recovery began.
func (i *Intent) followsFailure() bool { return i.Kind == KindOutage || i.WasDead || i.Code != "" }

// lastWritable is the earliest time at which writes can have stopped; zero if it is unknown.
func (r *Recovery) lastWritable() time.Time {
	if r.Intent.followsFailure() || !r.Intent.LastWritable.IsZero() {
		return r.Intent.LastWritable
	}
	isPause := func(s StepResult) bool { return s.Step.Kind == HoldWrites && !s.Step.OnlyWaits } // and no attempt
	if n := slices.IndexFunc(r.Steps, isPause); n >= 0 {
		return r.Steps[n].Started
	}
	return r.Intent.At
}

// writableAgain is the latest time at which writes can have returned; zero if it is unknown.
func (r *Recovery) writableAgain() time.Time {
	switch {
	case r.Intent.Kind == KindOutage:
		return r.EndedAt
	case r.AwaitsCommit || r.WritesOpenedAt.IsZero():
		return time.Time{}
	case r.CommittedAt.After(r.WritesOpenedAt):
		return r.CommittedAt
	}
	return r.WritesOpenedAt
}

// firstBlocked is a time at which writes had certainly stopped; zero if there is none.
func (r *Recovery) firstBlocked() time.Time {
	if r.Intent.followsFailure() {
		return r.Intent.At
	}
	return r.WritesHeldAt
}

// lastBlocked is a time at which writes had not returned yet; zero if there is none.
func (r *Recovery) lastBlocked() time.Time {
	if r.Outcome == Succeeded || r.Outcome == InProgress {
		return r.RoutedAt
	}
	return cmp.Or(r.Intent.LastBlocked, r.EndedAt)
}

// OpeningTime is how long the end of a recovery waits for proxies to open, so that the record is
// complete.
const OpeningTime = time.Second

// NewsTime is how long the first screen reports what Remora has done by itself.
const NewsTime = time.Hour

// News describes a recent failover that nobody has acknowledged; empty for any other recovery.
func (r *Recovery) News(now time.Time) string {
	if r == nil || r.Intent.Kind != KindFailover || !r.Outcome.HasPromoted() {
		return ""
	}
	age := now.Sub(r.EndedAt)
	if r.Acknowledged != nil || age > NewsTime {
		return ""
	}
	text := fmt.Sprintf("Failed over from %s to %s %s ago (%s).", r.Intent.From, r.To,
		phrase.Duration(max(time.Second, age.Truncate(time.Second))), r.Intent.ID)
	if w := r.Interruption(); w != nil {
		text += fmt.Sprintf(" Writes stopped for %s.", w.Describe())
	}
	switch loss := r.Loss(); {
	case loss.HasLoss: // a notice describes it
	case loss.Certainty == CertaintyKnown:
		text += " No acknowledged commit was lost."
	default:
		text += " No loss is known so far."
	}
	return text
}

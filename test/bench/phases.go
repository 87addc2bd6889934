package bench

import (
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/test/lab"
)

// phase is a part of an outage, by when it ended.
type phase struct {
	name string
	end  time.Time
}

// phasesOf divides an outage or a pause into phases, using the record of the recovery. All
// processes run on one host and share its clock. Phases do not overlap: if the record has two at
// the same time, the later one starts at the end of the earlier one.
//
//   - detect: until the decision is made
//   - commit: until the intent is committed and the first step begins, after the regrouping of a
//     switchover
//   - fence: until no proxy sends writes to the old primary, or it can commit none
//   - close: until the old primary is read-only (a switchover)
//   - choose: until the next act, with the servers read again, and another target committed where
//     there is one
//   - drain: until the target has applied all that it is to have, and has the replicas that it
//     needs
//   - promote: until it accepts writes
//   - route: until the new route is committed
//   - first write: until a client was acknowledged one
func phasesOf(rec model.Recovery, seen lab.Interval) []phase {
	var first, paused, fenced, closed, prepared, promoting, promoted, routed time.Time
	for _, s := range rec.Steps {
		if s.Step.Kind == model.HoldWrites {
			paused = s.Started.Add(s.Took.D())
		}
	}
	for _, s := range rec.Steps {
		end := s.Started.Add(s.Took.D())
		if s.Started.Before(paused) {
			continue // clients noticed nothing of it
		}
		first = earliest(first, s.Started)
		switch s.Step.Kind {
		case model.Promote:
			promoting, promoted = earliest(promoting, s.Started), latest(promoted, end)
		case model.CommitRoute:
			routed = latest(routed, end)
		}
	}
	for _, s := range rec.Steps {
		end := s.Started.Add(s.Took.D())
		if s.Started.Before(paused) || (!promoting.IsZero() && !s.Started.Before(promoting)) {
			continue
		}
		switch s.Step.Kind {
		case model.FenceProxies, model.StopReceiving:
			if promoting.IsZero() || !end.After(promoting) { // otherwise only the route waited for it
				fenced = latest(fenced, end)
			}
		case model.SetReadOnly:
			closed = latest(closed, end)
		case model.CatchUp, model.ApplyRelayLog, model.Repoint:
			prepared = earliest(prepared, s.Started)
		}
	}
	return clip([]phase{
		{"detect", rec.Intent.At}, {"commit", first}, {"fence", fenced}, {"close", closed},
		{"choose", earliest(prepared, promoting)},
		{"drain", promoting}, {"promote", promoted}, {"route", routed}, {"first write", seen.To},
	}, seen)
}

// clip keeps phases in order and within what was seen.
func clip(phases []phase, seen lab.Interval) []phase {
	last := seen.From
	for i, p := range phases {
		if p.end.After(seen.To) {
			p.end = seen.To
		}
		phases[i].end = latest(last, p.end)
		last = phases[i].end
	}
	return phases
}

// addPhases keeps a record and notes how long each phase was.
func (r *Result) addPhases(rec model.Recovery, seen lab.Interval) {
	r.Recoveries = append(r.Recoveries, rec)
	from := seen.From
	for _, p := range phasesOf(rec, seen) {
		add(&r.Phases, p.name, "ms", ms(p.end.Sub(from)))
		from = p.end
	}
}

// earliest is the first of two instants, of which zero is none.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}

func latest(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

package judge

import (
	"maps"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
)

// experience counts the writes through one proxy in a period.
type experience struct{ sent, succeeded, prompt int }

// promptly is the longest time of a write that has met no obstacle.
const promptly = time.Second

// experiences returns the nodes whose clients could not write at all in a period, those whose
// clients always could, and the number of nodes with clients.
func (r *Run) experiences(from, to time.Time, unused []string) (failing, working []string, all int) {
	byNode := map[string]experience{}
	for _, w := range r.Writes {
		isSent, hasSucceeded := isBetween(w.Sent, from, to), isBetween(w.Done, from, to)
		if !(isSent || hasSucceeded) || slices.Contains(unused, w.Node) {
			continue
		}
		e := byNode[w.Node]
		e.sent++
		isPrompt := !w.Done.IsZero() && w.Done.Sub(w.Sent) <= promptly
		if hasSucceeded || isPrompt {
			e.succeeded++
		}
		if isPrompt {
			e.prompt++
		}
		byNode[w.Node] = e
	}
	for _, node := range slices.Sorted(maps.Keys(byNode)) {
		switch e := byNode[node]; {
		case e.succeeded == 0:
			failing = append(failing, node)
		case e.prompt == e.sent:
			working = append(working, node)
		}
	}
	return failing, working, len(byNode)
}

// judgeWrites compares "clients can write" with the clients. A short pause can hide between two
// writes, so a negative answer is false only if it has lasted.
func (r *Run) judgeWrites(s *Sample) {
	from, to := s.At.Add(-r.Delay), s.At.Add(r.Retry)
	if to.After(r.End) {
		return
	}
	failing, working, all := r.experiences(from, to, s.Unused)
	// A new client may only have waited for the end, and an idle one has not noticed the beginning.
	working = slices.DeleteFunc(working, func(node string) bool {
		wroteBefore := func(w Write) bool { return w.Node == node && w.Sent.Before(s.At.Add(-promptly)) }
		wroteSince := func(w Write) bool { return w.Node == node && w.Done.After(s.At) && w.Sent.Before(to) }
		return !slices.ContainsFunc(r.Writes, wroteBefore) || !slices.ContainsFunc(r.Writes, wroteSince)
	})
	possible := s.Writes.Possible
	isFalseAlarm := (possible == model.WritesImpossible && len(working) > 0) ||
		(possible == model.WritesPartly && len(working) == all)
	switch {
	case all == 0:
	case s.Writes.Certainty != model.CertaintyKnown || possible == model.WritesUnknown:
		r.report.Skip(Writes)
	case possible == model.WritesPossible && len(failing) > 0 && !r.haveFaultsChanged(from, to):
		r.report.Refute(Writes, "failing writes", "at %s clients can write, but no write through %v succeeded from %s to %s",
			r.clock(s.At), failing, r.clock(from), r.clock(to))
	case isFalseAlarm && r.hasLasted(s, 2*promptly):
		r.report.Refute(Writes, "false alarm", "at %s the answer is %q, but all writes through %v succeeded since %s: %s",
			r.clock(s.At), possible, working, r.clock(from), s.Writes.Cause)
	default:
		r.report.Confirm(Writes)
	}
}

// hasNewFault reports whether a fault began in a period. Writes may have worked just before it,
// although no client has noticed that.
func (r *Run) hasNewFault(from, to time.Time) bool {
	return slices.ContainsFunc(r.Faults, func(f Fault) bool { return isBetween(f.Begin, from, to) })
}

// haveFaultsChanged also counts the end of a fault, which can uncover another one.
func (r *Run) haveFaultsChanged(from, to time.Time) bool {
	return r.hasNewFault(from, to) || slices.ContainsFunc(r.Faults,
		func(f Fault) bool { return isBetween(f.End, from, to) })
}

// hasLasted reports whether the status has given the same answer for some time.
func (r *Run) hasLasted(s *Sample, d time.Duration) bool {
	for n := range slices.Backward(r.Samples) {
		switch o := &r.Samples[n]; {
		case o.At.After(s.At):
		case o.Writes.Possible != s.Writes.Possible:
			return false
		case s.At.Sub(o.At) >= d:
			return true
		}
	}
	return false
}

// pauseAround returns the last successful write before a time, and the first one after it. They are
// the start and the end of the run if there is none.
func (r *Run) pauseAround(t time.Time) (last, first time.Time) {
	last, first = r.Start, r.End
	for _, w := range r.Writes {
		if isBetween(w.Done, last, t) {
			last = w.Done
		} else if isBetween(w.Done, t, first) {
			first = w.Done
		}
	}
	return last, first
}

// hasTried reports whether clients sent a write in a period.
func (r *Run) hasTried(from, to time.Time) bool {
	return slices.ContainsFunc(r.Writes, func(w Write) bool { return isBetween(w.Sent, from, to) })
}

// judgeOutage compares the recorded time without writes with the clients.
func (r *Run) judgeOutage(rec *model.Recovery) {
	w := rec.Interruption()
	if w == nil || r.hasShiftedClock() || w.From.Before(r.Start) {
		r.report.Skip(Outage)
		return
	}
	last, _ := r.pauseAround(w.From)
	_, first := r.pauseAround(w.To)
	endsEarly := r.hasTried(w.To, first.Add(-r.Retry)) && !r.hasNewFault(w.From.Add(promptly), w.To.Add(r.Retry)) &&
		!r.hasOtherRecovery(rec, w.To, first)
	beginsLate := r.hasTried(last, w.From.Add(-r.Retry)) && len(r.faultsDuring(last, w.From)) == 1 &&
		!r.hasOtherRecovery(rec, last, w.From)
	_, working, all := r.experiences(w.To.Add(-r.Retry-promptly), w.To.Add(-promptly), nil)
	endsLate := w.Took.D() > r.Retry+promptly && all > 0 && len(working) == all
	isOnlyLowerBound, isOnlyUpperBound := w.AtLeast && !w.AtMost, w.AtMost && !w.AtLeast
	switch {
	case (endsEarly || beginsLate) && !isOnlyLowerBound:
		r.report.Refute(Outage, "too short", "%s has no writes from %s to %s, and the clients from %s to %s", rec.Intent.ID,
			r.clock(w.From), r.clock(w.To), r.clock(last), r.clock(first))
	case endsLate && !isOnlyUpperBound:
		r.report.Refute(Outage, "too long", "%s has no writes until %s, but they all succeeded before", rec.Intent.ID,
			r.clock(w.To))
	default:
		r.report.Confirm(Outage)
	}
}

func (r *Run) hasOtherRecovery(rec *model.Recovery, from, to time.Time) bool {
	return slices.ContainsFunc(r.Records, func(o model.Recovery) bool {
		return o.Intent.ID != rec.Intent.ID && !o.Intent.At.After(to) && !o.EndedAt.Before(from)
	})
}

// judgeReadiness compares the last readiness before the death of a primary with its failover. Other
// faults that begin or end around that time prevent a verdict.
func (r *Run) judgeReadiness() {
	for _, f := range r.Faults {
		from, deadline := f.Begin.Add(-r.Delay), f.Begin.Add(2*r.Delay)
		n := slices.IndexFunc(r.Samples, func(s Sample) bool { return !s.At.Before(f.Begin) }) - 1
		if !f.KillsPrimary || n < 0 {
			continue
		}
		isDisturbed := slices.ContainsFunc(r.Faults, func(o Fault) bool {
			return o.Name != f.Name && (isBetween(o.Begin, from, deadline) || isBetween(o.End, from, deadline))
		})
		switch said := r.Samples[n].Readiness; {
		case isDisturbed || !f.overlaps(deadline, deadline) || deadline.After(r.End):
			r.report.Skip(Readiness)
		case said.IsReady():
			r.judgeReady(&f, n, deadline)
		case (said.Level == model.NotReady || said.Level == model.ReadinessOff) && r.hasReadinessLasted(n):
			r.judgeNotReady(&f, said, deadline)
		default:
			r.report.Skip(Readiness)
		}
	}
}

// hasReadinessLasted reports whether a sample repeats the readiness of a moment ago. An obstacle
// that has just appeared can end before the failover needs a decision.
func (r *Run) hasReadinessLasted(n int) bool {
	last := &r.Samples[n]
	return !slices.ContainsFunc(r.Samples[:n], func(s Sample) bool {
		return last.At.Sub(s.At) < 2*promptly && s.Readiness.Level != last.Readiness.Level
	})
}

// judgeReady requires a failover. `n` is the last sample before the fault.
func (r *Run) judgeReady(f *Fault, n int, deadline time.Time) {
	hasStarted := slices.ContainsFunc(r.Samples[n:], func(s Sample) bool {
		return s.At.Before(deadline) && (s.Recovery != nil || s.Primary != r.Samples[n].Primary)
	})
	hasLost := slices.ContainsFunc(r.Writes, func(w Write) bool {
		return w.isLost() && isBetween(w.Done, f.Begin.Add(-r.Delay), deadline)
	})
	switch {
	case !hasStarted:
		r.report.Refute(Readiness, "no failover", "a failover was ready before %q, but none began", f.Name)
	case hasLost && r.Samples[n].Readiness.Level == model.ReadyWithoutLoss:
		r.report.Refute(Readiness, "loss", "a failover was ready without loss before %q, but writes are lost", f.Name)
	default:
		r.report.Confirm(Readiness)
	}
}

// judgeNotReady requires that no automatic failover restores the writes.
func (r *Run) judgeNotReady(f *Fault, said model.Readiness, deadline time.Time) {
	for _, rec := range r.Records {
		isAutomatic := rec.Intent.Kind == model.KindFailover && rec.Intent.Request == ""
		if !isAutomatic || !isBetween(rec.RoutedAt, f.Begin, deadline) {
			continue
		}
		if slices.ContainsFunc(r.Writes, func(w Write) bool { return isBetween(w.Done, rec.RoutedAt, deadline) }) {
			r.report.Refute(Readiness, "false alarm", "%s restored the writes after %q, but the status had said: %s",
				rec.Intent.ID, f.Name, said.Message)
			return
		}
	}
	r.report.Confirm(Readiness)
}

package judge

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// causes returns all causes that a status names.
func (s *Sample) causes() []model.Cause {
	list := slices.Clone(s.Writes.Causes)
	for _, f := range s.Findings {
		list = append(list, f.Causes...)
	}
	for _, no := range s.Readiness.Obstacles {
		list = append(list, no.Causes...)
	}
	return list
}

func (f *Fault) isNamedBy(x model.Cause) bool {
	node, _, _ := strings.Cut(x.Node, ".") // the name of an agent has a random end
	isSubject := len(f.Subjects) == 0 || slices.Contains(f.Subjects, cmp.Or(string(x.Server), node))
	return isSubject && slices.Contains(f.Causes, x.Kind)
}

// lasting are the causes that can remain after the end of their fault, until somebody repairs them.
var lasting = []topology.CauseKind{topology.CauseReadOnly, topology.CauseAcknowledgement, topology.CauseNotReceiving,
	topology.CauseStoppedByPerson}

// oldestEvidence is the age from which evidence no longer supports a known cause.
const oldestEvidence = time.Minute

// judgeCauses requires a fault for each known cause, at the time of its evidence.
func (r *Run) judgeCauses(s *Sample) {
	for _, x := range s.causes() {
		from := x.SeenAt
		if oldest := s.At.Add(-oldestEvidence); from.Before(oldest) || r.hasShiftedClock() {
			from = oldest
		}
		if slices.Contains(lasting, x.Kind) {
			from = r.Start
		}
		isTrue := slices.ContainsFunc(r.faultsDuring(from.Add(-r.Delay), s.At), func(f Fault) bool {
			return f.isNamedBy(x) || slices.Contains(f.Effects, x.Kind)
		})
		switch {
		case x.Certainty != model.CertaintyKnown:
			r.report.Skip(Cause)
		case isTrue:
			r.report.Confirm(Cause)
		case slices.Contains(r.Noise, x.Kind):
			r.report.Skip(Cause)
		default:
			r.report.Refute(Cause, string(x.Kind), "at %s this is named for %s%s, as seen at %s, but no fault has caused it. %s",
				r.clock(s.At), x.Server, x.Node, r.clock(x.SeenAt), cmp.Or(x.Error, s.Next.Cause))
		}
	}
}

// judgeSingleFault notes when the cause of each fault was named that was alone for [NamingAim].
func (r *Run) judgeSingleFault() {
	for _, f := range r.Faults {
		deadline := f.Begin.Add(NamingAim)
		isAlone := len(r.faultsDuring(f.Begin, deadline)) == 1
		if len(f.Causes) == 0 || !isAlone || !f.overlaps(deadline, deadline) {
			continue
		}
		n := slices.IndexFunc(r.Samples, func(s Sample) bool {
			return isBetween(s.At, f.Begin, deadline) && slices.ContainsFunc(s.causes(), f.isNamedBy)
		})
		naming := Naming{Fault: f.Name, IsNamed: n >= 0}
		if naming.IsNamed {
			naming.After = r.Samples[n].At.Sub(f.Begin)
		}
		r.report.Namings = append(r.report.Namings, naming)
	}
	for _, rec := range r.Records {
		before := r.faultsDuring(r.Start, rec.Intent.At)
		isAutomatic := rec.Intent.Kind == model.KindFailover && rec.Intent.Request == ""
		if isAutomatic && len(before) == 1 && before[0].KeepsPrimary {
			r.report.Refute(Cause, "useless failover", "%s follows %q: %s", rec.Intent.ID, before[0].Name, rec.Intent.Reason)
		}
	}
}

// Kinds returns the kinds of causes that a text lists, separated by spaces.
func Kinds(words string) (list []topology.CauseKind) {
	for word := range strings.FieldsSeq(words) {
		list = append(list, topology.CauseKind(word))
	}
	return list
}

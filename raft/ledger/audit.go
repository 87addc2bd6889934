package ledger

import (
	"maps"
	"slices"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
)

// hasFullAudit reports whether the entries for operations have reasons and results. The previous
// release must get the same events from the same log.
func (s *State) hasFullAudit() bool { return s.Has(featureFullAudit) }

// withReason adds what a person has typed for the audit log.
func (s *State) withReason(x event.Event, reason string) event.Event {
	if reason != "" && s.hasFullAudit() {
		details := map[string]string{"reason": phrase.Clip(reason, keptMessage)}
		maps.Copy(details, x.Details)
		x.Details = details
	}
	return x
}

// actionOn names what a person has done to an operation.
func actionOn(old, op *model.Operation) string {
	switch {
	case old.State == "" && op.State == model.OperationScheduled:
		return "Scheduled"
	case old.State == "":
		return "Started"
	case op.IsCancelling || op.State == model.OperationCancelled:
		return "Cancelled"
	case op.State == model.OperationPaused:
		return "Paused"
	default:
		return "Resumed"
	}
}

func detailsOf(op *model.Operation) map[string]string {
	return map[string]string{"operation": op.ID, "kind": string(op.Kind), "state": string(op.State)}
}

// noteResult adds the end of an operation to the entry of the person who has started it.
func (s *State) noteResult(op *model.Operation) {
	l := *s.Events
	for _, list := range []*[]event.Event{&l.Audit, &l.List} {
		n := slices.IndexFunc(*list, func(x event.Event) bool {
			return x.Kind == event.OperationChanged && x.Details["operation"] == op.ID && x.By != ""
		})
		if n >= 0 {
			*list = slices.Clone(*list)
			x := &(*list)[n]
			x.Details = maps.Clone(x.Details)
			x.Details["result"] = phrase.Clip(string(op.State)+phrase.Colon(op.Message), keptCommand)
			s.Events = &l
			return
		}
	}
}

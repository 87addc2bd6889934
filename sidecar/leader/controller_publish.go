package leader

import (
	"context"
	"log/slog"
	"reflect"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/sidecar/leader/survey"
	"github.com/remora-ha/remora/sidecar/overview"
)

// recordExamination stores the verdict for the status and logs what has changed.
func (ctl *Controller) recordExamination(v model.Examination, c *assess.Cluster) {
	ctl.unreachable.note(ctl.cluster, c.UnreachableBySidecar())
	ctl.mu.Lock()
	before, isFirst := ctl.examination.State, ctl.examination.Cluster == ""
	ctl.examination, ctl.examinationAt = v, c.Snapshot.TakenAt
	ctl.mu.Unlock()
	ctl.memory.NoteServers(&c.Snapshot, c.NextClaims())
	ctl.runner.Attempts.ForgetRestarted(&c.Snapshot)
	ctl.repairs.overrides.note(c)
	if now := (preflightInputs{c.PrimaryAddr, c.Policy, xslices.Map(c.Servers, (*assess.Server).BootID)}); !reflect.DeepEqual(now,
		ctl.lastPreflight) {
		ctl.lastPreflight = now
		ctl.Tests.Outdate(c.Addresses())
	}
	ctl.memory.NoteWrites(v.Writes.Possible, c.Snapshot.TakenAt)
	ctl.Overview.Set(overview.Of(c, &v))
	ctl.Examined.Notify()
	appeared, gone := ctl.memory.UpdateFindings(v.Findings, c.Snapshot.TakenAt)
	findings, calmed := withoutPages(c, v.Findings)
	if isFirst || len(appeared)+len(gone) > 0 || calmed != ctl.calmedFindings {
		ctl.calmedFindings = calmed
		ctl.Recorder.Observe(ctl.cluster, ctl.memory.Recordable(ctl.cluster, findings), c.Snapshot.TakenAt)
	}
	if v.State != before {
		ctl.Log.Log(context.Background(), levelOf(v.State), "cluster state changed", "state", v.State, "before", before)
	}
	ctl.logSentence(v.Decision.Message)
	for _, f := range appeared {
		ctl.Log.Log(context.Background(), levelOfFinding(&f), "finding appeared", "finding", f.Code,
			"server", f.Server, "message", f.Message)
	}
	for _, n := range gone {
		ctl.Log.Info("finding cleared", "finding", n.Code, "server", n.Server)
	}
}

// preflightInputs is what must stay the same between two preflights.
type preflightInputs struct {
	primary topology.Addr
	policy  policy.Policy
	runs    []string
}

// levelOf is an error if clients cannot write, and a warning if an operator has something to do.
func levelOf(s model.State) slog.Level {
	switch s {
	case model.StateWriterDown, model.StateWritesBlocked:
		return slog.LevelError
	case model.StateUnknown, model.StateDegraded, model.StateNotReady:
		return slog.LevelWarn
	default:
		return slog.LevelInfo
	}
}

func levelOfFinding(x *model.Finding) slog.Level {
	switch {
	case x.IsPlanned || x.Priority >= diagnosis.Advice:
		return slog.LevelInfo
	case x.Priority == diagnosis.Urgent:
		return slog.LevelError
	}
	return slog.LevelWarn
}

// logSentence logs the sentence of a decision if more than its durations has changed.
func (ctl *Controller) logSentence(sentence string) {
	if sentence == ctl.sentence {
		return
	}
	ctl.sentence = sentence
	if g := phrase.WithoutMeasurements(sentence); g != ctl.loggedSentence {
		ctl.loggedSentence = g
		ctl.Log.Info("decision changed", "decision", sentence)
	}
}

// setSentence replaces the sentence in the status until the next cycle.
func (ctl *Controller) setSentence(sentence string) {
	ctl.mu.Lock()
	ctl.examination.Decision.Message = sentence
	ctl.mu.Unlock()
	ctl.logSentence(sentence)
}

// LastExamination returns the result of the last cycle.
func (ctl *Controller) LastExamination() model.Examination {
	ctl.mu.Lock()
	defer ctl.mu.Unlock()
	return ctl.examination
}

// ExaminationFor returns the verdict to show beside the readings of an input. A step of a recovery
// can delay the next cycle by seconds, so the input is then examined again.
func (ctl *Controller) ExaminationFor(c model.Input) model.Examination {
	ctl.mu.Lock()
	v, age := ctl.examination, time.Since(ctl.examinationAt)
	ctl.mu.Unlock()
	if c.Intent == nil || age < survey.IdleCycle {
		return v
	}
	return explain.Examine(assess.Of(new(ctl.WithLeaderState(c))))
}

// withoutPages lowers the priority of the most urgent findings for their events, if another tool or
// a person is responsible. It also returns their number.
func withoutPages(c *assess.Cluster, findings []model.Finding) (list []model.Finding, calmed int) {
	list = slices.Clone(findings)
	for n := range list {
		if x := &list[n]; x.Priority == 1 && (c.Observed || c.Downtime(x.Server) != nil) {
			x.Priority, calmed = 2, calmed+1
		}
	}
	return list, calmed
}

package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/internal/xslices"
)

// StateOf computes the state of a cluster from its findings and whether clients can write.
func StateOf(c *assess.Cluster, v *model.Examination) model.State {
	switch in := c.Intent; {
	case in != nil && in.Kind == model.KindSwitchover:
		return model.StateSwitchingOver
	case in != nil:
		return model.StateFailingOver
	case c.PrimaryAddr == "":
		return model.StateUnadopted
	case c.IsDead(c.PrimaryAddr):
		return model.StateWriterDown
	}
	isPlanned := func(x model.Finding) bool { return x.IsPlanned }
	isNotReady := v.Readiness.Level == model.NotReady
	switch possible := v.Writes.Possible; {
	case possible == model.WritesImpossible:
		return model.StateWritesBlocked
	case possible == model.WritesUnknown:
		return model.StateUnknown
	case possible == model.WritesPartly, slices.ContainsFunc(v.Findings, needsWork):
		return model.StateDegraded
	case isNotReady && len(unplannedObstacles(c, v.Readiness)) > 0:
		return model.StateNotReady
	case isNotReady, slices.ContainsFunc(v.Findings, isPlanned):
		return model.StateMaintenance
	}
	return model.StateHealthy
}

func needsWork(x model.Finding) bool { return x.Priority < Advice && !x.IsPlanned }

// Summary describes the situation of a cluster in a few words: why clients cannot write, or else
// the most urgent finding that needs work.
func Summary(state model.State, w model.Writes, findings []model.Finding, open *model.Intent) string {
	switch {
	case open != nil && open.Kind == model.KindSwitchover:
		return fmt.Sprintf("Switching over from %s to %s", open.From, open.To)
	case open != nil:
		return fmt.Sprintf("Failing over from %s to %s", open.From, open.To)
	case !w.Possible.IsNormal():
		first, _, _ := strings.Cut(w.Cause, ". ")
		return strings.TrimSuffix(first, ".")
	case slices.ContainsFunc(findings, needsWork):
		x, _ := xslices.Find(findings, needsWork)
		return cmp.Or(x.GroupTitle, x.Title)
	default:
		return string(state)
	}
}

// StoppedSince returns since when an answer is true; zero if that is not known.
func StoppedSince(c *assess.Cluster, p model.Possible) time.Time {
	s := c.ObservedWriter.Writes.Next(p, c.Snapshot.TakenAt)
	switch in := c.Intent; {
	case p == model.WritesUnknown:
		return s.Unknown
	case p == model.WritesPartly:
		return s.Some
	case !s.All.IsZero():
		return s.All
	case in != nil && !c.IsNewRouteCommitted(): // an earlier leader began the recovery
		if in.LastWritable.IsZero() {
			return c.Snapshot.FirstHeldAfter(in.At)
		}
		return c.LocalTime(in.LastWritable)
	case c.IsDead(c.PrimaryAddr) && c.Primary.IsWritableOrTop():
		return c.Primary.ReadAt
	}
	return time.Time{}
}

// Warnings returns what an operator must see even if clients can write: dead servers, and what
// prevents the next failover.
func Warnings(c *assess.Cluster, v *model.Examination) (list []string) {
	for _, x := range v.Findings {
		if x.Code == "ReplicaDead" && !x.IsPlanned {
			list = append(list, fmt.Sprintf("%s of %s is dead.", x.Server, c.Snapshot.Cluster))
		}
	}
	if r := v.Readiness; r.Level == model.NotReady && !c.NeedsFailover() {
		list = append(list, fmt.Sprintf("%s cannot fail over right now: %s.", c.Snapshot.Cluster,
			decision.MainObstacle(r.Obstacles)))
	}
	writes := slices.DeleteFunc(slices.Clone(c.LongStatements()), model.Load.ChangesSchema)
	if len(writes) > 0 && v.Writes.Possible != model.WritesImpossible {
		list = append(list, fmt.Sprintf("Primary %s of %s has not finished %s after %s.", c.PrimaryAddr, c.Snapshot.Cluster,
			phrase.List(xslices.Map(writes, model.Load.String)), phrase.Duration(model.LongStatement)))
	}
	for _, warning := range v.Readiness.Warnings {
		list = append(list, fmt.Sprintf("%s: %s.", c.Snapshot.Cluster, warning))
	}
	return list
}

// Adviser checks and describes proposed actions.
type Adviser func(*assess.Cluster, []advice.Action) []advice.Action

// NextStep selects the most urgent problem. The actions of the verdict must have passed `advise`.
func NextStep(c *assess.Cluster, v *model.Examination, advise Adviser) (next model.NextStep) {
	var review []advice.Action
	hasKnownLoss := false
	for n := range c.Losses {
		r := &c.Losses[n]
		next.Losses = append(next.Losses, r.Notice(c.Snapshot.Cluster))
		isKnown := r.Loss().Certainty == model.CertaintyKnown
		if isKnown || !hasKnownLoss {
			review = []advice.Action{advice.ReviewLoss.Now().Using("remora recovery show " + r.Intent.ID)}
		}
		hasKnownLoss = hasKnownLoss || isKnown
	}
	next.Work = describeWork(c)
	x, hasFinding := mainFinding(v.Findings)
	obstacles := unplannedObstacles(c, v.Readiness)
	switch {
	case !v.Writes.Possible.IsNormal():
		next.Cause, next.Actions = v.Writes.Cause, v.Writes.Actions
	case c.Intent != nil:
		next.Actions = advise(c, []advice.Action{advice.Wait.Now().Saying("Remora is finishing the %s", c.Intent.Kind)})
	case hasFinding && (x.Priority <= broken || !hasKnownLoss):
		next.Code, next.Cause, next.Actions = x.Code, describeGroup(x, v.Findings), x.Actions
	case review != nil:
		next.Actions = advise(c, review)
	case v.Readiness.Level == model.NotReady && len(obstacles) > 0:
		no := decision.MainReason(obstacles)
		next.Cause, next.Actions = phrase.Sentence(no.Message), advise(c, []advice.Action{actionOf(no)})
	case v.State == model.StateMaintenance:
		next.Actions = advise(c, []advice.Action{awaitWork(c)})
	}
	return next
}

// mainFinding returns the cause of the most urgent finding that needs work. Among equal findings,
// it prefers one for which Remora has a command.
func mainFinding(findings []model.Finding) (model.Finding, bool) {
	list := xslices.Filter(findings, func(x model.Finding) bool { return !x.IsPlanned })
	first, ok := xslices.Find(list, needsWork)
	code := cmp.Or(first.Cause, first.Code)
	list = xslices.Filter(list, func(x model.Finding) bool { return x.Code == code })
	if x, found := xslices.Find(list, func(x model.Finding) bool {
		return slices.ContainsFunc(x.Actions, func(a advice.Action) bool { return a.Cost == advice.ReplacesData })
	}); found {
		return x, ok
	}
	return append(list, first)[0], ok
}

// describeGroup returns the message of a finding, and names the other subjects with the same code.
func describeGroup(x model.Finding, findings []model.Finding) string {
	var others []string
	for _, o := range findings {
		if o.Code == x.Code && o.Subject() != x.Subject() {
			others = appendNew(others, o.Subject())
		}
	}
	return phrase.Sentence(x.Message) + phrase.When(len(others) > 0, " This also affects %s.", phrase.List(others))
}

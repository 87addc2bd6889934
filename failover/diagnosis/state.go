package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/advice"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/internal/xslices"
)

// StateOf computes the state of a cluster from its findings and whether clients can write.
func StateOf(c *assess.Cluster, v *failover.Verdict) failover.State {
	switch in := c.Intent; {
	case in != nil && in.Kind == failover.KindSwitchover:
		return failover.StateSwitchingOver
	case in != nil:
		return failover.StateFailingOver
	case c.PrimaryAddr == "":
		return failover.StateUnadopted
	case c.Dead(c.PrimaryAddr):
		return failover.StateWriterDown
	}
	needsWork := func(x failover.Finding) bool { return x.Priority < Advice }
	switch possible := v.Writes.Possible; {
	case possible == failover.WritesImpossible:
		return failover.StateWritesBlocked
	case possible == failover.WritesUnknown:
		return failover.StateUnknown
	case possible == failover.WritesPartly, slices.ContainsFunc(v.Findings, needsWork):
		return failover.StateDegraded
	case v.Readiness.Level == failover.NotReady:
		return failover.StateNotReady
	}
	return failover.StateHealthy
}

// Summary describes the situation of a cluster in a few words: why clients cannot write, or else
// the most urgent finding that needs work.
func Summary(state failover.State, w failover.Writes, findings []failover.Finding, open *failover.Intent) string {
	switch {
	case open != nil && open.Kind == failover.KindSwitchover:
		return fmt.Sprintf("Switching over from %s to %s", open.From, open.To)
	case open != nil:
		return fmt.Sprintf("Failing over from %s to %s", open.From, open.To)
	case !w.Possible.IsNormal() && w.Cause != "":
		first, _, _ := strings.Cut(w.Cause, ". ")
		return strings.TrimSuffix(first, ".")
	case len(findings) > 0 && findings[0].Priority < Advice:
		return cmp.Or(findings[0].GroupTitle, findings[0].Title)
	default:
		return string(state)
	}
}

// StoppedSince returns since when an answer is true; zero if that is not known.
func StoppedSince(c *assess.Cluster, p failover.Possible) time.Time {
	s := c.ObservedWriter.Writes.Next(p, c.Snapshot.TakenAt)
	switch in := c.Intent; {
	case p == failover.WritesUnknown:
		return s.Unknown
	case p == failover.WritesPartly:
		return s.Some
	case !s.All.IsZero():
		return s.All
	case in != nil && !c.Routed(): // an earlier leader began the recovery
		if held, _ := WriteInterruption(c); in.LastWritable.IsZero() {
			return held
		}
		return c.LocalTime(in.LastWritable)
	case c.Dead(c.PrimaryAddr) && c.Primary.Writable():
		return c.Primary.ReadAt
	}
	return time.Time{}
}

// Warnings returns what an operator must see even if clients can write: dead servers, and what
// prevents the next failover.
func Warnings(c *assess.Cluster, v *failover.Verdict) (list []string) {
	for _, x := range v.Findings {
		if x.Code == "ReplicaDead" && c.Downtime(x.Instance) == nil {
			list = append(list, fmt.Sprintf("%s of %s is dead.", x.Instance, c.Snapshot.Cluster))
		}
	}
	if r := v.Readiness; r.Level == failover.NotReady && !NeedsFailover(c) {
		list = append(list, fmt.Sprintf("%s cannot fail over right now: %s.", c.Snapshot.Cluster,
			MainObstacle(r.Obstacles)))
	}
	for _, warning := range v.Readiness.Warnings {
		list = append(list, fmt.Sprintf("%s: %s.", c.Snapshot.Cluster, warning))
	}
	return list
}

// describeLoss returns a part of a sentence: "lost 3 transactions in failover main-7"; empty
// without a loss.
func describeLoss(r *failover.Recovery) string {
	what := "lost " + r.Loss().Summary
	if r.KnownLoss() == 0 {
		what = "may have lost transactions"
	}
	return phrase.When(r.Loss().HasLoss, "%s in %s %s", what, r.Intent.Kind, r.Intent.ID)
}

// NextStep selects the most urgent problem. Its actions are those of the verdict, or proposals.
func NextStep(c *assess.Cluster, v *failover.Verdict) (next failover.NextStep) {
	var review []advice.Action
	for n := range c.Losses {
		if r := &c.Losses[n]; describeLoss(r) != "" {
			next.Losses = append(next.Losses, failover.LossNotice{Recovery: r.Intent.ID, Certainty: failover.CertaintyKnown,
				Message: fmt.Sprintf("Cluster %s %s.", c.Snapshot.Cluster, describeLoss(r))})
			review = []advice.Action{advice.ReviewLoss.Now().Using("remora recoveries " + r.Intent.ID)}
		}
	}
	x, needsWork := mainFinding(c, v.Findings)
	switch {
	case !v.Writes.Possible.IsNormal():
		next.Cause, next.Actions = v.Writes.Cause, v.Writes.Actions
	case c.Intent != nil:
		next.Actions = []advice.Action{advice.Wait.Now().Saying("Remora is finishing the %s", c.Intent.Kind)}
	case needsWork && (x.Priority <= broken || review == nil):
		next.Code, next.Cause, next.Actions = x.Code, describeGroup(x, v.Findings), x.Actions
	case review != nil:
		next.Actions = review
	case v.Readiness.Level == failover.NotReady:
		no := MainReason(v.Readiness.Obstacles)
		next.Cause, next.Actions = phrase.Sentence(no.Message), []advice.Action{actionOf(no)}
	}
	return next
}

// mainFinding returns the cause of the most urgent finding that needs work. Among equal findings,
// it prefers one for which Remora has a command.
func mainFinding(c *assess.Cluster, findings []failover.Finding) (failover.Finding, bool) {
	list := xslices.Filter(findings, func(x failover.Finding) bool { return c.Downtime(x.Instance) == nil })
	first, ok := xslices.Find(list, func(x failover.Finding) bool { return x.Priority < Advice })
	code := cmp.Or(first.Cause, first.Code)
	list = xslices.Filter(list, func(x failover.Finding) bool { return x.Code == code })
	if x, found := xslices.Find(list, func(x failover.Finding) bool {
		return slices.ContainsFunc(x.Actions, func(a advice.Action) bool { return a.Cost == advice.ReplacesData })
	}); found {
		return x, ok
	}
	return append(list, first)[0], ok
}

// describeGroup returns the message of a finding, and names the other subjects with the same code.
func describeGroup(x failover.Finding, findings []failover.Finding) string {
	var others []string
	for _, o := range findings {
		if o.Code == x.Code && o.Subject() != x.Subject() {
			others = appendNew(others, o.Subject())
		}
	}
	return phrase.Sentence(x.Message) + phrase.When(len(others) > 0, " This also affects %s.", phrase.List(others))
}

// MainObstacle describes the most useful of the reasons against a failover.
func MainObstacle(list []failover.Refusal) string {
	if MainReason(list).Rule == "anti_flap" { // this follows every failover; the refusal has the details
		return "the last failover was too recent"
	}
	return MainReason(list).Message
}

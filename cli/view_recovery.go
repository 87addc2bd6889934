package cli

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
)

// viewRecoveries lists the history, newest first. `durability` is by cluster.
func viewRecoveries(p *page, list []model.Recovery) {
	if len(list) == 0 {
		p.say(0, plain, "There have been no failovers or switchovers.")
		return
	}
	t := &table{head: []string{"ID", "CLUSTER", "KIND", "FROM → TO", "STARTED", "OUTCOME", "WRITES IMPOSSIBLE FOR",
		"LOST", "SEEN BY"}}
	for i := range list {
		r := &list[i]
		ack := ""
		if r.Acknowledged != nil {
			ack = r.Acknowledged.By
		}
		var lost any = ""
		if loss := r.Loss(); loss.HasLoss {
			lost = cell{loss.Summary, bad}
		}
		t.add(r.Intent.ID, r.Intent.Cluster, kindInWords(&r.Intent), fromTo(&r.Intent, r.To), p.instant(r.Intent.At),
			outcomeOf(r), impossibleFor(r), lost, ack)
	}
	p.table(0, t)
}

func kindInWords(in *model.Intent) string {
	if in.Kind == model.KindSuppressed {
		return "suppressed failover"
	}
	return in.Title()
}

func outcomeOf(r *model.Recovery) cell {
	switch text := string(r.Outcome); {
	case r.Intent.Kind == model.KindOutage:
		return cell{"no failover", bad}
	case r.Intent.Kind == model.KindSuppressed:
		return cell{"not started", bad}
	case r.Outcome == model.Succeeded:
		return cell{text, good}
	case r.Outcome == model.NoCommit, r.Outcome == model.RolledBack, r.Outcome == model.Aborted:
		return cell{text, bad}
	default:
		return cell{text, warn}
	}
}

// viewRecovery shows the summary of a recovery. With verbose, it also shows times, evidence and
// steps.
func viewRecovery(p *page, r *model.Recovery, sum recoverySummary, verbose bool) {
	in := &r.Intent
	p.row(0, cell{phrase.Capitalize(kindInWords(in)) + " of " + in.Cluster + ":", bold},
		cell{fromTo(in, r.To) + ",", bold}, outcomeOf(r))
	p.label("Cause", plain, sum.Cause)
	if in.Kind == model.KindOutage || in.Kind == model.KindSuppressed {
		p.label("Reason", plain, phrase.Sentence(r.Error))
	} else {
		p.label("Error", bad, r.Error)
	}
	p.label("Writes", plain, writesWords(p, r))
	lost := plain
	if sum.some {
		lost = bad
	}
	p.label("Lost", lost, sum.Lost)
	p.label("CDC", plain, sum.Published)
	p.label("Note", warn, r.DescribeStrangers())
	for n, line := range sum.Now {
		p.label(phrase.When(n == 0, "Now"), plain, line)
	}
	if a := r.Acknowledged; a != nil {
		p.label("Seen by", plain, joined(": ", fmt.Sprintf("%s at %s", a.By, p.instant(a.At)), a.Comment))
	}
	if !verbose {
		viewHookResults(p, r)
		p.say(0, dim, "For steps and evidence, add --verbose.")
		return
	}
	viewRecord(p, r)
	viewHookResults(p, r)
}

// viewRecord shows times, evidence and steps.
func viewRecord(p *page, r *model.Recovery) {
	in := &r.Intent
	p.heading("Record")
	fact := func(name, value string) {
		if value != "" {
			p.say(2, plain, "%-10s %s", name, value)
		}
	}
	fact("recovery", in.ID)
	fact("finding", string(in.Code))
	fact("by", in.By)
	if in.Epoch > 0 { // 0: stopped before it started
		fact("epoch", fmt.Sprint(in.Epoch))
	}
	fact("started", p.instant(in.At))
	fact("routed", after(in.At, r.RoutedAt))
	fact("ended", after(in.At, r.EndedAt))
	if len(in.Evidence) > 0 {
		p.heading("Evidence")
		for _, e := range in.Evidence {
			p.say(2, plain, "- %s", e)
		}
	}
	if len(r.Steps) > 0 {
		p.heading("Steps")
		steps := slices.Clone(r.Steps)
		slices.SortStableFunc(steps, func(a, b model.StepResult) int { return a.Started.Compare(b.Started) })
		p.table(2, stepTable(in.At, steps))
	}
}

// after formats a time relative to the start of the recovery.
func after(started, t time.Time) string {
	return phrase.When(!t.IsZero(), "%s later", phrase.Duration(t.Sub(started)))
}

func stepTable(started time.Time, steps []model.StepResult) *table {
	t := &table{head: []string{"AT", "TOOK", "STEP", "NODE", "RESULT"}}
	for _, s := range steps {
		t.add("+"+phrase.Duration(s.Started.Sub(started)), phrase.Duration(s.Took.D()), s.Step.String(),
			s.Node, stepOutcome(s))
	}
	return t
}

func stepOutcome(s model.StepResult) cell {
	switch {
	case s.Step.OnlyWaits:
		return cell{"waited: " + s.Step.Reason, warn}
	case s.Error == "":
		return cell{"done", good}
	case s.Step.Optional:
		return cell{"failed (optional step): " + s.Error, warn}
	default:
		return cell{"failed: " + s.Error, bad}
	}
}

// viewProgress shows one step of a running recovery.
func viewProgress(p *page, started time.Time, s model.StepResult) {
	p.row(2, cell{fmt.Sprintf("%8s", "+"+phrase.Duration(s.Started.Sub(started))), dim}, s.Step.String()+":",
		stepOutcome(s), cell{fmt.Sprintf("(%s on %s)", phrase.Duration(s.Took.D()), s.Node), dim})
}

// viewEnd shows the result of a recovery in one sentence, and what was lost.
func viewEnd(p *page, r *model.Recovery) {
	in, text, t := &r.Intent, fromTo(&r.Intent, r.To), good
	switch r.Outcome {
	case model.Aborted:
		text, t = fmt.Sprintf("%s was cancelled before it started; %s is still the primary", in.Kind, orNobody(in.From)), bad
		if in.Epoch > 0 { // it was running when the fleet's data was saved
			text = fmt.Sprintf("%s from %s has an unknown result", in.Kind, orNobody(in.From))
		}
	case model.RolledBack:
		text, t = fmt.Sprintf("%s to %s was rolled back; %s is still the primary", in.Kind, orNobody(in.To),
			orNobody(in.From)), bad
	}
	p.row(0, cell{in.Cluster + ":", bold}, cell{text + writesImpossible(r) + ", recovery " + in.ID, t})
	if t == bad {
		p.say(2, plain, "Cause: %s", cmp.Or(r.Error, "not recorded"))
	}
	for _, l := range r.Lost {
		p.say(2, bad, "Lost: %s", l)
	}
	if r.PendingHooks != "" {
		p.say(2, plain, "The %s hooks are running. To see their output, run `remora recovery show %s`.", r.PendingHooks, in.ID)
	}
}

// viewOtherTarget prints why a recovery has promoted another server than the plan named, if it did.
func viewOtherTarget(p *page, r *model.Recovery, planned topology.Addr) {
	if planned == "" || !r.Outcome.HasPromoted() || r.To == planned {
		return
	}
	why := "the servers changed between the plan and the start"
	for _, s := range r.Steps {
		if s.Step.Kind == model.Retarget {
			why = s.Step.Reason
		}
	}
	p.say(2, plain, "The plan named %s, but %s was promoted, because %s.", planned, r.To, why)
}

package cli

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
)

// viewExamination shows the findings and the decision for a snapshot.
func viewExamination(p *page, v *model.Examination) {
	p.row(0, cell{"Cluster " + v.Cluster + ":", bold}, strings.TrimPrefix(v.Decision.Message, v.Cluster+": "))
	p.heading("Findings: %s", cmp.Or(phrase.When(len(v.Findings) > 0, "%d", len(v.Findings)), "none"))
	viewFindings(p, 2, v.Findings, nil, true)
	viewDecision(p, &v.Decision)
	viewPlan(p, v.Plan)
	if len(v.Repairs) > 0 {
		p.heading("Repairs")
		for _, s := range v.Repairs {
			viewStep(p, 2, "-", s)
		}
	}
}

func viewDecision(p *page, d *model.Decision) {
	p.heading("Decision")
	switch {
	case d.Intent != nil:
		p.row(2, cell{string(d.Intent.Kind), warn}, cell{fromTo(d.Intent, d.Intent.To), bold})
		if d.Intent.Reason != "" {
			p.say(4, plain, "%s", d.Intent.Reason)
		}
		for _, e := range d.Intent.Evidence {
			p.say(4, dim, "- %s", e)
		}
	case d.Wait:
		p.say(2, warn, "wait and recheck")
	default:
		p.say(2, plain, "start nothing")
	}
	viewChecks(p, d.Checks)
	viewCandidates(p, d.Candidates)
	if len(d.Refusals) > 0 {
		p.heading("Refusals")
		viewRefusals(p, 2, d.Refusals)
		viewForce(p, 2, d.Refusals)
	}
	viewLoss(p, d.Loss)
}

func viewChecks(p *page, checks []model.Check) {
	if len(checks) == 0 {
		return
	}
	p.heading("Checks")
	for _, c := range checks {
		mark := cell{"✓", good}
		if !c.OK {
			mark = cell{"✗", bad}
		}
		p.row(2, mark, c.Name+":", c.Message)
	}
}

func viewCandidates(p *page, list []model.Candidate) {
	if len(list) == 0 {
		return
	}
	p.heading("Candidates, best first")
	for n, c := range list {
		fit := cell{"fit", good}
		if !c.Eligible {
			fit = cell{"not fit", warn}
		}
		p.row(2, cell{fmt.Sprintf("%d.", n+1), dim}, cell{string(c.Addr), bold}, fit)
		if len(c.Rank) > 0 {
			p.say(5, plain, "reasons for this rank: %s", strings.Join(c.Rank, "; "))
		}
		viewRefusals(p, 5, c.Refusals)
		viewForce(p, 5, c.Refusals)
	}
}

func viewLoss(p *page, loss []string) {
	if len(loss) == 0 {
		return
	}
	p.heading("Expected loss")
	for _, l := range loss {
		p.say(2, bad, "- %s", l)
	}
}

func viewPlan(p *page, plan []model.Stage) {
	if len(plan) == 0 {
		return
	}
	p.heading("Plan")
	for n, stage := range plan {
		for i, s := range stage {
			number := fmt.Sprintf("%d.", n+1)
			if i > 0 {
				number = strings.Repeat(" ", len(number)-1) + "+"
			}
			viewStep(p, 2, number, s)
		}
	}
}

func viewStep(p *page, in int, mark string, s model.Step) {
	extra := joined("; ", phrase.When(s.Wait > 0, "up to %s", phrase.Duration(s.Wait.D())), phrase.When(s.Optional,
		"may fail"))
	p.row(in, cell{mark, dim}, s, cell{phrase.When(extra != "", "(%s)", extra), dim})
	if s.Reason != "" {
		p.say(in+4, dim, "%s", s.Reason)
	}
	for _, e := range s.Effects {
		p.say(in+4, dim, "It %s.", e.Message)
	}
}

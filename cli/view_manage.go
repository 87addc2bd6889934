package cli

import (
	"slices"
	"strings"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/condition"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/internal/xslices"
)

// viewManageDryRun shows the plan, or else only what prevents it.
func viewManageDryRun(p *page, cluster string, r api.ManageRequest, plan *api.ManageReply) {
	if len(plan.Refusals) == 0 {
		p.say(0, good, "Remora is ready to manage %s. Nothing was changed.", cluster)
		viewManagePlan(p, plan)
		viewRemaining(p, plan.Adoption.Remaining, "They can wait until Remora manages the cluster.")
		p.say(0, plain, "To continue, run: remora cluster manage %s%s", cluster, phrase.When(r.Force, " --force"))
		return
	}
	p.say(0, bad, "Remora cannot manage %s yet. Nothing was changed.", cluster)
	viewRefusals(p, 2, xslices.Filter(plan.Refusals, func(no model.Refusal) bool {
		return no.Rule != model.RuleDoctor || !r.Corrects // the remaining findings have its errors
	}))
	if r.DryRun {
		viewManagePlan(p, plan)
	}
	needsRestart := slices.ContainsFunc(plan.Adoption.Remaining, func(f diagnostics.Finding) bool {
		return f.Severity == diagnostics.Error && isOnlyOptions(f)
	})
	viewRemaining(p, xslices.Filter(plan.Adoption.Remaining, func(f diagnostics.Finding) bool {
		return f.Severity == diagnostics.Error || (needsRestart && isOnlyOptions(f)) // one restart for all lines
	}), "Then restart one server at a time. The primary starts read-only, so run `SET GLOBAL read_only=0` there.")
}

func isOnlyOptions(f diagnostics.Finding) bool {
	return len(f.Advice.Options) > 0 && len(f.Advice.Statements) == 0
}

// viewManagePlan shows the corrections together with the other changes of each place.
func viewManagePlan(p *page, plan *api.ManageReply) {
	all := api.ManageReply{ManagePlan: model.ManagePlan{Warnings: plan.Warnings}}
	for _, step := range plan.Adoption.AdminSteps {
		all.Changes = append(all.Changes, model.ManageChange{Node: step.Target,
			Description: "as an admin: " + strings.Join(step.Statements, "; ")})
	}
	for _, fix := range plan.Adoption.Fixes {
		for _, s := range fix.Settings {
			change := model.ManageChange{Node: fix.Proxy, Description: "set " + s.Name + " to " + s.Value + " for all hostgroups"}
			if fix.Proxy == "" {
				change = model.ManageChange{Node: string(fix.Server),
					Description: s.Statement() + phrase.When(fix.RestartsApplier, ", and restart the SQL thread")}
			}
			all.Changes = append(all.Changes, change)
		}
	}
	all.Changes = append(all.Changes, plan.Changes...)
	viewChanges(p, &all, true)
}

// viewRemaining shows what needs a person. The lines for each option file come together, and
// `afterwards` follows them.
func viewRemaining(p *page, findings []diagnostics.Finding, afterwards string) {
	var lines []model.ManageChange
	var others diagnostics.Report
	for _, f := range findings {
		if !isOnlyOptions(f) {
			others.Findings = append(others.Findings, f)
			continue
		}
		for _, line := range f.Advice.Options {
			isRequired := f.Severity == diagnostics.Error || f.Check == condition.ReadOnlyAtBoot
			lines = append(lines, model.ManageChange{Node: f.Location, Description: line + phrase.When(isRequired, "  # required")})
		}
	}
	if len(lines) > 0 {
		p.heading("Make sure that the section [mysqld] of the option files has these lines:")
		for _, group := range groupChanges(lines) {
			p.wrapped(2, cell{}, bold, group.heading)
			for _, line := range group.changes {
				p.say(4, plain, "%s", line)
			}
		}
		p.wrapped(2, cell{}, plain, afterwards)
	}
	if len(others.Findings) > 0 {
		p.heading("Correct these yourself; `remora doctor` says why:")
	}
	for _, same := range problems(others) {
		viewProblem(p, others, same)
		viewAdvice(p, same)
	}
}

// changeGroup has the changes that happen in the same places.
type changeGroup struct {
	heading string
	changes []string
}

func groupChanges(all []model.ManageChange) (groups []changeGroup) {
	var changes []string
	places := map[string][]string{}
	for _, x := range all {
		if places[x.Description] == nil {
			changes = append(changes, x.Description)
		}
		if !slices.Contains(places[x.Description], x.Node) {
			places[x.Description] = append(places[x.Description], x.Node)
		}
	}
	for _, change := range changes {
		heading := "On " + strings.Join(places[change], ", ") + ":"
		n := slices.IndexFunc(groups, func(g changeGroup) bool { return g.heading == heading })
		if n < 0 {
			n, groups = len(groups), append(groups, changeGroup{heading: heading})
		}
		groups[n].changes = append(groups[n].changes, change)
	}
	return groups
}

// viewChanges shows each change once, below the places where it happens.
func viewChanges(p *page, plan *api.ManageReply, withWarnings bool) {
	for _, group := range groupChanges(plan.Changes) {
		p.gap()
		p.wrapped(2, cell{}, bold, group.heading)
		for _, change := range group.changes {
			p.wrapped(4, cell{"-", dim}, plain, change)
		}
	}
	if withWarnings {
		p.gap()
		for _, w := range plan.Warnings {
			p.wrapped(2, cell{}, warn, w)
		}
	}
}

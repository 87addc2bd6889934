package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
)

// viewDryRun shows whether a recovery is possible, its effect on clients and its steps, or the
// reasons against it. With verbose it shows all checks, candidates and steps.
func viewDryRun(p *page, cluster string, r *api.RecoveryReply, q *api.RecoveryRequest, verbose bool) {
	d := &r.Decision
	passed := len(slices.DeleteFunc(slices.Clone(d.Checks), func(c model.Check) bool { return !c.OK }))
	what := phrase.Capitalize(string(q.Kind))
	if d.Intent == nil {
		p.row(0, cell{what + " of " + cluster + " is refused.", bad}, "Nothing was changed.")
		viewReasons(p, d.Refusals)
		if len(d.Refusals) == 0 {
			p.say(2, plain, "%s", cmp.Or(strings.TrimPrefix(d.Message, cluster+": "), "No reason was given."))
		}
		if d.Wait {
			p.say(2, warn, "The problem may be temporary. Try again later.")
		}
	} else {
		checks := phrase.When(passed > 0, "%s passed. ", phrase.Count(passed, "check"))
		p.row(0, cell{what + " of " + cluster + " is possible:", good}, cell{fromTo(d.Intent, d.Intent.To) + ".", bold},
			strings.TrimSpace(checks+phrase.When(q.DryRun, "Nothing was changed.")))
		viewPreparation(p, d.Preparation)
		p.label("Clients", plain, clientsNotice(d, r.Plan))
		viewClients(p, r)
		for _, c := range d.Checks {
			if c.Name == decision.DirectSessionsCheck && c.OK {
				p.say(2, warn, "Direct sessions: %s.", c.Message)
			}
		}
		p.label("Steps", plain, planWords(d.Intent, r.Plan))
		viewEffects(p, slices.Concat(r.Plan...))
		viewStopped(p, d.Intent)
		for _, warning := range r.Warnings {
			p.label("Warning", warn, warning)
		}
		if d.Intent.Kind == model.KindSwitchover {
			p.say(2, plain, "If a step fails before the promotion, writes continue on %s.", d.Intent.From)
		}
		viewOverridden(p, d, q)
	}
	if len(d.Loss) == 0 { // the readiness assumes a dead primary, so it would contradict the loss
		viewReadiness(p, r.Readiness)
	}
	viewLoss(p, d.Loss)
	if verbose {
		viewChecks(p, d.Checks)
		viewCandidates(p, d.Candidates)
		viewPlan(p, r.Plan)
	}
	if d.Intent != nil && d.Intent.Kind == model.KindSwitchover && (q.DryRun || !q.Force) {
		force := phrase.When(q.Force, " --force") + phrase.When(q.Throttle, " --throttle")
		p.say(0, plain, "To start the switchover, run `remora switchover %s --to %s%s`.", cluster, d.Intent.To, force)
	}
}

// viewPreparation shows how a lagging target catches up.
func viewPreparation(p *page, x *model.Preparation) {
	if x == nil {
		return
	}
	p.label("First", warn, x.Message+". It must catch up while clients write, with relaxed syncing. If it is too slow, "+
		"the switchover is refused.")
	if x.IsThrottled {
		p.label("Throttle", warn, "The proxies slow down the writes until then: "+x.ThrottleCost+".")
	} else if x.ThrottleCost != "" {
		p.label("Throttle", plain, "--throttle would slow down the writes until then: "+x.ThrottleCost+".")
	}
}

// viewOverridden lists each rule that a request overrides, with its effect.
func viewOverridden(p *page, d *model.Decision, q *api.RecoveryRequest) {
	if len(d.Overridden) == 0 {
		if q.Force {
			p.say(2, plain, "This %s overrides no rule.", q.Kind)
		}
		return
	}
	p.heading("Overridden")
	for _, r := range d.Overridden {
		p.say(2, plain, "- %s", r.Message)
		p.say(4, warn, "Effect: %s", r.Effect)
		p.say(4, dim, "To fix this: %s", r.Remedy)
	}
}

// viewEffects lists what steps destroy, and which settings they change.
func viewEffects(p *page, steps []model.Step) {
	var seen []model.Effect
	for _, step := range steps {
		for _, e := range step.Effects {
			if !slices.Contains(seen, e) {
				p.label(phrase.When(seen == nil, "Effects"), plain, "Remora "+e.Message+".")
				seen = append(seen, e)
			}
		}
	}
}

// viewStopped names the replicas that a person has stopped.
func viewStopped(p *page, in *model.Intent) {
	for _, s := range in.Settings {
		if s.Settings.Stopped.Any() && s.Server != in.To {
			p.say(2, warn, "Replication on %s was stopped manually. It stays stopped, and may keep %s as its source.",
				s.Server, in.From)
		}
	}
}

// sessionsShown is the maximum number of session groups and transactions that a dry run lists.
const sessionsShown = 5

// viewClients lists the sessions that a switchover would disconnect, and long transactions.
func viewClients(p *page, r *api.RecoveryReply) {
	if n := 0; len(r.Disconnects) > 0 {
		var names []string
		for i, s := range r.Disconnects {
			n += s.Count
			if i < sessionsShown {
				names = append(names, s.String())
			}
		}
		if more := len(r.Disconnects) - sessionsShown; more > 0 {
			names = append(names, fmt.Sprintf("%d more", more))
		}
		p.say(2, warn, "%s will be disconnected: %s.", phrase.Count(n, "session"), strings.Join(names, ", "))
	}
	for _, text := range r.Stateless {
		p.say(2, plain, "%s", phrase.Sentence(text))
	}
	if len(r.DirectUsers) > 0 {
		p.say(2, plain, "These users are connected directly to the current primary, where they can no longer write: %s.",
			phrase.List(r.DirectUsers))
	}
	if len(r.Transactions) > 0 {
		p.say(2, warn, "The switchover may interrupt %s: %s. To wait for open transactions to finish, add "+
			"`--wait-for-transactions 1m`.", phrase.Count(len(r.Transactions), "long transaction"),
			strings.Join(r.Transactions[:min(len(r.Transactions), sessionsShown)], ", ")+
				phrase.When(len(r.Transactions) > sessionsShown, ", %d more", len(r.Transactions)-sessionsShown))
	}
}

// viewReasons lists the refusals without duplicates, each with its solution.
func viewReasons(p *page, list []model.Refusal) {
	shown := map[string]bool{}
	for _, r := range list {
		if shown[r.Message] {
			continue
		}
		shown[r.Message] = true
		p.say(2, plain, "- %s", r.Message)
		if r.Remedy != "" {
			p.say(4, dim, "To fix this: %s", r.Remedy)
		}
	}
}

// clientsNotice describes what applications notice.
func clientsNotice(d *model.Decision, plan []model.Stage) string {
	in := d.Intent
	if in.Kind != model.KindSwitchover {
		return "Open transactions are lost. Writes fail or wait until the new primary is writable."
	}
	words := "The proxies pause writes"
	if !slices.ContainsFunc(slices.Concat(plan...), func(s model.Step) bool { return s.Kind == model.FenceProxies }) {
		words = "Remora will not pause writes, so they will fail"
	}
	if !in.Deadline.IsZero() {
		words += fmt.Sprintf(" for up to %s", phrase.Duration(in.Deadline.Sub(in.At)))
	}
	lags := func(r model.Refusal) bool { return r.Rule == model.RuleLag && r.Subject == in.To }
	if slices.ContainsFunc(d.Overridden, lags) {
		words += fmt.Sprintf(". %s is lagging and must catch up during that time. If it does not, the "+
			"switchover is rolled back", in.To)
	}
	for _, step := range slices.Concat(plan...) {
		if step.GracePeriod > 0 {
			return words + fmt.Sprintf(". Remora ends the transactions that have written and are still open after %s. If "+
				"a write that it cannot undo takes too long, the switchover is rolled back.", phrase.Duration(step.GracePeriod.D()))
		}
	}
	return words + "."
}

// planWords summarizes the steps of a plan. It lists equal steps on several servers only once.
func planWords(in *model.Intent, plan []model.Stage) string {
	var words []string
	for _, s := range slices.Concat(plan...) {
		text := s.String()
		switch s.Kind {
		case model.FenceProxies:
			text = cmp.Or(map[topology.Mode]string{topology.Paused: "pause writes"}[s.Mode], "block writes in the proxies")
		case model.HoldWrites:
			text = "pause writes"
		case model.SetReadOnly:
			text = fmt.Sprintf("set %s read-only", s.Target)
		case model.StopReceiving:
			text = "stop replication from " + string(in.From)
		case model.CatchUp, model.ApplyRelayLog:
			text = fmt.Sprintf("wait until %s has applied all transactions", s.Target)
		case model.CommitRoute:
			text = "resume writes in the proxies"
		case model.Repoint:
			text = "move the replicas"
		case model.SetSemiSync:
			text = "set semi-sync"
		case model.Conclude:
			continue
		}
		if !slices.Contains(words, text) {
			words = append(words, text)
		}
	}
	return strings.Join(words, ", ")
}

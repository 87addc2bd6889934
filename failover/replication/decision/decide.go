package decision

import (
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/failover/replication/promotion"
	"github.com/remora-ha/remora/internal/xslices"
)

// Decide returns the recovery that starts now, or the reasons why none starts. While an intent is
// open, no second recovery starts. The request of an operator has priority over an automatic
// failover.
func Decide(c *assess.Cluster) model.Decision {
	d := decideByState(c)
	if in := d.Intent; in != nil && len(in.LackingErrant) > 0 {
		d.Loss = append(d.Loss, fmt.Sprintf("%s may never receive the errant transactions of %s. "+
			"Remora will not use such a server for reads or a failover until you clone it", topology.JoinAddrs(in.LackingErrant), in.To))
	}
	return CheckOverrides(c, d)
}

func decideByState(c *assess.Cluster) model.Decision {
	switch {
	case c.Intent != nil:
		return decideOpen(c)
	case c.PrimaryAddr == "":
		return decideNoRoute(c)
	case c.Observed && c.Request != nil:
		return decideObserved(c)
	case c.Request != nil && c.Request.Kind == model.KindSwitchover:
		return decideSwitchover(c)
	case c.Request != nil:
		return decideRequestedFailover(c)
	}
	if o := c.OperatorsChoice(); o != nil && o.Primary != c.PrimaryAddr {
		return decideOperatorsChoice(c, o)
	}
	if t := failoverTrigger(c); t != nil {
		return decideFailover(c, t)
	}
	reach := c.Reach(c.PrimaryAddr)
	return model.Decision{IsIdle: true, Wait: reach == topology.Down || reach == topology.Partial}
}

// decideFailover decides about an automatic failover.
func decideFailover(c *assess.Cluster, why *Trigger) model.Decision {
	q := promotion.CurrentRequest(c)
	ch := promotion.Choose(c, q)
	d := model.Decision{Candidates: ch.List(), Wait: ch.Wait}
	d.Refusals = append(promotion.FailoverGuards(c), ch.Refusals...)
	if why.HasNoReplica && len(d.Refusals) == 0 {
		d.Refusals = append(d.Refusals, *model.RefuseServer(c.PrimaryAddr, "reported_only",
			"the finding %s does not trigger an automatic failover", why.Code).
			Advising("to replace the primary anyway, run `remora failover %s`", c.Snapshot.Cluster))
	}
	d.Loss = expectedLoss(c, &ch, ch.Refusals)
	if len(d.Refusals) > 0 {
		d.Message = fmt.Sprintf("%s: %s; no failover: %s", c.Snapshot.Cluster, why.Message, d.Refusals[0])
		return d
	}
	d.Intent = newIntent(c, model.KindFailover, &ch, why.Message)
	d.Intent.Code, d.Intent.Evidence = why.Code, slices.Concat(why.Evidence, describeChoice(c, &ch))
	d.Message = fmt.Sprintf("%s: %s; failing over to %s", c.Snapshot.Cluster, why.Message, ch.Best.Addr)
	return d
}

// decideRequestedFailover decides about an operator's request. The policy need not allow it.
// Without force, the primary must be dead. With force, the request overrides all overridable rules.
func decideRequestedFailover(c *assess.Cluster) model.Decision {
	req, q := c.Request, promotion.CurrentRequest(c)
	ch := promotion.Choose(c, q)
	d := model.Decision{Candidates: ch.List(), Refusals: RefuseRepeated(c), Wait: ch.Wait}
	if req.Kind != model.KindFailover {
		d.Refusals = append(d.Refusals, *model.Refuse("request", "unknown request kind %q", req.Kind).
			Advising("request a failover or a switchover"))
	}
	if no := c.Primary.RefuseGroupMember(); no != nil {
		d.Refusals = append(d.Refusals, *no)
	}
	ofPrimary := refuseReplacing(c)
	if !req.Force {
		d.Refusals = append(d.Refusals, ofPrimary...)
	}
	d.Refusals = append(d.Refusals, ch.Refusals...)
	d.Loss = expectedLoss(c, &ch, slices.Concat(ofPrimary, ch.Refusals, ch.Overridden))
	if len(d.Refusals) > 0 {
		d.Message = fmt.Sprintf("%s: failover of %s refused: %s", c.Snapshot.Cluster, c.PrimaryAddr, d.Refusals[0])
		return d
	}
	ch.Overridden = slices.Concat(ofPrimary, ch.Overridden)
	d.Overridden = slices.Concat(ch.Overridden, postponements(c))
	d.Intent = newIntent(c, model.KindFailover, &ch, RequestReason(c, len(ch.Overridden) > 0))
	d.Intent.Evidence = slices.Concat(c.ObserverEvidence(c.Primary), c.ReplicaEvidence(c.PrimaryAddr),
		describeChoice(c, &ch))
	d.Message = fmt.Sprintf("%s: failing over from %s to %s, requested by %s", c.Snapshot.Cluster, c.PrimaryAddr, ch.Best.Addr,
		byWhom(req))
	return d
}

// expectedLoss describes what a failover to the best candidate would lose in spite of refusals.
func expectedLoss(c *assess.Cluster, ch *promotion.Choice, refusals []model.Refusal) []string {
	if ch.Best == nil {
		return nil
	}
	e := c.ExposureOf(ch.Best.Server)
	e.Guarantee = e.Guarantee.Waiving(model.Waived{}.With(refusals...))
	return ch.ExpectedLoss(e)
}

// refuseReplacing returns the reasons why a failover of this primary needs force, whatever the
// candidate is.
func refuseReplacing(c *assess.Cluster) []model.Refusal {
	if holder, _ := c.LostByPrimary(); holder != nil {
		return c.RefuseUnread()
	}
	if c.NeedsFailover() || c.Symptoms.IsReplaceable {
		return nil
	}
	return []model.Refusal{*model.RefuseServer(c.PrimaryAddr, "alive", "primary %s is not considered dead, because %s",
		c.PrimaryAddr, signsOfLife(c)).
		Advising("if Remora can read the primary, run a switchover, which loses no data. Otherwise force the failover").Waivable()}
}

// postponements are the rules that only postpone an automatic failover. An operator's request
// overrides them, and still gets every protection of an automatic failover.
func postponements(c *assess.Cluster) []model.Refusal {
	return xslices.Filter(promotion.FailoverGuards(c), func(r model.Refusal) bool {
		return slices.Contains([]string{model.RulePaused, model.RulePrimaryDowntime, model.RuleAntiFlap}, r.Rule)
	})
}

// describeChoice returns the ranking, and what the statement about the loss does not cover.
func describeChoice(c *assess.Cluster, ch *promotion.Choice) []string {
	lines := describeRanking(ch.List())
	for _, r := range c.ExposureOf(ch.Best.Server).Others {
		if r.Node != "" {
			lines = append(lines, assess.DescribeRisk(r))
		}
	}
	if words := c.Reservations(); words != "" {
		lines = append(lines, words)
	}
	return lines
}

// describeRanking explains the order of the best candidates, for the history.
func describeRanking(candidates []model.Candidate) (lines []string) {
	const shown = 3
	for n, c := range candidates[:min(shown, len(candidates))] {
		why := strings.Join(c.Rank, "; ")
		if !c.Eligible && len(c.Refusals) > 0 {
			why = fmt.Sprintf("refused, because %s", c.Refusals[0].Message)
		}
		lines = append(lines, fmt.Sprintf("candidate %d was %s%s", n+1, c.Addr, phrase.Colon(why)))
	}
	return lines
}

// signsOfLife returns the reason why the primary does not count as dead.
func signsOfLife(c *assess.Cluster) string {
	switch receivers := c.Receivers(c.PrimaryAddr); {
	case c.Primary == nil:
		return "Remora does not know its status and cannot confirm a failure"
	case c.Primary.Reach == topology.Up:
		return "it is responding"
	case len(receivers) > 0:
		return fmt.Sprintf("%s events from it", ReceiversWords(receivers))
	default:
		return fmt.Sprintf("the sidecars have not confirmed that it is down (%s)", c.Primary.Reach.Describe())
	}
}

// RefuseRepeated refuses a request that was already executed.
func RefuseRepeated(c *assess.Cluster) []model.Refusal {
	last, req := c.Last, c.Request
	if last == nil || !last.Intent.Is(req.ID) {
		return nil
	}
	return []model.Refusal{*model.Refuse("request", "request %s was already executed (result: %s); %s is the primary",
		req.ID, last.Outcome, last.To).Advising("to run the operation again, send the request with a new ID")}
}

// decideOpen never starts anything, because only one recovery runs at a time. A forced failover
// changes the open one.
func decideOpen(c *assess.Cluster) model.Decision {
	in := c.Intent
	next := "no steps remain"
	if stages := plan.Remaining(c); len(stages) > 0 {
		next = fmt.Sprintf("the next step is: %s", stages[0])
		switch step := stages[0][0]; {
		case step.OnlyWaits:
			next = step.Reason
		case step.Kind == model.Conclude:
			next = "Remora is recording the result"
		case step.Kind == model.FenceProxies && len(stages[0]) == 1:
			next = "Remora is waiting for the proxies to stop writes"
		case step.Kind == model.FenceProxies:
			next = fmt.Sprintf("Remora is stopping writes on the proxies, and running these steps: %s", stages[0][1:])
		}
		next += plan.DescribeFailure(c, stages[0])
		if s := Applying(c, stages[0]); s != nil { // an attempt that times out is no failure
			next = describeApplying(c, s)
		}
	}
	d := model.Decision{Message: fmt.Sprintf("%s: %s %s from %s to %s %s; %s", c.Snapshot.Cluster, in.Kind, in.ID, in.From, in.To,
		in.DescribeState(), next), Activity: next}
	if req := c.Request; req != nil && !in.Is(req.ID) {
		if no := overrideIntent(c, &d); no != nil {
			d.Refusals = append(d.Refusals, *no)
			d.Checks = append(d.Checks, model.Check{Name: "no open recovery", Message: no.Message})
		}
	}
	return d
}

func decideNoRoute(c *assess.Cluster) model.Decision {
	r := NoRoute(c)
	return model.Decision{Message: fmt.Sprintf("%s: %s", c.Snapshot.Cluster, r), Refusals: []model.Refusal{r}}
}

// usesOwnSemiSync reports whether a person has enabled semi-sync on the primary, although the
// policy does not require it. That stays true while Remora has disabled it.
func usesOwnSemiSync(c *assess.Cluster) bool {
	if c.Policy.Durability == policy.SemiSync || c.Primary == nil || c.Primary.Record.HasManagedSemiSync {
		return false
	}
	return c.Primary.Commits.IsEnabled || c.Primary.Record.Undo.Has(model.DisabledSemiSync)
}

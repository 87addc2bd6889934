package decision

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/catalogue"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/failover/replication/promotion"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/internal/xslices"
)

// Decide returns the recovery that starts now, or the reasons why none starts. `findings` are the
// results of Analyze for the same input. While an intent is open, no second recovery starts. The
// request of an operator has priority over an automatic failover.
func Decide(c *assess.Cluster, findings []model.Finding) model.Decision {
	d := decideByState(c, findings)
	if in := d.Intent; in != nil && len(in.LackingErrant) > 0 {
		d.Loss = append(d.Loss, fmt.Sprintf("%s may never receive the errant transactions of %s. "+
			"Remora will not use such a server for reads or a failover until you clone it", topology.JoinAddrs(in.LackingErrant), in.To))
	}
	return CheckOverrides(c, d)
}

func decideByState(c *assess.Cluster, findings []model.Finding) model.Decision {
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
	for _, x := range findings {
		if x.Server == c.PrimaryAddr && (x.Recovery == model.KindFailover || c.IsDead(c.PrimaryAddr)) {
			return decideFailover(c, x)
		}
	}
	return decideIdle(c, findings)
}

// decideFailover decides about an automatic failover.
func decideFailover(c *assess.Cluster, why model.Finding) model.Decision {
	q := promotion.CurrentRequest(c)
	ch := promotion.Choose(c, q)
	d := model.Decision{Candidates: ch.List(), Wait: ch.Wait}
	d.Refusals = append(promotion.FailoverGuards(c), ch.Refusals...)
	if why.Recovery != model.KindFailover && len(d.Refusals) == 0 {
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
	e.Guarantee = catalogue.Waiving(e.Guarantee, model.Waived{}.With(refusals...))
	return ch.ExpectedLoss(e)
}

// refuseReplacing returns the reasons why a failover of this primary needs force, whatever the
// candidate is.
func refuseReplacing(c *assess.Cluster) []model.Refusal {
	if holder, _ := c.LostByPrimary(); holder != nil {
		return c.RefuseUnread()
	}
	if c.NeedsFailover() {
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
		return fmt.Sprintf("%s events from it", diagnosis.ReceiversWords(receivers))
	default:
		return fmt.Sprintf("the sidecars have not confirmed that it is down (%s)", c.Primary.Reach.Describe())
	}
}

// newIntent returns the intent to commit. The ledger sets its epoch.
func newIntent(c *assess.Cluster, kind model.Kind, ch *promotion.Choice, reason string) *model.Intent {
	in := &model.Intent{
		ID: diagnosis.NewID(c), Cluster: c.Snapshot.Cluster, Kind: kind, From: c.PrimaryAddr, To: ch.Best.Addr,
		Reason: reason, At: c.Snapshot.TakenAt, Guarantee: c.Guarantee(ch.Best.Server),
		Course: model.Course{LackingErrant: c.LackingErrant(ch.Best.Addr)},
		Origin: model.Origin{Replicas: diagnosis.ReplicaAddrs(c, c.PrimaryAddr), Stopped: stoppedReplicas(c),
			Positions: !c.UsesGTID, IsInStandby: c.Site.State == model.SiteStandby,
			OutsideSources: c.OutsideSources(), Settings: manualSettings(c), Strangers: c.StrangersOf(c.Primary),
			Risks: c.RisksToRecord()},
	}
	if req := c.Request; req != nil {
		in.Request, in.By, in.Chosen = req.ID, byWhom(req), req.To != ""
	}
	if kind == model.KindFailover {
		in.LastWritable, in.WasUnsynced = lastWritable(c), c.Primary.WasRead() && c.Primary.MayLoseCommits
		in.WasDead, in.FromBootID = c.IsDead(c.PrimaryAddr), c.Primary.BootID()
	}
	if kind == model.KindSwitchover {
		in.Deadline = c.Snapshot.TakenAt.Add(plan.SwitchoverTimeout(c).D())
		// A throttled target falls behind again in each opening, so the pause must begin at once.
		isThrottled := c.Preparation != nil && c.Preparation.IsThrottled
		if len(ch.Overridden) == 0 && !isThrottled {
			in.Regroup = plan.Regroup(c, ch.Best.Server)
		}
	}
	return in
}

// lastWritable returns the last time at which clients could certainly write before the present
// outage. It is zero if they still can, or if the outage began before this leader could see it.
func lastWritable(c *assess.Cluster) time.Time { return unlessFenced(c, primaryLastWritable(c)) }

func primaryLastWritable(c *assess.Cluster) time.Time {
	stopped, lastCommit := c.ObservedWriter.Writes.All, c.SeenCommits().Last
	hasWorked := !stopped.IsZero() || c.ObservedWriter.Writes.Last.IsNormal()
	isDead := c.IsDead(c.PrimaryAddr) && c.Primary.IsWritableOrTop()
	isMeasured := c.Heartbeats.Primary == c.PrimaryAddr && !c.Heartbeats.CommittedAt.IsZero()
	switch {
	case !isDead && c.StallOf() == nil && stopped.IsZero():
		return time.Time{}
	case isDead && !wasBlocked(c, isMeasured):
		return c.Primary.ReadAt
	case isMeasured:
		return earliest(lastCommit, stopped)
	case c.StallOf() != nil && hasWorked: // an idle primary has no recent commit
		return c.StallOf().Since.Add(-c.Policy.Heartbeat.Interval.D())
	}
	return stopped
}

// wasBlocked reports whether writes had already stopped at the last reading of the primary.
func wasBlocked(c *assess.Cluster, hasHeartbeats bool) bool {
	stopped, commits := c.ObservedWriter.Writes.All, c.Primary.Commits
	wasReported := !stopped.IsZero() && stopped.Before(c.Primary.ReadAt)
	missedHeartbeat := hasHeartbeats && c.Primary.ReadAt.Sub(c.SeenCommits().Last) > 2*c.Policy.Heartbeat.Interval.D()
	return wasReported || missedHeartbeat || commits.Stalled > 0 || commits.LackReplicas()
}

// earliest ignores a second time that is zero.
func earliest(t, other time.Time) time.Time {
	if !other.IsZero() && other.Before(t) {
		return other
	}
	return t
}

// RequestReason describes who has asked for a recovery, and why.
func RequestReason(c *assess.Cluster, isForced bool) string {
	req := c.Request
	words := fmt.Sprintf("%s asked for a %s", byWhom(req), req.Kind)
	if isForced {
		words = fmt.Sprintf("%s forced a %s", byWhom(req), req.Kind)
	}
	return words + phrase.Colon(req.Reason)
}

func byWhom(req *model.Request) string {
	if req.By == "" {
		return "an operator"
	}
	return req.By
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
		if step := stages[0][0]; step.OnlyWaits {
			next = step.Reason
		} else if step.Kind == model.Conclude {
			next = "Remora is recording the result"
		}
		next += plan.DescribeFailure(c, stages[0])
		if s := diagnosis.Applying(c, stages[0]); s != nil { // an attempt that times out is no failure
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
	r := diagnosis.NoRoute(c)
	return model.Decision{Message: fmt.Sprintf("%s: %s", c.Snapshot.Cluster, r), Refusals: []model.Refusal{r}}
}

// countReplicating counts the replicas that follow the primary, and those of them that are running.
func countReplicating(c *assess.Cluster) (under, running int) {
	for _, s := range c.Servers {
		if s.Addr == c.PrimaryAddr || !s.IsReplica() || !c.ReplicatesFrom(s.Addr, c.PrimaryAddr) {
			continue
		}
		under++
		if s.Replicates() {
			running++
		}
	}
	return under, running
}

// decideIdle describes a cluster that needs no recovery.
func decideIdle(c *assess.Cluster, findings []model.Finding) model.Decision {
	under, running := countReplicating(c)
	replicate := "is replicating"
	if running != 1 {
		replicate = "are replicating"
	}
	d := model.Decision{Message: fmt.Sprintf("%s: %s is the primary (epoch %d); %d of %s %s", c.Snapshot.Cluster, c.PrimaryAddr,
		c.Snapshot.Route.Epoch, running, phrase.Count(under, "replica"), replicate)}
	w := diagnosis.ClientWrites(c)
	switch {
	case !w.Possible.IsNormal():
		w.Actions = advise(c, w.Actions)
		d.Message += "; " + w.String()
	case len(findings) > 0 && findings[0].Priority < diagnosis.Advice:
		d.Message += "; " + findings[0].Message
	}
	d.Wait = slices.ContainsFunc(findings, func(x model.Finding) bool {
		return x.Problem() == "UnreachableMaster"
	})
	if repairs := repair.Repairs(c); len(repairs) > 0 {
		d.Activity = "repairing: " + model.Stage(repairs).String()
	} else if d.Wait {
		d.Activity = "Remora starts no failover until it can confirm the failure"
	} else if c.Preparation != nil {
		d.Activity = fmt.Sprintf("letting %s catch up%s", c.Preparation.Target, phrase.When(c.Preparation.IsThrottled,
			", and slowing down writes for that"))
	}
	switch {
	case d.Activity != "":
		d.Message += "; " + d.Activity
	case w.Possible.IsNormal():
		d.Message += "; nothing to do"
	}
	return d
}

// stoppedReplicas lists the replicas of the primary that are unreadable or have a stopped thread.
func stoppedReplicas(c *assess.Cluster) []topology.Addr {
	return assess.Addrs(xslices.Filter(c.DirectReplicas, func(r *assess.Server) bool {
		src, _ := r.StoppedChannel()
		return !r.Record.Undo.Has(model.StoppedInRecovery) && (!r.Fresh() || src != nil)
	}))
}

// manualSettings returns what a person has set, and a recovery might change.
func manualSettings(c *assess.Cluster) (list []model.ServerSettings) {
	for _, server := range c.Servers {
		s := server.Record.Undo.ManualSettings()
		s.Stopped = model.Threads{Receiver: s.Stopped.Receiver || server.Record.Held.Receiver, Applier: server.Record.Held.Applier}
		s.SemiSync = server == c.Primary && usesOwnSemiSync(c)
		s.AllowsAdminWrites = server.IsReplica() && !server.IsWritableOrTop() && !server.IsFullyReadOnly()
		if s != (model.ManualSettings{}) {
			list = append(list, model.ServerSettings{Server: server.Addr, Settings: s})
		}
	}
	return list
}

// usesOwnSemiSync reports whether a person has enabled semi-sync on the primary, although the
// policy does not require it. That stays true while Remora has disabled it.
func usesOwnSemiSync(c *assess.Cluster) bool {
	return c.Policy.Durability != policy.SemiSync && c.Primary != nil &&
		(c.Primary.Commits.IsEnabled || c.Primary.Record.Undo.Has(model.DisabledSemiSync))
}

package decision

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/promotion"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
)

// Decide says which recovery starts now, or why none starts. `findings` are the results of Analyze
// for the same case. While an intent is open, no second recovery starts. The request of an operator
// has priority over an automatic failover.
func Decide(c *failover.Case, findings []failover.Finding) failover.Decision {
	return decisionOf(facts.FactsOf(c), findings)
}

func decisionOf(f *facts.Facts, findings []failover.Finding) failover.Decision {
	d := decideByState(f, findings)
	if in := d.Intent; in != nil && len(in.LackingErrant) > 0 {
		d.Loss = append(d.Loss, fmt.Sprintf("%s may never receive the errant transactions of %s. Remora will not use "+
			"such a server for reads or a failover until you clone it", topology.JoinAddrs(in.LackingErrant), in.To))
	}
	return d
}

func decideByState(f *facts.Facts, findings []failover.Finding) failover.Decision {
	switch c := f.Case; {
	case c.Intent != nil:
		return decideOpen(f)
	case f.PrimaryAddr == "":
		return decideNoRoute(f)
	case c.Observed && c.Request != nil:
		return decideObserved(f)
	case c.Request != nil && c.Request.Kind == failover.KindSwitchover:
		return decideSwitchover(f)
	case c.Request != nil:
		return decideRequestedFailover(f)
	}
	if o := facts.OperatorsChoice(f); o != nil && o.Primary != f.PrimaryAddr {
		return decideOperatorsChoice(f, o)
	}
	for _, x := range findings {
		if x.Instance == f.PrimaryAddr && (x.Recovery == failover.KindFailover || f.Dead(f.PrimaryAddr)) {
			return decideFailover(f, x)
		}
	}
	return decideIdle(f, findings)
}

// decideFailover decides about an automatic failover.
func decideFailover(f *facts.Facts, why failover.Finding) failover.Decision {
	q := promotion.CurrentRequest(f)
	ch := promotion.Choose(f, q)
	d := failover.Decision{Candidates: ch.List(), Wait: ch.Wait}
	d.Refusals = append(promotion.FailoverGuards(f), ch.Refusals...)
	if why.Recovery != failover.KindFailover && len(d.Refusals) == 0 {
		d.Refusals = append(d.Refusals, failover.Refusal{Rule: "reported_only", Subject: f.PrimaryAddr,
			Message: "the finding " + string(why.Code) + " does not trigger an automatic failover",
			Remedy:  "to replace the primary anyway, run `remora failover " + f.Snapshot.Cluster + "`"})
	}
	if ch.Best != nil {
		d.Loss = ch.ExpectedLoss()
	}
	if len(d.Refusals) > 0 {
		d.Message = fmt.Sprintf("%s: %s; no failover: %s", f.Snapshot.Cluster, why.Message, d.Refusals[0])
		return d
	}
	d.Intent = newIntent(f, failover.KindFailover, &ch, why.Message)
	d.Intent.Code, d.Intent.Evidence = why.Code, slices.Concat(why.Evidence, describeRanking(d.Candidates))
	d.Message = fmt.Sprintf("%s: %s; failing over to %s", f.Snapshot.Cluster, why.Message, ch.Best.Addr())
	return d
}

// decideRequestedFailover decides about an operator's request. The policy need not allow it.
// Without force, the primary must be dead. With force, the request overrides all overridable rules.
func decideRequestedFailover(f *facts.Facts) failover.Decision {
	req, q := f.Case.Request, promotion.CurrentRequest(f)
	ch := promotion.Choose(f, q)
	d := failover.Decision{Candidates: ch.List(), Refusals: refuseRepeated(f), Wait: ch.Wait}
	if req.Kind != failover.KindFailover {
		d.Refusals = append(d.Refusals, failover.Refusal{Rule: "request", Message: fmt.Sprintf("unknown request kind %q",
			req.Kind), Remedy: "request a failover or a switchover"})
	}
	if m := facts.ManagedBy(f.Primary); m != "" {
		d.Refusals = append(d.Refusals, promotion.FailoverGuards(f)[0])
	}
	if !req.Force && !diagnosis.NeedsFailover(f) {
		d.Refusals = append(d.Refusals, failover.Refusal{
			Rule: "alive", Subject: f.PrimaryAddr, Message: fmt.Sprintf("primary %s is not considered dead, because %s",
				f.PrimaryAddr, signsOfLife(f)),
			Remedy: "run a switchover, which loses no data, or force the failover", Overridable: true,
		})
	}
	d.Refusals = append(d.Refusals, ch.Refusals...)
	if ch.Best != nil {
		d.Loss = ch.ExpectedLoss()
	}
	if len(d.Refusals) > 0 {
		d.Message = fmt.Sprintf("%s: failover of %s refused: %s", f.Snapshot.Cluster, f.PrimaryAddr, d.Refusals[0])
		return d
	}
	d.Intent = newIntent(f, failover.KindFailover, &ch, requestReason(f, "failover"))
	d.Intent.Evidence = slices.Concat(facts.ObserverEvidence(f, f.Primary), facts.ReplicaEvidence(f, f.PrimaryAddr),
		describeRanking(d.Candidates))
	d.Message = fmt.Sprintf("%s: failing over from %s to %s, requested by %s", f.Snapshot.Cluster, f.PrimaryAddr,
		ch.Best.Addr(), byWhom(req))
	return d
}

// describeRanking explains the order of the best candidates, for the history.
func describeRanking(candidates []failover.Candidate) (lines []string) {
	const shown = 3
	for n, c := range candidates[:min(shown, len(candidates))] {
		why := strings.Join(c.Rank, "; ")
		if !c.Eligible && len(c.Refusals) > 0 {
			why = "refused, because " + c.Refusals[0].Message
		}
		lines = append(lines, fmt.Sprintf("candidate %d was %s%s", n+1, c.Addr, phrase.Colon(why)))
	}
	return lines
}

// signsOfLife says why the primary does not count as dead.
func signsOfLife(f *facts.Facts) string {
	switch receivers := f.Receivers(f.PrimaryAddr); {
	case f.Primary == nil:
		return "Remora does not know its status and cannot confirm a failure"
	case f.Primary.Reach == topology.Up:
		return "it is responding"
	case len(receivers) > 0:
		return diagnosis.ReceiversWords(receivers) + " events from it"
	default:
		return fmt.Sprintf("the sidecars have not confirmed that it is down (%s)", f.Primary.Reach.Describe())
	}
}

// newIntent returns the intent to commit. The ledger sets its epoch.
func newIntent(f *facts.Facts, kind failover.Kind, ch *promotion.Choice, reason string) *failover.Intent {
	in := &failover.Intent{
		ID: diagnosis.NewID(f), Cluster: f.Snapshot.Cluster, Kind: kind,
		From: f.PrimaryAddr, To: ch.Best.Addr(), Reason: reason, Replicas: diagnosis.ReplicaAddrs(f, f.PrimaryAddr),
		Stopped: facts.StoppedReplicas(f), At: f.Snapshot.TakenAt, Positions: !f.UsesGTID,
		OutsideSources: facts.OutsideSources(f),
		Durability:     f.Policy.Durability, LackingErrant: repair.LackingErrant(f.Case, ch.Best.Addr()),
	}
	if req := f.Case.Request; req != nil {
		in.Request, in.Forced, in.By, in.Chosen = req.ID, req.Force, byWhom(req), req.To != ""
	}
	if st := f.Snapshot.State(f.PrimaryAddr); kind == failover.KindFailover {
		in.LastWritable, in.WasUnsynced = lastWritable(f), st != nil && st.MayLoseCommits
	}
	if kind == failover.KindSwitchover {
		in.Deadline, in.Regroup = f.Snapshot.TakenAt.Add(plan.SwitchoverTimeout(f).D()), plan.Regroup(f, ch.Best.Inst)
	}
	return in
}

// lastWritable returns when the outage began that a failover ends; zero if clients can still write.
func lastWritable(f *facts.Facts) time.Time {
	switch s := facts.StallOf(f); {
	case s != nil:
		return s.Since
	case f.Dead(f.PrimaryAddr) && f.Primary.State.Writable():
		return f.Primary.ReadAt
	}
	return f.Case.ObservedWriter.Writes.All
}

func requestReason(f *facts.Facts, what string) string {
	req := f.Case.Request
	words := fmt.Sprintf("%s asked for a %s", byWhom(req), what)
	if req.Force {
		words = fmt.Sprintf("%s forced a %s", byWhom(req), what)
	}
	return words + phrase.Colon(req.Reason)
}

func byWhom(req *failover.Request) string {
	if req.By == "" {
		return "an operator"
	}
	return req.By
}

// refuseRepeated refuses a request that was already executed.
func refuseRepeated(f *facts.Facts) []failover.Refusal {
	last, req := f.Case.Last, f.Case.Request
	if last == nil || !last.Intent.Is(req.ID) {
		return nil
	}
	return []failover.Refusal{{
		Rule: "repeated", Message: fmt.Sprintf("request %s was already executed (result: %s); %s is the primary", req.ID,
			last.Outcome,
			last.To),
		Remedy: "to run the operation again, send the request with a new ID",
	}}
}

// decideOpen never starts anything, because only one recovery runs at a time. A forced failover
// changes the open one.
func decideOpen(f *facts.Facts) failover.Decision {
	in := f.Case.Intent
	next := "no steps remain"
	if stages := plan.RemainingStages(f); len(stages) > 0 {
		next = "next: " + stages[0].String()
		if step := stages[0][0]; step.OnlyWaits {
			next = step.Reason
		}
		next += plan.DescribeFailure(f, stages[0])
	}
	d := failover.Decision{Message: fmt.Sprintf("%s: %s %s from %s to %s is in progress; %s", f.Snapshot.Cluster, in.Kind,
		in.ID, in.From, in.To, next), Activity: next}
	if req := f.Case.Request; req != nil && !in.Is(req.ID) {
		changed, no := overrideIntent(f)
		if no == nil {
			d.Intent = changed
			d.Message = fmt.Sprintf("%s: %s %s is continuing with target %s, as requested by %s", f.Snapshot.Cluster, in.Kind,
				in.ID, changed.To, changed.By)
			return d
		}
		d.Refusals = append(d.Refusals, *no)
		d.Checks = append(d.Checks, failover.Check{Name: "no open recovery", Message: no.Message})
	}
	return d
}

func decideNoRoute(f *facts.Facts) failover.Decision {
	r := diagnosis.NoRoute(f)
	return failover.Decision{Message: fmt.Sprintf("%s: %s", f.Snapshot.Cluster, r), Refusals: []failover.Refusal{r}}
}

// countReplicating counts the replicas that follow the primary, and those of them that are running.
func countReplicating(f *facts.Facts) (under, running int) {
	for _, i := range f.Members() {
		if i.Addr == f.PrimaryAddr || !i.State.IsReplica() || !f.Snapshot.ReplicatesFrom(i.Addr, f.PrimaryAddr) {
			continue
		}
		under++
		src := i.State.Source()
		if i.Fresh() && src.IO == topology.ThreadYes && src.SQL == topology.ThreadYes {
			running++
		}
	}
	return under, running
}

// decideIdle describes a cluster that needs no recovery.
func decideIdle(f *facts.Facts, findings []failover.Finding) failover.Decision {
	under, running := countReplicating(f)
	replicate := "is replicating"
	if running != 1 {
		replicate = "are replicating"
	}
	d := failover.Decision{Message: fmt.Sprintf("%s: %s is the primary (epoch %d); %d of %s %s", f.Snapshot.Cluster,
		f.PrimaryAddr, f.Snapshot.Route.Epoch, running, phrase.Count(under, "replica"), replicate)}
	w := diagnosis.ClientWrites(f)
	switch {
	case w.Possible != failover.WritesPossible:
		d.Message += "; " + w.String()
	case len(findings) > 0 && findings[0].Priority < diagnosis.Advice:
		d.Message += "; " + findings[0].Message
	}
	d.Wait = slices.ContainsFunc(findings, func(x failover.Finding) bool {
		return x.Instance == f.PrimaryAddr && (x.Code == "UnreachableMaster" ||
			x.Code == "UnreachableMasterWithLaggingReplicas" || x.Code == "UnreachableCoMaster")
	})
	if repairs := repair.AllowedRepairs(f); len(repairs) > 0 {
		d.Activity = "repairing: " + failover.Stage(repairs).String()
	} else if d.Wait {
		d.Activity = "waiting to confirm the failure"
	}
	switch {
	case d.Activity != "":
		d.Message += "; " + d.Activity
	case w.Possible == failover.WritesPossible:
		d.Message += "; nothing to do"
	}
	return d
}

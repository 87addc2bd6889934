package failover

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// Decide says which recovery starts now, or why none starts. `findings` are the results of Analyze
// for the same case. While an intent is open, no second recovery starts. The request of an operator
// has priority over an automatic failover.
func Decide(c *Case, findings []Finding) Decision { return decisionOf(factsOf(c), findings) }

func decisionOf(f *facts, findings []Finding) Decision {
	switch c := f.Case; {
	case c.Intent != nil:
		return decideOpen(f)
	case f.PrimaryAddr == "":
		return decideNoRoute(f)
	case c.Observed && c.Request != nil:
		return decideObserved(f)
	case c.Request != nil && c.Request.Kind == KindSwitchover:
		return decideSwitchover(f)
	case c.Request != nil:
		return decideRequestedFailover(f)
	}
	for _, x := range findings {
		if x.Instance == f.PrimaryAddr && (x.Recovery == KindFailover || f.dead(f.PrimaryAddr)) {
			return decideFailover(f, x)
		}
	}
	return decideIdle(f, findings)
}

// decideFailover decides about an automatic failover.
func decideFailover(f *facts, why Finding) Decision {
	q := currentRequest(f)
	ch := choose(f, q)
	d := Decision{Candidates: ch.list(), Wait: ch.wait}
	d.Refusals = append(failoverGuards(f), ch.refusals...)
	if why.Recovery != KindFailover && len(d.Refusals) == 0 {
		d.Refusals = append(d.Refusals, Refusal{Rule: "reported_only", Subject: f.PrimaryAddr,
			Message: string(why.Code) + " is not acted upon", Remedy: "a forced failover"})
	}
	if ch.best != nil {
		d.Loss = ch.expectedLoss()
	}
	if len(d.Refusals) > 0 {
		d.Message = fmt.Sprintf("%s: %s; no failover: %s", f.Snapshot.Cluster, why.Message, d.Refusals[0])
		return d
	}
	d.Intent = newIntent(f, KindFailover, &ch, why.Message)
	d.Intent.Code, d.Intent.Evidence = why.Code, why.Evidence
	d.Message = fmt.Sprintf("%s: %s; failing over to %s", f.Snapshot.Cluster, why.Message, ch.best.addr())
	return d
}

// needsFailover says that the primary is dead, cannot commit, or has lost transactions.
func needsFailover(f *facts) bool {
	holder, _ := lostByPrimary(f)
	return f.dead(f.PrimaryAddr) || cannotCommit(f) || holder != nil
}

// failoverGuards returns the reasons against an automatic failover that do not depend on the
// candidate.
func failoverGuards(f *facts) []Refusal {
	var list []Refusal
	if m := managedBy(f.Primary); m != "" {
		list = append(list, Refusal{
			Rule: "member", Subject: f.PrimaryAddr, Message: fmt.Sprintf("%s is managed by %s, which elects its own primary",
				f.PrimaryAddr, m),
			Remedy: "use the tools of that cluster",
		})
	}
	if r := refuseInactive(f); r != nil {
		list = append(list, *r)
	}
	if f.Policy.Failover != policy.Automatic {
		list = append(list, Refusal{
			Rule: "manual", Subject: f.PrimaryAddr, Message: fmt.Sprintf("the policy of cluster %s is failover: %s", f.Snapshot.Cluster,
				f.Policy.Failover),
			Remedy: fmt.Sprintf("run `remora failover %s`, or set failover: automatic", f.Snapshot.Cluster), Overridable: true,
		})
	}
	if words := describeDowntime(f, f.PrimaryAddr); words != "" {
		list = append(list, Refusal{
			Rule: "downtime", Subject: f.PrimaryAddr, Message: "primary " + words,
			Remedy: fmt.Sprintf("run `remora downtime end %s %s`, or `remora failover %s`", f.Snapshot.Cluster, f.PrimaryAddr,
				f.Snapshot.Cluster), Overridable: true,
		})
	}
	if holder, _ := lostByPrimary(f); holder != nil {
		list = append(list, refuseUnread(f)...)
	}
	if cannotCommit(f) {
		list = append(list, refuseUnfenced(f)...)
	}
	if r := antiFlap(f); r != nil {
		list = append(list, *r)
	}
	if r := stoppedByHook(f); r != nil {
		list = append(list, *r)
	}
	return list
}

// antiFlap refuses a second automatic failover soon after the last one. The period starts at its
// end, and an acknowledgement ends the period. Switchovers do not count. Neither does the death of
// the new primary before the failover had ended.
func antiFlap(f *facts) *Refusal {
	last := f.Case.Last
	if last == nil || last.Intent.Kind != KindFailover || last.Acknowledged != nil || last.NewPrimaryDied() {
		return nil
	}
	ended := lastRecoveryEnd(f)
	until := ended.Add(f.Policy.AntiFlap.D())
	if !until.After(f.Snapshot.TakenAt) {
		return nil
	}
	return &Refusal{
		Rule: "anti_flap", Subject: f.PrimaryAddr, Overridable: true,
		Message: fmt.Sprintf("failover %s ended %s, so there is no automatic failover until %s (anti_flap: %s)",
			last.Intent.ID, f.Ago(ended), until.UTC().Format("15:04:05 UTC"), f.Policy.AntiFlap),
		Remedy: fmt.Sprintf("run `remora ack %s`, which allows it at once", f.Snapshot.Cluster),
	}
}

// decideRequestedFailover decides about an operator's request. The policy need not allow it.
// Without force, the primary must be dead. With force, the request overrides all overridable rules.
func decideRequestedFailover(f *facts) Decision {
	req, q := f.Case.Request, currentRequest(f)
	ch := choose(f, q)
	d := Decision{Candidates: ch.list(), Refusals: refuseRepeated(f), Wait: ch.wait}
	if req.Kind != KindFailover {
		d.Refusals = append(d.Refusals, Refusal{Rule: "request", Message: fmt.Sprintf("a request of kind %q is unknown",
			req.Kind), Remedy: "request a failover or a switchover"})
	}
	if m := managedBy(f.Primary); m != "" {
		d.Refusals = append(d.Refusals, failoverGuards(f)[0])
	}
	if !req.Force && !needsFailover(f) {
		d.Refusals = append(d.Refusals, Refusal{
			Rule: "alive", Subject: f.PrimaryAddr, Message: fmt.Sprintf("primary %s is not dead: %s", f.PrimaryAddr, signsOfLife(f)),
			Remedy: "use a switchover, which loses nothing, or force the failover", Overridable: true,
		})
	}
	d.Refusals = append(d.Refusals, ch.refusals...)
	if ch.best != nil {
		d.Loss = ch.expectedLoss()
	}
	if len(d.Refusals) > 0 {
		d.Message = fmt.Sprintf("%s: failover of %s refused: %s", f.Snapshot.Cluster, f.PrimaryAddr, d.Refusals[0])
		return d
	}
	d.Intent = newIntent(f, KindFailover, &ch, requestReason(f, "failover"))
	d.Intent.Evidence = append(observerEvidence(f, f.Primary), replicaEvidence(f, f.PrimaryAddr)...)
	d.Message = fmt.Sprintf("%s: failing over from %s to %s as %s asked", f.Snapshot.Cluster, f.PrimaryAddr, ch.best.addr(),
		byWhom(req))
	return d
}

// signsOfLife says why the primary does not count as dead.
func signsOfLife(f *facts) string {
	switch receivers := f.receivers(f.PrimaryAddr); {
	case f.Primary == nil:
		return "it is not part of the snapshot"
	case f.Primary.Reach == topology.Up:
		return "it answers"
	case len(receivers) > 0:
		return receiversWords(receivers) + " from it"
	default:
		return fmt.Sprintf("its state is %s", f.Primary.Reach)
	}
}

// newIntent returns the intent to commit. The ledger sets its epoch.
func newIntent(f *facts, kind Kind, ch *choice, reason string) *Intent {
	in := &Intent{
		ID: newID(f), Cluster: f.Snapshot.Cluster, Kind: kind,
		From: f.PrimaryAddr, To: ch.best.addr(), Reason: reason, Replicas: replicaAddrs(f, f.PrimaryAddr),
		At: f.Snapshot.TakenAt, Positions: !f.usesGTID, OutsideSources: outsideSources(f),
	}
	if req := f.Case.Request; req != nil {
		in.Request, in.Forced, in.By, in.Chosen = req.ID, req.Force, byWhom(req), req.To != ""
	}
	if kind == KindFailover && f.dead(f.PrimaryAddr) && f.Primary.State.Writable() {
		in.LastWritable = f.Primary.ReadAt
	}
	if s := stallOf(f); kind == KindFailover && s != nil {
		in.LastWritable = s.Since
	}
	if kind == KindSwitchover {
		in.Deadline, in.Regroup = f.Snapshot.TakenAt.Add(switchoverTimeout(f).D()), regroup(f, ch.best.inst)
	}
	return in
}

// newID returns the ID of the next recovery.
func newID(f *facts) string {
	return cmp.Or(f.Case.NextID, fmt.Sprintf("%s-%d", f.Snapshot.Cluster, f.Snapshot.Route.Epoch))
}

func requestReason(f *facts, what string) string {
	req := f.Case.Request
	words := fmt.Sprintf("%s asked for a %s", byWhom(req), what)
	if req.Force {
		words = fmt.Sprintf("%s forced a %s", byWhom(req), what)
	}
	return words + phrase.Colon(req.Reason)
}

func byWhom(req *Request) string {
	if req.By == "" {
		return "an operator"
	}
	return req.By
}

// refuseRepeated refuses a request that was already executed.
func refuseRepeated(f *facts) []Refusal {
	last, req := f.Case.Last, f.Case.Request
	if last == nil || !last.Intent.Is(req.ID) {
		return nil
	}
	return []Refusal{{
		Rule: "repeated", Message: fmt.Sprintf("request %s was carried out before: %s, %s is primary", req.ID,
			last.Outcome,
			last.To),
		Remedy: "send the request with a new id",
	}}
}

// decideOpen never starts anything, because only one recovery runs at a time. A forced failover
// changes the open one.
func decideOpen(f *facts) Decision {
	in := f.Case.Intent
	next := "nothing remains"
	if stages := remainingStages(f); len(stages) > 0 {
		next = "next: " + stages[0].String()
		if step := stages[0][0]; step.OnlyWaits {
			next = step.Reason
		}
		next += describeFailure(f, stages[0])
	}
	d := Decision{Message: fmt.Sprintf("%s: %s %s from %s to %s is under way; %s", f.Snapshot.Cluster, in.Kind, in.ID, in.From,
		in.To, next), Activity: next}
	if req := f.Case.Request; req != nil && !in.Is(req.ID) {
		changed, no := overrideIntent(f)
		if no == nil {
			d.Intent = changed
			d.Message = fmt.Sprintf("%s: %s %s continues to %s as %s asked", f.Snapshot.Cluster, in.Kind, in.ID, changed.To,
				changed.By)
			return d
		}
		d.Refusals = append(d.Refusals, *no)
		d.Checks = append(d.Checks, Check{Name: "no open recovery", Message: no.Message})
	}
	return d
}

func decideNoRoute(f *facts) Decision {
	r := noRoute(f)
	return Decision{Message: fmt.Sprintf("%s: %s", f.Snapshot.Cluster, r), Refusals: []Refusal{r}}
}

// noRoute says why a cluster has no primary yet.
func noRoute(f *facts) Refusal {
	r := Refusal{
		Rule:   "route",
		Remedy: "adopt the cluster: exactly one writable instance with the others replicating from it",
	}
	route, refusal := Adopt(f.Case)
	if refusal != nil {
		r.Message, r.Remedy = refusal.Message, refusal.Remedy
	} else {
		r.Message = fmt.Sprintf("no writer is routed yet; %s can be adopted", route.Writer)
	}
	return r
}

// countReplicating counts the replicas that follow the primary, and those of them that are running.
func countReplicating(f *facts) (under, running int) {
	for _, i := range f.members() {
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
func decideIdle(f *facts, findings []Finding) Decision {
	under, running := countReplicating(f)
	replicate := "replicates"
	if running != 1 {
		replicate = "replicate"
	}
	d := Decision{Message: fmt.Sprintf("%s: %s is primary at epoch %d; %d of %s %s", f.Snapshot.Cluster, f.PrimaryAddr,
		f.Snapshot.Route.Epoch,
		running, phrase.Count(under, "replica"), replicate)}
	w := clientWrites(f)
	switch {
	case w.Possible != WritesPossible:
		d.Message += "; " + w.String()
	case len(findings) > 0 && findings[0].Priority < advice:
		d.Message += "; " + findings[0].Message
	}
	d.Wait = slices.ContainsFunc(findings, func(x Finding) bool {
		return x.Instance == f.PrimaryAddr && (x.Code == "UnreachableMaster" ||
			x.Code == "UnreachableMasterWithLaggingReplicas" || x.Code == "UnreachableCoMaster")
	})
	if repairs := allowedRepairs(f); len(repairs) > 0 {
		d.Activity = "repairing: " + Stage(repairs).String()
	} else if d.Wait {
		d.Activity = "waiting for more evidence"
	}
	switch {
	case d.Activity != "":
		d.Message += "; " + d.Activity
	case w.Possible == WritesPossible:
		d.Message += "; nothing to do"
	}
	return d
}

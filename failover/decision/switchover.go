package decision

import (
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/facts"
	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/promotion"
)

// decideSwitchover answers an operator's request with every precondition, before anything is
// changed.
func decideSwitchover(f *facts.Facts) failover.Decision {
	req, q := f.Case.Request, promotion.CurrentRequest(f)
	ch := promotion.Choose(f, q)
	d := failover.Decision{Candidates: ch.List(), Refusals: refuseRepeated(f), Wait: ch.Wait}
	for _, x := range slices.Concat(primaryChecks(f), facts.ForeignSources(f), ch.Checks(&ch), facts.ReplicationAccount(f),
		diagnosis.PrivilegedSessions(f), proxyChecks(f)) {
		d.Checks = append(d.Checks, x.Check)
		if !x.OK && !(req.Force && x.Refusal.Overridable) {
			d.Refusals = append(d.Refusals, x.Refusal)
		}
	}
	if len(d.Refusals) == 0 && !ch.Ok() {
		d.Refusals = ch.Refusals
	}
	if len(d.Refusals) > 0 {
		d.Message = fmt.Sprintf("%s: switchover from %s refused: %s", f.Snapshot.Cluster, f.PrimaryAddr, d.Refusals[0])
		return d
	}
	d.Intent = newIntent(f, failover.KindSwitchover, &ch, requestReason(f, "switchover"))
	d.Message = fmt.Sprintf("%s: switching over from %s to %s, requested by %s, with a timeout of %s",
		f.Snapshot.Cluster, f.PrimaryAddr, ch.Best.Addr(), byWhom(req), plan.SwitchoverTimeout(f))
	return d
}

func primaryChecks(f *facts.Facts) []facts.Precondition {
	checks := []facts.Precondition{facts.MetCheck("no open recovery", "no recovery is running in cluster %s",
		f.Snapshot.Cluster)}
	switch {
	case facts.ManagedBy(f.Primary) != "":
		checks = append(checks, facts.FailedCheck("plain replication", promotion.FailoverGuards(f)[0]))
	case !f.Primary.Fresh():
		checks = append(checks, facts.FailedCheck("primary reachable", failover.Refusal{
			Rule: "primary", Subject: f.PrimaryAddr, Message: fmt.Sprintf("primary %s is unavailable (%s)", f.PrimaryAddr,
				f.Reach(f.PrimaryAddr).Describe()),
			Remedy: insteadOfSwitchover(f),
		}))
	default:
		checks = append(checks, facts.MetCheck("primary reachable", "primary %s was last seen %s", f.PrimaryAddr,
			f.Ago(f.Primary.ReadAt)))
		if f.Primary.State.Writable() {
			checks = append(checks, facts.MetCheck("primary writable", "primary %s accepts writes", f.PrimaryAddr))
		} else {
			holder, _ := facts.LostByPrimary(f) // only a failover collects the lost transactions
			checks = append(checks, facts.FailedCheck("primary writable", failover.Refusal{
				Rule: "primary", Subject: f.PrimaryAddr, Message: fmt.Sprintf("primary %s is read-only (%s)", f.PrimaryAddr,
					diagnosis.ReadOnlyWords(f.Primary.State)),
				Remedy: fmt.Sprintf("run `remora status %s` to see whether it is safe to make the primary writable",
					f.Snapshot.Cluster), Overridable: holder == nil,
			}))
		}
	}
	return checks
}

// insteadOfSwitchover says what to do if the primary cannot be read.
func insteadOfSwitchover(f *facts.Facts) string {
	if !f.Dead(f.PrimaryAddr) {
		return fmt.Sprintf("check `remora status %s`; if the primary is down, run `remora failover %s`", f.Snapshot.Cluster,
			f.Snapshot.Cluster)
	}
	if held := diagnosis.HeldBack(f); len(held) > 0 {
		r := diagnosis.MainReason(held)
		return fmt.Sprintf("the primary is dead, so a failover is needed instead. Remora has not started one, "+
			"because %s; %s", r.Message, r.Remedy)
	}
	return fmt.Sprintf("wait for the automatic failover; `remora status %s` shows its progress", f.Snapshot.Cluster)
}

// proxyChecks requires that every proxy can pause: it has the current route, and its lease is
// valid.
func proxyChecks(f *facts.Facts) []facts.Precondition {
	var behind, hung, lost, off []string
	for _, p := range f.Snapshot.Proxies {
		switch {
		case p.IsSilentAgent():
			off = append(off, fmt.Sprintf("agent %s is not reporting, so clients of its proxy may get errors", p.Node))
		case p.Conflict != "":
			behind = append(behind, fmt.Sprintf("Remora cannot update the proxy on %s: %s", p.Node, p.Conflict))
		case p.RoutesNothing(): // its writer is fenced after a restart
			cause, _ := facts.ClosedProxy(f, p)
			off = append(off, phrase.Clause(cause))
		case p.LeaseExpired:
			behind, lost = append(behind, fmt.Sprintf("the sidecar on %s is not reporting (last report %s)", p.Node,
				f.Ago(p.Seen))), append(lost, p.Node)
		case p.Hung:
			cause, action := facts.ClosedProxy(f, p)
			behind, hung = append(behind, phrase.Clause(cause)), append(hung, phrase.Clause(action.Text))
		case p.Agent && p.Epoch == 0 && p.Error == "": // among hundreds, one is always starting
			off = append(off, fmt.Sprintf("agent %s is starting", p.Node))
		case p.Epoch < f.Snapshot.Route.Epoch:
			behind = append(behind, fmt.Sprintf("the proxy on %s has outdated routing (epoch %d instead of %d)%s", p.Node,
				p.Epoch,
				f.Snapshot.Route.Epoch, phrase.Colon(p.Error)))
		}
	}
	if len(behind) == 0 {
		sentence := phrase.Plural(len(f.Snapshot.Proxies), "proxy is", "proxies are")
		if len(off) > 0 {
			sentence = fmt.Sprintf("%d of %s", len(f.Snapshot.Proxies)-len(off), sentence)
		}
		off = append([]string{fmt.Sprintf("%s at epoch %d", sentence, f.Snapshot.Route.Epoch)}, off...)
		return []facts.Precondition{facts.MetCheck("proxies", "%s", strings.Join(off, "; "))}
	}
	change := fmt.Sprintf("fix the proxy problem that `remora status` shows, or run `remora switchover %s --force`",
		f.Snapshot.Cluster)
	if len(hung) > 0 { // --force does not help then
		change = strings.Join(hung, "; ")
	} else if len(lost) > 0 {
		change = fmt.Sprintf("start the sidecar on %s, or run `remora switchover %s --force`. If a host is permanently "+
			"lost, make sure that its ProxySQL is stopped. Then remove that node, for example with `remora node remove "+
			"%s --force`",
			phrase.List(lost), f.Snapshot.Cluster, lost[0])
	}
	// A hung proxy never confirms that it has paused. So a forced switchover would be rolled back.
	return []facts.Precondition{facts.FailedCheck("proxies",
		failover.Refusal{Rule: "proxies", Message: strings.Join(behind, "; "), Remedy: change, Overridable: len(hung) == 0})}
}

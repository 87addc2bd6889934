package failover

import (
	"fmt"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/phrase"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

func switchoverTimeout(f *facts) policy.Duration {
	if req := f.Case.Request; req != nil && req.Timeout > 0 {
		return req.Timeout
	}
	return f.Policy.Switchover.Timeout
}

// decideSwitchover answers an operator's request with every precondition, before anything is
// changed.
func decideSwitchover(f *facts) Decision {
	req, q := f.Case.Request, currentRequest(f)
	ch := choose(f, q)
	d := Decision{Candidates: ch.list(), Refusals: refuseRepeated(f), Wait: ch.wait}
	for _, x := range slices.Concat(primaryChecks(f), foreignSources(f), ch.checks(&ch), replicationAccount(f),
		privilegedSessions(f), proxyChecks(f)) {
		d.Checks = append(d.Checks, x.Check)
		if !x.OK && !(req.Force && x.refusal.Overridable) {
			d.Refusals = append(d.Refusals, x.refusal)
		}
	}
	if len(d.Refusals) == 0 && !ch.ok() {
		d.Refusals = ch.refusals
	}
	if len(d.Refusals) > 0 {
		d.Message = fmt.Sprintf("%s: switchover from %s refused: %s", f.Snapshot.Cluster, f.PrimaryAddr, d.Refusals[0])
		return d
	}
	d.Intent = newIntent(f, KindSwitchover, &ch, requestReason(f, "switchover"))
	d.Message = fmt.Sprintf("%s: switching over from %s to %s as %s asked, within %s", f.Snapshot.Cluster, f.PrimaryAddr,
		ch.best.addr(), byWhom(req), switchoverTimeout(f))
	return d
}

// precondition is a Check with the refusal that it causes if it fails.
type precondition struct {
	Check
	refusal Refusal
}

func metCheck(name, sentence string, args ...any) precondition {
	return precondition{Check: Check{Name: name, OK: true, Message: fmt.Sprintf(sentence, args...)}}
}

func failedCheck(name string, r Refusal) precondition {
	return precondition{Check: Check{Name: name, Message: r.Message}, refusal: r}
}

func primaryChecks(f *facts) []precondition {
	checks := []precondition{metCheck("no open recovery", "no recovery of cluster %s is open", f.Snapshot.Cluster)}
	switch {
	case managedBy(f.Primary) != "":
		checks = append(checks, failedCheck("plain replication", failoverGuards(f)[0]))
	case !f.Primary.Fresh():
		checks = append(checks, failedCheck("primary reachable", Refusal{
			Rule: "primary", Subject: f.PrimaryAddr, Message: fmt.Sprintf("primary %s cannot be read (%s)", f.PrimaryAddr,
				f.reach(f.PrimaryAddr)),
			Remedy: insteadOfSwitchover(f),
		}))
	default:
		checks = append(checks, metCheck("primary reachable", "primary %s was read %s", f.PrimaryAddr, f.Ago(f.Primary.ReadAt)))
		if f.Primary.State.Writable() {
			checks = append(checks, metCheck("primary writable", "primary %s accepts writes", f.PrimaryAddr))
		} else {
			checks = append(checks, failedCheck("primary writable", Refusal{
				Rule: "primary", Subject: f.PrimaryAddr, Message: fmt.Sprintf("primary %s is read-only (%s)", f.PrimaryAddr,
					readOnlyWords(f.Primary.State)),
				Remedy: fmt.Sprintf("SET GLOBAL read_only=0 on %s", f.PrimaryAddr), Overridable: true,
			}))
		}
	}
	return checks
}

// insteadOfSwitchover says what to do if the primary cannot be read.
func insteadOfSwitchover(f *facts) string {
	if !f.dead(f.PrimaryAddr) {
		return fmt.Sprintf("see `remora status %s`; if the primary is lost, run `remora failover %s`", f.Snapshot.Cluster,
			f.Snapshot.Cluster)
	}
	if held := heldBack(f); len(held) > 0 {
		r := mainReason(held)
		return fmt.Sprintf("a dead primary needs a failover, but %s: %s", r.Message, r.Remedy)
	}
	return fmt.Sprintf("wait for the automatic failover, which `remora status %s` shows", f.Snapshot.Cluster)
}

func (f *facts) reach(a topology.Addr) topology.Verdict {
	if i := f.Snapshot.Instance(a); i != nil {
		return i.Reach
	}
	return topology.Unclear
}

// proxyChecks requires that every proxy can pause: it has the current route, and its lease is
// valid.
func proxyChecks(f *facts) []precondition {
	var behind, hung, lost, off []string
	for _, p := range f.Snapshot.Proxies {
		switch {
		case p.Conflict != "":
			behind = append(behind, fmt.Sprintf("Remora does not change the proxy of %s: %s", p.Node, p.Conflict))
		case p.RoutesNothing(): // its writer is fenced after a restart
			cause, _ := closedProxy(f, p)
			off = append(off, phrase.Clause(cause))
		case p.LeaseExpired:
			behind, lost = append(behind, fmt.Sprintf("the sidecar of %s is silent, last report %s", p.Node,
				f.Ago(p.Seen))), append(lost, p.Node)
		case p.Hung:
			cause, action := closedProxy(f, p)
			behind, hung = append(behind, phrase.Clause(cause)), append(hung, phrase.Clause(action.text))
		case p.Epoch < f.Snapshot.Route.Epoch:
			behind = append(behind, fmt.Sprintf("the proxy of %s is behind, at epoch %d of %d%s", p.Node, p.Epoch,
				f.Snapshot.Route.Epoch, phrase.Colon(p.Error)))
		}
	}
	if len(behind) == 0 {
		sentence := phrase.Plural(len(f.Snapshot.Proxies), "proxy is", "proxies are")
		if len(off) > 0 {
			sentence = fmt.Sprintf("%d of %s", len(f.Snapshot.Proxies)-len(off), sentence)
		}
		off = append([]string{fmt.Sprintf("%s at epoch %d", sentence, f.Snapshot.Route.Epoch)}, off...)
		return []precondition{metCheck("proxies", "%s", strings.Join(off, "; "))}
	}
	change := fmt.Sprintf("correct what `remora status` shows for the proxy, or run `remora switchover %s --force`",
		f.Snapshot.Cluster)
	if len(hung) > 0 {
		change = strings.Join(hung, "; ")
	}
	if len(lost) > 0 {
		change = fmt.Sprintf("start the sidecar of %s, or run `remora switchover %s --force`. If a host is lost for good, "+
			"follow \"A sidecar that is gone for good\" in docs/operations.md, which ends with `remora node forget %s`",
			phrase.List(lost), f.Snapshot.Cluster, lost[0])
	}
	// A hung proxy never confirms that it has paused. So a forced switchover would be rolled back.
	return []precondition{failedCheck("proxies", Refusal{Rule: "proxies", Message: strings.Join(behind, "; "), Remedy: change,
		Overridable: len(hung) == 0})}
}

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
	if req := f.c.Request; req != nil && req.Timeout > 0 {
		return req.Timeout
	}
	return f.p.Switchover.Timeout
}

// decideSwitchover answers an operator's request with every precondition, before anything is
// changed.
func decideSwitchover(f *facts) Decision {
	req, q := f.c.Request, currentRequest(f)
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
		d.Message = fmt.Sprintf("%s: switchover from %s refused: %s", f.s.Cluster, f.primary, d.Refusals[0])
		return d
	}
	d.Intent = newIntent(f, KindSwitchover, &ch, requestReason(f, "switchover"))
	d.Message = fmt.Sprintf("%s: switching over from %s to %s as %s asked, within %s", f.s.Cluster, f.primary,
		ch.best.addr(), byWhom(req), switchoverTimeout(f))
	return d
}

// check is a Check with the refusal that it causes if it fails.
type check struct {
	Check
	refusal Refusal
}

func met(name, sentence string, args ...any) check {
	return check{Check: Check{Name: name, OK: true, Message: fmt.Sprintf(sentence, args...)}}
}

func unmet(name string, r Refusal) check {
	return check{Check: Check{Name: name, Message: r.Message}, refusal: r}
}

func primaryChecks(f *facts) []check {
	checks := []check{met("no open recovery", "no recovery of cluster %s is open", f.s.Cluster)}
	switch {
	case member(f.prim) != "":
		checks = append(checks, unmet("plain replication", failoverGuards(f)[0]))
	case !f.prim.Fresh():
		checks = append(checks, unmet("primary reachable", Refusal{
			Rule: "primary", Subject: f.primary, Message: fmt.Sprintf("primary %s cannot be read (%s)", f.primary,
				f.reach(f.primary)),
			Remedy: insteadOfSwitchover(f),
		}))
	default:
		checks = append(checks, met("primary reachable", "primary %s was read %s", f.primary, f.ago(f.prim.ReadAt)))
		if f.prim.State.Writable() {
			checks = append(checks, met("primary writable", "primary %s accepts writes", f.primary))
		} else {
			checks = append(checks, unmet("primary writable", Refusal{
				Rule: "primary", Subject: f.primary, Message: fmt.Sprintf("primary %s is read-only (%s)", f.primary,
					readOnlyWords(f.prim.State)),
				Remedy: fmt.Sprintf("SET GLOBAL read_only=0 on %s", f.primary), Overridable: true,
			}))
		}
	}
	return checks
}

// insteadOfSwitchover says what to do if the primary cannot be read.
func insteadOfSwitchover(f *facts) string {
	if !f.dead(f.primary) {
		return fmt.Sprintf("see `remora status %s`; if the primary is lost, run `remora failover %s`", f.s.Cluster,
			f.s.Cluster)
	}
	if held := heldBack(f); len(held) > 0 {
		r := mainReason(held)
		return fmt.Sprintf("a dead primary needs a failover, but %s: %s", r.Message, r.Remedy)
	}
	return fmt.Sprintf("wait for the automatic failover, which `remora status %s` shows", f.s.Cluster)
}

func (f *facts) reach(a topology.Addr) topology.Verdict {
	if i := f.s.Instance(a); i != nil {
		return i.Reach
	}
	return topology.Unclear
}

// proxyChecks requires that every proxy can pause: it has the current route, and its lease is
// valid.
func proxyChecks(f *facts) []check {
	var behind, hung, lost, off []string
	for _, p := range f.s.Proxies {
		switch {
		case p.Conflict != "":
			behind = append(behind, fmt.Sprintf("Remora does not change the proxy of %s: %s", p.Node, p.Conflict))
		case p.RoutesNothing(): // its writer is fenced after a restart
			cause, _ := closedProxy(f, p)
			off = append(off, phrase.Clause(cause))
		case p.LeaseExpired:
			behind, lost = append(behind, fmt.Sprintf("the sidecar of %s is silent, last report %s", p.Node,
				f.ago(p.Seen))), append(lost, p.Node)
		case p.Hung:
			cause, action := closedProxy(f, p)
			behind, hung = append(behind, phrase.Clause(cause)), append(hung, phrase.Clause(action.text))
		case p.Epoch < f.s.Route.Epoch:
			behind = append(behind, fmt.Sprintf("the proxy of %s is behind, at epoch %d of %d%s", p.Node, p.Epoch,
				f.s.Route.Epoch, phrase.Colon(p.Error)))
		}
	}
	if len(behind) == 0 {
		sentence := phrase.Plural(len(f.s.Proxies), "proxy is", "proxies are")
		if len(off) > 0 {
			sentence = fmt.Sprintf("%d of %s", len(f.s.Proxies)-len(off), sentence)
		}
		off = append([]string{fmt.Sprintf("%s at epoch %d", sentence, f.s.Route.Epoch)}, off...)
		return []check{met("proxies", "%s", strings.Join(off, "; "))}
	}
	change := fmt.Sprintf("correct what `remora status` shows for the proxy, or run `remora switchover %s --force`",
		f.s.Cluster)
	if len(hung) > 0 {
		change = strings.Join(hung, "; ")
	}
	if len(lost) > 0 {
		change = fmt.Sprintf("start the sidecar of %s, or run `remora switchover %s --force`. If a host is lost for good, "+
			"follow \"A sidecar that is gone for good\" in docs/operations.md, which ends with `remora node forget %s`",
			phrase.List(lost), f.s.Cluster, lost[0])
	}
	// A hung proxy never confirms that it has paused. So a forced switchover would be rolled back.
	return []check{unmet("proxies", Refusal{Rule: "proxies", Message: strings.Join(behind, "; "), Remedy: change,
		Overridable: len(hung) == 0})}
}

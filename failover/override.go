package failover

import "fmt"

// overrideIntent is the open intent as a forced failover changes it: with another target, and
// without the overridable refusals that delay it. If it cannot be changed, the result is a refusal.
//
// A failover may wait for as long as no instance can be promoted without a loss. An operator who
// accepts that loss must not have to wait.
func overrideIntent(f *facts) (*Intent, *Refusal) {
	in, req := f.Case.Intent, f.Case.Request
	refuse := func(change, format string, args ...any) (*Intent, *Refusal) {
		return nil, &Refusal{Rule: "open_intent", Subject: in.To, Message: fmt.Sprintf(format, args...), Remedy: change}
	}
	p := &planner{facts: f, in: in}
	switch began := f.Ago(in.At); {
	case req.Kind != KindFailover || !req.Force:
		return refuse("wait until it has ended; there are never two at once", "%s %s from %s to %s is open since %s",
			in.Kind, in.ID, in.From, in.To, began)
	case in.Kind != KindFailover && !f.dead(in.From):
		return refuse("wait until it has ended, which takes no longer than its timeout",
			"%s %s from %s to %s is open since %s", in.Kind, in.ID, in.From, in.To, began)
	case f.routed() || p.passed():
		return refuse("wait until it has ended", "%s already accepts writes", in.To)
	}
	ch := choose(f, criteria{kind: KindFailover, forced: true, target: req.To, open: true})
	if !ch.ok() {
		return nil, &ch.refusals[0]
	}
	changed := *in
	changed.To, changed.Forced, changed.Chosen, changed.By = ch.best.addr(), true, req.To != "", byWhom(req)
	return &changed, nil
}

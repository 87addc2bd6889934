package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

const (
	retryEvery = 250 * time.Millisecond // pause after all sidecars were tried
	// The pause between two requests for the steps of a recovery grows from followFirst to
	// followEvery.
	followFirst, followEvery = 5 * time.Millisecond, 100 * time.Millisecond
)

// recoveryOptions contains the options of a switchover or failover.
type recoveryOptions struct {
	to      string
	reason  string
	timeout time.Duration // of the recovery itself
	wait    time.Duration // for the start and the end of the recovery
}

func (o *recoveryOptions) flags(c *cobra.Command) {
	f := c.Flags()
	f.StringVar(&o.to, "to", "", "promote the server at `HOST:PORT` (default: the best candidate)")
	f.StringVar(&o.reason, "reason", "", "reason to save in the history")
	f.DurationVar(&o.wait, "wait", time.Minute, "how long to wait for the result")
}

// request creates a request with a new ID.
func (a *app) request(o *recoveryOptions, kind model.Kind) (r api.RecoveryRequest, err error) {
	r.ID, r.Kind, r.By, r.Reason = a.newID(), kind, a.user(), o.reason
	r.Timeout = topology.Duration(o.timeout)
	if o.to != "" {
		r.To, err = topology.ParseAddr(o.to)
		if err != nil {
			return r, fmt.Errorf("--to: %w", err)
		}
	}
	return r, nil
}

// dryRun asks what a recovery would do, without changes.
func dryRun(ctx context.Context, f *fleet, cluster string, r api.RecoveryRequest) (api.RecoveryReply, error) {
	r.DryRun = true
	return f.ask(fmt.Sprintf("%s dry run for %s", r.Kind, cluster)).Recover(ctx, cluster, r)
}

// recover starts a recovery, and shows its steps and its result.
func (a *app) recover(ctx context.Context, f *fleet, cluster string, r api.RecoveryRequest, planned topology.Addr,
	wait time.Duration) error {
	id, deadline, err := a.beginAfterCatchUp(ctx, f, cluster, r, wait)
	if err != nil {
		return err
	}
	bounded, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	rec, err := a.follow(bounded, f, id)
	if err != nil {
		return exitWith(exitUnknown, fmt.Errorf("the result of the %s of %s is unknown: %w\nthe recovery may still be "+
			"running; check with `remora recovery show %s`", r.Kind, cluster, err, cmp.Or(rec.Intent.ID, id)))
	}
	return errors.Join(a.give(rec, func(p *page) { viewEnd(p, &rec); viewOtherTarget(p, &rec, planned) }),
		exitIf(rec.Outcome == model.RolledBack, exitRolledBack), exitIf(rec.Outcome == model.Aborted, exitRefused),
		exitIf(rec.Outcome == model.NoCommit, exitUnhealthy))
}

// beginAfterCatchUp repeats a request while its target catches up, and shows the progress. That
// time does not count for `wait`, whose end is returned.
func (a *app) beginAfterCatchUp(ctx context.Context, f *fleet, cluster string, r api.RecoveryRequest,
	wait time.Duration) (id string, deadline time.Time, err error) {
	const showEvery = 2 * time.Second
	var shownAt time.Time
	for {
		deadline = time.Now().Add(wait)
		bounded, cancel := context.WithDeadline(ctx, deadline)
		reply, err := a.begin(bounded, f, cluster, r)
		cancel()
		progress := reply.Decision.Preparation
		if err != nil || progress == nil {
			return cmp.Or(reply.Recovery, r.ID), deadline, err
		}
		r.To = progress.Target // also after a change of the leader or of the primary
		if !a.flags.json && time.Since(shownAt) >= showEvery {
			shownAt = time.Now()
			_ = a.show(func(p *page) { p.say(0, plain, "Writes %s while %s.", progress.DescribeWrites(), progress.Message) })
		}
		if !pause(ctx, retryEvery) {
			return "", deadline, fmt.Errorf("the command was interrupted before writes were paused; the leader will restore the "+
				"settings of %s", progress.Target)
		}
	}
}

// preparation is how long the leader may prepare the proxies before a switchover.
const preparation = 17 * time.Second

// begin sends the request to one sidecar after the other until one accepts it.
// All attempts have the same request ID, so that the request is executed only
// once.
func (a *app) begin(ctx context.Context, f *fleet, cluster string, r api.RecoveryRequest) (api.RecoveryReply, error) {
	unanswered := &unansweredError{what: fmt.Sprintf("%s of %s", r.Kind, cluster)}
	doubt := false // a sidecar may have accepted the request, but the answer was lost
	timeout := f.timeout
	if r.Kind == model.KindSwitchover {
		timeout += preparation
	}
	var isRetrying atomic.Bool
	defer time.AfterFunc(transactionsEvery, func() { a.explainDelay(r.Kind, isRetrying.Load()) }).Stop()
	for {
		for _, node := range slices.Clone(f.nodes) {
			if hasEnded(ctx) {
				break
			}
			bounded, cancel := context.WithTimeout(ctx, timeout)
			reply, err := f.client(node).Recover(bounded, cluster, r)
			cancel()
			if err != nil && doubt && isRefusal(err) != nil {
				// The reason for the refusal may be that the attempt without an answer has started the
				// recovery.
				if rec, unknown := f.ask("recovery").Recovery(ctx, r.ID); unknown == nil {
					reply.Recovery, err = rec.Intent.ID, nil
				}
			}
			if err == nil {
				f.prefer(node)
				return reply, nil
			}
			if final(err) {
				return api.RecoveryReply{}, fmt.Errorf("%s: %w", unanswered.what, err)
			}
			doubt = unanswered.note(node, err) || doubt
		}
		isRetrying.Store(true)
		if pause(ctx, retryEvery) {
			continue
		}
		if doubt {
			return api.RecoveryReply{}, exitWith(exitUnknown,
				fmt.Errorf("%w\nthe recovery may have started anyway; check `remora recovery list` "+
					"before you try again", unanswered))
		}
		return api.RecoveryReply{}, unanswered
	}
}

// explainDelay prints why a recovery has not started yet.
func (a *app) explainDelay(kind model.Kind, isRetrying bool) {
	switch {
	case isRetrying:
		a.warn("no leader has confirmed the request yet, so this command retries until --wait ends; " +
			"`remora status` shows the cause")
	case kind == model.KindSwitchover && !a.flags.json:
		_ = a.show(func(p *page) {
			p.say(0, plain, "The switchover has not paused writes yet. Remora is checking the servers and the proxies.")
		})
	}
}

// errNotSeen reports that the recovery did not end within --wait.
var errNotSeen = errors.New("the recovery did not finish within the time set by --wait")

// follow shows the steps of a recovery until it has ended.
func (a *app) follow(ctx context.Context, f *fleet, id string) (model.Recovery, error) {
	shown := map[string]bool{}          // by start and name, not by number: a new leader may not know all steps
	const commitTime = 10 * time.Second // for the first commit after the end
	var ended time.Time
	last := errNotSeen
	for began := time.Now(); ; {
		rec, err := f.ask("recovery "+id).Recovery(ctx, id)
		switch {
		case err != nil && !hasEnded(ctx): // the reason is not --wait
			last = err // an election is running, or the sidecar does not know the recovery yet
		case err == nil:
			last = errNotSeen
			if err := a.progress(&rec, shown); err != nil {
				return rec, err
			}
			if rec.Outcome != model.InProgress {
				ended = cmp.Or(ended, time.Now())
				if !rec.AwaitsCommit || time.Since(ended) > commitTime {
					return rec, nil
				}
			}
		}
		if pause(ctx, min(followFirst+time.Since(began)/20, followEvery)) {
			continue
		}
		if errors.Is(ctx.Err(), context.Canceled) {
			return rec, errors.New("the command was interrupted")
		}
		return rec, last
	}
}

// describeLastWait explains why a switchover continues after its route. MySQL needs about a
// second to start 16 appliers.
func describeLastWait(rec *model.Recovery) string {
	const noticeable = 250 * time.Millisecond
	route, isRouted := xslices.Find(rec.Steps, func(s model.StepResult) bool {
		return s.Step.Kind == model.CommitRoute && s.Error == ""
	})
	isWaiting := rec.Intent.Kind == model.KindSwitchover && rec.Outcome == model.InProgress
	return phrase.When(isWaiting && isRouted && time.Since(route.Started) > noticeable,
		"Writes are routed to %s. Remora is waiting until the proxies confirm that, and the other servers replicate from it.",
		route.Step.Target)
}

// progress shows the new steps of a recovery.
func (a *app) progress(rec *model.Recovery, shown map[string]bool) error {
	if a.flags.json {
		return nil
	}
	return a.show(func(p *page) {
		if len(shown) == 0 {
			p.row(0, cell{rec.Intent.Cluster + ":", bold},
				kindInWords(&rec.Intent)+" "+fromTo(&rec.Intent, rec.Intent.To)+", recovery "+rec.Intent.ID)
			shown[""] = true
		}
		for _, s := range rec.Steps {
			if key := s.Started.String() + " " + s.Step.String(); !shown[key] {
				shown[key] = true
				viewProgress(p, rec.Intent.At, s)
			}
		}
		if text := describeLastWait(rec); text != "" && !shown[text] {
			shown[text] = true
			p.say(2, plain, "%s", text)
		}
	})
}

package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/internal/xslices"
)

func (a *app) eventsCommand() *cobra.Command {
	var (
		follow bool
		kinds  []string
		q      api.EventQuery
	)
	c := &cobra.Command{
		Use: "events", Short: "Show recent findings, recoveries and operator actions",
		Long: `Lists recent events in chronological order: findings that appeared or cleared, recoveries and
their steps, and operator actions. With --audit, it lists only operator actions.`, Example: `  remora events --follow
  remora events --cluster 'orders*' --kind recovery_started,recovery_ended
  remora events --audit --limit 500`, Args: takes(),
		RunE: a.online(func(ctx context.Context, f *fleet, _ []string) error {
			q.Kinds = xslices.Map(kinds, func(k string) event.Kind { return event.Kind(k) })
			reply, err := f.ask("events").Events(ctx, q)
			if err != nil {
				return err
			}
			if !follow {
				return a.give(reply, func(p *page) { viewEvents(p, reply.Events, a.terminalWidth()) })
			}
			for i := range reply.Events {
				if err := a.showEvent(&reply.Events[i]); err != nil {
					return err
				}
			}
			return a.followEvents(ctx, f, q, reply.Last)
		}),
	}
	c.AddCommand(&cobra.Command{
		Use: "test WEBHOOK", Short: "Send a test event to a webhook", Args: takes("WEBHOOK"),
		RunE: a.online(func(ctx context.Context, f *fleet, args []string) error {
			if err := api.SendTestEvent.Send(ctx, f.ask("test webhook "+args[0]), args[0]); err != nil {
				return err
			}
			return a.done("Webhook %s accepted the test event", args[0])
		}),
	})
	c.Flags().BoolVarP(&follow, "follow", "f", false, "keep printing new events; with --json, one event per line")
	c.Flags().StringSliceVar(&q.Clusters, "cluster", nil, "show only events for clusters that match `PATTERN`, which "+
		"can contain * and ?")
	c.Flags().StringSliceVar(&kinds, "kind", nil, "show only events of this `KIND`, such as recovery_ended; "+
		"can be repeated")
	c.Flags().IntVar(&q.Limit, "limit", 50, "maximum number of past events to show")
	c.Flags().BoolVar(&q.Audit, "audit", false, "show only operator actions (the audit log)")
	return c
}

// followEvents shows new events until ctx ends. If a sidecar stops, it continues with the next one.
func (a *app) followEvents(ctx context.Context, f *fleet, q api.EventQuery, last uint64) error {
	for said := ""; !hasEnded(ctx); {
		unanswered := &unansweredError{what: "events", advice: f.advice}
		for _, node := range f.nodes {
			q.After = &last
			var lost error // stdout is closed
			err := f.client(node).FollowEvents(ctx, q, func(x event.Event, missed bool) error {
				if missed {
					lost = a.show(func(p *page) {
						p.say(0, warn, "Some events were skipped, because they are no longer in Remora's event history.")
					})
					return lost
				}
				last, lost = x.ID, a.showEvent(&x)
				return lost
			})
			switch {
			case hasEnded(ctx):
				return nil
			case lost != nil:
				return lost
			case final(err):
				return f.refused("events", err)
			}
			unanswered.note(node, err)
		}
		if !pause(ctx, time.Second) {
			return nil
		}
		connected := slices.ContainsFunc(unanswered.attempts, func(t attempt) bool {
			return errors.Is(t.err, api.ErrConnectionClosed)
		})
		if now := unanswered.Error(); connected {
			said = ""
		} else if now != said {
			a.report(unanswered)
			said = now
		}
	}
	return nil
}

func (a *app) showEvent(x *event.Event) error {
	if a.flags.json {
		return a.encodeJSON(x, "")
	}
	return a.show(func(p *page) { viewEvents(p, []event.Event{*x}, a.terminalWidth()) })
}

// viewEvents wraps only in a terminal, so that grep gets each event in one line.
func viewEvents(p *page, list []event.Event, terminalWidth int) {
	p.columns = terminalWidth
	if len(list) == 0 {
		p.say(0, plain, "No events.")
	}
	for i := range list {
		viewEvent(p, &list[i])
	}
}

// viewEvent uses columns of a fixed width, because later events are not known yet. A message that
// does not fit beside them stands below.
func viewEvent(p *page, x *event.Event) {
	message := x.Message
	if x.By != "" {
		message += " By " + x.By + "."
	}
	for _, detail := range []string{"reason", "result"} {
		if text := x.Details[detail]; x.By != "" && !strings.Contains(x.Message, text) {
			message += " " + phrase.Capitalize(detail) + ": " + strings.TrimSuffix(text, ".") + "."
		}
	}
	at, cluster, kind := p.instant(x.At), fmt.Sprintf("%-12s", cmp.Or(x.Cluster, "-")), fmt.Sprintf("%-18s", x.Kind)
	if p.columns == 0 || len(joined(" ", at, cluster, kind, message)) <= p.columns {
		p.row(0, cell{at, dim}, cluster, cell{kind, toneOf(x)}, message)
		return
	}
	p.row(0, cell{at, dim}, cluster, cell{string(x.Kind), toneOf(x)})
	p.wrapped(4, cell{}, plain, message)
}

func toneOf(x *event.Event) tone {
	switch {
	case x.Kind == event.FindingAppeared && x.Details["priority"] == "1", x.Details["error"] != "":
		return bad
	case x.Kind == event.FindingAppeared, x.Kind == event.RecoveryStarted, x.Kind == event.Suppressed:
		return warn
	case x.Kind == event.FindingCleared, x.Kind == event.RecoveryEnded && x.Details["outcome"] == "succeeded":
		return good
	default:
		return plain
	}
}

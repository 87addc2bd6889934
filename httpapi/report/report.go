package report

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/internal/xslices"
)

const (
	// around is how long before and after a recovery other events belong to its report.
	around = 10 * time.Minute
	// lookBack is how long before a recovery the report names others, and maxEarlier how many.
	lookBack, maxEarlier = 24 * time.Hour, 10
)

// Incident is everything that a report is made from.
type Incident struct {
	Recovery model.Recovery
	Proxies  []string         // the nodes with a ProxySQL
	Events   []event.Event    // all that are kept
	History  []model.Recovery // all that are kept, in any order
}

// Report is the content of a report. All texts are plain, and all times UTC.
type Report struct {
	Title    string
	Summary  []string // sentences
	Facts    []Fact
	Timeline []Entry  // from the first sign of this incident
	Earlier  []string // the recoveries before it, the newest first
	Before   []Entry  // the events between the last recovery and this incident
	Evidence []string
	Manual   []Entry
	Hooks    []Hook
}

// Fact is a row of the overview.
type Fact struct{ Name, Value string }

// Entry is a row of the timeline.
type Entry struct {
	At    time.Time
	Took  string
	Text  string
	Error bool
}

// Clock returns the time of day in UTC with milliseconds.
func (e Entry) Clock() string { return clock(e.At) }

// Hook is the result of a hook.
type Hook struct{ Name, Result, Command, Output string }

// lineEnds changes the ends of lines to those of Unix. In Markdown, each of them ends a line.
var lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n")

// New collects the content of a report.
func New(in *Incident) *Report {
	r, i := &in.Recovery, &in.Recovery.Intent
	out := &Report{Title: fmt.Sprintf("%s of %s on %s", capital(i.Title()), i.Cluster, i.At.UTC().Format(time.DateOnly)),
		Evidence: i.Evidence}
	out.Summary = in.summary()
	add := func(name, value string) {
		if value != "" {
			out.Facts = append(out.Facts, Fact{name, value})
		}
	}
	add("Recovery", i.ID)
	add("Started", i.At.UTC().Format("2006-01-02 15:04:05.000")+" UTC by "+cmp.Or(i.By, "Remora"))
	if !r.EndedAt.IsZero() {
		add("Ended", fmt.Sprintf("%s UTC, after %s", clock(r.EndedAt), phrase.Duration(r.EndedAt.Sub(i.At))))
	}
	add("Outcome", string(r.Outcome))
	add("Old primary", string(i.From))
	add("Primary now", string(r.To))
	add("Writes impossible", in.writes())
	add("Lost", in.Recovery.DescribeLoss())
	add("Finding", string(i.Code))
	if a := r.Acknowledged; a != nil {
		add("Acknowledged", strings.TrimSuffix(fmt.Sprintf("%s UTC by %s: %s", a.At.UTC().Format(time.DateTime), a.By,
			a.Comment), ": "))
	}
	earlier := in.earlier()
	out.Earlier = xslices.Map(earlier[:min(len(earlier), maxEarlier)], in.describeEarlier)
	if len(earlier) > maxEarlier {
		out.Earlier = append(out.Earlier, fmt.Sprintf("%d more; see the list of recoveries.", len(earlier)-maxEarlier))
	}
	if len(earlier) > 0 {
		out.Summary = append(out.Summary, fmt.Sprintf("The cluster had %s in the 24 hours before; the last one was %s.",
			phrase.Plural(len(earlier), "other recovery", "other recoveries"), earlier[0].Intent.ID))
	}
	in.addEntries(out)
	for _, h := range r.Hooks {
		result := "succeeded"
		if h.Error != "" {
			result = "failed: " + h.Error
		}
		out.Hooks = append(out.Hooks, Hook{Name: h.String(), Command: h.Command, Output: lineEnds.Replace(h.Output),
			Result: fmt.Sprintf("%s after %s on %s", result, phrase.Duration(h.Took.D()), h.Node)})
	}
	return out
}

// summary answers in a few sentences what happened, who was affected and what was lost.
func (in *Incident) summary() []string {
	r, i := &in.Recovery, &in.Recovery.Intent
	list := []string{fmt.Sprintf("At %s UTC, the %s of cluster %s started. Reason: %s.", clock(i.At), i.Kind, i.Cluster,
		strings.TrimSuffix(i.Reason, "."))}
	switch {
	case i.Kind == model.KindOutage, i.Kind == model.KindSuppressed:
		list = []string{fmt.Sprintf("At %s UTC, primary %s in cluster %s failed. Reason for not failing over: "+
			"%s.", clock(i.At),
			i.From, i.Cluster, strings.TrimSuffix(r.Error, "."))}
	case r.Outcome.HasPromoted():
		list = append(list, fmt.Sprintf("Remora promoted %s%s.", r.To,
			phrase.When(r.Outcome == model.NoCommit, ", but has seen no commit there")))
	case r.Outcome == model.InProgress:
		list = append(list, "The recovery is still in progress.")
	default:
		list = append(list, fmt.Sprintf("The recovery was %s, and %s is still the primary. Reason: %s.", r.Outcome, r.To,
			strings.TrimSuffix(r.Error, ".")))
	}
	if w := in.writes(); w != "" {
		list = append(list, "Writes were unavailable for "+w+".")
	}
	if lost := in.Recovery.DescribeLoss(); lost != "" {
		list = append(list, "Lost: "+lost+".")
	}
	return list
}

// writes describes how long writes were impossible, and for whom.
func (in *Incident) writes() string {
	w := in.Recovery.Interruption()
	if w == nil {
		return ""
	}
	text := fmt.Sprintf("%s (%s to %s UTC)", w, clock(w.From), clock(w.To))
	if len(in.Proxies) > 0 {
		text += " through the proxies on " + strings.Join(in.Proxies, ", ")
	}
	return text
}

// ownEntries returns what the record of the recovery contains.
func (in *Incident) ownEntries() (all []Entry) {
	r, i := &in.Recovery, &in.Recovery.Intent
	decision := "Decided on the " + i.Title() // the summary has the reason
	if i.Kind == model.KindOutage || i.Kind == model.KindSuppressed {
		decision = "Decided: " + i.Reason
	}
	all = append(all, Entry{At: i.At, Text: decision})
	for _, s := range r.Steps {
		e := Entry{At: s.Started, Took: phrase.Duration(s.Took.D()), Text: s.Step.String()}
		if s.Error != "" {
			e.Text, e.Error = e.Text+": failed: "+s.Error, true
		}
		all = append(all, e)
	}
	for _, h := range r.Hooks {
		all = append(all, Entry{At: h.Started, Took: phrase.Duration(h.Took.D()), Text: h.String(), Error: h.Error != ""})
	}
	all = append(all, interruptionEntries(r)...)
	if !r.EndedAt.IsZero() {
		all = append(all, Entry{At: r.EndedAt, Text: "Ended: " + string(r.Outcome)})
	}
	return all
}

func clock(t time.Time) string { return t.UTC().Format("15:04:05.000") }

func capital(s string) string { return strings.ToUpper(s[:1]) + s[1:] }

// interruptionEntries returns the entries for the stop and the return of writes; nil if these times
// are not known.
func interruptionEntries(r *model.Recovery) []Entry {
	w := r.Interruption()
	if w == nil {
		return nil
	}
	later := phrase.When(w.AtLeast && r.Intent.Kind != model.KindOutage, " at this time or later")
	stopped := "Writes stopped" + phrase.When(w.AtMost, " after this time") + phrase.When(w.AtLeast, " at this time or earlier")
	return []Entry{{At: w.From, Text: stopped}, {At: w.To, Text: "Writes resumed" + later}}
}

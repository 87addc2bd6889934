package model

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/phrase"
)

// Availability answers the question "Can clients write?" for one cluster or for the whole fleet.
type Availability struct {
	Possible Possible `json:"possible"`
	// Reservation describes in a few words why the answer is only possible. It is omitted otherwise.
	Reservation string `json:"reservation,omitempty"`
	// Work is the planned work that is going on.
	Work string `json:"work,omitempty"`
	// Headline is the answer in a few words.
	Headline string `json:"headline"`
	// Cluster is the cluster that the answer is about. For the fleet, that is the worst one; it is
	// empty if clients can write to all. More is how many other clusters have a problem.
	Cluster string `json:"cluster,omitempty"`
	// More is the number of other clusters that have a problem.
	More int `json:"more,omitempty"`
	// Affected describes which clients cannot write.
	Affected string `json:"affected,omitempty"`
	// Since is when the problem began. It is omitted if that is unknown.
	Since time.Time `json:"since,omitzero"`
	// Cause is the reason why clients cannot write.
	Cause string `json:"cause,omitempty"`
	// Actions are the ways to restore writes. The first one is the next step.
	Actions []advice.Action `json:"actions,omitempty"`
	// Activity is what Remora is doing now.
	Activity string `json:"activity,omitempty"`
	// Recovery is the ID of the open recovery.
	Recovery string `json:"recovery,omitempty"`
	// Warnings are those of [Examination], also if clients can write.
	Warnings []string `json:"warnings,omitempty"`
	// Losses are the losses of transactions that nobody has acknowledged.
	Losses []LossNotice `json:"losses,omitempty"`
	// News describes a failover of the last hour, until somebody acknowledges it.
	News string `json:"news,omitempty"`
	// NewsRecovery is the ID of that failover.
	NewsRecovery string `json:"news_recovery,omitempty"`
	// Reverted describes the last change by somebody else that Remora has undone within an hour.
	Reverted string `json:"reverted,omitempty"`
	// HasNoReader is true if no server gets the reads of the reader hostgroup.
	HasNoReader bool `json:"has_no_reader,omitempty"`
	// HasNoLeader is true if the answering node knows no leader, so that no failover is possible.
	HasNoLeader bool `json:"has_no_leader,omitempty"`
}

// AvailabilityOf returns the answer for one cluster. `activity` is what Remora does now, and `open`
// is the open recovery, or nil.
func AvailabilityOf(cluster string, w Writes, activity string, open *Intent) Availability {
	a := Availability{
		Possible: w.Possible, Cluster: cluster, Affected: w.Affected, Since: w.Since, Cause: w.Cause, Actions: w.Actions,
		Reservation: w.Reservation(), Activity: activity, Headline: map[Possible]string{
			WritesPossible: "Clients of %s can write", WritesPartly: "Some clients of %s cannot write",
			WritesImpossible: "Clients of %s cannot write", WritesElsewhere: "Cluster %s is a standby",
		}[w.Possible],
	}
	a.Headline = fmt.Sprintf(cmp.Or(a.Headline, "Remora cannot tell whether clients of %s can write"), cluster)
	if open != nil {
		a.Recovery = open.ID
	}
	return a
}

// AddNews describes the last recovery, if that is a recent failover and no other one is open.
func (a *Availability) AddNews(last *Recovery, now time.Time) {
	if news := last.News(now); news != "" && a.Recovery == "" {
		a.News, a.NewsRecovery = news, last.Intent.ID
	}
}

// FleetAvailability returns the answer for a fleet from those of its clusters.
func FleetAvailability(clusters []*Availability) Availability {
	a := worstAnswer(clusters)
	a.Warnings, a.Losses = fleetWarnings(clusters), nil
	for _, c := range clusters {
		a.Losses = append(a.Losses, c.Losses...)
		if a.Possible == WritesPossible && len(clusters) == 1 {
			a.Reservation, a.Work = c.Reservation, c.Work
			a.Reverted, a.HasNoReader = c.Reverted, c.HasNoReader
		}
		if a.News == "" {
			a.News, a.NewsRecovery = c.News, c.NewsRecovery
		}
	}
	slices.SortStableFunc(a.Losses, func(x, y LossNotice) int {
		return cmp.Compare(x.Certainty,
			y.Certainty)
	}) // known first
	a.Losses = a.Losses[:min(len(a.Losses), warningsShown)]
	return a
}

func worstAnswer(clusters []*Availability) Availability {
	if len(clusters) == 0 {
		return Availability{Possible: WritesUnknown, Headline: "Remora cannot tell whether clients can write",
			Cause: "No cluster is configured."}
	}
	worst, affected := clusters[0], 0
	for _, a := range clusters {
		if !a.Possible.IsNormal() {
			affected++
		}
		if compareAnswers(a, worst) < 0 {
			worst = a
		}
	}
	switch {
	case affected > 0:
		a := *worst
		a.More = affected - 1
		return a
	case slices.ContainsFunc(clusters, func(a *Availability) bool { return a.Possible == WritesElsewhere }):
		if len(clusters) == 1 {
			return *worst
		}
		return Availability{Possible: WritesElsewhere, Headline: "Clients can write in all active clusters"}
	case len(clusters) == 1:
		return Availability{Possible: WritesPossible, Headline: "Clients can write"}
	default:
		return Availability{Possible: WritesPossible,
			Headline: fmt.Sprintf("Clients can write in all %d clusters", len(clusters))}
	}
}

// Severity orders the answers: the worst has the highest number.
func (p Possible) Severity() int {
	switch p {
	case WritesPossible, WritesElsewhere:
		return 0
	case WritesPartly:
		return 2
	case WritesImpossible:
		return 3
	default:
		return 1
	}
}

// compareAnswers returns a negative number if a is more urgent than b: more clients cannot write,
// or an operator has to act, or it lasts longer.
func compareAnswers(a, b *Availability) int {
	waits := func(x *Availability) int {
		if _, ok := advice.ForOperator(x.Actions); ok {
			return 0
		}
		return 1
	}
	return cmp.Or(cmp.Compare(b.Possible.Severity(), a.Possible.Severity()), cmp.Compare(waits(a), waits(b)),
		a.Since.Compare(b.Since), strings.Compare(a.Cluster, b.Cluster))
}

// warningsShown limits the warnings of a fleet.
const warningsShown = 5

// fleetWarnings returns the first warnings of all clusters, and says how many more there are.
func fleetWarnings(clusters []*Availability) (list []string) {
	for _, a := range clusters {
		list = append(list, a.Warnings...)
	}
	if more := len(list) - warningsShown; more > 0 {
		return append(slices.Clip(list[:warningsShown]), fmt.Sprintf("The clusters have %s.",
			phrase.Count(more, "more warning")))
	}
	return list
}

// Writes indicates whether clients can write to a cluster, and what to do if they cannot.
type Writes struct {
	Possible Possible `json:"possible"`
	// Certainty is known if Remora has measured the answer. For "yes" that needs a recent commit.
	Certainty Certainty `json:"certainty,omitempty"`
	// CommittedAt is when Remora last saw a commit on the primary. It is omitted if it has seen none.
	CommittedAt time.Time `json:"committed_at,omitzero"`
	// SilentAgents is the number of agents for whose proxies a "yes" is not confirmed.
	SilentAgents int `json:"silent_agents,omitempty"`
	// Causes are the observations that Cause describes. Programs must use them instead of that text.
	Causes []Cause `json:"causes,omitempty"`
	// Affected describes which clients cannot write.
	Affected string `json:"affected,omitempty"`
	// Since is when the problem began. It is omitted if that is unknown.
	Since time.Time `json:"since,omitzero"`
	// Cause is the reason why clients cannot write, or why that is unknown.
	Cause string `json:"cause,omitempty"`
	// Actions are the ways to restore writes. The first one is the next step, and those that can lose
	// data are the last.
	Actions []advice.Action `json:"actions,omitempty"`
}

// NextStep is the most urgent problem of a cluster, and what to do about it.
type NextStep struct {
	// Code is the finding that describes the problem. It is omitted if the problem is no finding.
	Code Code `json:"code,omitempty"`
	// Cause describes the problem. It is omitted if nothing needs attention.
	Cause string `json:"cause,omitempty"`
	// Actions are the ways to end the problem. The first one is the next step.
	Actions []advice.Action `json:"actions,omitempty"`
	// Work describes in a few words what Remora or an operator is doing on purpose.
	Work string `json:"work,omitempty"`
	// Losses are the recoveries with lost transactions that nobody has acknowledged, the newest last.
	Losses []LossNotice `json:"losses,omitempty"`
}

// LossNotice records that a recovery has lost transactions, or may have.
type LossNotice struct {
	// Recovery is the ID of the recovery.
	Recovery string `json:"recovery"`
	// Certainty is known or possible.
	Certainty Certainty `json:"certainty"`
	// Message is a sentence with the cluster and the size of the loss.
	Message string `json:"message"`
}

// Possible is the answer to whether clients can write.
type Possible string

// The values of Possible. If something is unknown, the value is never WritesPossible.
const (
	WritesPossible   Possible = "yes"
	WritesPartly     Possible = "partly" // through some proxies only
	WritesImpossible Possible = "no"
	WritesUnknown    Possible = "unknown"
	WritesElsewhere  Possible = "standby" // the proxies forward or refuse writes, as configured
)

// IsNormal reports whether writes go where they should.
func (p Possible) IsNormal() bool { return p == WritesPossible || p == WritesElsewhere }

// String returns the answer with its cause and the next step.
func (w Writes) String() string {
	words := map[Possible]string{
		WritesPossible: "clients can write", WritesPartly: "some clients cannot write",
		WritesImpossible: "clients cannot write", WritesUnknown: "it is unknown whether clients can write",
		WritesElsewhere: "the cluster is a standby",
	}[w.Possible]
	if w.Cause != "" {
		words += ". " + w.Cause
	}
	if a, ok := advice.ForOperator(w.Actions); ok && a.Text != "" {
		words += " Action required: " + a.Line()
	}
	return strings.TrimSuffix(words, ".")
}

// Stopped is since when clients cannot write, as far as the current leader has observed it. A time
// is zero if it does not apply, or if it began before the term of the leader.
type Stopped struct {
	// Last is the last known answer. It is empty if there was none in this term.
	Last Possible `json:"last,omitempty"`
	// Some is the time since which some clients cannot write.
	Some time.Time `json:"some,omitzero"`
	// All is the time since which no client can write.
	All time.Time `json:"all,omitzero"`
	// Unknown is the time since which the answer is unknown.
	Unknown time.Time `json:"unknown,omitzero"`
}

// briefly is how long the answer may be unknown at the start of an outage. The outage then began
// when the answer became unknown.
const briefly = 5 * time.Second

// Next returns the observation after a new answer.
func (s Stopped) Next(p Possible, now time.Time) Stopped {
	began := now
	if !s.Unknown.IsZero() && now.Sub(s.Unknown) <= briefly {
		began = s.Unknown
	}
	next := Stopped{Last: p}
	switch {
	case p == WritesUnknown:
		next = s
		if s.Unknown.IsZero() && s.Last != "" {
			next.Unknown = now
		}
	case p.IsNormal() || s.Last == "":
		return next
	case s.Last.IsNormal():
		next.Some = began
		if p == WritesImpossible {
			next.All = began
		}
	case !s.Unknown.IsZero() && now.Sub(s.Unknown) > briefly: // clients may have written meanwhile
		return next
	default:
		next.Some = s.Some
		if p == WritesImpossible {
			next.All = s.All
			if s.Last == WritesPartly {
				next.All = began
			}
		}
	}
	return next
}

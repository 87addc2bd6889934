package model

import (
	"time"

	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/phrase"
)

// ProxyPaths sorts the nodes by whether their proxies send writes to the primary.
type ProxyPaths struct{ Open, Blocked, Unknown []string }

// Through answers "Can clients write?" from w, the answer for the primary alone, and the proxies.
// The leader, a sidecar without one, direct mode and all kinds of clusters use it.
func (w Writes) Through(p ProxyPaths) Writes {
	if w.Possible == WritesImpossible || w.Possible == WritesElsewhere {
		return w
	}
	switch {
	case len(p.Blocked) > 0 && len(p.Open)+len(p.Unknown) == 0:
		w.Possible, w.Affected = WritesImpossible, ""
	case len(p.Blocked) > 0:
		w.Possible = WritesPartly
		w.Affected = "Clients that use the proxy on " + phrase.List(p.Blocked) +
			phrase.When(len(p.Unknown) > 0, ", and possibly on %s", phrase.List(p.Unknown))
	case len(p.Unknown) > 0 && w.Possible == WritesPossible:
		w.Possible, w.Affected = WritesUnknown, "Possibly clients that use the proxy on "+phrase.List(p.Unknown)
	}
	return w
}

// AwaitsManagement reports whether the answer is unknown only because no proxy routes an observed
// cluster. That is no fault.
func (w Writes) AwaitsManagement() bool {
	return w.Possible == WritesUnknown && len(w.Actions) == 1 && w.Actions[0].Kind == advice.Manage
}

// RecentCommit is how long a commit proves that clients can write.
const RecentCommit = 5 * time.Second

// At gives an answer the certainty that it has at a time. A negative answer is known, unless its
// reason has marked it as possible.
func (w Writes) At(now time.Time) Writes {
	switch {
	case w.Possible == WritesUnknown:
		w.Certainty = CertaintyUnknown
	case w.Possible == WritesPossible && (now.Sub(w.CommittedAt) > RecentCommit || w.SilentAgents > 0):
		w.Certainty = CertaintyPossible
	case w.Possible == WritesPossible || w.Certainty != CertaintyPossible:
		w.Certainty = CertaintyKnown
	}
	return w
}

// Reservation returns the words that follow an answer which is only possible; otherwise none.
func (w Writes) Reservation() string {
	switch {
	case w.Certainty != CertaintyPossible:
		return ""
	case w.SilentAgents > 0:
		return "not confirmed for " + phrase.Count(w.SilentAgents, "silent agent")
	case w.Possible == WritesPossible:
		return "no recent commit seen"
	}
	return "not confirmed"
}

package diagnostics

import (
	"fmt"
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model/phrase"
)

// StateWords is a regular expression for the words with which a statement reads what an earlier one
// has left in its connection. ProxySQL reserves no connection for them. A comment can follow each
// word. The expression is in upper case, has no backslash, and repeats no group: ProxySQL would
// crash on a long statement.
const StateWords = "LAST_INSERT_ID|CURRVAL|(ROW_COUNT|FOUND_ROWS|LASTVAL|CONNECTION_ID)[[:space:]`]*[(/#-]|" +
	"@@[^,;]{0,16}(IDENTITY|LAST_GTID|WARNING_COUNT|ERROR_COUNT)|" +
	"PREVIOUS[[:space:]]*(VALUE[[:space:]]*)?(/[*]|#|--)|PREVIOUS[[:space:]]+VALUE[[:space:]]+FOR|" +
	"DIAGNOSTICS[[:space:]]*(@|CONDITION|/[*]|#|--)"

// StatelessMeaning says what the key proxysql.stateless_users requires of an application.
const StatelessMeaning = "Add a user to proxysql.stateless_users only if, outside of a transaction, its statements " +
	"read nothing that an earlier one has left, such as LAST_INSERT_ID() or ROW_COUNT()"

// StateUse is what a query rule has counted for one user in one proxy.
type StateUse struct {
	// CountedSince is when Remora began to count. It is omitted if Remora does not count for the user.
	CountedSince time.Time `json:"counted_since,omitzero"`
	// IsSeen is true if a statement has used LAST_INSERT_ID(), ROW_COUNT() or a similar word.
	IsSeen bool `json:"is_seen,omitempty"`
	// CanPin is true if a statement has read a system variable or inserted a row.
	CanPin bool `json:"can_pin,omitempty"`
}

// StoredPrograms is what the triggers, routines and views of a primary contain.
type StoredPrograms struct {
	// WereRead is false if the query has failed.
	WereRead bool
	// Stateful counts those that contain [StateWords], and Hidden those whose text Remora cannot read.
	Stateful, Hidden int
	// HiddenViews are the views among those. Remora's account usually lacks SHOW VIEW.
	HiddenViews int
}

// ForbidRelease reports whether sessions must keep their connection after an INSERT, even those of
// stateless users. No query rule sees what a stored program reads, so none could guard it.
func (p StoredPrograms) ForbidRelease() bool {
	return !p.WereRead || p.Stateful > 0 || p.Hidden > p.HiddenViews
}

// StatelessAdvice has a sentence for each user whose sessions could change servers after a
// declaration, with what Remora has seen of it. It suggests the declaration only with evidence.
func StatelessAdvice(list []PinnedSessions, programs StoredPrograms, now time.Time) []string {
	var users, advice []string
	for _, s := range list {
		if s.MayGain && !slices.Contains(users, s.User) {
			users = append(users, s.User)
		}
	}
	slices.Sort(users)
	for _, user := range users {
		sessions := slices.DeleteFunc(slices.Clone(list), func(s PinnedSessions) bool { return s.User != user })
		advice = append(advice, fmt.Sprintf("a switchover disconnects the sessions of user %s that keep their connection "+
			"after a variable or an INSERT; %s", user, stateEvidence(sessions, programs, now)))
	}
	return advice
}

func stateEvidence(sessions []PinnedSessions, programs StoredPrograms, now time.Time) string {
	since := slices.MaxFunc(sessions, func(a, b PinnedSessions) int {
		return a.State.CountedSince.Compare(b.State.CountedSince)
	}).State.CountedSince
	const words = "LAST_INSERT_ID(), ROW_COUNT() or a similar word"
	switch {
	case slices.ContainsFunc(sessions, func(s PinnedSessions) bool { return s.State.IsSeen }):
		return "its statements have used " + words + ", so it may not be stateless"
	case programs.Stateful > 0:
		return fmt.Sprintf("%s %s, so it may not be stateless",
			phrase.Plural(programs.Stateful, "stored program or view contains", "stored programs or views contain"), words)
	case slices.ContainsFunc(sessions, func(s PinnedSessions) bool { return s.State.CountedSince.IsZero() }):
		return "Remora does not know whether it is stateless, because no query rule of Remora counts its statements"
	}
	counted := fmt.Sprintf("Remora has counted no statement with %s in the last %s", words, now.Sub(since).Round(time.Second))
	switch {
	case !programs.WereRead:
		return counted + ", but could not read the stored programs and views"
	case programs.Hidden > 0:
		return fmt.Sprintf("%s, but cannot read %s", counted,
			phrase.Plural(programs.Hidden, "stored program or view", "stored programs or views"))
	}
	return counted + ", and no stored program or view contains one, so consider declaring it stateless"
}

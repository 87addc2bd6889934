package diagnostics

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/remora-ha/remora/failover/model/topology"
)

// PinnedSessions are idle sessions of one account and client that keep their connection to a server
// for the same reason.
type PinnedSessions struct {
	// User is the account of the sessions.
	User string `json:"user"`
	// Client is the address of the client.
	Client string `json:"client"`
	// Hostgroup is the hostgroup of their connections.
	Hostgroup int `json:"hostgroup"`
	// Server is the server of their connections.
	Server topology.Addr `json:"server,omitempty"`
	// Reason is the reason. It is empty if the sessions keep their connection only for a short time,
	// as in a transaction.
	Reason string `json:"reason,omitempty"`
	// Count is the number of sessions.
	Count int `json:"count"`
	// HasLock is true if the sessions hold an advisory lock (GET_LOCK).
	HasLock bool `json:"has_lock,omitempty"`
	// IsHidden is true for connections that ProxySQL's process list does not show. Their account,
	// their client and their locks are unknown.
	IsHidden bool `json:"is_hidden,omitempty"`
	// MayGain is true if the sessions might change servers once their account is in
	// proxysql.stateless_users.
	MayGain bool `json:"may_gain,omitempty"`
	// MayBeReleased is true if the proxy lets these sessions move, unless a stored program forbids it.
	// Only a proxy sets it, for the leader.
	MayBeReleased bool `json:"may_be_released,omitempty"`
	// State is what Remora has counted for the account. Only a proxy sets it, for the leader.
	State StateUse `json:"state,omitzero"`
}

// IsEvidence reports whether the entry has no sessions, and only carries State.
func (s PinnedSessions) IsEvidence() bool { return s.Count == 0 }

// MergeSessions combines the sessions of the same client on several proxies. The client with the
// most sessions comes first.
func MergeSessions(list []PinnedSessions) []PinnedSessions {
	var merged []PinnedSessions
	for _, s := range list {
		s.State = StateUse{} // each proxy has its own
		i := slices.IndexFunc(merged, func(m PinnedSessions) bool { m.Count = s.Count; return m == s })
		if i < 0 {
			merged = append(merged, s)
		} else {
			merged[i].Count += s.Count
		}
	}
	slices.SortStableFunc(merged, func(a, b PinnedSessions) int { return cmp.Compare(b.Count, a.Count) })
	return merged
}

// String names the client: "shop@10.0.0.7 (temporary table)".
func (s PinnedSessions) String() string {
	text := s.User + "@" + s.Client
	if s.IsHidden {
		text = "unknown clients"
	}
	if s.Count > 1 || s.IsHidden {
		text = fmt.Sprintf("%d from %s", s.Count, text)
	}
	if s.Reason != "" {
		text += " (" + s.Reason + ")"
	}
	return text
}

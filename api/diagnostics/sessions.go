package diagnostics

import (
	"cmp"
	"fmt"
	"slices"
)

// KeptSessions are idle sessions of one account and client that keep their connection to a server
// for the same reason.
type KeptSessions struct {
	User   string `json:"user"`
	Client string `json:"client"` // its address
	Group  int    `json:"group"`  // hostgroup
	// Why is the reason. It is empty if the sessions keep their connection only for a short time: in
	// a transaction, or after an insert with a new ID.
	Why     string `json:"why,omitempty"`
	Count   int    `json:"count"`
	HasLock bool   `json:"lock,omitempty"` // they hold an advisory lock (GET_LOCK)
}

// MergeSessions combines the sessions of the same client on several proxies. The client with the
// most sessions comes first.
func MergeSessions(list []KeptSessions) []KeptSessions {
	var merged []KeptSessions
	for _, s := range list {
		i := slices.IndexFunc(merged, func(m KeptSessions) bool { m.Count = s.Count; return m == s })
		if i < 0 {
			merged = append(merged, s)
		} else {
			merged[i].Count += s.Count
		}
	}
	slices.SortStableFunc(merged, func(a, b KeptSessions) int { return cmp.Compare(b.Count, a.Count) })
	return merged
}

// String names the client: "shop@10.0.0.7 (temporary table)".
func (s KeptSessions) String() string {
	text := s.User + "@" + s.Client
	if s.Count > 1 {
		text = fmt.Sprintf("%d of %s", s.Count, text)
	}
	if s.Why != "" {
		text += " (" + s.Why + ")"
	}
	return text
}

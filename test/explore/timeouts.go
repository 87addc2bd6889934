package explore

import (
	"strings"
	"time"
)

// deadline returns how long a run waits for something that may take a limited time. A repeatable
// run waits much longer, so that it fails only if the event never occurs.
func deadline(limit time.Duration, isRepeatable bool) time.Duration {
	if isRepeatable {
		return 4 * limit
	}
	return limit
}

func (s *site) deadline(limit time.Duration) time.Duration    { return deadline(limit, s.isRepeatable) }
func (h *history) deadline(limit time.Duration) time.Duration { return deadline(limit, h.isRepeatable) }

// timeouts are further keys for the sections of a sidecar's configuration.
type timeouts struct {
	raft, lease, proxySQL string
	policy                []string
}

// timeouts returns nothing for the defaults. With those of a repeatable run, a stall of a second
// causes no election, no fence and no failover.
func (s *site) timeouts() (t timeouts) {
	if !s.isRepeatable {
		return t
	}
	t.lease, t.proxySQL = "ttl: 5s, fence_time: 2s", "timeout: 3s"
	if s.env.nodes() > 1 { // a single node cannot lose an election, and would only start later
		t.raft = "election_timeout: 2s"
	}
	for _, entry := range []string{"detection: {timeout: 2s, max_age: 3s}", "switchover: {max_lag: 5s, grace_period: 5s}"} {
		key, _, _ := strings.Cut(entry, " ")
		if isSetByScenario := strings.Contains(s.env.Policy, key); !isSetByScenario {
			t.policy = append(t.policy, entry)
		}
	}
	return t
}

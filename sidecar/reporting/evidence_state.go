package reporting

import (
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
)

// CountAnswered counts the views of nodes other than `self` in which a server answered. It
// ignores views older than detection.max_age.
func (e *Evidence) CountAnswered(self string, addrs []topology.Addr, now time.Time, fresh time.Duration) (n int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for name, r := range e.Nodes {
		if name == self {
			continue
		}
		for _, a := range addrs {
			v := r.Views[a]
			if answer, ok := r.answers[a]; ok && answer.At.After(v.At) {
				v = answer
			}
			if v.Reach == topology.Answered && now.Sub(v.At) <= fresh {
				n++
			}
		}
	}
	return n
}

// LivenessInterval is how long the result of LivenessKey is cached, because the leader needs it for
// thousands of clusters.
const LivenessInterval = 100 * time.Millisecond

// LivenessKey returns a string that shows which sidecars report and which have a lease. When it
// changes, the leader must check every cluster.
func (e *Evidence) LivenessKey(now time.Time, boot time.Duration) string {
	e.mu.Lock()
	defer e.mu.Unlock()
	if now.Sub(e.livenessAt).Abs() < LivenessInterval {
		return e.livenessKey
	}
	names := make([]string, 0, len(e.Nodes))
	for name, r := range e.Nodes {
		if now.Sub(r.heard) < e.lease.TTL.D() {
			names = append(names, name)
		}
		if e.Leases.HasMissedReports(name, boot) {
			names = append(names, name+" silent")
		}
		if e.Leases.TimeUntilFenced(name, boot) <= 0 {
			names = append(names, name+" without a lease")
		}
	}
	slices.Sort(names)
	e.livenessKey, e.livenessAt = strings.Join(names, ", "), now
	return e.livenessKey
}

// AllReported reports whether every sidecar has reported in this term, or the term is older than a
// lease.
func (e *Evidence) AllReported(nodes []string, now time.Time) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return now.Sub(e.termBegan) >= e.lease.TTL.D() || !slices.ContainsFunc(nodes, func(name string) bool {
		return e.Nodes[name] == nil || e.Nodes[name].heard.IsZero()
	})
}

// Silence returns for how long no report of a node has arrived in this term.
func (e *Evidence) Silence(node string, now time.Time) time.Duration {
	e.mu.Lock()
	defer e.mu.Unlock()
	if r := e.find(node); r != nil && !r.heard.IsZero() {
		return now.Sub(r.heard)
	}
	return now.Sub(e.termBegan)
}

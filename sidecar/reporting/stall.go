package reporting

import (
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model/reason"
	"github.com/remora-ha/remora/raft/consensus"
)

// commitStall measures how long entries of the log have waited without any commit. A follower whose
// disk hangs still answers Raft's heartbeats, so its leader keeps that role.
type commitStall struct {
	mu        sync.Mutex
	committed uint64
	since     time.Time
}

func (s *commitStall) note(stats consensus.Stats, now time.Time) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.since.IsZero() || stats.CommitIndex != s.committed || stats.CommitIndex >= stats.LastIndex {
		s.committed, s.since = stats.CommitIndex, now
	}
	return now.Sub(s.since)
}

// whyCannotLead says why proxies are better off without a lease; nil if they are not. A leader that
// cannot commit replaces no writer, but the proxies of a group can do that themselves.
func (r *Receiver) whyCannotLead() *reason.Reason {
	stalled := r.stall.note(r.Consensus.Stats(), time.Now())
	if stalled <= r.Config.Lease.TTL.D() {
		return nil
	}
	for _, c := range r.Consensus.State().Clusters {
		if c.Route.AllowsChoice() {
			return reason.Newf("it has been unable to commit to the ledger for %s", stalled.Round(time.Second))
		}
	}
	return nil
}

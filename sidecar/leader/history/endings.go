package history

import (
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/raft/ledger"
)

// RecoveryEnds records when this node saw the last recovery of each cluster end, by its own clock.
// The time in the ledger comes from the clock of the former leader, which may be wrong by days.
type RecoveryEnds struct {
	mu sync.Mutex
	of map[string]ending
}

type ending struct {
	recovery string
	at       time.Time
}

// Note records the recoveries that ended between two states of the ledger. Call it only if the
// ledger of this node was up to date before the change. Otherwise the recovery may have ended long
// ago.
func (e *RecoveryEnds) Note(before, now *ledger.State, clusters []string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, name := range clusters {
		old, last := before.Clusters[name].Last(), now.Clusters[name].Last()
		if last == nil || (old != nil && old.Intent.ID == last.Intent.ID) {
			continue
		}
		if e.of == nil {
			e.of = map[string]ending{}
		}
		e.of[name] = ending{last.Intent.ID, time.Now()}
	}
}

// At returns when this node saw a recovery end; zero if it did not.
func (e *RecoveryEnds) At(cluster string, r *model.Recovery) time.Time {
	e.mu.Lock()
	defer e.mu.Unlock()
	if r == nil || e.of[cluster].recovery != r.Intent.ID {
		return time.Time{}
	}
	return e.of[cluster].at
}

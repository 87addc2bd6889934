package probe

import (
	"context"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/session"
)

// lastsFor is how long the parts of readings must contradict each other before that counts. A
// server answers the statements of a reading one after the other, so a short contradiction is
// normal.
const lastsFor = time.Second

// lasting finds contradictions that remain in consecutive readings of a server.
type lasting struct {
	forgotten     gtid.Set
	forgottenAt   time.Time
	unlistedSince time.Time
	// executed is the last GTID set before a reset, in the run of the server that boot names.
	executed gtid.Set
	boot     string
}

// note sets Forgotten and Unlisted in a reading.
func (l *lasting) note(now time.Time, r *dialect.Reading) {
	var received gtid.Set
	for _, c := range r.Channels {
		received = received.Union(c.Received)
	}
	if st := r.State; st.Boot != l.boot || st.Executed.Contains(l.executed) || st.Executed.Contains(received) {
		l.executed, l.boot = st.Executed, st.Boot
	}
	l.forgotten = l.forgotten.Subtract(r.State.Executed).Intersect(received)
	if l.forgotten.Empty() {
		l.forgotten, l.forgottenAt = r.Forgotten(), now
	}
	if !l.forgotten.Empty() && now.Sub(l.forgottenAt) >= lastsFor {
		for n := range r.State.Sources {
			r.State.Sources[n].Forgotten = l.forgotten.Union(l.executed.Subtract(r.State.Executed))
		}
	}
	switch {
	case r.Unlisted == 0:
		l.unlistedSince = time.Time{}
	case l.unlistedSince.IsZero():
		l.unlistedSince = now
	case now.Sub(l.unlistedSince) >= lastsFor:
		r.State.SemiSync.Unlisted = r.Unlisted
	}
}

// dumpThreads counts the threads that send the binary log, and those among them that are ending.
const dumpThreads = "SELECT COUNT(*) AS threads, SUM(STATE = 'Waiting to finalize termination') AS ending" +
	" FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%'"

// discountEndingClients removes connections that have ended from the number of semi-sync clients.
// MySQL counts each for up to another second, so replicas that reconnect repeatedly would look like
// unknown clients. Without the privilege to see these threads, the number remains. A replica
// can disconnect between the two queries, so unknown clients in the state before are never removed.
func discountEndingClients(ctx context.Context, s *session.Session, r *dialect.Reading, before *topology.State) {
	doubtful := r.Unlisted
	if before != nil {
		doubtful -= before.SemiSync.Unlisted
	}
	if doubtful <= 0 {
		return
	}
	res, err := s.QueryOne(ctx, dumpThreads)
	if err != nil || res.First().Integer("ending") == 0 {
		return
	}
	sending := res.First().Integer("threads") - res.First().Integer("ending")
	ended := min(doubtful, max(0, r.State.SemiSync.Clients-sending))
	r.State.SemiSync.Clients -= ended
	r.Unlisted -= ended
}

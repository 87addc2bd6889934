package mysql

import (
	"time"

	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/mysql/dialect"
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
}

// note sets Forgotten and Unlisted in a reading.
func (l *lasting) note(now time.Time, r *dialect.Reading) {
	var received gtid.Set
	for _, c := range r.Channels {
		received = received.Union(c.Received)
	}
	if l.forgotten = l.forgotten.Subtract(r.State.Executed).Intersect(received); l.forgotten.Empty() {
		l.forgotten, l.forgottenAt = forgotten(r), now
	}
	if !l.forgotten.Empty() && now.Sub(l.forgottenAt) >= lastsFor {
		for n := range r.State.Sources {
			r.State.Sources[n].Forgotten = true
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

// forgotten returns the transactions that a MySQL replica has received and applied but does not
// count as executed. RESET BINARY LOGS AND GTIDS has this effect, and so has a clone that was
// interrupted. Only the first keeps the data, and Remora cannot tell them apart.
func forgotten(r *dialect.Reading) (missing gtid.Set) {
	for _, c := range r.Channels {
		if r.State.Flavor != "mysql" || !c.GTID || c.SQL != topology.ThreadYes || c.SQLErrno != 0 || c.PartialTransaction ||
			!c.AppliedAll() || c.AppliedPosition != c.ReadPosition {
			return gtid.Set{}
		}
		missing = missing.Union(c.Received.Subtract(r.State.Executed))
	}
	return missing
}

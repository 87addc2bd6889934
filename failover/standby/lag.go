package standby

import (
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
)

// A [Lag] drops every second reading if it has more than mostSamples, or if their GTIDs need more
// than mostBytes as text.
const mostSamples, mostBytes = 600, 4 << 20

// Lag measures how far a primary is behind its upstream: by the age of the oldest reading of the
// source that has transactions which the primary lacks. That needs no common clock, and no table.
// The zero value is ready for use.
type Lag struct {
	pending []model.UpstreamReading // the oldest first
	lastAt  time.Time               // the time of the last reading of the source
	// hasReached is true once the primary has had all transactions of a reading. Until then, nothing
	// shows how old the first one is that it lacks.
	hasReached bool
}

// Note adds the current readings, and returns the lag. If the source cannot be read, the lag grows.
func (l *Lag) Note(c *assess.Cluster) model.UpstreamLag {
	if !c.FollowsUpstream() || !c.Primary.WasRead() {
		*l = Lag{}
		return model.UpstreamLag{}
	}
	source, _ := c.UpstreamSource()
	if source != nil && source.At.After(l.lastAt) {
		l.pending, l.lastAt = append(l.pending, *source), source.At
	}
	// After a failover of the upstream, an older reading may have transactions that never arrive.
	for n, r := range slices.Backward(l.pending) {
		if c.Primary.Executed.Has(r.Executed) {
			l.pending, l.hasReached = l.pending[n+1:], true
			break
		}
	}
	if n := len(l.pending); n > mostSamples || (n > 0 && n*len(l.pending[n-1].Executed.String()) > mostBytes) {
		n = 0
		l.pending = slices.DeleteFunc(l.pending, func(model.UpstreamReading) bool { n++; return n%2 == 0 })
	}
	var lag time.Duration
	switch {
	case l.lastAt.IsZero():
		return model.UpstreamLag{}
	case len(l.pending) > 0: // its own figure covers the time before the first reading
		lag = max(c.Primary.UpstreamLag(), c.Primary.ReadAt.Sub(l.pending[0].At))
	case source == nil:
		lag = c.Snapshot.TakenAt.Sub(l.lastAt)
	}
	if !l.hasReached {
		return model.UpstreamLag{BehindAtLeast: policy.Duration(lag)}
	}
	return model.UpstreamLag{Behind: new(policy.Duration(lag))}
}

package reporting

import (
	"slices"
	"time"

	"github.com/remora-ha/remora/failover/model"
)

// clockTolerance is the largest error of the leader's system time that it ignores.
const clockTolerance = time.Minute

// ClockError returns how far this node's system time is ahead of that of most sidecars. It returns
// 0 if the difference is small, or if there is no majority with another time.
func (e *Evidence) ClockError(now time.Time) time.Duration {
	e.mu.Lock()
	defer e.mu.Unlock()
	var ahead []time.Duration // includes this node, which also receives its own reports
	for _, r := range e.Nodes {
		if !r.heard.IsZero() && now.Sub(r.heard) < e.lease.TTL.D() {
			ahead = append(ahead, r.clockBehind(now))
		}
	}
	if len(ahead) == 0 {
		return 0
	}
	slices.Sort(ahead)
	low, high := ahead[(len(ahead)-1)/2], ahead[len(ahead)/2]
	if low <= clockTolerance && high >= -clockTolerance {
		return 0
	}
	return low
}

// clockBehind returns how far the system time of the sidecar is behind that of this node. The time
// since its report is measured with the monotonic clock, so a jump of this node's time shows at
// once.
func (r *report) clockBehind(now time.Time) time.Duration {
	if r.clock.IsZero() {
		return 0
	}
	return now.Round(0).Sub(r.clock.Add(now.Sub(r.heard)))
}

// Paused converts the end of a pause like [Evidence.Downtimes]. It returns nil if it has ended.
func (e *Evidence) Paused(p *model.Paused, now time.Time) *model.Paused {
	off := e.ClockError(now)
	local := p.Current(now.Add(-off))
	for _, x := range local.All() {
		if !x.Until.IsZero() {
			x.Until = x.Until.Add(off)
		}
	}
	return local
}

// Downtimes converts the ends of downtimes to this node's system time. In the ledger, they refer to
// the system time of most sidecars.
func (e *Evidence) Downtimes(list []model.Downtime, now time.Time) []model.Downtime {
	off := e.ClockError(now)
	if off == 0 || len(list) == 0 {
		return list
	}
	list = slices.Clone(list)
	for i := range list {
		if !list[i].IsDrain() {
			list[i].Until = list[i].Until.Add(off)
		}
	}
	return list
}

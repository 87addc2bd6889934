package ledger

import (
	"slices"
	"time"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
)

// Expire removes the pauses and downtimes that have ended at the time of the command, and adds
// their events. They have no effect after their end, so this command can come late.
type Expire struct{}

func (*Expire) apply(s *State, e entry) Result {
	var events []event.Event
	if hasExpired(s.Paused, e.at) {
		events, s.Paused = append(events, expiredPause("", s.Paused)), nil
	}
	for _, name := range s.ClusterNames() {
		c := s.Clusters[name]
		kept, expired := unexpired(name, c.Downtimes, e.at)
		if hasExpired(c.Paused, e.at) {
			expired, c.Paused = append(expired, expiredPause(name, c.Paused)), nil
		}
		if len(expired) > 0 {
			c.Downtimes = kept
			s.Clusters[name] = c
			events = append(events, expired...)
		}
	}
	s.note(e, events...)
	return Result{}
}

// HasExpired reports whether [Expire] would remove something.
func (s *State) HasExpired(now time.Time) bool {
	if hasExpired(s.Paused, now) {
		return true
	}
	for _, c := range s.Clusters {
		if hasExpired(c.Paused, now) || slices.ContainsFunc(c.Downtimes, func(d model.Downtime) bool {
			return !d.Lasts(now)
		}) {
			return true
		}
	}
	return false
}

func hasExpired(p *model.Paused, now time.Time) bool { return p != nil && !p.Lasts(now) }

func expiredPause(cluster string, p *model.Paused) event.Event {
	return event.Event{At: p.Until, Kind: event.Resumed, Cluster: cluster,
		Message: "The pause of " + phrase.ClusterOrAll(cluster) + " expired."}
}

// unexpired returns a copy of the list without the downtimes that have ended, and their events.
func unexpired(cluster string, list []model.Downtime, now time.Time) (kept []model.Downtime,
	expired []event.Event) {
	for _, d := range list {
		if d.Lasts(now) {
			kept = append(kept, d)
			continue
		}
		x := changed(event.DowntimeEnded, cluster, d.Server, "", "The downtime for %s expired.", d.Server)
		x.At = d.Until
		expired = append(expired, x)
	}
	return kept, expired
}

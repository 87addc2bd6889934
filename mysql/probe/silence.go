package probe

import (
	"maps"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/dialect"
)

// silences stores when a replica last received something from each source. If a source does not
// answer, this shows whether it is silent for its replicas, too.
type silences map[silenceKey]heard

type silenceKey struct {
	channel string
	source  topology.Addr
}

type heard struct {
	pulse string
	at    time.Time // when this activity was first read
}

// note sets Silence in a new state: the time since the counters of received events and heartbeats
// last changed. It is nil for a new source, and a lower bound until the first change.
func (s silences) note(now time.Time, r *dialect.Reading) {
	seen := make(map[silenceKey]bool, len(r.Channels))
	for i, c := range r.Channels {
		key := silenceKey{c.Channel, c.Addr}
		seen[key] = true
		last, known := s[key]
		if !known || last.pulse != c.Activity {
			s[key] = heard{c.Activity, now}
		}
		if known {
			silence := topology.Duration(max(0, now.Sub(s[key].at)))
			r.State.Sources[i].Silence = &silence
		}
	}
	maps.DeleteFunc(s, func(key silenceKey, _ heard) bool { return !seen[key] })
}

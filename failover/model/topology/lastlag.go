package topology

import (
	"slices"
	"time"
)

// PastLag is the last lag that a replica reported while both replication threads were running.
// Servers report no lag after a thread has stopped. MariaDB also reports none without a connection
// to the source.
type PastLag struct {
	// Lag is the reported lag.
	Lag Duration `json:"lag"`
	// Age is the time between that report and the reading.
	Age Duration `json:"age"`
}

// LagMemory keeps the last lag of a replica between readings. The zero value is ready for use.
type LagMemory struct {
	source  Addr
	channel string
	lag     Duration
	at      time.Time
}

// Note sets LastLag in a reading if a replication thread is not running. It considers only the
// channel that [State.Source] returns, because decisions use that one.
func (m *LagMemory) Note(now time.Time, st *State) {
	src := st.Source()
	switch {
	case src == nil:
		*m = LagMemory{}
		return
	case src.Addr != m.source || src.Channel != m.channel:
		*m = LagMemory{source: src.Addr, channel: src.Channel}
	}
	switch {
	case src.reportsLag():
		m.lag, m.at = *src.Lag, now
	case !m.at.IsZero():
		src.LastLag = &PastLag{m.lag, Duration(now.Sub(m.at))}
	}
}

func (src *Source) reportsLag() bool {
	return src.Lag != nil && src.IO == ThreadYes && src.SQL == ThreadYes
}

// withLastLag adds the last lag that other sidecars know. The sidecar with the newest reading may
// have started after the lag was reported. Readings are shared, so withLastLag changes a copy.
func withLastLag(st *State, readAt time.Time, views map[string]View) *State {
	src := st.Source()
	if src == nil || src.LastLag != nil || src.reportsLag() {
		return st
	}
	var last *PastLag
	for _, v := range views {
		other := v.State.Source()
		if other == nil || other.LastLag == nil || other.Addr != src.Addr || other.Channel != src.Channel {
			continue
		}
		past := PastLag{other.LastLag.Lag, other.LastLag.Age + Duration(readAt.Sub(v.StateAt))}
		if last == nil || past.Lag+past.Age > last.Lag+last.Age {
			last = &past
		}
	}
	if last == nil {
		return st
	}
	copied := *st
	copied.Sources = slices.Clone(st.Sources)
	copied.Source().LastLag = last
	return &copied
}

package failover

import "time"

// Stopped is since when clients cannot write, as far as the current leader has observed it. A time
// is zero if it does not apply, or if it began before the term of the leader.
type Stopped struct {
	Last    Possible  `json:"last,omitempty"`   // the last known answer; empty: none in this term
	Some    time.Time `json:"some,omitzero"`    // since when some clients cannot write
	All     time.Time `json:"all,omitzero"`     // since when no client can write
	Unknown time.Time `json:"unknown,omitzero"` // since when the answer is unknown
}

// briefly is how long the answer may be unknown at the start of an outage. The outage then began
// when the answer became unknown.
const briefly = 5 * time.Second

// Next returns the observation after a new answer.
func (s Stopped) Next(p Possible, now time.Time) Stopped {
	began := now
	if !s.Unknown.IsZero() && now.Sub(s.Unknown) <= briefly {
		began = s.Unknown
	}
	next := Stopped{Last: p}
	switch {
	case p == WritesUnknown:
		next = s
		if s.Unknown.IsZero() && s.Last != "" {
			next.Unknown = now
		}
	case p == WritesPossible || s.Last == "":
	case s.Last == WritesPossible:
		next.Some = began
		if p == WritesImpossible {
			next.All = began
		}
	default:
		next.Some = s.Some
		if p == WritesImpossible {
			next.All = s.All
			if s.Last == WritesPartly {
				next.All = began
			}
		}
	}
	return next
}

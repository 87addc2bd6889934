package topology

import "time"

// withEvents returns a state with the scheduled events of the first observer that has listed them
// in the server's present role. Observers list them at different times, so the events would
// otherwise change back and forth with the observer of the newest reading.
func withEvents(st *State, readAt time.Time, observers []string, of map[string]View) *State {
	const recent = 10 * time.Second
	if st == nil {
		return nil
	}
	events, failure := st.Events, st.EventsError
	for _, observer := range observers {
		v := of[observer]
		if v.State == nil || v.State.Boot != st.Boot || readAt.Sub(v.StateAt) > recent {
			continue
		}
		if v.State.EventsError != "" {
			failure = v.State.EventsError
		} else if listed := v.State.Events; listed != nil && listed.ReadOnly != st.Writable() {
			events, failure = listed, ""
			break
		}
	}
	if events.Equal(st.Events) && failure == st.EventsError {
		return st
	}
	merged := *st
	merged.Events, merged.EventsError = events, failure
	return &merged
}

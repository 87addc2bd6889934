package topology

import (
	"testing"
	"time"
)

func TestTheEventsDoNotDependOnTheNewestReading(t *testing.T) {
	now, listed := time.Unix(1000, 0), &Events{WaitingCount: 3}
	states := map[string]*State{"n1": {Events: &Events{ReadOnly: true}}, "n2": {Events: listed}, "n3": {}}
	for newest := range states {
		var views []View
		for observer, st := range states {
			v := View{Observer: observer, Server: "a:3306", At: now, StateAt: now.Add(-time.Second), State: st}
			if observer == newest {
				v.StateAt = now
			}
			views = append(views, v)
		}
		if got := Merge(now, []Addr{"a:3306"}, nil, views, MergeOptions{})[0].State.Events; got != listed {
			t.Errorf("with the newest reading from %s, the events are %+v", newest, got)
		}
	}
}

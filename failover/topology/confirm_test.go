package topology

import (
	"strings"
	"testing"
)

func TestContradiction(t *testing.T) {
	primary, replica := Link{Addr: "a:1", ID: "1"}, Link{Addr: "b:1", ID: "2", Source: "a:1"}
	route := Route{Writer: "a:1", Mode: Open, Replication: []Link{primary, replica}}
	from := func(a Addr) []Source { return []Source{{Addr: a, IO: ThreadNo}} }
	for _, c := range []struct {
		link  Link
		reach Reach
		state State
		want  string
	}{
		{primary, Answered, State{ServerID: 1}, ""},
		{replica, Answered, State{ServerID: 2, ReadOnly: true, Sources: from("a:1")}, ""},
		{primary, Answered, State{ServerID: 1, ReadOnly: true}, "primary a:1 is read-only"},
		{primary, Answered, State{ServerID: 1, Sources: from("b:1")}, "changed from none to b:1"},
		{primary, Answered, State{ServerID: 9}, "the server_uuid or server_id of"},
		{replica, Answered, State{ServerID: 2, Sources: from("a:1")}, "replica b:1 is writable"},
		{replica, Answered, State{ServerID: 2, ReadOnly: true}, "changed from a:1 to none"},
		{replica, Answered, State{ServerID: 2, ReadOnly: true, Sources: from("c:1")}, "changed from a:1 to c:1"},
		// A failed probe still has the last state.
		{replica, TimedOut, State{ServerID: 2, ReadOnly: true, Sources: from("a:1")}, "cannot be read"},
		{replica, Refused, State{ServerID: 2, ReadOnly: true, Sources: from("a:1")}, "cannot be read"},
	} {
		got := route.Contradiction(c.link, View{Reach: c.reach, State: &c.state})
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s with %+v: %q, want %q", c.link.Addr, c.state, got, c.want)
		}
	}
}

func TestOnlyAnOpenRouteThatListsItsWriterIsConfirmable(t *testing.T) {
	listed := []Link{{Addr: "a:1"}}
	for _, r := range []Route{{Writer: "a:1", Mode: Open}, {Writer: "b:1", Mode: Open, Replication: listed},
		{Writer: "a:1", Mode: Paused, Replication: listed}, {Writer: "a:1", Mode: Fenced, Replication: listed},
		{Writer: "a:1", Mode: Observed, Replication: listed}} {
		if r.IsConfirmable() {
			t.Errorf("%+v is confirmable", r)
		}
	}
}

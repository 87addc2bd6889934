package topology

import (
	"strings"
	"testing"
)

func TestAMajorityWithThePrimaryConfirmsARoute(t *testing.T) {
	route := Route{Writer: "a", Mode: Open, Replication: []ListedServer{
		{Addr: "a", ID: "1"}, {Addr: "b", Source: "a.example", Parent: "a"}, {Addr: "c", Source: "a"}}}
	primary := View{Reach: Answered, State: &State{ServerID: 1}}
	replica := func(source Addr) View {
		return View{Reach: Answered, State: &State{ReadOnly: true, Sources: []Source{{Addr: source, IO: ThreadNo}}}}
	}
	changed := func(v View, change func(*State)) View {
		st := *v.State
		change(&st)
		return View{Reach: v.Reach, State: &st}
	}
	dead := View{Reach: Refused, State: replica("a").State} // a failed probe still has the last state
	detached := changed(replica(""), func(s *State) { s.Sources = nil })
	writable := func(s *State) { s.ReadOnly = false }
	for name, c := range map[string]struct {
		a, b, c View
		want    string
	}{
		"all":                     {primary, replica("a.example"), replica("a"), ""},
		"one replica is dead":     {primary, replica("a.example"), dead, ""},
		"one replica is detached": {primary, detached, replica("a"), ""},
		"a replica has moved":     {primary, replica("a"), replica("b"), ""},
		"both replicas are dead":  {primary, dead, dead, "only 1 of the 3 servers confirm the route (b cannot be read"},
		"below a dead replica":    {primary, dead, replica("b"), "only 1 of the 3"},
		"a failover":              {primary, detached, replica("b"), "the source of b is now none"},
		"a promoted replica":      {primary, changed(replica("a"), writable), replica("b"), "replica b is writable"},
		"an unlisted source":      {primary, replica("d"), replica("d"), "the source of b is now d"},
		"a ring of replicas":      {primary, replica("c"), replica("b"), "does not replicate from a"},
		"the primary is dead":     {dead, replica("a"), replica("a"), "a cannot be read"},
		"it is read-only": {changed(primary, func(s *State) { s.ReadOnly = true }), replica("a"), replica("a"),
			"primary a is read-only"},
		"it is another server": {changed(primary, func(s *State) { s.ServerID = 9 }), replica("a"), replica("a"),
			"the server_uuid or server_id of a"},
		"it has become a replica": {changed(primary, func(s *State) { s.Sources = []Source{{Addr: "b"}} }), replica("a"),
			replica("a"), "primary a replicates from b"},
	} {
		votes := map[Addr]Vote{}
		for n, v := range []View{c.a, c.b, c.c} {
			votes[route.Replication[n].Addr] = route.VoteOf(route.Replication[n], v)
		}
		if got := route.Contradiction(votes).String(); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestOnlyAnOpenRouteThatListsItsWriterIsConfirmable(t *testing.T) {
	listed := []ListedServer{{Addr: "a:1"}}
	for _, r := range []Route{{Writer: "a:1", Mode: Open}, {Writer: "b:1", Mode: Open, Replication: listed},
		{Writer: "a:1", Mode: Paused, Replication: listed}, {Writer: "a:1", Mode: Fenced, Replication: listed},
		{Writer: "a:1", Mode: Observed, Replication: listed}} {
		if r.IsConfirmable() {
			t.Errorf("%+v is confirmable", r)
		}
	}
}

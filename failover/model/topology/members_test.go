package topology

import (
	"slices"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
)

// seen returns the view of a MariaDB server that has answered.
func seen(a Addr, id uint32, machine, boot, executed string, change ...func(*State)) View {
	st := &State{
		Flavor: "mariadb", ServerID: id, Machine: machine, Boot: boot, GTIDStrict: true, Executed: gtid.MustParse(executed),
		Uptime: Duration(time.Hour), ReportedAs: a,
	}
	for _, c := range change {
		c(st)
	}
	return View{Observer: "s1", Server: a, At: noon, Reach: Answered, State: st, StateAt: noon}
}

func follows(a Addr, id string) func(*State) {
	return func(st *State) { st.Sources = []Source{{Addr: a, IO: ThreadYes, SQL: ThreadYes, SourceID: id}} }
}

func mysqlUUID(uuid string) func(*State) {
	return func(st *State) { st.Flavor, st.ServerUUID = "mysql", uuid }
}

func justStarted(st *State) { st.Uptime = 0 }

func gone(v View) View {
	v.Reach, v.Failures = Refused, 1
	return v
}

func mergeWith(m Members, views ...View) []Server {
	var known []Addr
	for _, v := range views {
		known = append(known, v.Server)
	}
	return Merge(noon, known, []string{"s1"}, views, MergeOptions{Fresh: Duration(time.Second), Timeouts: 2, Members: m})
}

func TestEachServerIsOneServer(t *testing.T) {
	const a, b, c = Addr("a:1"), Addr("b:1"), Addr("c:1")
	noted := Identity{ServerID: 2, Machine: "m2", History: gtid.MustParse("0-1-90")}
	tests := []struct {
		name  string
		m     Members
		views []View
		want  []string // each server with its further names
	}{
		{"two names", Members{}, []View{seen(a, 1, "m1", "x", "0-1-9"), seen(b, 1, "m1", "x", "0-1-9")}, []string{"a:1 b:1"}},
		{"two servers", Members{}, []View{seen(a, 1, "m1", "x", "0-1-9"), seen(b, 2, "m2", "x", "0-1-9")}, []string{"a:1", "b:1"}},
		{"two servers with one server_id", Members{}, []View{seen(a, 1, "m1", "x", "0-1-9"), seen(b, 1, "m2", "y", "0-1-9")}, []string{"a:1", "b:1"}},
		{"a copied data directory with its auto.cnf", Members{}, []View{seen(a, 1, "m1", "x", "", mysqlUUID("u")), seen(b, 2, "m1", "y", "", mysqlUUID("u"))}, []string{"a:1", "b:1"}},
		{"the routed writer keeps its name", Members{Writer: b}, []View{seen(a, 1, "m1", "x", "0-1-9"), seen(b, 1, "m1", "x", "0-1-9")}, []string{"b:1 a:1"}},
		{"a reader keeps its name", Members{Readers: []Reader{{Addr: b, Weight: 1}}}, []View{seen(a, 1, "m1", "x", "0-1-9"), seen(b, 1, "m1", "x", "0-1-9")}, []string{"b:1 a:1"}},
		{"the recorded name is kept", Members{Identities: map[Addr]Identity{a: noted, b: noted}, Aliases: []Addr{a}}, []View{seen(a, 2, "m2", "x", "0-1-99"), seen(b, 2, "m2", "x", "0-1-99")}, []string{"b:1 a:1"}},
		{"the writer keeps its name even if it is not responding there", Members{Writer: b}, []View{seen(a, 1, "m1", "x", "0-1-9"), gone(seen(b, 1, "m1", "x", "0-1-9"))}, []string{"b:1 a:1"}},
		{"a replica gets the name at which it answers", Members{Readers: []Reader{{Addr: b, Weight: 1}}}, []View{seen(a, 1, "m1", "x", "0-1-9"), gone(seen(b, 1, "m1", "x", "0-1-9"))}, []string{"a:1 b:1"}},
		{"a restart between two readings", Members{}, []View{
			seen(a, 1, "m1", "y", "0-1-9", justStarted), {Observer: "s1", Server: b, At: noon.Add(-time.Second),
				Reach: Answered, State: seen(b, 1, "m1", "x", "0-1-9").State, StateAt: noon.Add(-time.Second)},
		}, []string{"a:1 b:1"}},
		{"a container that got another address", Members{}, []View{gone(seen(a, 2, "m2", "x", "0-1-9")), seen(b, 2, "m9", "y", "0-1-12", justStarted)}, []string{"b:1 a:1"}},
		{"a new server with the server_id of a dead one that had more", Members{}, []View{gone(seen(a, 2, "m2", "x", "0-1-9")), seen(b, 2, "m9", "y", "0-1-5", justStarted)}, []string{"a:1", "b:1"}},
		{"a recorded server that no sidecar has read", Members{Identities: map[Addr]Identity{a: noted}}, []View{{Observer: "s1", Server: a, At: noon, Reach: Refused, Failures: 1}, seen(b, 2, "m2", "x", "0-1-99")}, []string{"b:1 a:1"}},
		{"a recorded server with the server_id of another one", Members{Identities: map[Addr]Identity{a: noted, b: {ServerID: 2, Machine: "m9"}}}, []View{{Observer: "s1", Server: a, At: noon, Reach: Refused, Failures: 1}, seen(b, 2, "m9", "x", "0-1-99")}, []string{"a:1", "b:1"}},
		{"an unreachable address that the server reports for itself", Members{}, []View{seen(a, 1, "m1", "x", "0-1-9", func(st *State) { st.ReportedAs = b }), {Observer: "s1", Server: b, At: noon, Reach: Refused, Failures: 1}}, []string{"a:1 b:1"}},
		{"the same server_id is not enough", Members{}, []View{seen(a, 1, "", "", "0-1-9"), seen(b, 1, "", "", "0-1-9")}, []string{"a:1", "b:1"}},
		{"the same server_uuid is enough", Members{}, []View{seen(a, 1, "", "", "", mysqlUUID("u")), seen(b, 1, "", "", "", mysqlUUID("u")), seen(c, 1, "", "", "", mysqlUUID("v"))}, []string{"a:1 b:1", "c:1"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			slices.Reverse(tt.views)
			var got []string
			for _, i := range mergeWith(tt.m, tt.views...) {
				line := string(i.Addr)
				for _, name := range i.Names {
					line += " " + string(name)
				}
				got = append(got, line)
			}
			if !slices.Equal(got, tt.want) {
				t.Errorf("%q, want %q", got, tt.want)
			}
		})
	}
}

func TestAnotherServerAtTheAddressOfAServer(t *testing.T) {
	const a, b = Addr("a:1"), Addr("b:1")
	maria := Members{Writer: a, Identities: map[Addr]Identity{
		a: {ServerID: 1, Machine: "m1", History: gtid.MustParse("0-1-1000")}, b: {ServerID: 2, Machine: "m2", History: gtid.MustParse("0-1-1000")},
	}}
	oracle := Members{Writer: a, Identities: map[Addr]Identity{
		a: {ServerUUID: "ua", ServerID: 1, History: gtid.MustParse("00000000-0000-0000-0000-00000000000a:7")}, b: {ServerUUID: "ub", ServerID: 2},
	}}
	changing := maria
	changing.Changing = []Addr{b}
	promoted := Members{Writer: a, Identities: map[Addr]Identity{
		a: maria.Identities[a], b: {ServerID: 2, Machine: "m2", History: gtid.MustParse("0-2-1005")},
	}}
	duplicate := Members{Writer: a, Identities: map[Addr]Identity{
		a: maria.Identities[a], b: {ServerID: 1, Machine: "m2", History: gtid.MustParse("0-1-1000")},
	}}
	primary := seen(a, 1, "m1", "x", "0-1-1100")
	tests := []struct {
		name  string
		m     Members
		views []View
		at    Addr
		want  Reachability
	}{
		{"the same server", maria, []View{primary, seen(b, 2, "m2", "y", "0-1-1100")}, b, Up},
		{"the same server in another container", maria, []View{primary, seen(b, 2, "m9", "y", "0-1-1001")}, b, Up},
		{"the same server without its newest transactions", maria, []View{primary, seen(b, 2, "m9", "y", "0-1-990")}, b, Up},
		{"a power failure removed all that it wrote as the primary", promoted, []View{primary, seen(b, 2, "m2", "y", "0-1-1000")}, b, Up},
		{"another machine with a similar position", promoted, []View{primary, seen(b, 2, "m9", "y", "0-1-1000")}, b, Down},
		{"the same machine with a longer history of another origin", promoted, []View{primary, seen(b, 2, "m2", "y", "0-9-5000")}, b, Down},
		{"a backup of the new primary", promoted, []View{seen(a, 1, "m1", "x", "0-2-1005,0-1-1100"), seen(b, 2, "m2", "y", "0-1-1050", func(st *State) { st.ReadOnly = true })}, b, Up},
		{"an empty server on the same machine", maria, []View{primary, seen(b, 2, "m2", "y", "")}, b, Up},
		{"the same server_id with another history", maria, []View{primary, seen(b, 2, "m2", "y", "0-1-3")}, b, Down},
		{"another history, but it replicates from the primary", maria, []View{primary, seen(b, 2, "m2", "y", "0-1-3", follows(a, "1"))}, b, Up},
		{"another history, but it is being promoted", changing, []View{primary, seen(b, 2, "m2", "y", "0-1-3")}, b, Up},
		{"another server", maria, []View{primary, seen(b, 77, "m2", "y", "0-77-3")}, b, Down},
		{"a copy of the data with a new server_id", maria, []View{primary, seen(b, 77, "m2", "y", "0-1-1100")}, b, Down},
		{"a duplicate server_id was corrected", duplicate, []View{primary, seen(b, 77, "m2", "y", "0-1-1100")}, b, Up},
		{"another server replaces the duplicate", duplicate, []View{primary, seen(b, 77, "m2", "y", "0-77-3")}, b, Down},
		{"another empty server", maria, []View{primary, seen(b, 77, "m2", "y", "")}, b, Down},
		{"another server on the same machine with the same server_id", maria, []View{primary, seen(b, 2, "m2", "y", "0-2-3")}, b, Down},
		{"another server on another machine with the same server_id", maria, []View{primary, seen(b, 2, "m9", "y", "0-2-3")}, b, Down},
		{"an empty server on another machine with the same server_id", maria, []View{primary, seen(b, 2, "m9", "y", "")}, b, Down},
		{"another server that replicates from the primary", maria, []View{primary, seen(b, 77, "m9", "y", "0-1-5", follows(a, "1"))}, b, Up},
		{"another server that replicates from an unknown source", maria, []View{primary, seen(b, 77, "m9", "y", "0-9-5", follows("x:1", "9"))}, b, Down},
		{"MySQL: the same server on another machine", oracle, []View{primary, seen(b, 5, "m9", "y", "", mysqlUUID("ub"))}, b, Up},
		{"MySQL: another server", oracle, []View{seen(a, 1, "m1", "x", "", mysqlUUID("ua")), seen(b, 2, "m2", "y", "", mysqlUUID("uc"))}, b, Down},
		{"another server at the address of the primary", maria, []View{seen(a, 77, "m1", "x", "0-77-5")}, a, Down},
		{"the primary with another server_id", maria, []View{seen(a, 77, "m1", "x", "0-1-1001")}, a, Up},
		{"a replica at the address of the primary", maria, []View{seen(a, 2, "m2", "x", "0-1-1001", follows("x:1", "1"))}, a, Down},
		{"another server at the address of the primary", maria, []View{seen(a, 2, "m2", "x", "0-1-1001")}, a, Down},
		{"the primary after a reset of its binary logs", maria, []View{seen(a, 1, "m1", "x", "0-1-1")}, a, Up},
		{"MySQL: the primary without its auto.cnf", oracle, []View{seen(a, 1, "m1", "x", "00000000-0000-0000-0000-00000000000a:1-9", mysqlUUID("new"))}, a, Up},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s := Snapshot{Servers: mergeWith(tt.m, tt.views...)}
			i := s.Server(tt.at)
			if i == nil || i.Reach != tt.want {
				t.Fatalf("%+v, want it %s", i, tt.want)
			}
			replaced := i.Reach == Down
			if (replaced && (i.State != nil || i.Views[0].Reach != Replaced || i.Views[0].Error == "")) ||
				(!replaced && i.State == nil) {
				t.Errorf("state %+v, views %+v", i.State, i.Views)
			}
		})
	}
}

// One sidecar can reach another server at the address, for example because of an old DNS entry.
func TestOneSidecarReachesAnotherServer(t *testing.T) {
	m := Members{Identities: map[Addr]Identity{"a:1": {ServerID: 1, Machine: "m1"}}}
	wrong := seen("a:1", 77, "m9", "y", "0-77-3")
	wrong.Observer, wrong.StateAt = "s2", noon.Add(time.Millisecond)
	got := Merge(noon, []Addr{"a:1"}, three, []View{seen("a:1", 1, "m1", "x", "0-1-9"), wrong},
		MergeOptions{Fresh: Duration(time.Second), Timeouts: 2, Members: m})
	if i := got[0]; i.Reach != Up || i.State.ServerID != 1 {
		t.Errorf("%+v", i)
	}
}

func TestSourceOf(t *testing.T) {
	tests := []struct {
		name     string
		a, b     uint32 // server_ids
		src      Source
		want     Addr
		unread   bool // no sidecar has read a, but the ledger has its identity
		identity Identity
	}{
		{"the address of a server", 1, 2, Source{Addr: "a:1", IO: ThreadYes}, "a:1", false, Identity{}},
		{"an address that is valid only on the replica", 1, 2, Source{Addr: "localhost:1", IO: ThreadYes, SourceID: "1"}, "a:1", false, Identity{}},
		{"such an address, without a connection", 1, 2, Source{Addr: "localhost:1", IO: ThreadConnecting, SourceID: "1"}, "a:1", false, Identity{}},
		{"such an address, and the source was never read", 0, 2, Source{Addr: "localhost:1", IO: ThreadConnecting, SourceID: "1"}, "a:1", true, Identity{ServerID: 1}},
		{"an address that now belongs to another server", 1, 2, Source{Addr: "a:1", IO: ThreadYes, SourceID: "2"}, "b:1", false, Identity{}},
		{"a new source to which the replica has not connected yet", 1, 2, Source{Addr: "a:1", IO: ThreadConnecting, SourceID: "2"}, "a:1", false, Identity{}},
		{"two servers with one ID", 1, 1, Source{Addr: "localhost:1", IO: ThreadYes, SourceID: "1"}, "localhost:1", false, Identity{}},
		{"a source outside the cluster", 1, 2, Source{Addr: "x:1", IO: ThreadYes, SourceID: "9"}, "x:1", false, Identity{}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s := Snapshot{Servers: []Server{
				{Addr: "a:1", State: &State{ServerID: tt.a}}, {Addr: "b:1", State: &State{ServerID: tt.b}}, {Addr: "r:1", State: &State{ServerID: 7, Sources: []Source{tt.src}}},
			}}
			if tt.unread {
				s.Servers[0].State, s.Servers[0].Identity = nil, tt.identity
			}
			if got := s.SourceOf("r:1"); got != tt.want {
				t.Errorf("%s, want %s", got, tt.want)
			}
		})
	}
}

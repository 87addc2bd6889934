package routing_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/test/scene"
)

// A new leader has no views of some servers yet. They must keep their reads.
func TestAReaderWithoutAReadingKeepsItsReads(t *testing.T) {
	for _, x := range []struct {
		reach  topology.Reachability
		serves bool
		want   int
	}{{topology.Unclear, true, 1}, {topology.Partial, true, 1}, {topology.Down, true, 0}, {topology.Unclear, false, 0}} {
		c := scene.Primary("a").Replica("b").Case
		c.Policy.Readers.Writer = policy.WriterNever
		c.Snapshot.Route.Readers = nil
		if x.serves {
			c.Snapshot.Route.Readers = []topology.Reader{{Addr: scene.At("b"), Weight: 1}}
		}
		b := c.Snapshot.Server(scene.At("b"))
		b.State, b.Reach = nil, x.reach
		if got := routing.ReadersOf(assess.Of(&c)); len(got) != x.want {
			t.Errorf("%s, serves %t: readers are %v", x.reach, x.serves, got)
		}
	}
}

// Running reads can end on a server in downtime. It gets no new ones.
func TestAReaderInDowntimeIsLeaving(t *testing.T) {
	reads := func(names ...string) (list []topology.Reader) {
		for _, n := range names {
			list = append(list, topology.Reader{Addr: scene.At(n), Weight: 1})
		}
		return list
	}
	for name, tt := range map[string]struct {
		b    *scene.Builder
		have []topology.Reader
		want string
	}{
		"another reader stays": {scene.Primary("a").Replica("b").Replica("c").Downtime("b"), reads("b", "c"),
			"b:3306 leaving, c:3306"},
		"the only reader":             {scene.Primary("a").Replica("b").Downtime("b"), reads("b"), "a:3306, b:3306 leaving"},
		"a replica that is no reader": {scene.Primary("a").Replica("b").Replica("c").Downtime("b"), reads("c"), "c:3306"},
		"a dead reader": {scene.Primary("a").Replica("b").Replica("c").Downtime("b").Kill("b"),
			reads("b", "c"), "c:3306"},
	} {
		t.Run(name, func(t *testing.T) {
			tt.b.Case.Snapshot.Route.Readers = tt.have
			var words []string
			for _, r := range routing.ReadersOf(tt.b.Assessed()) {
				note := ""
				if r.Leaving {
					note = " leaving"
				}
				words = append(words, string(r.Addr)+note)
			}
			if got := strings.Join(words, ", "); got != tt.want {
				t.Errorf("%s, want %s", got, tt.want)
			}
		})
	}
}

// A replica without a connection to its source reports no lag, or a wrong one.
func TestAReaderServesUntilItsDataAreTooOld(t *testing.T) {
	cut := func(ago time.Duration) []scene.Option {
		return []scene.Option{scene.Threads(topology.ThreadConnecting, topology.ThreadYes), scene.LastLag(0, ago)}
	}
	for _, tt := range []struct {
		name string
		b    *scene.Builder
		want int
	}{
		{"the reader has just lost the primary", scene.Primary("a").Replica("b", cut(29*time.Second)...), 1},
		{"the reader lost the primary long ago", scene.Primary("a").Replica("b", cut(31*time.Second)...), 0},
		{"the lag is unknown, and the source is not reporting for long", scene.Primary("a").Replica("b",
			scene.Threads(topology.ThreadConnecting, topology.ThreadYes), scene.NoLag(), scene.Silent(time.Minute)), 0},
		{"the reader lost the primary when it died", scene.Primary("a").Replica("b", cut(time.Minute)...).Kill("a").
			Pass(time.Minute), 1},
		{"its source lost the primary long ago", scene.Primary("a").Replica("c", cut(time.Minute)...).
			Replica("b", scene.Under("c")), 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := tt.b.Case
			c.Policy.Readers.Writer = policy.WriterNever
			c.Snapshot.Route.Readers = []topology.Reader{{Addr: scene.At("b"), Weight: 1}}
			c.Snapshot.Route.Readers = routing.ReadersOf(assess.Of(&c))
			if r := c.Snapshot.Route; !r.Reads(scene.At("b")) || r.Serves(scene.At("b")) != (tt.want == 1) {
				t.Errorf("running reads must be able to end, but the readers are %v", r.Readers)
			}
			if got := routing.ReadersOf(assess.Of(&c)); len(got) != tt.want {
				t.Errorf("the readers of the next route are %v", got)
			}
		})
	}
}

func TestAStaleReaderReturnsOnlyLikeANewOne(t *testing.T) {
	for name, tt := range map[string]struct {
		change        scene.Option
		isStale, want bool
	}{
		"withdrawn for a repair": {scene.Lag(30 * time.Second), false, true},
		"just below the limit":   {scene.Lag(29 * time.Second), true, false},
		"at half of the limit":   {scene.Lag(15 * time.Second), true, true},
		"stopped":                {scene.Threads(topology.ThreadYes, topology.ThreadNo), true, false},
	} {
		b := scene.Primary("a").Replica("b", tt.change).Replica("c")
		b.Case.Snapshot.Route.Readers = []topology.Reader{{Addr: scene.At("b"), Leaving: true, Stale: tt.isStale}}
		if got := routing.RouteTo(b.Assessed(), scene.At("a")); got.Serves(scene.At("b")) != tt.want {
			t.Errorf("%s: the readers are %v", name, got.Readers)
		}
		b.Case.Intent = &model.Intent{Kind: model.KindSwitchover, From: scene.At("a"), To: scene.At("c")}
		if got := routing.RouteTo(b.Assessed(), scene.At("c")); got.Serves(scene.At("b")) != tt.want {
			t.Errorf("%s: the readers after a switchover are %v", name, got.Readers)
		}
		b.Case.Intent, b.Inst("b").State = nil, nil
		if got := routing.RouteTo(b.Assessed(), scene.At("a")); got.Serves(scene.At("b")) == tt.isStale {
			t.Errorf("%s: the readers of a new leader are %v", name, got.Readers)
		}
	}
}

func TestAProxyThatIsOpenedByHandHasAReader(t *testing.T) {
	r := topology.Route{Writer: scene.At("a"), Readers: []topology.Reader{{Addr: scene.At("a")},
		{Addr: scene.At("c"), Leaving: true}}}
	if got := r.OpenTo(scene.At("b")); !got.Serves(scene.At("b")) {
		t.Errorf("the readers are %v", got.Readers)
	}
}

func TestAReplicaWithFiltersGetsNoReads(t *testing.T) {
	filter := func(channel int) scene.Option {
		return scene.With(func(st *topology.State) { st.Sources[channel].Filters = "wild_ignore_table=big.%" })
	}
	second := scene.With(func(st *topology.State) {
		st.Sources = append(st.Sources, topology.Source{Channel: "other", Addr: scene.At("x"), IO: topology.ThreadYes,
			SQL: topology.ThreadYes, GTID: true})
	})
	for name, tt := range map[string]struct {
		b      *scene.Builder
		reader string
	}{
		"the only replica":          {scene.Primary("a").Replica("b", filter(0)), "a"},
		"all replicas":              {scene.Primary("a").Replica("b", filter(0)).Replica("c", filter(0)), "a"},
		"one of two replicas":       {scene.Primary("a").Replica("b", filter(0)).Replica("c"), "c"},
		"one of two channels":       {scene.Primary("a").Replica("b", second, filter(0)), "a"},
		"another cluster's channel": {scene.Primary("a").Replica("b", second, filter(1)), "b"},
	} {
		readers, v := routing.ReadersOf(tt.b.Assessed()), explain.Examine(tt.b.Assessed())
		if len(readers) != 1 || readers[0].Addr != scene.At(tt.reader) {
			t.Errorf("%s: the readers are %v", name, readers)
		}
		if scene.HasFinding(&v, "ReplicaFiltered") != (tt.reader != "b") {
			t.Errorf("%s: the findings are %v", name, v.Findings)
		}
	}
}

func TestReaders(t *testing.T) {
	no, yes, connecting := topology.ThreadNo, topology.ThreadYes, topology.ThreadConnecting
	sec := time.Second
	tests := []struct {
		name string
		b    *scene.Builder
		want string
	}{
		{"healthy replicas by weight", scene.Primary("a").Replica("b").Replica("c").Rule("c", policy.ServerRule{Weight: 5}),
			"b c*5"},
		{"a new reader must be well within the lag limit", scene.Primary("a").Replica("b", scene.Lag(15*sec)).
			Replica("c", scene.Lag(16*sec)), "b"},
		{"a current reader stays up to the lag limit", scene.Primary("a").Replica("b", scene.Lag(30*sec)).
			Replica("c", scene.Lag(31*sec)).Serving("b", "c"), "b c(leaving)"},
		{"a reader with a stopped thread leaves", scene.Primary("a").Replica("b", scene.Threads(yes, no)).
			Replica("c", scene.Threads(no, yes)).Replica("d").Serving("b", "c", "d"), "b(leaving) c(leaving) d"},
		{"a reader that lost its source stays", scene.Primary("a").Replica("b").Replica("c").Kill("a").Serving("b", "c"),
			"b c"},
		{"a replica without its source does not become a reader", scene.Primary("a").
			Replica("b", scene.Threads(connecting, yes)).Replica("c"), "c"},
		{"a dead reader is removed", scene.Primary("a").Replica("b").Replica("c").Kill("b").Serving("b", "c"), "c"},
		{"a reader that cannot be read for a moment stays", scene.Primary("a").Replica("b", scene.Gone()).Serving("b"), "b"},
		{"the writer as fallback", scene.Primary("a").Replica("b", scene.Threads(no, no)), "a"},
		{"the writer never", scene.Primary("a").Policy(func(p *policy.Policy) { p.Readers.Writer = policy.WriterNever }), ""},
		{"the writer always", scene.Primary("a").Replica("b").Policy(func(p *policy.Policy) {
			p.Readers.Writer = policy.WriterAlways
		}), "a b"},
		{"a replica of an unknown server does not serve", scene.Primary("a").Replica("b", scene.Under("x")).Replica("c").
			Serving("b", "c"), "c"},
		{"a server that does not replicate does not serve", scene.Primary("a").Replica("c").Orphan("b").Serving("b", "c"),
			"c"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := scene.Readers(routing.ReadersOf(tt.b.Assessed())); got != tt.want {
				t.Errorf("readers are %q, want %q", got, tt.want)
			}
		})
	}
}

func TestTheRouteOfAFailoverKeepsTheReadersThatMove(t *testing.T) {
	b := scene.Primary("a").Replica("b").Replica("c", scene.Threads(topology.ThreadNo, topology.ThreadYes)).
		Serving("b", "c").
		Kill("a").Begin()
	r := routing.RouteTo(b.Assessed(), scene.At("b"))
	want := topology.Route{Cluster: "main", Writer: scene.At("b"), Mode: topology.Open, At: scene.Noon,
		Readers: []topology.Reader{{Addr: scene.At("c")}}, Servers: []topology.Addr{scene.At("a"), scene.At("b"),
			scene.At("c")},
		Replication: []topology.ListedServer{{Addr: scene.At("b"), ID: "2", Source: scene.At("a")}}} // a person has stopped c
	if diff := cmp.Diff(want, r); diff != "" {
		t.Error(diff)
	}
}

// ProxySQL shuns a replica whose IO thread is still connecting, and ends the reads on it.
func TestAWithdrawnReaderReturnsOnlyWhenItReplicates(t *testing.T) {
	for name, tt := range map[string]struct {
		isConnecting bool
		dead         []string
		want         bool
	}{
		"connected":       {false, nil, true},
		"connecting":      {true, nil, false},
		"no other reader": {true, []string{"c"}, true},
	} {
		b := scene.Primary("a").Replica("b").Replica("c").Kill(tt.dead...).
			Policy(func(p *policy.Policy) { p.Readers.Writer = policy.WriterNever })
		b.Case.Snapshot.Route.Readers = []topology.Reader{{Addr: scene.At("b"), Leaving: true}, {Addr: scene.At("c")}}
		if tt.isConnecting {
			b.Case.Snapshot.State(scene.At("b")).Sources[0].IO = topology.ThreadConnecting
		}
		for _, route := range []topology.Route{{Readers: routing.ReadersOf(b.Assessed())}, routing.RouteTo(b.Assessed(),
			scene.At("a"))} {
			if route.Serves(scene.At("b")) != tt.want {
				t.Errorf("%s: the readers are %v", name, route.Readers)
			}
		}
	}
}

func TestReadersNeedCurrentData(t *testing.T) {
	for name, b := range map[string]*scene.Builder{
		"measured lag": scene.Three().Measured("b", time.Minute, 0),
		"a stopped source": scene.Three().Replica("d", scene.Under("b")).
			Change("b", func(st *topology.State) { st.Sources[0].SQL = topology.ThreadNo }),
	} {
		if readers := routing.ReadersOf(b.Assessed()); len(readers) != 1 || readers[0].Addr != scene.At("c") {
			t.Errorf("%s: the readers are %v", name, readers)
		}
	}
	route := topology.Route{Readers: []topology.Reader{{Addr: scene.At("b")}, {Addr: scene.At("c")}}}
	if got := routing.ReadersWithout(route, []topology.Addr{scene.At("c")}); got[0].Leaving || !got[1].Leaving {
		t.Errorf("c will be moved, and the readers are %v", got)
	}
	if got := routing.ReadersWithout(route, []topology.Addr{scene.At("b"), scene.At("c")}); !slices.Equal(got,
		route.Readers) {
		t.Errorf("both will be moved, and the readers are %v", got)
	}
}

func TestTheFirstRouteOmitsAReaderThatRefusesApplications(t *testing.T) {
	b := scene.Three()
	b.Case.Snapshot.Route = topology.Route{}
	b.Case.ServerTests = []model.ServerTest{{Server: scene.At("a"), At: scene.Noon,
		Accounts: []string{"app", "remora"}},
		{Server: scene.At("b"), At: scene.Noon, Accounts: []string{"remora"}}}
	if route, refusal := routing.Adopt(b.Assessed()); refusal != nil || route.Reads(scene.At("b")) ||
		!route.Reads(scene.At("c")) {
		t.Errorf("%+v, %v", route, refusal)
	}
}

func TestAReplicaOfAStoppedSourceFinishesItsReads(t *testing.T) {
	b := scene.Three().Replica("d", scene.Under("b")).Serving("c", "d").
		Change("b", func(st *topology.State) { st.Sources[0].IO = topology.ThreadNo })
	if readers := routing.ReadersOf(b.Assessed()); len(readers) != 2 || readers[1].Addr != scene.At("d") ||
		!readers[1].Leaving {
		t.Errorf("the readers are %v", readers)
	}
}

func TestAReplicaWithALongDelayGetsNoReads(t *testing.T) {
	b := scene.Three().Serving("b", "c").
		Change("b", func(st *topology.State) { st.Sources[0].Delay = topology.Duration(time.Hour) })
	if got := scene.Readers(routing.ReadersOf(b.Assessed())); got != "b(leaving) c" {
		t.Errorf("the readers are %s", got)
	}
}

// ProxySQL shuns replicas by its own limits. The primary then takes the reads.
func TestThePrimaryReadsIfAProxyShunsAllReplicas(t *testing.T) {
	b := scene.Primary("a").Replica("b").Replica("c")
	for n, name := range []string{"b", "c"} {
		p := &b.Case.Snapshot.Proxies[1]
		p.Failures = append(p.Failures, topology.ServerFailure{Server: scene.At(name), Shunned: true, Lagged: true})
		if got := (topology.Route{Readers: routing.ReadersOf(b.Assessed())}).Serves(scene.At("a")); got != (n == 1) {
			t.Errorf("with %d shunned replicas, the primary reads: %t", n+1, got)
		}
	}
	b.Case.Snapshot.Proxies[1].Agent = true
	if (topology.Route{Readers: routing.ReadersOf(b.Assessed())}).Serves(scene.At("a")) {
		t.Error("the report of an agent has changed the route of all proxies")
	}
}

func TestTheUsersOfAnAgentTakeNoReaderFromOtherProxies(t *testing.T) {
	for _, isAgent := range []bool{false, true} {
		b := scene.Three().Tested("a", model.ServerTest{Accounts: []string{"remora", "shop"}}).
			Tested("b", model.ServerTest{Accounts: []string{"remora"}}).
			Proxy("s1", func(p *topology.Proxy) { p.Users, p.Agent = []string{"shop"}, isAgent })
		if got := (topology.Route{Readers: routing.ReadersOf(b.Assessed())}).Serves(scene.At("b")); got != isAgent {
			t.Errorf("agent: %t; b reads: %t", isAgent, got)
		}
	}
}

func TestReadsAreWithdrawnBeforeAClone(t *testing.T) {
	b := scene.Primary("a").Replica("b").Serving("b")
	through := func(want ...string) {
		t.Helper()
		if got, _ := routing.NodesStillReading(&b.Case.Snapshot, scene.At("b")); !slices.Equal(got, want) {
			t.Errorf("reads go through %v, want %v", got, want)
		}
	}
	through("s1", "s2", "s3")
	b.Case.Snapshot.Route.Readers = nil
	b.Case.Snapshot.Route.Epoch++
	b.Case.Snapshot.Proxies[0].Epoch++
	b.Case.Snapshot.Proxies[1].LeaseExpired = true
	through("s3")
}

func TestABrokenReaderDoesNotReturnDuringARecovery(t *testing.T) {
	b := scene.Primary("a").Replica("b").Replica("c", scene.Lag(time.Hour)).SwitchingOver()
	b.Case.Snapshot.Route.Readers = []topology.Reader{{Addr: scene.At("c"), Leaving: true}}
	if route := routing.RouteTo(b.Assessed(), scene.At("b")); route.Serves(scene.At("c")) {
		t.Errorf("the readers are %v", route.Readers)
	}
}

func TestAReplicaInOfflineModeServesNoReads(t *testing.T) {
	b := scene.Primary("a").Replica("b", scene.Offline).Replica("c")
	b.Case.Snapshot.Route.Readers = []topology.Reader{{Addr: scene.At("b")}, {Addr: scene.At("c")}}
	if readers := routing.ReadersOf(b.Assessed()); len(readers) != 1 || readers[0].Addr != scene.At("c") {
		t.Errorf("readers: %v", readers)
	}
}

package decision

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/failover/topology"
)

// A new leader has no views of some instances yet. They must keep their reads.
func TestAReaderWithoutAReadingKeepsItsReads(t *testing.T) {
	for _, x := range []struct {
		reach  topology.Verdict
		serves bool
		want   int
	}{{topology.Unclear, true, 1}, {topology.Partial, true, 1}, {topology.Down, true, 0}, {topology.Unclear, false, 0}} {
		c := primary("a").replica("b").c
		c.Policy.Readers.Writer = policy.WriterNever
		c.Snapshot.Route.Readers = nil
		if x.serves {
			c.Snapshot.Route.Readers = []topology.Reader{{Addr: at("b"), Weight: 1}}
		}
		b := c.Snapshot.Instance(at("b"))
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
			list = append(list, topology.Reader{Addr: at(n), Weight: 1})
		}
		return list
	}
	for name, tt := range map[string]struct {
		b    *build
		have []topology.Reader
		want string
	}{
		"another reader stays":        {primary("a").replica("b").replica("c").downtime("b"), reads("b", "c"), "b:3306 leaving, c:3306"},
		"the only reader":             {primary("a").replica("b").downtime("b"), reads("b"), "a:3306, b:3306 leaving"},
		"a replica that is no reader": {primary("a").replica("b").replica("c").downtime("b"), reads("c"), "c:3306"},
		"a dead reader":               {primary("a").replica("b").replica("c").downtime("b").kill("b"), reads("b", "c"), "c:3306"},
	} {
		t.Run(name, func(t *testing.T) {
			tt.b.c.Snapshot.Route.Readers = tt.have
			var words []string
			for _, r := range routing.ReadersOf(tt.b.assessed()) {
				words = append(words, string(r.Addr)+map[bool]string{true: " leaving"}[r.Leaving])
			}
			if got := strings.Join(words, ", "); got != tt.want {
				t.Errorf("%s, want %s", got, tt.want)
			}
		})
	}
}

// A replica without a connection to its source reports no lag, or a wrong one.
func TestAReaderServesUntilItsDataAreTooOld(t *testing.T) {
	cut := func(ago time.Duration) []option {
		return []option{threads(topology.ThreadConnecting, topology.ThreadYes), lastLag(0, ago)}
	}
	for _, tt := range []struct {
		name string
		b    *build
		want int
	}{
		{"the reader has just lost the primary", primary("a").replica("b", cut(29*time.Second)...), 1},
		{"the reader lost the primary long ago", primary("a").replica("b", cut(31*time.Second)...), 0},
		{"the lag is unknown, and the source is not reporting for long", primary("a").replica("b", threads(topology.ThreadConnecting, topology.ThreadYes), noLag(), silent(time.Minute)), 0},
		{"the reader lost the primary when it died", primary("a").replica("b", cut(time.Minute)...).kill("a").pass(time.Minute), 1},
		{"its source lost the primary long ago", primary("a").replica("c", cut(time.Minute)...).replica("b", under("c")), 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := tt.b.c
			c.Policy.Readers.Writer = policy.WriterNever
			c.Snapshot.Route.Readers = []topology.Reader{{Addr: at("b"), Weight: 1}}
			c.Snapshot.Route.Readers = routing.ReadersOf(assess.Of(&c))
			if r := c.Snapshot.Route; !r.Reads(at("b")) || r.Serves(at("b")) != (tt.want == 1) {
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
		change        option
		isStale, want bool
	}{
		"withdrawn for a repair": {lag(30 * time.Second), false, true},
		"just below the limit":   {lag(29 * time.Second), true, false},
		"at half of the limit":   {lag(15 * time.Second), true, true},
		"stopped":                {threads(topology.ThreadYes, topology.ThreadNo), true, false},
	} {
		b := primary("a").replica("b", tt.change).replica("c")
		b.c.Snapshot.Route.Readers = []topology.Reader{{Addr: at("b"), Leaving: true, Stale: tt.isStale}}
		if got := routing.RouteTo(b.assessed(), at("a")); got.Serves(at("b")) != tt.want {
			t.Errorf("%s: the readers are %v", name, got.Readers)
		}
		b.c.Intent = &failover.Intent{Kind: failover.KindSwitchover, From: at("a"), To: at("c")}
		if got := routing.RouteTo(b.assessed(), at("c")); got.Serves(at("b")) != tt.want {
			t.Errorf("%s: the readers after a switchover are %v", name, got.Readers)
		}
		b.c.Intent, b.inst("b").State = nil, nil
		if got := routing.RouteTo(b.assessed(), at("a")); got.Serves(at("b")) == tt.isStale {
			t.Errorf("%s: the readers of a new leader are %v", name, got.Readers)
		}
	}
}

func TestAProxyThatIsOpenedByHandHasAReader(t *testing.T) {
	r := topology.Route{Writer: at("a"), Readers: []topology.Reader{{Addr: at("a")}, {Addr: at("c"), Leaving: true}}}
	if got := r.OpenTo(at("b")); !got.Serves(at("b")) {
		t.Errorf("the readers are %v", got.Readers)
	}
}

func TestAReplicaWithFiltersGetsNoReads(t *testing.T) {
	filter := func(channel int) option {
		return with(func(st *topology.State) { st.Sources[channel].Filters = "wild_ignore_table=big.%" })
	}
	second := with(func(st *topology.State) {
		st.Sources = append(st.Sources, topology.Source{Channel: "other", Addr: at("x"), IO: topology.ThreadYes,
			SQL: topology.ThreadYes, GTID: true})
	})
	for name, tt := range map[string]struct {
		b      *build
		reader string
	}{
		"the only replica":          {primary("a").replica("b", filter(0)), "a"},
		"all replicas":              {primary("a").replica("b", filter(0)).replica("c", filter(0)), "a"},
		"one of two replicas":       {primary("a").replica("b", filter(0)).replica("c"), "c"},
		"one of two channels":       {primary("a").replica("b", second, filter(0)), "a"},
		"another cluster's channel": {primary("a").replica("b", second, filter(1)), "b"},
	} {
		readers, v := routing.ReadersOf(tt.b.assessed()), Examine(tt.b.assessed())
		if len(readers) != 1 || readers[0].Addr != at(tt.reader) {
			t.Errorf("%s: the readers are %v", name, readers)
		}
		if hasFinding(&v, "ReplicaFiltered") != (tt.reader != "b") {
			t.Errorf("%s: the findings are %v", name, v.Findings)
		}
	}
}

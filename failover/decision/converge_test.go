package decision

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/failover/topology"
)

func TestRepairs(t *testing.T) {
	manual := func(p *policy.Policy) { p.Rejoin = policy.RejoinManual }
	tests := []struct {
		name string
		b    *build
		want string
	}{
		{"nothing to repair", primary("a").replica("b"), ""},
		{"a writable replica is closed", primary("a").replica("b", writable()), "set b:3306 read-only"},
		{"an old primary that comes back writable is closed first", primary("b").replica("c").orphan("a", writable()), "set a:3306 read-only"},
		{"an old primary that comes back read-only follows the new one", primary("b").replica("c").orphan("a"), "repoint a:3306 to b:3306"},
		{"an old primary with extra transactions does not follow", primary("b").replica("c").orphan("a", has("", "0-1-105")), "save errant transactions of a:3306"},
		{"an old primary does not follow if the policy is manual", primary("b").replica("c").orphan("a").policy(manual), ""},
		{"a writable old primary is closed even if the policy is manual", primary("b").replica("c").orphan("a", writable()).policy(manual), "set a:3306 read-only"},
		{"an old primary in downtime does not follow", primary("b").replica("c").orphan("a").downtime("a"), ""},
		{"a replica of a dead former primary is moved", primary("b").replica("c", under("a")).orphan("a").kill("a"), "repoint c:3306 to b:3306"},
		{"a replica is moved together with its own replicas", primary("b").replica("c", under("a")).replica("d", under("c")).orphan("a").kill("a"), "repoint c:3306 to b:3306"},
		{"a replica with extra transactions is not moved", primary("b").replica("c", under("a"), has("0-1-105", "0-1-105")).orphan("a").kill("a"), "save errant transactions of c:3306"},
		{"a source outside the cluster is left alone", primary("b").replica("c", under("x")), ""},
		{"the orphans of a dead intermediate", primary("a").replica("b").replica("c", under("b")).kill("b"), "repoint c:3306 to a:3306"},
		{"a repoint that was cut short is finished", primary("a").replica("b", threads(topology.ThreadNo, topology.ThreadNo), untried()).replica("c"), "repoint b:3306 to a:3306"},
		{"replication that someone stopped is left alone", primary("a").replica("b", threads(topology.ThreadNo, topology.ThreadNo)).replica("c"), ""},
		{"a replica whose SQL thread still runs is not repointed", primary("a").replica("b", threads(topology.ThreadNo, topology.ThreadYes), untried()).replica("c"), ""},
		{"a read-only writer is not opened", primary("a", with(func(st *topology.State) { st.ReadOnly = true })).replica("b"), ""},
		{"nothing is moved under a primary that is unavailable", primary("b").replica("c").orphan("a").kill("b"), ""},
		{"under semi-sync, an old primary that returns acknowledges", primary("b").replica("c").orphan("a").policy(func(p *policy.Policy) { p.Durability = policy.SemiSync }), "repoint a:3306 to b:3306, set semi-sync on c:3306 (replica)"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := failover.Stage(repair.Repairs(tt.b.assessed())).String(); got != tt.want {
				t.Errorf("repairs are %q, want %q", got, tt.want)
			}
		})
	}
}

func readers(list []topology.Reader) string {
	var words []string
	for _, r := range list {
		words = append(words, strings.TrimSuffix(fmt.Sprintf("%s*%d", r.Addr.Host(), r.Weight), "*0")+
			map[bool]string{true: "(leaving)"}[r.Leaving])
	}
	return strings.Join(words, " ")
}

// serving adds readers to the committed route.
func (b *build) serving(names ...string) *build {
	for _, n := range names {
		b.c.Snapshot.Route.Readers = append(b.c.Snapshot.Route.Readers, topology.Reader{Addr: at(n)})
	}
	return b
}

func TestReaders(t *testing.T) {
	no, yes, connecting := topology.ThreadNo, topology.ThreadYes, topology.ThreadConnecting
	sec := time.Second
	tests := []struct {
		name string
		b    *build
		want string
	}{
		{"healthy replicas by weight", primary("a").replica("b").replica("c").rule("c", policy.ServerRule{Weight: 5}), "b c*5"},
		{"a new reader must be well within the lag limit", primary("a").replica("b", lag(15*sec)).replica("c", lag(16*sec)), "b"},
		{"a current reader stays up to the lag limit", primary("a").replica("b", lag(30*sec)).replica("c", lag(31*sec)).serving("b", "c"), "b c(leaving)"},
		{"a reader with a stopped thread leaves", primary("a").replica("b", threads(yes, no)).replica("c", threads(no, yes)).replica("d").serving("b", "c", "d"), "b(leaving) c(leaving) d"},
		{"a reader that lost its source stays", primary("a").replica("b").replica("c").kill("a").serving("b", "c"), "b c"},
		{"a replica without its source does not become a reader", primary("a").replica("b", threads(connecting, yes)).replica("c"), "c"},
		{"a dead reader is removed", primary("a").replica("b").replica("c").kill("b").serving("b", "c"), "c"},
		{"a reader that cannot be read for a moment stays", primary("a").replica("b", gone()).serving("b"), "b"},
		{"the writer as fallback", primary("a").replica("b", threads(no, no)), "a"},
		{"the writer never", primary("a").policy(func(p *policy.Policy) { p.Readers.Writer = policy.WriterNever }), ""},
		{"the writer always", primary("a").replica("b").policy(func(p *policy.Policy) { p.Readers.Writer = policy.WriterAlways }), "a b"},
		{"a replica of an unknown server does not serve", primary("a").replica("b", under("x")).replica("c").serving("b", "c"), "c"},
		{"a server that does not replicate does not serve", primary("a").replica("c").orphan("b").serving("b", "c"), "c"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := readers(routing.ReadersOf(tt.b.assessed())); got != tt.want {
				t.Errorf("readers are %q, want %q", got, tt.want)
			}
		})
	}
}

func TestTheRouteOfAFailoverKeepsTheReadersThatMove(t *testing.T) {
	b := primary("a").replica("b").replica("c", threads(topology.ThreadNo, topology.ThreadYes)).serving("b", "c").
		kill("a").begin()
	r := routing.RouteTo(b.assessed(), at("b"))
	want := topology.Route{Cluster: "main", Writer: at("b"), Mode: topology.Open, At: noon,
		Readers: []topology.Reader{{Addr: at("c")}}, Instances: []topology.Addr{at("a"), at("b"), at("c")},
		Replication: []topology.Link{{Addr: at("b"), ID: "2", Source: at("a")}}} // a person has stopped c
	if diff := cmp.Diff(want, r); diff != "" {
		t.Error(diff)
	}
}

func TestAReadOnlyPrimaryIsNamedOnlyIfItHasEverything(t *testing.T) {
	readOnly := with(func(st *topology.State) { st.ReadOnly = true })
	for name, c := range map[string]struct {
		b       *build
		command string
	}{
		"all replicate from it": {primary("a", readOnly).replica("b"), "mariadb -h a -P 3306 -e 'SET GLOBAL read_only=0'"},
		"a replica has more":    {primary("a", readOnly).replica("b", has("0-1-999", "0-1-999")), ""},
		"it has no replicas":    {primary("a", readOnly), ""},
		"two have no source":    {primary("a", readOnly).replica("b").orphan("c"), ""},
		"a replica is down":     {primary("a", readOnly).replica("b").replica("c").kill("c"), ""},
	} {
		c.b.c.Snapshot.Route = topology.Route{}
		if w := Examine(assess.Of(&c.b.c)).Writes; commands(w.Actions) != c.command {
			t.Errorf("%s: %q", name, commands(w.Actions))
		}
	}
}

func TestAdopt(t *testing.T) {
	closedPrimary := with(func(st *topology.State) { st.ReadOnly = true })
	tests := []struct {
		name    string
		b       *build
		want    topology.Addr
		refusal string
	}{
		{"one primary with its replicas", primary("a").replica("b").replica("c", under("b")), at("a"), ""},
		{"a primary without replicas", primary("a"), at("a"), ""},
		{"one replica is dead, and another one confirms the primary", primary("a").replica("b").replica("c").kill("c"), at("a"), ""},
		{"no replica confirms the primary", primary("a").replica("b").kill("b"), "", "a:3306 is writable, but Remora cannot confirm that it is the primary"},
		{"no server accepts writes", primary("a", closedPrimary).replica("b"), "", "no instance in cluster main is writable"},
		{"the only server is read-only and replicates from an unknown one", primary("a", closedPrimary, with(func(st *topology.State) { st.Sources = []topology.Source{{Addr: at("x")}} })), "", "a:3306 replicates from x:3306, which is not a known instance"},
		{"two servers accept writes", primary("a").replica("b").orphan("c", writable()), "", "more than one instance is writable: a:3306 and c:3306"},
		{"one server does not replicate", primary("a").replica("b").orphan("c"), "", "c:3306 does not replicate from it"},
		{"one server cannot be read", primary("a").replica("b", gone()), "", "b:3306 is unavailable"},
		{"the writable server is a replica", primary("a", closedPrimary).replica("b", writable()), "", "b:3306 is writable, but it replicates from a:3306"},
		{"the primary replicates belongs to another cluster", primary("a", feeds("x")).replica("b").foreign("x"), at("a"), ""},
		{"the primary replicates from a server that the policy ignores", primary("a", feeds("x")).replica("b").rule("x", policy.ServerRule{Ignore: true}), at("a"), ""},
		{"the primary replicates from an unknown server", primary("a", feeds("x")).replica("b"), "", "a:3306 is writable, but it replicates from x:3306"},
		{"the login is refused", primary("a").with(func(c *failover.Case) {
			i := &c.Snapshot.Instances[0]
			i.Reach, i.Views[0].Reach, i.Views[0].Error = topology.Unclear, topology.Denied, "Error 1045"
		}), "", "a:3306 rejects Remora's login: Error 1045"},
		{"managed elsewhere", primary("a", with(func(st *topology.State) { st.ManagedBy = "galera" })), "", "a:3306 is managed by Galera"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			tt.b.c.Snapshot.Route = topology.Route{}
			route, refusal := routing.Adopt(tt.b.assessed())
			if route.Writer != tt.want || (refusal == nil) != (tt.refusal == "") {
				t.Fatalf("adopted %q, refusal %v", route.Writer, refusal)
			}
			if refusal != nil && (!strings.Contains(refusal.Message, tt.refusal) || refusal.Remedy == "") {
				t.Errorf("%s does not say %q", refusal, tt.refusal)
			}
			if d := decide(tt.b); d.Intent != nil || len(d.Refusals) != 1 || d.Refusals[0].Rule != "route" {
				t.Errorf("without a route nothing is begun: %+v", d)
			}
		})
	}
}

func TestTheDefaultPolicyIsValid(t *testing.T) {
	p := policy.Default()
	if err := p.Validate(); err != nil {
		t.Error(err)
	}
}

func TestValidateReportsEachInvalidKey(t *testing.T) {
	p := policy.Default()
	p.Failover, p.Lag.IfAllLagging, p.Detection.MissedHeartbeats, p.WaitCount = "maybe", "hope", 0.5, 0
	p.Detection.MaxAge, p.Switchover.Drain = 1, p.Switchover.Timeout
	p.Servers = []policy.ServerRule{{Match: "db-*"}, {Match: "[", Promotion: "love", Weight: -1}}
	want := []string{
		`detection.missed_heartbeats: invalid value 0.5; expected at least 1, because an idle replica receives nothing between two replication heartbeats`,
		`detection.max_age: invalid value 1ns; expected at least detection.interval + detection.timeout (750ms); otherwise slow responses would always be discarded as too old`,
		`failover: invalid value "maybe"; expected automatic, manual`,
		`lag.if_all_lagging: invalid value "hope"; expected wait, fail, promote`,
		`switchover.drain: invalid value 10s; expected less than switchover.timeout (10s); otherwise no time is left for the switchover`,
		`wait_count: invalid value 0; expected at least 1`,
		`servers[1].match: invalid value "["; expected a glob pattern for host or host:port, such as db-*.example.org`,
		`servers[1].promotion: invalid value "love"; expected must, prefer, neutral, prefer_not, must_not`,
		`servers[1].weight: invalid value -1; expected at least 1 (or omit the setting)`,
	}
	if diff := cmp.Diff(strings.Join(want, "\n"), fmt.Sprint(p.Validate())); diff != "" {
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
		b := primary("a").replica("b").replica("c").kill(tt.dead...).
			policy(func(p *policy.Policy) { p.Readers.Writer = policy.WriterNever })
		b.c.Snapshot.Route.Readers = []topology.Reader{{Addr: at("b"), Leaving: true}, {Addr: at("c")}}
		if tt.isConnecting {
			b.c.Snapshot.State(at("b")).Sources[0].IO = topology.ThreadConnecting
		}
		for _, route := range []topology.Route{{Readers: routing.ReadersOf(b.assessed())}, routing.RouteTo(b.assessed(),
			at("a"))} {
			if route.Serves(at("b")) != tt.want {
				t.Errorf("%s: the readers are %v", name, route.Readers)
			}
		}
	}
}

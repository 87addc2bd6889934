package ledger

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// founded returns a fleet of n1 and n2 that manages the cluster main. `do` applies an operation and
// returns the refusal.
func founded(t *testing.T) (s *State, do func(op any) string) {
	s = NewState()
	do = func(op any) string {
		cmd := Command{ID: strconv.FormatUint(s.Index, 10), At: epochZero}
		for _, field := range reflect.ValueOf(&cmd).Elem().Fields() {
			if field.Type() == reflect.TypeOf(op) {
				field.Set(reflect.ValueOf(op))
			}
		}
		return s.Apply(s.Index+1, cmd).Refused
	}
	for _, op := range []any{
		&Found{Fleet: "f", Clusters: map[string]policy.Cluster{"main": spec(10)},
			Nodes: []Node{{Name: "n1", ID: "n1/a", Role: Voter, Proxy: true}, {Name: "n2", ID: "n2/a", Role: Voter,
				Proxy: true}}},
		&Discover{Cluster: "main", Addrs: []topology.Addr{a, b}}, &SetRoute{Cluster: "main", Writer: a},
	} {
		if refused := do(op); refused != "" {
			t.Fatal(refused)
		}
	}
	return s, do
}

func spec(writer int) policy.Cluster {
	return policy.Cluster{Hostgroups: topology.Hostgroups{Writer: writer, Reader: writer + 1}, Policy: policy.Default()}
}

func expectAll(t *testing.T, do func(any) string, steps ...any) {
	t.Helper()
	for i := 0; i < len(steps); i += 2 {
		if got, want := do(steps[i]), steps[i+1].(string); !strings.Contains(got, want) || (want == "" && got != "") {
			t.Fatalf("step %d, %T: refused with %q, want %q", i/2+1, steps[i], got, want)
		}
	}
}

func TestAChangeOfTheConfigurationIsAtomicAndVersioned(t *testing.T) {
	s, do := founded(t)
	put := func(version uint64, clusters map[string]policy.Cluster) *Configure {
		return &Configure{Expect: version, Put: clusters}
	}
	slow, ignoring := spec(10), spec(10)
	slow.Policy.AntiFlap++
	ignoring.Policy.Servers = []policy.ServerRule{{Match: "c*", Ignore: true}}
	expectAll(t, do,
		&Found{Fleet: "g"}, "already exists",
		put(1, map[string]policy.Cluster{"main": spec(10)}), "", // no change, so no new version
		put(1, map[string]policy.Cluster{"shop": spec(30), "main": spec(50)}), "remora cluster release main",
		&Configure{Expect: 1, Remove: []string{"main"}}, "remora cluster release main",
		put(1, map[string]policy.Cluster{"shop": spec(30)}), "",
		put(1, map[string]policy.Cluster{"main": slow}), "the fleet is at version 2",
		&RegisterNode{Node: Node{Name: "n1", ID: "n1/a", Proxy: true}, SpecsVersion: 1}, "",
		&RegisterNode{Node: Node{Name: "n2", ID: "n2/a", Proxy: true}, SpecsVersion: 2}, "",
		&Begin{Expect: 3, Intent: model.Intent{ID: "i", Cluster: "main", Kind: model.KindFailover, From: a, To: b}}, "",
		put(2, map[string]policy.Cluster{"main": slow}), "only policy.servers",
		put(2, map[string]policy.Cluster{"main": ignoring}), "",
	)
	if got := fmt.Sprint(s.Nodes["n1"].Holds, s.Nodes["n2"].Holds); got != "[shop] []" {
		t.Errorf("only a node that has stored a new cluster can fence it: %s", got)
	}
}

func TestAClusterIsRemovedAfterAllProxiesHaveReleasedIt(t *testing.T) {
	s, do := founded(t)
	released := func(name string) any {
		return &RegisterNode{Node: Node{Name: name, ID: name + "/a", Proxy: true, Holds: []string{"main"}}}
	}
	remove := &Configure{Expect: 1, Remove: []string{"main"}}
	expectAll(t, do, &Release{Cluster: "main", Expect: 3}, "", released("n1"), "", remove, "n2 has not released",
		released("n2"), "", remove, "", &Discover{Cluster: "main", Addrs: []topology.Addr{a}}, "was removed")
	if len(s.Clusters)+len(s.Specs.Clusters)+len(s.Nodes["n1"].Holds) > 0 {
		t.Errorf("%+v", s)
	}
}

func TestAnIDIsRemovedAndNotAName(t *testing.T) {
	s, do := founded(t)
	n2 := func(id string) any { return &RegisterNode{Node: Node{Name: "n2", ID: id, Role: Joining}} }
	expectAll(t, do, &ForgetNode{Name: "n2"}, "", n2("n2/a"), "was removed", n2("n2/b"), "", n2("n2/c"), "",
		&RecordVoter{Name: "n2", ID: "n2/b"}, "not joining", &RecordVoter{Name: "n2", ID: "n2/c"}, "", n2("n2/c"), "")
	if s.Nodes["n2"].Role != Voter || !s.IsRetired("n2/b") {
		t.Errorf("%+v", s)
	}
}

func TestAnOldReportDoesNotCompleteANewDrain(t *testing.T) {
	_, do := founded(t)
	expectAll(t, do, &SetPhase{Name: "n2", Phase: Draining}, "", &SetPhase{Name: "n2"}, "",
		&SetPhase{Name: "n2", Phase: Draining}, "", &SetPhase{Name: "n2", Phase: Drained, Seen: 4}, "has not seen",
		&SetPhase{Name: "n2", Phase: Drained, Seen: 6}, "")
}

func TestANewPasswordConcernsAllReplicas(t *testing.T) {
	s, do := founded(t)
	for _, step := range []struct {
		op   RecordPassword
		want string
	}{{RecordPassword{Digest: "1"}, "[]"}, {RecordPassword{Digest: "2"}, "[" + string(b) + "]"},
		{RecordPassword{Digest: "2", Updated: b}, "[]"}} {
		step.op.Cluster = "main"
		if do(&step.op); fmt.Sprint(s.Clusters["main"].OldPassword()) != step.want {
			t.Errorf("after %+v: %v", step.op, s.Clusters["main"].OldPassword())
		}
	}
}

func TestARecoveredFleetTrustsNoRoute(t *testing.T) {
	s, do := founded(t)
	expectAll(t, do,
		&Begin{Expect: 3, Intent: model.Intent{ID: "i", Cluster: "main", Kind: model.KindFailover, From: a, To: b}}, "")
	before := text(t, s)
	next := s.Recovered(Recovery{Fleet: "g", Node: Node{Name: "n2", ID: "n2/b"}, By: "me", At: epochZero})
	c := next.Clusters["main"]
	if c.Route.Epoch != 0 || c.Intent != nil || len(c.Recoveries) != 1 || !next.Paused.Lasts(epochZero) ||
		!next.IsRetired("f") || !next.IsRetired("n1/a") || !slices.Equal(next.Voters(), []string{"n2"}) ||
		!next.Nodes["n1"].Proxy || text(t, s) != before {
		t.Errorf("%s", text(t, next))
	}
	res := next.Apply(next.Index+1, Command{ID: "x", SetRoute: &SetRoute{Cluster: "main", Writer: b,
		Replication: []topology.ListedServer{{Addr: b}, {Addr: a, Source: b}}}})
	if res.Epoch < epochGap || len(next.Clusters["main"].Promotable) > 0 {
		t.Errorf("epoch %d; a silent proxy is assumed to know %v", res.Epoch, next.Clusters["main"].Promotable)
	}
}

func TestABackupWithATokenOutOfOrderIsRefused(t *testing.T) {
	s := NewState()
	s.Version, s.Tokens = Version, []Token{{Name: "b"}, {Name: "a"}}
	var raw bytes.Buffer
	if err := s.Encode(&raw); err != nil {
		t.Fatal(err)
	}
	if _, err := Decode(&raw); err == nil || !strings.Contains(err.Error(), "out of order") {
		t.Errorf("got %v", err)
	}
}

func TestARecoveredFleetLacksTheRevokedTokens(t *testing.T) {
	s, _ := founded(t)
	s.Tokens = []Token{{Name: "kept"}, {Name: "leaked"}}
	next := s.Recovered(Recovery{Fleet: "g", Node: Node{Name: "n2"}, Revoked: []string{"leaked"}})
	if len(next.Tokens) != 1 || next.Tokens[0].Name != "kept" || len(s.Tokens) != 2 {
		t.Errorf("%+v became %+v", s.Tokens, next.Tokens)
	}
}

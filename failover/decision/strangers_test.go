package decision

import (
	"fmt"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

// listing sets the replicas that are connected to a server.
func listing(unnamed int, names ...string) option {
	return with(func(st *topology.State) { st.Replicas, st.UnnamedReplicas = xslices.Map(names, at), unnamed })
}

func withReplicaList(unnamed int, names ...string) *build {
	return primary("a", listing(unnamed, names...)).replica("b").replica("c")
}

func TestAStrangerIsReported(t *testing.T) {
	stranger := func() *build { return withReplicaList(0, "b", "c", "x") }
	for name, tt := range map[string]struct {
		b    *build
		want string
	}{
		"on the primary":                {stranger(), "[UnlistedReplica]"},
		"on a replica":                  {primary("a").replica("b", listing(0, "x")).replica("c"), "[UnlistedReplica]"},
		"without an address":            {withReplicaList(1, "b", "c"), "[UnnamedReplica]"},
		"ignored":                       {stranger().rule("x", policy.ServerRule{Ignore: true}), "[]"},
		"in another cluster":            {stranger().foreign("x"), "[]"},
		"a member without an address":   {withReplicaList(1, "b"), "[]"},
		"a member under its IP address": {withReplicaList(0, "b", "x"), "[]"},
	} {
		v := Examine(tt.b.assessed())
		got := fmt.Sprint(xslices.Map(v.Findings, func(f failover.Finding) failover.Code { return f.Code }))
		if got != tt.want || len(v.Repairs) > 0 {
			t.Errorf("%s: the findings are %s, and the repairs %v", name, got, v.Repairs)
		}
	}
}

func TestAStrangerPreventsAFailoverOnlyIfItAcknowledges(t *testing.T) {
	for _, clients := range []int{2, 3} {
		for _, b := range []*build{withReplicaList(0, "b", "c", "x"), withReplicaList(1, "b", "c")} {
			b.semiSync(1).inst("a").State.SemiSync.Clients = clients
			name, acknowledges := b.assessed().Strangers(), clients == 3
			if r := Examine(b.assessed()).Readiness; (r.Level == failover.NotReady) != acknowledges {
				t.Errorf("%s, %d clients: the readiness is %+v", name, clients, r)
			}
			if d := Examine(b.kill("a").assessed()).Decision; (d.Intent == nil) != acknowledges {
				t.Errorf("%s, %d clients: %s", name, clients, d.Message)
			}
		}
	}
}

func TestAFailoverSaysThatItLeavesAStrangerBehind(t *testing.T) {
	in := withReplicaList(0, "b", "c", "x").kill("a").begin().c.Intent
	last := failover.Recovery{Intent: *in, To: at("b"), Outcome: failover.Succeeded, EndedAt: noon}
	if !strings.Contains(last.DescribeStrangers(), "x:3306") {
		t.Errorf("the record says %q", last.DescribeStrangers())
	}
	for name, tt := range map[string]struct {
		b    *build
		want bool
	}{
		"the old primary is dead":       {primary("b").orphan("a", listing(0, "x")).kill("a"), true},
		"the old primary has no source": {primary("b").orphan("a", listing(0, "x")), true},
		"the old primary has rejoined":  {primary("b").replica("a", listing(0, "x")), false},
		"a person has moved it":         {primary("b", listing(0, "x")), false},
		"it has become a member":        {primary("b").replica("x"), false},
	} {
		endRecovery(&tt.b.c, &last)
		if v := Examine(tt.b.assessed()); hasFinding(&v, "UnlistedReplicaLeftBehind") != tt.want {
			t.Errorf("%s: the findings are %v", name, v.Findings)
		}
	}
}

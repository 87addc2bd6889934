package leader

import (
	"slices"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/fake"
)

func TestTheLeadershipGoesOnlyToANodeThatIsBetterPlaced(t *testing.T) {
	accepted, one := &topology.LoginFailures{}, topology.Refusals{Count: 1, First: fake.A, Error: "denied"}
	refused, refusedReplication := &topology.LoginFailures{Servers: one}, &topology.LoginFailures{Replication: one}
	hung, a, ab := []string{"its disk has not responded"}, []topology.Addr{fake.A}, []topology.Addr{fake.A, fake.B}
	for name, tc := range map[string]struct {
		self   fitness
		others []fitness
		want   string
	}{
		"all is well":                           {fitness{}, []fitness{{node: "n2", heard: true}}, ""},
		"another sees more":                     {fitness{unreachable: a}, []fitness{{node: "n2", heard: true}}, "n2"},
		"the one that sees most":                {fitness{unreachable: ab}, []fitness{{node: "n2", heard: true, unreachable: a}, {node: "n3", heard: true}}, "n3"},
		"another sees as little":                {fitness{unreachable: a}, []fitness{{node: "n2", heard: true, unreachable: []topology.Addr{fake.B}}}, ""},
		"another is not heard":                  {fitness{unreachable: a}, []fitness{{node: "n2"}}, ""},
		"another's disk hangs":                  {fitness{unreachable: a}, []fitness{{node: "n2", heard: true, trouble: hung}}, ""},
		"the disk hangs":                        {fitness{trouble: hung}, []fitness{{node: "n2", heard: true}}, "n2"},
		"the disk hangs, the others are blind":  {fitness{trouble: hung}, []fitness{{node: "n2", heard: true, unreachable: ab}, {node: "n3", heard: true, unreachable: a}}, "n3"},
		"the disk hangs, and so do the others'": {fitness{trouble: hung}, []fitness{{node: "n2", heard: true, trouble: hung}}, ""},
		"its password is refused":               {fitness{logIns: refused}, []fitness{{node: "n2", heard: true, logIns: accepted}}, "n2"},
		"and another sees less":                 {fitness{logIns: refused}, []fitness{{node: "n2", heard: true, logIns: accepted, unreachable: a}}, "n2"},
		"others are refused too":                {fitness{logIns: refused}, []fitness{{node: "n2", heard: true, logIns: refused}}, ""},
		"others have not tried theirs":          {fitness{logIns: refused}, []fitness{{node: "n2", heard: true}}, ""},
		"one sees more and is refused":          {fitness{unreachable: a, logIns: accepted}, []fitness{{node: "n2", heard: true, logIns: refused}}, ""},
		"its replication password is refused":   {fitness{logIns: refusedReplication}, []fitness{{node: "n2", heard: true, logIns: refused}, {node: "n3", heard: true, logIns: accepted}}, "n3"},
		"the disk hangs, others are refused":    {fitness{trouble: hung}, []fitness{{node: "n2", heard: true, logIns: refused}, {node: "n3", heard: true, logIns: accepted}}, "n3"},
	} {
		to := ""
		if next := successor(tc.self, tc.others); next != nil {
			to = next.node
		}
		if to != tc.want {
			t.Errorf("%s: to %q, want %q", name, to, tc.want)
		}
	}
}

// In a large fleet a leader always fails to reach some server for a moment. Only a server that
// it cannot reach for a longer time makes it a worse leader.
func TestShortFailuresDoNotMoveTheLeadership(t *testing.T) {
	missed, began := map[topology.Addr]time.Time{}, time.Now()
	for n, look := range []struct{ blind, want []topology.Addr }{
		{[]topology.Addr{fake.A, fake.B}, nil},
		{[]topology.Addr{fake.A}, nil},
		{[]topology.Addr{fake.A, fake.B}, []topology.Addr{fake.A}},
		{[]topology.Addr{fake.B}, nil},
		{[]topology.Addr{fake.A, fake.B}, []topology.Addr{fake.B}},
	} {
		got := missedFor(look.blind, missed, began.Add(time.Duration(n)*time.Second), 2*time.Second)
		if !slices.Equal(got, look.want) {
			t.Errorf("after %d s, of %v: %v, want %v", n, look.blind, got, look.want)
		}
	}
}

package routing_test

import (
	"fmt"
	"testing"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/test/scene"
)

func TestAWeightThatStaysBehindIsFound(t *testing.T) {
	always := func(p *policy.Policy) { p.Readers.Writer = policy.WriterAlways }
	corrected := func(p *policy.Policy) { p.Servers = []policy.ServerRule{{Match: "*", Weight: 1000}} }
	for name, c := range map[string]struct {
		weights [3]int // of the primary a, and of b and c
		next    topology.Addr
		policy  func(*policy.Policy)
		want    string
	}{
		"equal weights":              {weights: [3]int{1, 1, 1}, next: "b:3306"},
		"servers of other sizes":     {weights: [3]int{100, 200, 400}},
		"before the switchover":      {weights: [3]int{1, 1000, 1000}, next: "b:3306", want: "a:3306 1 c:3306"},
		"after the switchover":       {weights: [3]int{1000, 1, 1000}, want: "b:3306 1 c:3306"},
		"the way back":               {weights: [3]int{1000, 1, 1000}, next: "b:3306"},
		"a primary that has no read": {weights: [3]int{1000, 1, 1}},
		"a primary that has all":     {weights: [3]int{1, 1000, 1}, next: "b:3306", policy: always, want: "a:3306 1 b:3306, c:3306 1 b:3306"},
		"the advice was followed":    {weights: [3]int{1, 1000, 1000}, next: "b:3306", policy: corrected},
	} {
		b := scene.Three().Serving("b", "c").Proxy("s2", func(p *topology.Proxy) {
			for n, server := range []string{"a", "b", "c"} {
				if c.weights[n] != 1 {
					p.Rows = append(p.Rows, topology.Row{Name: scene.At(server), Weight: c.weights[n]})
				}
			}
		})
		if c.policy != nil {
			b.Policy(c.policy)
		}
		got := xslices.Join(routing.LowWeights(assess.Of(&b.Case), c.next), ", ", func(w model.LowWeight) string {
			return fmt.Sprint(w.Server, " ", w.Weight, " ", w.Other)
		})
		if got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

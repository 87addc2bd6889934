package bench

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/test/lab"
)

// record is a recovery whose steps are given by act, begin and end, in milliseconds after the blow.
func record(blow time.Time, decided int, steps ...step) model.Recovery {
	at := func(ms int) time.Time { return blow.Add(time.Duration(ms) * time.Millisecond) }
	rec := model.Recovery{Intent: model.Intent{At: at(decided)}}
	for _, s := range steps {
		rec.Steps = append(rec.Steps, model.StepResult{
			Step: model.Step{Kind: s.do}, Started: at(s.from),
			Took: policy.Duration(s.to-s.from) * policy.Duration(time.Millisecond),
		})
	}
	return rec
}

type step struct {
	do       model.StepKind
	from, to int
}

func TestPhasesAddUpToTheOutage(t *testing.T) {
	blow := time.Now()
	cases := []struct {
		name string
		rec  model.Recovery
		from int // as observed by the client
		to   int
		want []int
	}{
		{
			"a failover", record(blow, 20, step{model.StopReceiving, 30, 60}, step{model.FenceProxies, 30, 70},
				step{model.ApplyRelayLog, 75, 90}, step{model.Promote, 91, 120}, step{model.CommitRoute, 121, 130},
				step{model.Repoint, 121, 200}),
			0, 150, []int{20, 10, 40, 0, 5, 16, 29, 10, 20},
		},
		{
			"a switchover, whose clients waited from a while after its decision",
			record(blow, 0, step{model.FenceProxies, 5, 30}, step{model.SetReadOnly, 31, 40},
				step{model.CatchUp, 41, 50},
				step{model.Promote, 51, 60}, step{model.CommitRoute, 60, 70}, step{model.SetReadOnly, 90, 95}),
			10, 100, []int{0, 0, 20, 10, 1, 10, 9, 10, 30},
		},
		{
			"a switchover that regrouped before",
			record(blow, 0, step{model.StopReceiving, 5, 30}, step{model.Repoint, 31, 100},
				step{model.HoldWrites, 90, 95},
				step{model.FenceProxies, 100, 120},
				step{model.SetReadOnly, 121, 130}, step{model.CatchUp, 132, 140}, step{model.Promote, 141, 160},
				step{model.CommitRoute, 161, 170}),
			98, 200, []int{0, 2, 20, 10, 2, 9, 19, 10, 30},
		},
		{"a record that is missing steps", record(blow, 20), 0, 50, []int{20, 0, 0, 0, 0, 0, 0, 0, 30}},
		{
			"a client that wrote again before the last step had ended",
			record(blow, 20, step{model.Promote, 30, 40}, step{model.CommitRoute, 40, 70}), 0,
			60, []int{20, 10, 0, 0, 0, 0, 10, 20, 0},
		},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			r := &Result{}
			r.addPhases(c.rec, lab.Interval{From: blow.Add(time.Duration(c.from) * time.Millisecond),
				To: blow.Add(time.Duration(c.to) * time.Millisecond)})
			sum := 0.0
			for i, f := range r.Phases {
				sum += f.Values[0]
				if f.Values[0] != float64(c.want[i]) {
					t.Errorf("%s took %.0f ms, want %d", f.Name, f.Values[0], c.want[i])
				}
			}
			if sum != float64(c.to-c.from) {
				t.Errorf("the phases add up to %.0f ms, the outage was %d ms", sum, c.to-c.from)
			}
		})
	}
}

package judge_test

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/judge"
)

func at(second int) time.Time { return time.Unix(1e9+int64(second), 0) }

// outage is a run in which a lock stops all writes from second 20 to second 40. Its status is true.
func outage() *judge.Run {
	r := &judge.Run{Start: at(0), End: at(60), Delay: 3 * time.Second, Retry: 2 * time.Second,
		Faults: []judge.Fault{{Name: "lock", Begin: at(20), End: at(40), Causes: judge.Kinds("lock")}},
		Records: []model.Recovery{{Outcome: model.Aborted, EndedAt: at(40),
			Intent: model.Intent{
				ID: "main-2", Kind: model.KindOutage, At: at(21),
				Failure: model.Failure{LastWritable: at(19)},
			}}}}
	for second := range 60 {
		w, s := judge.Write{Node: "n1", Sent: at(second), Done: at(second)}, judge.Sample{At: at(second)}
		s.Writes = model.Writes{Possible: model.WritesPossible, Certainty: model.CertaintyKnown}
		if second >= 20 && second < 40 {
			w.Done, s.Writes.Possible = time.Time{}, model.WritesImpossible
			s.Writes.Causes = []model.Cause{model.CauseOn("a:1", topology.CauseLock, s.At)}
		}
		r.Writes, r.Samples = append(r.Writes, w), append(r.Samples, s)
	}
	return r
}

func TestTheJudgeFindsFalseStatements(t *testing.T) {
	for want, change := range map[string]func(*judge.Run){
		"":               func(*judge.Run) {},
		"failing writes": func(r *judge.Run) { r.Samples[30].Writes.Possible = model.WritesPossible },
		"false alarm": func(r *judge.Run) {
			for n := 5; n < 10; n++ {
				r.Samples[n].Writes.Possible = model.WritesImpossible
			}
		},
		"storage": func(r *judge.Run) { r.Samples[30].Writes.Causes[0].Kind = topology.CauseStorage },
		"hidden":  func(r *judge.Run) { r.Writes[19].IsMissing = true },
		"invented": func(r *judge.Run) {
			r.Samples[50].Next.Losses = []model.LossNotice{{Recovery: "main-2", Certainty: model.CertaintyKnown}}
		},
		"too short": func(r *judge.Run) { r.Records[0].Intent.LastWritable = at(39) },
		"too long":  func(r *judge.Run) { r.Records[0].Intent.LastWritable, r.Records[0].EndedAt = time.Time{}, at(55) },
		"no failover": func(r *judge.Run) {
			r.Faults[0].KillsPrimary, r.Samples[19].Readiness.Level = true, model.ReadyWithoutLoss
		},
	} {
		r := outage()
		change(r)
		var classes []string
		for _, f := range r.Judge().Falsehoods {
			classes = append(classes, f.Class)
		}
		if got := strings.Join(classes, ", "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

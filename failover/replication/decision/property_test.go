package decision_test

import (
	"encoding/json"
	"math/rand"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/test/scene"
)

func TestAnAutomaticFailoverNeedsADeadPrimary(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := scene.DrawCase(t)
		b.Case.Request = nil
		if d := decision.Decide(b.Assessed()); d.Intent == nil {
			return
		}
		if reach := b.Inst("a").Reach; reach != topology.Down {
			t.Fatalf("the primary is %s", reach)
		}
		for _, i := range b.Case.Snapshot.Servers[1:] {
			src := scene.Source(&i)
			if i.Fresh() && src.Addr == scene.At("a") && src.IO == topology.ThreadYes && (src.Silence == nil ||
				src.Silence.D() < time.Second) {
				t.Fatalf("%s still receives", i.Addr)
			}
		}
	})
}

func TestTheOrderOfACaseDoesNotMatter(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := scene.DrawCase(t)
		if scene.OneOf(t, "begin", false, true) {
			b.Commit()
		}
		want, again := scene.ToJSON(explain.Examine(b.Assessed())), scene.ToJSON(explain.Examine(b.Assessed()))
		if want != again {
			t.Fatal(cmp.Diff(want, again))
		}
		s := &b.Case.Snapshot
		r := rand.New(rand.NewSource(rapid.Int64().Draw(t, "seed")))
		r.Shuffle(len(s.Servers), func(i, j int) { s.Servers[i], s.Servers[j] = s.Servers[j], s.Servers[i] })
		r.Shuffle(len(s.Proxies), func(i, j int) { s.Proxies[i], s.Proxies[j] = s.Proxies[j], s.Proxies[i] })
		r.Shuffle(len(s.Observers), func(i, j int) { s.Observers[i], s.Observers[j] = s.Observers[j], s.Observers[i] })
		for _, i := range s.Servers {
			r.Shuffle(len(i.Views), func(x, y int) { i.Views[x], i.Views[y] = i.Views[y], i.Views[x] })
		}
		if diff := cmp.Diff(want, scene.ToJSON(explain.Examine(b.Assessed()))); diff != "" {
			t.Fatal(diff)
		}
	})
}

// A case that was written to JSON and read again must give the same decision.
func TestACaseSurvivesJSON(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := scene.DrawCase(t)
		if scene.OneOf(t, "begin", false, true) {
			b.Commit()
		}
		var read model.Input
		if err := json.NewDecoder(strings.NewReader(scene.ToJSON(b.Case))).Decode(&read); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(scene.ToJSON(explain.Examine(b.Assessed())),
			scene.ToJSON(explain.Examine(assess.Of(&read)))); diff != "" {
			t.Fatal(diff)
		}
	})
}

func TestExamineChangesNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := scene.DrawCase(t)
		before := scene.ToJSON(b.Case)
		explain.Examine(b.Assessed())
		routing.RouteTo(b.Assessed(), scene.At("b"))
		if diff := cmp.Diff(before, scene.ToJSON(b.Case)); diff != "" {
			t.Fatal(diff)
		}
	})
}

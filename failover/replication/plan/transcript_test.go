package plan_test

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/test/scene"
)

var update = flag.Bool("update", false, "rewrite the transcripts in testdata")

// situation is a cluster with an open recovery.
type situation struct {
	name string
	b    *scene.Builder
}

// expectTranscript compares the plans of situations with a file in testdata. It also executes
// them, with a new leader after each stage. Those of onlyShown depend on what happens next.
func expectTranscript(t *testing.T, file string, executed []situation, onlyShown ...situation) {
	var got strings.Builder
	for i, s := range append(executed, onlyShown...) {
		fmt.Fprintf(&got, "# %s\n\n", s.name)
		stages := plan.Remaining(s.b.Assessed())
		for n, stage := range stages {
			for _, step := range stage {
				fmt.Fprintf(&got, "%d. %s%s\n     %s\n", n+1, step, phrase.When(step.Optional, " (optional)"), step.Reason)
			}
		}
		if i < len(executed) {
			t.Run(s.name, func(t *testing.T) { interrupt(t, s.b) })
			writer := s.b.Case.Snapshot.Route.Writer
			fmt.Fprintf(&got, "=> the writer is %s; writable: %t\n", writer, s.b.Case.Snapshot.Server(writer).State.Writable())
		}
		got.WriteString("\n")
	}
	path := "testdata/" + file
	if *update {
		if err := os.WriteFile(path, []byte(got.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got.String()); diff != "" {
		t.Errorf("the plans differ from %s; -update rewrites it:\n%s", path, diff)
	}
}

var byAnn = model.Request{ID: "r1", Kind: model.KindSwitchover, To: scene.At("b"), By: "ann"}

// reaching sets what the sidecars see of a server.
func reaching(b *scene.Builder, name string, reach topology.Reachability) *scene.Builder {
	b.Inst(name).Reach = reach
	return b
}

func TestFailoverPlans(t *testing.T) {
	expectTranscript(t, "failover.txt", []situation{
		{"a killed primary", scene.Three().Kill("a").Begin()},
		{"a relay log to apply",
			scene.Primary("a").Replica("b", scene.Has("0-1-100", "0-1-95")).Replica("c", scene.Has("0-1-99", "0-1-99")).
				Kill("a").Begin()},
		{"a frozen primary whose connections still stand", scene.Three().Freeze("a", 2*time.Second).Begin()},
		{"the most advanced must not be promoted: it is the donor",
			scene.Primary("a").Replica("b", scene.Has("0-1-90", "0-1-90")).Replica("c").
				Rule("c", policy.ServerRule{Promotion: policy.MustNot}).Kill("a").Begin()},
		{"a preferred replica that received less fetches the rest",
			scene.Primary("a").Replica("b", scene.Has("0-1-90", "0-1-90")).Replica("c").
				Rule("b", policy.ServerRule{Promotion: policy.Prefer}).Kill("a").Begin()},
		{"a lagging replica that received more is only the donor",
			scene.Primary("a").Replica("b", scene.Has("0-1-100", "0-1-5"), scene.Lag(2*time.Hour)).
				Replica("c", scene.Has("0-1-99", "0-1-99")).Kill("a").Begin()},
		{"a donor that has the position of the target applies the rest while the target fetches it",
			scene.Primary("a").Replica("b", scene.Has("0-1-100", "0-1-90"), scene.Lag(2*time.Hour)).
				Replica("c", scene.Has("0-1-90", "0-1-90")).Kill("a").Begin()},
		{"a replica that cannot apply rows is left",
			scene.Primary("a").Replica("b").Replica("c", scene.Logs("STATEMENT")).Replica("d").OnMySQL().
				Rule("b", policy.ServerRule{Promotion: policy.Prefer}).Kill("a").Begin()},
		{"the target is a replica of its donor, but its IO thread is stopped",
			scene.Primary("a").Replica("b").
				Replica("c", scene.Under("b"), scene.Has("0-1-90", "0-1-90"), scene.FailedBy(-1, 0)).
				Rule("b", policy.ServerRule{Promotion: policy.MustNot}).Kill("a").Begin()},
		{"a delayed replica is moved last",
			scene.Primary("a").Replica("b").Replica("c", scene.Delay(time.Hour)).Replica("d").Kill("a").Begin()},
		{"semi-sync: the acknowledging replicas move while the target is opened",
			scene.Three().Replica("d").SemiSync(1).Kill("a").Begin()},
		{"a replica moves together with its own replicas", scene.Three().Replica("d", scene.Under("c")).Kill("a").Begin()},
		{"forced, with a living primary",
			scene.Three().Ask(model.Request{ID: "r1", Kind: model.KindFailover, Force: true}).Begin()},
	})
}

func TestSwitchoverPlans(t *testing.T) {
	lags := func() *scene.Builder {
		return scene.Primary("a").Replica("b", scene.Has("0-1-98", "0-1-98")).Replica("c")
	}
	// An interrupted repair has left the IO thread of the target stopped.
	halted := func(b *scene.Builder, ioError string) *scene.Builder {
		src := scene.Source(b.Ask(byAnn).Begin().Inst("b"))
		src.IO, src.IOError = topology.ThreadNo, ioError
		return b
	}
	closed := func(b *scene.Builder) *scene.Builder {
		b.Effect(model.Step{Kind: model.SetReadOnly, Target: scene.At("a")})
		return b
	}
	expectTranscript(t, "switchover.txt", []situation{
		{"planned", scene.Primary("a").Replica("b", scene.Has("0-1-98", "0-1-98")).Replica("c").Ask(byAnn).Begin()},
		{"semi-sync: the acknowledging replicas move before writes are paused",
			scene.Primary("a").Replica("b", scene.Has("0-1-98", "0-1-98")).Replica("c", scene.Has("0-1-98", "0-1-98")).
				SemiSync(1).Ask(byAnn).Begin()},
		{"semi-sync: only the necessary number of replicas is moved early",
			scene.Primary("a").Replica("b", scene.Has("0-1-98", "0-1-98")).Replica("c", scene.Has("0-1-98", "0-1-98")).
				Replica("d", scene.Has("0-1-98", "0-1-98")).Replica("e").OnMySQL().SemiSync(2).Ask(byAnn).Begin()},
		{"semi-sync: no replica can be moved before the old primary is closed",
			scene.Primary("a").Replica("b", scene.Has("0-1-98", "0-1-98")).Replica("c").Replica("d").OnMySQL().SemiSync(2).
				Ask(byAnn).Begin()},
		{"the stopped target lags", halted(lags(), "")},
		{"the stopped target lags, and the old primary is already closed", closed(halted(lags(), ""))},
		{"the stopped target has everything, and the old primary is already closed", closed(halted(scene.Three(), ""))},
		{"the stopped target has no GTID",
			halted(scene.Primary("a").Replica("b", scene.AtPosition(90, 90)).Replica("c").ByPosition(), "")},
	}, situation{"the target has stopped with an error", halted(lags(), "could not find the log file")})
}

func TestPlansByPosition(t *testing.T) {
	expectTranscript(t, "positions.txt", []situation{
		{"a killed primary", scene.Three().ByPosition().Kill("a").Begin()},
		{"a replica that is behind is not moved",
			scene.Primary("a").Replica("b").Replica("c", scene.AtPosition(90, 90)).Replica("d").ByPosition().Kill("a").Begin()},
		{"semi-sync", scene.Three().SemiSync(1).ByPosition().Kill("a").Begin()},
		{"a switchover", scene.Primary("a").Replica("b", scene.AtPosition(98, 98)).Replica("c").ByPosition().Ask(byAnn).Begin()},
	})
}

func TestPlansWithAnotherTarget(t *testing.T) {
	fenced := func() *scene.Builder { return performStages(scene.Three().Kill("a").Begin(), 1) }
	overtaken := fenced()
	scene.Has("0-1-105", "0-1-105")(overtaken, overtaken.Inst("c"))
	expectTranscript(t, "retarget.txt", []situation{
		{"the chosen one died", fenced().Kill("b")},
		{"another one received more", overtaken},
		{"it was opened and died before a client came: given up", performStages(fenced(), 1).Kill("b")},
		{"nobody is left, and the old primary answers again", reaching(fenced().Kill("b", "c"), "a", topology.Up)},
	}, situation{"whether it was opened is not known: wait", reaching(fenced(), "b", topology.Partial)})
}

func TestPlansOfASwitchoverAfterItsDeadline(t *testing.T) {
	forgetsSource := func(st *topology.State) { st.Sources = nil }
	writes := func(st *topology.State) { st.Executed = gtid.MustParse("0-1-100,0-2-101") }
	reversed := scene.LateSwitchover(3)
	reversed.Perform(model.Stage{{Kind: model.Repoint, Target: scene.At("a"), Source: scene.At("b")}})
	expectTranscript(t, "rollback.txt", []situation{
		{"begun", scene.LateSwitchover(0)},
		{"proxies paused", scene.LateSwitchover(1)},
		{"old primary closed", scene.LateSwitchover(2)},
		{"caught up", scene.LateSwitchover(3)},
		{"promoted: only forward", scene.LateSwitchover(4)},
		{"the target forgot its source and was not opened", scene.LateSwitchover(3).Change("b", forgetsSource)},
		{"the target forgot its source, and has what the old primary lacks",
			scene.LateSwitchover(3).Change("b", forgetsSource).Change("b", writes)},
		{"whether it was opened is not known: it is closed first", reaching(scene.LateSwitchover(3), "b", topology.Unclear)},
		{"the target died before the deadline", scene.LateSwitchover(2).Pass(-time.Minute).Kill("b")},
	}, situation{"the old primary was made its replica, and it cannot be read since", reaching(reversed, "b", topology.Unclear)})
}

func TestPlansOfAReopening(t *testing.T) {
	reopening := func() *scene.Builder {
		return scene.SlowFailover().With(func(c *model.Input) {
			c.Intent.Reopening, c.FirstSeen.Intent = model.ReopeningStarted, c.Snapshot.TakenAt
		})
	}
	cancelled := scene.SlowFailover().With(func(c *model.Input) { c.Intent.CancelledBy = "ann" })
	expectTranscript(t, "reopening.txt", []situation{{"it has begun, and keeps the relay log", reopening()}},
		situation{"the failover is slow, and the old primary has returned", scene.SlowFailover()},
		situation{"an operator cancels the failover", cancelled},
		situation{"the old primary crashes again", reopening().Kill("a")})
}

package decision_test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/test/scene"
)

var update = flag.Bool("update", false, "rewrite the golden transcripts")

// The golden files show the results of Examine for typical situations.
func TestTranscripts(t *testing.T) {
	drill := func() *scene.Builder {
		return scene.Primary("a").Replica("b", scene.Has("0-1-100", "0-1-97")).Replica("c", scene.Has("0-1-98", "0-1-98")).
			Replica("d", scene.Delay(time.Hour))
	}
	cases := map[string]*scene.Builder{
		"healthy":               scene.Primary("a").Replica("b").Replica("c"),
		"killed-primary":        drill().Kill("a"),
		"killed-primary-fenced": fenced(drill().Kill("a").Begin()),
		"unreachable-primary": scene.Primary("a").Replica("b", scene.Silent(0)).Replica("c", scene.Threads("yes", "no")).
			Freeze("a", 300*time.Millisecond),
		"donor": scene.Primary("a").Replica("b", scene.Has("0-1-90", "0-1-90")).Replica("c").
			Rule("c", policy.ServerRule{Promotion: policy.MustNot}).Kill("a"),
		"diverged": scene.Primary("a").Replica("b", scene.Has("0-1-101,1-1-5", "0-1-101,1-1-5")).
			Replica("c", scene.Has("0-1-100,1-1-6", "0-1-100,1-1-6")).Kill("a"),
		"semi-sync": scene.Primary("a").Replica("b").Replica("c").Replica("d").SemiSync(1).Kill("a"),
		"switchover": scene.Primary("a").Replica("b").Replica("c").
			Ask(model.Request{ID: "r1", Kind: model.KindSwitchover, To: scene.At("b"), By: "ann",
				Reason: "kernel update"}),
		"switchover-refused": scene.Primary("a").Replica("b", scene.Lag(time.Minute)).Replica("c").
			Ask(model.Request{ID: "r1", Kind: model.KindSwitchover, To: scene.At("b"), By: "ann"}),
		"switchover-late": scene.LateSwitchover(2),
		"forced": scene.Primary("a").Replica("b", scene.Has("0-1-90", "0-1-90")).Kill("a").
			Last(ended(time.Minute, model.KindFailover, false)).
			Ask(model.Request{ID: "r1", Kind: model.KindFailover, Force: true, By: "ann"}),
		"anti-flap": scene.Primary("a").Replica("b").Kill("a").
			Last(ended(time.Minute, model.KindFailover, false)),
		"old-primary-returns":  scene.Primary("b").Replica("c").Orphan("a"),
		"old-primary-diverged": scene.Primary("b").Replica("c").Orphan("a", scene.Has("", "0-1-105")),
		"data-center-lost":     scene.Primary("a").Replica("b").Replica("c").Kill("a", "b", "c"),
	}
	for name, b := range cases {
		t.Run(name, func(t *testing.T) {
			got := transcript(&b.Case)
			file := filepath.Join("testdata", name+".golden")
			if *update {
				if err := os.MkdirAll("testdata", 0o755); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			want, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(string(want), got); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func fenced(b *scene.Builder) *scene.Builder { b.Perform(plan.Remaining(b.Assessed())[0]); return b }

func transcript(c *model.Input) string {
	var w strings.Builder
	v := explain.Examine(assess.Of(c))
	for _, l := range topology.Lines(&c.Snapshot) {
		fmt.Fprintln(&w, l)
	}
	fmt.Fprintln(&w, "\n"+v.Decision.Message)
	section(&w, "findings", v.Findings, func(x model.Finding) string {
		return fmt.Sprintf("%d %s: %s", x.Priority, x.Code, x.Message) + "\n" + indented(x.Evidence)
	})
	section(&w, "candidates", v.Decision.Candidates, func(x model.Candidate) string {
		if !x.Eligible {
			return fmt.Sprintf("- %s\n", x.Addr)
		}
		return fmt.Sprintf("+ %s: %s\n", x.Addr, strings.Join(x.Rank, "; "))
	})
	section(&w, "refusals", v.Decision.Refusals, func(r model.Refusal) string {
		return fmt.Sprintf("%s: %s\n",
			r.Rule, r)
	})
	section(&w, "checks", v.Decision.Checks, func(x model.Check) string {
		return fmt.Sprintf("%v %s: %s\n", x.OK, x.Name, x.Message)
	})
	section(&w, "loss", v.Decision.Loss, func(s string) string { return s + "\n" })
	section(&w, "plan", v.Plan, func(s model.Stage) string { return stepLines(s) })
	section(&w, "repairs", v.Repairs, func(s model.Step) string { return stepLines(model.Stage{s}) })
	return w.String()
}

func section[T any](w *strings.Builder, name string, list []T, line func(T) string) {
	if len(list) == 0 {
		return
	}
	fmt.Fprintf(w, "\n%s:\n", name)
	for _, x := range list {
		w.WriteString("  " + line(x))
	}
}

func indented(lines []string) string {
	text := ""
	for _, l := range lines {
		text += "      " + l + "\n"
	}
	return text
}

func stepLines(s model.Stage) string {
	var lines []string
	for _, step := range s {
		line := step.String()
		if !step.Until.Empty() {
			line += " until " + step.Until.String()
		}
		if step.SemiSync != nil {
			line += fmt.Sprintf(" (semi-sync source %v, replica %v, wait count %d)", step.SemiSync.Source, step.SemiSync.Replica,
				step.SemiSync.WaitCount)
		}
		if step.Optional {
			line += " [optional]"
		}
		lines = append(lines, line+": "+step.Reason+"\n")
	}
	return strings.Join(lines, "  & ")
}

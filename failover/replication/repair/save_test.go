package repair_test

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/test/scene"
)

func TestErrantTransactionsAreInjected(t *testing.T) {
	rules := func(p *policy.Policy) { p.Errant = policy.ErrantInject }
	errant := func() *scene.Builder {
		return scene.Primary("a").Replica("b").Replica("c").
			MySQLHistories(map[string]string{"a": "a:1-100", "b": "a:1-100,b:1-2", "c": "a:1-100"}).Policy(rules)
	}
	own := scene.UUID("b") + ":1-2"
	for name, tt := range map[string]struct {
		b    *scene.Builder
		want string
	}{
		"errant transactions are saved first": {errant(), "save errant transactions of b:3306"},
		"saved transactions are injected": {errant().Rescued("b", own, ""),
			"inject empty transactions on a:3306"},
		"injected immediately if the policy does not save them": {errant().
			Repair(func(r *policy.Repair) { r.SaveErrant = false }), "inject empty transactions on a:3306"},
		"not if they are saved incompletely": {errant().Rescued("b", own, "TRUNCATED"), ""},
		"not by default": {errant().Rescued("b", own, "").
			Policy(func(p *policy.Policy) { p.Errant = policy.ErrantRefuse }), ""},
		"not in downtime": {errant().Rescued("b", own, "").Downtime("b"), ""},
		"not on a closed server": {errant().Rescued("b", own, "").
			Change("a", func(st *topology.State) { st.ReadOnly, st.SuperReadOnly = true, true }), ""},
		"not if there are thousands": {scene.Primary("a").Replica("b").
			MySQLHistories(map[string]string{"a": "a:1-100", "b": "a:1-100,b:1-1001"}).Policy(rules).
			Repair(func(r *policy.Repair) { r.SaveErrant = false }), ""},
		"not on MariaDB": {scene.Primary("a").
			Replica("b", scene.Has("0-1-100", "0-1-100,0-2-101")).Policy(rules).Rescued("b", "0-2-101", ""), ""},
	} {
		if got := model.Stage(repair.Repairs(tt.b.Assessed())).String(); got != tt.want {
			t.Errorf("%s: repairs are %q, want %q", name, got, tt.want)
		}
	}
	var said string
	for _, x := range diagnosis.Analyze(assess.Of(&scene.Primary("a").Replica("b",
		scene.Has("0-1-100", "0-1-100,0-2-101")).Policy(rules).Case)) {
		said += x.Message
	}
	if !strings.Contains(said, "Remora will not inject empty transactions: MariaDB orders") {
		t.Errorf("on MariaDB the finding says %q", said)
	}
}

func TestExtraTransactionsAreSavedOnce(t *testing.T) {
	diverged := func() *scene.Builder { return scene.Primary("b").Replica("c").Orphan("a", scene.Has("", "0-1-105")) }
	errant := func() *scene.Builder {
		return scene.Primary("a").Replica("b", scene.Has("0-1-100", "0-1-100,0-2-101")).Replica("c")
	}
	off := func(r *policy.Repair) { r.SaveErrant = false }
	tests := []struct {
		name, want string
		b          *scene.Builder
		words      string
	}{
		{"of a diverged primary", "save errant transactions of a:3306", diverged(), "these transactions are not saved yet"},
		{"saved transactions are not saved again", "", diverged().Rescued("a", "0-1-(101..105)", ""),
			"these transactions are saved in /r/x.sql on s1 (5 transactions with 7 changes)"},
		{"an incomplete file is reported", "", diverged().Rescued("a", "0-1-105", "TRUNCATED"),
			"these transactions are not all saved in /r/x.sql on s1 (5 transactions with 7 changes); TRUNCATED"},
		{"later transactions are saved separately", "save errant transactions of a:3306 until 0-1-(104..105)",
			diverged().Rescued("a", "0-1-(101..103)", ""),
			"0-1-(104..105) are not saved yet; the other transactions are saved in /r/x.sql on s1 (5 transactions with 7 changes)"},
		{"transactions saved in two files", "", diverged().Rescued("a", "0-1-(101..103)", "").
			Rescued("a", "0-1-(104..105)", ""),
			"these transactions are saved in /r/x.sql on s1 (5 transactions with 7 changes) and saved in /r/x.sql on s1 (5 transactions with 7 changes)"},
		{"one of two files is incomplete", "", diverged().Rescued("a", "0-1-(101..103)", "").
			Rescued("a", "0-1-(101..105)", "TRUNCATED"),
			"(5 transactions with 7 changes) and not all saved in /r/x.sql on s1 (5 transactions with 7 changes); TRUNCATED"},
		{"files of another server do not count", "save errant transactions of a:3306",
			diverged().Rescued("c", "0-1-(101..105)", ""), "not saved yet"},
		{"the policy saves nothing", "", diverged().Repair(off), "repair.save_errant is disabled in the policy"},
		{"a failure is reported", "save errant transactions of a:3306",
			withAttempts(diverged(), model.Step{Kind: model.SaveErrant, Target: scene.At("a")}, 1, 1e9, 1e9, "grant BINLOG MONITOR"),
			"these transactions are not saved: grant BINLOG MONITOR"},
		{"of a replica", "save errant transactions of b:3306", errant(), "not saved yet"},
		{"a writable server is closed first", "set a:3306 read-only",
			diverged().Change("a", func(st *topology.State) { st.ReadOnly = false }), "0-1-(101..105)"},
		{"the primary is dead", "", diverged().Kill("b"), ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			steps := repair.Repairs(tt.b.Assessed())
			step, set, _ := strings.Cut(tt.want, " until ")
			if got := model.Stage(steps).String(); got != step || (set != "" && steps[0].Until.String() != set) {
				t.Errorf("repairs are %q, want %q", got, tt.want)
			}
			var sentence string
			for _, x := range diagnosis.Analyze(tt.b.Assessed()) {
				if x.Code == "OldPrimaryDiverged" || x.Code == "ErrantGTIDStructureWarning" {
					sentence = x.Message
				}
			}
			if !strings.HasSuffix(sentence, tt.words) {
				t.Errorf("the finding says %q, want %q at its end", sentence, tt.words)
			}
		})
	}
}

// A rejoin that discards transactions first saves all of them. An earlier file may have other
// transactions with the same GTIDs.
func TestARejoinSavesAllTransactionsAgain(t *testing.T) {
	for _, tt := range []struct{ name, want string }{
		{"nothing is saved", "0-1-(101..105)"},
		{"a part is saved", "0-1-(101..105)"},
		{"all is", "0-1-(101..105)"},
		{"one file is not whole", "0-1-(101..105)"},
	} {
		b := scene.Primary("b").Replica("c").Orphan("a", scene.Has("", "0-1-105"))
		if tt.name != "nothing is saved" {
			b.Rescued("a", "0-1-(101..103)", "")
		}
		switch tt.name {
		case "all is":
			b.Rescued("a", "0-1-(104..105)", "")
		case "one file is not whole":
			b.Rescued("a", "0-1-(101..105)", "TRUNCATED")
		}
		steps, refusal := repair.PlanRejoin(b.Assessed(), model.RejoinRequest{Server: scene.At("a"), Discard: true})
		var got string
		if refusal == nil && steps[0].Kind == model.SaveErrant {
			got = steps[0].Until.String()
		}
		last := steps[len(steps)-1]
		if refusal != nil || got != tt.want || last.Kind != model.Revert || last.Until.String() != "0-1-(101..105)" {
			t.Errorf("%s: it saves %q, want %q: %v, %v", tt.name, got, tt.want, steps, refusal)
		}
	}
}

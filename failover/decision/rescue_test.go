package decision

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
)

func TestErrantTransactionsAreInjected(t *testing.T) {
	rules := func(p *policy.Policy) { p.Errant = policy.ErrantInject }
	errant := func() *build {
		return primary("a").replica("b").replica("c").
			oracle(map[string]string{"a": "a:1-100", "b": "a:1-100,b:1-2", "c": "a:1-100"}).policy(rules)
	}
	own := uuid("b") + ":1-2"
	for name, tt := range map[string]struct {
		b    *build
		want string
	}{
		"errant transactions are saved first":                   {errant(), "save errant transactions of b:3306"},
		"saved transactions are injected":                       {errant().rescued("b", own, ""), "inject empty transactions on a:3306"},
		"injected immediately if the policy does not save them": {errant().repair(func(r *policy.Repair) { r.SaveErrant = false }), "inject empty transactions on a:3306"},
		"not if they are saved incompletely":                    {errant().rescued("b", own, "TRUNCATED"), ""},
		"not by default":                                        {errant().rescued("b", own, "").policy(func(p *policy.Policy) { p.Errant = policy.ErrantRefuse }), ""},
		"not in downtime":                                       {errant().rescued("b", own, "").downtime("b"), ""},
		"not on a closed server":                                {errant().rescued("b", own, "").change("a", func(st *topology.State) { st.ReadOnly, st.SuperReadOnly = true, true }), ""},
		"not if there are thousands":                            {primary("a").replica("b").oracle(map[string]string{"a": "a:1-100", "b": "a:1-100,b:1-1001"}).policy(rules).repair(func(r *policy.Repair) { r.SaveErrant = false }), ""},
		"not on MariaDB":                                        {primary("a").replica("b", has("0-1-100", "0-1-100,0-2-101")).policy(rules).rescued("b", "0-2-101", ""), ""},
	} {
		if got := failover.Stage(repair.Repairs(tt.b.assessed())).String(); got != tt.want {
			t.Errorf("%s: repairs are %q, want %q", name, got, tt.want)
		}
	}
	var said string
	for _, x := range diagnosis.Analyze(assess.Of(&primary("a").replica("b",
		has("0-1-100", "0-1-100,0-2-101")).policy(rules).c)) {
		said += x.Message
	}
	if !strings.Contains(said, "Remora will not inject empty transactions: MariaDB orders") {
		t.Errorf("on MariaDB the finding says %q", said)
	}
}

func (b *build) rescued(name, set, note string) *build {
	b.c.Rescued = append(b.c.Rescued, failover.Rescued{Instance: at(name), Set: gtid.MustParse(set), Node: "s1",
		File:         "/r/x.sql",
		Transactions: 5, Changes: 7, Note: note})
	return b
}

func (b *build) savedAgo(ago time.Duration) *build {
	b.c.Rescued[len(b.c.Rescued)-1].At = noon.Add(-ago)
	return b
}

func TestExtraTransactionsAreSavedOnce(t *testing.T) {
	diverged := func() *build { return primary("b").replica("c").orphan("a", has("", "0-1-105")) }
	errant := func() *build { return primary("a").replica("b", has("0-1-100", "0-1-100,0-2-101")).replica("c") }
	off := func(r *policy.Repair) { r.SaveErrant = false }
	tests := []struct {
		name, want string
		b          *build
		words      string
	}{
		{"of a diverged primary", "save errant transactions of a:3306", diverged(), "these transactions are not saved yet"},
		{"saved transactions are not saved again", "", diverged().rescued("a", "0-1-(101..105)", ""), "these transactions are saved as SQL in /r/x.sql on s1 (5 transactions with 7 changes)"},
		{"an incomplete file is reported", "", diverged().rescued("a", "0-1-105", "TRUNCATED"), "these transactions are not all saved as SQL in /r/x.sql on s1 (5 transactions with 7 changes); TRUNCATED"},
		{"later transactions are saved separately", "save errant transactions of a:3306 until 0-1-(104..105)", diverged().rescued("a", "0-1-(101..103)", ""), "0-1-(104..105) are not saved yet; the other transactions are saved as SQL in /r/x.sql on s1 (5 transactions with 7 changes)"},
		{"transactions saved in two files", "", diverged().rescued("a", "0-1-(101..103)", "").rescued("a", "0-1-(104..105)", ""),
			"these transactions are saved as SQL in /r/x.sql on s1 (5 transactions with 7 changes) and saved as SQL in /r/x.sql on s1 (5 transactions with 7 changes)"},
		{"one of two files is incomplete", "", diverged().rescued("a", "0-1-(101..103)", "").rescued("a", "0-1-(101..105)", "TRUNCATED"),
			"(5 transactions with 7 changes) and not all saved as SQL in /r/x.sql on s1 (5 transactions with 7 changes); TRUNCATED"},
		{"files of another server do not count", "save errant transactions of a:3306", diverged().rescued("c", "0-1-(101..105)", ""), "not saved yet"},
		{"the policy saves nothing", "", diverged().repair(off), "repair.save_errant is disabled in the policy"},
		{"a failure is reported", "save errant transactions of a:3306", diverged().tried("save errant transactions of a:3306", 1, 1e9, 1e9, "grant BINLOG MONITOR"), "these transactions are not saved: grant BINLOG MONITOR"},
		{"of a replica", "save errant transactions of b:3306", errant(), "not saved yet"},
		{"a writable server is closed first", "set a:3306 read-only", diverged().change("a", func(st *topology.State) { st.ReadOnly = false }), "0-1-(101..105)"},
		{"the primary is dead", "", diverged().kill("b"), ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			steps := repair.Repairs(tt.b.assessed())
			step, set, _ := strings.Cut(tt.want, " until ")
			if got := failover.Stage(steps).String(); got != step || set != "" && steps[0].Until.String() != set {
				t.Errorf("repairs are %q, want %q", got, tt.want)
			}
			var sentence string
			for _, x := range diagnosis.Analyze(tt.b.assessed()) {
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
		b := primary("b").replica("c").orphan("a", has("", "0-1-105"))
		if tt.name != "nothing is saved" {
			b.rescued("a", "0-1-(101..103)", "")
		}
		switch tt.name {
		case "all is":
			b.rescued("a", "0-1-(104..105)", "")
		case "one file is not whole":
			b.rescued("a", "0-1-(101..105)", "TRUNCATED")
		}
		steps, refusal := repair.PlanRejoin(b.assessed(), failover.RejoinRequest{Instance: at("a"), Discard: true})
		var got string
		if refusal == nil && steps[0].Act == failover.SaveErrant {
			got = steps[0].Until.String()
		}
		last := steps[len(steps)-1]
		if refusal != nil || got != tt.want || last.Act != failover.Discard || last.Until.String() != "0-1-(101..105)" {
			t.Errorf("%s: it saves %q, want %q: %v, %v", tt.name, got, tt.want, steps, refusal)
		}
	}
}

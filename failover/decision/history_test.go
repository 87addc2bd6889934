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
	"github.com/remora-ha/remora/failover/promotion"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
)

// uuid returns the server_uuid of a server of the builder.
func uuid(name string) string {
	return strings.Repeat(name, 8) + "-0000-0000-0000-000000000000"
}

// oracle changes all servers to MySQL, and sets their executed transactions, such as "a:1-100,b:5".
// Replicas have received the same transactions.
func (b *build) oracle(executed map[string]string) *build {
	for n := range b.c.Snapshot.Instances {
		st := b.c.Snapshot.Instances[n].State
		name := b.c.Snapshot.Instances[n].Addr.Host()
		st.Flavor, st.Version, st.ServerUUID, st.SuperReadOnly = "mysql", "8.4.0", uuid(name), st.ReadOnly
		st.Executed = histories(executed[name])
		for k := range st.Sources {
			st.Sources[k].Received = st.Executed
		}
	}
	return b
}

func histories(text string) gtid.Set {
	var entries []string
	for entry := range strings.SplitSeq(text, ",") {
		entries = append(entries, uuid(entry[:1])+entry[1:])
	}
	return gtid.MustParse(strings.Join(entries, ","))
}

func (b *build) purge(name, set string) *build {
	b.inst(name).State.Purged = histories(set)
	return b
}

func (b *build) gtid(level policy.GTIDControl) *build {
	return b.policy(func(p *policy.Policy) { p.GTID = level })
}

func TestGTIDControlOfAFailover(t *testing.T) {
	trio := func(onB, onC string) func() *build {
		return func() *build {
			return primary("a").replica("b").replica("c").oracle(map[string]string{"a": "a:1-100", "b": onB, "c": onC}).
				kill("a").readAgo("a", time.Minute)
		}
	}
	tests := []struct {
		name                          string
		b                             func() *build
		strict, lastExecuted, declare string // the new primary, or the rule that refuses
	}{
		{"equal", trio("a:1-100", "a:1-100"), "b:3306", "b:3306", "b:3306"},
		{"one is ahead", trio("a:1-99", "a:1-100"), "c:3306", "c:3306", "c:3306"},
		{"a gap further back", trio("a:1-50:52-100", "a:1-100"), "c:3306", "b:3306", "c:3306"},
		{"diverged further back", trio("a:1-50:52-100", "a:1-60:62-100"), "divergent", "b:3306", "b:3306"},
		{"errant", trio("a:1-100,b:1-3", "a:1-99"), "c:3306", "b:3306", "b:3306"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			for level, want := range map[policy.GTIDControl]string{policy.GTIDStrict: tt.strict,
				policy.GTIDLastExecuted: tt.lastExecuted, policy.GTIDDeclarative: tt.declare} {
				b := tt.b().gtid(level)
				d := Decide(b.assessed(), diagnosis.Analyze(b.assessed()))
				got := ""
				if d.Intent != nil {
					got = string(d.Intent.To)
				} else if len(d.Refusals) > 0 {
					got = d.Refusals[0].Rule
				}
				if got != want {
					t.Errorf("%s: %s, want %s: %s", level, got, want, d.Message)
				}
			}
		})
	}
}

func TestGTIDControlOfReplicas(t *testing.T) {
	old := func() *build { // the old primary a returns
		return primary("b").replica("c").orphan("a").
			oracle(map[string]string{"a": "a:1-101,b:1-50", "b": "a:1-100,b:1-50", "c": "a:1-100,b:1-50"})
	}
	gap := func() *build { // b has purged the transactions that it lacks
		return primary("b").replica("c").orphan("a").
			oracle(map[string]string{"a": "c:1-90,b:1-50", "b": "c:1-100,b:1-50", "c": "c:1-100,b:1-50"}).purge("b", "c:1-95")
	}
	const moved = "repoint a:3306 to b:3306"
	tests := []struct {
		name  string
		b     *build
		level policy.GTIDControl
		want  string
	}{
		{"extra transactions", old(), policy.GTIDStrict, ""},
		{"extra transactions, but the primary's last one", old(), policy.GTIDLastExecuted, moved},
		{"extra transactions", old(), policy.GTIDDeclarative, moved},
		{"purged", gap(), policy.GTIDStrict, ""},
		{"purged", gap(), policy.GTIDLastExecuted, moved},
		{"purged", gap(), policy.GTIDDeclarative, moved},
		{"all kept", gap().purge("b", "c:1-90"), policy.GTIDStrict, moved},
	}
	for _, tt := range tests {
		b := tt.b.gtid(tt.level).policy(func(p *policy.Policy) { p.Repair.SaveErrant = false })
		if got := failover.Stage(repair.Repairs(b.assessed())).String(); got != tt.want {
			t.Errorf("%s, %s: repairs are %q, want %q", tt.name, tt.level, got, tt.want)
		}
	}
}

func TestASwitchoverRefusesReplicasThatLackPurgedTransactions(t *testing.T) {
	build := func(level policy.GTIDControl) *build {
		return primary("a").replica("b").replica("c").
			oracle(map[string]string{"a": "a:1-100", "b": "a:1-90", "c": "a:1-100"}).
			purge("a", "a:1-95").gtid(level).ask(failover.Request{ID: "r", Kind: failover.KindSwitchover, To: at("b")})
	}
	b := build(policy.GTIDStrict)
	if d := Decide(b.assessed(), diagnosis.Analyze(b.assessed())); d.Intent != nil ||
		!strings.Contains(d.Message, "it is missing 5 transactions that primary a:3306 has purged") {
		t.Error(d.Message)
	}
	found := false
	for _, x := range diagnosis.Analyze(b.assessed()) {
		found = found || x.Code == "SourceHasPurged" && x.Instance == at("b")
	}
	if !found {
		t.Error("the gap is no finding")
	}
	b = build(policy.GTIDDeclarative)
	if d := Decide(b.assessed(), diagnosis.Analyze(b.assessed())); d.Intent == nil {
		t.Error(d.Message)
	}
}

func TestADonorNeedsTheBinaryLogsOfTheMissingTransactions(t *testing.T) {
	b := primary("a").replica("b").replica("c").oracle(map[string]string{"a": "a:1-100", "b": "a:1-90", "c": "a:1-100"}).
		rule("c", policy.ServerRule{Promotion: policy.MustNot}).kill("a")
	f := b.assessed()
	if ch := promotion.Choose(f, promotion.CurrentRequest(f)); ch.Donor == nil || ch.Donor.Addr != at("c") {
		t.Fatalf("c keeps all, and the donor is %v", ch.Donor)
	}
	f = assess.Of(&b.purge("c", "a:1-95").c)
	if ch := promotion.Choose(f, promotion.CurrentRequest(f)); ch.Donor != nil {
		t.Errorf("c has purged what b lacks, and is its donor")
	}
	source(b.inst("b")).Received = b.inst("c").State.Purged
	f = b.assessed()
	if ch := promotion.Choose(f, promotion.CurrentRequest(f)); ch.Donor == nil {
		t.Errorf("b has the purged transactions in its relay log, and has no donor")
	}
}

func TestReportsCompareInFullUnderEachLevel(t *testing.T) {
	for _, level := range []policy.GTIDControl{policy.GTIDStrict, policy.GTIDLastExecuted, policy.GTIDDeclarative} {
		b := primary("a").replica("b").oracle(map[string]string{"a": "a:1-100", "b": "a:1-100,b:1-3"}).gtid(level)
		found := false
		for _, x := range diagnosis.Analyze(b.assessed()) {
			found = found || x.Code == "ErrantGTIDStructureWarning" && x.Instance == topology.Addr("b:3306")
		}
		if !found {
			t.Errorf("%s: errant transactions are not told", level)
		}
	}
}

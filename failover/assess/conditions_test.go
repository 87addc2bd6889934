package assess_test

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/condition"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/test/scene"
)

func TestTheDocumentationHasTheTable(t *testing.T) {
	page, err := os.ReadFile("../../docs/internals/guarantees.md")
	if err != nil {
		t.Fatal(err)
	}
	rows := regexp.MustCompile("(?m)^\\| `\\w+` \\| [\\d, ]+ \\| [a-z ]+ \\|").FindAllString(string(page), -1)
	want := xslices.Map(assess.Conditions, func(x assess.Condition) string {
		return fmt.Sprintf("| `%s` | %s | %s |", x.Code, xslices.Join(x.Promises, ", ", strconv.Itoa), x.Kind)
	})
	if !slices.Equal(rows, want) {
		t.Errorf("the page has\n%s\nwant\n%s", strings.Join(rows, "\n"), strings.Join(want, "\n"))
	}
}

func TestThePolicyAcceptsOnlyReportedRisks(t *testing.T) {
	for _, code := range policy.AcceptableConditions {
		if assess.ConditionOf(code).Danger == "" {
			t.Errorf("the policy accepts %s, which is never reported", code)
		}
	}
}

// read lets a test find something in the present run of a server.
func read(b *scene.Builder, name string, x model.ServerSetup) *scene.Builder {
	x.BootID = b.Inst(name).State.BootID()
	b.Case.ServerTests = append(b.Case.ServerTests, model.ServerTest{Server: scene.At(name), At: scene.Noon, Setup: x})
	return b
}

func TestWhatTheReadinessSays(t *testing.T) {
	account := func(user, host string) *scene.Builder {
		b := scene.Three().SemiSync(1).Proxy("s1", func(p *topology.Proxy) { p.Users, p.RuleUsers = []string{"app"}, []string{"bi"} })
		return read(b, "b", model.ServerSetup{Privileged: []model.PrivilegedAccount{{User: user, Host: host, Privilege: "SUPER"}}})
	}
	accepting := func(b *scene.Builder, code, name string) *scene.Builder {
		return b.Policy(func(p *policy.Policy) { p.Exceptions = []policy.Exception{{Condition: code, Name: name}} })
	}
	table := func() *scene.Builder {
		return read(scene.Three().SemiSync(1), "a",
			model.ServerSetup{OtherTables: []model.TableEngine{{Database: "shop", Table: "t", Engine: "Aria"}}})
	}
	started := func() *scene.Builder {
		b := read(scene.Three().SemiSync(1), "b", model.ServerSetup{UnsafeAtStart: []string{"read_only"}})
		b.Case.Records, b.Case.ServerTests = scene.RecordsAfter(&b.Case), nil // the next leader has only the record
		return b
	}
	const safe, unsafe = `^ready, without loss$`, `^ready, but can lose transactions: `
	for name, tt := range map[string]struct {
		b    *scene.Builder
		want string
	}{
		"an account of the proxy":    {account("app", "%"), unsafe + "on b:3306, .* app@%"},
		"an account of a rule":       {account("bi", "10.%"), unsafe + ".* bi@10.%"},
		"all accounts":               {account("PUBLIC", ""), unsafe + ".* PUBLIC"},
		"an administrator":           {account("root", "%"), safe},
		"a local account":            {account("app", "localhost"), safe},
		"an accepted user":           {accepting(account("app", "%"), "privileged_account", "app"), `without loss: .* app@%`},
		"another accepted user":      {accepting(account("app", "%"), "privileged_account", "ap"), unsafe},
		"another accepted condition": {accepting(account("app", "%"), "table_engine", "*"), unsafe},
		"a table":                    {table(), unsafe + ".* shop.t uses Aria"},
		"an accepted table":          {accepting(table(), "table_engine", "shop.t"), `without loss: .* shop.t`},
		"a server is not a table":    {accepting(table(), "table_engine", "a"), unsafe},
		"a writable start":           {started(), unsafe + ".* writable at startup"},
		"a read-only start after it": {started().Restart(0, "b"), safe},
		"evidence that Remora missed": {read(scene.Three().SemiSync(1), "b", model.ServerSetup{Unread: []string{"table_engine"}}),
			"loss: Remora could not"},
	} {
		c := tt.b.Assessed()
		got := c.Readiness(c.Server(scene.At("c"))).Message
		if !regexp.MustCompile(tt.want).MatchString(got) {
			t.Errorf("%s: %q does not match %q", name, got, tt.want)
		}
	}
}

func TestAsyncAcceptsOnlyWhatSemiSyncNeeds(t *testing.T) {
	b := scene.Three().Proxy("s1", func(p *topology.Proxy) { p.Users = []string{"app"} })
	b.Case.Policy.Durability = policy.Async
	read(b, "a", model.ServerSetup{Privileged: []model.PrivilegedAccount{{User: "app", Host: "%", Privilege: "SUPER"}},
		OtherTables: []model.TableEngine{{Database: "shop", Table: "t", Engine: "Aria"}}})
	if risks := b.Assessed().Risks(); len(risks) != 1 || risks[0].Condition != condition.PrivilegedAccount {
		t.Errorf("%+v", risks)
	}
}

func TestAFailoverWithAnotherEngineMayLoseRows(t *testing.T) {
	for name, want := range map[string]int{"a": 1, "b": 1, "c": 0} {
		c := read(scene.Three().SemiSync(1), name,
			model.ServerSetup{OtherTables: []model.TableEngine{{Database: "shop", Table: "t", Engine: "MyISAM"}}}).Assessed()
		to := c.Server(scene.At("b"))
		if got := c.ExposureOf(to).Doubts; len(got) != want || !c.Guarantee(to).Holds {
			t.Errorf("with the table on %s: %+v, %+v", name, got, c.Guarantee(to))
		}
	}
}

// The readiness and the report of a failover answer the same question.
func TestAFailoverReportsTheLossOfWhichTheReadinessHasWarned(t *testing.T) {
	b := scene.Three().SemiSync(1)
	for _, name := range []string{"a", "b", "c"} {
		b.Inst(name).State.BinlogFormat = "STATEMENT"
	}
	c := b.Assessed()
	to := c.Server(scene.At("b"))
	ready := c.Readiness(to)
	if ready.Level == model.ReadyWithLoss && c.Guarantee(to).Holds && len(c.ExposureOf(to).Doubts) == 0 {
		t.Errorf("the readiness says %q, but a failover would report no loss", ready.Message)
	}
}

func TestAnAcceptedRiskOfThePrimaryGivesWithoutLoss(t *testing.T) {
	for code, change := range map[string]func(*topology.State){
		condition.Durability:    func(st *topology.State) { st.MayLoseCommits = true },
		condition.BinlogFilters: func(st *topology.State) { st.BinlogFilters = "binlog_ignore_db=scratch" },
	} {
		b := scene.Three().SemiSync(1).Policy(func(p *policy.Policy) {
			p.Exceptions = []policy.Exception{{Condition: code, Name: "*"}}
		})
		for _, name := range []string{"a", "b", "c"} {
			change(b.Inst(name).State)
		}
		c := b.Assessed()
		if got := c.Readiness(c.Server(scene.At("b"))); got.Level != model.ReadyWithoutLoss {
			t.Errorf("with an exception for %s: %s", code, got.Message)
		}
	}
}

package repair_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/test/scene"
)

func TestPlanRejoin(t *testing.T) {
	diverged := func() *scene.Builder { return scene.Primary("b").Replica("c").Orphan("a", scene.Has("", "0-1-105")) }
	saved := func() *scene.Builder { return diverged().Rescued("a", "0-1-105", "") }
	plain, discard, clone := model.RejoinRequest{}, model.RejoinRequest{Discard: true},
		model.RejoinRequest{Clone: true}
	tests := []struct {
		name string
		b    *scene.Builder
		who  string
		r    model.RejoinRequest
		want string // the steps, or the text of the refusal
	}{
		{"contained", scene.Primary("b").Replica("c").Orphan("a"), "a", plain, "repoint a:3306 to b:3306"},
		{"contained, under any policy", scene.Primary("b").Replica("c").Orphan("a").
			Policy(func(p *policy.Policy) { p.Rejoin = policy.RejoinManual }), "a", plain, "repoint a:3306 to b:3306"},
		{"diverged", saved(), "a", plain,
			"refused divergent: a:3306 has 5 transactions that primary b:3306 does not have: 0-1-(101..105); these transactions are saved in"},
		{"extra transactions are discarded", saved(), "a", discard,
			"save errant transactions of a:3306, revert errant transactions on a:3306"},
		{"extra transactions are saved before they are discarded", diverged(), "a", discard,
			"save errant transactions of a:3306, revert errant transactions on a:3306"},
		{"extra transactions are saved even if the policy saves none", diverged().Repair(func(r *policy.Repair) {
			r.SaveErrant = false
		}), "a", discard, "save errant transactions of a:3306, revert errant transactions on a:3306"},
		{"extra transactions with an incomplete file are saved again", diverged().Rescued("a", "0-1-105", "TRUNCATED"),
			"a", discard, "save errant transactions of a:3306, revert errant transactions on a:3306"},
		{"extra transactions with a complete file are saved again", saved().Rescued("a", "0-1-105", "TRUNCATED"),
			"a", discard, "save errant transactions of a:3306, revert errant transactions on a:3306"},
		{"no extra transactions to discard", scene.Primary("b").Replica("c").Orphan("a"), "a", discard,
			"repoint a:3306 to b:3306"},
		{"extra transactions of a replica are discarded", scene.Primary("a").
			Replica("b", scene.Has("0-1-100", "0-1-100,0-2-101")).Rescued("b", "0-2-(1..101)", ""), "b", discard,
			"save errant transactions of b:3306, revert errant transactions on b:3306"},
		{"cloned from a replica", saved(), "a", clone, "save errant transactions of a:3306, clone a:3306 from c:3306"},
		{"cloned from the primary if no replica is healthy", saved().Change("c", func(st *topology.State) {
			st.Sources[0].SQL = topology.ThreadNo
		}), "a", clone, "save errant transactions of a:3306, clone a:3306 from b:3306"},
		{"an empty server is cloned", scene.Primary("b").Replica("c").Orphan("a", scene.Has("", "")), "a", clone,
			"clone a:3306 from c:3306"},
		{"a broken replica is cloned", scene.Primary("b").Replica("c").Replica("d", scene.FailedBy(1236, 0)), "d",
			clone, "clone d:3306 from c:3306"},
		{"a healthy replica is not cloned", scene.Primary("b").Replica("c").Replica("d"), "d", clone, "refused contained"},
		{"a replica with a temporary error is not cloned", scene.Primary("b").Replica("c").
			Replica("d", scene.FailedBy(2013, 0)), "d", clone, "refused contained"},
		{"the primary", diverged(), "b", clone, "refused target: b:3306 is the primary"},
		{"an unknown server", diverged(), "x", clone, "refused target: x:3306 is not a server"},
		{"a writable server", saved().Change("a", func(st *topology.State) { st.ReadOnly = false }), "a", discard,
			"refused writable"},
		{"a server that cannot be read", saved().Kill("a"), "a", discard, "refused stale"},
		{"the primary is dead", saved().Kill("b"), "a", discard, "refused primary"},
		{"a server with replicas", saved().Replica("d", scene.Under("a")), "a", discard,
			"refused replicas: a:3306 is still the replication source of d:3306"},
		{"discard and clone in one request", saved(), "a", model.RejoinRequest{Discard: true, Clone: true},
			"refused request"},
		{"a second request during the first", saved().Rejoins("a", ""), "a", discard,
			"refused busy: the rejoin of a:3306 is already running (operation main-op1): clone"},
		{"again after a failure", saved().Rejoins("a", "no disk"), "a", discard,
			"save errant transactions of a:3306, revert errant transactions on a:3306"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			tt.r.Server, tt.b.Case.Policy.Clone.Command = scene.At(tt.who), "copy"
			steps, refusal := repair.PlanRejoin(tt.b.Assessed(), tt.r)
			got := model.Stage(steps).String()
			if refusal != nil {
				got = "refused " + refusal.Rule + ": " + refusal.Message
			}
			if !strings.HasPrefix(got, tt.want) || (refusal == nil && got != tt.want) {
				t.Errorf("%q, want %q", got, tt.want)
			}
		})
	}
}

// The dry run must refuse a rejoin that would fail.
func TestMariaDBIsNotClonedWithoutACommand(t *testing.T) {
	b := scene.Primary("b").Replica("c").Orphan("d", scene.Has("", ""))
	clone := model.RejoinRequest{Server: scene.At("d"), Clone: true}
	if steps, no := repair.PlanRejoin(b.Assessed(), clone); no == nil || no.Rule != "clone_command" {
		t.Errorf("%v, %v", steps, no)
	}
	if steps, no := repair.PlanRejoin(assess.Of(&b.OnMySQL().Case), clone); no != nil {
		t.Errorf("MySQL: %v, %v", steps, no)
	}
}

func TestARejoinListsItsIndependentObstaclesAtOnce(t *testing.T) {
	b := scene.Primary("b").Replica("c").Orphan("d", scene.Has("", ""))
	b.Inst("d").State.ServerID = b.Inst("c").State.ServerID
	b.Inst("b").State.LogClosed = true
	list := repair.RejoinObstacles(b.Assessed(), model.RejoinRequest{Server: scene.At("d"), Clone: true})
	if len(list) != 2 || list[0].Rule != "server_id" || list[1].Rule != "primary" {
		t.Errorf("the obstacles are %v", list)
	}
}

// No advice leads to a request that is refused.
func TestTheAdviceForADivergedServerIsPossible(t *testing.T) {
	b := scene.Primary("b", scene.Has("0-1-100", "0-1-100")).Replica("c").Orphan("a", scene.Has("0-1-105", "0-1-105"))
	for _, r := range []model.RejoinRequest{{Server: scene.At("a")}, {Server: scene.At("a"), Clone: true}} {
		if _, no := repair.PlanRejoin(b.Assessed(), r); no == nil || !strings.Contains(no.Remedy, "a backup of the primary") {
			t.Errorf("MariaDB without clone.command: %+v", no)
		}
	}
	b.Case.Policy.Clone.Command = "copy"
	if _, no := repair.PlanRejoin(b.Assessed(), model.RejoinRequest{Server: scene.At("a")}); no == nil ||
		no.Remedy != "revert the extra transactions with --discard. If that is not possible, replace all data with --clone" {
		t.Errorf("with clone.command: %+v", no)
	}
}

func TestWhenADivergedServerIsCloned(t *testing.T) {
	auto := func(p *policy.Policy) { p.Rejoin = policy.RejoinClone }
	diverged := func() *scene.Builder {
		return scene.Primary("b").Replica("c").Orphan("a", scene.Has("", "0-1-105")).Policy(auto)
	}
	saved := func() *scene.Builder { return diverged().Rescued("a", "0-1-105", "").WithEvents() }
	for name, tt := range map[string]struct {
		b    *scene.Builder
		want string
	}{
		"not before the transactions are saved":  {diverged(), "save errant transactions of a:3306"},
		"cloned when the transactions are saved": {saved(), "clone a:3306 from c:3306"},
		"not with a table of its own": {saved().With(func(c *model.Input) {
			c.OwnTables = &model.OwnTables{Server: scene.At("a"), Primary: scene.At("b"), Names: []string{"archive.old"}}
		}), ""},
		"not if they are saved incompletely": {diverged().Rescued("a", "0-1-105", "TRUNCATED").WithEvents(), ""},
		"not by default": {saved().
			Policy(func(p *policy.Policy) { p.Rejoin = policy.RejoinAuto }), ""},
		"not if it may have unlogged rows": {saved().Change("a", func(st *topology.State) {
			st.MayLoseCommits, st.Lost = true, gtid.MustParse("0-1-(106..110)")
		}), ""},
		"not a former primary that did not sync its commits": {saved().
			Change("a", func(st *topology.State) { st.MayLoseCommits = true }), ""},
		"not if it syncs them only since its restart": {saved().With(func(c *model.Input) {
			before := scene.Three().Change("a", func(st *topology.State) { st.MayLoseCommits = true }).Kill("a")
			scene.EndRecovery(c, &model.Recovery{Intent: *explain.Examine(assess.Of(&before.Case)).Decision.Intent,
				Outcome: model.Succeeded})
		}), ""},
		"not in downtime": {saved().Downtime("a"), ""},
		"not during another rejoin": {saved().Rejoins("a", ""),
			""},
		"an old primary without extra transactions follows": {scene.Primary("b").Replica("c").Orphan("a").Policy(auto),
			"repoint a:3306 to b:3306"},
		"a clone that failed is repeated": {scene.Primary("b").Replica("c").Replica("a").
			Emptied("a").Policy(auto), "clone a:3306 from c:3306"},
		"a failed clone stays if the policy is not clone": {scene.Primary("b").Replica("c").
			Replica("a", scene.FailedBy(0, 1213)).Emptied("a"), ""},
		"a failed clone because super_read_only is off is closed": {scene.Primary("b").Replica("c").Replica("a").
			Emptied("a").OnMySQL().Change("a", func(st *topology.State) { st.ReadOnly, st.SuperReadOnly = true, false }),
			"set a:3306 read-only"},
		"not a replica of an unknown server": {scene.Primary("b").Replica("c").
			Replica("a", scene.Under("x"), scene.Has("", "0-1-105")).Rescued("a", "0-1-105", "").WithEvents().Policy(auto), ""},
		"not a replica with errant transactions": {scene.Primary("a").
			Replica("b", scene.Has("0-1-100", "0-1-100,0-2-101")).Rescued("b", "0-2-101", "").WithEvents().Policy(auto), ""},
	} {
		if got := model.Stage(repair.Repairs(tt.b.Assessed())).String(); got != tt.want {
			t.Errorf("%s: repairs are %q, want %q", name, got, tt.want)
		}
	}
}

// A clone first deletes all data. After an interrupted clone, the server may still report its old
// GTIDs, and even replicate.
func TestAServerWithAnInterruptedCloneDoesNotCount(t *testing.T) {
	b := scene.Primary("a").Replica("b").Replica("c").Emptied("b").Serving("b", "c").Policy(func(p *policy.Policy) {
		p.Clone.Command = "copy"
	})
	if got := scene.Readers(routing.ReadersOf(b.Assessed())); got != "c" {
		t.Errorf("it serves reads: %s", got)
	}
	findings := diagnosis.Analyze(b.Assessed())
	i := slices.IndexFunc(findings, func(f model.Finding) bool {
		return f.Code == "RejoinFailed" &&
			f.Server == scene.At("b")
	})
	if i < 0 || !strings.Contains(findings[i].Message, "--restored") {
		t.Errorf("findings: %v", findings)
	}
	if steps, no := repair.PlanRejoin(b.Assessed(), model.RejoinRequest{Server: scene.At("b")}); no == nil ||
		no.Rule != "clone" {
		t.Errorf("it may rejoin as it is: %v, %v", steps, no)
	}
	if steps, no := repair.PlanRejoin(b.Assessed(), model.RejoinRequest{Server: scene.At("b"),
		Restored: true}); no != nil ||
		steps[0].Kind != model.Repoint {
		t.Errorf("restored by hand, it may not rejoin: %v, %v", steps, no)
	}
	if _, no := repair.PlanRejoin(b.Assessed(),
		model.RejoinRequest{Server: scene.At("b"), Restored: true, Clone: true}); no == nil ||
		no.Rule != "request" {
		t.Errorf("restored, and cloned: %v", no)
	}
	if steps, no := repair.PlanRejoin(b.Assessed(), model.RejoinRequest{Server: scene.At("b"),
		Clone: true}); no != nil ||
		steps[0].Kind != model.Clone ||
		steps[0].Source != scene.At("c") {
		t.Errorf("it is not cloned again: %v, %v", steps, no)
	}
	if d := scene.Decide(b.Kill("a", "c")); d.Intent != nil {
		t.Errorf("it is promoted: %s", d.Message)
	}
	b.Case.Request = &model.Request{ID: "r", Kind: model.KindFailover, To: scene.At("b"), Force: true}
	if d := scene.Decide(b); d.Intent != nil {
		t.Errorf("it is promoted by force: %s", d.Message)
	}
}

func TestAFailedDonorIsNotUsedAgain(t *testing.T) {
	b := scene.Primary("a").Replica("b").Orphan("c", scene.Has("", "0-1-100,0-3-101")).OnMySQL()
	ask := model.RejoinRequest{Server: scene.At("c"), Clone: true, AllowDataLoss: true}
	donor := func() topology.Addr {
		t.Helper()
		steps, no := repair.PlanRejoin(b.Assessed(), ask)
		if no != nil || steps[len(steps)-1].Kind != model.Clone {
			t.Fatalf("%v, %v", steps, no)
		}
		return steps[len(steps)-1].Source
	}
	if got := donor(); got != scene.At("b") {
		t.Errorf("the donor is %s", got)
	}
	b.Case.Attempts = model.Attempts{{Step: model.Step{Kind: model.Clone, Target: scene.At("c"),
		Source: scene.At("b")}.Key(), Owner: model.OwnerRepair,
		Count: 1, First: scene.Noon, Last: scene.Noon, Error: "no plugin"}}
	if got := donor(); got != scene.At("a") {
		t.Errorf("after it failed the donor is %s", got)
	}
}

// After an interrupted clone, the acknowledgements of a server do not count, because its data are
// gone. Remora must still consider transactions that only this server had acknowledged.
func TestAServerWithAnInterruptedCloneDoesNotAcknowledge(t *testing.T) {
	four := func() *scene.Builder {
		return scene.Primary("a").Replica("b").Replica("c").Replica("d").SemiSync(1).Emptied("b")
	}
	if d := scene.Decide(four().Kill("a")); d.Intent != nil || !slices.Equal(scene.Refused(d), []string{"durability"}) {
		t.Errorf("with b attached to the end: %s", d.Message)
	}
	if d := scene.Decide(four().Attached(2, "c", "d").Kill("a")); d.Intent == nil {
		t.Errorf("the primary waited for others since: %s", d.Message)
	}
	b := four()
	steps := repair.Repairs(b.Assessed())
	i := slices.IndexFunc(steps, func(s model.Step) bool {
		return s.Kind == model.SetSemiSync &&
			s.Target == scene.At("b")
	})
	if i < 0 || steps[i].SemiSync.Replica {
		t.Errorf("repairs are %v", steps)
	}
	b = scene.Primary("a").Replica("b", scene.Threads(topology.ThreadNo, topology.ThreadNo)).Replica("c").SemiSync(1).
		Emptied("b")
	if got := model.Stage(repair.Repairs(b.Assessed())).String(); got != "" {
		t.Errorf("one that receives nothing is left alone: %s", got)
	}
}

// If replication has stopped with a permanent error, a plain rejoin is refused, because the error
// would return.
func TestAPlainRejoinDoesNotRepeatAnError(t *testing.T) {
	for name, c := range map[string]struct {
		b       *scene.Builder
		r       model.RejoinRequest
		refused bool
	}{
		"a duplicate key": {scene.Primary("a").Replica("b", scene.FailedBy(0, 1062)), model.RejoinRequest{}, true},
		"a duplicate key that someone has corrected": {scene.Primary("a").Replica("b", scene.FailedBy(0, 1062)),
			model.RejoinRequest{Restored: true}, false},
		"a duplicate key before a clone": {scene.Primary("a").Replica("b", scene.FailedBy(0, 1062)),
			model.RejoinRequest{Clone: true}, false},
		"a deadlock": {scene.Primary("a").Replica("b", scene.FailedBy(0, 1213)),
			model.RejoinRequest{}, false},
		"a refused login": {scene.Primary("a").Replica("b", scene.FailedBy(1045, 0)),
			model.RejoinRequest{}, false},
		"no error": {scene.Primary("a").Replica("b"), model.RejoinRequest{}, false},
	} {
		c.r.Server = scene.At("b")
		if no := repair.FailsAgain(assess.Of(&c.b.Case), c.r); (no != nil) != c.refused {
			t.Errorf("%s: %v", name, no)
		}
	}
}

func TestAFinalErrorEndsTheAttemptsToClone(t *testing.T) {
	b := scene.Primary("a").Orphan("c").OnMySQL().Policy(func(p *policy.Policy) { p.Rejoin = policy.RejoinClone }).
		Ledger(scene.At("c"), func(r *model.Record) {
			r.Cloning = &model.Cloning{Donor: scene.At("b"), Since: scene.Noon.Add(-time.Minute)}
		})
	step := explain.Examine(b.Assessed()).Repairs[0]
	b.Case.Attempts = model.Attempts{{Step: step.Key(), Owner: model.OwnerRepair, Count: 1,
		First: scene.Noon,
		Last:  scene.Noon, Error: "access denied", Solution: "grant the privileges"}}
	if again := explain.Examine(assess.Of(&b.Pass(time.Minute).Case)).Repairs; step.Kind != model.Clone ||
		len(again) > 0 {
		t.Errorf("after %q failed, the repairs are %v", step, again)
	}
}

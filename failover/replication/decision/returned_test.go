package decision_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/test/scene"
)

const (
	afterPromotion = "0-1-100,0-2-110"
	waitingCommits = "0-1-(101..105)"
	saveOnA        = "save errant transactions of a:3306"
	revertOnA      = "revert errant transactions on a:3306"
)

// secondFault returns a cluster in which b has replaced a with 0-1-100, and a has returned. The
// caller lets b fail.
func secondFault(onA string) *scene.Builder {
	b := scene.Primary("b", scene.Has("", afterPromotion)).Replica("c").SemiSync(1).
		Change("b", scene.AttachedTo("c")).Orphan("a", scene.Has("", onA))
	return b.Last(&model.Recovery{Outcome: model.Succeeded, To: scene.At("b"), EndedAt: scene.Noon.Add(-time.Hour),
		PromotedWith: gtid.MustParse("0-1-100"), Intent: model.Intent{ID: "main-1", Kind: model.KindFailover,
			From: scene.At("a"), To: scene.At("b"), Origin: model.Origin{FromBootID: "1"},
			Guarantee: model.Guarantee{Holds: true}}})
}

func withWaitingCommits() *scene.Builder { return secondFault("0-1-105").Kill("b") }

func savedAs(b *scene.Builder, change func(*model.SavedFile)) *scene.Builder {
	change(&b.Rescued("a", waitingCommits, "").Case.Rescued[0])
	return b
}

func proved(b *scene.Builder) *scene.Builder {
	return savedAs(b, func(r *model.SavedFile) { r.IsUnacknowledged = true })
}

func manualRejoin(p *policy.Policy) { p.Rejoin = policy.RejoinManual }

func TestAnOldPrimaryIsPreparedWhileItsSuccessorIsDead(t *testing.T) {
	opened := func(st *topology.State) { st.ReadOnly = false }
	for name, tt := range map[string]struct {
		b             *scene.Builder
		repairs, says string
		advice        advice.Kind // empty: neither a wait nor a rejoin
	}{
		"unsaved": {withWaitingCommits(), saveOnA, "Remora is saving", advice.Wait},
		"proved":  {proved(withWaitingCommits()), revertOnA, "Remora is reverting", advice.Wait},
		"the primary hangs": {proved(secondFault("0-1-105").Freeze("b", time.Minute)), revertOnA, "Remora is reverting",
			advice.Wait},
		"only heartbeats": {savedAs(withWaitingCommits(), func(r *model.SavedFile) { r.Transactions, r.Heartbeats = 0, 5 }),
			revertOnA, "Remora is reverting", advice.Wait},
		"it has only hung": {withWaitingCommits().Change("a", opened), "set a:3306 read-only", "Remora is making", advice.Wait},
		"a person has opened it": {withWaitingCommits().Change("a", opened).Change("a", func(st *topology.State) { st.Boot = "2" }),
			"", "a:3306 is running, but cannot follow, because it is not fully read-only", advice.SetReadOnly},
		"without a proof": {savedAs(withWaitingCommits(), func(*model.SavedFile) {}), "",
			"a:3306 is running, but cannot follow, because it has 5 transactions that b:3306 lacks", advice.Revert},
		"rejoin: manual": {proved(withWaitingCommits()).Policy(manualRejoin), "", "a:3306 is running", advice.Revert},
		"rejoin: manual, nothing extra": {secondFault("0-1-100").Kill("b").Policy(manualRejoin), "", "`rejoin: manual`",
			advice.Rejoin},
		"the survivor lacks what it keeps": {proved(withWaitingCommits()).Change("c", scene.Executed("0-1-99")), "",
			"transactions that c:3306 has not received", ""},
		"the survivor lacks all that it has": {secondFault("0-1-100").Kill("b").Change("c", scene.Executed("0-1-99")), "",
			"no running replica has received", ""},
		"it has followed the primary": {secondFault("0-1-100,0-2-112").Kill("b"), "", "no running replica has received", ""},
		"the promotion is unknown": {proved(withWaitingCommits()).With(func(x *model.Input) { x.Last.PromotedWith = gtid.Set{} }),
			"", "a:3306 is running", ""},
		"its log was truncated": {proved(withWaitingCommits()).Change("a", func(st *topology.State) { st.LogTruncated = true }),
			"", "its rows may differ", ""},
	} {
		t.Run(name, func(t *testing.T) {
			c := tt.b.Assessed()
			v := explain.Examine(c)
			if got := model.Stage(repair.WhilePrimaryIsSuspect(c, v.Repairs)).String(); got != tt.repairs {
				t.Errorf("the repairs are %q, want %q", got, tt.repairs)
			}
			if v.Decision.Intent != nil || !strings.Contains(v.Writes.Cause, tt.says) {
				t.Errorf("the intent is %v, and the status says %q, want %q", v.Decision.Intent, v.Writes.Cause, tt.says)
			}
			var got advice.Kind
			for _, a := range v.Writes.Actions {
				if a.Server() == scene.At("a") {
					got = a.Kind
				}
			}
			if got != tt.advice || (got == advice.Wait && len(v.Writes.Actions) > 1) {
				t.Errorf("the actions are %s, want %q on a", scene.Actions(v.Writes.Actions), tt.advice)
			}
		})
	}
}

func TestTheSetToRevertIsWhatThePromotedServerLacked(t *testing.T) {
	for name, tt := range map[string]struct {
		b    *scene.Builder
		want string
	}{
		"the survivor has all":       {withWaitingCommits(), waitingCommits},
		"the survivor is behind":     {withWaitingCommits().Change("c", scene.Executed("0-1-90")), waitingCommits},
		"the primary was never read": {withWaitingCommits().Forgotten("b"), waitingCommits},
		"the survivor has some":      {withWaitingCommits().Change("c", scene.Executed("0-1-102")), ""},
		"the primary may be alive":   {secondFault("0-1-105").Unreachable("b", "s1", "s2", "s3"), ""},
		"MySQL": {withWaitingCommits().MySQLHistories(map[string]string{"a": "a:1-105", "b": "a:1-100,b:1-9", "c": "a:1-90"}).
			With(func(x *model.Input) { x.Last.PromotedWith = gtid.MustParse(scene.UUID("a") + ":1-100") }),
			scene.UUID("a") + ":101-105"},
	} {
		c := tt.b.Assessed()
		if got := c.ExtraOf(c.Server(scene.At("a"))).String(); got != tt.want {
			t.Errorf("%s: the set is %q, want %q", name, got, tt.want)
		}
	}
}

func TestARevertedPrimaryFollowsAndProvesNothing(t *testing.T) {
	reverted := func() *scene.Builder { return secondFault("0-1-100").Kill("b") }
	if d := scene.Decide(reverted()); d.Intent == nil || d.Intent.To != scene.At("c") || !d.Intent.Guarantee.Holds {
		t.Errorf("after the revert: %s", d.Message)
	}
	for name, b := range map[string]*scene.Builder{
		"the only acknowledger has restarted": reverted().Restart(0, "c"),
		"the revert has not ended": reverted().With(func(x *model.Input) {
			x.PendingStatements = []model.PendingStatement{{Server: scene.At("a")}}
		}),
	} {
		if d := scene.Decide(b); d.Intent != nil {
			t.Errorf("%s: %s", name, d.Message)
		}
	}
}

func TestTheFirstReturnIsRecordedWithoutAPrimary(t *testing.T) {
	if list := withWaitingCommits().Assessed().Comparisons(); len(list) > 0 {
		t.Errorf("compared before the transactions were saved: %+v", list)
	}
	b := savedAs(withWaitingCommits(), func(r *model.SavedFile) { r.At = scene.Noon })
	if list := b.Assessed().Comparisons(); len(list) != 1 || list[0].Extra.String() != waitingCommits {
		t.Errorf("the comparisons are %+v", list)
	}
	if !scene.RecordsAfter(&b.Case).Of(scene.At("a")).PrimaryChange.HasSurvived {
		t.Error("the ledger does not learn that a was found fenced")
	}
}

func TestARejoinCommandWithoutAPrimary(t *testing.T) {
	discard := model.RejoinRequest{Discard: true}
	for name, tt := range map[string]struct {
		b          *scene.Builder
		request    model.RejoinRequest
		steps      []model.StepKind
		refusedFor string
	}{
		"--discard": {withWaitingCommits(), discard, []model.StepKind{model.SaveErrant, model.Revert}, ""},
		"the primary was never read": {withWaitingCommits().Forgotten("b"), discard,
			[]model.StepKind{model.SaveErrant, model.Revert}, ""},
		"nothing extra":   {secondFault("0-1-100").Kill("b"), discard, nil, ""},
		"without options": {withWaitingCommits(), model.RejoinRequest{}, nil, "divergent"},
		"--clone":         {withWaitingCommits(), model.RejoinRequest{Clone: true}, nil, "primary"},
		"the survivor is behind": {withWaitingCommits().Change("c", scene.Executed("0-1-99")),
			model.RejoinRequest{Discard: true, AllowDataLoss: true}, nil, model.RuleLastCopy},
		"there is no survivor": {withWaitingCommits().Kill("c"), discard, nil, model.RuleLastCopy},
	} {
		tt.request.Server = scene.At("a")
		steps, no := repair.PlanRejoin(tt.b.Assessed(), tt.request)
		isPlanned := slices.EqualFunc(steps, tt.steps, func(s model.Step, k model.StepKind) bool { return s.Kind == k })
		if !isPlanned || (no == nil) != (tt.refusedFor == "") || (no != nil && no.Rule != tt.refusedFor) {
			t.Errorf("%s: the steps are %v, and the refusal is %+v", name, steps, no)
		}
	}
}

package repair_test

import (
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/test/scene"
)

func repairsOf(b *scene.Builder) string { return model.Stage(repair.Repairs(b.Assessed())).String() }

// afterProof has the old primary a, which reports a position after the proof of its revert.
func afterProof(position string, hasEnded bool) *scene.Builder {
	return scene.Primary("b").Replica("c").Orphan("a", scene.Has("", position)).Ledger(scene.At("a"), func(r *model.Record) {
		r.Revert = &model.ProvedRevert{Set: gtid.MustParse("0-1-(101..105)"), Before: gtid.MustParse("0-1-105"),
			Position: gtid.MustParse("0-1-100"), HasEnded: hasEnded}
	})
}

func TestAnInterruptedRevertIsFinishedBeforeTheServerIsAttached(t *testing.T) {
	const finish, attach = "revert errant transactions on a:3306", "repoint a:3306 to b:3306"
	manual := func(p *policy.Policy) { p.Rejoin = policy.RejoinManual }
	unproved := func(st *topology.State) { st.HasUnprovedRevert = true }
	restarted := func(st *topology.State) { st.Lost = gtid.MustParse("0-1-105") }
	for name, tt := range map[string]struct {
		b    *scene.Builder
		want string
	}{
		"before the proof": {scene.Primary("b").Replica("c").Orphan("a", scene.Has("", "0-1-105")).Change("a", unproved).
			Rescued("a", "0-1-(101..105)", "").Policy(manual), finish},
		"before the reset":             {afterProof("0-1-105", false), finish},
		"at an old position":           {afterProof("0-1-40", false), finish},
		"at its position":              {afterProof("0-1-100", false), finish},
		"with rejoin: manual":          {afterProof("0-1-40", false).Policy(manual), finish},
		"while the primary is dead":    {afterProof("0-1-40", false).Kill("b"), finish},
		"after the end":                {afterProof("0-1-100", true), attach},
		"after a restart in the reset": {afterProof("0-1-100", true).Change("a", restarted), attach},
	} {
		if got := repairsOf(tt.b); got != tt.want {
			t.Errorf("%s: the repairs are %q, want %q", name, got, tt.want)
		}
	}
	c := afterProof("0-1-40", false).Assessed()
	if _, no := repair.PlanRejoin(c, model.RejoinRequest{Server: scene.At("a")}); no == nil {
		t.Error("a plain rejoin is allowed")
	}
	steps, no := repair.PlanRejoin(c, model.RejoinRequest{Server: scene.At("a"), Discard: true})
	if got := model.Stage(steps).String(); no != nil || got != finish {
		t.Errorf("a rejoin with --discard has the steps %q: %v", got, no)
	}
}

// extras is a MySQL cluster in which the replica c has written two transactions.
type extras struct{ *scene.Builder }

func newExtras() extras {
	b := scene.Primary("a").Replica("b").Replica("c").Repair(func(r *policy.Repair) { r.SaveErrant = false })
	return extras{b.MySQLHistories(map[string]string{"a": "a:1-100", "b": "a:1-100", "c": "a:1-100,c:1-2"})}
}

// has changes the history of a server, and commits the records.
func (x extras) has(name, own string) extras {
	st := x.Inst(name).State
	st.Executed = gtid.MustParse(scene.UUID("a") + ":1-100," + strings.Replace(own, "c:", scene.UUID("c")+":", 1))
	if st.IsReplica() {
		st.Sources[0].Received = gtid.MustParse(scene.UUID("a") + ":1-100")
	}
	return x.commit()
}

func (x extras) commit() extras {
	x.Case.Records = scene.RecordsAfter(&x.Case)
	return x
}

func TestGTIDsAreReservedWhenNoMemberHasTheirTransactions(t *testing.T) {
	const reserve = "inject empty transactions on a:3306"
	unread := func() extras {
		x := newExtras()
		x.Forgotten("b")
		return x.commit()
	}
	replaced := func(r *model.Record) { r.PrimaryChange = &model.PrimaryChange{From: scene.At("c"), To: scene.At("a")} }
	for name, tt := range map[string]struct {
		b    *scene.Builder
		want string
	}{
		"their server still has them":          {newExtras().commit().Builder, ""},
		"a revert or a clone has removed them": {newExtras().commit().has("c", "").Builder, reserve},
		"the primary has reserved them":        {newExtras().commit().has("c", "").has("a", "c:1-2").Builder, ""},
		"another replica has one":              {newExtras().has("b", "c:1").has("c", "").has("a", "c:2").Builder, ""},
		"a replica was not read":               {unread().has("c", "").Builder, ""},
		"an old primary waits for a promotion": {newExtras().commit().has("c", "").Ledger(scene.At("c"), replaced), ""},
	} {
		if got := repairsOf(tt.b); got != tt.want {
			t.Errorf("%s: the repairs are %q, want %q", name, got, tt.want)
		}
	}
}

func TestAReservationHidesNoServer(t *testing.T) {
	isTainted := func(x extras, name string) bool { return x.Assessed().Server(scene.At(name)).IsTainted() }
	if x := newExtras().commit().has("c", "").has("a", "c:1-2").has("b", "c:1-2"); isTainted(x, "b") {
		t.Error("a replica with the empty transactions is tainted")
	}
	if x := newExtras().commit().has("a", "c:1-2"); isTainted(x, "c") {
		t.Error("a replica is tainted, although its transactions were never removed")
	}
	if x := newExtras().has("b", "c:1-2").has("c", "").has("a", "c:1-2"); !isTainted(x, "b") {
		t.Error("a replica with the originals is not tainted")
	}

	x := newExtras()
	b := *x.Inst("b")
	x.Forgotten("b")
	x.commit().has("c", "").has("a", "c:1-2")
	*x.Inst("b") = b
	x.has("b", "c:1-2").Repair(func(r *policy.Repair) { r.SaveErrant = true })
	if got := repairsOf(x.Builder); !isTainted(x, "b") || got != "save errant transactions of b:3306" {
		t.Errorf("a replica that was down is trusted, and the repairs are %q", got)
	}
	x.Case.Rescued = []model.SavedFile{{Server: scene.At("b"), Set: gtid.MustParse(scene.UUID("c") + ":1-2"), Idle: 2}}
	if isTainted(x, "b") {
		t.Error("it stays tainted, although its binary log shows empty transactions")
	}

	x = newExtras().commit().has("c", "").has("a", "c:1-2")
	x.Inst("b").State.Sources = nil
	if !isTainted(x.has("b", "c:1"), "b") || strings.Contains(repairsOf(x.Builder), "repoint") {
		t.Errorf("a restored backup with an original is trusted, and the repairs are %q", repairsOf(x.Builder))
	}
}

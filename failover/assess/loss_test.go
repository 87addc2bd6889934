package assess_test

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/scene"
)

func TestWhatAFailoverLostIsNamed(t *testing.T) {
	promoted := func(b *scene.Builder) *scene.Builder {
		return b.Kill("a").ReadAgo("a", time.Minute).Begin().Change("b", func(st *topology.State) {
			st.Executed, st.Sources, st.ReadOnly = gtid.MustParse("0-1-95,0-2-120"), nil, false
		})
	}
	three := func() *scene.Builder {
		return scene.Primary("a").Replica("b", scene.Has("0-1-95", "0-1-95")).Replica("c", scene.Has("0-1-90", "0-1-90"))
	}
	tests := []struct {
		name string
		b    *scene.Builder
		want []string
	}{
		{"async: the known and the unknown", promoted(three()), []string{"5 transactions on a:3306",
			"a:3306 was last seen 1m0s before"}},
		{"semi-sync: nobody was told of them",
			promoted(three().SemiSync(1).Change("a", func(st *topology.State) { st.Recent = gtid.MustParse("0-1-(96..100)") })),
			[]string{"no replica had acknowledged"}},
		{"never saw its status", func() *scene.Builder {
			b := promoted(three())
			b.Inst("a").State = nil
			return b
		}(), []string{"Remora has never read its status"}},
		{"it has restarted, and may have lost what it had not synced", func() *scene.Builder {
			b := promoted(three())
			a := b.Inst("a")
			a.Reach, a.ReadAt, a.State.Executed = topology.Up, b.Case.Snapshot.TakenAt, gtid.MustParse("0-1-95")
			a.State.Boot, a.State.MayLoseCommits = "2", true
			return b
		}(), []string{"were not flushed"}},
		{"it syncs its commits only since its restart", func() *scene.Builder {
			b := promoted(three())
			a := b.Inst("a")
			a.Reach, a.ReadAt, a.State.Executed = topology.Up, b.Case.Snapshot.TakenAt, gtid.MustParse("0-1-95")
			a.State.Boot, b.Case.Intent.WasUnsynced = "2", true
			return b
		}(), []string{"were not flushed"}},
		{"a replica that was read later than the new primary", promoted(three()).Change("c", func(st *topology.State) {
			st.Executed = gtid.MustParse("0-1-95,0-2-140")
		}), []string{"5 transactions on a:3306", "may have committed more writes after that"}},
		{"a replica that has more", promoted(three()).Change("c", func(st *topology.State) {
			st.Executed = gtid.MustParse("0-1-97")
		}), []string{"5 transactions on a:3306", "2 transactions on c:3306", "may have committed more writes after that"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			lost := tt.b.Assessed().LostTransactions()
			if len(lost) != len(tt.want) {
				t.Fatalf("lost is %q, want %q", lost, tt.want)
			}
			for n, want := range tt.want {
				if !strings.Contains(lost[n].Message, want) {
					t.Errorf("%q does not say %q", lost[n], want)
				}
			}
		})
	}
	turned := promoted(three())
	turned.Case.Intent.Kind = model.KindSwitchover
	if lost := assess.Of(&turned.Case).LostTransactions(); len(lost) != 2 || !strings.Contains(lost[1].Message,
		"may have committed more writes after that") {
		t.Errorf("of a switchover whose primary died before it was closed %q is lost", lost)
	}
	turned.Inst("a").State.ReadOnly = true
	turned.Inst("b").State.Executed = turned.Inst("a").State.Executed
	if lost := assess.Of(&turned.Case).LostTransactions(); lost != nil {
		t.Errorf("of a switchover whose primary died when it was handed over %q is lost", lost)
	}
	if lost := scene.Primary("a").Replica("b").Ask(model.Request{Kind: model.KindSwitchover, ID: "x"}).
		Pass(time.Second).Assessed().LostTransactions(); lost != nil {
		t.Errorf("without an intent %q is lost", lost)
	}
}

// The old primary proves that nothing else was lost only if it still has its whole history.
func TestAnOldPrimaryIsComparedOnce(t *testing.T) {
	const isWaiting, isComplete, isPartial = "waiting", "complete", "partial"
	returned := func(change func(*topology.State)) *scene.Builder {
		b := scene.Primary("b", scene.Has("", "0-1-100,0-2-120")).Orphan("a", scene.Has("", "0-1-100"), scene.With(change))
		b.Inst("a").Identity.History = gtid.MustParse("0-1-100")
		return b.Last(&model.Recovery{Intent: model.Intent{ID: "main-1", Kind: model.KindFailover,
			From: scene.At("a"),
			To:   scene.At("b")},
			Outcome: model.Succeeded, To: scene.At("b"), EndedAt: scene.Noon.Add(-time.Minute)})
	}
	file := func(c *model.Input) {
		c.Rescued = []model.SavedFile{{Server: scene.At("a"), Set: gtid.MustParse("0-1-(101..105)"), At: scene.Noon,
			Transactions: 1,
			Data:         gtid.MustParse("0-1-(103)"), Obsolete: true}}
	}
	for name, tt := range map[string]struct {
		b    *scene.Builder
		want string
		lost string
	}{
		"it has nothing more":          {returned(func(*topology.State) {}), isComplete, ""},
		"it has more":                  {returned(scene.Executed("0-1-105")), isWaiting, ""},
		"that was saved and discarded": {returned(func(*topology.State) {}).With(file), isComplete, "0-1-(103)"},
		"it is writable":               {returned(func(st *topology.State) { st.ReadOnly = false }), isWaiting, ""},
		"it does not sync its commits": {returned(func(st *topology.State) { st.MayLoseCommits = true }),
			isPartial, ""},
		"it was restored from the new one":   {returned(scene.Executed("0-1-100,0-2-110")), isPartial, ""},
		"it was restored from an old backup": {returned(scene.Executed("0-1-80")), isPartial, ""},
	} {
		got, lost := isWaiting, gtid.Set{}
		for _, x := range tt.b.Assessed().Comparisons() {
			got = isPartial
			if x.IsComplete {
				got = isComplete
			}
			lost, _ = (&model.Recovery{Lost: x.Lost}).LostSet()
		}
		if got != tt.want || lost.String() != tt.lost {
			t.Errorf("%s: %s, lost %s", name, got, lost)
		}
	}
}

func TestASwitchoverReportsWhatARestartHasLost(t *testing.T) {
	b := scene.Primary("a").Replica("b", scene.Has("0-1-95", "0-1-95")).SwitchingOver().ReturnsWith("0-1-95")
	if len(b.Assessed().LostTransactions()) == 0 {
		t.Error("no loss is reported")
	}
}

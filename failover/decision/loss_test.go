package decision

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/topology"
)

func TestWhatAFailoverLostIsNamed(t *testing.T) {
	promoted := func(b *build) *build {
		return b.kill("a").readAgo("a", time.Minute).begin().change("b", func(st *topology.State) {
			st.Executed, st.Sources, st.ReadOnly = gtid.MustParse("0-1-95,0-2-120"), nil, false
		})
	}
	three := func() *build {
		return primary("a").replica("b", has("0-1-95", "0-1-95")).replica("c", has("0-1-90", "0-1-90"))
	}
	tests := []struct {
		name string
		b    *build
		want []string
	}{
		{"async: the known and the unknown", promoted(three()), []string{"5 transactions on a:3306", "a:3306 was last seen 1m0s before"}},
		{"semi-sync: nobody was told of them", promoted(three().semiSync(1).change("a", func(st *topology.State) { st.Recent = gtid.MustParse("0-1-(96..100)") })), []string{"no replica had acknowledged"}},
		{"never saw its status", func() *build {
			b := promoted(three())
			b.inst("a").State = nil
			return b
		}(), []string{"Remora has never read its status"}},
		{"it has restarted, and may have lost what it had not synced", func() *build {
			b := promoted(three())
			a := b.inst("a")
			a.Reach, a.ReadAt, a.State.Executed = topology.Up, b.c.Snapshot.TakenAt, gtid.MustParse("0-1-95")
			a.State.Boot, a.State.MayLoseCommits = "2", true
			return b
		}(), []string{"were not flushed"}},
		{"it syncs its commits only since its restart", func() *build {
			b := promoted(three())
			a := b.inst("a")
			a.Reach, a.ReadAt, a.State.Executed = topology.Up, b.c.Snapshot.TakenAt, gtid.MustParse("0-1-95")
			a.State.Boot, b.c.Intent.WasUnsynced = "2", true
			return b
		}(), []string{"were not flushed"}},
		{"a replica that was read later than the new primary", promoted(three()).change("c", func(st *topology.State) { st.Executed = gtid.MustParse("0-1-95,0-2-140") }), []string{"5 transactions on a:3306", "may have committed more writes after that"}},
		{"a replica that has more", promoted(three()).change("c", func(st *topology.State) { st.Executed = gtid.MustParse("0-1-97") }), []string{"5 transactions on a:3306", "2 transactions on c:3306", "may have committed more writes after that"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			lost := tt.b.assessed().LostTransactions()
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
	turned.c.Intent.Kind = failover.KindSwitchover
	if lost := assess.Of(&turned.c).LostTransactions(); len(lost) != 2 || !strings.Contains(lost[1].Message,
		"may have committed more writes after that") {
		t.Errorf("of a switchover whose primary died before it was closed %q is lost", lost)
	}
	turned.inst("a").State.ReadOnly = true
	turned.inst("b").State.Executed = turned.inst("a").State.Executed
	if lost := assess.Of(&turned.c).LostTransactions(); lost != nil {
		t.Errorf("of a switchover whose primary died when it was handed over %q is lost", lost)
	}
	if lost := primary("a").replica("b").ask(failover.Request{Kind: failover.KindSwitchover, ID: "x"}).
		pass(time.Second).assessed().LostTransactions(); lost != nil {
		t.Errorf("without an intent %q is lost", lost)
	}
}

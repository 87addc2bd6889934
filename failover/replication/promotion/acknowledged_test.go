package promotion_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/test/scene"
)

// With durability: semi_sync, a failover is refused if an acknowledged transaction may be in no
// relay log any more.
func TestARestartMayHaveLostWhatWasAcknowledged(t *testing.T) {
	three := func() *scene.Builder { return scene.Primary("a").Replica("b").Replica("c").SemiSync(1).Kill("a") }
	const minute = time.Minute
	for _, tt := range []struct {
		name string
		b    *scene.Builder
		why  string // empty: the failover starts
	}{
		{"nobody restarted", three().ReadAgo("a", minute), ""},
		{"all restarted", three().ReadAgo("a", minute).Restart(10*time.Second, "b", "c"),
			"b:3306 and c:3306 may have restarted, which can discard"},
		{"one of two restarted", three().ReadAgo("a", minute).Restart(10*time.Second, "c"),
			"c:3306 may have restarted, which can discard"},
		{"they restarted long before", three().Restart(minute, "b", "c").Change("b", running).Change("c", running), ""},
		{"they restarted just before", three().Restart(time.Second, "b", "c"), "restarted, which can discard"},
		{"they were read after their restart and before the primary was last seen", three().Restart(time.Second, "b", "c").
			Change("b", running).Change("c", running), ""},
		{"they were read after their restart, and lack what the primary had logged", three().Restart(time.Second, "b", "c").
			Change("b", running).Change("c", running).
			Change("a", func(st *topology.State) {
				st.Executed, st.Recent = gtid.MustParse("0-1-101"), gtid.MustParse("0-1-101")
			}), "restarted, which can discard"},
		{"one restarted that was not attached", three().ReadAgo("a", minute).Restart(10*time.Second, "c").
			ChangeSemiSync("a", func(s *topology.SemiSync) { s.Clients = 1 }).Change("a", scene.AttachedTo("b")).
			Ledger(scene.At("c"), func(r *model.Record) { r.Acks = model.Acks{} }), ""},
		{"one restarted that had connected after the last reading of the primary", three().ReadAgo("a", minute).
			Restart(10*time.Second, "c").ChangeSemiSync("a", func(s *topology.SemiSync) { s.Clients = 1 }).
			Change("a", scene.AttachedTo("b")), "restarted, which can discard"},
		{"the only one restarted that was attached", three().ReadAgo("a", minute).Restart(10*time.Second, "c").
			ChangeSemiSync("a", func(s *topology.SemiSync) { s.Clients = 1 }).Change("a", scene.AttachedTo("c")),
			"restarted, which can discard"},
		{"one restarted that had left before, and the newest transactions are nowhere", three().ReadAgo("a", minute).
			Restart(10*time.Second, "c").ChangeSemiSync("a", func(s *topology.SemiSync) { s.Clients = 1 }).
			Change("a", scene.AttachedTo("b")).Change("a", func(st *topology.State) {
			st.Executed, st.Recent = gtid.MustParse("0-1-101"), gtid.MustParse("0-1-101")
		}), "restarted, which can discard"},
		{"one restarted when it received nothing any more", three().ReadAgo("a", minute).Restart(10*time.Second, "c").
			Change("c", idleRestart("1")), ""},
		{"one restarted twice", three().ReadAgo("a", minute).Restart(10*time.Second, "c").
			Change("c", idleRestart("between")), "restarted, which can discard"},
		{"the primary was never read", three().Change("a", func(st *topology.State) { *st = topology.State{} }).
			Forgotten("a"), "no running sidecar has read primary"},
		{"nobody has what the primary had executed", three().Change("b", scene.Executed("0-1-95")).
			Change("c", scene.Executed("0-1-95")),
			"b:3306 is missing 5 transactions that primary a:3306 (last seen 300 ms ago) had executed"},
		{"what nobody has was not acknowledged", three().Change("b", scene.Executed("0-1-95")).
			Change("c", scene.Executed("0-1-95")).
			Change("a", func(st *topology.State) { st.Recent = gtid.MustParse("0-1-(96..100)") }), ""},
		{"MySQL executes what is acknowledged", three().OnMySQL().Change("b", scene.Executed("0-1-95")).
			Change("c", scene.Executed("0-1-95")).
			Change("a", func(st *topology.State) { st.Recent = gtid.MustParse("0-1-(96..100)") }), "is missing 5 transactions"},
		{"a relay log was discarded without a restart", three().Change("c", func(st *topology.State) {
			st.Lost = gtid.MustParse("0-1-(101..103)")
		}), "3 transactions that c:3306 received and later lost"},
		{"another replica has what one has lost", three().Change("c", func(st *topology.State) {
			st.Lost = gtid.MustParse("0-1-(98..99)")
		}), ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			d := decision.Decide(tt.b.Assessed())
			words := ""
			for _, r := range d.Refusals {
				words += r.String() + "\n"
			}
			if (d.Intent != nil) != (tt.why == "") || !strings.Contains(words, tt.why) {
				t.Errorf("%s\n%s\ndoes not say %q", d.Message, words, tt.why)
			}
			if tt.why != "" {
				forced := tt.b.Ask(model.Request{ID: "f", Kind: model.KindFailover, Force: true})
				if d := decision.Decide(assess.Of(&forced.Case)); d.Intent == nil || len(d.Loss) == 0 {
					t.Errorf("forced, %s; expected loss: %q", d.Message, d.Loss)
				}
			}
		})
	}
}

func idleRestart(run string) func(*topology.State) {
	return func(st *topology.State) { st.RestartGap, st.FormerBootID = topology.Duration(20*time.Second), run }
}

func running(st *topology.State) { st.ObservedUptime = topology.Duration(time.Second) }

// With durability: async, the failover waits for a server with more transactions, but no longer
// than for a relay log.
func TestWithAsyncAFailoverWaitsForAServerWithMoreTransactions(t *testing.T) {
	behind := func() *scene.Builder { // the power failed, and the replica that was behind boots first
		return scene.Primary("a").Replica("b").Replica("c").Change("c", scene.Executed("0-1-96")).Kill("a", "b").
			ReadAgo("a", time.Hour).
			ReadAgo("b", time.Hour).Restart(time.Second, "c")
	}
	for _, tt := range []struct {
		name  string
		b     *scene.Builder
		waits []topology.Addr
	}{
		{"both others have more", behind(), []topology.Addr{scene.At("a"), scene.At("b")}},
		{"both others have more, but the wait was too long", behind().Restart(time.Minute, "c"), nil},
		{"the replica that is behind kept running", scene.Primary("a").Replica("b", scene.Has("0-1-98", "0-1-98")).Kill("a"),
			nil},
		{"a replica that is not responding has less", scene.Primary("a").Replica("b").
			Replica("c", scene.Has("0-1-50", "0-1-50")).Kill("a", "c"), nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			d := decision.Decide(tt.b.Assessed())
			var waits []topology.Addr
			for _, r := range d.Refusals {
				waits = append(waits, r.Subject)
			}
			if !slices.Equal(waits, tt.waits) || d.Wait != (tt.waits != nil) || (d.Intent == nil) != d.Wait {
				t.Errorf("waits for %v, want %v: %s", waits, tt.waits, d.Message)
			}
		})
	}
}

// One replica replicates without GTID, and only this one has the last transactions.
func TestTransactionsOfAReplicaWithoutGTIDAreNotLost(t *testing.T) {
	byFile := func(received, executed string, applied uint64) scene.Option {
		return func(_ *scene.Builder, i *topology.Server) {
			src := scene.Source(i)
			src.GTID, src.Received, i.State.Executed = false, gtid.MustParse(received), gtid.MustParse(executed)
			src.ReadTo = topology.Coordinates{File: "log.000001", Pos: 900}
			src.AppliedTo = topology.Coordinates{File: "log.000001", Pos: applied}
		}
	}
	for _, tt := range []struct {
		name string
		c    scene.Option
		want string // the refusal or the first steps
	}{
		{"the target has applied everything", byFile("", "0-1-100", 900), "repoint b:3306 to c:3306"},
		{"the content of the target's relay log is unknown", byFile("", "0-1-95", 700),
			"the relay log on c:3306 has not been fully applied"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			b := scene.Primary("a").Replica("b", scene.Has("0-1-95", "0-1-95")).Replica("c", tt.c).SemiSync(1)
			b.Change("a", func(st *topology.State) { st.Executed = gtid.MustParse("0-1-95") }) // its last reading
			b.Kill("a")
			d := decision.Decide(b.Assessed())
			var got strings.Builder
			for _, r := range d.Refusals {
				got.WriteString(r.String() + "\n")
			}
			if d.Intent != nil {
				b.Begin()
				for _, stage := range plan.Remaining(b.Assessed()) {
					got.WriteString(stage.String() + "\n")
				}
			}
			if !strings.Contains(got.String(), tt.want) {
				t.Errorf("%s\n%s\ndoes not say %q", d.Message, &got, tt.want)
			}
		})
	}
}

func TestAWrongPositionIsNoLossOfAcknowledgedTransactions(t *testing.T) {
	for lostFor, want := range map[time.Duration]bool{0: false, time.Minute: true} {
		b := scene.Primary("a").Replica("b").Replica("c").SemiSync(1).Change("c", func(st *topology.State) {
			st.Lost, st.LostFor = gtid.MustParse("0-1-90000").SubtractCertain(st.Executed), topology.Duration(lostFor)
		}).Kill("a")
		if d := explain.Examine(b.Assessed()).Decision; (d.Intent != nil) != want {
			t.Errorf("lost for %s: %s", lostFor, d.Message)
		}
	}
}

func TestAStrangerPreventsAFailoverOnlyIfItAcknowledges(t *testing.T) {
	for _, clients := range []int{2, 3} {
		for _, b := range []*scene.Builder{scene.WithReplicaList(0, "b", "c", "x"), scene.WithReplicaList(1, "b", "c")} {
			b.SemiSync(1).Inst("a").State.SemiSync.Clients = clients
			name, acknowledges := b.Assessed().Strangers(), clients == 3
			if r := explain.Examine(b.Assessed()).Readiness; (r.Level == model.NotReady) != acknowledges {
				t.Errorf("%s, %d clients: the readiness is %+v", name, clients, r)
			}
			if d := explain.Examine(b.Kill("a").Assessed()).Decision; (d.Intent == nil) != acknowledges {
				t.Errorf("%s, %d clients: %s", name, clients, d.Message)
			}
		}
	}
}

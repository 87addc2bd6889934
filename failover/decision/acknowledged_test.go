package decision

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/topology"
)

// restart simulates that servers restarted d ago. They keep only executed transactions, and their
// semi-sync is off.
func (b *build) restart(d time.Duration, names ...string) *build {
	for _, name := range names {
		b.change(name, func(st *topology.State) {
			st.Boot, st.Uptime = "2", topology.Duration(d)
			st.SemiSync = topology.SemiSync{}
			for n := range st.Sources {
				st.Sources[n].Received = st.Executed
			}
		})
	}
	return b
}

// readAgo sets the age of the last reading of a server.
func (b *build) readAgo(name string, d time.Duration) *build {
	b.inst(name).ReadAt = b.c.Snapshot.TakenAt.Add(-d)
	return b
}

// attachedTo sets the connected replicas of a primary.
func attachedTo(names ...string) func(*topology.State) {
	return func(st *topology.State) {
		st.Replicas = nil
		for _, n := range names {
			st.Replicas = append(st.Replicas, topology.Addr(n+":3306"))
		}
	}
}

// With durability: semi_sync, a failover is refused if an acknowledged transaction may be in no
// relay log any more.
func TestARestartMayHaveLostWhatWasAcknowledged(t *testing.T) {
	three := func() *build { return primary("a").replica("b").replica("c").semiSync(1).kill("a") }
	const minute = time.Minute
	for _, tt := range []struct {
		name string
		b    *build
		why  string // empty: the failover starts
	}{
		{"nobody restarted", three().readAgo("a", minute), ""},
		{"all restarted", three().readAgo("a", minute).restart(10*time.Second, "b", "c"), "b:3306 and c:3306 restarted, which can discard"},
		{"one of two restarted", three().readAgo("a", minute).restart(10*time.Second, "c"), "c:3306 restarted, which can discard"},
		{"they restarted long before", three().restart(minute, "b", "c").change("b", running).change("c", running), ""},
		{"they restarted just before", three().restart(time.Second, "b", "c"), "restarted, which can discard"},
		{"they were read after their restart and before the primary was last seen", three().restart(time.Second, "b", "c").change("b", running).change("c", running), ""},
		{"they were read after their restart, and lack what the primary had logged", three().restart(time.Second, "b", "c").change("b", running).change("c", running).
			change("a", func(st *topology.State) {
				st.Executed, st.Recent = gtid.MustParse("0-1-101"), gtid.MustParse("0-1-101")
			}), "restarted, which can discard"},
		{"one restarted that was not attached", three().readAgo("a", minute).restart(10*time.Second, "c").semi("a", func(s *topology.SemiSync) { s.Clients = 1 }).change("a", attachedTo("b")).
			ledger(at("c"), func(r *failover.Record) { r.Acks = failover.Acks{} }), ""},
		{"one restarted that had connected after the last reading of the primary", three().readAgo("a", minute).restart(10*time.Second, "c").semi("a", func(s *topology.SemiSync) { s.Clients = 1 }).change("a", attachedTo("b")), "restarted, which can discard"},
		{"the only one restarted that was attached", three().readAgo("a", minute).restart(10*time.Second, "c").semi("a", func(s *topology.SemiSync) { s.Clients = 1 }).change("a", attachedTo("c")), "restarted, which can discard"},
		{"one restarted that had left before, and the newest transactions are nowhere", three().readAgo("a", minute).restart(10*time.Second, "c").semi("a", func(s *topology.SemiSync) { s.Clients = 1 }).
			change("a", attachedTo("b")).change("a", func(st *topology.State) {
			st.Executed, st.Recent = gtid.MustParse("0-1-101"), gtid.MustParse("0-1-101")
		}), "restarted, which can discard"},
		{"one restarted when it received nothing any more", three().readAgo("a", minute).restart(10*time.Second, "c").change("c", idleRestart("1")), ""},
		{"one restarted twice", three().readAgo("a", minute).restart(10*time.Second, "c").change("c", idleRestart("between")), "restarted, which can discard"},
		{"the primary was never read", three().change("a", func(st *topology.State) { *st = topology.State{} }).forgotten("a"), "no running sidecar has read primary"},
		{"nobody has what the primary had executed", three().change("b", executed("0-1-95")).change("c", executed("0-1-95")), "b:3306 is missing 5 transactions that primary a:3306 (last seen 300 ms ago) had executed"},
		{"what nobody has was not acknowledged", three().change("b", executed("0-1-95")).change("c", executed("0-1-95")).
			change("a", func(st *topology.State) { st.Recent = gtid.MustParse("0-1-(96..100)") }), ""},
		{"MySQL executes what is acknowledged", three().onMySQL().change("b", executed("0-1-95")).change("c", executed("0-1-95")).
			change("a", func(st *topology.State) { st.Recent = gtid.MustParse("0-1-(96..100)") }), "is missing 5 transactions"},
		{"a relay log was discarded without a restart", three().change("c", func(st *topology.State) { st.Lost = gtid.MustParse("0-1-(101..103)") }), "3 transactions that c:3306 received and later lost"},
		{"another replica has what one has lost", three().change("c", func(st *topology.State) { st.Lost = gtid.MustParse("0-1-(98..99)") }), ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			d := Decide(tt.b.assessed(), diagnosis.Analyze(tt.b.assessed()))
			words := ""
			for _, r := range d.Refusals {
				words += r.String() + "\n"
			}
			if (d.Intent != nil) != (tt.why == "") || !strings.Contains(words, tt.why) {
				t.Errorf("%s\n%s\ndoes not say %q", d.Message, words, tt.why)
			}
			if tt.why != "" {
				forced := tt.b.ask(failover.Request{ID: "f", Kind: failover.KindFailover, Force: true})
				if d := Decide(assess.Of(&forced.c), nil); d.Intent == nil || len(d.Loss) == 0 {
					t.Errorf("forced, %s; expected loss: %q", d.Message, d.Loss)
				}
			}
		})
	}
}

func idleRestart(run string) func(*topology.State) {
	return func(st *topology.State) { st.RestartGap, st.FormerRun = topology.Duration(20*time.Second), run }
}

func running(st *topology.State) { st.ObservedUptime = topology.Duration(time.Second) }

func (b *build) forgotten(name string) *build {
	b.inst(name).State, b.inst(name).ReadAt = nil, time.Time{}
	return b
}

func executed(set string) func(*topology.State) {
	return func(st *topology.State) {
		st.Executed = gtid.MustParse(set)
		for n := range st.Sources {
			st.Sources[n].Received = st.Executed
		}
	}
}

// The replicas lose their power too, after the recovery has started.
func TestAReplicaThatRestartsInARecoveryIsNotPromoted(t *testing.T) {
	b := primary("a").replica("b").replica("c").semiSync(1).kill("a").begin().acknowledge()
	b.pass(10*time.Second).restart(time.Second, "b", "c")
	stage := plan.Remaining(b.assessed())[0]
	if stage[0].Act != failover.CatchUp || stage[0].Target != at("a") || !stage[0].OnlyWaits {
		t.Errorf("the next stage is %s: %s", stage, stage[0].Reason)
	}
}

// With durability: async, the failover waits for a server with more transactions, but no longer
// than for a relay log.
func TestWithAsyncAFailoverWaitsForAServerWithMoreTransactions(t *testing.T) {
	behind := func() *build { // the power failed, and the replica that was behind boots first
		return primary("a").replica("b").replica("c").change("c", executed("0-1-96")).kill("a", "b").readAgo("a", time.Hour).
			readAgo("b", time.Hour).restart(time.Second, "c")
	}
	for _, tt := range []struct {
		name  string
		b     *build
		waits []topology.Addr
	}{
		{"both others have more", behind(), []topology.Addr{at("a"), at("b")}},
		{"both others have more, but the wait was too long", behind().restart(time.Minute, "c"), nil},
		{"the replica that is behind kept running", primary("a").replica("b", has("0-1-98", "0-1-98")).kill("a"), nil},
		{"a replica that is not responding has less", primary("a").replica("b").replica("c", has("0-1-50", "0-1-50")).kill("a", "c"), nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			d := Decide(tt.b.assessed(), diagnosis.Analyze(tt.b.assessed()))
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

// The servers lose their power one after the other. The failover starts before the last one does.
func TestAnOpenFailoverWaitsForAServerWithMoreTransactions(t *testing.T) {
	b := primary("a").replica("b").replica("c").change("c", executed("0-1-96")).kill("a", "b").begin().acknowledge()
	b.c.Intent.To = at("c")
	b.pass(10*time.Second).restart(time.Second, "c")
	stage := plan.Remaining(b.assessed())[0]
	if !stage[0].OnlyWaits || !strings.Contains(stage[0].Reason, "has just started and is missing") {
		t.Errorf("the next stage is %s: %s", stage, stage[0].Reason)
	}
	b.restart(2*time.Minute, "c")
	if stage := plan.Remaining(b.assessed())[0]; stage[0].Act != failover.Promote {
		t.Errorf("then the next stage is %s: %s", stage, stage[0].Reason)
	}
}

// One replica replicates without GTID, and only this one has the last transactions.
func TestTransactionsOfAReplicaWithoutGTIDAreNotLost(t *testing.T) {
	byFile := func(received, executed string, applied uint64) option {
		return func(_ *build, i *topology.Instance) {
			src := source(i)
			src.GTID, src.Received, i.State.Executed = false, gtid.MustParse(received), gtid.MustParse(executed)
			src.ReadTo = topology.Coordinates{File: "log.000001", Pos: 900}
			src.AppliedTo = topology.Coordinates{File: "log.000001", Pos: applied}
		}
	}
	for _, tt := range []struct {
		name string
		c    option
		want string // the refusal or the first steps
	}{
		{"the target has applied everything", byFile("", "0-1-100", 900), "repoint b:3306 to c:3306"},
		{"the content of the target's relay log is unknown", byFile("", "0-1-95", 700), "the relay log on c:3306 has not been fully applied"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			b := primary("a").replica("b", has("0-1-95", "0-1-95")).replica("c", tt.c).semiSync(1)
			b.change("a", func(st *topology.State) { st.Executed = gtid.MustParse("0-1-95") }) // its last reading
			b.kill("a")
			d := Decide(b.assessed(), diagnosis.Analyze(b.assessed()))
			var got strings.Builder
			for _, r := range d.Refusals {
				got.WriteString(r.String() + "\n")
			}
			if d.Intent != nil {
				b.begin()
				for _, stage := range plan.Remaining(b.assessed()) {
					got.WriteString(stage.String() + "\n")
				}
			}
			if !strings.Contains(got.String(), tt.want) {
				t.Errorf("%s\n%s\ndoes not say %q", d.Message, &got, tt.want)
			}
		})
	}
}

// MySQL drains a replica without changing its positioning. So the positioning does not show whether
// the replica is drained.
func TestAMySQLReplicaWithoutGTIDPositioningIsDrainedOnce(t *testing.T) {
	byFile := func(_ *build, i *topology.Instance) { source(i).GTID = false }
	b := primary("a").replica("b", has("0-1-95", "0-1-95")).replica("c", byFile).semiSync(1).onMySQL().kill("a").begin()
	b.c.Intent.To = at("c")
	b.pass(time.Second)
	for _, name := range []string{"b", "c"} {
		source(b.inst(name)).IO = topology.ThreadNo
	}
	for _, stage := range plan.Remaining(b.assessed()) {
		for _, step := range stage {
			if step.Act == failover.Drain {
				t.Errorf("it is drained again: %s", step)
			}
		}
	}
}

// One replica was down long before the primary died. The others are moved to the new primary first,
// so that they can acknowledge its writes. They must still count as readable.
func TestAReplicaThatWasDownBeforeDoesNotBlockARecovery(t *testing.T) {
	for _, tt := range []struct {
		name  string
		count int
		known bool // a sidecar has read it before
	}{{"one acknowledgement", 1, true}, {"Remora has never read its status", 1, false},
		{"two acknowledgements", 2, true}} {
		t.Run(tt.name, func(t *testing.T) {
			b := primary("a").replica("b").replica("c").replica("d").replica("e").semiSync(tt.count)
			b.lists("b", "c", "d").kill("e").readAgo("e", time.Hour)
			if !tt.known {
				b.forgotten("e")
			}
			b.kill("a").begin()
			for n := 0; b.c.Intent != nil; n++ {
				stage := plan.Remaining(b.assessed())[0]
				if stage[0].OnlyWaits || n > 20 {
					t.Fatalf("%s: %s", stage, stage[0].Reason)
				}
				b.perform(stage)
			}
		})
	}
}

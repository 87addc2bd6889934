package repair_test

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/test/scene"
)

func readOnly() scene.Option { return scene.With(func(st *topology.State) { st.ReadOnly = true }) }

// restarted returns a server that restarted a minute ago and is read-only, as in its option file.
func restarted() scene.Option {
	return scene.With(func(st *topology.State) {
		st.Boot, st.ReadOnly, st.Uptime = "2", true, topology.Duration(time.Minute)
	})
}

func withAttempts(b *scene.Builder, step model.Step, count int, first, last time.Duration, err string) *scene.Builder {
	b.Case.Attempts = append(b.Case.Attempts,
		model.Attempt{Step: step.Key(), Owner: model.OwnerRepair, Count: count, First: scene.Noon.Add(-first),
			Last: scene.Noon.Add(-last), Error: err})
	return b
}

func TestRepairsOfReplication(t *testing.T) {
	start := func(r *policy.Repair) { r.Stopped = policy.StoppedStart }
	off := func(r *policy.Repair) { r.BrokenReplication = false }
	tests := []struct {
		name string
		b    *scene.Builder
		want string
	}{
		{"replication is started after a deadlock", scene.Primary("a").Replica("b", scene.FailedBy(0, 1213)),
			"start replication on b:3306"},
		{"replication is started after a lock wait timeout", scene.Primary("a").Replica("b", scene.FailedBy(0, 1205)),
			"start replication on b:3306"},
		{"replication is started after a network error", scene.Primary("a").Replica("b", scene.FailedBy(1158, 0)),
			"start replication on b:3306"},
		{"replication is started after temporary errors of both threads", scene.Primary("a").
			Replica("b", scene.FailedBy(2003, 1205)), "start replication on b:3306"},
		{"a damaged relay log is fetched again", scene.Primary("a").Replica("b", scene.FailedBy(0, 1594)),
			"repoint b:3306 to a:3306"},
		{"also as MySQL says it", scene.Primary("a").Replica("b", scene.FailedBy(0, 13121)), "repoint b:3306 to a:3306"},
		{"a damaged relay log is fetched again after a network error", scene.Primary("a").
			Replica("b", scene.FailedBy(2003, 1594)), "repoint b:3306 to a:3306"},
		{"a duplicate key is never retried", scene.Primary("a").Replica("b", scene.FailedBy(0, 1062)), ""},
		{"a duplicate key is not retried if the other error is temporary", scene.Primary("a").
			Replica("b", scene.FailedBy(2003, 1062)), ""},
		{"a missing row is not retried", scene.Primary("a").Replica("b", scene.FailedBy(0, 1032)), ""},
		{"purged logs are not retried", scene.Primary("a").Replica("b", scene.FailedBy(1236, 0)), ""},
		{"purged logs are not retried on MySQL", scene.Primary("a").Replica("b", scene.FailedBy(13114, 0)), ""},
		{"a refused login is not retried", scene.Primary("a").Replica("b", scene.FailedBy(1045, 0)), ""},
		{"an unknown error is not retried", scene.Primary("a").Replica("b", scene.FailedBy(0, 4711)), ""},
		{"a duplicate key is not retried under any policy", scene.Primary("a").Replica("b", scene.FailedBy(0, 1062)).
			Repair(start).Noticed("ReplicationBroken", "b", time.Hour), ""},
		{"the policy may say no", scene.Primary("a").Replica("b", scene.FailedBy(0, 1213)).Repair(off), ""},
		{"so may a downtime", scene.Primary("a").Replica("b", scene.FailedBy(0, 1213)).Downtime("b"), ""},
		{"a relay log with transactions that the source is missing is not discarded", scene.Primary("a").
			Replica("b", scene.FailedBy(0, 1213), scene.Has("0-3-105", "0-1-100")), "save errant transactions of b:3306"},
		{"transactions that the primary wrote after its last reading are not extra", scene.Primary("a").
			Replica("b", scene.FailedBy(0, 1213), scene.Has("0-1-105", "0-1-100")), "start replication on b:3306"},
		{"replication is not started under a dead primary", scene.Primary("a").Replica("b", scene.FailedBy(0, 1213)).
			Replica("c").Kill("a"), ""},
		{"a replica of a replica is started", scene.Primary("a").Replica("b").Replica("c", scene.Under("b"),
			scene.FailedBy(0, 1213)), "start replication on c:3306"},
		{"replication is started after an intermediate primary was behind", scene.Primary("a").Replica("b").
			Replica("c", scene.Under("b"), scene.FailedBy(1236, 0)), "start replication on c:3306"},
		{"also as MySQL says it", scene.Primary("a").Replica("b").Replica("c", scene.Under("b"), scene.FailedBy(13114, 0)),
			"start replication on c:3306"},
		{"an intermediate primary is missing what the replica has", scene.Primary("a").Replica("b").
			Replica("c", scene.Under("b"), scene.FailedBy(1236, 0), scene.Has("0-3-105", "0-3-105")),
			"save errant transactions of c:3306"},
		{"replication that someone stopped stays stopped", scene.Primary("a").Replica("b", scene.FailedBy(-1, -1)), ""},
		{"one thread has an error, and someone stopped the other one", scene.Primary("a").
			Replica("b", scene.FailedBy(2003, -1)), ""},
		{"stopped replication is started after a time if the policy says so", scene.Primary("a").
			Replica("b", scene.FailedBy(-1, -1)).Repair(start).Noticed("ReplicationStopped", "b", time.Minute),
			"start replication on b:3306"},
		{"not before", scene.Primary("a").Replica("b", scene.FailedBy(-1, -1)).Repair(start).
			Noticed("ReplicationStopped", "b", 59*time.Second), ""},
		{"not in downtime", scene.Primary("a").Replica("b", scene.FailedBy(-1, -1)).Repair(start).
			Noticed("ReplicationStopped", "b", time.Hour).Downtime("b"), ""},
		{"a replica of an unknown server is not started", scene.Primary("a").Replica("b", scene.Under("x"),
			scene.FailedBy(0, 1213)), ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := model.Stage(repair.Repairs(tt.b.Assessed())).String(); got != tt.want {
				t.Errorf("repairs are %q, want %q", got, tt.want)
			}
		})
	}
}

func TestRepairsOfTheWriter(t *testing.T) {
	open := func(r *policy.Repair) { r.ReadOnlyPrimary = policy.ReadOnlyAlways }
	after := func(r *policy.Repair) { r.ReadOnlyPrimary = policy.ReadOnlyRestarted }
	apart := func(r *policy.Repair) { r.Ring = policy.RingBreak }
	own := func(newest string) *scene.Builder {
		return scene.Primary("a", restarted()).Replica("b", scene.Has("0-1-100", "0-1-100,"+newest)).Replica("c").
			Repair(after)
	}
	// keptOut returns an old primary whose errant transactions were saved before the restart of the
	// primary. It has new ones now.
	keptOut := func(newest string) *scene.Builder {
		return scene.Primary("a", restarted()).Replica("b").Orphan("c", scene.Has("", "0-1-100,"+newest)).Repair(after).
			Rescued("c", "0-3-(101..105)", "").SavedAgo(40*time.Minute).Watched(2*time.Hour, 2*time.Minute)
	}
	rolledBack := func(to topology.Addr, ago time.Duration) *scene.Builder {
		return scene.Primary("a", readOnly(), scene.With(func(st *topology.State) {
			st.Uptime = topology.Duration(2 * time.Hour)
		})).Replica("b").Repair(after).
			Last(&model.Recovery{Intent: model.Intent{ID: "main-9", From: to, To: scene.At("c")},
				Outcome: model.RolledBack,
				To:      to,
				EndedAt: scene.Noon.Add(-ago)})
	}
	tests := []struct {
		name string
		b    *scene.Builder
		want string
	}{
		{"a read-only primary stays closed by default", scene.Primary("a", readOnly()).Replica("b"), ""},
		{"a read-only primary is opened if the policy says so", scene.Primary("a", readOnly()).Replica("b").Repair(open),
			"set a:3306 writable"},
		{"a read-only primary without replicas is opened", scene.Primary("a", readOnly()).Repair(open),
			"set a:3306 writable"},
		{"a primary is opened after a restart", scene.Primary("a", restarted()).Replica("b").Repair(after),
			"set a:3306 writable"},
		{"a primary is opened after a restart and a change of the readers",
			scene.Rerouted(scene.Primary("a", restarted()).Replica("b").Repair(after)), "set a:3306 writable"},
		{"a late statement closed it, just after a roll-back", rolledBack(scene.At("a"), 70*time.Second).
			Watched(time.Hour, 20*time.Second), "set a:3306 writable"},
		{"a statement closed it long after a roll-back", rolledBack(scene.At("a"), 2*time.Minute).
			Watched(time.Hour, 20*time.Second), ""},
		{"a late statement closed it before the leader read it", rolledBack(scene.At("a"), 70*time.Second).
			Watched(time.Hour, 71*time.Second), "set a:3306 writable"},
		{"another leader saw the roll-back", rolledBack(scene.At("a"), 70*time.Second).Watched(time.Minute, 0),
			"set a:3306 writable"},
		{"there was no leader for long after the roll-back", rolledBack(scene.At("a"), time.Hour).Watched(time.Minute, 0),
			""},
		{"it restarted before the roll-back that opened it",
			scene.Rerouted(scene.Primary("a", restarted()).Replica("b").Repair(after)).
				Last(&model.Recovery{Intent: model.Intent{ID: "main-9", From: scene.At("a"), To: scene.At("c")},
					Outcome: model.RolledBack, To: scene.At("a"),
					EndedAt: scene.Noon.Add(-30 * time.Minute)}).Ledger(scene.At("a"), func(r *model.Record) { r.BootID = "2" }).
				Watched(0, 0), ""},
		{"the roll-back was to another primary", rolledBack(scene.At("b"), 70*time.Second).
			Watched(time.Hour, 20*time.Second), ""},
		{"someone closed it without a restart",
			scene.Primary("a", readOnly(), scene.With(func(st *topology.State) {
				st.Uptime = topology.Duration(2 * time.Hour)
			})).Replica("b").Repair(after), ""},
		{"someone closed it after the restart", scene.Primary("a", restarted()).Replica("b").Repair(after).
			Watched(time.Hour, 30*time.Second), ""},
		{"it was open before the restart", scene.Primary("a", restarted()).Replica("b").Repair(after).
			Watched(time.Hour, 61*time.Second), "set a:3306 writable"},
		{"a new leader accepts a recent restart", scene.Primary("a", restarted()).Replica("b").Repair(after).Watched(0, 0),
			"set a:3306 writable"},
		{"a new leader does not accept an old restart",
			scene.Primary("a", restarted(), scene.With(func(st *topology.State) {
				st.Boot, st.Uptime = "2", topology.Duration(11*time.Minute)
			})).Replica("b").Repair(after).Watched(0, 0), ""},
		{"another server accepts writes", scene.Primary("a", readOnly()).Replica("b").Orphan("c", scene.Writable()).
			Repair(open), "set c:3306 read-only"},
		{"another server may accept writes", scene.Primary("a", readOnly()).Replica("b").Replica("c", scene.Gone()).
			Repair(open), ""},
		{"a dead server takes no writes", scene.Primary("a", readOnly()).Replica("b").Replica("c").Kill("c").Repair(open),
			"set a:3306 writable"},
		{"the primary is missing what a replica received", scene.Primary("a", readOnly()).
			Replica("b", scene.Has("0-1-101", "0-1-100")).Repair(open), ""},
		{"the primary is missing what a dead replica had", scene.Primary("a", readOnly()).Replica("b").
			Replica("c", scene.Has("0-1-101", "0-1-101")).Kill("c").Repair(open), ""},
		{"the primary lacks extra transactions of a replica", own("0-2-101"), "save errant transactions of b:3306"},
		{"the extra transactions were saved before the primary was seen writable", own("0-2-101").Rescued("b", "0-2-101", "").
			SavedAgo(2*time.Minute).Watched(time.Hour, 90*time.Second), "set a:3306 writable"},
		{"the extra transactions were saved before a restart, and it may have been closed before",
			own("0-2-101").Rescued("b", "0-2-101", "").SavedAgo(2 * time.Minute), ""},
		{"the extra transactions were saved after the restart, so the primary may have lost them",
			own("0-2-101").Rescued("b", "0-2-101", "").SavedAgo(30 * time.Second), ""},
		{"the extra transactions were saved about when it restarted", own("0-2-101").Rescued("b", "0-2-101", "").
			SavedAgo(time.Minute + time.Millisecond), ""},
		{"the extra transactions were saved after the restart, and it accepted writes later", own("0-2-101").Repair(open).
			Rescued("b", "0-2-101", "").SavedAgo(30*time.Second).Watched(time.Hour, 10*time.Second), "set a:3306 writable"},
		{"the extra transactions were not saved completely", own("0-2-101").Rescued("b", "0-2-101", "TRUNCATED").
			SavedAgo(2 * time.Minute), ""},
		{"the replica has more extra transactions than were saved", own("0-2-103").Rescued("b", "0-2-101", "").
			SavedAgo(2 * time.Minute), "save errant transactions of b:3306"},
		{"the extra transactions of another server were saved", own("0-2-101").Rescued("c", "0-2-101", "").
			SavedAgo(2 * time.Minute), "save errant transactions of b:3306"},
		{"the saved transactions of an old primary do not keep it closed", scene.Primary("a", restarted()).Replica("b").
			Orphan("c", scene.Has("", "0-1-100,0-3-105")).Repair(after).Rescued("c", "0-3-105", "").SavedAgo(time.Hour).
			Watched(2*time.Hour, 2*time.Minute), "set a:3306 writable"},
		{"later transactions of the old primary do not keep it closed", keptOut("0-3-190"),
			"set a:3306 writable, save errant transactions of c:3306"},
		{"later transactions of an old primary that is dead do not keep it closed", keptOut("0-3-190").Kill("c"),
			"set a:3306 writable"},
		{"transactions of another server on the old primary keep it closed", keptOut("0-3-105,0-2-190"),
			"save errant transactions of c:3306"},
		{"transactions that the primary may have lost keep it closed", keptOut("0-3-105").Change("a",
			func(st *topology.State) { st.Executed = gtid.MustParse("0-1-90") }), "save errant transactions of c:3306"},
		{"the primary took its role after the transactions were saved", primarySince(keptOut("0-3-190"), 30*time.Minute),
			"save errant transactions of c:3306"},
		{"not in downtime", scene.Primary("a", readOnly()).Replica("b").Downtime("a").Repair(open), ""},
		{"a replica of another cluster is not opened", scene.Primary("a", readOnly(), scene.Feeds("x")).Replica("b").
			Repair(open), ""},
		{"a primary that replicates from its own replica stays read-only",
			scene.Ring().Change("a", func(st *topology.State) { st.ReadOnly = true }).Repair(open), ""},
		{"a primary that replicates from its own writable replica is not opened",
			scene.Ring().Change("a", func(st *topology.State) { st.ReadOnly = true }).
				Change("b", func(st *topology.State) { st.ReadOnly = false }).Repair(open), "set b:3306 read-only"},
		{"a ring stays by default", scene.Ring(), ""},
		{"a ring is taken apart if the policy says so", scene.Ring().Repair(apart), "detach a:3306"},
		{"a ring is not taken apart while the other primary has more", scene.Ring().Repair(apart).Change("b",
			func(st *topology.State) { st.Executed = gtid.MustParse("0-2-101") }), "save errant transactions of b:3306"},
		{"a ring is taken apart after the other primary is closed", scene.Ring().Repair(apart).
			Change("b", func(st *topology.State) { st.ReadOnly = false }), "set b:3306 read-only"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := model.Stage(repair.Repairs(tt.b.Assessed())).String(); got != tt.want {
				t.Errorf("repairs are %q, want %q", got, tt.want)
			}
			if tt.b.Case.Policy.Repair.ReadOnlyPrimary == policy.ReadOnlyNever || tt.b.Inst("a").State.Writable() {
				return
			}
			sentence := diagnosis.ReadOnlyPrimary(tt.b.Assessed())
			opened := strings.Contains(tt.want, " writable")
			if opened == strings.Contains(sentence, "Remora will not make the primary writable: ") {
				t.Errorf("the finding says %q", sentence)
			}
		})
	}
}

func TestRepairsByPolicy(t *testing.T) {
	far := func(b *scene.Builder) *scene.Builder {
		for name, place := range map[string]string{"a": "west", "b": "east", "c": "east", "d": "east"} {
			b.Rule(name, policy.ServerRule{DataCenter: place})
		}
		return b
	}
	chain := func() *scene.Builder {
		return scene.Primary("a").Replica("b").Replica("c", scene.Under("b")).Replica("d")
	}
	// half is a MySQL server without super_read_only, so that some accounts can write.
	half := scene.With(func(st *topology.State) { st.Flavor, st.ReadOnly, st.SuperReadOnly = "mysql", true, false })
	extra := scene.Has("0-3-105", "0-3-105")
	own := scene.Has("0-1-100", "0-1-100,7-3-20")
	theirs := scene.With(func(st *topology.State) { st.Replicas = []topology.Addr{"x:3306"} })
	tests := []struct {
		name string
		b    *scene.Builder
		want string
	}{
		{"read_only alone is not enough for an old primary", scene.Primary("a").Replica("b").Orphan("c", half),
			"set c:3306 read-only"},
		{"read_only alone is not enough for an old primary with extra transactions", scene.Primary("b").Replica("d").
			Orphan("a").Downtime("a").Replica("c", scene.Under("a"), half, extra), "set c:3306 read-only"},
		{"a replica that serves reads keeps its sessions", scene.Primary("a").Replica("b").Replica("c", half, extra),
			"save errant transactions of c:3306"},
		{"the policy does not close replicas", scene.Primary("b").Replica("d").Orphan("a").Downtime("a").
			Replica("c", scene.Under("a"), half, extra).Repair(func(r *policy.Repair) { r.WritableReplica = false }),
			"save errant transactions of c:3306"},
		{"it is for a replica that is well", scene.Primary("a").Replica("b").Replica("c", half), ""},
		{"and in downtime", scene.Primary("a").Replica("b").Orphan("c", half).Downtime("c"), ""},
		{"a writable replica may be left", scene.Primary("a").Replica("b", scene.Writable()).
			Repair(func(r *policy.Repair) { r.WritableReplica = false }), ""},
		{"nor is the primary of another cluster closed", scene.Primary("a").Replica("b").
			Replica("c", scene.Writable(), own, theirs), ""},
		{"one without replicas of its own is taken for a member", scene.Primary("a").Replica("b").
			Replica("c", scene.Writable(), own), "set c:3306 read-only"},
		{"one that serves reads is none", scene.Primary("a").Replica("b").Replica("c", scene.Writable(), own, theirs).
			Serving("b", "c"), "set c:3306 read-only"},
		{"nor one that only has what another primary wrote", scene.Primary("a").Replica("b").
			Replica("c", scene.Writable(), scene.Has("0-9-105", "0-9-105"), theirs), "set c:3306 read-only"},
		{"a second writer never", scene.Primary("a").Replica("b").Orphan("c", scene.Writable()).
			Repair(func(r *policy.Repair) { r.WritableReplica = false }), "set c:3306 read-only"},
		{"a wrong source may be left", scene.Primary("b").Replica("c", scene.Under("a")).Orphan("a").Kill("a").
			Repair(func(r *policy.Repair) { r.WrongSource = false }), ""},
		{"orphans may be left", chain().Kill("b").Repair(func(r *policy.Repair) { r.Orphans = false }), ""},
		{"orphans go to the primary", chain().Kill("b"), "repoint c:3306 to a:3306"},
		{"or to a sibling of the dead one at their place", far(chain()).Kill("b"), "repoint c:3306 to d:3306"},
		{"if it has data at all", far(chain()).Kill("b").Emptied("d"), "repoint c:3306 to a:3306"},
		{"if it has all that they have", far(scene.Primary("a").Replica("b").Replica("c", scene.Under("b")).
			Replica("d", scene.Has("0-1-99", "0-1-99"))).Kill("b"), "repoint c:3306 to a:3306"},
		{"keeps a log", far(scene.Primary("a").Replica("b").Replica("c", scene.Under("b")).Replica("d",
			scene.With(func(st *topology.State) { st.LogReplicaUpdates = false }))).Kill("b"), "repoint c:3306 to a:3306"},
		{"and replicates", far(scene.Primary("a").Replica("b").Replica("c", scene.Under("b")).
			Replica("d", scene.FailedBy(0, 1062))).Kill("b"), "repoint c:3306 to a:3306"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := model.Stage(repair.Repairs(tt.b.Assessed())).String(); got != tt.want {
				t.Errorf("repairs are %q, want %q", got, tt.want)
			}
		})
	}
}

// A primary that becomes writable again must wait for acknowledgements as before.
func TestAPrimaryBecomesWritableWithItsSemiSync(t *testing.T) {
	open := func(r *policy.Repair) { r.ReadOnlyPrimary = policy.ReadOnlyAlways }
	if steps := repair.Repairs(assess.Of(&scene.Primary("a", readOnly()).Replica("b").
		Repair(open).Case)); len(steps) != 1 ||
		steps[0].SemiSync != nil {
		t.Errorf("async: %+v", steps)
	}
	b := scene.Primary("a", readOnly()).Replica("b").SemiSync(1).Repair(open)
	if steps := repair.Repairs(b.Assessed()); len(steps) != 1 || !steps[0].SemiSync.Source ||
		steps[0].SemiSync.WaitCount != 1 {
		t.Errorf("semi-sync: %+v", steps)
	}
}

// With durability: async, the step says which transactions may be lost after a restart.
func TestTheRepairOfAReadOnlyPrimaryReportsPossibleLoss(t *testing.T) {
	open := func(r *policy.Repair) { r.ReadOnlyPrimary = policy.ReadOnlyAlways }
	for _, tt := range []struct {
		name string
		b    *scene.Builder
		want bool
	}{
		{"a restart may have lost unsynced transactions", scene.Primary("a", restarted()).Replica("b"), true},
		{"no loss without a restart", scene.Primary("a", readOnly(),
			scene.With(func(st *topology.State) { st.Uptime = topology.Duration(2 * time.Hour) })).Replica("b"), false},
		{"no loss with semi-sync", scene.Primary("a", restarted()).Replica("b").SemiSync(1), false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			steps := repair.Repairs(assess.Of(&tt.b.Repair(open).Case))
			if len(steps) != 1 || strings.Contains(steps[0].Reason, "not flushed to disk may be lost") != tt.want {
				t.Errorf("repairs: %+v", steps)
			}
		})
	}
}

// A repair without success is repeated only a few times.
func TestRepairsAreBounded(t *testing.T) {
	step := model.Step{Kind: model.StartReplica, Target: scene.At("b")}
	broken := func() *scene.Builder { return scene.Primary("a").Replica("b", scene.FailedBy(0, 1213)).Replica("c") }
	fence := func() *scene.Builder { return scene.Primary("a").Replica("b", scene.Writable()) }
	tests := []struct {
		name    string
		b       *scene.Builder
		due     bool
		failing bool
	}{
		{"the first attempt is made at once", broken(), true, false},
		{"the second attempt is made after a wait", withAttempts(broken(), step, 1, 2*time.Second, 2*time.Second, ""),
			true, false},
		{"not before", withAttempts(broken(), step, 1, 1900*time.Millisecond, 1900*time.Millisecond, ""), false, false},
		{"the third attempt is made after twice the wait", withAttempts(broken(), step, 2, 6*time.Second, 4*time.Second, ""),
			true, false},
		{"the third attempt is not made earlier", withAttempts(broken(), step, 2, 5*time.Second, 3*time.Second, ""),
			false, false},
		{"no attempt is made after the last one", withAttempts(broken(), step, 5, 9*time.Minute, 8*time.Minute, "refused"),
			false, true},
		{"a new attempt is made when the window is over", withAttempts(broken(), step, 5, 10*time.Minute, 9*time.Minute,
			"refused"), true, false},
		{"attempts for another replica do not count", withAttempts(broken(), model.Step{Kind: model.StartReplica, Target: scene.At("c")}, 5,
			time.Minute, time.Second, ""), true, false},
		{"attempts to close a writable replica never end", withAttempts(fence(), model.Step{Kind: model.SetReadOnly, Target: scene.At("b")}, 50, time.Minute,
			2*time.Second, "refused"), true, true},
		{"attempts to close a writable replica have a constant wait", withAttempts(fence(), model.Step{Kind: model.SetReadOnly, Target: scene.At("b")},
			50, time.Minute, time.Second, "refused"), false, true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			f := tt.b.Assessed()
			wanted := repair.WantedRepairs(f)
			if len(wanted) != 1 {
				t.Fatalf("repairs are %q", model.Stage(wanted))
			}
			if got := repair.Due(tt.b.Assessed(), wanted[0]); got != tt.due {
				t.Errorf("due is %v, want %v", got, tt.due)
			}
			found := strings.Contains(strings.Join(scene.Codes(tt.b), " "), "RepairFailing b")
			if found != tt.failing {
				t.Errorf("found %q", scene.Codes(tt.b))
			}
			if listed := len(repair.Repairs(f)) == 1; listed != (tt.due || !tt.failing ||
				wanted[0].Kind == model.SetReadOnly) {
				t.Errorf("listed is %v", listed)
			}
		})
	}
}

func TestAnIntermediatePrimaryHasASuccessorOnlyWhenItsReplicasReplicate(t *testing.T) {
	connecting, stopped := scene.Threads(topology.ThreadConnecting, topology.ThreadYes), scene.FailedBy(-1, -1)
	dead := func(c, d []scene.Option) *scene.Builder {
		return scene.Primary("a").Replica("b").Replica("c", c...).Replica("d", d...).Kill("b")
	}
	for _, tt := range []struct {
		name       string
		b          *scene.Builder
		want       topology.Addr
		isComplete bool
	}{
		{"both replicate", dead(nil, nil), scene.At("a"), true},
		{"both are connecting", dead([]scene.Option{connecting}, []scene.Option{connecting}), "", false},
		{"one has the source, but has not started", dead(nil, []scene.Option{stopped}), scene.At("a"), false},
		{"an operator has stopped one", dead(nil, []scene.Option{stopped}).Manual("d", model.MoveStop, scene.At("a")),
			scene.At("a"), true},
		{"one cannot be moved", dead(nil, []scene.Option{scene.Under("b")}), scene.At("a"), true},
		{"none can be moved", dead([]scene.Option{scene.Under("b")}, []scene.Option{scene.Under("b")}), "", true},
	} {
		got, isComplete := repair.Successor(tt.b.Assessed(), scene.At("b"), []topology.Addr{scene.At("c"), scene.At("d")})
		if got != tt.want || isComplete != tt.isComplete {
			t.Errorf("%s: got %q and %t, want %q and %t", tt.name, got, isComplete, tt.want, tt.isComplete)
		}
	}
}

func TestRepairs(t *testing.T) {
	manual := func(p *policy.Policy) { p.Rejoin = policy.RejoinManual }
	tests := []struct {
		name string
		b    *scene.Builder
		want string
	}{
		{"nothing to repair", scene.Primary("a").Replica("b"), ""},
		{"a writable replica is closed", scene.Primary("a").Replica("b", scene.Writable()), "set b:3306 read-only"},
		{"an old primary that comes back writable is closed first", scene.Primary("b").Replica("c").
			Orphan("a", scene.Writable()), "set a:3306 read-only"},
		{"an old primary that comes back read-only follows the new one", scene.Primary("b").Replica("c").Orphan("a"),
			"repoint a:3306 to b:3306"},
		{"an old primary with extra transactions does not follow", scene.Primary("b").Replica("c").
			Orphan("a", scene.Has("", "0-1-105")), "save errant transactions of a:3306"},
		{"an old primary does not follow if the policy is manual", scene.Primary("b").Replica("c").Orphan("a").
			Policy(manual), ""},
		{"a writable old primary is closed even if the policy is manual", scene.Primary("b").Replica("c").
			Orphan("a", scene.Writable()).Policy(manual), "set a:3306 read-only"},
		{"an old primary in downtime does not follow", scene.Primary("b").Replica("c").Orphan("a").Downtime("a"), ""},
		{"a replica of a dead former primary is moved", scene.Primary("b").Replica("c", scene.Under("a")).Orphan("a").
			Kill("a"), "repoint c:3306 to b:3306"},
		{"a replica is moved together with its own replicas", scene.Primary("b").Replica("c", scene.Under("a")).
			Replica("d", scene.Under("c")).Orphan("a").Kill("a"), "repoint c:3306 to b:3306"},
		{"a replica with extra transactions is not moved", scene.Primary("b").Replica("c", scene.Under("a"),
			scene.Has("0-1-105", "0-1-105")).Orphan("a").Kill("a"), "save errant transactions of c:3306"},
		{"a source outside the cluster is left alone", scene.Primary("b").Replica("c", scene.Under("x")), ""},
		{"the orphans of a dead intermediate", scene.Primary("a").Replica("b").Replica("c", scene.Under("b")).Kill("b"),
			"repoint c:3306 to a:3306"},
		{"a repoint that was cut short is finished", scene.Primary("a").Replica("b",
			scene.Threads(topology.ThreadNo, topology.ThreadNo), scene.Untried()).Replica("c"), "repoint b:3306 to a:3306"},
		{"replication that someone stopped is left alone", scene.Primary("a").
			Replica("b", scene.Threads(topology.ThreadNo, topology.ThreadNo)).Replica("c"), ""},
		{"a replica whose SQL thread still runs is not repointed", scene.Primary("a").
			Replica("b", scene.Threads(topology.ThreadNo, topology.ThreadYes), scene.Untried()).Replica("c"), ""},
		{"a read-only writer is not opened", scene.Primary("a", scene.With(func(st *topology.State) { st.ReadOnly = true })).
			Replica("b"), ""},
		{"nothing is moved under a primary that is unavailable", scene.Primary("b").Replica("c").Orphan("a").Kill("b"), ""},
		{"under semi-sync, an old primary that returns acknowledges", scene.Primary("b").Replica("c").Orphan("a").
			Policy(func(p *policy.Policy) { p.Durability = policy.SemiSync }),
			"repoint a:3306 to b:3306, set semi-sync on c:3306 (replica)"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := model.Stage(repair.Repairs(tt.b.Assessed())).String(); got != tt.want {
				t.Errorf("repairs are %q, want %q", got, tt.want)
			}
		})
	}
}

// primarySince sets how long ago the primary got its role.
func primarySince(b *scene.Builder, ago time.Duration) *scene.Builder {
	b.Case.Snapshot.Route.Since = scene.Noon.Add(-ago)
	return b
}

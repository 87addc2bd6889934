package repair_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/test/scene"
)

// forcedOpen simulates that an operator has forced the promotion of the primary.
func forcedOpen(b *scene.Builder) *scene.Builder {
	scene.EndRecovery(&b.Case, &model.Recovery{Intent: model.Intent{ID: "main-10", Kind: model.KindFailover,
		Waived: model.Waived{model.RuleTooFewReplicas},
		To:     scene.At("a")}, Outcome: model.Succeeded,
		To: scene.At("a"), EndedAt: scene.Noon.Add(-time.Hour)})
	return b
}

// newPolicy asks for semi-sync in a cluster that has never used it.
func newPolicy(b *scene.Builder) *scene.Builder {
	return b.Policy(func(p *policy.Policy) { p.Durability = policy.SemiSync })
}

// growing returns a primary with 50,000 transactions on which semi-sync was never enabled.
func growing(more ...func(*scene.Builder)) *scene.Builder {
	b := scene.Primary("a", scene.With(func(st *topology.State) { st.Executed = gtid.MustParse("0-1-50000") }))
	for _, add := range more {
		add(b)
	}
	return b.SemiSync(1).ChangeSemiSync("a", func(s *topology.SemiSync) { s.SourceEnabled, s.SourceActive = false, false })
}

// filled adds a replica that has received n transactions.
func filled(name string, n int) func(*scene.Builder) {
	position := fmt.Sprintf("0-1-%d", n)
	return func(b *scene.Builder) { b.Replica(name, scene.Has(position, position)) }
}

func bootedLater(name string) func(*scene.Builder) {
	return func(b *scene.Builder) { b.Inst(name).State.Boot = "2" }
}

func stops(name string) func(*scene.Builder) {
	return func(b *scene.Builder) {
		b.Change(name, func(st *topology.State) { scene.StopBoth(st, model.Step{}) })
	}
}

func neverRead(name string, b *scene.Builder) *scene.Builder {
	b.Inst(name).State, b.Inst(name).Reach = nil, topology.Down
	return b
}

func TestSemiSyncIsSetOnServersThatKeepTheirRoles(t *testing.T) {
	trio := func() *scene.Builder { return scene.Primary("a").Replica("b").Replica("c").SemiSync(1) }
	tests := []struct {
		name, want string
		b          *scene.Builder
	}{
		{"nothing to change", "", trio()},
		{"a replica without semi-sync", "set semi-sync on b:3306 (replica)",
			trio().ChangeSemiSync("b", scene.StopAcknowledging)},
		{"two replicas without semi-sync, one after the other", "set semi-sync on b:3306 (replica)",
			trio().ChangeSemiSync("b", scene.StopAcknowledging).ChangeSemiSync("c", scene.StopAcknowledging)},
		{"a replica, that would wait for others", "set semi-sync on b:3306 (replica)",
			trio().ChangeSemiSync("b", func(s *topology.SemiSync) { s.SourceEnabled = true })},
		{"one that connected before it was on", "set semi-sync on b:3306 (replica)",
			trio().ChangeSemiSync("b", func(s *topology.SemiSync) { s.ReplicaActive = false })},
		{"not while it lags", "", scene.Primary("a").Replica("b", scene.Lag(time.Hour)).Replica("c").SemiSync(1).
			ChangeSemiSync("b", scene.StopAcknowledging)},
		{"a lagging replica, if no other acknowledges", "set semi-sync on b:3306 (replica)",
			scene.Primary("a").Replica("b", scene.Lag(time.Hour)).Replica("c").SemiSync(1).
				ChangeSemiSync("b", scene.StopAcknowledging).Kill("c")},
		{"a new policy: lagging replicas come before the primary", "set semi-sync on b:3306 (replica)",
			newPolicy(scene.Primary("a").Replica("b", scene.Lag(time.Hour)))},
		{"a new policy does not block commits for a stopped applier", "",
			newPolicy(scene.Primary("a").Replica("b", scene.Threads(topology.ThreadYes, topology.ThreadNo)))},
		{"a new policy does not block commits for a downtime", "", newPolicy(scene.Primary("a").Replica("b").Downtime("b"))},
		{"a new policy does not block commits for a dead replica", "", newPolicy(scene.Primary("a").Replica("b").Kill("b"))},
		{"not while it is stopped", "", scene.Primary("a").Replica("b", scene.Threads(topology.ThreadNo, topology.ThreadYes)).
			Replica("c").SemiSync(1).ChangeSemiSync("b", scene.StopAcknowledging)},
		{"not in a downtime", "", trio().ChangeSemiSync("b", scene.StopAcknowledging).Downtime("b")},
		{"a primary without semi-sync", "set semi-sync on a:3306 (wait for 1)",
			trio().ChangeSemiSync("a", func(s *topology.SemiSync) { s.SourceEnabled = false })},
		{"a primary whose timeout can end", "set semi-sync on a:3306 (wait for 1)",
			trio().ChangeSemiSync("a", func(s *topology.SemiSync) { s.Timeout = topology.Duration(10 * time.Second) })},
		{"a commit that is visible before it is acknowledged", "set semi-sync on a:3306 (wait for 1)",
			trio().ChangeSemiSync("a", func(s *topology.SemiSync) { s.WaitPoint = "AFTER_COMMIT" })},
		{"a primary that does not wait if it has no replicas", "set semi-sync on a:3306 (wait for 1)",
			trio().ChangeSemiSync("a", func(s *topology.SemiSync) { s.WaitsWithoutReplicas = false })},
		{"a primary without semi-sync, and no replica acknowledges yet", "set semi-sync on b:3306 (replica)",
			trio().ChangeSemiSync("a", func(s *topology.SemiSync) { s.SourceEnabled = false }).
				ChangeSemiSync("b", scene.StopAcknowledging).ChangeSemiSync("c", scene.StopAcknowledging)},
		{"a primary without semi-sync, and its replica is stopped", "set semi-sync on a:3306 (wait for 1)",
			scene.Primary("a").Replica("b", scene.Threads(topology.ThreadNo, topology.ThreadNo)).SemiSync(1).
				ChangeSemiSync("a", func(s *topology.SemiSync) { s.SourceEnabled = false })},
		{"an operator opened a primary without semi-sync", "",
			forcedOpen(scene.Primary("a").Replica("b", scene.Threads(topology.ThreadNo, topology.ThreadNo)).SemiSync(1).
				ChangeSemiSync("a", func(s *topology.SemiSync) { s.SourceEnabled = false }))},
		{"not while its first replicas are being filled", "", growing(filled("b", 100), filled("c", 200))},
		{"enough of its first replicas have the earlier transactions", "set semi-sync on a:3306 (wait for 1)",
			growing(filled("b", 100), filled("c", 50000))},
		{"a replica that was lost may have acknowledged before", "set semi-sync on a:3306 (wait for 1)",
			growing(filled("b", 49000), stops("b"))},
		{"a lost replica that had few transactions has not acknowledged", "", growing(filled("b", 100), stops("b"))},
		{"not before it has a replica", "", growing()},
		{"a dead replica that was never read may have acknowledged before", "set semi-sync on a:3306 (wait for 1)",
			neverRead("b", growing(filled("b", 100)))},
		{"a primary that restarted may have had replicas", "set semi-sync on a:3306 (wait for 1)",
			growing(filled("b", 100), bootedLater("a"))},
		{"a delayed replica that acknowledges", "set semi-sync on c:3306 (off)", scene.Primary("a").Replica("b").
			Replica("c", scene.Delay(time.Hour), scene.Lag(time.Hour)).SemiSync(1)},
		{"a delayed replica that acknowledges alone", "", scene.Primary("a").
			Replica("b", scene.Threads(topology.ThreadNo, topology.ThreadNo)).Replica("c", scene.Delay(time.Hour),
			scene.Lag(time.Hour)).SemiSync(1)},
		{"a delayed replica that is not acknowledging", "", scene.Primary("a").Replica("b").Replica("c",
			scene.Delay(time.Hour), scene.Lag(time.Hour)).SemiSync(1).ChangeSemiSync("c", scene.StopAcknowledging)},
		{"unmanaged", "", trio().ChangeSemiSync("b", scene.StopAcknowledging).
			Policy(func(p *policy.Policy) { p.SemiSync.Manage = false })},
		{"asynchronous", "", trio().ChangeSemiSync("b", scene.StopAcknowledging).
			Policy(func(p *policy.Policy) { p.Durability = policy.Async })},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := model.Stage(repair.Repairs(tt.b.Assessed())).String(); got != tt.want {
				t.Errorf("repairs are %q, want %q", got, tt.want)
			}
		})
	}
}

func TestABlockedPrimaryIsResolvedAsThePolicySays(t *testing.T) {
	patience := policy.Default().SemiSync.DegradeAfter.D()
	off := func(b *scene.Builder) *scene.Builder {
		return b.ChangeSemiSync("a", func(s *topology.SemiSync) {
			s.SourceEnabled, s.SourceActive, s.Waiting = false, false, 0
		})
	}
	idle := func(count, clients int, b *scene.Builder) *scene.Builder {
		return b.ChangeSemiSync("a", func(s *topology.SemiSync) { s.WaitCount, s.Clients, s.Waiting = count, clients, 0 })
	}
	tests := []struct {
		name, want, words string
		b                 *scene.Builder
	}{
		{"wait", "", "writes will wait until the replicas return", scene.BlockedFor(time.Hour, policy.BlockedWait, "b", "c")},
		{"degrade waits first", "", "without the missing replicas in 1.0 s",
			scene.BlockedFor(patience-time.Second, policy.BlockedDegrade, "b", "c")},
		{"degrade", "set semi-sync on a:3306 (off)", "Remora is about to let commits continue",
			scene.BlockedFor(patience, policy.BlockedDegrade, "b", "c")},
		{"degrade to the number of connected replicas", "set semi-sync on a:3306 (wait for 1)",
			"Remora is about to let commits continue",
			scene.WithWaitCount(2, scene.BlockedFor(patience, policy.BlockedDegrade, "b"))},
		{"the policy does not manage semi-sync", "", "does not manage", scene.BlockedFor(patience, policy.BlockedDegrade,
			"b", "c").Policy(func(p *policy.Policy) { p.SemiSync.Manage = false })},
		{"semi-sync is off, and no replica has returned", "", "",
			off(scene.BlockedFor(patience, policy.BlockedDegrade, "b", "c"))},
		{"one replica has returned", "set semi-sync on a:3306 (wait for 1)", "",
			off(scene.BlockedFor(patience, policy.BlockedDegrade, "c"))},
		{"one of two replicas has returned", "set semi-sync on a:3306 (wait for 1)", "",
			off(scene.WithWaitCount(2, scene.BlockedFor(patience, policy.BlockedDegrade, "c")))},
		{"one of two replicas has returned, and the primary waits for one", "", "",
			idle(1, 1, scene.WithWaitCount(2, scene.BlockedFor(patience, policy.BlockedDegrade, "c")))},
		{"both replicas have returned", "set semi-sync on a:3306 (wait for 2)", "",
			idle(1, 2, scene.WithWaitCount(2, scene.BlockedFor(patience, policy.BlockedDegrade)))},
		{"commits that wait while all replicas are connected", "", "", scene.BlockedFor(patience, policy.BlockedDegrade)},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := model.Stage(repair.Repairs(tt.b.Assessed())).String(); got != tt.want {
				t.Errorf("repairs are %q, want %q", got, tt.want)
			}
			sentence := ""
			for _, x := range diagnosis.Analyze(tt.b.Assessed()) {
				if x.Problem() == repair.BlockedCode {
					sentence = x.Message
				}
			}
			if !strings.Contains(sentence, tt.words) || (sentence == "") != (tt.words == "") {
				t.Errorf("found %q, which is to say %q", sentence, tt.words)
			}
			frees := slices.ContainsFunc(repair.Repairs(tt.b.Assessed()),
				func(s model.Step) bool { return s.Kind == model.ReleaseCommits })
			if want := strings.Contains(tt.words, "already"); frees != want {
				t.Errorf("the wait of the commits is ended: %v, want %v", frees, want)
			}
		})
	}
}

// After a change to durability: async, a new replica must not wait for acknowledgements itself.
func TestWithAsyncNoReplicaWaitsForAcknowledgements(t *testing.T) {
	b := scene.Primary("a").Replica("b").Replica("c").Policy(func(p *policy.Policy) { p.Durability = policy.Async })
	b.ChangeSemiSync("b", func(s *topology.SemiSync) {
		s.SourceEnabled, s.SourceActive, s.Waiting, s.WaitCount = true, true, 1, 1
	})
	steps := repair.Repairs(b.Assessed())
	if len(steps) != 1 || steps[0].Kind != model.SetSemiSync || steps[0].Target != "b:3306" || steps[0].SemiSync.Source {
		t.Errorf("repairs: %v", steps)
	}
}

func TestAReplicaGetsNoReadsWhileARepairRestartsItsReceiver(t *testing.T) {
	b := scene.Three().SemiSync(1).ChangeSemiSync("b", func(s *topology.SemiSync) { s.ReplicaActive = false })
	route := &b.Case.Snapshot.Route
	route.Readers = routing.ReadersOf(b.Assessed())
	repair := repair.Repairs(b.Assessed())[0]
	if !route.Serves(scene.At("b")) || !routing.MustWithdrawReads(b.Assessed(), repair) ||
		!routing.AwaitsWithdrawal(b.Assessed(), repair) {
		t.Errorf("%s starts with the readers %+v", repair, route.Readers)
	}
	route.Readers, route.Epoch, b.Case.FirstSeen.Route = routing.ReadersOf(b.Assessed(), repair), route.Epoch+1, scene.Noon
	if route.Serves(scene.At("b")) || !route.Serves(scene.At("c")) || !routing.AwaitsWithdrawal(b.Assessed(), repair) {
		t.Errorf("%s starts before the proxies have the readers %+v", repair, route.Readers)
	}
	b.Case.FirstSeen.Route = scene.Noon.Add(-routing.WithdrawalWait)
	if routing.AwaitsWithdrawal(b.Assessed(), repair) {
		t.Error("a proxy that does not answer blocks the repair")
	}
}

// A backup may have blocked all earlier attempts to repoint the only replica that is left.
func TestARepairThatCommitsWaitForEndsLocksAndIsNotGivenUp(t *testing.T) {
	for name, tt := range map[string]struct {
		blocked, delay time.Duration
		want           bool
	}{
		"commits are blocked":    {time.Minute, 0, true},
		"a short wait":           {time.Second, 0, false},
		"the replica is delayed": {time.Minute, time.Hour, false},
	} {
		b := scene.BlockedFor(tt.blocked, policy.BlockedWait, "b").ChangeSemiSync("a", func(s *topology.SemiSync) {
			s.Clients = 0
		})
		src := &b.Case.Snapshot.State(scene.At("c")).Sources[0]
		src.Addr, src.IO, src.Delay = scene.At("b"), topology.ThreadNo, topology.Duration(tt.delay)
		move := model.Step{Kind: model.Repoint, Target: scene.At("c"), Source: scene.At("a")}
		if first := repair.Repairs(b.Assessed()); len(first) > 0 && first[0].BlocksWrites {
			t.Errorf("%s: the first attempt may end sessions", name)
		}
		b.Case.Attempts = model.Attempts{{Step: move.Key(), Owner: model.OwnerRepair, Count: 100,
			First: scene.Noon.Add(-time.Minute), Last: scene.Noon.Add(-time.Minute), Error: "timed out"}}
		steps := repair.Repairs(b.Assessed())
		if got := len(steps) > 0 && steps[0].BlocksWrites && repair.Due(b.Assessed(), steps[0]); got != tt.want {
			t.Errorf("%s: the repairs are %+v", name, steps)
		}
	}
}

func TestAPrimaryWithoutThePluginIsReportedAndBecomesWritableAgain(t *testing.T) {
	off := func(s *topology.SemiSync) { *s = topology.SemiSync{NoSource: true} }
	b := scene.Primary("a").Replica("b").Replica("c").OnMySQL().SemiSync(1).ChangeSemiSync("a", off)
	if steps := repair.Repairs(b.Assessed()); len(steps) > 0 {
		t.Errorf("what cannot be set is tried: %v", steps)
	}
	if !slices.ContainsFunc(diagnosis.Analyze(b.Assessed()), func(x model.Finding) bool {
		return x.Code == "PolicyMismatch" && x.Server == scene.At("a") &&
			strings.Contains(x.Message, "the rpl_semi_sync_source plugin is not installed")
	}) {
		t.Error("it is not told")
	}
	// A failed switchover must make it writable again, although it cannot get semi-sync.
	b.Ask(model.Request{ID: "s", Kind: model.KindSwitchover, To: scene.At("b")}).Begin().
		Until(t, model.SetReadOnly)
	b.Kill("b").Pass(time.Second)
	opens := false
	for _, stage := range plan.Remaining(b.Assessed()) {
		for _, s := range stage {
			if s.Kind == model.SetWritable && s.Target == scene.At("a") {
				if opens = true; s.SemiSync != nil {
					t.Errorf("it is opened %s", s.SemiSync)
				}
			}
		}
	}
	if !opens {
		t.Errorf("it is not opened again: %v", plan.Remaining(b.Assessed()))
	}
}

func TestARepairRestartsAReceiverThatStillAcknowledges(t *testing.T) {
	b := scene.Primary("a").Replica("b").Replica("c").Replica("d", scene.Delay(time.Hour)).OnMySQL().SemiSync(1).
		Change("d", func(st *topology.State) { st.SemiSync.ReplicaEnabled = false })
	if got := model.Stage(explain.Examine(b.Assessed()).Repairs).String(); got != "set semi-sync on d:3306 (off)" {
		t.Errorf("the repairs are %q", got)
	}
}

func TestEnablingSemiSyncDoesNotReconnectAReplicaWithADuplicateID(t *testing.T) {
	for id, wanted := range map[uint32]bool{2: false, 7: true} {
		b := scene.Primary("a").Replica("b").Replica("c").SemiSync(1).Change("c", func(st *topology.State) {
			st.ServerID, st.SemiSync = id, topology.SemiSync{}
		})
		if got := model.Stage(repair.Repairs(b.Assessed())).String(); strings.Contains(got, "c:3306") != wanted {
			t.Errorf("with server_id %d, the repairs are %q", id, got)
		}
	}
}

func TestCommitsAreNotReleasedForAReplicaThatSkipsThem(t *testing.T) {
	for executed, want := range map[string]bool{"0-1-100": true, "0-1-5": false} {
		b := scene.Three().SemiSync(1).Change("a", func(st *topology.State) {
			st.Executed, st.SemiSync.Waiting, st.SemiSync.Stalled = gtid.MustParse(executed), 1, topology.Duration(time.Minute)
		})
		if got := model.Stage(repair.Repairs(b.Assessed())).String(); strings.Contains(got, "release") != want {
			t.Errorf("the primary has %s, and the repairs are %q", executed, got)
		}
	}
}

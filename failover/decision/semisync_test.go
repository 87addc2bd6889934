package decision

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/failover/topology"
)

// semi changes the semi-sync state of a server.
func (b *build) semi(name string, change func(*topology.SemiSync)) *build {
	change(&b.inst(name).State.SemiSync)
	return b
}

func deaf(s *topology.SemiSync) { s.ReplicaEnabled, s.ReplicaActive = false, false }

// forcedOpen simulates that an operator has forced the promotion of the primary.
func forcedOpen(b *build) *build {
	endRecovery(&b.c, &failover.Recovery{Intent: failover.Intent{ID: "main-10", Kind: failover.KindFailover, Forced: true,
		To: at("a")}, Outcome: failover.Succeeded,
		To: at("a"), EndedAt: noon.Add(-time.Hour)})
	return b
}

// growing returns a primary with 50,000 transactions on which semi-sync was never enabled.
func growing(more ...func(*build)) *build {
	b := primary("a", with(func(st *topology.State) { st.Executed = gtid.MustParse("0-1-50000") }))
	for _, add := range more {
		add(b)
	}
	return b.semiSync(1).semi("a", func(s *topology.SemiSync) { s.SourceEnabled, s.SourceActive = false, false })
}

// filled adds a replica that has received n transactions.
func filled(name string, n int) func(*build) {
	position := fmt.Sprintf("0-1-%d", n)
	return func(b *build) { b.replica(name, has(position, position)) }
}

func bootedLater(name string) func(*build) {
	return func(b *build) { b.inst(name).State.Boot = "2" }
}

func stops(name string) func(*build) {
	return func(b *build) { b.change(name, func(st *topology.State) { stopBoth(st, failover.Step{}) }) }
}

func neverRead(name string, b *build) *build {
	b.inst(name).State, b.inst(name).Reach = nil, topology.Down
	return b
}

func TestSemiSyncIsSetOnServersThatKeepTheirRoles(t *testing.T) {
	trio := func() *build { return primary("a").replica("b").replica("c").semiSync(1) }
	tests := []struct {
		name, want string
		b          *build
	}{
		{"nothing to change", "", trio()},
		{"a replica without semi-sync", "set semi-sync on b:3306 (replica)", trio().semi("b", deaf)},
		{"two replicas without semi-sync, one after the other", "set semi-sync on b:3306 (replica)", trio().semi("b", deaf).semi("c", deaf)},
		{"a replica, that would wait for others", "set semi-sync on b:3306 (replica)", trio().semi("b", func(s *topology.SemiSync) { s.SourceEnabled = true })},
		{"one that connected before it was on", "set semi-sync on b:3306 (replica)", trio().semi("b", func(s *topology.SemiSync) { s.ReplicaActive = false })},
		{"not while it lags", "", primary("a").replica("b", lag(time.Hour)).replica("c").semiSync(1).semi("b", deaf)},
		{"not while it is stopped", "", primary("a").replica("b", threads(topology.ThreadNo, topology.ThreadYes)).replica("c").semiSync(1).semi("b", deaf)},
		{"not in a downtime", "", trio().semi("b", deaf).downtime("b")},
		{"a primary without semi-sync", "set semi-sync on a:3306 (wait for 1)", trio().semi("a", func(s *topology.SemiSync) { s.SourceEnabled = false })},
		{"a primary whose timeout can end", "set semi-sync on a:3306 (wait for 1)", trio().semi("a", func(s *topology.SemiSync) { s.Timeout = topology.Duration(10 * time.Second) })},
		{"a commit that is visible before it is acknowledged", "set semi-sync on a:3306 (wait for 1)", trio().semi("a", func(s *topology.SemiSync) { s.WaitPoint = "AFTER_COMMIT" })},
		{"a primary that does not wait if it has no replicas", "set semi-sync on a:3306 (wait for 1)", trio().semi("a", func(s *topology.SemiSync) { s.WaitsWithoutReplicas = false })},
		{"a primary without semi-sync, and no replica acknowledges yet", "set semi-sync on b:3306 (replica)", trio().semi("a", func(s *topology.SemiSync) { s.SourceEnabled = false }).semi("b", deaf).semi("c", deaf)},
		{"a primary without semi-sync, and its replica is stopped", "set semi-sync on a:3306 (wait for 1)", primary("a").replica("b", threads(topology.ThreadNo, topology.ThreadNo)).semiSync(1).semi("a", func(s *topology.SemiSync) { s.SourceEnabled = false })},
		{"an operator opened a primary without semi-sync", "", forcedOpen(primary("a").replica("b", threads(topology.ThreadNo, topology.ThreadNo)).semiSync(1).semi("a", func(s *topology.SemiSync) { s.SourceEnabled = false }))},
		{"not while its first replicas are being filled", "", growing(filled("b", 100), filled("c", 200))},
		{"enough of its first replicas have the earlier transactions", "set semi-sync on a:3306 (wait for 1)", growing(filled("b", 100), filled("c", 50000))},
		{"a replica that was lost may have acknowledged before", "set semi-sync on a:3306 (wait for 1)", growing(filled("b", 49000), stops("b"))},
		{"a lost replica that had few transactions has not acknowledged", "", growing(filled("b", 100), stops("b"))},
		{"not before it has a replica", "", growing()},
		{"a dead replica that was never read may have acknowledged before", "set semi-sync on a:3306 (wait for 1)", neverRead("b", growing(filled("b", 100)))},
		{"a primary that restarted may have had replicas", "set semi-sync on a:3306 (wait for 1)", growing(filled("b", 100), bootedLater("a"))},
		{"a delayed replica that acknowledges", "set semi-sync on c:3306 (off)", primary("a").replica("b").replica("c", delay(time.Hour), lag(time.Hour)).semiSync(1)},
		{"a delayed replica that acknowledges alone", "", primary("a").replica("b", threads(topology.ThreadNo, topology.ThreadNo)).replica("c", delay(time.Hour), lag(time.Hour)).semiSync(1)},
		{"a delayed replica that is not acknowledging", "", primary("a").replica("b").replica("c", delay(time.Hour), lag(time.Hour)).semiSync(1).semi("c", deaf)},
		{"unmanaged", "", trio().semi("b", deaf).policy(func(p *policy.Policy) { p.SemiSync.Manage = false })},
		{"asynchronous", "", trio().semi("b", deaf).policy(func(p *policy.Policy) { p.Durability = policy.Async })},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := failover.Stage(repair.Repairs(tt.b.assessed())).String(); got != tt.want {
				t.Errorf("repairs are %q, want %q", got, tt.want)
			}
		})
	}
}

func TestSemiSyncSettingsThatDifferFromThePolicyAreFound(t *testing.T) {
	b := primary("a").replica("b").replica("c").semiSync(1).semi("b", deaf).
		semi("a", func(s *topology.SemiSync) {
			s.Timeout, s.WaitPoint, s.WaitsWithoutReplicas = topology.Duration(10*time.Second), "AFTER_COMMIT", false
		})
	var text strings.Builder
	for _, x := range diagnosis.Analyze(b.assessed()) {
		if x.Code == "PolicyMismatch" {
			text.WriteString(x.Message + "\n")
		}
	}
	want := "settings on primary a:3306 do not match the policy: the semi-sync timeout is 10s instead of infinite, " +
		"the semi-sync wait point " +
		"is AFTER_COMMIT instead of AFTER_SYNC, commits do not wait for acknowledgements when too few replicas are connected\nsettings on replica b:3306 do not match the policy: replica-side semi-sync is off\n"
	if text.String() != want {
		t.Errorf("found\n%swant\n%s", text.String(), want)
	}
}

func TestOnlyMySQLHasAWaitCount(t *testing.T) {
	plan := &failover.SemiSyncPlan{Source: true, WaitCount: 2}
	st := &topology.State{Flavor: "mariadb", SemiSync: topology.SemiSync{SourceEnabled: true, WaitCount: 1}}
	if got := plan.Unmet(st); got != "" {
		t.Error(got)
	}
	st.Flavor = "mysql"
	if got := plan.Unmet(st); got != "the semi-sync wait count is 1 instead of 2" {
		t.Error(got)
	}
}

func TestATimeoutMayBeInfinite(t *testing.T) {
	var d policy.AckTimeout
	for text, want := range map[string]policy.AckTimeout{"infinite": policy.Infinite,
		"10s": policy.AckTimeout(10 * time.Second)} {
		if err := d.UnmarshalText([]byte(text)); err != nil || d != want || d.String() != text {
			t.Errorf("%s is read as %s: %v", text, d, err)
		}
	}
	if err := d.UnmarshalText([]byte("never")); err == nil || !strings.Contains(err.Error(), "infinite") {
		t.Errorf("the error does not say what is allowed: %v", err)
	}
}

// blockedFor returns a primary whose commits have been blocked for d, because some of its replicas
// are dead.
func blockedFor(d time.Duration, blocked policy.Blocked, dead ...string) *build {
	b := primary("a").replica("b").replica("c").semiSync(1).policy(func(p *policy.Policy) { p.SemiSync.Blocked = blocked })
	b.kill(dead...).semi("a", func(s *topology.SemiSync) { s.Waiting, s.Clients = 3, 2-len(dead) })
	b.c.ActiveFindings = []failover.ActiveFinding{{Code: "PrimarySemiSyncBlocked", Instance: at("a"), Since: noon.Add(-d)}}
	return b
}

// counting changes the servers to MySQL, which has a wait count, and sets it.
func counting(n int, b *build) *build {
	for k := range b.c.Snapshot.Instances {
		b.c.Snapshot.Instances[k].State.Flavor = "mysql"
	}
	b.c.Policy.WaitCount = n
	return b.semi("a", func(s *topology.SemiSync) { s.WaitCount = n })
}

func TestABlockedPrimaryIsResolvedAsThePolicySays(t *testing.T) {
	patience := policy.Default().SemiSync.DegradeAfter.D()
	off := func(b *build) *build {
		return b.semi("a", func(s *topology.SemiSync) { s.SourceEnabled, s.SourceActive, s.Waiting = false, false, 0 })
	}
	idle := func(count, clients int, b *build) *build {
		return b.semi("a", func(s *topology.SemiSync) { s.WaitCount, s.Clients, s.Waiting = count, clients, 0 })
	}
	tests := []struct {
		name, want, words string
		b                 *build
	}{
		{"wait", "", "writes will wait until the replicas return", blockedFor(time.Hour, policy.BlockedWait, "b", "c")},
		{"degrade waits first", "", "Remora will degrade semi-sync in 1.0 s", blockedFor(patience-time.Second, policy.BlockedDegrade, "b", "c")},
		{"degrade", "set semi-sync on a:3306 (off)", "Remora is about to degrade semi-sync", blockedFor(patience, policy.BlockedDegrade, "b", "c")},
		{"degrade to the number of connected replicas", "set semi-sync on a:3306 (wait for 1)", "Remora is about to degrade semi-sync", counting(2, blockedFor(patience, policy.BlockedDegrade, "b"))},
		{"the policy does not manage semi-sync", "", "does not manage", blockedFor(patience, policy.BlockedDegrade, "b", "c").policy(func(p *policy.Policy) { p.SemiSync.Manage = false })},
		{"semi-sync is off, and no replica has returned", "", "", off(blockedFor(patience, policy.BlockedDegrade, "b", "c"))},
		{"one replica has returned", "set semi-sync on a:3306 (wait for 1)", "", off(blockedFor(patience, policy.BlockedDegrade, "c"))},
		{"one of two replicas has returned", "set semi-sync on a:3306 (wait for 1)", "", off(counting(2, blockedFor(patience, policy.BlockedDegrade, "c")))},
		{"one of two replicas has returned, and the primary waits for one", "", "", idle(1, 1, counting(2, blockedFor(patience, policy.BlockedDegrade, "c")))},
		{"both replicas have returned", "set semi-sync on a:3306 (wait for 2)", "", idle(1, 2, counting(2, blockedFor(patience, policy.BlockedDegrade)))},
		{"commits that wait while all replicas are connected", "", "", blockedFor(patience, policy.BlockedDegrade)},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := failover.Stage(repair.Repairs(tt.b.assessed())).String(); got != tt.want {
				t.Errorf("repairs are %q, want %q", got, tt.want)
			}
			sentence := ""
			for _, x := range diagnosis.Analyze(tt.b.assessed()) {
				if x.Problem() == repair.BlockedCode {
					sentence = x.Message
				}
			}
			if !strings.Contains(sentence, tt.words) || (sentence == "") != (tt.words == "") {
				t.Errorf("found %q, which is to say %q", sentence, tt.words)
			}
			frees := slices.ContainsFunc(repair.Repairs(tt.b.assessed()),
				func(s failover.Step) bool { return s.Act == failover.ReleaseCommits })
			if want := strings.Contains(tt.words, "already"); frees != want {
				t.Errorf("the wait of the commits is ended: %v, want %v", frees, want)
			}
		})
	}
}

// stalledFrom returns a primary whose commits have been blocked for d, although two semi-sync
// replicas have the transactions.
func stalledFrom(d time.Duration) *build {
	return primary("a").replica("b").replica("c").semiSync(1).semi("a", func(s *topology.SemiSync) {
		s.Waiting, s.Stalled = 2, topology.Duration(d)
	})
}

func TestBlockedCommitsWithEnoughReplicasAreFound(t *testing.T) {
	behind := func(who ...string) func(*build) *build {
		return func(b *build) *build {
			b.change("a", func(st *topology.State) { st.Executed = gtid.MustParse("0-1-101") })
			for _, name := range who {
				b.change(name, func(st *topology.State) { st.Executed = gtid.MustParse("0-1-101") })
			}
			return b
		}
	}
	const uuid = "3e11fa47-71ca-11e1-9e33-c80aa9429562"
	mysql := func(replicas string) *build {
		b := counting(1, stalledFrom(time.Minute))
		for name, set := range map[string]string{"a": "1-100", "b": replicas, "c": "1-100"} {
			b.change(name, func(st *topology.State) {
				st.Executed = gtid.MustParse(uuid + ":" + set)
				for n := range st.Sources {
					st.Sources[n].Received = gtid.Set{}
				}
			})
		}
		return b
	}
	marked := func(reason failover.DoubtReason) *build {
		b := behind("c")(stalledFrom(assess.StalledFor))
		b.c.Records = b.c.Records.WithDoubts([]failover.Doubt{{Instance: at("c"), Primary: at("a"), Reason: reason}})
		return b
	}
	tests := []struct {
		name, words string
		b           *build
	}{
		{"the replica may lack new rows", "Too few replicas have received the transactions", marked(failover.LogWasFiltered)},
		{"the replica lacks only old errant rows", "The transactions are already on c:3306", marked(failover.ErrantWasPromoted)},
		{"commits have not waited for long enough", "", stalledFrom(assess.StalledFor - time.Second)},
		{"both replicas have the transactions", "2 sessions are waiting for 1 acknowledgement, although 2 semi-sync replicas are connected. The transactions are already on b:3306 and c:3306, so", stalledFrom(assess.StalledFor)},
		{"one replica has the transactions", "The transactions are already on c:3306, so Remora is unblocking the waiting commits", behind("c")(stalledFrom(assess.StalledFor))},
		{"no replica has the transactions", "Too few replicas have received the transactions", behind()(stalledFrom(assess.StalledFor))},
		{"one of two required replicas has the transactions", "Too few replicas have received the transactions", counting(2, behind("c")(stalledFrom(assess.StalledFor)))},
		{"MySQL: what waits is not executed", "The transactions are already on b:3306, so", mysql("1-101")},
		{"MySQL: nobody has more than is executed", "Too few replicas have received the transactions", mysql("1-100")},
		{"too few replicas are connected, which is another finding", "", stalledFrom(time.Hour).semi("a", func(s *topology.SemiSync) { s.Clients = 0 })},
		{"semi-sync is off", "", stalledFrom(time.Hour).semi("a", func(s *topology.SemiSync) { s.SourceEnabled = false })},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			sentence := ""
			for _, x := range diagnosis.Analyze(tt.b.assessed()) {
				if x.Code == "PrimarySemiSyncStalled" {
					sentence = x.Message
				}
			}
			if !strings.Contains(sentence, tt.words) || (sentence == "") != (tt.words == "") {
				t.Errorf("found %q, which is to say %q", sentence, tt.words)
			}
		})
	}
}

func TestABlockedPrimaryIsNotFailedOverBlindly(t *testing.T) {
	for name, b := range map[string]*build{
		"alive":          blockedFor(time.Hour, policy.BlockedWait, "b", "c"),
		"alive, degrade": blockedFor(time.Hour, policy.BlockedDegrade, "b", "c"),
		"dead too":       blockedFor(time.Hour, policy.BlockedWait, "b", "c").kill("a"),
		"forced":         blockedFor(time.Hour, policy.BlockedWait, "b", "c").ask(failover.Request{ID: "r", Kind: failover.KindFailover, Force: true}),
	} {
		if d := Decide(b.assessed(), diagnosis.Analyze(b.assessed())); d.Intent != nil {
			t.Errorf("%s: %s", name, d.Message)
		}
	}
}

func TestTransactionsOfADegradedPrimaryPreventAFailover(t *testing.T) {
	degraded := func(b *build) *build {
		return b.semiSync(1).semi("a", func(s *topology.SemiSync) {
			s.SourceEnabled, s.SourceActive = false, false
		}).kill("a")
	}
	b := degraded(primary("a", has("", "0-1-105")).replica("b", has("0-1-100", "0-1-100")).
		replica("c", has("0-1-100", "0-1-100")))
	if d := Decide(b.assessed(), diagnosis.Analyze(b.assessed())); d.Intent != nil ||
		!strings.Contains(d.Message,
			"b:3306 is missing 5 transactions that primary a:3306 (last seen 300 ms ago) had executed: 0-1-(101..105); semi-sync was off on the primary") {
		t.Error(d.Message)
	}
	b = degraded(primary("a").replica("b").replica("c"))
	if d := Decide(b.assessed(), diagnosis.Analyze(b.assessed())); d.Intent == nil {
		t.Errorf("b has all that is known: %s", d.Message)
	}
}

// Setting the old primary read-only can disable its semi-sync, even if it did not become read-only.
func TestARollbackRestoresTheSemiSyncOfTheOldPrimary(t *testing.T) {
	b := primary("a").replica("b").replica("c").semiSync(1).ask(failover.Request{ID: "s", Kind: failover.KindSwitchover,
		To: at("b")}).
		begin().until(t, failover.CloseProxies).kill("b")
	expectPlan(t, plan.Remaining(b.assessed()), "repoint c:3306 to a:3306", "roll back to a:3306")
	b.semi("a", func(s *topology.SemiSync) { s.SourceEnabled, s.SourceActive = false, false })
	expectPlan(t, plan.Remaining(b.assessed()), "set a:3306 writable", "repoint c:3306 to a:3306", "roll back to a:3306")
	if plan := plan.Remaining(b.assessed())[0][0].SemiSync; plan == nil || !plan.Source || plan.WaitCount != 1 {
		t.Errorf("it is opened %s", plan)
	}
	// The server may not support semi-sync. Then the rollback continues without it.
	expectPlan(t, plan.Remaining(assess.Of(&b.pass(plan.Patience).c)), "roll back to a:3306, repoint c:3306 to a:3306")
}

func TestADelayedReplicaDoesNotCountForAcknowledgements(t *testing.T) {
	b := primary("a").replica("b").replica("c", delay(time.Hour), lag(time.Hour)).semiSync(1).semi("c", deaf).kill("a")
	d := Decide(b.assessed(), diagnosis.Analyze(b.assessed()))
	if d.Intent != nil || !slices.ContainsFunc(d.Refusals, func(r failover.Refusal) bool {
		return strings.Contains(r.Message, "b:3306 would have too few semi-sync replicas (0")
	}) {
		t.Errorf("the refusals are %v", d.Refusals)
	}
	b = primary("a").replica("b").replica("c").replica("d", delay(time.Hour), lag(time.Hour)).semiSync(1).semi("d", deaf).
		kill("a").begin().until(t, failover.CommitRoute)
	for _, stage := range plan.Remaining(b.assessed()) {
		for _, s := range stage {
			if s.Act == failover.Repoint && s.Target == at("d") && s.SemiSync.Replica {
				t.Errorf("%s as one that acknowledges", s)
			}
		}
	}
}

// Operators must know before a failure that a failover would be refused.
func TestAnUnknownReplicaThatAcknowledgesIsAFinding(t *testing.T) {
	b := primary("a").replica("b").replica("c").semiSync(1).attached(3, "b", "c", "x")
	told := func() bool {
		return slices.ContainsFunc(diagnosis.Analyze(b.assessed()), func(f failover.Finding) bool {
			return f.Code == "UnlistedReplicaAcknowledges" && strings.Contains(f.Message,
				"unknown to Remora: x:3306. An unknown replica may have the only copy of some acknowledged transactions")
		})
	}
	if !told() {
		t.Errorf("found: %v", diagnosis.Analyze(b.assessed()))
	}
	if b.attached(2, "b", "c", "x"); told() {
		t.Error("one that acknowledges nothing is told of")
	}
}

// After a change to durability: async, a new replica must not wait for acknowledgements itself.
func TestWithAsyncNoReplicaWaitsForAcknowledgements(t *testing.T) {
	b := primary("a").replica("b").replica("c").policy(func(p *policy.Policy) { p.Durability = policy.Async })
	b.semi("b", func(s *topology.SemiSync) { s.SourceEnabled, s.SourceActive, s.Waiting, s.WaitCount = true, true, 1, 1 })
	steps := repair.Repairs(b.assessed())
	if len(steps) != 1 || steps[0].Act != failover.SetSemiSync || steps[0].Target != "b:3306" || steps[0].SemiSync.Source {
		t.Errorf("repairs: %v", steps)
	}
}

func TestAReplicaGetsNoReadsWhileARepairRestartsItsReceiver(t *testing.T) {
	b := three().semiSync(1).semi("b", func(s *topology.SemiSync) { s.ReplicaActive = false })
	route := &b.c.Snapshot.Route
	route.Readers = routing.ReadersOf(b.assessed())
	repair := repair.Repairs(b.assessed())[0]
	if !route.Serves(at("b")) || !routing.MustWithdrawReads(b.assessed(), repair) ||
		!routing.AwaitsWithdrawal(b.assessed(), repair) {
		t.Errorf("%s starts with the readers %+v", repair, route.Readers)
	}
	route.Readers, route.Epoch, b.c.FirstSeen.Route = routing.ReadersOf(b.assessed(), repair), route.Epoch+1, noon
	if route.Serves(at("b")) || !route.Serves(at("c")) || !routing.AwaitsWithdrawal(b.assessed(), repair) {
		t.Errorf("%s starts before the proxies have the readers %+v", repair, route.Readers)
	}
	if b.c.FirstSeen.Route = noon.Add(-routing.WithdrawalWait); routing.AwaitsWithdrawal(b.assessed(), repair) {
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
		b := blockedFor(tt.blocked, policy.BlockedWait, "b").semi("a", func(s *topology.SemiSync) { s.Clients = 0 })
		src := &b.c.Snapshot.State(at("c")).Sources[0]
		src.Addr, src.IO, src.Delay = at("b"), topology.ThreadNo, topology.Duration(tt.delay)
		move := failover.Step{Act: failover.Repoint, Target: at("c"), Source: at("a")}
		if first := repair.Repairs(b.assessed()); len(first) > 0 && first[0].BlocksWrites {
			t.Errorf("%s: the first attempt may end sessions", name)
		}
		b.c.RepairAttempts = []failover.RepairAttempt{{Step: move.String(), Instance: at("c"), Count: 100,
			First: noon.Add(-time.Minute), Last: noon.Add(-time.Minute), Error: "timed out"}}
		steps := repair.Repairs(b.assessed())
		if got := len(steps) > 0 && steps[0].BlocksWrites && repair.Due(b.assessed(), steps[0]); got != tt.want {
			t.Errorf("%s: the repairs are %+v", name, steps)
		}
	}
}

func TestBlockedCommitsNameADowntimeThatPreventsTheRepair(t *testing.T) {
	b := primary("a").replica("b").semiSync(1).downtime("b").
		semi("a", func(s *topology.SemiSync) { s.Clients, s.Waiting = 0, 1 }).change("b", func(st *topology.State) {
		st.Sources[0].IO, st.Sources[0].IOErrno, st.Sources[0].IOError = topology.ThreadNo, 2003, "cannot connect"
	})
	if w := diagnosis.ClientWrites(b.assessed()); todo(w.Actions) != "end_downtime b:3306" {
		t.Errorf("%+v", w)
	}
}

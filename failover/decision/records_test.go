package decision

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/failover/topology"
)

// recorded stores in the case what the leader would record now.
func (b *build) recorded() *build {
	b.c.Claims, b.c.Records = b.assessed().NextClaims(), recordsAfter(&b.c)
	return b
}

// lists sets the semi-sync clients of primary a.
func (b *build) lists(names ...string) *build {
	return b.change("a", attachedTo(names...)).semi("a", func(s *topology.SemiSync) { s.Clients = len(names) })
}

// A failover under semi-sync needs the servers that may have acknowledged, by name.
func TestAFailoverNeedsTheServersThatMayHaveAcknowledged(t *testing.T) {
	stopped := threads(topology.ThreadNo, topology.ThreadNo)
	four := func(opts ...option) *build {
		return primary("a").replica("b").replica("c").replica("d", opts...).semiSync(1)
	}
	off := func(st *topology.State) { st.SemiSync.ReplicaEnabled = false }
	inactive := func(st *topology.State) { st.SemiSync = topology.SemiSync{} }
	dies := func(b *build, name string) *build { return b.kill(name).readAgo(name, time.Minute) }
	for name, tt := range map[string]struct {
		b       *build
		unknown string // empty: the failover starts
	}{
		"a stopped replica does not replace a missing one": {dies(four(stopped).lists("b", "c"), "b").kill("a"), "b"},
		"a replica that the primary no longer lists":       {dies(four().lists("c", "d"), "b").kill("a"), ""},
		"it has acknowledged what the others lack": {dies(four().lists("c", "d"), "b").
			change("a", func(st *topology.State) {
				st.Executed, st.Recent = gtid.MustParse("0-1-101"), gtid.MustParse("0-1-(101)")
			}).
			recorded().kill("a"), "b"},
		"a stopped replica dies with the primary": {four(stopped).lists("b", "c").recorded().kill("a", "d"), ""},
		"the variable is off, but the receiver still acknowledges": {four(delay(time.Hour)).onMySQL().lists("b", "c", "d").
			change("d", off).recorded().kill("a", "d"), "d"},
		"its receiver has restarted since": {four(delay(time.Hour)).onMySQL().lists("b", "c").change("d", inactive).recorded().kill("a", "d"), ""},
		"Remora has just let it acknowledge": {dies(four(stopped).lists("b", "c"), "d").with(func(c *failover.Case) {
			c.PendingStatements = []failover.PendingStatement{{Instance: at("d")}}
		}).recorded().kill("a"), "d"},
		"the ledger has missed it, but the primary lists it": {dies(four().lists("b", "c", "d"), "d").
			ledger(at("d"), func(r *failover.Record) { r.Acks = failover.Acks{} }).kill("a"), "d"},
		"a commit waits for its second acknowledgement": {dies(primary("a").replica("b").replica("c").replica("d").replica("e").replica("f").
			onMySQL().semiSync(2).lists("c", "d", "e", "f").semi("a", func(s *topology.SemiSync) { s.Waiting = 1 }),
			"b").recorded().kill("a", "c"), "b"},
	} {
		d := Examine(tt.b.assessed()).Decision
		isNamed := slices.ContainsFunc(d.Refusals, func(r failover.Refusal) bool {
			return r.Rule == "durability" && strings.Contains(r.Message, string(at(tt.unknown)))
		})
		if (d.Intent == nil) != (tt.unknown != "") || isNamed != (tt.unknown != "") {
			t.Errorf("%s: %s", name, d.Message)
		}
	}
}

func TestARepairRestartsAReceiverThatStillAcknowledges(t *testing.T) {
	b := primary("a").replica("b").replica("c").replica("d", delay(time.Hour)).onMySQL().semiSync(1).
		change("d", func(st *topology.State) { st.SemiSync.ReplicaEnabled = false })
	if got := failover.Stage(Examine(b.assessed()).Repairs).String(); got != "set semi-sync on d:3306 (off)" {
		t.Errorf("the repairs are %q", got)
	}
}

// A transaction is errant if later readings of the primary lack it, whatever origin it claims.
func TestATransactionThatClaimsThePrimaryIsErrant(t *testing.T) {
	const claimed = "0-1-100,7-1-1"
	three := func() *build { return primary("a").replica("b").replica("c", has("0-1-100", claimed)) }
	later := func(b *build) *build { return b.recorded().pass(5 * time.Second) }
	for name, tt := range map[string]struct {
		b      *build
		errant string
	}{
		"the replica was just read later":         {three().recorded().pass(time.Second), ""},
		"later readings lack it":                  {later(three()), "7-1-1"},
		"a later reading has it":                  {later(three()).change("a", executed(claimed)), ""},
		"the later reading is a delayed report":   {later(three()).change("a", func(st *topology.State) { st.Uptime = topology.Duration(time.Hour) }), ""},
		"the primary has restarted":               {later(three()).change("a", func(st *topology.State) { st.Boot = "2" }), ""},
		"the primary has lost it":                 {later(three()).change("a", func(st *topology.State) { st.Lost = gtid.MustParse("7-1-1") }), ""},
		"all replicas have it":                    {later(three().change("b", executed(claimed))), ""},
		"it is the only replica":                  {later(primary("a").replica("c", has("0-1-100", claimed))), "7-1-1"},
		"it is recorded, and the primary is dead": {later(three()).recorded().kill("a"), "7-1-1"},
		"it was reverted":                         {later(three()).recorded().change("c", executed("0-1-100")), ""},
	} {
		f := tt.b.assessed()
		if got := f.Server(at("c")).Errant.String(); got != tt.errant {
			t.Errorf("%s: errant is %q", name, got)
		}
	}
	b := later(three().semiSync(1).replica("d")).recorded().kill("a")
	if v := Examine(b.assessed()); v.Decision.Intent == nil || strings.Contains(fmt.Sprint(v.Plan), "to c:3306") {
		t.Errorf("%s: %v", v.Decision.Message, v.Plan)
	}
	b = later(three()).recorded().change("a", executed(claimed)).recorded()
	if list := b.c.Records.Doubts(); len(list) != 1 || list[0].Reason != failover.GTIDWasClaimed {
		t.Errorf("after the primary has used the GTID: %+v", list)
	}
}

// A history that becomes shorter without a restart is a suspicion. Heartbeats end it.
func TestAMeasurementEndsASuspicion(t *testing.T) {
	deleted := func(inRestart bool) *build {
		return primary("a", with(func(st *topology.State) {
			st.Lost, st.LostInRestart = gtid.MustParse("5-1-9"),
				inRestart
		})).
			replica("b", has("0-1-100,5-1-9", "0-1-100,5-1-9")).recorded().pass(2 * time.Second)
	}
	measured := func(b *build, written time.Duration, lag time.Duration) *build {
		b.c.Heartbeats = failover.Heartbeats{Primary: at("a"), Replicas: []failover.ReplicaHeartbeat{{Instance: at("b"),
			At: noon.Add(time.Second), Written: noon.Add(written), Lag: topology.Duration(lag)}}}
		return b.recorded().recorded()
	}
	for name, tt := range map[string]struct {
		b       *build
		isEnded bool
	}{
		"nothing is measured":                  {deleted(false).recorded(), false},
		"it has a later heartbeat":             {measured(deleted(false), time.Millisecond, 0), true},
		"it has only earlier heartbeats":       {measured(deleted(false), -time.Millisecond, 0), false},
		"it lacks the later heartbeat":         {measured(deleted(false), time.Millisecond, time.Second), false},
		"the primary has used the GTIDs again": {measured(deleted(false).change("a", executed("0-1-100,5-1-9")), time.Millisecond, 0), false},
		"a restart has lost the rows":          {measured(deleted(true), time.Millisecond, 0), false},
	} {
		if v := Examine(tt.b.assessed()); v.Decision.Intent != nil || (v.State == failover.StateHealthy) != tt.isEnded {
			t.Errorf("%s: %s", name, v.Decision.Message)
		}
	}
}

// ProxySQL shuns replicas by its own limits. The primary then takes the reads.
func TestThePrimaryReadsIfAProxyShunsAllReplicas(t *testing.T) {
	b := primary("a").replica("b").replica("c")
	for n, name := range []string{"b", "c"} {
		p := &b.c.Snapshot.Proxies[1]
		p.Failures = append(p.Failures, topology.ServerFailure{Server: at(name), Shunned: true, Lagged: true})
		if got := (topology.Route{Readers: routing.ReadersOf(b.assessed())}).Serves(at("a")); got != (n == 1) {
			t.Errorf("with %d shunned replicas, the primary reads: %t", n+1, got)
		}
	}
}

func TestAFinalErrorEndsTheAttemptsToClone(t *testing.T) {
	b := primary("a").orphan("c").onMySQL().policy(func(p *policy.Policy) { p.Rejoin = policy.RejoinClone }).
		ledger(at("c"), func(r *failover.Record) {
			r.Cloning = &failover.Cloning{Donor: at("b"), Since: noon.Add(-time.Minute)}
		})
	step := Examine(b.assessed()).Repairs[0]
	b.c.RepairAttempts = []failover.RepairAttempt{{Step: step.String(), Instance: step.Target, Count: 1, First: noon,
		Last: noon, Error: "access denied", Solution: "grant the privileges"}}
	if again := Examine(assess.Of(&b.pass(time.Minute).c)).Repairs; step.Act != failover.Clone || len(again) > 0 {
		t.Errorf("after %q failed, the repairs are %v", step, again)
	}
}

// A doubt belongs to the record that has it, also after the server has got another address.
func TestADoubtFollowsItsServer(t *testing.T) {
	b := three().ledger(at("b"), func(r *failover.Record) {
		r.Doubts = []failover.Doubt{{Instance: at("c"), Primary: at("a"), Reason: failover.LogWasClosed, Since: noon}}
	})
	if c := b.assessed(); !c.Server(at("b")).IsDoubted() || c.Server(at("c")).IsDoubted() {
		t.Errorf("doubts: %+v", b.c.Records.Doubts())
	}
	b.c.Records = recordsAfter(&b.c)
	if changed := b.assessed().ChangedRecords(); len(changed) > 0 {
		t.Errorf("the records change again: %+v", changed)
	}
}

const firstUUID = "aaaaaaaa-0000-0000-0000-000000000001"

// withUUIDs turns the cluster into one of MySQL servers that have 100 transactions of the primary.
func (b *build) withUUIDs() *build {
	for n, i := range b.onMySQL().c.Snapshot.Instances {
		executed(firstUUID + ":1-100")(i.State)
		i.State.Connections, i.State.ServerUUID = 20, fmt.Sprintf("aaaaaaaa-0000-0000-0000-%012d", n+1)
	}
	return b
}

func TestOrdinaryEventsLeaveAFailoverPossible(t *testing.T) {
	semi := func() *build { return three().semiSync(1) }
	reboot := func(st *topology.State) { st.Boot, st.ObservedUptime = "2", topology.Duration(5*time.Second) }
	anonymous := func(st *topology.State) { st.Replicas = []topology.Addr{"", ""} }
	oldDomain := has("0-1-100,5-1-9", "0-1-100,5-1-9")
	for name, b := range map[string]*build{
		"a receiver stops after the primary, which had a consumer": semi().change("a", attachedTo("b", "c", "x")).
			recorded().kill("a").change("c", func(st *topology.State) {
			st.Sources[0].IO, st.Sources[0].IOError, st.SemiSync.ReplicaActive = topology.ThreadNo, "", false
		}),
		"a replica of a replica restarts": semi().replica("d", under("c")).change("a", anonymous).recorded().kill("a").
			change("d", reboot),
		"gtid: declarative, and a replica has restarted": three().withUUIDs().semiSync(1).lists("b", "c").
			policy(func(p *policy.Policy) { p.GTID = policy.GTIDDeclarative }).
			change("a", executed(firstUUID+":1-100,bbbbbbbb-0000-0000-0000-000000000001:1-5")).change("b", reboot).
			recorded().pass(time.Hour).recorded().kill("a"),
		"only a new replica lacks a domain that the primary has deleted": primary("a").replica("b", oldDomain).
			replica("c", oldDomain).replica("d").semiSync(1).lists("b", "c", "d").recorded().pass(5 * time.Second).
			recorded().kill("a"),
	} {
		if d := Examine(b.assessed()).Decision; d.Intent == nil {
			t.Errorf("%s: %s", name, d.Message)
		}
	}
}

func TestACommitThatWaitsIsNotErrant(t *testing.T) {
	b := three().withUUIDs().semiSync(2).lists("b").semi("a", func(s *topology.SemiSync) { s.Waiting = 1 }).kill("c").
		change("b", func(st *topology.State) {
			st.Executed, st.Sources[0].Received = gtid.MustParse(firstUUID+":1-101"), gtid.Set{}
		})
	if errant := b.recorded().pass(5 * time.Second).recorded().c.Records.Of(at("b")).Errant; !errant.Empty() {
		t.Errorf("%s is errant", errant)
	}
}

func TestAnAcknowledgerIsRecordedWhileThePrimaryCannotBeRead(t *testing.T) {
	b := three().semiSync(1).lists("c").ledger(at("b"), func(r *failover.Record) { r.Acks = failover.Acks{} })
	b.inst("a").Reach = topology.Stuck
	if !b.recorded().c.Records.Of(at("b")).Acks.May {
		t.Error("b acknowledges, but is not recorded")
	}
}

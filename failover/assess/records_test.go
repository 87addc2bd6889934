package assess_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/scene"
)

// A failover under semi-sync needs the servers that may have acknowledged, by name.
func TestAFailoverNeedsTheServersThatMayHaveAcknowledged(t *testing.T) {
	stopped := scene.Threads(topology.ThreadNo, topology.ThreadNo)
	four := func(opts ...scene.Option) *scene.Builder {
		return scene.Primary("a").Replica("b").Replica("c").Replica("d", opts...).SemiSync(1)
	}
	off := func(st *topology.State) { st.SemiSync.ReplicaEnabled = false }
	inactive := func(st *topology.State) { st.SemiSync = topology.SemiSync{} }
	dies := func(b *scene.Builder, name string) *scene.Builder { return b.Kill(name).ReadAgo(name, time.Minute) }
	for name, tt := range map[string]struct {
		b       *scene.Builder
		unknown string // empty: the failover starts
	}{
		"a stopped replica does not replace a missing one": {dies(four(stopped).Lists("b", "c"), "b").Kill("a"), "b"},
		"a replica that the primary no longer lists":       {dies(four().Lists("c", "d"), "b").Kill("a"), ""},
		"it has acknowledged what the others lack": {dies(four().Lists("c", "d"), "b").
			Change("a", func(st *topology.State) {
				st.Executed, st.Recent = gtid.MustParse("0-1-101"), gtid.MustParse("0-1-(101)")
			}).
			Recorded().Kill("a"), "b"},
		"a stopped replica dies with the primary": {four(stopped).Lists("b", "c").Recorded().Kill("a", "d"), ""},
		"the variable is off, but the receiver still acknowledges": {four(scene.Delay(time.Hour)).OnMySQL().
			Lists("b", "c", "d").
			Change("d", off).Recorded().Kill("a", "d"), "d"},
		"its receiver has restarted since": {four(scene.Delay(time.Hour)).OnMySQL().Lists("b", "c").Change("d", inactive).
			Recorded().Kill("a", "d"), ""},
		"Remora has just let it acknowledge": {dies(four(stopped).Lists("b", "c"), "d").With(func(c *model.Input) {
			c.PendingStatements = []model.PendingStatement{{Server: scene.At("d")}}
		}).Recorded().Kill("a"), "d"},
		"the ledger has missed it, but the primary lists it": {dies(four().Lists("b", "c", "d"), "d").
			Ledger(scene.At("d"), func(r *model.Record) { r.Acks = model.Acks{} }).Kill("a"), "d"},
		"a commit waits for its second acknowledgement": {dies(scene.Primary("a").Replica("b").Replica("c").Replica("d").
			Replica("e").Replica("f").
			OnMySQL().SemiSync(2).Lists("c", "d", "e", "f").ChangeSemiSync("a", func(s *topology.SemiSync) { s.Waiting = 1 }),
			"b").Recorded().Kill("a", "c"), "b"},
	} {
		d := explain.Examine(tt.b.Assessed()).Decision
		isNamed := slices.ContainsFunc(d.Refusals, func(r model.Refusal) bool {
			return r.Rule == "durability" && strings.Contains(r.Message, string(scene.At(tt.unknown)))
		})
		if (d.Intent == nil) != (tt.unknown != "") || isNamed != (tt.unknown != "") {
			t.Errorf("%s: %s", name, d.Message)
		}
	}
}

// A transaction is errant if later readings of the primary lack it, whatever origin it claims.
func TestATransactionThatClaimsThePrimaryIsErrant(t *testing.T) {
	const claimed = "0-1-100,7-1-1"
	three := func() *scene.Builder {
		return scene.Primary("a").Replica("b").Replica("c", scene.Has("0-1-100", claimed))
	}
	later := func(b *scene.Builder) *scene.Builder { return b.Recorded().Pass(5 * time.Second) }
	for name, tt := range map[string]struct {
		b      *scene.Builder
		errant string
	}{
		"the replica was just read later": {three().Recorded().Pass(time.Second), ""},
		"later readings lack it":          {later(three()), "7-1-1"},
		"a later reading has it":          {later(three()).Change("a", scene.Executed(claimed)), ""},
		"the later reading is a delayed report": {later(three()).Change("a", func(st *topology.State) {
			st.Uptime = topology.Duration(time.Hour)
		}), ""},
		"the primary has restarted": {later(three()).Change("a", func(st *topology.State) { st.Boot = "2" }),
			""},
		"the primary has lost it": {later(three()).Change("a", func(st *topology.State) {
			st.Lost = gtid.MustParse("7-1-1")
		}), ""},
		"all replicas have it": {later(three().Change("b", scene.Executed(claimed))), ""},
		"it is the only replica": {later(scene.Primary("a").Replica("c", scene.Has("0-1-100", claimed))),
			"7-1-1"},
		"it is recorded, and the primary is dead": {later(three()).Recorded().Kill("a"), "7-1-1"},
		"it was reverted":                         {later(three()).Recorded().Change("c", scene.Executed("0-1-100")), ""},
	} {
		f := tt.b.Assessed()
		if got := f.Server(scene.At("c")).Errant.String(); got != tt.errant {
			t.Errorf("%s: errant is %q", name, got)
		}
	}
	b := later(three().SemiSync(1).Replica("d")).Recorded().Kill("a")
	if v := explain.Examine(b.Assessed()); v.Decision.Intent == nil || strings.Contains(fmt.Sprint(v.Plan), "to c:3306") {
		t.Errorf("%s: %v", v.Decision.Message, v.Plan)
	}
	b = later(three()).Recorded().Change("a", scene.Executed(claimed)).Recorded()
	if list := b.Case.Records.Taints(); len(list) != 1 || list[0].Reason != model.GTIDWasClaimed {
		t.Errorf("after the primary has used the GTID: %+v", list)
	}
}

// A history that becomes shorter without a restart is a suspicion. Heartbeats end it.
func TestAMeasurementEndsASuspicion(t *testing.T) {
	deleted := func(inRestart bool) *scene.Builder {
		return scene.Primary("a", scene.With(func(st *topology.State) {
			st.Lost, st.LostInRestart = gtid.MustParse("5-1-9"),
				inRestart
		})).
			Replica("b", scene.Has("0-1-100,5-1-9", "0-1-100,5-1-9")).Recorded().Pass(2 * time.Second)
	}
	measured := func(b *scene.Builder, written time.Duration, lag time.Duration) *scene.Builder {
		b.Case.Heartbeats = model.Heartbeats{Primary: scene.At("a"),
			Replicas: []model.ReplicaHeartbeat{{Server: scene.At("b"),
				At: scene.Noon.Add(time.Second), Written: scene.Noon.Add(written), Lag: topology.Duration(lag)}}}
		return b.Recorded().Recorded()
	}
	for name, tt := range map[string]struct {
		b       *scene.Builder
		isEnded bool
	}{
		"nothing is measured":            {deleted(false).Recorded(), false},
		"it has a later heartbeat":       {measured(deleted(false), time.Millisecond, 0), true},
		"it has only earlier heartbeats": {measured(deleted(false), -time.Millisecond, 0), false},
		"it lacks the later heartbeat":   {measured(deleted(false), time.Millisecond, time.Second), false},
		"the primary has used the GTIDs again": {measured(deleted(false).Change("a", scene.Executed("0-1-100,5-1-9")),
			time.Millisecond, 0), false},
		"a restart has lost the rows": {measured(deleted(true), time.Millisecond, 0), false},
	} {
		if v := explain.Examine(tt.b.Assessed()); v.Decision.Intent != nil ||
			(v.State == model.StateHealthy) != tt.isEnded {
			t.Errorf("%s: %s", name, v.Decision.Message)
		}
	}
}

// A taint belongs to the record that has it, also after the server has got another address.
func TestATaintFollowsItsServer(t *testing.T) {
	b := scene.Three().Ledger(scene.At("b"), func(r *model.Record) {
		r.Taints = []model.Taint{{Server: scene.At("c"), Primary: scene.At("a"), Reason: model.LogWasClosed,
			Since: scene.Noon}}
	})
	if c := b.Assessed(); !c.Server(scene.At("b")).IsTainted() || c.Server(scene.At("c")).IsTainted() {
		t.Errorf("taints: %+v", b.Case.Records.Taints())
	}
	b.Case.Records = scene.RecordsAfter(&b.Case)
	if changed := b.Assessed().ChangedRecords(); len(changed) > 0 {
		t.Errorf("the records change again: %+v", changed)
	}
}

const firstUUID = "aaaaaaaa-0000-0000-0000-000000000001"

// withUUIDs turns the cluster into one of MySQL servers that have 100 transactions of the primary.
func withUUIDs(b *scene.Builder) *scene.Builder {
	for n, i := range b.OnMySQL().Case.Snapshot.Servers {
		scene.Executed(firstUUID + ":1-100")(i.State)
		i.State.Connections, i.State.ServerUUID = 20, fmt.Sprintf("aaaaaaaa-0000-0000-0000-%012d", n+1)
	}
	return b
}

func TestOrdinaryEventsLeaveAFailoverPossible(t *testing.T) {
	semi := func() *scene.Builder { return scene.Three().SemiSync(1) }
	reboot := func(st *topology.State) { st.Boot, st.ObservedUptime = "2", topology.Duration(5*time.Second) }
	anonymous := func(st *topology.State) { st.Replicas = []topology.Addr{"", ""} }
	oldDomain := scene.Has("0-1-100,5-1-9", "0-1-100,5-1-9")
	for name, b := range map[string]*scene.Builder{
		"a receiver stops after the primary, which had a consumer": semi().Change("a", scene.AttachedTo("b", "c", "x")).
			Recorded().Kill("a").Change("c", func(st *topology.State) {
			st.Sources[0].IO, st.Sources[0].IOError, st.SemiSync.ReplicaActive = topology.ThreadNo, "", false
		}),
		"a replica of a replica restarts": semi().Replica("d", scene.Under("c")).Change("a", anonymous).Recorded().Kill("a").
			Change("d", reboot),
		"gtid: declarative, and a replica has restarted": withUUIDs(scene.Three()).SemiSync(1).Lists("b", "c").
			Policy(func(p *policy.Policy) { p.GTID = policy.GTIDDeclarative }).
			Change("a", scene.Executed(firstUUID+":1-100,bbbbbbbb-0000-0000-0000-000000000001:1-5")).Change("b", reboot).
			Recorded().Pass(time.Hour).Recorded().Kill("a"),
		"only a new replica lacks a domain that the primary has deleted": scene.Primary("a").Replica("b", oldDomain).
			Replica("c", oldDomain).Replica("d").SemiSync(1).Lists("b", "c", "d").Recorded().Pass(5 * time.Second).
			Recorded().Kill("a"),
	} {
		if d := explain.Examine(b.Assessed()).Decision; d.Intent == nil {
			t.Errorf("%s: %s", name, d.Message)
		}
	}
}

func TestACommitThatWaitsIsNotErrant(t *testing.T) {
	b := withUUIDs(scene.Three()).SemiSync(2).Lists("b").ChangeSemiSync("a", func(s *topology.SemiSync) { s.Waiting = 1 }).
		Kill("c").
		Change("b", func(st *topology.State) {
			st.Executed, st.Sources[0].Received = gtid.MustParse(firstUUID+":1-101"), gtid.Set{}
		})
	if errant := b.Recorded().Pass(5 * time.Second).Recorded().Case.Records.Of(scene.At("b")).Errant; !errant.Empty() {
		t.Errorf("%s is errant", errant)
	}
}

func TestAnAcknowledgerIsRecordedWhileThePrimaryCannotBeRead(t *testing.T) {
	b := scene.Three().SemiSync(1).Lists("c").Ledger(scene.At("b"), func(r *model.Record) { r.Acks = model.Acks{} })
	b.Inst("a").Reach = topology.Stuck
	if !b.Recorded().Case.Records.Of(scene.At("b")).Acks.May {
		t.Error("b acknowledges, but is not recorded")
	}
}

func TestAServerThatStartsWithoutReplicationIsNotStoppedByAPerson(t *testing.T) {
	b := scene.Primary("a").Replica("b", scene.Threads(topology.ThreadNo, topology.ThreadNo))
	b.Inst("b").State.Boot = "second"
	b.Ledger(scene.At("b"), func(r *model.Record) { r.BootID = "first" })
	for range 2 { // also after the ledger knows the new run
		if held := b.Assessed().Record(scene.At("b")).Held; held.Any() {
			t.Fatalf("%+v", held)
		}
		b.Case.Records = scene.RecordsAfter(&b.Case)
	}
}

func TestLeftReplicas(t *testing.T) {
	b := scene.Primary("b").Replica("a").Replica("c", scene.Under("a")).Replica("d").Replica("e", scene.Gone())
	b.Case.Intent = &model.Intent{
		ID: "main-9", Kind: model.KindFailover, From: scene.At("a"), To: scene.At("b"),
		Origin: model.Origin{Replicas: []topology.Addr{scene.At("b"), scene.At("c"), scene.At("d"), scene.At("e")}},
	}
	if got := b.Assessed().MissingReplicas(scene.At("b")); !slices.Equal(got,
		[]topology.Addr{scene.At("c"), scene.At("e")}) {
		t.Errorf("left: %v", got)
	}
}

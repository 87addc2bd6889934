package decision_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/test/scene"
)

func TestASwitchoverChecksAccountsAndDirectSessions(t *testing.T) {
	tested := func(onB []string, sessions ...model.PrivilegedSession) *scene.Builder {
		b := scene.Three().Ask(model.Request{Kind: model.KindSwitchover, To: scene.At("b")})
		b.Case.Snapshot.Proxies[0].Users = []string{"app"}
		b.Case.ServerTests = []model.ServerTest{{Server: scene.At("a"), At: scene.Noon,
			Accounts:   []string{"app", "old", "remora"},
			Privileged: sessions},
			{Server: scene.At("b"), At: scene.Noon, Accounts: onB}}
		return b
	}
	all := []string{"app", "remora"}
	unread := tested(all)
	unread.Case.ServerTests[0].HasOldSessions = true
	for rule, cases := range map[string][]*scene.Builder{
		"":                   {tested(all), tested(nil), tested(all, model.PrivilegedSession{User: "dba"})},
		"users":              {tested([]string{"remora"})},
		"privileged_session": {tested(all, model.PrivilegedSession{User: "ghost", Active: true}), unread},
	} {
		for _, b := range cases {
			if d := explain.Examine(b.Assessed()).Decision; (d.Intent == nil) != (rule != "") || (rule != "" &&
				d.Refusals[0].Rule != rule) {
				t.Errorf("want refusal %q: %s", rule, d.Message)
			}
		}
	}
}

func TestARestartWithoutSyncedCommitsIsRecordedAsAPossibleLoss(t *testing.T) {
	for _, unsynced := range []bool{true, false} {
		b := scene.Three().Change("a", func(st *topology.State) {
			st.Boot, st.ReadOnly, st.Uptime, st.MayLoseCommits = "2", true, topology.Duration(time.Minute), unsynced
		})
		v := explain.Examine(b.Assessed())
		in, _ := decision.OutageOf(b.Assessed(), &v)
		if (in != nil && (&model.Recovery{Intent: *in}).Loss().HasLoss) != unsynced {
			t.Errorf("unsynced: %v, the outage is %+v", unsynced, in)
		}
	}
}

func TestOnlyOneOfTwoReplicasWithTheSameIDIsMoved(t *testing.T) {
	b := scene.Three().Replica("d")
	b.Inst("d").State.ServerID = b.Inst("c").State.ServerID
	v := explain.Examine(assess.Of(&b.Kill("a").
		Ask(model.Request{Kind: model.KindFailover, Force: true, To: scene.At("b")}).Case))
	moved := slices.DeleteFunc(slices.Concat(v.Plan...), func(s model.Step) bool { return s.Kind != model.Repoint })
	if len(moved) != 1 {
		t.Errorf("the plan is %v", v.Plan)
	}
}

// A new leader has seen neither the drop nor the databases of the dead primary.
func TestNoFailoverIsAdvisedToAServerThatLacksADatabase(t *testing.T) {
	for _, holder := range []string{"a", "c"} {
		b := scene.Primary("a").Replica("b").Replica("c", scene.Gone()).SemiSync(1).Kill("a")
		b.Case.ServerTests = []model.ServerTest{
			{Server: scene.At(holder), Databases: []string{"admin", "mysql", "shop"}},
			{Server: scene.At("b"), Databases: []string{"mysql"}},
		}
		lacks := `b:3306 lacks "admin" and "shop" of the databases on ` + holder
		if got := explain.Examine(b.Assessed()).Writes; !strings.Contains(scene.ActionText(got.Actions), lacks) ||
			!strings.HasSuffix(scene.Actions(got.Actions), "read b:3306") {
			t.Errorf("%s has it: %+v", holder, got)
		}
		b.Ask(model.Request{Kind: model.KindFailover, Force: true, To: scene.At("b")})
		if loss := explain.Examine(b.Assessed()).Decision.Loss; !strings.Contains(strings.Join(loss, "; "), lacks) {
			t.Errorf("%s has it, and the expected loss is %q", holder, loss)
		}
	}
}

func TestNoCloneIsAdvisedForAReplicaThatCannotReachThePrimary(t *testing.T) {
	fullRelayLog := func(b *scene.Builder, i *topology.Server) {
		scene.Silent(time.Minute)(b, i)
		scene.SQLError("broken")(b, i)
	}
	for name, tt := range map[string]struct {
		change scene.Option
		want   string
	}{
		"its relay log may be full": {fullRelayLog, "remora server rejoin main b:3306 --clone"},
		"it receives":               {scene.Silent(0), "remora server rejoin main b:3306 --clone"},
		"it connects":               {scene.Threads(topology.ThreadConnecting, topology.ThreadYes), ""},
		"it is silent":              {scene.Silent(time.Minute), ""},
	} {
		b := scene.Primary("a").Replica("b", scene.Has("0-1-60", "0-1-60"), scene.Beats(time.Second), tt.change).SemiSync(1).
			Policy(func(p *policy.Policy) { p.Clone.Command = "clone" }).
			Change("a", func(st *topology.State) {
				st.LogGap = gtid.MustParse("0-1-(45..90)")
				st.SemiSync.Clients, st.SemiSync.Waiting, st.SemiSync.Stalled = 0, 1, topology.Duration(10*time.Second)
			})
		if w := explain.Examine(b.Assessed()).Writes; scene.Commands(w.Actions) != tt.want {
			t.Errorf("%s: %+v", name, w)
		}
	}
}

func TestOnlyABlockOfSomeSecondsIsAnOutage(t *testing.T) {
	for isOutage, before := range map[bool]model.Stopped{
		false: {Last: model.WritesPossible},
		true:  {Last: model.WritesImpossible, All: scene.Noon.Add(-4 * time.Second)},
	} {
		b := scene.Primary("a").Replica("b").Change("a", func(st *topology.State) { st.ReadOnly = true })
		b.Case.ObservedWriter.Since, b.Case.ObservedWriter.Writes = scene.Noon.Add(-time.Hour), before
		v := explain.Examine(b.Assessed())
		if in, _ := decision.OutageOf(b.Assessed(), &v); (in != nil) != isOutage {
			t.Errorf("after %+v, the outage is %+v", before, in)
		}
	}
}

func TestThePauseOfARecoveryIsNotAlsoAnOutage(t *testing.T) {
	for endedAgo, isOutage := range map[time.Duration]bool{time.Second: false, 4 * time.Second: true} {
		b := scene.Primary("a").Replica("b").Change("a", func(st *topology.State) { st.ReadOnly = true })
		b.Case.ObservedWriter.Writes = model.Stopped{Last: model.WritesImpossible, All: scene.Noon.Add(-time.Minute)}
		b.Case.Last = &model.Recovery{EndedAt: scene.Noon.Add(-endedAgo)}
		v := explain.Examine(b.Assessed())
		if in, _ := decision.OutageOf(b.Assessed(), &v); (in != nil) != isOutage {
			t.Errorf("%v after the recovery, the outage is %+v", endedAgo, in)
		}
	}
}

package decision_test

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/test/scene"
)

func TestReadiness(t *testing.T) {
	tested := func(name string, found model.ServerTest) func(*scene.Builder) {
		return func(b *scene.Builder) {
			found.Server, found.At, found.Preflight.At = scene.At(name), scene.Noon, scene.Noon
			b.Case.ServerTests[strings.Index("abc", name)] = found
		}
	}
	expired := model.ServerTest{Failure: "x509: certificate has expired"}
	both := func(found model.ServerTest) func(*scene.Builder) {
		return func(b *scene.Builder) { tested("b", found)(b); tested("c", found)(b) }
	}
	expires := func(in time.Duration) func(*scene.Builder) {
		return tested("b", model.ServerTest{Preflight: model.Preflight{
			Expiries: []model.Expiry{{Subject: "the password of repl", At: scene.Noon.Add(in)}}}})
	}
	unfenced := func(b *scene.Builder) {
		p := &b.Case.Snapshot.Proxies[0]
		p.Silent, p.Hung, p.OutlastsLease, p.Agent = true, true, true, true
	}
	async := func(b *scene.Builder) { b.Case.Policy.Durability = policy.Async }
	hook := func(h model.BlockingHook) func(*scene.Builder) {
		h.Name = "hook before_failover 1"
		return func(b *scene.Builder) { b.Case.BlockingHooks = []model.BlockingHook{h} }
	}
	for name, tt := range map[string]struct {
		change   func(*scene.Builder)
		want     model.ReadinessLevel
		words    string
		warnings int
	}{
		"semi_sync": {func(*scene.Builder) {}, model.ReadyWithoutLoss, "ready, without loss", 0},
		"async":     {async, model.ReadyWithLoss, "ready, but can lose transactions", 0},
		"not tested": {func(b *scene.Builder) { b.Case.ServerTests = b.Case.ServerTests[:2] }, model.ReadinessUnknown,
			"", 0},
		"manual":     {func(b *scene.Builder) { b.Case.Policy.Failover = policy.Manual }, model.ReadinessOff, "manual", 0},
		"no replica": {func(b *scene.Builder) { b.Kill("b", "c") }, model.NotReady, "cannot read", 0},

		"a setting can lose writes": {func(b *scene.Builder) { b.Inst("c").State.BinlogFormat = "STATEMENT" },
			model.ReadyWithLoss, "on c:3306, binlog_format is STATEMENT", 0},
		"a proxy repeats writes": {func(b *scene.Builder) { b.Case.Snapshot.Proxies[0].RepeatsWrites = "x is 1" },
			model.ReadyWithLoss, "can repeat writes: in the proxy on s1, x is 1", 0},
		"a proxy kills statements": {func(b *scene.Builder) { b.Case.Snapshot.Proxies[0].KillsOnDisconnect = true },
			model.ReadyWithLoss, "on s1's proxy, mysql-kill_backend_connection", 0},

		"new connections fail":          {both(expired), model.NotReady, "certificate has expired", 0},
		"they fail where commits wait":  {tested("c", expired), model.NotReady, "new connection to c:3306", 0},
		"they fail only on the primary": {tested("a", expired), model.ReadyWithoutLoss, "", 0},
		"the replication account is locked": {both(model.ServerTest{Replication: "locked"}), model.NotReady,
			"locked", 0},
		"a password expires in a week":  {expires(7 * 24 * time.Hour), model.ReadyWithoutLoss, "", 1},
		"a password expires in a month": {expires(30 * 24 * time.Hour), model.ReadyWithoutLoss, "", 0},

		"an acknowledger does not apply": {func(b *scene.Builder) {
			b.Replica("d", scene.Threads(topology.ThreadYes, topology.ThreadNo)).SemiSync(1).
				Tested("d", model.ServerTest{Preflight: model.Preflight{At: scene.Noon}})
		},
			model.ReadyWithoutLoss, "", 1},
		"the applier of a third acknowledger has failed": {func(b *scene.Builder) {
			b.Replica("d", scene.SQLError("an unknown error")).SemiSync(1).
				Tested("d", model.ServerTest{Preflight: model.Preflight{At: scene.Noon}})
		}, model.NotReady, "the applier of d:3306 has failed", 0},
		"a backup locks both replicas": {both(model.ServerTest{Write: "a lock", IsLocked: true}),
			model.ReadyWithoutLoss, "", 1},
		"writes fail on both replicas": {both(model.ServerTest{Write: "disk full"}), model.NotReady, "disk full", 0},
		"an application has other rights": {func(b *scene.Builder) {
			b.Case.Snapshot.Proxies[0].Users = []string{"app"}
			for n := range b.Case.ServerTests {
				b.Case.ServerTests[n].Preflight.Rights = map[string]uint16{"app": uint16(min(n, 1)), "other": uint16(n)}
			}
		}, model.ReadyWithoutLoss, "", 1},
		"the replicas lack a database": {func(b *scene.Builder) {
			both(model.ServerTest{Databases: []string{"mysql"}})(b)
			tested("a", model.ServerTest{Databases: []string{"mysql", "shop"}})(b)
		}, model.ReadyWithLoss, `lacks "shop"`, 0},
		"a possible donor refuses the replication account": {tested("b", model.ServerTest{Replication: "locked"}),
			model.NotReady, "only replica with the last commit", 0},
		"the appliers make no progress": {func(b *scene.Builder) {
			for _, name := range []string{"b", "c"} {
				scene.Has("0-1-100", "0-1-90")(b, b.Inst(name))
				b.Inst(name).State.Applier.StalledFor = topology.Duration(time.Minute)
			}
		}, model.ReadinessUnknown, "b:3306", 0},
		"a proxy allows no connection": {func(b *scene.Builder) {
			b.Case.Snapshot.Proxies[0].Rows = []topology.Row{{Name: scene.At("b"), Writer: true}}
		}, model.NotReady, "no connection", 0},
		"a proxy cannot be fenced": {func(b *scene.Builder) { async(b); unfenced(b) }, model.NotReady,
			"cannot fence", 0},
		"the durability fence replaces that": {func(b *scene.Builder) { unfenced(b); b.Case.Snapshot.Proxies[1].Agent = true },
			model.ReadyWithoutLoss, "", 0},
		"the only follower is still connecting": {func(b *scene.Builder) { scene.Source(b.Inst("c")).IO = topology.ThreadConnecting },
			model.ReadinessUnknown, "has not connected", 0},
		"all agents are silent": {unfenced, model.NotReady, "no agent reports", 0},
		"a hook has never run":  {hook(model.BlockingHook{}), model.ReadyWithoutLoss, "", 1},
		"a hook has failed":     {hook(model.BlockingHook{Error: "exit 1"}), model.NotReady, "exit 1", 0},
		"a hook has succeeded": {hook(model.BlockingHook{HasSucceeded: true}), model.ReadyWithoutLoss,
			"", 0},
		"the disk of a voter does not answer": {func(b *scene.Builder) { b.Leads("n1", "its disk hangs") },
			model.NotReady, "disk", 0},
	} {
		b := scene.Three().SemiSync(1)
		for _, server := range []string{"a", "b", "c"} {
			b.Tested(server, model.ServerTest{Preflight: model.Preflight{At: scene.Noon}})
		}
		tt.change(b)
		if r := explain.Examine(b.Assessed()).Readiness; r.Level != tt.want || !strings.Contains(r.Message, tt.words) ||
			len(r.Warnings) != tt.warnings {
			t.Errorf("%s: %+v", name, r)
		}
	}
}

func TestAFailedPreflightPreventsNoFailover(t *testing.T) {
	b := scene.Primary("a").Replica("b").Tested("b", model.ServerTest{Failure: "x509: certificate has expired"}).
		Kill("a")
	if d := explain.Examine(b.Assessed()).Decision; d.Intent == nil {
		t.Error(d.Message)
	}
}

// ahead simulates a primary with more transactions than its replicas had received at their last
// readings.
func ahead(b *scene.Builder) *scene.Builder {
	return b.Change("a", func(st *topology.State) { st.Executed = gtid.MustParse("0-1-120") })
}

// withBackup has a replica b with a stopped applier, which has received more than c. `earlier` is
// what it had some readings ago.
func withBackup(earlier string) *scene.Builder {
	return ahead(scene.Primary("a").Replica("b", scene.Has("0-1-102", "0-1-90"),
		scene.Threads(topology.ThreadYes, topology.ThreadNo),
		scene.With(func(st *topology.State) { st.Recent = gtid.MustParse("0-1-102").Subtract(gtid.MustParse(earlier)) })).
		Replica("c").SemiSync(1).Ledger(scene.At("b"), func(r *model.Record) { r.Held.Applier = true }))
}

func TestWhatPreventsTheNextFailover(t *testing.T) {
	deaf := scene.Threads(topology.ThreadNo, topology.ThreadYes)
	for name, tt := range map[string]struct {
		b    *scene.Builder
		want string // the rules
	}{
		"nothing":   {scene.Primary("a").Replica("b"), ""},
		"semi-sync": {scene.Primary("a").Replica("b").Replica("c").SemiSync(1), ""},
		"the primary was read after its replicas": {ahead(scene.Primary("a").Replica("b").Replica("c").SemiSync(1)), ""},
		"the same on MySQL": {ahead(scene.Primary("a").Replica("b").Replica("c").SemiSync(1).
			OnMySQL()), ""},
		"no replica receives that": {ahead(scene.Primary("a").Replica("b", deaf).Replica("c", deaf).
			SemiSync(1)), "durability"},
		"a replica in a backup was read later": {withBackup("0-1-99"), ""},
		"it has had more for some time":        {withBackup("0-1-101"), "durability"},
		"the policy": {scene.Primary("a").Replica("b").
			Policy(func(p *policy.Policy) { p.Failover = policy.Manual }), "manual"},
		"a downtime":            {scene.Primary("a").Replica("b").Downtime("a"), "primary_downtime"},
		"soon after a failover": {scene.Primary("a").Replica("b").After(time.Minute), "anti_flap"},
		"long after a failover": {scene.Primary("a").Replica("b").After(time.Hour), ""},
		"no replica":            {scene.Primary("a"), "no_candidate"},
		"all in downtime":       {scene.Primary("a").Replica("b").Downtime("b"), "no_candidate downtime"},
	} {
		t.Run(name, func(t *testing.T) {
			var rules []string
			held := explain.Examine(tt.b.Assessed()).Blockers
			for _, r := range held {
				rules = append(rules, r.Rule)
			}
			if got := strings.Join(rules, " "); got != tt.want {
				t.Errorf("%q, want %q: %+v", got, tt.want, held)
			}
		})
	}
}

func TestAnOutageWithoutALeaderIsTheTimeInWhichAllProxiesWereFenced(t *testing.T) {
	for name, tt := range map[string]struct {
		from, to time.Duration // of the fence on s2, before now; the others were fenced from 20 s to 5 s
		want     time.Duration
	}{
		"all were fenced":    {15 * time.Second, 4 * time.Second, 10 * time.Second},
		"only for a moment":  {6 * time.Second, 4 * time.Second, 0},
		"at different times": {time.Hour, 59 * time.Minute, 0},
	} {
		b := scene.Three()
		now := b.Case.Snapshot.TakenAt
		for n := range b.Case.Snapshot.Proxies {
			b.Case.Snapshot.Proxies[n].LastFence = topology.Period{From: now.Add(-20 * time.Second), To: now.Add(-5 * time.Second)}
		}
		b.Proxy("s2", func(p *topology.Proxy) { p.LastFence = topology.Period{From: now.Add(-tt.from), To: now.Add(-tt.to)} })
		var got time.Duration
		if in, _ := decision.OutageWithoutLeader(b.Assessed()); in != nil {
			got = in.LastBlocked.Sub(in.At)
		}
		if got != tt.want {
			t.Errorf("%s: %s, want %s", name, got, tt.want)
		}
	}
}

package decision_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/test/scene"
)

func ended(ago time.Duration, kind model.Kind, ack bool) *model.Recovery {
	r := &model.Recovery{Intent: model.Intent{ID: "main-5", Kind: kind}, Outcome: model.Succeeded,
		EndedAt: scene.Noon.Add(-ago)}
	if ack {
		r.Acknowledged = &model.Acknowledgement{By: "ann"}
	}
	return r
}

// neverRead adds a server that is in the ledger, but that no reporting sidecar has read.
func neverRead(b *scene.Builder, name string) *scene.Builder {
	i := b.Case.Snapshot.Server(scene.At(name))
	i.State, i.ReadAt = nil, time.Time{}
	return b
}

func TestAutomaticFailover(t *testing.T) {
	dead := func() *scene.Builder { return scene.Primary("a").Replica("b").Replica("c").Kill("a") }
	diverged := func() *scene.Builder {
		return scene.Primary("a").Replica("b", scene.Has("0-1-101,1-1-5", "0-1-101,1-1-5")).
			Replica("c", scene.Has("0-1-100,1-1-6", "0-1-100,1-1-6")).Kill("a")
	}
	tests := []struct {
		name    string
		b       *scene.Builder
		to      topology.Addr
		refused []string
	}{
		{"a dead primary", dead(), scene.At("b"), nil},
		{"a dead primary and a dead replica", scene.Primary("a").Replica("b").Replica("c").Kill("a", "b"), scene.At("c"),
			nil},
		{"a dead co-primary", scene.Ring().Kill("a"), scene.At("b"), nil},
		{"a healthy primary", scene.Primary("a").Replica("b"), "", nil},
		{"an unreachable primary", scene.Primary("a").Replica("b").Freeze("a", 0), "", nil},
		{"a primary without free connections", scene.Primary("a").Replica("b").Stuck("a", "Too many connections"), "", nil},
		{"all connections refused to one sidecar", scene.Primary("a").Replica("b").Unreachable("a", "s1"), "", nil},
		{"a read-only primary", scene.Primary("a", scene.With(func(st *topology.State) { st.ReadOnly = true })).Replica("b"),
			"", nil},
		{"nobody to promote", scene.Primary("a").Replica("b").Kill("a", "b"), "", []string{"no_candidate", "stale"}},
		{"the policy is manual", dead().Policy(func(p *policy.Policy) { p.Failover = policy.Manual }), "",
			[]string{"manual"}},
		{"the primary is in downtime", dead().Downtime("a"), "", []string{"primary_downtime"}},
		{"soon after a failover", dead().Last(ended(time.Minute, model.KindFailover, false)), "", []string{"anti_flap"}},
		{"a second failover without loss", chain(0), scene.At("b"), nil},
		{"the fourth one within the period", chain(9 * time.Minute), "", []string{"anti_flap"}},
		{"the fourth one after the period", chain(11 * time.Minute), scene.At("b"), nil},
		{"soon after a failover that was acknowledged", dead().Last(ended(time.Minute, model.KindFailover, true)),
			scene.At("b"), nil},
		{"long after a failover", dead().Last(ended(time.Hour, model.KindFailover, false)), scene.At("b"), nil},
		{"soon after a switchover", dead().Last(ended(time.Minute, model.KindSwitchover, false)), scene.At("b"), nil},
		{"diverged replicas", diverged(), "", []string{"divergent"}},
		{"all lag and the policy fails", scene.Primary("a").Replica("b", scene.Lag(time.Minute)).Kill("a").
			Change("b", func(st *topology.State) { st.Sources[0].Lag = new(topology.Duration(time.Minute)) }).
			Policy(func(p *policy.Policy) { p.Lag.IfAllLagging = policy.WhenAllFail }), "", []string{"no_candidate", "lag"}},
		{"Group Replication", scene.Primary("a", scene.With(func(st *topology.State) { st.Group = "group_replication" })).
			Replica("b").Kill("a"), "", []string{"member"}},
		{"semi-sync, all replicas readable", scene.Primary("a").Replica("b").Replica("c").SemiSync(1).Kill("a"),
			scene.At("b"), nil},
		{"semi-sync, the one that died may have acknowledged", scene.Primary("a").Replica("b").Replica("c").Replica("d").
			SemiSync(1).Kill("a", "d"), "", []string{"durability"}},
		{"semi-sync, the one that died was gone before", readBefore(scene.Primary("a").Replica("b").Replica("c").
			Replica("d").SemiSync(1).
			Lists("b", "c").Kill("a", "d"), "d"), scene.At("b"), nil},
		{"semi-sync, one that nobody in this term has read may have acknowledged", neverRead(scene.Primary("a").
			Replica("b").Replica("c").Replica("d").SemiSync(1).Kill("a", "d"), "d"), "", []string{"durability"}},
		{"semi-sync, one was never read, and all that acknowledged are",
			neverRead(scene.Primary("a").Replica("b").Replica("c").Replica("d").SemiSync(1).
				Lists("b", "c").Kill("a", "d"), "d"), scene.At("b"), nil},
		{"semi-sync, one of another cluster may have acknowledged", scene.Primary("a").Replica("b").Replica("c").
			SemiSync(1).Attached(3, "b", "c", "x").Kill("a"), "", []string{"durability"}},
		{"semi-sync, one without an address", scene.Primary("a").Replica("b").Replica("c").SemiSync(1).
			Attached(3, "b", "c", "").Kill("a"), "", []string{"durability"}},
		{"semi-sync, two acknowledge each commit, and all known are read", scene.Primary("a").Replica("b").Replica("c").
			Replica("d").OnMySQL().SemiSync(2).Attached(4, "b", "c", "d", "x").Kill("a"), scene.At("b"), nil},
		{"semi-sync, it reads the log and acknowledges nothing", scene.Primary("a").Replica("b").Replica("c").SemiSync(1).
			Attached(2, "b", "c", "x").Kill("a"), scene.At("b"), nil},
		{"semi-sync, what it holds is given up", scene.Primary("a").Replica("b").Replica("c").SemiSync(1).
			Attached(3, "b", "c", "x").Rule("x", policy.ServerRule{Ignore: true}).Kill("a"), scene.At("b"), nil},
		{"an empty server", scene.Primary("a").Replica("b", scene.Has("", "")).Kill("a"), "",
			[]string{"no_candidate", "empty"}},
		{"a server without data", scene.Primary("a").Replica("b").Emptied("b").Kill("a"), "",
			[]string{"no_candidate", "clone"}},
		{"an empty cluster", scene.Primary("a", scene.Has("", "")).Replica("b", scene.Has("", "")).Kill("a"), scene.At("b"),
			nil},
		{"semi-sync, an errant one received more", scene.Primary("a").
			Replica("b", scene.Has("0-1-100,0-2-101", "0-1-100,0-2-101")).Replica("c", scene.Has("0-1-99", "0-1-99")).
			Replica("d", scene.Has("0-1-99", "0-1-99")).SemiSync(1).Kill("a"), "", []string{"durability"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			d := scene.Decide(tt.b)
			to := topology.Addr("")
			if d.Intent != nil {
				to = d.Intent.To
			}
			if to != tt.to || !slices.Equal(scene.Refused(d), tt.refused) {
				t.Errorf("%s\nto %q, refused by %q; want to %q, refused by %q", d.Message, to, scene.Refused(d), tt.to, tt.refused)
			}
			for _, r := range d.Refusals {
				if r.Message == "" || r.Remedy == "" {
					t.Errorf("a refusal without words: %+v", r)
				}
			}
		})
	}
}

func readBefore(b *scene.Builder, name string) *scene.Builder {
	b.Inst(name).ReadAt = scene.Noon.Add(-time.Minute)
	return b
}

func TestTheAutomaticIntentIsDeterministic(t *testing.T) {
	in := scene.Decide(scene.Primary("a").Replica("b").Replica("c").Kill("a")).Intent
	if in.ID != "main-12" || in.At != scene.Noon || !in.Deadline.IsZero() || in.Code != "DeadMaster" ||
		in.From != scene.At("a") ||
		len(in.Evidence) == 0 {
		t.Errorf("%+v", in)
	}
}

func TestOnlyOneRecoveryIsOpen(t *testing.T) {
	b := scene.Primary("a").Replica("b").Replica("c").Orphan("d", scene.Writable()).Kill("a").Begin()
	for _, r := range []*model.Request{nil, {ID: "r2", Kind: model.KindFailover},
		{ID: "r2", Kind: model.KindSwitchover}} {
		b.Case.Request = r
		d := scene.Decide(b)
		if d.Intent != nil || (r != nil && !slices.Equal(scene.Refused(d), []string{"open_intent"})) {
			t.Errorf("%+v begins %+v, refused by %q", r, d.Intent, scene.Refused(d))
		}
	}
	if repair.Repairs(b.Assessed()) != nil {
		t.Error("repairs while an intent is open")
	}
}

func TestRequestedFailover(t *testing.T) {
	force := model.Request{ID: "r1", Kind: model.KindFailover, Force: true, By: "ann"}
	to := func(name string) model.Request { r := force; r.To = scene.At(name); return r }
	tests := []struct {
		name    string
		b       *scene.Builder
		to      topology.Addr
		refused []string
	}{
		{"the failover of a healthy primary needs force", scene.Primary("a").Replica("b").
			Ask(model.Request{ID: "r1", Kind: model.KindFailover}), "", []string{"alive"}},
		{"forced", scene.Primary("a").Replica("b").Ask(force), scene.At("b"), nil},
		{"it ignores the anti-flap period, a manual policy and a downtime", scene.Primary("a").Replica("b").Kill("a").
			Downtime("a").Last(ended(time.Minute, model.KindFailover, false)).Policy(func(p *policy.Policy) {
			p.Failover = policy.Manual
		}).Ask(model.Request{ID: "r1", Kind: model.KindFailover}), scene.At("b"), nil},
		{"force overrides must_not", scene.Primary("a").Replica("b").Rule("b", policy.ServerRule{Promotion: policy.MustNot}).
			Ask(force), scene.At("b"), nil},
		{"force does not promote a server without a binary log", scene.Primary("a").Replica("b",
			scene.With(func(st *topology.State) { st.LogBin = false })).Ask(force), "", []string{"no_candidate", "log_bin"}},
		{"diverged replicas, and the request has no target", scene.Primary("a").
			Replica("b", scene.Has("0-1-101,1-1-5", "0-1-101,1-1-5")).Replica("c", scene.Has("0-1-100,1-1-6", "0-1-100,1-1-6")).
			Kill("a").Ask(force), "", []string{"divergent"}},
		{"diverged replicas, and the request has a target", scene.Primary("a").
			Replica("b", scene.Has("0-1-101,1-1-5", "0-1-101,1-1-5")).Replica("c", scene.Has("0-1-100,1-1-6", "0-1-100,1-1-6")).
			Kill("a").Ask(to("c")), scene.At("c"), nil},
		{"the target fetches what it is missing from another replica", scene.Primary("a").Replica("b").
			Replica("c", scene.Has("0-1-90", "0-1-90")).Kill("a").Ask(to("c")), scene.At("c"), nil},
		{"the target is the primary", scene.Primary("a").Replica("b").Ask(to("a")), "", []string{"target"}},
		{"the target is unknown", scene.Primary("a").Replica("b").Ask(to("z")), "", []string{"target"}},
		{"the request is repeated", scene.Primary("a").Replica("b").
			Last(&model.Recovery{Intent: model.Intent{ID: "r1"}, Outcome: model.Succeeded}).Ask(force), "",
			[]string{"request"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			d := scene.Decide(tt.b)
			got := topology.Addr("")
			if d.Intent != nil {
				got = d.Intent.To
			}
			if got != tt.to || !slices.Equal(scene.Refused(d), tt.refused) {
				t.Errorf("%s\nto %q, refused by %q; want to %q, refused by %q", d.Message, got, scene.Refused(d), tt.to, tt.refused)
			}
		})
	}
}

func TestAForcedFailoverReportsTheExpectedLoss(t *testing.T) {
	b := scene.Primary("a").Replica("b", scene.Has("0-1-90", "0-1-90")).Kill("a").
		Ask(model.Request{ID: "r1", Kind: model.KindFailover, Force: true})
	b.Inst("a").ReadAt = scene.Noon.Add(-3 * time.Second)
	want := []string{
		"b:3306 has not received 10 transactions that primary a:3306 (last seen 3.0 s ago) executed: 0-1-(91..100)",
		"primary a:3306 may have committed more writes since Remora last read its status 3.0 s ago",
	}
	if got := scene.Decide(b).Loss; !slices.Equal(got, want) {
		t.Errorf("loss %q\nwant %q", got, want)
	}
}

func TestSwitchoverChecks(t *testing.T) {
	ask := model.Request{ID: "r1", Kind: model.KindSwitchover, To: scene.At("b")}
	force := ask
	force.Force = true
	fine := func() *scene.Builder { return scene.Primary("a").Replica("b").Replica("c") }
	tests := []struct {
		name  string
		b     *scene.Builder
		unmet []string
		begun bool
	}{
		{"all is well", fine().Ask(ask), nil, true},
		{"the anti-flap period does not matter", fine().Last(ended(time.Minute, model.KindFailover, false)).Ask(ask),
			nil, true},
		{"the primary is dead", fine().Kill("a").Ask(ask), []string{"primary reachable", "candidate replicates directly"},
			false},
		{"the primary is read-only", fine().Change("a", func(st *topology.State) { st.ReadOnly = true }).Ask(ask),
			[]string{"primary writable"}, false},
		{"the candidate is dead", fine().Kill("b").Ask(ask), []string{"candidate reachable"}, false},
		{"the candidate lags", scene.Primary("a").Replica("b", scene.Lag(5*time.Second)).Ask(ask), []string{"lag"}, false},
		{"the candidate lags, and the request has force", scene.Primary("a").Replica("b", scene.Lag(5*time.Second)).
			Ask(force), []string{"lag"}, true},
		{"the SQL thread of the candidate is stopped", scene.Primary("a").Replica("b",
			scene.Threads(topology.ThreadYes, topology.ThreadNo)).Ask(ask), []string{"candidate replicates directly"}, false},
		{"the candidate does not replicate directly", scene.Primary("a").Replica("b", scene.Under("c")).Replica("c").
			Ask(ask), []string{"candidate replicates directly"}, false},
		{"the candidate has errant transactions", scene.Primary("a").Replica("b", scene.Has("0-1-100", "0-1-100,0-2-101")).
			Ask(ask), []string{"no errant transactions"}, false},
		{"must_not", fine().Rule("b", policy.ServerRule{Promotion: policy.MustNot}).Ask(ask), []string{"promotion rule"},
			false},
		{"a forbidden region", fine().Rule("a", policy.ServerRule{Region: "x"}).Rule("b", policy.ServerRule{Region: "y"}).
			Ask(ask), []string{"data center"}, false},
		{"a proxy behind", fine().Proxy("s1", func(p *topology.Proxy) { p.Epoch = 3 }).Ask(ask), []string{"proxies"}, false},
		{"a proxy hangs", fine().Proxy("s1", func(p *topology.Proxy) { p.Hung = true }).Ask(ask), []string{"proxies"}, false},
		{"a lease over", fine().Proxy("s1", func(p *topology.Proxy) { p.LeaseExpired = true }).Ask(ask), []string{"proxies"},
			false},
		{"too few to acknowledge", scene.Primary("a").Replica("b").SemiSync(1).Change("b", func(st *topology.State) {}).
			Ask(ask), []string{"wait count"}, false},
	}
	lost := scene.Decide(fine().Proxy("s1", func(p *topology.Proxy) { p.LeaseExpired = true }).Ask(ask)).Message
	if !strings.Contains(lost, "start the sidecar on s1") || !strings.Contains(lost, "remora node remove s1 --force") {
		t.Errorf("what to do about a lost node is not said: %s", lost)
	}
	// A ProxySQL that was never reached may serve clients. A restart would disconnect them.
	wrong := scene.Decide(fine().Proxy("s1", func(p *topology.Proxy) { p.Hung, p.NeverReached = true, true }).
		Ask(ask)).Message
	if !strings.Contains(wrong, "on s1. If it is running, correct proxysql.admin") ||
		strings.Contains(wrong, "restart") {
		t.Errorf("what to do about a wrong address: %s", wrong)
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			d := scene.Decide(tt.b)
			var unmet []string
			for _, c := range d.Checks {
				if c.Message == "" {
					t.Errorf("check %s has no sentence", c.Name)
				}
				if !c.OK {
					unmet = append(unmet, c.Name)
				}
			}
			if !slices.Equal(unmet, tt.unmet) || (d.Intent != nil) != tt.begun {
				t.Errorf("%s\nunmet %q, want %q; begun %v", d.Message, unmet, tt.unmet, d.Intent != nil)
			}
		})
	}
}

func TestARefusedSwitchoverOfADeadPrimaryNamesTheNextCommand(t *testing.T) {
	dead := func() *scene.Builder {
		return scene.Primary("a").Replica("b").Kill("a").
			Ask(model.Request{ID: "r1", Kind: model.KindSwitchover, To: scene.At("b")})
	}
	for name, tt := range map[string]struct {
		b    *scene.Builder
		want string
	}{
		"the failover will start": {dead(), "`remora status main`"},
		"soon after a failover":   {dead().Last(ended(time.Minute, model.KindFailover, false)), "`remora recovery ack main`"},
		"the policy is manual": {dead().Policy(func(p *policy.Policy) { p.Failover = policy.Manual }),
			"`remora failover main`"},
		"the primary is in downtime": {dead().Downtime("a"), "`remora server undrain --downtime-only main a:3306`"},
		"perhaps it is not dead": {scene.Primary("a").Replica("b").Freeze("a", 0).
			Ask(model.Request{ID: "r1", Kind: model.KindSwitchover}),
			"`remora failover main`"},
	} {
		if d := scene.Decide(tt.b); d.Intent != nil || !strings.Contains(d.Refusals[0].Remedy, tt.want) {
			t.Errorf("%s: %s\nwant %s", name, d.Message, tt.want)
		}
	}
}

func TestASwitchoverSelectsItsTargetByRulesNotByPosition(t *testing.T) {
	b := scene.Primary("a").Replica("b").Replica("c", scene.Has("0-1-98", "0-1-98")).
		Rule("c", policy.ServerRule{Promotion: policy.Prefer}).
		Ask(model.Request{ID: "r1", Kind: model.KindSwitchover, Timeout: topology.Duration(time.Second)})
	in := scene.Decide(b).Intent
	if in.To != scene.At("c") || in.Deadline != scene.Noon.Add(time.Second) || in.Request != "r1" || in.Chosen {
		t.Errorf("%+v", in)
	}
}

func TestEveryCycleYieldsOneSentence(t *testing.T) {
	tests := []struct {
		b    *scene.Builder
		want string
	}{
		{scene.Primary("a").Replica("b").Replica("c"),
			"main: a:3306 is the primary (epoch 12); 2 of 2 replicas are replicating; nothing to do"},
		{scene.Primary("a").Replica("b").Replica("c").Kill("c"),
			"main: a:3306 is the primary (epoch 12); 1 of 2 replicas is replicating; c:3306 is down: 3 of 3 sidecars cannot reach it; last seen 300 ms ago; nothing to do"},
		{scene.Primary("a").Replica("b").Orphan("c"),
			"main: a:3306 is the primary (epoch 12); 1 of 1 replica is replicating; repairing: repoint c:3306 to a:3306"},
		{scene.Primary("a").Replica("b").Kill("a"),
			"main: primary a:3306 is dead: 3 of 3 sidecars cannot reach it, and no replica is receiving events from it, although all replicas are reachable; failing over to b:3306"},
		{scene.Primary("a").Replica("b").Kill("a").Begin(),
			"main: failover main-12 from a:3306 to b:3306 is in progress; Remora is waiting for the proxies to stop writes"},
		{scene.Primary("a").Replica("b").Ask(model.Request{ID: "r", Kind: model.KindSwitchover, By: "ann"}),
			"main: switching over from a:3306 to b:3306, requested by ann, with a timeout of 10s"},
	}
	for _, tt := range tests {
		if got := scene.Decide(tt.b).Message; got != tt.want {
			t.Errorf("%q\nwant %q", got, tt.want)
		}
		if strings.Contains(tt.want, "\n") {
			t.Error("one line")
		}
	}
}

func TestAReplicaOfADeadReplicaIsPromoted(t *testing.T) {
	chain := func() *scene.Builder { return scene.Primary("a").Replica("b").Replica("c", scene.Under("b")) }
	if d := scene.Decide(chain().Kill("a", "b")); d.Intent == nil || d.Intent.To != scene.At("c") {
		t.Errorf("no failover to c: %s", d.Message)
	}
	if d := scene.Decide(chain().SemiSync(1).Kill("a", "b")); d.Intent != nil {
		t.Errorf("b alone may have the last transactions, and %s is promoted", d.Intent.To)
	}
}

func stopped(ago time.Duration, id string) *model.Recovery {
	return &model.Recovery{Intent: model.Intent{ID: id, Kind: model.KindFailover, From: scene.At("a")},
		Outcome: model.Aborted, EndedAt: scene.Noon.Add(-ago),
		Error: "hook before_failover 1 failed on s1: it exited with code 3"}
}

// After a hook has stopped a failover, Remora tries again later, with another ID.
func TestAStoppedFailoverWaits(t *testing.T) {
	dead := func(r *model.Recovery) *scene.Builder {
		b := scene.Primary("a").Replica("b").Kill("a")
		b.Case.Stopped = r
		return b
	}
	d := scene.Decide(dead(stopped(3*time.Second, "main-12")))
	want := "failover main-12 was stopped 3.0 s ago: hook before_failover 1 failed on s1: it exited with code 3; Remora " +
		"will retry in 7.0 s. To see the hook's output, run `remora recovery show main-12`. A forced failover ignores the hook's result"
	if d.Intent != nil || !slices.Equal(scene.Refused(d), []string{"hook"}) || d.Refusals[0].String() != want {
		t.Errorf("%s\nrefused by %v", d.Message, d.Refusals)
	}
	again := dead(stopped(10*time.Second, "main-12"))
	again.Case.NextID = "main-12.2"
	if d := scene.Decide(again); d.Intent == nil || d.Intent.ID != "main-12.2" {
		t.Errorf("after a while: %s, %+v", d.Message, d.Intent)
	}
	b := dead(stopped(time.Second, "main-12")).Ask(model.Request{ID: "r1", Kind: model.KindFailover, Force: true,
		By: "ann"})
	if d := scene.Decide(b); d.Intent == nil || d.Intent.ID != "main-12" || d.Intent.Request != "r1" {
		t.Errorf("forced: %s", d.Message)
	}
	other := stopped(time.Second, "main-12")
	other.Intent.From = scene.At("c")
	if d := scene.Decide(dead(other)); d.Intent == nil {
		t.Errorf("of another primary: %s", d.Message)
	}
}

func TestAnotherServerIsNeitherChangedNorUsed(t *testing.T) {
	b := scene.Primary("a").Replica("b").Replica("c").Replaced("c")
	if steps := repair.Repairs(b.Assessed()); len(steps) > 0 {
		t.Errorf("repairs: %v", steps)
	}
	if readers := routing.ReadersOf(b.Assessed()); !slices.Equal(readers, []topology.Reader{{Addr: scene.At("b")}}) {
		t.Errorf("readers: %v", readers)
	}
	if _, no := repair.PlanRejoin(b.Assessed(), model.RejoinRequest{Server: scene.At("c"), Clone: true}); no == nil ||
		no.Rule != "replaced" {
		t.Errorf("a rejoin is refused with %v", no)
	}
	b = scene.Primary("a").Replica("b").Replica("c").Kill("a").Replaced("a").Begin()
	for _, stage := range plan.Remaining(b.Assessed()) {
		for _, step := range stage {
			if step.Target == scene.At("a") && step.Kind != model.CommitRoute {
				t.Errorf("the failover includes %s", step)
			}
		}
	}
}

func TestAForcedFailoverRecordsTheOutageBeforeIt(t *testing.T) {
	b := scene.Three().Change("a", func(st *topology.State) { st.ReadOnly = true }).
		Ask(model.Request{Kind: model.KindFailover, Force: true})
	since := scene.Noon.Add(-time.Minute)
	b.Case.ObservedWriter.Writes = model.Stopped{Last: model.WritesImpossible, Some: since, All: since}
	if in := explain.Examine(b.Assessed()).Decision.Intent; !in.LastWritable.Equal(since) {
		t.Errorf("the outage began at %s", in.LastWritable)
	}
}

func TestAPrimaryThatLostDataIsReplacedByAFailover(t *testing.T) {
	lost := func() *scene.Builder {
		return scene.Primary("a").Replica("b").Replica("c").Pass(time.Minute).ReturnsWith("0-1-90")
	}
	afterRollback := func(kind model.Kind) *scene.Builder {
		b := lost().Watched(0, 0) // by a new leader
		return b.Last(&model.Recovery{Intent: model.Intent{Kind: kind, From: scene.At("a"), To: scene.At("b"),
			At: scene.Noon},
			Outcome: model.RolledBack, To: scene.At("a"), EndedAt: b.Case.Snapshot.TakenAt.Add(-time.Second)})
	}
	quick := lost().Change("a", func(st *topology.State) { st.Boot, st.Uptime = "clock-2", topology.Duration(time.Hour) })
	for name, b := range map[string]*scene.Builder{
		"a switchover left it read-only": afterRollback(model.KindSwitchover),
		"a failover left it read-only":   afterRollback(model.KindFailover),
		"its uptime shows no restart":    quick,
	} {
		if d := explain.Examine(b.Assessed()).Decision; d.Intent == nil {
			t.Errorf("%s: %s", name, d.Message)
		}
	}
	quick.Inst("a").State.Boot = "clock-1" // only its clock was set back
	if d := explain.Examine(assess.Of(&quick.Case)).Decision; d.Intent != nil {
		t.Errorf("without a restart: %s", d.Message)
	}
	b := lost().Ask(model.Request{ID: "r1", Kind: model.KindSwitchover, To: scene.At("b"), Force: true})
	if d := explain.Examine(b.Assessed()).Decision; d.Intent != nil {
		t.Errorf("a forced switchover starts: %s", d.Message)
	}
	b = lost().Repair(func(r *policy.Repair) { r.ReadOnlyPrimary = policy.ReadOnlyNever }).
		Change("a", func(st *topology.State) { st.Sources = []topology.Source{{Addr: scene.At("b"), GTID: true}} })
	if w := explain.Examine(b.Assessed()).Writes; w.Actions[0].Kind != advice.Failover {
		t.Errorf("after a restore from a replica's backup, the advice is %#v", w)
	}
}

func TestADryRunShowsWhyACandidateIsRefused(t *testing.T) {
	two := func(opts ...scene.Option) *scene.Builder {
		return scene.Primary("a").Replica("b", opts...).Replica("c")
	}
	tests := map[string]*scene.Builder{
		"busy": two(),
		"channels": two(scene.With(func(st *topology.State) {
			st.Sources = append(st.Sources,
				topology.Source{Addr: "x:3306", Channel: "x"})
		})),
		"clone":  two(),
		"empty":  two(scene.Has("", "")),
		"flavor": two(scene.With(func(st *topology.State) { st.Flavor = "mysql" })),
		"purged": two(scene.Has("0-1-10", "0-1-10")).Change("a",
			func(st *topology.State) { st.Purged = gtid.MustParse("0-1-50") }),
		"semi_sync_plugin": two(scene.With(func(st *topology.State) { st.SemiSync.NoSource = true })),
	}
	tests["busy"].Rejoins("b", "")
	tests["clone"].Ledger(scene.At("b"), func(r *model.Record) {
		r.Cloning = &model.Cloning{Donor: scene.At("a"), Since: scene.Noon.Add(-time.Minute)}
	})
	tests["semi_sync_plugin"].SemiSync(1).Inst("b").State.SemiSync.NoSource = true
	for rule, b := range tests {
		d := decision.Decide(assess.Of(&b.Ask(model.Request{ID: "r1", Kind: model.KindSwitchover,
			To: scene.At("b")}).Case))
		i := slices.IndexFunc(d.Refusals, func(r model.Refusal) bool { return r.Rule == rule })
		if i < 0 {
			t.Errorf("%s: %s", rule, d.Message)
			continue
		}
		shown := func(c model.Check) bool { return !c.OK && c.Message == d.Refusals[i].Message }
		if !slices.ContainsFunc(d.Checks, shown) {
			t.Errorf("%s: no check shows %q", rule, d.Refusals[i].Message)
		}
	}
}

func TestAFailoverSaysThatItLeavesAStrangerBehind(t *testing.T) {
	in := scene.WithReplicaList(0, "b", "c", "x").Kill("a").Begin().Case.Intent
	last := model.Recovery{Intent: *in, To: scene.At("b"), Outcome: model.Succeeded, EndedAt: scene.Noon}
	if !strings.Contains(last.DescribeStrangers(), "x:3306") {
		t.Errorf("the record says %q", last.DescribeStrangers())
	}
	for name, tt := range map[string]struct {
		b    *scene.Builder
		want bool
	}{
		"the old primary is dead":       {scene.Primary("b").Orphan("a", scene.Listing(0, "x")).Kill("a"), true},
		"the old primary has no source": {scene.Primary("b").Orphan("a", scene.Listing(0, "x")), true},
		"the old primary has rejoined":  {scene.Primary("b").Replica("a", scene.Listing(0, "x")), false},
		"a person has moved it":         {scene.Primary("b", scene.Listing(0, "x")), false},
		"it has become a member":        {scene.Primary("b").Replica("x"), false},
	} {
		scene.EndRecovery(&tt.b.Case, &last)
		if v := explain.Examine(tt.b.Assessed()); scene.HasFinding(&v, "UnlistedReplicaLeftBehind") != tt.want {
			t.Errorf("%s: the findings are %v", name, v.Findings)
		}
	}
}

// chain is a failure with semi-sync a minute after a failover. The first of the last three ended
// some time ago, or there were fewer.
func chain(firstAgo time.Duration) *scene.Builder {
	b := scene.Primary("a").Replica("b").Replica("c").SemiSync(1).Kill("a").Last(ended(time.Minute, model.KindFailover, false))
	if firstAgo > 0 {
		b.Case.ChainStart = scene.Noon.Add(-firstAgo)
	}
	return b
}

func TestAChainOfFailoversEndsWhereAnOperatorActed(t *testing.T) {
	failover, switchover := *ended(time.Minute, model.KindFailover, false), *ended(0, model.KindSwitchover, false)
	first, acknowledged := *ended(time.Hour, model.KindFailover, false), *ended(0, model.KindFailover, true)
	for name, tt := range map[string]struct {
		history []model.Recovery
		want    time.Time
	}{
		"two":                   {[]model.Recovery{first, failover}, time.Time{}},
		"three":                 {[]model.Recovery{switchover, first, failover, failover}, first.EndedAt},
		"with a switchover":     {[]model.Recovery{first, failover, switchover, failover}, time.Time{}},
		"with one acknowledged": {[]model.Recovery{first, acknowledged, failover}, time.Time{}},
	} {
		if got := model.ChainStart(tt.history); !got.Equal(tt.want) {
			t.Errorf("%s: %v, want %v", name, got, tt.want)
		}
	}
}

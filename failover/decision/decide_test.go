package decision

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
)

func decide(b *build) failover.Decision {
	return Decide(b.assessed(), diagnosis.Analyze(b.assessed()))
}

func refused(d failover.Decision) []string {
	var list []string
	for _, r := range d.Refusals {
		list = append(list, r.Rule)
	}
	return slices.Compact(list)
}

func ended(ago time.Duration, kind failover.Kind, ack bool) *failover.Recovery {
	r := &failover.Recovery{Intent: failover.Intent{ID: "main-5", Kind: kind}, Outcome: failover.Succeeded,
		EndedAt: noon.Add(-ago)}
	if ack {
		r.Acknowledged = &failover.Acknowledgement{By: "ann"}
	}
	return r
}

// neverRead adds a server that is in the ledger, but that no reporting sidecar has read.
func (b *build) neverRead(name string) *build {
	i := b.c.Snapshot.Instance(at(name))
	i.State, i.ReadAt = nil, time.Time{}
	return b
}

// attached sets the connected replicas in the last reading of the primary, and how many of them
// acknowledge.
func (b *build) attached(clients int, names ...string) *build {
	return b.change("a", func(st *topology.State) {
		st.SemiSync.Clients, st.Replicas = clients, nil
		for _, n := range names {
			if n == "" {
				st.UnnamedReplicas++
			} else {
				st.Replicas = append(st.Replicas, at(n))
			}
		}
	})
}

func (b *build) last(r *failover.Recovery) *build { endRecovery(&b.c, r); return b }

func TestAutomaticFailover(t *testing.T) {
	dead := func() *build { return primary("a").replica("b").replica("c").kill("a") }
	diverged := func() *build {
		return primary("a").replica("b", has("0-1-101,1-1-5", "0-1-101,1-1-5")).
			replica("c", has("0-1-100,1-1-6", "0-1-100,1-1-6")).kill("a")
	}
	tests := []struct {
		name    string
		b       *build
		to      topology.Addr
		refused []string
	}{
		{"a dead primary", dead(), at("b"), nil},
		{"a dead primary and a dead replica", primary("a").replica("b").replica("c").kill("a", "b"), at("c"), nil},
		{"a dead co-primary", ring().kill("a"), at("b"), nil},
		{"a healthy primary", primary("a").replica("b"), "", nil},
		{"an unreachable primary", primary("a").replica("b").freeze("a", 0), "", nil},
		{"a primary without free connections", primary("a").replica("b").stuck("a", "Too many connections"), "", nil},
		{"all connections refused to one sidecar", primary("a").replica("b").unreachable("a", "s1"), "", nil},
		{"a read-only primary", primary("a", with(func(st *topology.State) { st.ReadOnly = true })).replica("b"), "", nil},
		{"nobody to promote", primary("a").replica("b").kill("a", "b"), "", []string{"no_candidate", "stale"}},
		{"the policy is manual", dead().policy(func(p *policy.Policy) { p.Failover = policy.Manual }), "", []string{"manual"}},
		{"the primary is in downtime", dead().downtime("a"), "", []string{"downtime"}},
		{"soon after a failover", dead().last(ended(time.Minute, failover.KindFailover, false)), "", []string{"anti_flap"}},
		{"soon after a failover that was acknowledged", dead().last(ended(time.Minute, failover.KindFailover, true)), at("b"), nil},
		{"long after a failover", dead().last(ended(time.Hour, failover.KindFailover, false)), at("b"), nil},
		{"soon after a switchover", dead().last(ended(time.Minute, failover.KindSwitchover, false)), at("b"), nil},
		{"diverged replicas", diverged(), "", []string{"divergent"}},
		{"all lag and the policy fails", primary("a").replica("b", lag(time.Minute)).kill("a").change("b", func(st *topology.State) { st.Sources[0].Lag = ptr(topology.Duration(time.Minute)) }).policy(func(p *policy.Policy) { p.Lag.IfAllLagging = policy.WhenAllFail }), "", []string{"no_candidate", "lag"}},
		{"Group Replication", primary("a", with(func(st *topology.State) { st.ManagedBy = "group_replication" })).replica("b").kill("a"), "", []string{"member"}},
		{"semi-sync, all replicas readable", primary("a").replica("b").replica("c").semiSync(1).kill("a"), at("b"), nil},
		{"semi-sync, the one that died may have acknowledged", primary("a").replica("b").replica("c").replica("d").semiSync(1).kill("a", "d"), "", []string{"durability"}},
		{"semi-sync, the one that died was gone before", primary("a").replica("b").replica("c").replica("d").semiSync(1).
			lists("b", "c").kill("a", "d").readBefore("d"), at("b"), nil},
		{"semi-sync, one that nobody in this term has read may have acknowledged", primary("a").replica("b").replica("c").replica("d").semiSync(1).kill("a", "d").neverRead("d"), "", []string{"durability"}},
		{"semi-sync, one was never read, and all that acknowledged are", primary("a").replica("b").replica("c").replica("d").semiSync(1).
			lists("b", "c").kill("a", "d").neverRead("d"), at("b"), nil},
		{"semi-sync, one of another cluster may have acknowledged", primary("a").replica("b").replica("c").semiSync(1).attached(3, "b", "c", "x").kill("a"), "", []string{"durability"}},
		{"semi-sync, one without an address", primary("a").replica("b").replica("c").semiSync(1).attached(3, "b", "c", "").kill("a"), "", []string{"durability"}},
		{"semi-sync, two acknowledge each commit, and all known are read", primary("a").replica("b").replica("c").replica("d").onMySQL().semiSync(2).attached(4, "b", "c", "d", "x").kill("a"), at("b"), nil},
		{"semi-sync, it reads the log and acknowledges nothing", primary("a").replica("b").replica("c").semiSync(1).attached(2, "b", "c", "x").kill("a"), at("b"), nil},
		{"semi-sync, what it holds is given up", primary("a").replica("b").replica("c").semiSync(1).attached(3, "b", "c", "x").rule("x", policy.ServerRule{Ignore: true}).kill("a"), at("b"), nil},
		{"an empty server", primary("a").replica("b", has("", "")).kill("a"), "", []string{"no_candidate", "empty"}},
		{"a server without data", primary("a").replica("b").emptied("b").kill("a"), "", []string{"no_candidate", "clone"}},
		{"an empty cluster", primary("a", has("", "")).replica("b", has("", "")).kill("a"), at("b"), nil},
		{"semi-sync, an errant one received more", primary("a").replica("b", has("0-1-100,0-2-101", "0-1-100,0-2-101")).replica("c", has("0-1-99", "0-1-99")).replica("d", has("0-1-99", "0-1-99")).semiSync(1).kill("a"), "", []string{"durability"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			d := decide(tt.b)
			to := topology.Addr("")
			if d.Intent != nil {
				to = d.Intent.To
			}
			if to != tt.to || !slices.Equal(refused(d), tt.refused) {
				t.Errorf("%s\nto %q, refused by %q; want to %q, refused by %q", d.Message, to, refused(d), tt.to, tt.refused)
			}
			for _, r := range d.Refusals {
				if r.Message == "" || r.Remedy == "" {
					t.Errorf("a refusal without words: %+v", r)
				}
			}
		})
	}
}

func (b *build) readBefore(name string) *build {
	b.inst(name).ReadAt = noon.Add(-time.Minute)
	return b
}

func TestTheAutomaticIntentIsDeterministic(t *testing.T) {
	in := decide(primary("a").replica("b").replica("c").kill("a")).Intent
	if in.ID != "main-12" || in.At != noon || !in.Deadline.IsZero() || in.Code != "DeadMaster" || in.From != at("a") ||
		len(in.Evidence) == 0 {
		t.Errorf("%+v", in)
	}
}

func TestOnlyOneRecoveryIsOpen(t *testing.T) {
	b := primary("a").replica("b").replica("c").orphan("d", writable()).kill("a").begin()
	for _, r := range []*failover.Request{nil, {ID: "r2", Kind: failover.KindFailover},
		{ID: "r2", Kind: failover.KindSwitchover}} {
		b.c.Request = r
		d := decide(b)
		if d.Intent != nil || r != nil && !slices.Equal(refused(d), []string{"open_intent"}) {
			t.Errorf("%+v begins %+v, refused by %q", r, d.Intent, refused(d))
		}
	}
	if repair.Repairs(b.assessed()) != nil {
		t.Error("repairs while an intent is open")
	}
}

func TestRequestedFailover(t *testing.T) {
	force := failover.Request{ID: "r1", Kind: failover.KindFailover, Force: true, By: "ann"}
	to := func(name string) failover.Request { r := force; r.To = at(name); return r }
	tests := []struct {
		name    string
		b       *build
		to      topology.Addr
		refused []string
	}{
		{"the failover of a healthy primary needs force", primary("a").replica("b").ask(failover.Request{ID: "r1", Kind: failover.KindFailover}), "", []string{"alive"}},
		{"forced", primary("a").replica("b").ask(force), at("b"), nil},
		{"it ignores the anti-flap period, a manual policy and a downtime", primary("a").replica("b").kill("a").downtime("a").last(ended(time.Minute, failover.KindFailover, false)).policy(func(p *policy.Policy) { p.Failover = policy.Manual }).ask(failover.Request{ID: "r1", Kind: failover.KindFailover}), at("b"), nil},
		{"force overrides must_not", primary("a").replica("b").rule("b", policy.ServerRule{Promotion: policy.MustNot}).ask(force), at("b"), nil},
		{"force does not promote a server without a binary log", primary("a").replica("b", with(func(st *topology.State) { st.LogBin = false })).ask(force), "", []string{"no_candidate", "log_bin"}},
		{"diverged replicas, and the request has no target", primary("a").replica("b", has("0-1-101,1-1-5", "0-1-101,1-1-5")).replica("c", has("0-1-100,1-1-6", "0-1-100,1-1-6")).kill("a").ask(force), "", []string{"divergent"}},
		{"diverged replicas, and the request has a target", primary("a").replica("b", has("0-1-101,1-1-5", "0-1-101,1-1-5")).replica("c", has("0-1-100,1-1-6", "0-1-100,1-1-6")).kill("a").ask(to("c")), at("c"), nil},
		{"the target fetches what it is missing from another replica", primary("a").replica("b").replica("c", has("0-1-90", "0-1-90")).kill("a").ask(to("c")), at("c"), nil},
		{"the target is the primary", primary("a").replica("b").ask(to("a")), "", []string{"target"}},
		{"the target is unknown", primary("a").replica("b").ask(to("z")), "", []string{"target"}},
		{"the request is repeated", primary("a").replica("b").last(&failover.Recovery{Intent: failover.Intent{ID: "r1"}, Outcome: failover.Succeeded}).ask(force), "", []string{"repeated"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			d := decide(tt.b)
			got := topology.Addr("")
			if d.Intent != nil {
				got = d.Intent.To
			}
			if got != tt.to || !slices.Equal(refused(d), tt.refused) {
				t.Errorf("%s\nto %q, refused by %q; want to %q, refused by %q", d.Message, got, refused(d), tt.to, tt.refused)
			}
		})
	}
}

func TestAForcedFailoverReportsTheExpectedLoss(t *testing.T) {
	b := primary("a").replica("b", has("0-1-90", "0-1-90")).kill("a").
		ask(failover.Request{ID: "r1", Kind: failover.KindFailover, Force: true})
	b.inst("a").ReadAt = noon.Add(-3 * time.Second)
	want := []string{
		"b:3306 has not received 10 transactions that primary a:3306 (last seen 3.0 s ago) executed: 0-1-(91..100)",
		"primary a:3306 may have committed more writes since Remora last read its status 3.0 s ago",
	}
	if got := decide(b).Loss; !slices.Equal(got, want) {
		t.Errorf("loss %q\nwant %q", got, want)
	}
}

func TestSwitchoverChecks(t *testing.T) {
	ask := failover.Request{ID: "r1", Kind: failover.KindSwitchover, To: at("b")}
	force := ask
	force.Force = true
	fine := func() *build { return primary("a").replica("b").replica("c") }
	tests := []struct {
		name  string
		b     *build
		unmet []string
		begun bool
	}{
		{"all is well", fine().ask(ask), nil, true},
		{"the anti-flap period does not matter", fine().last(ended(time.Minute, failover.KindFailover, false)).ask(ask), nil, true},
		{"the primary is dead", fine().kill("a").ask(ask), []string{"primary reachable", "candidate replicates directly"}, false},
		{"the primary is read-only", fine().change("a", func(st *topology.State) { st.ReadOnly = true }).ask(ask), []string{"primary writable"}, false},
		{"the candidate is dead", fine().kill("b").ask(ask), []string{"candidate reachable"}, false},
		{"the candidate lags", primary("a").replica("b", lag(5*time.Second)).ask(ask), []string{"lag"}, false},
		{"the candidate lags, and the request has force", primary("a").replica("b", lag(5*time.Second)).ask(force), []string{"lag"}, true},
		{"the SQL thread of the candidate is stopped", primary("a").replica("b", threads(topology.ThreadYes, topology.ThreadNo)).ask(ask), []string{"candidate replicates directly"}, false},
		{"the candidate does not replicate directly", primary("a").replica("b", under("c")).replica("c").ask(ask), []string{"candidate replicates directly"}, false},
		{"the candidate has errant transactions", primary("a").replica("b", has("0-1-100", "0-1-100,0-2-101")).ask(ask), []string{"no errant transactions"}, false},
		{"must_not", fine().rule("b", policy.ServerRule{Promotion: policy.MustNot}).ask(ask), []string{"promotion rule"}, false},
		{"a forbidden region", fine().rule("a", policy.ServerRule{Region: "x"}).rule("b", policy.ServerRule{Region: "y"}).ask(ask), []string{"data center"}, false},
		{"a proxy behind", fine().proxy("s1", func(p *topology.Proxy) { p.Epoch = 3 }).ask(ask), []string{"proxies"}, false},
		{"a proxy hangs", fine().proxy("s1", func(p *topology.Proxy) { p.Hung = true }).ask(ask), []string{"proxies"}, false},
		{"a lease over", fine().proxy("s1", func(p *topology.Proxy) { p.LeaseExpired = true }).ask(ask), []string{"proxies"}, false},
		{"too few to acknowledge", primary("a").replica("b").semiSync(1).change("b", func(st *topology.State) {}).ask(ask), []string{"wait count"}, false},
	}
	lost := decide(fine().proxy("s1", func(p *topology.Proxy) { p.LeaseExpired = true }).ask(ask)).Message
	if !strings.Contains(lost, "start the sidecar on s1") || !strings.Contains(lost, "remora node remove s1 --force") {
		t.Errorf("what to do about a lost node is not said: %s", lost)
	}
	// A ProxySQL that was never reached may serve clients. A restart would disconnect them.
	wrong := decide(fine().proxy("s1", func(p *topology.Proxy) { p.Hung, p.NeverReached = true, true }).ask(ask)).Message
	if !strings.Contains(wrong, "on s1. If it is running, correct proxysql.admin") ||
		strings.Contains(wrong, "restart") {
		t.Errorf("what to do about a wrong address: %s", wrong)
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			d := decide(tt.b)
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
	dead := func() *build {
		return primary("a").replica("b").kill("a").ask(failover.Request{ID: "r1", Kind: failover.KindSwitchover, To: at("b")})
	}
	for name, tt := range map[string]struct {
		b    *build
		want string
	}{
		"the failover will start":    {dead(), "`remora status main`"},
		"soon after a failover":      {dead().last(ended(time.Minute, failover.KindFailover, false)), "`remora ack main`"},
		"the policy is manual":       {dead().policy(func(p *policy.Policy) { p.Failover = policy.Manual }), "`remora failover main`"},
		"the primary is in downtime": {dead().downtime("a"), "`remora downtime end main a:3306`"},
		"perhaps it is not dead": {primary("a").replica("b").freeze("a", 0).ask(failover.Request{ID: "r1", Kind: failover.KindSwitchover}),
			"`remora failover main`"},
	} {
		if d := decide(tt.b); d.Intent != nil || !strings.Contains(d.Refusals[0].Remedy, tt.want) {
			t.Errorf("%s: %s\nwant %s", name, d.Message, tt.want)
		}
	}
}

func TestASwitchoverSelectsItsTargetByRulesNotByPosition(t *testing.T) {
	b := primary("a").replica("b").replica("c", has("0-1-98", "0-1-98")).
		rule("c", policy.ServerRule{Promotion: policy.Prefer}).
		ask(failover.Request{ID: "r1", Kind: failover.KindSwitchover, Timeout: topology.Duration(time.Second)})
	in := decide(b).Intent
	if in.To != at("c") || in.Deadline != noon.Add(time.Second) || in.Request != "r1" || in.Chosen {
		t.Errorf("%+v", in)
	}
}

func TestEveryCycleYieldsOneSentence(t *testing.T) {
	tests := []struct {
		b    *build
		want string
	}{
		{primary("a").replica("b").replica("c"), "main: a:3306 is the primary (epoch 12); 2 of 2 replicas are replicating; nothing to do"},
		{primary("a").replica("b").replica("c").kill("c"), "main: a:3306 is the primary (epoch 12); 1 of 2 replicas is replicating; c:3306 is down: 3 of 3 sidecars cannot reach it; last seen 300 ms ago; nothing to do"},
		{primary("a").replica("b").orphan("c"), "main: a:3306 is the primary (epoch 12); 1 of 1 replica is replicating; repairing: repoint c:3306 to a:3306"},
		{primary("a").replica("b").kill("a"), "main: primary a:3306 is dead: 3 of 3 sidecars cannot reach it, and no replica is receiving events from it, although all replicas are reachable; failing over to b:3306"},
		{primary("a").replica("b").kill("a").begin(), "main: failover main-12 from a:3306 to b:3306 is in progress; next: proxies: writer fenced"},
		{primary("a").replica("b").ask(failover.Request{ID: "r", Kind: failover.KindSwitchover, By: "ann"}), "main: switching over from a:3306 to b:3306, requested by ann, with a timeout of 10s"},
	}
	for _, tt := range tests {
		if got := decide(tt.b).Message; got != tt.want {
			t.Errorf("%q\nwant %q", got, tt.want)
		}
		if strings.Contains(tt.want, "\n") {
			t.Error("one line")
		}
	}
}

func TestAReplicaOfADeadReplicaIsPromoted(t *testing.T) {
	chain := func() *build { return primary("a").replica("b").replica("c", under("b")) }
	if d := decide(chain().kill("a", "b")); d.Intent == nil || d.Intent.To != at("c") {
		t.Errorf("no failover to c: %s", d.Message)
	}
	if d := decide(chain().semiSync(1).kill("a", "b")); d.Intent != nil {
		t.Errorf("b alone may have the last transactions, and %s is promoted", d.Intent.To)
	}
}

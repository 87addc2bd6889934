package plan_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/test/scene"
)

// stale returns a cluster of three servers with semi-sync. Its primary is dead. The second sidecar
// does not report any more, but its lease is still valid.
func stale(change ...func(*scene.Builder)) *scene.Builder {
	b := scene.Primary("a").Replica("b").Replica("c").SemiSync(1)
	for _, f := range change {
		f(b)
	}
	b.Kill("a").Begin()
	b.ProxyOf("s2").Silent = true
	return b
}

// acknowledge simulates that the reporting proxies have applied the epoch of the intent.
func acknowledge(b *scene.Builder) *scene.Builder {
	for n := range b.Case.Snapshot.Proxies {
		if p := &b.Case.Snapshot.Proxies[n]; !p.Silent {
			p.Epoch, p.Mode = b.Case.Intent.Epoch, b.Case.Intent.Mode()
		}
	}
	return b
}

// fencedAt sets since when the proxies are fenced, if they have applied the epoch of the intent.
func fencedAt(b *scene.Builder, t time.Time) *scene.Builder {
	for n := range b.Case.Snapshot.Proxies {
		b.Case.Snapshot.Proxies[n].FencedAt = t
	}
	return b
}

// stopReceivers has the effect of StopReceiving on replicas.
func stopReceivers(b *scene.Builder, names ...string) *scene.Builder {
	for _, name := range names {
		b.Effect(model.Step{Kind: model.StopReceiving, Target: scene.At(name), Source: scene.At("a")})
	}
	return b
}

func TestTheDurabilityFenceReplacesTheWaitForASilentProxy(t *testing.T) {
	b := stale()
	expectPlan(t, plan.Remaining(b.Assessed()),
		"proxies: writer fenced, stop the IO thread on b:3306, stop the IO thread on c:3306",
		"repoint c:3306 to b:3306", "promote b:3306", "route writes to b:3306", "finish")
	stopReceivers(acknowledge(b), "b", "c")
	expectPlan(t, plan.Remaining(b.Assessed()), "repoint c:3306 to b:3306", "promote b:3306", "route writes to b:3306",
		"finish")
	why := plan.Remaining(b.Assessed())[1][0].Reason
	if !strings.Contains(why, "s2 has not confirmed") {
		t.Errorf("the promotion does not name who was not waited for: %s", why)
	}
	for b.Case.Intent != nil {
		stage := plan.Remaining(b.Assessed())[0]
		if stage[0].Kind == model.FenceProxies {
			t.Fatalf("it waits: %s", stage[0].Reason)
		}
		b.Perform(stage)
	}
}

// A replica that was not stopped may have acknowledged more transactions since its last reading,
// because a proxy was still open. Neither a move nor the promotion may delete its relay log before
// it was stopped and read again.
func TestReplicasThatMayHaveAcknowledgedMoreAreStoppedFirst(t *testing.T) {
	unreached := func(stopped ...string) *scene.Builder { // all proxies have applied the epoch, and isEarly is false
		b := stopReceivers(acknowledge(stale()), stopped...).Pass(plan.Grace)
		b.ProxyOf("s2").LeaseExpired = true
		return b
	}
	rest := []string{"promote b:3306", "route writes to b:3306", "finish"}

	b := unreached("b")
	expectPlan(t, plan.Remaining(b.Assessed()), append([]string{"stop the IO thread on c:3306",
		"repoint c:3306 to b:3306"},
		rest...)...)
	if plan.Remaining(b.Assessed())[0][0].Optional {
		t.Error("c may be moved while it is being stopped")
	}
	stopReceivers(b, "c")
	scene.Source(b.Inst("c")).Received = gtid.MustParse("0-1-101")
	expectPlan(t, plan.Remaining(b.Assessed())[:1], "choose c:3306 as the new primary")

	b = unreached("c")
	expectPlan(t, plan.Remaining(b.Assessed()), append([]string{"apply the relay log on b:3306",
		"repoint c:3306 to b:3306"},
		rest...)...)
}

func TestWhatPreventsTheDurabilityFence(t *testing.T) {
	two := func(b *scene.Builder) { // two acknowledgements from three replicas
		b.Replica("d")
		for n := range b.Case.Snapshot.Servers {
			b.Case.Snapshot.Servers[n].State.Flavor = "mysql"
		}
		b.SemiSync(2)
	}
	from := func(change func(*topology.SemiSync)) func(*scene.Builder) {
		return func(b *scene.Builder) { b.ChangeSemiSync("a", change) }
	}
	tests := []struct {
		name    string
		change  func(*scene.Builder) // before the primary dies
		stopped []string
		later   func(*scene.Builder)
		why     string // the reason of the wait for s2; empty: no wait
	}{
		{"all stopped", nil, []string{"b", "c"}, nil, ""},
		{"one still receives", nil, []string{"b"}, nil, "c:3306 might acknowledge"},
		{"one of two that are needed still receives", two, []string{"b", "c"}, nil, ""},
		{"two of two that are needed still receive", two, []string{"b"}, nil, "c:3306 and d:3306 might acknowledge"},
		{"one cannot be read", nil, []string{"b", "c"}, func(b *scene.Builder) { b.Inst("c").Reach = topology.Unclear },
			"c:3306 might acknowledge"},
		{"one restarted and receives again", nil, []string{"b", "c"}, func(b *scene.Builder) {
			scene.Source(b.Inst("c")).IO = topology.ThreadYes
		}, "c:3306 might acknowledge"},
		{"one restarted and tries to connect", nil, []string{"b", "c"}, func(b *scene.Builder) {
			scene.Source(b.Inst("c")).IO = topology.ThreadConnecting
		}, "c:3306 might acknowledge"},
		{"one receives from an address that nobody knows", nil, []string{"b", "c"}, func(b *scene.Builder) {
			scene.Source(b.Inst("c")).Addr, scene.Source(b.Inst("c")).IO = "vip:3306", topology.ThreadYes
		}, "c:3306 might acknowledge"},
		{"one was read before the intent", nil, []string{"b", "c"}, func(b *scene.Builder) {
			b.Inst("c").ReadAt = b.Case.Intent.At
		}, "c:3306 might acknowledge"},
		{"a repair of one has not ended", nil, []string{"b", "c"}, func(b *scene.Builder) { unsettled(b, "c", time.Time{}) },
			"c:3306 might acknowledge"},
		{"a repair of one has ended, and it was not read since", nil, []string{"b", "c"}, func(b *scene.Builder) {
			unsettled(b, "c", b.Inst("c").ReadAt)
		}, "c:3306 might acknowledge"},
		{"a repair of one has ended, and it was read since", nil, []string{"b", "c"}, func(b *scene.Builder) {
			unsettled(b, "c", b.Inst("c").ReadAt.Add(-time.Millisecond))
		}, ""},
		{"it had more replicas than are known", from(func(s *topology.SemiSync) { s.Clients = 3 }), []string{"b", "c"},
			nil, "1 unknown replica might acknowledge"},
		{"it named a replica that is not known", func(b *scene.Builder) {
			b.Inst("a").State.Replicas = []topology.Addr{scene.At("b"), scene.At("x")}
		}, []string{"b", "c"}, nil, "1 unknown replica"},
		{"its timeout ends", from(func(s *topology.SemiSync) { s.Timeout = topology.Duration(10 * time.Second) }),
			[]string{"b", "c"}, nil, "its semi-sync timeout is 10s"},
		{"it goes on without replicas", from(func(s *topology.SemiSync) { s.WaitsWithoutReplicas = false }),
			[]string{"b", "c"}, nil, "it does not wait for acknowledgements when too few replicas are connected"},
		{"it had fallen back", from(func(s *topology.SemiSync) { s.SourceActive = false }), []string{"b", "c"},
			nil, "semi-sync was not active"},
		{"it waits for fewer than the policy", func(b *scene.Builder) {
			two(b)
			b.ChangeSemiSync("a", func(s *topology.SemiSync) { s.WaitCount = 1 })
		}, []string{"b", "c", "d"}, nil, "wait count is 1, but the policy requires 2"},
		{"it was read before it became primary", nil, []string{"b", "c"}, func(b *scene.Builder) {
			b.Inst("a").ReadAt = scene.Noon.Add(-2 * time.Hour)
		}, "its semi-sync settings are unknown"},
		{"it may be degraded", func(b *scene.Builder) {
			b.Case.Policy.SemiSync.Blocked, b.Case.LacksLonePrimary = policy.BlockedDegrade, true
		}, []string{"b", "c"}, nil, "Remora may have lowered its semi-sync wait count"},
		{"the proxy is heard", nil, []string{"b", "c"}, func(b *scene.Builder) { b.ProxyOf("s2").Silent = false },
			"ProxySQL on s2 must first stop"},
		{"and does not acknowledge for long", nil, []string{"b", "c"}, func(b *scene.Builder) {
			b.ProxyOf("s2").Silent = false
			b.Pass(plan.Grace)
		}, ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			b := stopReceivers(acknowledge(stale(func(b *scene.Builder) {
				if tt.change != nil {
					tt.change(b)
				}
			})), tt.stopped...)
			if tt.later != nil {
				tt.later(b)
			}
			stages := plan.Remaining(b.Assessed())
			first := stages[0][0]
			if tt.name == "the proxy is heard" { // the durability fence holds, so only the route waits
				if got := stages[0].String(); got != "proxies: writer fenced, promote b:3306, repoint c:3306 to b:3306" {
					t.Errorf("the plan is %v", stages)
				}
				promote(b, "b").Effect(stages[0][2])
				if next := plan.Remaining(b.Assessed())[0]; len(next) != 1 || next[0].Kind != model.FenceProxies {
					t.Errorf("after the promotion, the next stage is %v", next)
				}
				route := plan.Remaining(assess.Of(&b.Pass(plan.Grace).Case))[0][0]
				if route.Kind != model.CommitRoute || !strings.Contains(route.Reason, "s2 has not confirmed") {
					t.Errorf("after the time limit, the next step is %s: %s", route, route.Reason)
				}
			}
			switch {
			case tt.why == "" && first.Kind == model.FenceProxies:
				t.Errorf("it waits: %s", first.Reason)
			case tt.why != "" && (first.Kind != model.FenceProxies || !strings.Contains(first.Reason, tt.why)):
				t.Errorf("%s: %q, which does not say %q", first, first.Reason, tt.why)
			}
		})
	}
}

// promote has the effect of a promotion with semi-sync.
func promote(b *scene.Builder, name string) *scene.Builder {
	return b.Change(name, func(st *topology.State) {
		st.ReadOnly, st.Sources, st.SemiSync = false, nil, b.Inst("a").State.SemiSync
		st.SemiSync.ReplicaEnabled = false
	})
}

// In each case b is promoted, c follows it, and d is only stopped. The proxy of s2 is not fenced.
func TestAStopThatARestartCanUndo(t *testing.T) {
	const (
		moves  = "proxies: writer fenced, repoint d:3306 to b:3306"
		routes = "route writes to b:3306"
		stops  = "stop the IO thread on d:3306"
		closes = "set b:3306 read-only"
	)
	type changes []func(*scene.Builder)
	var (
		restarts = func(b *scene.Builder) { scene.Source(b.Inst("d")).IO = topology.ThreadYes }
		ahead    = func(b *scene.Builder) { scene.Source(b.Inst("d")).Received = gtid.MustParse("0-1-101") }
		delayed  = func(b *scene.Builder) { scene.Source(b.Inst("d")).Delay = topology.Duration(time.Hour) }
		noDonor  = func(b *scene.Builder) { b.Inst("d").State.LogReplicaUpdates = false }
		written  = func(b *scene.Builder) { b.Inst("b").State.Executed = gtid.MustParse("0-1-100,1-2-1") }
		fenced   = func(b *scene.Builder) {
			b.ProxyOf("s2").Epoch, b.ProxyOf("s2").Mode = b.Case.Intent.Epoch, b.Case.Intent.Mode()
		}
		silent = func(b *scene.Builder) { b.ProxyOf("s2").Silent = true }
		forced = func(b *scene.Builder) { b.Case.Intent.Waive(model.Refusal{Rule: model.RuleDurability}) }
		later  = func(b *scene.Builder) { b.Pass(plan.Patience / 2) }
		dies   = func(b *scene.Builder) { died(b, "d") }
		moved  = func(b *scene.Builder) {
			b.Effect(model.Step{Kind: model.Repoint, Target: scene.At("d"), Source: scene.At("b")})
		}
		read     = func(b *scene.Builder) { fencedAt(b, b.Inst("d").ReadAt.Add(-time.Nanosecond)) }
		tolerant = func(b *scene.Builder) {
			b.Case.Policy.Errant = policy.ErrantTolerate
			for _, name := range []string{"b", "c", "d"} {
				b.Inst(name).State.Executed = gtid.MustParse("0-1-100,1-2-1")
			}
		}
		opened = func(b *scene.Builder) {
			p := b.ProxyOf("s2")
			p.Override, p.Mode, p.Writer = &topology.Override{Mode: topology.Open}, topology.Open, scene.At("b")
		}
	)
	for name, tt := range map[string]struct {
		changes changes
		want    string
		blocks  bool
	}{
		"the route waits for the move":  {want: moves},
		"also for a silent proxy":       {changes: changes{silent}, want: moves},
		"a lock is ended later":         {changes: changes{later}, want: moves, blocks: true},
		"a delay is kept":               {changes: changes{later, delayed}, want: moves},
		"the wait has no limit":         {changes: changes{later, later}, want: moves, blocks: true},
		"the proxy is fenced":           {changes: changes{fenced}, want: routes},
		"d restarts":                    {changes: changes{restarts}, want: stops},
		"the proxy was fenced since":    {changes: changes{restarts, fenced}, want: stops},
		"d has received more":           {changes: changes{ahead, fenced}, want: closes},
		"d still receives":              {changes: changes{ahead, restarts}, want: stops + ", " + closes},
		"d cannot send it":              {changes: changes{ahead, fenced, noDonor}, want: closes},
		"b has transactions of its own": {changes: changes{ahead, restarts, written}, want: stops},
		"the failover is forced":        {changes: changes{ahead, fenced, forced}, want: routes},
		"d dies before the fence":       {changes: changes{dies, fenced}, want: closes},
		"d dies after the fence":        {changes: changes{fenced, read, dies}, want: routes},
		"d dies after its move":         {changes: changes{moved, dies, fenced}, want: routes},
		"d dies, and b has written":     {changes: changes{dies, fenced, written}, want: routes},
		"d has more, and dies":          {changes: changes{ahead, fenced, read, dies}, want: closes},
		"d dies, and errants are fine":  {changes: changes{tolerant, dies, fenced}, want: closes},
		"d dies beside an open proxy":   {changes: changes{read, dies}, want: closes},
		"an operator routes to b":       {changes: changes{ahead, opened}, want: routes},
	} {
		t.Run(name, func(t *testing.T) {
			b := promote(stopReceivers(acknowledge(stale(func(b *scene.Builder) { b.Replica("d").SemiSync(1) })),
				"b", "c", "d"), "b")
			b.Effect(model.Step{Kind: model.Repoint, Target: scene.At("c"), Source: scene.At("b")})
			b.Pass(plan.Grace).ProxyOf("s2").Silent = false
			b.Case.LeaseTime = topology.Duration(scene.LeaseTime)
			for _, change := range tt.changes {
				change(b)
			}
			first := plan.Remaining(b.Assessed())[0]
			if tt.want == routes {
				first = first[:1]
			}
			if first.String() != tt.want || first[len(first)-1].BlocksWrites != tt.blocks {
				t.Errorf("the first stage is %s, want %s with BlocksWrites %t", first, tt.want, tt.blocks)
			}
		})
	}
}

func unsettled(b *scene.Builder, name string, until time.Time) {
	b.Case.PendingStatements = append(b.Case.PendingStatements, model.PendingStatement{Server: scene.At(name),
		Until: until})
}

// A delayed statement may still start a stopped replica. So the plan stops it again.
func TestReplicasThatMayStillStartAreStopped(t *testing.T) {
	b := stopReceivers(acknowledge(stale()), "b", "c")
	unsettled(b, "c", time.Time{})
	const want = "proxies: writer fenced, stop the IO thread on c:3306"
	if first := plan.Remaining(b.Assessed())[0]; first.String() != want {
		t.Errorf("the first stage is %s", first)
	}
	b.Inst("c").State.Sources = nil // as during a repoint
	if first := plan.Remaining(b.Assessed())[0]; first.String() != want || first[1].Source != scene.At("a") {
		t.Errorf("of one that follows nobody the first stage is %s", first)
	}
	b.Inst("c").Reach = topology.Unclear
	if first := plan.Remaining(b.Assessed())[0]; first.String() != "proxies: writer fenced" {
		t.Errorf("of one that is frozen the first stage is %s", first)
	}
	b.ProxyOf("s2").LeaseExpired = true
	if first := plan.Remaining(b.Assessed())[0]; first[0].Kind == model.FenceProxies {
		t.Errorf("it is waited for longer than the lease: %s", first[0].Reason)
	}
}

func TestWithAsyncAFailoverWaitsForEachLease(t *testing.T) {
	b := stopReceivers(acknowledge(stale(func(b *scene.Builder) { b.Case.Policy.Durability = policy.Async })), "b", "c").
		Pass(time.Second)
	first := plan.Remaining(b.Assessed())[0]
	if first.String() != "proxies: writer fenced" || strings.Contains(first[0].Reason, "durability") {
		t.Errorf("the first stage is %s: %s", first, first[0].Reason)
	}
}

func TestAnAnsweringPrimaryBecomesReadOnlyBeforeItsReplicasStop(t *testing.T) {
	b := scene.Primary("a").Replica("b").Replica("c").SemiSync(1).
		Ask(model.Request{ID: "r", Kind: model.KindFailover,
			Force: true}).Begin()
	if first := plan.Remaining(b.Assessed())[0]; first.String() != "proxies: writer fenced, set a:3306 read-only" {
		t.Errorf("the first stage is %s", first)
	}
	want := "proxies: writer fenced, stop the IO thread on b:3306, stop the IO thread on c:3306, set a:3306 read-only"
	if first := plan.Remaining(assess.Of(&b.Pass(plan.Grace).Case))[0]; first.String() != want {
		t.Errorf("when it is not closed for long, the first stage is %s", first)
	}
}

// During the promotion, a replica with transactions that the target lacks must not be moved: it
// would lose them, or replication would stop.
func TestASwitchoverDoesNotMoveReplicasWithMoreTransactions(t *testing.T) {
	for _, tt := range []struct {
		name, has, want string
	}{
		{"no more than the target", "0-1-100", "promote b:3306, repoint c:3306 to b:3306"},
		{"a transaction of its own", "0-1-100,1-3-5", "promote b:3306"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			b := scene.Primary("a").Replica("b").Replica("c").SemiSync(1).
				Ask(model.Request{ID: "r", Kind: model.KindSwitchover, To: scene.At("b")}).Begin()
			b.Case.Intent.Regroup = nil
			b.Effect(plan.Remaining(b.Assessed())[0][0]) // the proxies pause
			b.Change("a", func(st *topology.State) { st.ReadOnly = true }).Change("c", func(st *topology.State) {
				st.Executed = gtid.MustParse(tt.has)
			})
			if first := plan.Remaining(b.Assessed())[0]; first.String() != tt.want {
				t.Errorf("the first stage is %s, want %s", first, tt.want)
			}
		})
	}
}

// A rollback moves replicas back to the old primary before that accepts writes, so that they can
// acknowledge them.
func TestARollbackMovesReplicasBack(t *testing.T) {
	b := acknowledge(scene.Primary("a").Replica("b").Replica("c").SemiSync(1).
		Ask(model.Request{ID: "r", Kind: model.KindSwitchover,
			To: scene.At("b")}).
		Begin())
	b.Change("a", func(st *topology.State) { st.ReadOnly = true }).Change("c", func(st *topology.State) {
		st.Sources[0].Addr = scene.At("b")
	})
	b.Kill("b")
	expectPlan(t, plan.Remaining(b.Assessed()), "set a:3306 writable", "repoint c:3306 to a:3306", "roll back to a:3306")
	b.Case.Intent.Replicas = nil
	// this recovery did not create the chain
	expectPlan(t, plan.Remaining(b.Assessed()), "set a:3306 writable", "roll back to a:3306")
}

func TestTheDurabilityFenceDeletesNoRelayLog(t *testing.T) {
	b := stale(func(b *scene.Builder) { scene.SQLError("Duplicate entry")(b, b.Inst("c")) })
	if first := plan.Remaining(b.Assessed())[0]; first.String() != "proxies: writer fenced, stop the IO thread on b:3306" {
		t.Errorf("the first stage is %s", first)
	}
	b = stale(func(b *scene.Builder) { scene.SQLError("")(b, b.Inst("c")) })
	first := plan.Remaining(b.Assessed())[0]
	if first.String() != "proxies: writer fenced, stop the IO thread on b:3306, stop the IO thread on c:3306" {
		t.Errorf("c was stopped by hand, and the first stage is %s", first)
	}
}

func TestRollingBackLetsReplicasReceiveAgain(t *testing.T) {
	b := stopReceivers(acknowledge(stale()), "b", "c")
	b.Policy(func(p *policy.Policy) { // no server may be promoted any more
		p.Servers = append(p.Servers, policy.ServerRule{Match: "b", Promotion: policy.MustNot},
			policy.ServerRule{Match: "c", Promotion: policy.MustNot})
	})
	b.Inst("a").Reach = topology.Up
	want := []string{"repoint b:3306 to a:3306, repoint c:3306 to a:3306", "roll back to a:3306"}
	expectPlan(t, plan.Remaining(b.Assessed()), want...)
	late := *b
	expectPlan(t, plan.Remaining(assess.Of(&late.Pass(plan.Patience).Case)),
		"roll back to a:3306, repoint b:3306 to a:3306, repoint c:3306 to a:3306")
	b.Perform(plan.Remaining(b.Assessed())[0])
	expectPlan(t, plan.Remaining(b.Assessed()), "roll back to a:3306")
	stopReceivers(b, "c")
	c := b.Inst("c").State
	c.Executed = c.Executed.Union(gtid.MustParse("0-9-999"))
	expectPlan(t, plan.Remaining(b.Assessed()), "roll back to a:3306")
}

func TestWhenAReplicaMovesDuringThePromotion(t *testing.T) {
	const during, before = "promote b:3306, repoint c:3306 to b:3306", "repoint c:3306 to b:3306"
	for name, tt := range map[string]struct {
		change func(*scene.Builder)
		want   string
	}{
		"both fences hold":     {func(*scene.Builder) {}, during},
		"a sidecar is silent":  {func(b *scene.Builder) { b.ProxyOf("s2").Silent = true }, before},
		"there are no proxies": {func(b *scene.Builder) { b.Case.Snapshot.Proxies = nil }, before},
		"the failover is slow": {func(b *scene.Builder) { b.Pass(plan.Grace) }, during},
		"a replica is unknown": {func(b *scene.Builder) { b.Inst("a").State.SemiSync.Clients = 3 }, before},
	} {
		b := stopReceivers(acknowledge(scene.Primary("a").Replica("b").Replica("c").SemiSync(1).Kill("a").Begin()), "b", "c")
		if tt.change(b); plan.Remaining(b.Assessed())[0].String() != tt.want {
			t.Errorf("%s: the plan is %v", name, plan.Remaining(b.Assessed()))
		}
	}
}

// For example, the leader has changed. A backup on the replica must not block all commits.
func TestAMoveThatIsRepeatedAfterThePromotionStillBlocksWrites(t *testing.T) {
	b := stopReceivers(acknowledge(scene.Primary("a").Replica("b").Replica("c").Replica("d").SemiSync(1).Kill("a").
		Begin()), "b", "c", "d")
	for range 2 { // the promotion and the route
		b.Perform(plan.Remaining(b.Assessed())[0][:1])
		stage := plan.Remaining(b.Assessed())[0]
		if moves := stage[max(0, len(stage)-2):]; !moves[0].BlocksWrites || moves[1].BlocksWrites {
			t.Errorf("the stage is %+v", stage)
		}
	}
}

func expectPlan(t *testing.T, got []model.Stage, want ...string) {
	t.Helper()
	if !slices.Equal(scene.PlanLines(got), want) {
		t.Errorf("the plan is\n%s\nwant\n%s", scene.Indent(scene.PlanLines(got)), scene.Indent(want))
	}
}

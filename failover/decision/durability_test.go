package decision

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// stale returns a cluster of three servers with semi-sync. Its primary is dead. The second sidecar
// does not report any more, but its lease is still valid.
func stale(change ...func(*build)) *build {
	b := primary("a").replica("b").replica("c").semiSync(1)
	for _, f := range change {
		f(b)
	}
	b.kill("a").begin()
	b.proxyOf("s2").Silent = true
	return b
}

func (b *build) proxyOf(node string) *topology.Proxy {
	for n := range b.c.Snapshot.Proxies {
		if p := &b.c.Snapshot.Proxies[n]; p.Node == node {
			return p
		}
	}
	panic(node)
}

// acknowledge simulates that the reporting proxies have applied the epoch of the intent.
func (b *build) acknowledge() *build {
	for n := range b.c.Snapshot.Proxies {
		if p := &b.c.Snapshot.Proxies[n]; !p.Silent {
			p.Epoch, p.Mode = b.c.Intent.Epoch, b.c.Intent.Mode()
		}
	}
	return b
}

// fencedAt sets since when the proxies are fenced, if they have applied the epoch of the intent.
func (b *build) fencedAt(t time.Time) *build {
	for n := range b.c.Snapshot.Proxies {
		b.c.Snapshot.Proxies[n].FencedAt = t
	}
	return b
}

// stop has the effect of StopReceiving on replicas.
func (b *build) stop(names ...string) *build {
	for _, name := range names {
		b.effect(failover.Step{Act: failover.StopReceiving, Target: at(name), Source: at("a")})
	}
	return b
}

func TestTheDurabilityFenceReplacesTheWaitForASilentProxy(t *testing.T) {
	b := stale()
	expectPlan(t, plan.Remaining(b.assessed()),
		"proxies: writer fenced, stop the IO thread on b:3306, stop the IO thread on c:3306",
		"repoint c:3306 to b:3306", "promote b:3306", "route writes to b:3306", "finish")
	b.acknowledge().stop("b", "c")
	expectPlan(t, plan.Remaining(b.assessed()), "repoint c:3306 to b:3306", "promote b:3306", "route writes to b:3306",
		"finish")
	why := plan.Remaining(b.assessed())[1][0].Reason
	if !strings.Contains(why, "s2 has not confirmed") {
		t.Errorf("the promotion does not name who was not waited for: %s", why)
	}
	for b.c.Intent != nil {
		stage := plan.Remaining(b.assessed())[0]
		if stage[0].Act == failover.CloseProxies {
			t.Fatalf("it waits: %s", stage[0].Reason)
		}
		b.perform(stage)
	}
}

// A replica that was not stopped may have acknowledged more transactions since its last reading,
// because a proxy was still open. Neither a move nor the promotion may delete its relay log before
// it was stopped and read again.
func TestReplicasThatMayHaveAcknowledgedMoreAreStoppedFirst(t *testing.T) {
	unreached := func(stopped ...string) *build { // all proxies have applied the epoch, and isEarly is false
		b := stale().acknowledge().stop(stopped...).pass(plan.Grace)
		b.proxyOf("s2").LeaseExpired = true
		return b
	}
	rest := []string{"promote b:3306", "route writes to b:3306", "finish"}

	b := unreached("b")
	expectPlan(t, plan.Remaining(b.assessed()), append([]string{"stop the IO thread on c:3306",
		"repoint c:3306 to b:3306"},
		rest...)...)
	if plan.Remaining(b.assessed())[0][0].Optional {
		t.Error("c may be moved while it is being stopped")
	}
	b.stop("c")
	source(b.inst("c")).Received = gtid.MustParse("0-1-101")
	expectPlan(t, plan.Remaining(b.assessed())[:1], "choose c:3306 as the new primary")

	b = unreached("c")
	expectPlan(t, plan.Remaining(b.assessed()), append([]string{"apply the relay log on b:3306",
		"repoint c:3306 to b:3306"},
		rest...)...)
}

func TestWhatPreventsTheDurabilityFence(t *testing.T) {
	two := func(b *build) { // two acknowledgements from three replicas
		b.replica("d")
		for n := range b.c.Snapshot.Instances {
			b.c.Snapshot.Instances[n].State.Flavor = "mysql"
		}
		b.semiSync(2)
	}
	from := func(change func(*topology.SemiSync)) func(*build) { return func(b *build) { b.semi("a", change) } }
	tests := []struct {
		name    string
		change  func(*build) // before the primary dies
		stopped []string
		later   func(*build)
		why     string // the reason of the wait for s2; empty: no wait
	}{
		{"all stopped", nil, []string{"b", "c"}, nil, ""},
		{"one still receives", nil, []string{"b"}, nil, "c:3306 might acknowledge"},
		{"one of two that are needed still receives", two, []string{"b", "c"}, nil, ""},
		{"two of two that are needed still receive", two, []string{"b"}, nil, "c:3306 and d:3306 might acknowledge"},
		{"one cannot be read", nil, []string{"b", "c"}, func(b *build) { b.inst("c").Reach = topology.Unclear }, "c:3306 might acknowledge"},
		{"one restarted and receives again", nil, []string{"b", "c"}, func(b *build) { source(b.inst("c")).IO = topology.ThreadYes }, "c:3306 might acknowledge"},
		{"one restarted and tries to connect", nil, []string{"b", "c"}, func(b *build) { source(b.inst("c")).IO = topology.ThreadConnecting }, "c:3306 might acknowledge"},
		{"one receives from an address that nobody knows", nil, []string{"b", "c"}, func(b *build) {
			source(b.inst("c")).Addr, source(b.inst("c")).IO = "vip:3306", topology.ThreadYes
		}, "c:3306 might acknowledge"},
		{"one was read before the intent", nil, []string{"b", "c"}, func(b *build) { b.inst("c").ReadAt = b.c.Intent.At }, "c:3306 might acknowledge"},
		{"a repair of one has not ended", nil, []string{"b", "c"}, func(b *build) { b.unsettled("c", time.Time{}) }, "c:3306 might acknowledge"},
		{"a repair of one has ended, and it was not read since", nil, []string{"b", "c"}, func(b *build) { b.unsettled("c", b.inst("c").ReadAt) }, "c:3306 might acknowledge"},
		{"a repair of one has ended, and it was read since", nil, []string{"b", "c"}, func(b *build) { b.unsettled("c", b.inst("c").ReadAt.Add(-time.Millisecond)) }, ""},
		{"it had more replicas than are known", from(func(s *topology.SemiSync) { s.Clients = 3 }), []string{"b", "c"}, nil, "1 unknown replica might acknowledge"},
		{"it named a replica that is not known", func(b *build) { b.inst("a").State.Replicas = []topology.Addr{at("b"), at("x")} }, []string{"b", "c"}, nil, "1 unknown replica"},
		{"its timeout ends", from(func(s *topology.SemiSync) { s.Timeout = topology.Duration(10 * time.Second) }), []string{"b", "c"}, nil, "its semi-sync timeout is 10s"},
		{"it goes on without replicas", from(func(s *topology.SemiSync) { s.WaitsWithoutReplicas = false }), []string{"b", "c"}, nil, "it does not wait for acknowledgements when too few replicas are connected"},
		{"it had fallen back", from(func(s *topology.SemiSync) { s.SourceActive = false }), []string{"b", "c"}, nil, "semi-sync was not active"},
		{"it waits for fewer than the policy", func(b *build) { two(b); b.semi("a", func(s *topology.SemiSync) { s.WaitCount = 1 }) }, []string{"b", "c", "d"}, nil, "wait count is 1, but the policy requires 2"},
		{"it was read before it became primary", nil, []string{"b", "c"}, func(b *build) { b.inst("a").ReadAt = noon.Add(-2 * time.Hour) }, "its semi-sync settings are unknown"},
		{"it may be degraded", func(b *build) { b.c.Policy.SemiSync.Blocked = policy.BlockedDegrade }, []string{"b", "c"}, nil, "Remora may have lowered its semi-sync wait count"},
		{"the proxy is heard", nil, []string{"b", "c"}, func(b *build) { b.proxyOf("s2").Silent = false }, "ProxySQL on s2 must first stop"},
		{"and does not acknowledge for long", nil, []string{"b", "c"}, func(b *build) { b.proxyOf("s2").Silent = false; b.pass(plan.Grace) }, ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			b := stale(func(b *build) {
				if tt.change != nil {
					tt.change(b)
				}
			}).acknowledge().stop(tt.stopped...)
			if tt.later != nil {
				tt.later(b)
			}
			stages := plan.Remaining(b.assessed())
			first := stages[0][0]
			if tt.name == "the proxy is heard" { // the durability fence holds, so only the route waits
				if got := stages[0].String(); got != "proxies: writer fenced, promote b:3306, repoint c:3306 to b:3306" {
					t.Errorf("the plan is %v", stages)
				}
				b.open("b").effect(stages[0][2])
				if next := plan.Remaining(b.assessed())[0]; len(next) != 1 || next[0].Act != failover.CloseProxies {
					t.Errorf("after the promotion, the next stage is %v", next)
				}
				route := plan.Remaining(assess.Of(&b.pass(plan.Grace).c))[0][0]
				if route.Act != failover.CommitRoute || !strings.Contains(route.Reason, "s2 has not confirmed") {
					t.Errorf("after the time limit, the next step is %s: %s", route, route.Reason)
				}
			}
			switch {
			case tt.why == "" && first.Act == failover.CloseProxies:
				t.Errorf("it waits: %s", first.Reason)
			case tt.why != "" && (first.Act != failover.CloseProxies || !strings.Contains(first.Reason, tt.why)):
				t.Errorf("%s: %q, which does not say %q", first, first.Reason, tt.why)
			}
		})
	}
}

// open has the effect of a promotion with semi-sync.
func (b *build) open(name string) *build {
	return b.change(name, func(st *topology.State) {
		st.ReadOnly, st.Sources, st.SemiSync = false, nil, b.inst("a").State.SemiSync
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
	type changes []func(*build)
	var (
		restarts = func(b *build) { source(b.inst("d")).IO = topology.ThreadYes }
		ahead    = func(b *build) { source(b.inst("d")).Received = gtid.MustParse("0-1-101") }
		delayed  = func(b *build) { source(b.inst("d")).Delay = topology.Duration(time.Hour) }
		noDonor  = func(b *build) { b.inst("d").State.LogReplicaUpdates = false }
		written  = func(b *build) { b.inst("b").State.Executed = gtid.MustParse("0-1-100,1-2-1") }
		fenced   = func(b *build) { b.proxyOf("s2").Epoch, b.proxyOf("s2").Mode = b.c.Intent.Epoch, b.c.Intent.Mode() }
		silent   = func(b *build) { b.proxyOf("s2").Silent = true }
		forced   = func(b *build) { b.c.Intent.Forced = true }
		later    = func(b *build) { b.pass(plan.Patience / 2) }
		dies     = func(b *build) { b.died("d") }
		moved    = func(b *build) { b.effect(failover.Step{Act: failover.Repoint, Target: at("d"), Source: at("b")}) }
		read     = func(b *build) { b.fencedAt(b.inst("d").ReadAt.Add(-time.Nanosecond)) }
		tolerant = func(b *build) {
			b.c.Policy.Errant = policy.ErrantTolerate
			for _, name := range []string{"b", "c", "d"} {
				b.inst(name).State.Executed = gtid.MustParse("0-1-100,1-2-1")
			}
		}
		opened = func(b *build) {
			p := b.proxyOf("s2")
			p.Override, p.Mode, p.Writer = &topology.Override{Mode: topology.Open}, topology.Open, at("b")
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
			b := stale(func(b *build) { b.replica("d").semiSync(1) }).acknowledge().stop("b", "c", "d").open("b")
			b.effect(failover.Step{Act: failover.Repoint, Target: at("c"), Source: at("b")})
			b.pass(plan.Grace).proxyOf("s2").Silent = false
			b.c.LeaseTime = topology.Duration(leaseTime)
			for _, change := range tt.changes {
				change(b)
			}
			first := plan.Remaining(b.assessed())[0]
			if tt.want == routes {
				first = first[:1]
			}
			if first.String() != tt.want || first[len(first)-1].BlocksWrites != tt.blocks {
				t.Errorf("the first stage is %s, want %s with BlocksWrites %t", first, tt.want, tt.blocks)
			}
		})
	}
}

func (b *build) unsettled(name string, until time.Time) {
	b.c.PendingStatements = append(b.c.PendingStatements, failover.PendingStatement{Instance: at(name), Until: until})
}

// A delayed statement may still start a stopped replica. So the plan stops it again.
func TestReplicasThatMayStillStartAreStopped(t *testing.T) {
	b := stale().acknowledge().stop("b", "c")
	b.unsettled("c", time.Time{})
	const want = "proxies: writer fenced, stop the IO thread on c:3306"
	if first := plan.Remaining(b.assessed())[0]; first.String() != want {
		t.Errorf("the first stage is %s", first)
	}
	b.inst("c").State.Sources = nil // as during a repoint
	if first := plan.Remaining(b.assessed())[0]; first.String() != want || first[1].Source != at("a") {
		t.Errorf("of one that follows nobody the first stage is %s", first)
	}
	b.inst("c").Reach = topology.Unclear
	if first := plan.Remaining(b.assessed())[0]; first.String() != "proxies: writer fenced" {
		t.Errorf("of one that is frozen the first stage is %s", first)
	}
	b.proxyOf("s2").LeaseExpired = true
	if first := plan.Remaining(b.assessed())[0]; first[0].Act == failover.CloseProxies {
		t.Errorf("it is waited for longer than the lease: %s", first[0].Reason)
	}
}

func TestWithAsyncAFailoverWaitsForEachLease(t *testing.T) {
	b := stale(func(b *build) { b.c.Policy.Durability = policy.Async }).acknowledge().stop("b", "c").pass(time.Second)
	first := plan.Remaining(b.assessed())[0]
	if first.String() != "proxies: writer fenced" || strings.Contains(first[0].Reason, "durability") {
		t.Errorf("the first stage is %s: %s", first, first[0].Reason)
	}
}

func TestAnAnsweringPrimaryBecomesReadOnlyBeforeItsReplicasStop(t *testing.T) {
	b := primary("a").replica("b").replica("c").semiSync(1).ask(failover.Request{ID: "r", Kind: failover.KindFailover,
		Force: true}).begin()
	if first := plan.Remaining(b.assessed())[0]; first.String() != "proxies: writer fenced, set a:3306 read-only" {
		t.Errorf("the first stage is %s", first)
	}
	want := "proxies: writer fenced, stop the IO thread on b:3306, stop the IO thread on c:3306, set a:3306 read-only"
	if first := plan.Remaining(assess.Of(&b.pass(plan.Grace).c))[0]; first.String() != want {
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
			b := primary("a").replica("b").replica("c").semiSync(1).
				ask(failover.Request{ID: "r", Kind: failover.KindSwitchover, To: at("b")}).begin()
			b.c.Intent.Regroup = nil
			b.effect(plan.Remaining(b.assessed())[0][0]) // the proxies pause
			b.change("a", func(st *topology.State) { st.ReadOnly = true }).change("c", func(st *topology.State) {
				st.Executed = gtid.MustParse(tt.has)
			})
			if first := plan.Remaining(b.assessed())[0]; first.String() != tt.want {
				t.Errorf("the first stage is %s, want %s", first, tt.want)
			}
		})
	}
}

// A rollback moves replicas back to the old primary before that accepts writes, so that they can
// acknowledge them.
func TestARollbackMovesReplicasBack(t *testing.T) {
	b := primary("a").replica("b").replica("c").semiSync(1).ask(failover.Request{ID: "r", Kind: failover.KindSwitchover,
		To: at("b")}).
		begin().acknowledge()
	b.change("a", func(st *topology.State) { st.ReadOnly = true }).change("c", func(st *topology.State) {
		st.Sources[0].Addr = at("b")
	})
	b.kill("b")
	expectPlan(t, plan.Remaining(b.assessed()), "set a:3306 writable", "repoint c:3306 to a:3306", "roll back to a:3306")
	b.c.Intent.Replicas = nil
	// this recovery did not create the chain
	expectPlan(t, plan.Remaining(b.assessed()), "set a:3306 writable", "roll back to a:3306")
}

func TestTheDurabilityFenceDeletesNoRelayLog(t *testing.T) {
	b := stale(func(b *build) { sqlError("Duplicate entry")(b, b.inst("c")) })
	if first := plan.Remaining(b.assessed())[0]; first.String() != "proxies: writer fenced, stop the IO thread on b:3306" {
		t.Errorf("the first stage is %s", first)
	}
	b = stale(func(b *build) { sqlError("")(b, b.inst("c")) })
	first := plan.Remaining(b.assessed())[0]
	if first.String() != "proxies: writer fenced, stop the IO thread on b:3306, stop the IO thread on c:3306" {
		t.Errorf("c was stopped by hand, and the first stage is %s", first)
	}
}

func TestRollingBackLetsReplicasReceiveAgain(t *testing.T) {
	b := stale().acknowledge().stop("b", "c")
	b.policy(func(p *policy.Policy) { // no instance may be promoted any more
		p.Servers = append(p.Servers, policy.ServerRule{Match: "b", Promotion: policy.MustNot},
			policy.ServerRule{Match: "c", Promotion: policy.MustNot})
	})
	b.inst("a").Reach = topology.Up
	want := []string{"repoint b:3306 to a:3306, repoint c:3306 to a:3306", "roll back to a:3306"}
	expectPlan(t, plan.Remaining(b.assessed()), want...)
	late := *b
	expectPlan(t, plan.Remaining(assess.Of(&late.pass(plan.Patience).c)),
		"roll back to a:3306, repoint b:3306 to a:3306, repoint c:3306 to a:3306")
	b.perform(plan.Remaining(b.assessed())[0])
	expectPlan(t, plan.Remaining(b.assessed()), "roll back to a:3306")
	b.stop("c")
	c := b.inst("c").State
	c.Executed = c.Executed.Union(gtid.MustParse("0-9-999"))
	expectPlan(t, plan.Remaining(b.assessed()), "roll back to a:3306")
}

func TestWhenAReplicaMovesDuringThePromotion(t *testing.T) {
	const during, before = "promote b:3306, repoint c:3306 to b:3306", "repoint c:3306 to b:3306"
	for name, tt := range map[string]struct {
		change func(*build)
		want   string
	}{
		"both fences hold":     {func(*build) {}, during},
		"a sidecar is silent":  {func(b *build) { b.proxyOf("s2").Silent = true }, before},
		"there are no proxies": {func(b *build) { b.c.Snapshot.Proxies = nil }, before},
		"the failover is slow": {func(b *build) { b.pass(plan.Grace) }, during},
		"a replica is unknown": {func(b *build) { b.inst("a").State.SemiSync.Clients = 3 }, before},
	} {
		b := primary("a").replica("b").replica("c").semiSync(1).kill("a").begin().acknowledge().stop("b", "c")
		if tt.change(b); plan.Remaining(b.assessed())[0].String() != tt.want {
			t.Errorf("%s: the plan is %v", name, plan.Remaining(b.assessed()))
		}
	}
}

// For example, the leader has changed. A backup on the replica must not block all commits.
func TestAMoveThatIsRepeatedAfterThePromotionStillBlocksWrites(t *testing.T) {
	b := primary("a").replica("b").replica("c").replica("d").semiSync(1).kill("a").begin().acknowledge().
		stop("b", "c", "d")
	for range 2 { // the promotion and the route
		b.perform(plan.Remaining(b.assessed())[0][:1])
		stage := plan.Remaining(b.assessed())[0]
		if moves := stage[max(0, len(stage)-2):]; !moves[0].BlocksWrites || moves[1].BlocksWrites {
			t.Errorf("the stage is %+v", stage)
		}
	}
}

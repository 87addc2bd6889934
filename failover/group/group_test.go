package group_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/group"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

var noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func at(name string) topology.Addr { return topology.Addr(name + ":3306") }

// build is a healthy group of a, b and c. Three proxies send writes to a, under epoch 12.
type build struct{ model.Input }

func newGroup(kind string) *build {
	b := &build{model.Input{Version: model.InputVersion, Policy: policy.Default()}}
	b.Snapshot = topology.Snapshot{Cluster: "main", TakenAt: noon, Observers: []string{"s1", "s2", "s3"},
		Route: topology.Route{Cluster: "main", Epoch: 12, Writer: at("a"), Mode: topology.Open, At: noon.Add(-time.Hour),
			Replication: []topology.ListedServer{{Addr: at("a"), GroupKind: kind, Group: "g"}}}}
	for _, node := range b.Snapshot.Observers {
		b.Snapshot.Proxies = append(b.Snapshot.Proxies,
			topology.Proxy{Node: node, Seen: noon, Epoch: 12, Writer: at("a"), Mode: topology.Open, CanConfirm: true})
	}
	for _, name := range []string{"a", "b", "c"} {
		s := b.add(name)
		s.ManagedBy, s.Member = kind, &topology.Member{Group: "g", State: topology.Synced, Size: 3, SharesGTIDs: true}
		if kind == topology.GroupReplication {
			s.ServerUUID, s.Member.Primary, s.ReadOnly = name, "a", name != "a"
		}
	}
	return b
}

func (b *build) add(name string) *topology.State {
	i := topology.Server{Addr: at(name), ReadAt: noon, Reach: topology.Up, State: &topology.State{Flavor: "mariadb",
		Version: "10.11.6-MariaDB", ServerID: uint32(name[0]), LogBin: true, LogReplicaUpdates: true, BinlogFormat: "ROW",
		GTIDMode: "ON", Executed: gtid.MustParse("7-1-100"), Uptime: topology.Duration(time.Hour), Boot: "1"}}
	for _, o := range b.Snapshot.Observers {
		i.Views = append(i.Views, topology.View{Observer: o, Server: i.Addr, At: noon, Reach: topology.Answered})
	}
	b.Snapshot.Servers = append(b.Snapshot.Servers, i)
	return i.State
}

func (b *build) member(name string) *topology.Member { return b.Snapshot.State(at(name)).Member }

func (b *build) kill(names ...string) {
	for _, name := range names {
		i := b.Snapshot.Server(at(name))
		i.Reach, i.ReadAt = topology.Down, noon.Add(-time.Second)
		for n := range i.Views {
			i.Views[n].Reach, i.Views[n].Failures = topology.Refused, 1
		}
	}
}

func (b *build) elect(primary string) {
	for _, name := range []string{"b", "c"} {
		m := b.member(name)
		m.Primary, m.View, b.Snapshot.State(at(name)).ReadOnly = primary, 2, name != primary
	}
}

func (b *build) verdict() model.Examination { return group.Examine(assess.Of(&b.Input)) }

// decided is "KIND TARGET", "refused RULE" or "stays".
func (b *build) decided() string {
	switch d := b.verdict().Decision; {
	case d.Intent != nil:
		return fmt.Sprint(d.Intent.Kind, " ", d.Intent.To[:1])
	case len(d.Refusals) > 0:
		return "refused " + d.Refusals[0].Rule
	}
	return "stays"
}

func inState(name string, s topology.MemberState) func(*build) {
	return func(b *build) { b.member(name).State = s }
}

func kill(names ...string) func(*build) { return func(b *build) { b.kill(names...) } }

func stoppedByHook(b *build) {
	b.Stopped = &model.Recovery{Intent: model.Intent{Kind: model.KindFailover, From: at("a")}, EndedAt: noon}
}

// blocksFor makes the writer a donor that has committed nothing for some time.
func blocksFor(d time.Duration) func(*build) {
	return func(b *build) {
		var backlog topology.Backlog
		m := b.member("a")
		m.State = topology.Donor
		backlog.Note(noon.Add(-d), m)
		backlog.Note(noon, m)
	}
}

// chose lets proxies choose a member without a leader.
func chose(name string, proxies ...int) func(*build) {
	return func(b *build) {
		for _, n := range proxies {
			b.Snapshot.Proxies[n].Writer, b.Snapshot.Proxies[n].HasOwnWriter = at(name), true
		}
	}
}

// opened is `remora proxy open`.
func opened(name string, proxy int) func(*build) {
	return func(b *build) {
		p := &b.Snapshot.Proxies[proxy]
		p.Epoch, p.Writer, p.Override = 0, at(name), &topology.Override{Node: p.Node, Mode: topology.Open, Primary: at(name)}
	}
}

func switchover(to topology.Addr) func(*build) {
	return func(b *build) { b.Request = &model.Request{ID: "r", Kind: model.KindSwitchover, To: to} }
}

func with(kind string, changes ...func(*build)) *build {
	b := newGroup(kind)
	for _, change := range changes {
		change(b)
	}
	return b
}

func galera(changes ...func(*build)) *build   { return with(topology.Galera, changes...) }
func electing(changes ...func(*build)) *build { return with(topology.GroupReplication, changes...) }

func TestWhoIsTheWriter(t *testing.T) {
	for name, tt := range map[string]struct {
		b    *build
		want string
	}{
		"healthy":             {galera(), "stays"},
		"another member dies": {galera(kill("b")), "stays"},
		"a donor":             {galera(inState("a", topology.Donor)), "stays"},
		"flow control":        {galera(func(b *build) { b.member("a").Stalled = topology.Duration(time.Hour) }), "stays"},
		"a preferred member": {galera(func(b *build) {
			b.Policy.Servers = []policy.ServerRule{{Match: "b:3306", Promotion: policy.Prefer}}
		}), "stays"},
		"dead":               {galera(kill("a")), "failover b"},
		"outside":            {galera(inState("a", topology.Outside)), "failover b"},
		"rejecting":          {galera(inState("a", topology.Rejecting)), "failover b"},
		"read-only":          {galera(func(b *build) { b.Snapshot.State(at("a")).ReadOnly = true }), "failover b"},
		"bootstrapped alone": {galera(func(b *build) { b.member("a").Size = 1 }), "failover b"},
		"in another group":   {galera(func(b *build) { b.member("a").Group = "other" }), "failover b"},
		"maintenance":        {galera(inState("a", topology.Maintenance)), "switchover b"},
		"desynced":           {galera(inState("a", topology.Desynced)), "switchover b"},
		"the highest weight": {galera(kill("a"), func(b *build) {
			b.Snapshot.Route.Rows = []topology.Row{{Server: at("c"), Writer: true, Weight: 5}}
		}), "failover c"},
		"the choice of most proxies": {galera(chose("c", 0, 1)), "switchover c"},
		"a forbidden choice": {galera(chose("c", 0, 1), func(b *build) {
			b.Policy.Servers = []policy.ServerRule{{Match: "c:3306", Promotion: policy.MustNot}}
		}), "stays"},
		"expelled, while the sidecars disagree": {galera(view(1, "a", "b", "c"), view(1, "b", "c"), func(b *build) {
			b.Snapshot.Server(at("a")).Reach, b.member("b").View, b.member("c").View = topology.Unclear, 1, 1
		}), "failover b"},
		"the choice of one proxy":      {galera(chose("c", 0)), "stays"},
		"its choice after a failure":   {galera(kill("a"), chose("c", 0)), "failover c"},
		"a choice that has failed":     {galera(chose("c", 0, 1), kill("c")), "stays"},
		"the choice of an operator":    {galera(chose("c", 0, 1), opened("b", 2)), "switchover b"},
		"an operator keeps the writer": {galera(chose("c", 0, 1), opened("a", 2)), "stays"},
		"synced before a donor":        {galera(kill("a"), inState("b", topology.Donor)), "failover c"},
		"no majority":                  {galera(kill("a", "b"), inState("c", topology.Outside)), "refused no_candidate"},
		"observed":                     {galera(kill("a"), func(b *build) { b.Observed = true }), "refused observed"},
		"a switchover":                 {galera(switchover(at("c"))), "switchover c"},
		"to a joining member":          {galera(switchover(at("c")), inState("c", topology.Joining)), "refused group"},
		"to a lagging member": {galera(switchover(at("c")), func(b *build) {
			b.member("c").Lag = topology.Duration(time.Hour)
		}), "refused lag"},
		"an election":          {electing(kill("a"), func(b *build) { b.elect("c") }), "failover c"},
		"a primary in offline": {electing(func(b *build) { b.Snapshot.State(at("a")).OfflineMode = true }), "refused group"},
		"the last member, and an old reading": {galera(kill("c"), func(b *build) {
			b.member("a").Size, b.member("b").Size, b.member("b").Peers = 1, 2, []topology.Addr{at("a"), at("b")}
		}), "stays"},
		"frozen, with a replica": {galera(kill("a"), func(b *build) {
			b.add("d").Sources = []topology.Source{{Addr: at("a"), IO: topology.ThreadYes, SQL: topology.ThreadYes,
				HeartbeatPeriod: topology.Duration(time.Minute), Silence: new(topology.Duration(time.Second))}}
		}), "failover b"},
		"after a hook has stopped the failover":    {galera(kill("a"), stoppedByHook), "refused hook"},
		"no hook stops an election":                {electing(kill("a"), stoppedByHook, func(b *build) { b.elect("c") }), "failover c"},
		"a donor that has just stopped committing": {galera(blocksFor(time.Second)), "stays"},
		"a donor that blocks commits":              {galera(blocksFor(topology.LongStall.D())), "switchover b"},
		"a member that lies about the size":        {galera(func(b *build) { b.member("c").Size = 1000 }), "stays"},
		"a forged election":                        {electing(func(b *build) { b.member("c").Primary, b.member("c").View = "c", 99 }), "stays"},
		"a primary that is stale":                  {electing(func(b *build) { b.elect("c") }), "failover c"},
	} {
		if got := tt.b.decided(); got != tt.want {
			t.Errorf("%s: %s, want %s: %s", name, got, tt.want, tt.b.verdict().Decision.Message)
		}
	}
}

func TestTheStepsOfAChange(t *testing.T) {
	report := func(change func(*topology.Proxy)) func(*build) {
		return func(b *build) {
			for n := range b.Snapshot.Proxies {
				b.Snapshot.Proxies[n].Epoch, b.Snapshot.Proxies[n].IsWriterIdle = 13, true
			}
			change(&b.Snapshot.Proxies[0])
		}
	}
	drained := report(func(*topology.Proxy) {})
	pinned := report(func(p *topology.Proxy) { p.IsWriterIdle = false })
	silent := report(func(p *topology.Proxy) { p.Epoch, p.Silent, p.LeaseExpired = 12, true, true })
	const end = "await_member commit_route conclude"
	for name, tt := range map[string]struct {
		b    *build
		then func(*build)
		want string
	}{
		"the proxies come first":    {galera(kill("a")), func(*build) {}, "fence_proxies"},
		"a failover":                {galera(kill("a")), drained, end},
		"a pinned session":          {galera(switchover("")), pinned, "await_transactions fence_writes " + end},
		"a silent sidecar":          {galera(kill("a")), silent, end},
		"an election needs no wait": {electing(kill("a"), func(b *build) { b.elect("c") }), func(*build) {}, end},
		"a planned election":        {electing(switchover("")), drained, "await_transactions elect_primary " + end},
		"the target dies":           {galera(kill("a")), kill("b"), "retarget"},
		"it keeps failing": {galera(kill("a")), func(b *build) {
			b.StepAttempts = []model.RepairAttempt{{Server: at("b"), Count: 3}}
		}, "retarget"},
		"it dies in a switchover": {galera(switchover("")), kill("b"), "roll_back"},
		"another one is elected":  {electing(kill("a")), func(b *build) { b.elect("c") }, "retarget " + end},
	} {
		in := tt.b.verdict().Decision.Intent
		in.Epoch = 13
		tt.b.Intent, tt.b.Request, tt.b.NeedsProxy = in, nil, true
		tt.then(tt.b)
		got := xslices.Join(tt.b.verdict().Plan, " ", func(s model.Stage) string { return string(s[0].Kind) })
		if !strings.HasPrefix(got, tt.want) {
			t.Errorf("%s: %s, want %s", name, got, tt.want)
		}
	}
}

func TestWhyAMemberGetsNoReads(t *testing.T) {
	for _, s := range []topology.MemberState{topology.Synced, topology.Donor, topology.Desynced, topology.CatchingUp,
		topology.Maintenance, topology.Rejecting, topology.Joining, topology.Outside} {
		c := assess.Of(&galera(inState("b", s)).Input)
		if why := c.Membership().WhyNotSynced(c.Server(at("b"))).String(); (why == "") != (s == topology.Synced) {
			t.Errorf("%s: %q", s, why)
		}
	}
}

func TestWithoutAMajorityTheStatusNamesTheMostAdvancedMember(t *testing.T) {
	b := galera(kill("a"), inState("b", topology.Outside), inState("c", topology.Outside))
	b.member("b").Applied, b.member("c").Applied = 7, 8
	v := b.verdict()
	last := v.Writes.Actions[len(v.Writes.Actions)-1]
	if last.Server() != at("c") || !strings.Contains(last.Statement, "pc.bootstrap") || len(v.Plan)+len(v.Repairs) > 0 {
		t.Errorf("the advice is %+v, and Remora does %v %v", last, v.Plan, v.Repairs)
	}
}

func TestWithoutAnyAnswerTheAdviceWarnsOfASecondGroup(t *testing.T) {
	actions := galera(kill("a", "b", "c")).verdict().Writes.Actions
	if !strings.Contains(actions[0].Text, "only when you know that all members are stopped") {
		t.Errorf("the advice is %q", actions[0].Text)
	}
}

func TestMembersThatDoNotAnswerMayStillBeAMajority(t *testing.T) {
	for _, tt := range []struct {
		reach    topology.Reach
		isSilent bool
		want     string
	}{
		{topology.Refused, true, "no The group has no majority."},
		{topology.TimedOut, false, "no Remora reaches no majority of the group. a:3306 and b:3306 may"},
		{topology.TimedOut, true, "unknown Remora reaches no majority"},
	} {
		b := galera(kill("a", "b"), inState("c", topology.Outside))
		for _, i := range b.Snapshot.Servers[:2] {
			for n := range i.Views {
				i.Views[n].Reach = tt.reach
			}
		}
		b.Snapshot.Proxies[2].Silent = tt.isSilent
		if w := b.verdict().Writes; !strings.HasPrefix(fmt.Sprint(w.Possible, " ", w.Cause), tt.want) {
			t.Errorf("%v: %s: %s", tt, w.Possible, w.Cause)
		}
	}
}

func TestAReplicaMovesOnlyWhereThatIsSafe(t *testing.T) {
	for want, change := range map[string]func(*build, *topology.State){
		"":                   func(*build, *topology.State) {},
		"wsrep_gtid_mode":    func(b *build, _ *topology.State) { b.member("b").SharesGTIDs = false },
		"does not use GTID":  func(_ *build, r *topology.State) { r.Sources[0].GTID = false },
		"chooses its source": func(_ *build, r *topology.State) { r.Sources[0].AutoFailover = true },
		"has transactions":   func(_ *build, r *topology.State) { r.Executed = gtid.MustParse("7-1-100,0-9-1") },
	} {
		b := galera(kill("b"))
		r := b.add("d")
		r.ReadOnly, r.Sources = true, []topology.Source{{Addr: at("b"), IO: topology.ThreadConnecting,
			SQL: topology.ThreadYes, Received: r.Executed, GTID: true}}
		change(b, r)
		v := b.verdict()
		moves := len(v.Repairs) == 1 && v.Repairs[0].Source == at("c")
		if moves != (want == "") || !slices.ContainsFunc(v.Findings, func(f model.Finding) bool {
			return f.Server == at("d") && strings.Contains(f.Message, want)
		}) {
			t.Errorf("%q: the repairs are %v, and the findings %v", want, v.Repairs, v.Findings)
		}
	}
}

func TestAReplicaThatKeepsConnectingToAMemberIsRestarted(t *testing.T) {
	b := galera()
	r := b.add("d")
	r.ReadOnly, r.Sources = true, []topology.Source{{Addr: at("b"), IO: topology.ThreadConnecting,
		SQL: topology.ThreadYes, Received: r.Executed, GTID: true}}
	b.ActiveFindings = []model.ActiveFinding{{Code: b.verdict().Findings[0].Code, Server: at("d")}}
	if steps := b.verdict().Repairs; len(steps) != 1 || !steps[0].Reconnect {
		t.Errorf("the repairs are %v", steps)
	}
}

func TestAWriterThatCommitsAloneGetsNothing(t *testing.T) {
	route := topology.Route{Writer: at("a"), Replication: group.Links(assess.Of(&galera().Input), at("a"))}
	for name, change := range map[string]func(*topology.State){
		"healthy":        func(*topology.State) {},
		"without Galera": func(s *topology.State) { s.Member, s.ManagedBy = nil, "" },
		"bootstrapped":   func(s *topology.State) { s.Member.Size = 1 },
		"another UUID":   func(s *topology.State) { s.Member.Group = "other" },
	} {
		b := galera(func(b *build) { change(b.Snapshot.State(at("a"))) })
		c, view := assess.Of(&b.Input), topology.View{Reach: topology.Answered, State: b.Snapshot.State(at("a"))}
		isFenced, vote := group.Links(c, at("a"))[0].CommitsAlone, route.VoteOf(route.Replication[0], view)
		if want := name != "healthy"; isFenced != want || (vote.Against != nil) != want ||
			diagnosis.PlanHeartbeat(c).Primary != "" {
			t.Errorf("%s: fenced %v, %+v, %+v", name, isFenced, vote, diagnosis.PlanHeartbeat(c))
		}
	}
}

func TestAdoptKeepsTheWriterOfMostProxies(t *testing.T) {
	b := galera(func(b *build) {
		b.Observed, b.Snapshot.Proxies[1].Writer, b.Snapshot.Proxies[2].Writer = true, at("c"), at("c")
	})
	if route, no := group.Adopt(assess.Of(&b.Input)); no != nil || route.Writer != at("c") ||
		!slices.ContainsFunc(b.verdict().Findings, func(f model.Finding) bool { return f.Code == "ProxiesDisagree" }) {
		t.Errorf("%+v, %v, %v", route, no, b.verdict().Findings)
	}
}

func TestTheLagOfAMemberIsTheAgeOfItsQueue(t *testing.T) {
	var backlog topology.Backlog
	for second, tt := range []struct {
		m            topology.Member
		lag, stalled time.Duration
	}{
		{topology.Member{Applied: 10}, 0, 0},
		{topology.Member{Applied: 10, Queue: 5}, 1, 0},
		{topology.Member{Applied: 12, Queue: 9, IsThrottled: true}, 1, 0},
		{topology.Member{Applied: 12, Queue: 9, IsThrottled: true}, 2, 1},
		{topology.Member{Applied: 21}, 0, 0},
	} {
		backlog.Note(noon.Add(time.Duration(second)*time.Second), &tt.m)
		if tt.m.Lag.D() != tt.lag*time.Second || tt.m.Stalled.D() != tt.stalled*time.Second {
			t.Errorf("second %d: %+v", second, tt.m)
		}
	}
}

func TestTheFindingsAboutMembersAndWriters(t *testing.T) {
	isSilent := func(b *build) { b.Snapshot.Proxies[2].Silent = true }
	isWriting := func(b *build) { b.member("c").IsWriting = true }
	hasFour := func(b *build) { b.member("a").Size = 4 }
	hasQueue := func(b *build) { b.member("c").Queue, b.member("c").Lag = 200, topology.LongStall }
	for name, tt := range map[string]struct {
		b    *build
		want model.Code
	}{
		"a proxy reports another writer": {galera(chose("c", 0)), "GroupHasTwoWriters"},
		"commits beside a silent proxy":  {galera(isSilent, isWriting), "GroupHasTwoWriters"},
		"a silent proxy alone":           {galera(isSilent), ""},
		"a direct client":                {galera(isWriting), ""},
		"an unknown member":              {galera(hasFour), "MemberUnknown"},
		"an arbitrator":                  {galera(hasFour, func(b *build) { b.member("a").Arbitrators = 1 }), ""},
		"a short lag":                    {galera(hasQueue), ""},
		"the same in flow control":       {galera(hasQueue, func(b *build) { b.member("c").IsThrottled = true }), "MemberNotSynced"},
		"the same above max_queue":       {galera(hasQueue, func(b *build) { b.Policy.Readers.MaxQueue = 100 }), "MemberNotSynced"},
	} {
		if got := append(tt.b.verdict().Findings, model.Finding{})[0]; got.Code != tt.want {
			t.Errorf("%s: got %q, want %q: %s", name, got.Code, tt.want, got.Message)
		}
	}
}

// chosenByProxy returns the writer and the readers of a proxy that has had no leader since the
// group was healthy.
func (b *build) chosenByProxy() string {
	route := b.Snapshot.Route
	route.Replication, route.Readers = group.Links(assess.Of(&b.Input), at("a")), []topology.Reader{{Addr: at("c")}}
	votes := map[topology.Addr]topology.Vote{}
	for _, l := range route.Replication {
		i := b.Snapshot.Server(l.Addr)
		view := i.Views[0]
		view.State = i.State
		votes[l.Addr] = route.VoteOf(l, view)
	}
	route, why := route.Choose(votes)
	if why != nil {
		return "none"
	}
	return route.Writer.Host() + " " + xslices.Join(xslices.Filter(route.Listed(), route.Serves), "", topology.Addr.Host)
}

func TestWhatAProxyChoosesWithoutALeader(t *testing.T) {
	timesOut := func(times int) func(*build) {
		return func(b *build) {
			v := &b.Snapshot.Server(at("a")).Views[0]
			v.Reach, v.Failures = topology.TimedOut, times
		}
	}
	desynced := func(name string) func(*build) { return inState(name, topology.Desynced) }
	elected := func(b *build) { b.elect("b") }
	for name, tt := range map[string]struct {
		b    *build
		want string
	}{
		"healthy":            {galera(), "a c"},
		"a stall":            {galera(func(b *build) { b.member("a").IsThrottled, b.member("a").Stalled = true, 1<<40 }), "a c"},
		"the reader dies":    {galera(kill("c")), "a a"},
		"the writer dies":    {galera(kill("a")), "b c"},
		"one timeout":        {galera(timesOut(1)), "a c"},
		"three timeouts":     {galera(timesOut(3)), "b c"},
		"expelled":           {galera(timesOut(1), func(b *build) { b.member("b").Size, b.member("c").Size = 2, 2 }), "b c"},
		"desynced":           {galera(desynced("a"), desynced("b")), "c c"},
		"all are desynced":   {galera(desynced("a"), desynced("b"), desynced("c")), "a a"},
		"bootstrapped alone": {galera(kill("a", "c"), func(b *build) { b.member("b").Size = 1 }), "none"},
		"must_not": {galera(kill("a"), func(b *build) {
			b.Policy.Servers = []policy.ServerRule{{Match: "b:3306", Promotion: policy.MustNot}}
		}), "c c"},
		"manual":                   {galera(kill("a"), func(b *build) { b.Policy.Failover = policy.Manual }), "none"},
		"during a change":          {galera(func(b *build) { b.Snapshot.Route.Mode, b.Snapshot.Route.Successor = topology.Paused, at("c") }), "c c"},
		"alone with an arbitrator": {galera(kill("a", "c"), func(b *build) { b.member("b").Size, b.member("b").Arbitrators = 2, 1 }), "none"},
		"a successor with a backlog": {electing(kill("a"), elected, func(b *build) {
			b.Snapshot.Route.Mode, b.Snapshot.Route.Successor, b.member("b").Queue = topology.Fenced, at("b"), 1
		}), "none"},
		"before an election": {electing(kill("a")), "none"},
		"after it":           {electing(kill("a"), elected), "b c"},
		"with a backlog":     {electing(kill("a"), elected, func(b *build) { b.member("b").Queue = 1 }), "none"},
	} {
		if got := tt.b.chosenByProxy(); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

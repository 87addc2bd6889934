package ledger

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// Each case is a ledger, an operation, and its refusal.
func TestRefusals(t *testing.T) {
	toC := func(id string) *Begin {
		op := begin(id, model.KindFailover, 10)
		op.Intent.To = c
		return op
	}
	for name, tc := range map[string]struct {
		in       func(*testing.T) *testLedger
		op       any
		rule     Rule
		sentence string
	}{
		"begin, another is open": {failingOver, toC("g"), RuleIntentOpen,
			"cannot start the recovery: failover f from a:3306 to b:3306 is still running"},
		"begin, the route has changed": {routed, begin("f", model.KindFailover, 9), RuleStale,
			"cannot start the recovery: the decision is out of date; it was based on epoch 9, but cluster main is now at epoch 10 with primary a:3306"},
		"begin, from another than the writer": {routed, &Begin{Expect: 10, Intent: model.Intent{ID: "f", Cluster: "main", Kind: model.KindFailover, From: c, To: b}}, RuleNotTheWriter,
			"cannot start the recovery: the recovery expects c:3306 to be the current primary, but the primary is a:3306"},
		"begin, nothing is routed": {unrouted, begin("f", model.KindFailover, 0), RuleNotTheWriter,
			"cannot start the recovery: cluster main has no primary yet"},
		"begin, no such cluster": {empty, begin("f", model.KindFailover, 0), RuleUnknown,
			`cannot start the recovery: cluster "main" does not exist (clusters: none)`},
		"begin, to the writer itself": {routed, &Begin{Expect: 10, Intent: model.Intent{ID: "f", Cluster: "main", Kind: model.KindFailover, From: a, To: a}}, RuleCommand,
			"cannot start the recovery: a:3306 is already the primary"},
		"begin, to an unknown server": {routed, &Begin{Expect: 10, Intent: model.Intent{ID: "f", Cluster: "main", Kind: model.KindFailover, From: a, To: x}}, RuleUnknown,
			"cannot start the recovery: x:3306 is not a server of cluster main (servers: a:3306, b:3306 and c:3306)"},
		"begin, without an id": {routed, begin("", model.KindFailover, 10), RuleCommand,
			"cannot start the recovery: the recovery has no ID"},
		"begin, of an unknown kind": {routed, begin("f", "coup", 10), RuleCommand,
			`cannot start the recovery: invalid recovery kind "coup"; expected failover or switchover`},
		"begin, repeated after its end": {rolledBack, begin("f", model.KindFailover, 12), RuleDone,
			"cannot start the recovery: recovery f already ended at 2026-03-01T12:00:12Z (result: rolled back, primary: a:3306)"},

		"set route, an intent is open": {failingOver, &SetRoute{Cluster: "main", Expect: 10, Writer: a}, RuleIntentOpen,
			"cannot set the route: failover f from a:3306 to b:3306 is still running"},
		"set route, the route has changed": {routed, &SetRoute{Cluster: "main", Expect: 7, Writer: a}, RuleStale,
			"cannot set the route: the decision is out of date; it was based on epoch 7, but cluster main is now at epoch 10 with primary a:3306"},
		"set route, another writer": {routed, &SetRoute{Cluster: "main", Expect: 10, Writer: b}, RuleOneWriter,
			"cannot set the route: a:3306 is the primary; only a failover or switchover can replace it"},
		"set route, no writer any more": {routed, &SetRoute{Cluster: "main", Expect: 10}, RuleOneWriter,
			"cannot set the route: a:3306 is the primary; only a failover or switchover can replace it"},
		"set route, unknown writer": {unrouted, &SetRoute{Cluster: "main", Writer: x}, RuleUnknown,
			"cannot set the route: x:3306 is not a server of cluster main (servers: a:3306, b:3306 and c:3306)"},
		"set route, unknown reader": {routed, &SetRoute{Cluster: "main", Expect: 10, Writer: a, Readers: readers(x)}, RuleUnknown,
			"cannot set the route: x:3306 is not a server of cluster main (servers: a:3306, b:3306 and c:3306)"},
		"set route, a reader twice": {routed, &SetRoute{Cluster: "main", Expect: 10, Writer: a, Readers: readers(b, c, b)}, RuleCommand,
			"cannot set the route: reader b:3306 is listed twice"},
		"set route, a negative weight": {routed, &SetRoute{Cluster: "main", Expect: 10, Writer: a, Readers: []topology.Reader{{Addr: b, Weight: -1}}}, RuleCommand,
			"cannot set the route: reader b:3306 has a negative weight (-1)"},

		"retarget, none is open": {routed, &Retarget{Cluster: "main", IntentID: "f", To: c}, RuleIntentClosed,
			`cannot change the new primary: recovery "f" is not running in cluster main`},
		"retarget, after the route": {failedOver, &Retarget{Cluster: "main", IntentID: "f", To: c}, RuleRouted,
			"cannot change the new primary: b:3306 is already recorded as the new primary (epoch 12)"},
		"retarget, to the old writer": {failingOver, &Retarget{Cluster: "main", IntentID: "f", To: a}, RuleCommand,
			"cannot change the new primary: a:3306 is already the primary"},

		"anchor, none is open": {routed, anchorOf(b), RuleIntentClosed,
			`cannot record the binlog position: recovery "f" is not running in cluster main`},
		"anchor, after the route": {failedOver, anchorOf(b), RuleRouted,
			"cannot record the binlog position: b:3306 is already recorded as the new primary (epoch 12)"},
		"anchor, of another server": {failingOver, anchorOf(c), RuleCommand,
			"cannot record the binlog position: internal error: expected a position on b:3306, but got binlog.000002:5 on server c:3306; the old primary is at binlog.000009:7"},
		"anchor, without a position": {failingOver, &Anchor{Cluster: "main", IntentID: "f", Anchor: model.Anchor{Target: b}}, RuleCommand,
			"cannot record the binlog position: internal error: expected a position on b:3306, but got an unknown position on server b:3306; the old primary is at an unknown position"},

		"abort a failover": {failingOver, &Abort{Cluster: "main", IntentID: "f"}, RuleCommand,
			"cannot abort the recovery: only a switchover can be rolled back"},
		"abort, after the route": {switchedOver, &Abort{Cluster: "main", IntentID: "s"}, RuleRouted,
			"cannot abort the recovery: b:3306 is already recorded as the new primary (epoch 4)"},
		"abort, none is open": {routed, &Abort{Cluster: "main", IntentID: "s"}, RuleIntentClosed,
			`cannot abort the recovery: recovery "s" is not running in cluster main`},

		"commit, another intent is open": {failingOver, &CommitRoute{Cluster: "main", IntentID: "g", Writer: b}, RuleIntentClosed,
			`cannot commit the route: recovery "g" is not running in cluster main`},
		"commit, another writer": {failingOver, &CommitRoute{Cluster: "main", IntentID: "f", Writer: c}, RuleNotTheWriter,
			"cannot commit the route: the recovery is promoting b:3306, not c:3306"},
		"commit, unknown reader": {failingOver, &CommitRoute{Cluster: "main", IntentID: "f", Writer: b, Readers: readers(x)}, RuleUnknown,
			"cannot commit the route: x:3306 is not a server of cluster main (servers: a:3306, b:3306 and c:3306)"},

		"commit, before writes are paused": {regrouping, &CommitRoute{Cluster: "main", IntentID: "s", Writer: b}, RuleRouted,
			"cannot commit the route: writes to a:3306 are not paused yet"},
		"begin, a failover that regroups": {routed, &Begin{Expect: 10, Intent: model.Intent{
			ID: "f", Cluster: "main", Kind: model.KindFailover, From: a, To: b,
			Course: model.Course{Regroup: []topology.Addr{c}},
		}}, RuleCommand,
			"cannot start the recovery: only a switchover can repoint replicas before writes are paused"},
		"pause, none is open": {routed, &HoldWrites{Cluster: "main", IntentID: "s"}, RuleIntentClosed,
			`cannot hold writes: recovery "s" is not running in cluster main`},

		"conclude, before the route": {failingOver, &Conclude{Cluster: "main", IntentID: "f", Outcome: model.Succeeded}, RuleRouted,
			"cannot end the recovery: b:3306 is not yet recorded as primary"},
		"roll back, after the route": {failedOver, &Conclude{Cluster: "main", IntentID: "f", Outcome: model.RolledBack}, RuleRouted,
			"cannot end the recovery: b:3306 is already recorded as the new primary (epoch 12)"},
		"conclude, in progress": {failingOver, &Conclude{Cluster: "main", IntentID: "f", Outcome: model.InProgress}, RuleCommand,
			`cannot end the recovery: invalid result "in progress"; expected succeeded or rolled back`},
		"conclude, with another primary": {failedOver, &Conclude{Cluster: "main", IntentID: "f", Outcome: model.Succeeded, To: c}, RuleNotTheWriter,
			"cannot end the recovery: the primary at the end of the recovery is b:3306, but the request specifies c:3306"},
		"roll back, to another primary": {failingOver, &Conclude{Cluster: "main", IntentID: "f", Outcome: model.RolledBack, To: b}, RuleNotTheWriter,
			"cannot end the recovery: the primary at the end of the recovery is a:3306, but the request specifies b:3306"},
		"conclude, repeated with another outcome": {rolledBack, &Conclude{Cluster: "main", IntentID: "f", Outcome: model.Succeeded}, RuleIntentClosed,
			`cannot end the recovery: recovery "f" is not running in cluster main`},

		"forget the writer": {routed, &Forget{Cluster: "main", Addr: a}, RuleInUse,
			"cannot remove the server: a:3306 is the primary; switch over to another server first"},
		"forget a reader": {routed, &Forget{Cluster: "main", Addr: b}, RuleInUse,
			"cannot remove the server: b:3306 is still in the reader hostgroup; stop the server, then try again in a moment"},
		"forget an unknown server": {routed, &Forget{Cluster: "main", Addr: x}, RuleUnknown,
			"cannot remove the server: x:3306 is not a server of cluster main (servers: a:3306, b:3306 and c:3306)"},
		"forget the open intent's target": {switchingToB, &Forget{Cluster: "main", Addr: b}, RuleIntentOpen,
			"cannot remove the server: switchover s from a:3306 to b:3306 is still running"},
		"discover nothing": {routed, &Discover{Cluster: "main"}, RuleCommand,
			"cannot add servers: the list of addresses is empty"},
		"discover without a cluster": {routed, &Discover{Addrs: []topology.Addr{a}}, RuleCommand,
			"cannot add servers: the cluster name is empty"},

		"acknowledge the open one": {failingOver, &Acknowledge{Cluster: "main", RecoveryID: "f"}, RuleIntentOpen,
			"cannot acknowledge: failover f from a:3306 to b:3306 is still running"},
		"acknowledge an unknown recovery": {routed, &Acknowledge{Cluster: "main", RecoveryID: "f"}, RuleUnknown,
			"cannot acknowledge: cluster main has no recovery with the ID f"},
		"acknowledge all, without any": {routed, &Acknowledge{Cluster: "main"}, RuleDone,
			"cannot acknowledge: all recoveries of cluster main are already acknowledged"},

		"downtime of an unknown server": {routed, &SetDowntime{Cluster: "main", Downtime: model.Downtime{Server: x, Until: epochZero.Add(time.Hour)}}, RuleUnknown,
			"cannot start the downtime: x:3306 is not a server of cluster main (servers: a:3306, b:3306 and c:3306)"},
		"downtime in the past": {routed, &SetDowntime{Cluster: "main", Downtime: model.Downtime{Server: b, Until: epochZero}}, RuleCommand,
			"cannot start the downtime: the end time 2026-03-01T12:00:00Z is in the past"},
		"clone an unknown server": {routed, &BeginClone{Cluster: "main", Server: x, Cloning: model.Cloning{Donor: a}}, RuleUnknown,
			"cannot start the clone: x:3306 is not a server of cluster main (servers: a:3306, b:3306 and c:3306)"},
		"clone the writer": {routed, &BeginClone{Cluster: "main", Server: a, Cloning: model.Cloning{Donor: b}}, RuleInUse,
			"cannot start the clone: a:3306 is the primary"},
		"clone the new primary": {failingOver, &BeginClone{Cluster: "main", Server: b, Cloning: model.Cloning{Donor: c}}, RuleIntentOpen,
			"cannot start the clone: failover f from a:3306 to b:3306 is still running"},
		"end a clone that is not running": {routed, &EndClone{Cluster: "main", Server: b}, RuleDone,
			"cannot end the clone: no clone operation is running on b:3306"},
		"end a downtime that does not exist": {routed, &EndDowntime{Cluster: "main", Server: b}, RuleDone,
			"cannot end the downtime: b:3306 is not in downtime"},

		"register without a name": {empty, &RegisterNode{}, RuleCommand,
			"cannot register the node: the node has no name"},
		"register with an impossible epoch": {empty, &RegisterNode{Node: Node{Name: "n1"}, Epoch: 1 << 60}, RuleCommand,
			"cannot register the node: n1 reported epoch 1152921504606846976, which exceeds the maximum allowed"},
		"forget an unknown node": {empty, &ForgetNode{Name: "n1"}, RuleUnknown,
			`cannot remove the node: "n1" is not registered (nodes: none)`},
		"forget a node with a proxy, an intent is open": {withProxy, &ForgetNode{Name: "n1"}, RuleInUse,
			"cannot remove the node: failover f of cluster main is still waiting for the proxy on n1"},
		"register without the proxy, an intent is open": {withProxy, &RegisterNode{Node: Node{Name: "n1"}}, RuleInUse,
			"cannot register the node: cannot unregister the proxy of node n1 while failover f of cluster main is waiting for all proxies"},
	} {
		t.Run(name, func(t *testing.T) { tc.in(t).refuses(tc.op, tc.rule, tc.sentence) })
	}
}

func empty(t *testing.T) *testLedger { return &testLedger{t: t, s: NewState()} }

func unrouted(t *testing.T) *testLedger {
	bk := empty(t)
	bk.must(&Discover{Cluster: "main", Addrs: []topology.Addr{a, b, c}})
	return bk
}

func rolledBack(t *testing.T) *testLedger {
	bk := failingOver(t)
	bk.must(&Conclude{Cluster: "main", IntentID: "f", Outcome: model.RolledBack})
	return bk
}

// switchingToB returns a ledger without readers and with the open switchover s from a to b.
func switchingToB(t *testing.T) *testLedger {
	bk := unrouted(t)
	r := bk.must(&SetRoute{Cluster: "main", Writer: a})
	bk.must(begin("s", model.KindSwitchover, r.Epoch))
	return bk
}

// switchedOver is switchingToB after the commit of the new route.
func switchedOver(t *testing.T) *testLedger {
	bk := switchingToB(t)
	bk.must(&CommitRoute{Cluster: "main", IntentID: "s", Writer: b})
	return bk
}

// regrouping returns a ledger with an open switchover that still moves replicas and does not pause
// writes yet.
func regrouping(t *testing.T) *testLedger {
	bk := routed(t)
	in := begin("s", model.KindSwitchover, 10)
	in.Intent.Regroup = []topology.Addr{c}
	bk.must(in)
	return bk
}

// The proxies pause writes only after all replicas have been moved. This change has its own epoch.
func TestWritesContinueWhileReplicasAreMoved(t *testing.T) {
	bk := regrouping(t)
	before := routed(t).main().Desired()
	if diff := cmp.Diff(before, bk.main().Desired()); diff != "" {
		t.Errorf("the proxies were told something: %s", diff)
	}
	r := bk.must(&HoldWrites{Cluster: "main", IntentID: "s"})
	want := bk.main().Desired()
	if want.Mode != topology.Paused || want.Epoch != r.Epoch || want.Epoch != bk.s.Index || want.Writer != a {
		t.Errorf("then they are told %+v, and the answer was %+v", want, r)
	}
	again := bk.must(&HoldWrites{Cluster: "main", IntentID: "s"})
	if again.Epoch != r.Epoch || bk.main().Desired().Epoch != r.Epoch {
		t.Errorf("paused again by a leader that did not know: epoch %d, then %d", r.Epoch, again.Epoch)
	}
	bk.must(&CommitRoute{Cluster: "main", IntentID: "s", Writer: b})
}

func withProxy(t *testing.T) *testLedger {
	bk := unrouted(t)
	bk.must(&RegisterNode{Node: Node{Name: "n1", Proxy: true}})
	r := bk.must(&SetRoute{Cluster: "main", Writer: a})
	bk.must(begin("f", model.KindFailover, r.Epoch))
	return bk
}

func anchorOf(target topology.Addr) *Anchor {
	return &Anchor{Cluster: "main", IntentID: "f", Anchor: model.Anchor{
		Target: target, Source: topology.Coordinates{File: "binlog.000009", Pos: 7},
		At: topology.Coordinates{File: "binlog.000002", Pos: 5},
	}}
}

func TestListsOfNamesAreShortened(t *testing.T) {
	for n, want := range map[int]string{0: "none", 2: "c, c", 21: strings.Repeat("c, ", 20) + "c",
		3000: strings.Repeat("c, ", 19) + "c and 2980 more"} {
		if got := list(slices.Repeat([]string{"c"}, n)); got != want {
			t.Errorf("%d names are %q", n, got)
		}
	}
}

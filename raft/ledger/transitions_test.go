package ledger

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// The proxies must apply these routes at each stage of a recovery.
func TestDesired(t *testing.T) {
	at := func(epoch int) time.Time { return epochZero.Add(time.Duration(epoch) * time.Second) }
	for name, tc := range map[string]struct {
		in   func(*testing.T) *testLedger
		want topology.Route
	}{
		"nothing is routed":    {unrouted, topology.Route{Cluster: "main"}},
		"routed":               {routed, topology.Route{Cluster: "main", Epoch: 10, Writer: a, Mode: topology.Open, Readers: readers(b, c), At: at(10), Since: at(10)}},
		"failover begun":       {failingOver, topology.Route{Cluster: "main", Epoch: 11, Writer: a, Mode: topology.Fenced, Readers: readers(b, c), At: at(11), Since: at(10)}},
		"switchover begun":     {switchingToB, topology.Route{Cluster: "main", Epoch: 3, Writer: a, Mode: topology.Paused, At: at(3), Since: at(2)}},
		"route committed":      {failedOver, topology.Route{Cluster: "main", Epoch: 12, Writer: b, Mode: topology.Open, Readers: readers(c), At: at(12), Since: at(12)}},
		"failover succeeded":   {succeeded, topology.Route{Cluster: "main", Epoch: 12, Writer: b, Mode: topology.Open, Readers: readers(c), At: at(12), Since: at(12)}},
		"failover rolled back": {rolledBack, topology.Route{Cluster: "main", Epoch: 12, Writer: a, Mode: topology.Open, Readers: readers(b, c), At: at(12), Since: at(10)}},
	} {
		t.Run(name, func(t *testing.T) {
			tc.want.Servers = []topology.Addr{a, b, c}
			if diff := cmp.Diff(tc.want, tc.in(t).main().Desired()); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func succeeded(t *testing.T) *testLedger {
	bk := failedOver(t)
	bk.must(&Conclude{Cluster: "main", IntentID: "f", Outcome: model.Succeeded,
		Lost: []model.LostPart{{Message: "one"}}})
	return bk
}

// The desired route contains newly discovered servers, without a new epoch.
func TestKnownServersReachTheProxies(t *testing.T) {
	bk := routed(t)
	bk.must(&Discover{Cluster: "main", Addrs: []topology.Addr{x, a}})
	got := bk.main().Desired()
	if diff := cmp.Diff([]topology.Addr{a, b, c, x}, got.Servers); diff != "" || got.Epoch != 10 {
		t.Errorf("epoch %d, known %s", got.Epoch, diff)
	}
	bk.must(&Forget{Cluster: "main", Addr: x})
	if diff := cmp.Diff([]topology.Addr{a, b, c}, bk.main().Servers); diff != "" {
		t.Error(diff)
	}
}

// Since is the time when the writer got its role. A change of the readers and a rollback do not
// change it.
func TestSinceChangesOnlyWithTheWriter(t *testing.T) {
	bk := routed(t)
	began := bk.main().Route.Since
	same := func(after string) {
		t.Helper()
		if r := bk.main().Route; !r.Since.Equal(began) || !r.At.After(began) {
			t.Errorf("after %s the route of %s says that its writer is one since %s, want %s", after, r.At, r.Since, began)
		}
	}
	bk.must(&SetRoute{Cluster: "main", Expect: 10, Writer: a, Readers: readers(b)})
	same("other readers")
	bk.must(begin("s", model.KindSwitchover, bk.main().Route.Epoch))
	bk.must(&Conclude{Cluster: "main", IntentID: "s", Outcome: model.RolledBack, To: a})
	same("a roll-back")
	bk.must(begin("f", model.KindFailover, bk.main().Route.Epoch))
	bk.must(&CommitRoute{Cluster: "main", IntentID: "f", Writer: b})
	if r := bk.main().Route; !r.Since.Equal(r.At) || r.Since.Equal(began) {
		t.Errorf("of a new writer the route says since %s, committed at %s", r.Since, r.At)
	}
}

// The history of a recovery contains the steps that all its leaders reported.
func TestHistory(t *testing.T) {
	step := func(node string) model.StepResult {
		return model.StepResult{Step: model.Step{Kind: model.Promote, Target: b, Reason: "test"}, Node: node}
	}
	bk := failingOver(t)
	bk.must(&Retarget{Cluster: "main", IntentID: "f", To: c})
	bk.must(&CommitRoute{Cluster: "main", IntentID: "f", Writer: c, Steps: []model.StepResult{step("n1")}})
	bk.must(&CommitRoute{Cluster: "main", IntentID: "f", Writer: c, Readers: readers(b)})
	r := bk.must(&Conclude{Cluster: "main", IntentID: "f", Outcome: model.Succeeded, To: c,
		Steps: []model.StepResult{step("n2")}, Error: "b is late", Lost: []model.LostPart{{Message: "b"}},
		MissingReplicas: []topology.Addr{b}})
	if r.Epoch != 14 {
		t.Errorf("epoch %d, want that of the last route, 14", r.Epoch)
	}
	at := func(index int) time.Time { return epochZero.Add(time.Duration(index) * time.Second) }
	in := begin("f", model.KindFailover, 10).Intent
	in.To, in.Epoch, in.At = c, 11, at(11)
	want := model.Recovery{
		Intent: in, Outcome: model.Succeeded, To: c, Steps: []model.StepResult{step("n1"), step("n2")},
		RoutedAt: at(13), EndedAt: at(15), Error: "b is late", Lost: []model.LostPart{{Message: "b"}},
		MissingReplicas: []topology.Addr{b},
	}
	if diff := cmp.Diff(&want, bk.main().Last()); diff != "" {
		t.Error(diff)
	}
	if bk.main().Intent != nil || bk.main().Recovery != nil {
		t.Error("the intent is still open")
	}
}

// The first Abort sets the deadline, and its reason stays in the history.
func TestAbort(t *testing.T) {
	bk := switchingToB(t)
	when := bk.now()
	bk.must(&Abort{Cluster: "main", IntentID: "s", Reason: "b is read-only"})
	bk.must(&Abort{Cluster: "main", IntentID: "s", Reason: "a later failure"})
	if got := bk.main().Intent.Deadline; !got.Equal(when) {
		t.Errorf("the deadline is %s, want %s", got, when)
	}
	bk.must(&Conclude{Cluster: "main", IntentID: "s", Outcome: model.RolledBack})
	if last := bk.main().Last(); last.Error != "b is read-only" || last.Outcome != model.RolledBack {
		t.Errorf("%s: %s", last.Outcome, last.Error)
	}
}

// A new leader does not know whether a command of the previous leader was applied, and sends it
// again with another ID. The second command must change nothing.
func TestRepeatedOperationOfANewLeader(t *testing.T) {
	for name, tc := range map[string]struct {
		in   func(*testing.T) *testLedger
		op   any
		want uint64
	}{
		"begun":       {failingOver, begin("f", model.KindFailover, 10), 11},
		"committed":   {failedOver, &CommitRoute{Cluster: "main", IntentID: "f", Writer: b, Readers: readers(c)}, 12},
		"concluded":   {succeeded, &Conclude{Cluster: "main", IntentID: "f", Outcome: model.Succeeded}, 12},
		"rolled back": {rolledBack, &Conclude{Cluster: "main", IntentID: "f", Outcome: model.RolledBack}, 12},
	} {
		t.Run(name, func(t *testing.T) {
			bk := tc.in(t)
			before := bk.main()
			if got := bk.must(tc.op); got.Epoch != tc.want {
				t.Errorf("epoch %d, want %d", got.Epoch, tc.want)
			}
			if diff := cmp.Diff(before, bk.main()); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestRepeatedCommand(t *testing.T) {
	bk := routed(t)
	cmd := command("retried", bk.now(), &SetRoute{Cluster: "main", Expect: 10, Writer: a})
	first := bk.send(cmd)
	bk.must(&SetRoute{Cluster: "main", Expect: first.Epoch, Writer: a, Readers: readers(b)})
	before := bk.main()
	if again := bk.send(cmd); again != first {
		t.Errorf("first %+v, again %+v", first, again)
	}
	if diff := cmp.Diff(before, bk.main()); diff != "" {
		t.Error(diff)
	}
	refused := command("refused", bk.now(), &SetRoute{Cluster: "main", Expect: 1, Writer: a})
	if first, again := bk.send(refused), bk.send(refused); again != first || first.Rule != RuleStale {
		t.Errorf("first %+v, again %+v", first, again)
	}
}

func TestInvalidCommands(t *testing.T) {
	s := routed(t).s
	for name, tc := range map[string]struct {
		index uint64
		cmd   Command
		want  string
	}{
		"no id":          {11, command("", epochZero, &ForgetNode{}), "cannot apply a command without an ID"},
		"no operation":   {12, Command{ID: "i"}, `command "i" must contain exactly one supported operation, but it contains 0`},
		"two operations": {13, Command{ID: "j", Forget: &Forget{}, ForgetNode: &ForgetNode{}}, `command "j" must contain exactly one supported operation, but it contains 2`},
		"an old index":   {10, command("k", epochZero, &ForgetNode{}), `cannot apply command "k" at index 10: index 10 was already applied`},
	} {
		t.Run(name, func(t *testing.T) {
			s := s.Clone()
			if got := s.Apply(tc.index, tc.cmd); got.Refused != tc.want || got.Rule != RuleCommand {
				t.Errorf("got %s: %s\nwant %s", got.Rule, got.Refused, tc.want)
			}
		})
	}
}

func TestRefusalIsAnError(t *testing.T) {
	r := routed(t).apply(&SetRoute{Cluster: "main", Expect: 1})
	var refused *RefusedError
	err := r.Err()
	if !errors.Is(err, ErrRefused) || !errors.As(err, &refused) || refused.Rule != RuleStale || err.Error() != r.Refused {
		t.Errorf("got %#v", err)
	}
	if (Result{Epoch: 3}).Err() != nil {
		t.Error("an answer without a refusal is an error")
	}
}

func TestNodes(t *testing.T) {
	bk := empty(t)
	bk.must(&RegisterNode{Node: Node{Name: "n1", API: "n1:80", Proxy: true}})
	bk.must(&RegisterNode{Node: Node{Name: "n1", API: "n1:81", Proxy: true}})
	want := map[string]Node{"n1": {Name: "n1", API: "n1:81", Proxy: true, Since: epochZero.Add(time.Second)}}
	if diff := cmp.Diff(want, bk.s.Nodes); diff != "" {
		t.Error(diff)
	}
	bk.must(&ForgetNode{Name: "n1"})
	if len(bk.s.Nodes) != 0 {
		t.Errorf("still there: %v", bk.s.NodeNames())
	}
}

// If all nodes have lost their logs, the indexes start at 1 again. The next epochs must still be
// higher than those that the proxies have acknowledged before.
func TestEpochsIncreaseAfterTheLossOfAllLogs(t *testing.T) {
	bk := unrouted(t)
	bk.must(&RegisterNode{Node: Node{Name: "n1"}, Epoch: 5000})
	if r := bk.must(&SetRoute{Cluster: "main", Writer: a}); r.Epoch <= 5000 {
		t.Errorf("epoch %d, a proxy has acknowledged 5000", r.Epoch)
	}
	first := bk.main().Route.Epoch
	bk.must(&RegisterNode{Node: Node{Name: "n2"}, Epoch: 4000})
	if r := bk.must(&SetRoute{Cluster: "main", Writer: a, Expect: first}); r.Epoch <= first {
		t.Errorf("epoch %d after %d", r.Epoch, first)
	}
}

func TestAcknowledge(t *testing.T) {
	bk := rolledBack(t)
	bk.must(begin("g", model.KindSwitchover, 12))
	bk.must(&Conclude{Cluster: "main", IntentID: "g", Outcome: model.RolledBack})
	bk.must(&Acknowledge{Cluster: "main", RecoveryID: "f", Ack: model.Acknowledgement{By: "ann"}})
	bk.refuses(&Acknowledge{Cluster: "main", RecoveryID: "f"}, RuleDone,
		"cannot acknowledge: ann already acknowledged recovery f at 2026-03-01T12:00:15Z")
	bk.must(&Acknowledge{Cluster: "main", Ack: model.Acknowledgement{By: "bob", At: epochZero}})
	var got []string
	for _, r := range bk.main().Recoveries {
		got = append(got, fmt.Sprintf("%s %s %s", r.Intent.ID, r.Acknowledged.By, formatTime(r.Acknowledged.At)))
	}
	if diff := cmp.Diff([]string{"f ann 2026-03-01T12:00:15Z", "g bob 2026-03-01T12:00:00Z"}, got); diff != "" {
		t.Error(diff)
	}
}

func TestDowntimes(t *testing.T) {
	bk := routed(t)
	until := func(seconds int) time.Time { return epochZero.Add(time.Duration(seconds) * time.Second) }
	set := func(a topology.Addr, seconds int) {
		bk.must(&SetDowntime{Cluster: "main", Downtime: model.Downtime{Server: a, Until: until(seconds)}})
	}
	set(c, 12) // has expired when the next downtime is set
	set(b, 100)
	set(a, 100)
	set(b, 200)
	want := []model.Downtime{{Server: a, Until: until(100)}, {Server: b, Until: until(200)}}
	if diff := cmp.Diff(want, bk.main().Downtimes); diff != "" {
		t.Error(diff)
	}
	bk.must(&EndDowntime{Cluster: "main", Server: a})
	if diff := cmp.Diff(want[1:], bk.main().Downtimes); diff != "" {
		t.Error(diff)
	}
}

// An open clone stays recorded until it has ended, even if the server is forgotten and discovered
// again. The leader must know that the data are incomplete.
func TestClones(t *testing.T) {
	bk := routed(t)
	start := func(x topology.Addr) {
		bk.must(&BeginClone{Cluster: "main", Server: x, Cloning: model.Cloning{Donor: a, Since: epochZero}})
	}
	want := func(instances ...topology.Addr) {
		t.Helper()
		if diff := cmp.Diff(topology.SortAddrs(instances), clonings(bk.main())); diff != "" {
			t.Error(diff)
		}
	}
	start(b)
	start(c)
	start(b) // again, after the first one was interrupted
	want(c, b)
	bk.must(&EndClone{Cluster: "main", Server: b})
	want(c)
	bk.must(&SetRoute{Cluster: "main", Expect: bk.main().Route.Epoch, Writer: a})
	bk.must(&Forget{Cluster: "main", Addr: c})
	want(c)
}

// A cluster without a route is removed with its last server.
func TestForgetLast(t *testing.T) {
	bk := empty(t)
	bk.must(&Discover{Cluster: "typo", Addrs: []topology.Addr{a}})
	bk.must(&Forget{Cluster: "typo", Addr: a})
	if names := bk.s.ClusterNames(); len(names) != 0 {
		t.Errorf("still there: %v", names)
	}
}

// The lists in the state have a maximum length. The newest entries stay.
func TestBounds(t *testing.T) {
	bk := routed(t)
	for i := range KeptRecoveries + 5 {
		bk.must(begin(fmt.Sprintf("r%d", i), model.KindSwitchover, bk.main().Route.Epoch))
		steps := make([]model.StepResult, KeptSteps+1)
		steps[KeptSteps].Node = "newest"
		bk.must(&Conclude{Cluster: "main", IntentID: fmt.Sprintf("r%d", i), Outcome: model.RolledBack, Steps: steps})
	}
	for range KeptCommands {
		bk.apply(&ForgetNode{Name: "none"})
	}
	recoveries := bk.main().Recoveries
	if len(recoveries) != KeptRecoveries || recoveries[0].Intent.ID != "r5" ||
		bk.main().Last().Intent.ID != fmt.Sprintf("r%d", KeptRecoveries+4) {
		t.Errorf("%d recoveries, from %s to %s", len(recoveries), recoveries[0].Intent.ID, bk.main().Last().Intent.ID)
	}
	if steps := bk.main().Last().Steps; len(steps) != KeptSteps || steps[KeptSteps-1].Node != "newest" {
		t.Errorf("%d steps", len(steps))
	}
	if n := len(bk.s.Recent); n != KeptCommands || bk.s.Recent[n-1].ID != fmt.Sprintf("c%d", bk.s.Index) {
		t.Errorf("%d recent commands", n)
	}
}

// The clocks of leaders can differ. A recovery must not end before its start.
func TestClockOfAnotherLeader(t *testing.T) {
	bk := failingOver(t)
	early := epochZero.Add(-time.Hour)
	bk.send(command("commit", early, &CommitRoute{Cluster: "main", IntentID: "f", Writer: b}))
	bk.send(command("end", early, &Conclude{Cluster: "main", IntentID: "f", Outcome: model.Succeeded}))
	last := bk.main().Last()
	if last.RoutedAt.Before(last.Intent.At) || last.EndedAt.Before(last.RoutedAt) {
		t.Errorf("begun %s, routed %s, ended %s", last.Intent.At, last.RoutedAt, last.EndedAt)
	}
}

func TestALossStaysInAFullHistoryUntilItIsAcknowledged(t *testing.T) {
	history := []model.Recovery{{Intent: model.Intent{ID: "loss"}, Lost: []model.LostPart{{}}}}
	for range 2 * KeptRecoveries {
		history = withRecovery(history, model.Recovery{})
	}
	if len(history) != KeptRecoveries || history[0].Intent.ID != "loss" {
		t.Fatalf("%d records, the first is %q", len(history), history[0].Intent.ID)
	}
	history[0].Acknowledged = &model.Acknowledgement{}
	if withRecovery(history, model.Recovery{})[0].Intent.ID == "loss" {
		t.Error("an acknowledged loss stays")
	}
}

package leader

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/internal/hooks"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/leader/runner"
	"github.com/remora-ha/remora/sidecar/leader/survey"
	"github.com/remora-ha/remora/sidecar/monitor"
	"github.com/remora-ha/remora/test/fake"
)

// sharedFixture is leader n1, which watches no servers itself. Sidecars n2 and n3 watch a share
// each and report to it. a is the primary, b and c are its replicas.
type sharedFixture struct {
	fixture
	*Controller
	t   *testing.T
	seq uint64

	mu     sync.Mutex
	asked  []topology.Addr
	answer map[topology.Addr]bool // servers that n3 can read when it is asked
	dead   bool                   // the primary has failed
	cutOff string                 // the node that refuses requests
}

func newSharedFixture(t *testing.T, change func(*policy.Policy)) *sharedFixture {
	t.Helper()
	f := &sharedFixture{fixture: newFixture(), t: t, answer: map[topology.Addr]bool{}}
	f.raft.LeaderName = "n1"
	f.cfg.Nodes = []config.Node{{Name: "n1", API: "n1:1", Witness: true}, {Name: "n2", API: "n2:1", Witness: true},
		{Name: "n3", API: "n3:1", Witness: true}}
	f.cfg.Sharding = config.Sharding{MinServers: 1, PrimaryObservers: 2, ReplicaObservers: 1}
	c := f.cfg.Clusters["main"]
	change(&c.Policy)
	f.cfg.Clusters["main"] = c
	f.ports.Peer = func(name string) Peer { return sharedPeer{f: f, name: name} }
	f.ports.Commands = sharedHooks{f}
	f.ports.Servers = map[string]runner.Servers{"main": &stage{idle: map[topology.Addr]bool{},
		source: map[topology.Addr]topology.Addr{}, open: map[topology.Addr]bool{}}}
	f.raft.MustApply(t, ledger.Command{Discover: &ledger.Discover{Cluster: "main",
		Addrs: []topology.Addr{fake.A, fake.B, fake.C}}})
	f.raft.MustApply(t, ledger.Command{SetRoute: &ledger.SetRoute{Cluster: "main", Writer: fake.A,
		Readers: []topology.Reader{{Addr: fake.B, Weight: 1}, {Addr: fake.C, Weight: 1}}}})
	f.observer.Sharing.Store(true)
	term := f.newTerm(1)
	f.setTerm(term)
	f.Controller = term.Controller("main")
	return f
}

// view returns the view of a node. Only c has a transaction that b does not have.
func (f *sharedFixture) view(node string, a topology.Addr) topology.View {
	v := fake.HealthyView(node, a, fake.A, time.Now())
	switch {
	case f.dead && a == fake.A:
		return topology.View{Observer: node, Server: a, At: v.At, Reach: topology.Refused, Failures: 3}
	case f.dead:
		s := &v.State.Sources[0]
		s.IO, s.Lag, s.Silence = topology.ThreadConnecting, nil, nil
	}
	v.State.ServerUUID = fmt.Sprintf("8c2c7a2e-3e1c-11ef-9d3b-0242ac12000%c", a[0])
	if a == fake.C {
		v.State.Executed = gtid.MustParse("8c2c7a2e-3e1c-11ef-9d3b-0242ac120002:1-1000001")
		v.State.Sources[0].Received = v.State.Executed
	}
	return v
}

// beat sends a heartbeat of both sidecars with their views.
func (f *sharedFixture) beat(seen ...topology.Addr) {
	f.t.Helper()
	f.seq++
	for _, node := range []string{"n2", "n3"} {
		h := peer.Report{Node: node, ID: node, Proxy: true, Seq: f.seq, Started: time.Unix(1, 0), ProbeGroup: "all"}
		for _, a := range seen {
			h.Views = append(h.Views, peer.Age(f.view(node, a), time.Now()))
		}
		if !f.Evidence.Add(h, time.Now()) {
			f.t.Fatal("a heartbeat was not taken")
		}
	}
}

func (f *sharedFixture) dies() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.dead = true
}

// cycles runs cycles and sends heartbeats for a time, or until there is an intent.
func (f *sharedFixture) cycles(d time.Duration, seen ...topology.Addr) *model.Intent {
	for end := time.Now().Add(d); time.Now().Before(end); fake.AdvanceTime(survey.IdleCycle) {
		f.beat(seen...)
		f.cycle(context.Background(), true)
		if in := f.raft.State().Clusters["main"].Intent; in != nil {
			return in
		}
	}
	return nil
}

func (f *sharedFixture) wasAsked(a topology.Addr) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Contains(f.asked, a)
}

type sharedPeer struct {
	fake.SilentPeer
	f    *sharedFixture
	name string
}

func (p sharedPeer) Probe(_ context.Context, r peer.ProbeRequest) (peer.ProbeReply, error) {
	p.f.mu.Lock()
	defer p.f.mu.Unlock()
	if p.name == p.f.cutOff {
		return peer.ProbeReply{}, errors.New("cut off")
	}
	p.f.asked = append(p.f.asked, r.Servers...)
	reply := peer.ProbeReply{Node: p.name}
	for _, a := range r.Servers {
		if p.name == "n3" && p.f.answer[a] {
			reply.Views = append(reply.Views, peer.Age(p.f.view(p.name, a), time.Now()))
		}
	}
	return reply, nil
}

// sharedHooks simulates a hook that takes seconds. Meanwhile nobody reports c.
type sharedHooks struct{ f *sharedFixture }

func (h sharedHooks) Run(context.Context, hooks.Command) hooks.Result {
	fake.AdvanceTime(3 * time.Second)
	h.f.beat(fake.A, fake.B)
	return hooks.Result{}
}

func unchanged(*policy.Policy) {}

// The sidecar that watched c is lost when the primary fails. The failover must wait until another
// sidecar has read c, because c may have transactions that no other replica has.
func TestAFailoverWaitsForReadingsOfAllReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newSharedFixture(t, unchanged)
		f.answer[fake.C] = true
		f.dies()
		in := f.cycles(5*time.Second, fake.A, fake.B)
		if in == nil || in.To != fake.C {
			t.Fatalf("c was asked for: %t; the intent is %+v; %s", f.wasAsked(fake.C), in, f.LastExamination().Decision.Message)
		}
	})
}

// When a primary fails, all sidecars must read it, except those that have just done so or are being
// asked. Replicas that answer are read only by the sidecars that already reach them.
func TestWhoIsAskedWhenAPrimaryIsInDoubt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, now := newSharedFixture(t, unchanged), time.Now()
		view := func(node string, reach topology.Reach, ago time.Duration) topology.View {
			return topology.View{Observer: node, Reach: reach, At: now.Add(-ago), StateAt: now.Add(-ago)}
		}
		c := model.Input{Policy: f.node.cfg.Clusters["main"].Policy,
			Snapshot: topology.Snapshot{TakenAt: now, Observers: []string{"n1", "n2", "n3"}, Servers: []topology.Server{
				{Addr: fake.A, Reach: topology.Partial, Views: []topology.View{view("n2", topology.Refused, 0)}},
				{Addr: fake.B, Reach: topology.Up, Views: []topology.View{view("n2", topology.Answered, 0)}},
				{Addr: fake.C, Reach: topology.Up, Views: []topology.View{view("n3", topology.Answered, 0)}},
			}}}
		check := func(what string, want map[string][]topology.Addr) {
			t.Helper()
			if diff := cmp.Diff(want, f.refresher.ObserversToAsk(&c)); diff != "" {
				t.Errorf("%s (-want +got)\n%s", what, diff)
			}
		}
		check("n2 saw it die", map[string][]topology.Addr{"n1": {fake.A}, "n2": {fake.B}, "n3": {fake.C, fake.A}})
		f.Evidence.NoteRequest("n3", []topology.Addr{fake.A}, now)
		check("n3 is being asked", map[string][]topology.Addr{"n1": {fake.A}, "n2": {fake.B}, "n3": {fake.C}})
		c.Snapshot.TakenAt = now.Add(c.Policy.Detection.Timeout.D())
		check("neither has said anything since", map[string][]topology.Addr{"n1": {fake.A}, "n2": {fake.B, fake.A},
			"n3": {fake.C, fake.A}})
	})
}

// A leader must watch the servers that it may have to change, because it may be the only node that
// cannot reach them.
func TestALeaderWatchesTheServersThatItWillChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newSharedFixture(t, unchanged)
		f.observer.Prober = func(_ string, a topology.Addr, _ func()) monitor.Prober {
			return fake.ProbeFunc(func(context.Context) topology.View { return f.view("n1", a) })
		}
		ctx, cancel := context.WithCancel(context.Background())
		watched := map[topology.Addr]monitor.Target{}
		for _, a := range []topology.Addr{fake.A, fake.B, fake.C} {
			watched[a] = monitor.Target{Cluster: "main", Detection: f.cfg.Clusters["main"].Policy.Detection}
		}
		f.observer.Watch(ctx, watched)
		defer func() { cancel(); f.observer.Close() }()
		f.cycles(time.Second, fake.A, fake.B, fake.C)
		if got := f.watched(); slices.Contains(got, fake.B) {
			t.Errorf("all is well, and it looks at %v", got)
		}
		f.dies()
		f.cycles(time.Second, fake.A, fake.B, fake.C)
		synctest.Wait()
		if got := f.watched(); len(got) != 3 {
			t.Errorf("the primary is dead, and it looks at %v", got)
		}
	})
}

// A failover waits for a server that nobody can read only as long as the policy says.
func TestAFailoverDoesNotWaitForeverForAReading(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newSharedFixture(t, unchanged)
		f.dies()
		bound := f.cfg.Clusters["main"].Policy.Detection.MaxAge.D() +
			f.cfg.Clusters["main"].Policy.Detection.Timeout.D()
		if in := f.cycles(bound, fake.A, fake.B); in != nil {
			t.Errorf("c may yet be read, and %s was begun to %s", in.Kind, in.To)
		}
		in := f.cycles(2*time.Second, fake.A, fake.B)
		if in == nil || in.To != fake.B {
			t.Errorf("c cannot be read, and the intent is %+v: %s", in, f.LastExamination().Decision.Message)
		}
	})
}

func TestASwitchoverWaitsForReadingsOfAllReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newSharedFixture(t, unchanged)
		f.beat(fake.A, fake.B)
		_, err := f.Recover(context.Background(), switchover("s1"))
		var refused *api.RefusedError
		if !errors.As(err, &refused) || !strings.Contains(err.Error(), "c:3306 is unknown") {
			t.Errorf("nobody has read c, and the answer is %v", err)
		}
		f.answer[fake.C] = true
		f.beat(fake.A, fake.B)
		if _, err := f.Recover(context.Background(), switchover("s2")); err != nil {
			t.Errorf("c is read when it is asked for: %v", err)
		}
		if in := f.raft.State().Clusters["main"].Intent; in == nil || in.Request != "s2" {
			t.Errorf("the intent is %+v", in)
		}
	})
}

// A leader that watches neither the server nor the primary uses the readings of other sidecars.
// It does not accept views that were only confirmed.
func TestARejoinUsesTheReadingsOfOtherSidecars(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newSharedFixture(t, unchanged)
		f.beat(fake.A, fake.B, fake.C)
		fake.AdvanceTime(2 * time.Second)
		answers := func(addrs ...topology.Addr) {
			f.mu.Lock()
			defer f.mu.Unlock()
			f.answer = map[topology.Addr]bool{}
			for _, a := range addrs {
				f.answer[a] = true
			}
		}
		refused := func(rule string) {
			t.Helper()
			_, err := f.BeginOperation(context.Background(), rejoin(false, false, false))
			var no *api.RefusedError
			if !errors.As(err, &no) || no.Refusals[0].Rule != rule {
				t.Errorf("the answer is %v, want the refusal %q", err, rule)
			}
		}
		f.beat()
		refused("primary")
		answers(fake.A)
		f.beat()
		refused("stale")
		answers(fake.A, fake.B, fake.C)
		f.beat()
		if _, err := f.BeginOperation(context.Background(), rejoin(false, false, true)); err != nil {
			t.Errorf("b and its primary were read when they were asked for: %v", err)
		}

		answers()
		fake.AdvanceTime(2 * time.Second)
		f.seq++
		again := []peer.UnchangedView{{Server: fake.A}, {Server: fake.B}, {Server: fake.C}}
		f.Evidence.Add(peer.Report{Node: "n3", ID: "n3", Proxy: true, Seq: f.seq, Since: f.seq - 1,
			Started: time.Unix(1, 0), ProbeGroup: "all",
			Unchanged: again}, time.Now())
		refused("stale")
	})
}

// Under high load a timeout may be caused by a late observer. So the other sidecars must log in
// only if the problem lasts. A refused connection is always caused by the server, so they are asked
// at once.
func TestTimeoutsUnderHighLoad(t *testing.T) {
	for name, tc := range map[string]struct {
		active int32
		reach  topology.Reach
		at, by time.Duration // the request must be sent after at and until by
	}{
		"a timeout at normal load": {0, topology.TimedOut, 0, survey.IdleCycle},
		"a timeout under overload": {survey.Overload * survey.ActiveAtOnce, topology.TimedOut, survey.Overload * survey.UnreadFor, survey.Overload*survey.UnreadFor + 2*survey.IdleCycle},
		"a refusal under overload": {survey.Overload * survey.ActiveAtOnce, topology.Refused, 0, survey.IdleCycle},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newSharedFixture(t, unchanged)
				defer f.background.Wait()
				f.term.activity.Active.Store(tc.active)
				began := time.Now()
				for !f.wasAsked(fake.C) && time.Since(began) <= tc.by {
					f.beat(fake.A, fake.B)
					c := f.refresher.InputOf(nil)
					i := c.Snapshot.Server(fake.C)
					i.Reach, i.Views = topology.Partial, []topology.View{{Observer: "n2", Server: fake.C, At: time.Now(),
						Reach: tc.reach, Failures: 2}}
					f.refresher.AskAboutSuspects(context.Background(), &c)
					fake.AdvanceTime(survey.IdleCycle)
				}
				if took := time.Since(began); !f.wasAsked(fake.C) || took <= tc.at {
					t.Errorf("asked about: %t, after %s, want after %s to %s", f.wasAsked(fake.C), took, tc.at, tc.by)
				}
			})
		})
	}
}

// After a short network failure, hundreds of primaries have an observer with a timeout. Requests to
// all sidecars would keep the fleet overloaded. A primary that nobody can read is always in doubt.
func TestAPrimaryThatAnswersIsNotInDoubtUnderOverload(t *testing.T) {
	for name, tc := range map[string]struct {
		active  int32
		primary topology.Reachability
		other   topology.Reach // the view of one observer
		want    bool
	}{
		"a timeout at normal load":     {0, topology.Up, topology.TimedOut, true},
		"a timeout under overload":     {survey.Overload * survey.ActiveAtOnce, topology.Up, topology.TimedOut, false},
		"a refusal under overload":     {survey.Overload * survey.ActiveAtOnce, topology.Up, topology.Refused, true},
		"only timeouts under overload": {survey.Overload * survey.ActiveAtOnce, topology.Partial, topology.TimedOut, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newSharedFixture(t, unchanged)
				f.term.activity.Active.Store(tc.active)
				c := f.refresher.InputOf(nil)
				i := c.Snapshot.Server(fake.A)
				i.Reach, i.Views = tc.primary, []topology.View{{Observer: "n2", Server: fake.A, Reach: tc.other}}
				if got := f.refresher.IsPrimarySuspect(&c); got != tc.want {
					t.Errorf("in doubt: %t, want %t", got, tc.want)
				}
			})
		})
	}
}

// If the sidecars disagree about who reads a server, the leader must request a reading.
func TestAReadingIsRequestedIfNobodyReadsAServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newSharedFixture(t, unchanged)
		tell := func(h peer.Report) (asked bool) {
			f.seq++
			h.Node, h.Seq, h.Since, h.Started, h.ProbeGroup = "n2", f.seq, f.seq-1, time.Unix(1, 0), "all"
			f.Evidence.Add(h, time.Now())
			h.Node = "n3"
			f.Evidence.Add(h, time.Now())
			f.cycle(context.Background(), true)
			synctest.Wait()
			return f.wasAsked(fake.A)
		}
		var whole, confirmed peer.Report
		for _, a := range []topology.Addr{fake.A, fake.B, fake.C} {
			v := f.view("n2", a)
			v.State.Executed = gtid.Set{} // the same for all, as in a healthy cluster
			if a != fake.A {
				v.State.Sources[0].Received = gtid.Set{}
			}
			whole.Views, confirmed.Unchanged = append(whole.Views, peer.Age(v, time.Now())),
				append(confirmed.Unchanged, peer.UnchangedView{Server: a})
		}
		for range 4 { // until the route lists the replicas
			tell(whole)
			fake.AdvanceTime(time.Second)
		}
		f.wasAsked(fake.A)
		asked := tell(whole)
		for read := time.Now(); time.Since(read) < f.refresher.MaxReadingAge() && !asked; fake.AdvanceTime(time.Second) {
			if asked = tell(confirmed); asked {
				t.Errorf("it was asked for after %s: %s", time.Since(read), f.LastExamination().Decision.Message)
			}
		}
		fake.AdvanceTime(time.Second)
		if !tell(confirmed) {
			t.Errorf("in %s nobody was asked for it", f.refresher.MaxReadingAge())
		}
	})
}

func TestAFailoverNeedsNewReadingsAfterItsHooks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newSharedFixture(t, func(p *policy.Policy) { p.Hooks.BeforeFailover = one("slow") })
		f.beat(fake.A, fake.B, fake.C)
		f.dies()
		for range 10 {
			f.cycles(100*time.Millisecond, fake.A, fake.B, fake.C)
			if len(f.raft.State().Clusters["main"].Recoveries) > 0 {
				break
			}
		}
		list := f.raft.State().Clusters["main"].Recoveries
		if len(list) != 1 || !strings.Contains(list[0].Error, "c:3306 is unknown") ||
			f.raft.State().Clusters["main"].Intent != nil {
			t.Errorf("history %+v, sentence %s", list, f.LastExamination().Decision.Message)
		}
	})
}

package publish

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/test/fake"
)

// testLedger is the ledger of a leader.
type testLedger struct{ *fake.Raft }

func (l testLedger) routed(t *testing.T) {
	t.Helper()
	l.MustApply(t, ledger.Command{Discover: &ledger.Discover{Cluster: "main", Addrs: []topology.Addr{fake.A, fake.B}}})
	l.MustApply(t, ledger.Command{SetRoute: &ledger.SetRoute{Cluster: "main", Writer: fake.A,
		Readers: []topology.Reader{{Addr: fake.B, Weight: 1}}}})
}

func (l testLedger) begin(t *testing.T, kind model.Kind) {
	t.Helper()
	l.MustApply(t, ledger.Command{Begin: &ledger.Begin{
		Intent: model.Intent{ID: "i1", Cluster: "main", Kind: kind, From: fake.A, To: fake.B},
		Expect: l.State().Clusters["main"].Route.Epoch,
	}})
}

// runPublisher runs test with a Publisher for the stores.
func runPublisher(t *testing.T, agents []*fake.Store,
	test func(f testLedger, p *Publisher, after func(time.Duration))) {
	synctest.Test(t, func(t *testing.T) {
		store := Store{Name: "east"}
		for _, a := range agents {
			a.Drift = make(chan []topology.Change) // channels must be created in the synctest bubble
			store.Agents = append(store.Agents, a)
		}
		cfg := config.Config{Clusters: map[string]config.Cluster{"main": {Policy: policy.Default()}}}
		l, agreed := testLedger{fake.NewRaft("n1")}, &async.Signals{}
		caseOf := func(string) model.Input {
			cl := l.State().Clusters["main"]
			instances := topology.Merge(time.Now(), cl.Servers, []string{"n1"}, nil, topology.MergeOptions{})
			return model.Input{Policy: policy.Default(), Snapshot: topology.Snapshot{Cluster: "main", Route: cl.Route,
				Servers: instances}}
		}
		l.Follow(&cfg)
		p := New(l, agreed, caseOf, store, slog.New(slog.DiscardHandler))
		ctx, stop := context.WithCancel(t.Context())
		var loops sync.WaitGroup
		loops.Go(func() {
			for _, changed := l.Watch(); ; _, changed = l.Watch() {
				select {
				case <-ctx.Done():
					return
				case <-changed:
					agreed.Notify()
				}
			}
		})
		loops.Go(func() { p.Run(ctx) })
		defer loops.Wait()
		defer stop()
		synctest.Wait()
		test(l, p, func(d time.Duration) {
			<-time.After(d)
			synctest.Wait()
		})
	})
}

func TestRoutesAndFencesArePublishedAtOnce(t *testing.T) {
	store := fake.NewStore()
	runPublisher(t, []*fake.Store{store}, func(f testLedger, _ *Publisher, after func(time.Duration)) {
		f.routed(t)
		after(0)
		if d, _ := store.Document(); d.Writer == nil || d.Writer.Address != fake.A {
			t.Errorf("the store holds %+v", d)
		}
		f.begin(t, model.KindFailover)
		after(0)
		if d, _ := store.Document(); d.Writer != nil || d.Primary == nil || d.Mode != topology.Fenced {
			t.Errorf("while fenced the store holds %+v", d)
		}
		_, writes := store.Document()
		after(recheckEvery)
		if _, n := store.Document(); n != writes {
			t.Errorf("a store in line was written %d times", n-writes)
		}
		after(recheckEvery) // names may have moved, and services may have changed
		if _, n := store.Document(); n != writes+1 {
			t.Errorf("it was checked %d times", n-writes)
		}
	})
}

func TestStoreThatWasDownIsUpdatedLater(t *testing.T) {
	store := fake.NewStore()
	store.Down = true
	runPublisher(t, []*fake.Store{store}, func(f testLedger, p *Publisher, after func(time.Duration)) {
		f.routed(t)
		after(0)
		if got := p.State("main"); !strings.Contains(got.Error, "did not respond") || got.Epoch != 0 {
			t.Errorf("the finding has %+v", got)
		}
		store.Set(false)
		after(publishEvery)
		if got := p.State("main"); got.Error != "" || got.Epoch == 0 {
			t.Errorf("after its return: %+v", got)
		}
	})
}

func TestNextAgentIsUsedWithoutAnAnswer(t *testing.T) {
	dead, alive := fake.NewStore(), fake.NewStore()
	dead.Down = true
	runPublisher(t, []*fake.Store{dead, alive}, func(f testLedger, p *Publisher, after func(time.Duration)) {
		f.routed(t)
		after(0)
		if d, _ := alive.Document(); d.Epoch == 0 || p.State("main").Error != "" {
			t.Errorf("the other agent has %+v; %s", d, p.State("main").Error)
		}
		d, _ := p.Document("main")
		if stored := p.Show(t.Context(), d); stored.Epoch == 0 || stored.Store != "east" {
			t.Errorf("kv show gives %+v", stored)
		}
	})
}

func TestNextAgentIsUsedAfterARefusal(t *testing.T) {
	refusing, alive := fake.NewStore(), fake.NewStore()
	refusing.Denies = true
	runPublisher(t, []*fake.Store{refusing, alive}, func(f testLedger, p *Publisher, after func(time.Duration)) {
		f.routed(t)
		after(0)
		if d, _ := alive.Document(); d.Epoch == 0 {
			t.Errorf("the other agent was not asked; %s", p.State("main").Error)
		}
		f.begin(t, model.KindFailover)
		after(0)
		if d, _ := alive.Document(); d.Mode != topology.Fenced || refusing.Asked != 1 {
			t.Errorf("the one that refuses was asked %d times, the other has %+v", refusing.Asked, d)
		}
	})
}

func TestInterruptedPublishIsRepeated(t *testing.T) {
	store := fake.NewStore()
	runPublisher(t, []*fake.Store{store}, func(f testLedger, p *Publisher, after func(time.Duration)) {
		f.routed(t)
		after(0)
		d, before := store.Document()
		store.Set(true)
		ended, cancel := context.WithCancel(context.Background())
		cancel()
		if err := p.Publish(ended, d); err == nil {
			t.Error("it was published to a store that is down")
		}
		store.Set(false)
		after(publishEvery)
		if _, writes := store.Document(); writes == before {
			t.Error("nobody looked whether the store still holds it")
		}
	})
}

func TestChangesByOtherToolsAreReportedAndReverted(t *testing.T) {
	store := fake.NewStore()
	runPublisher(t, []*fake.Store{store}, func(f testLedger, p *Publisher, after func(time.Duration)) {
		f.routed(t)
		after(0)
		_, before := store.Document()
		store.Drift <- []topology.Change{{Cluster: "main", Key: "mysql/master/main", Missing: true, Expected: "a:3306"}}
		after(0)
		if _, writes := store.Document(); writes != before+1 {
			t.Errorf("it was written %d times", writes-before)
		}
		if got := p.State("main"); len(got.Drift) != 1 || got.DriftAt.IsZero() {
			t.Errorf("the finding has %+v", got)
		}
	})
}

func TestADeposedLeaderIsStoppedByTheStoresEpoch(t *testing.T) {
	store := fake.NewStore()
	store.Held["main"] = topology.Document{Cluster: "main", Epoch: 1000}
	runPublisher(t, []*fake.Store{store}, func(f testLedger, p *Publisher, after func(time.Duration)) {
		f.routed(t)
		after(0)
		if d, _ := store.Document(); d.Epoch != 1000 || !strings.Contains(p.State("main").Error, "newer epoch") {
			t.Errorf("the store holds epoch %d; %s", d.Epoch, p.State("main").Error)
		}
	})
}

// An agent would report the writes of another one as changes by a stranger.
func TestOnlyTheAgentInUseRemembersACluster(t *testing.T) {
	first, second := fake.NewStore(), fake.NewStore()
	runPublisher(t, []*fake.Store{first, second}, func(f testLedger, p *Publisher, after func(time.Duration)) {
		f.routed(t)
		after(0)
		d, _ := p.Document("main")
		other := d
		other.Cluster = "other"
		_ = p.Publish(t.Context(), other)
		first.Set(true)
		_, _ = p.Publish(t.Context(), d), p.Publish(t.Context(), other)
		if len(first.Remembered) != 0 || len(second.Remembered) != 2 {
			t.Errorf("the first agent remembers %v, the second %v", first.Remembered, second.Remembered)
		}
	})
}

// A new leader does not know the lag of the readers yet, but the store does.
func TestNewLeaderWaitsForLags(t *testing.T) {
	before := fake.NewStore()
	runPublisher(t, []*fake.Store{before}, func(f testLedger, p *Publisher, after func(time.Duration)) {
		f.routed(t)
		after(0)
		d, writes := before.Document()
		restart := func() {
			k := p.known["main"]
			k.mu.Lock()
			defer k.mu.Unlock()
			k.dirty, k.begun = true, false
		}
		p.began = time.Now() // the term begins now
		restart()
		p.wake.Notify()
		after(lagsWait - time.Millisecond)
		if _, n := before.Document(); n != writes {
			t.Errorf("the store had epoch %d, and was told of it with unknown lags", d.Epoch)
		}
		f.begin(t, model.KindFailover)
		after(0)
		if now, _ := before.Document(); now.Epoch <= d.Epoch {
			t.Errorf("what was decided since is not published: epoch %d", now.Epoch)
		}
		_, writes = before.Document()
		restart()
		after(2 * publishEvery)
		if _, n := before.Document(); n == writes {
			t.Error("of readers that nobody can read nothing is ever published")
		}
	})
}

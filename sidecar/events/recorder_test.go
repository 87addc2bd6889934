package events_test

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/events"
	"github.com/remora-ha/remora/test/fake"
)

// bench runs a Recorder in virtual time.
type bench struct {
	*events.Recorder
	t       *testing.T
	raft    *fake.Raft
	commits atomic.Int64
}

func start(t *testing.T) *bench {
	b := &bench{t: t, raft: fake.NewRaft("n1")}
	commit := func(ctx context.Context, cmd ledger.Command) (ledger.Result, error) {
		cmd.ID, cmd.At = fmt.Sprintf("c%d", b.commits.Add(1)), time.Now()
		return b.raft.Apply(ctx, cmd)
	}
	b.Recorder = events.NewRecorder(b.raft, commit, slog.New(slog.DiscardHandler))
	ctx, cancel := context.WithCancel(t.Context())
	go b.Run(ctx)
	t.Cleanup(func() {
		cancel()
		synctest.Wait()
	})
	return b
}

// observe replaces the findings of a cluster.
func (b *bench) observe(cluster string, since time.Time, codes ...model.Code) {
	var list []ledger.Finding
	for _, code := range codes {
		list = append(list, ledger.Finding{Cluster: cluster, Code: code, Priority: 2, At: since, Message: "It is broken."})
	}
	b.Observe(cluster, list, time.Now())
}

// want compares all recorded events and the number of commits.
func (b *bench) want(commits int64, want ...string) {
	b.t.Helper()
	var got []string
	list, _ := b.raft.State().Events.After(0)
	for _, x := range list {
		got = append(got, fmt.Sprintf("%s %s", x.Kind, x.Code))
	}
	if diff := cmp.Diff(want, got); diff != "" || b.commits.Load() != commits {
		b.t.Errorf("%d commits, want %d\n%s", b.commits.Load(), commits, diff)
	}
}

func TestAFindingThatComesAndGoesCausesTwoEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, began := start(t), time.Now()
		for range 20 {
			b.observe("main", began, "LagHigh")
			fake.AdvanceTime(4 * time.Second)
			b.observe("main", began)
			fake.AdvanceTime(4 * time.Second)
		}
		b.want(1, "finding_appeared LagHigh")
		fake.AdvanceTime(time.Minute)
		b.want(2, "finding_appeared LagHigh", "finding_cleared LagHigh")
		fake.AdvanceTime(time.Hour)
		b.want(2, "finding_appeared LagHigh", "finding_cleared LagHigh")
	})
}

func TestAPageEndsAndBeginsWithThePriorityOfItsFinding(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, began := start(t), time.Now()
		for _, priority := range []int{1, 2, 1} {
			b.Observe("main", []ledger.Finding{{Cluster: "main", Code: "DeadMaster", Priority: priority, At: began}}, time.Now())
			synctest.Sleep(time.Minute)
			if got := b.raft.State().Events.Findings["main"]; len(got) != 1 || got[0].Priority != priority {
				t.Errorf("priority %d is announced as %v", priority, got)
			}
		}
	})
}

func TestAShortFindingIsNoEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := start(t)
		b.observe("main", time.Now(), "ProxyBehind")
		fake.AdvanceTime(2 * time.Second)
		b.observe("main", time.Now())
		fake.AdvanceTime(time.Minute)
		b.want(0)
	})
}

// The next leader must not announce the same findings again.
func TestALeaderContinuesWithTheFindingsOfTheLastOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := start(t)
		b.observe("main", time.Now(), "LagHigh", "ReplicaDead")
		fake.AdvanceTime(5 * time.Second)
		next := events.NewRecorder(b.raft, b.Commit, b.Log)
		b.Recorder = next
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go next.Run(ctx)
		b.observe("main", time.Now(), "LagHigh")
		fake.AdvanceTime(time.Minute)
		b.want(2, "finding_appeared LagHigh", "finding_appeared ReplicaDead", "finding_cleared ReplicaDead")
		cancel()
		synctest.Wait()
	})
}

func TestManyClustersNeedOneCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := start(t)
		for i := range 3000 {
			b.observe(fmt.Sprintf("c%d", i), time.Now().Add(-time.Minute), "ProxyBehind")
		}
		fake.AdvanceTime(time.Minute)
		b.want(1, "finding_appeared ProxyBehind")
	})
}

func TestTheCauseOfARecoveryIsAnnouncedWithIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := start(t)
		b.observe("main", time.Now(), "DeadMaster", "LagHigh")
		got := b.Unannounced("main", "DeadMaster")
		if len(got) != 1 || got[0].Code != "DeadMaster" || got[0].Message == "" {
			t.Errorf("%+v", got)
		}
	})
}

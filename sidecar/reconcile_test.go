package sidecar

import (
	"context"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/proxysql"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/proxy"
	"github.com/remora-ha/remora/test/fake"
)

// inVirtualTime runs a follower's loops in virtual time.
func inVirtualTime(t *testing.T, test func(t *testing.T, f follower, after func(time.Duration))) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollower()
		test(t, f, f.start(t))
	})
}

// withoutLeader does the same for a sidecar that cannot reach a leader.
func withoutLeader(t *testing.T, test func(t *testing.T, f follower, after func(time.Duration))) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollower()
		f.peer.Set(false)
		test(t, f, f.start(t))
	})
}

func TestASidecarStartsFenced(t *testing.T) {
	withoutLeader(t, func(t *testing.T, f follower, after func(time.Duration)) {
		f.routed(t) // the local ledger has a route, which may be old
		after(time.Second)
		if f.proxy.Called("apply") || f.proxy.Routes() != topology.Fenced || !f.proxy.Called("fence hard") {
			t.Errorf("without a lease the proxy was not fenced: %v", f.proxy.Calls)
		}
		f.peer.Set(true)
		after(300 * time.Millisecond)
		if f.proxy.Routes() != topology.Open {
			t.Errorf("with a lease the route was not applied: %v", f.proxy.Calls)
		}
	})
}

func TestHostgroupsThatServeOtherServersAreLeftAlone(t *testing.T) {
	const other = "shop-db:3306"
	for name, c := range map[string]struct {
		proxy   topology.Proxy
		isTaken bool
	}{
		"another cluster":          {topology.Proxy{Writer: other, Readers: []topology.Addr{other}}, false},
		"only readers":             {topology.Proxy{Readers: []topology.Addr{other}}, false},
		"only the writer":          {topology.Proxy{Writer: other, Readers: []topology.Addr{fake.B}}, false},
		"only the reader group":    {topology.Proxy{Writer: fake.B, Readers: []topology.Addr{other}}, false},
		"an old copy of this one":  {topology.Proxy{Writer: fake.B, Readers: []topology.Addr{fake.B, other}}, true},
		"routed by Remora earlier": {topology.Proxy{Writer: other, WasManaged: true}, true},
		"no rows":                  {topology.Proxy{}, true},
	} {
		for _, hasLease := range []bool{true, false} {
			synctest.Test(t, func(t *testing.T) {
				f := newFollower()
				f.peer.Set(hasLease)
				f.proxy.Now = c.proxy
				f.routed(t)
				after := f.start(t)
				after(time.Minute)
				conflict := f.Local.States.Of("main").Conflict
				if isTaken := len(f.wrote()) > 0; isTaken != c.isTaken || strings.Contains(conflict, other) == c.isTaken {
					t.Errorf("%s, lease %t: the calls are %v, and the conflict is %q", name, hasLease, f.wrote(), conflict)
				}
				f.proxy.Mu.Lock()
				f.proxy.Now.Writer, f.proxy.Now.Readers = "", nil
				f.proxy.Mu.Unlock()
				if after(time.Minute); (len(f.wrote()) > 0) != c.isTaken || f.Local.States.IsUnrouted("main") == c.isTaken {
					t.Errorf("%s, lease %t: without the rows, the calls are %v", name, hasLease, f.wrote())
				}
			})
		}
	}
}

func TestAProxyIsNotChangedBeforeItWasRead(t *testing.T) {
	for _, cause := range []error{proxysql.ErrBusy, proxysql.ErrUnreachable, context.DeadlineExceeded} {
		for _, hasLease := range []bool{true, false} {
			synctest.Test(t, func(t *testing.T) {
				f := newFollower()
				f.peer.Set(hasLease)
				f.proxy.Now, f.proxy.Err = topology.Proxy{Writer: "shop-db:3306"}, cause
				f.routed(t)
				after := f.start(t)
				after(time.Minute)
				f.proxy.Mu.Lock()
				f.proxy.Err = nil
				f.proxy.Mu.Unlock()
				if after(time.Minute); len(f.wrote()) > 0 || !f.Local.States.IsForeign("main") {
					t.Errorf("%v, lease %t: the calls are %v", cause, hasLease, slices.Compact(f.wrote()))
				}
			})
		}
	}
}

// A new cluster may fail the checks. But a node without a ledger may have lost its disk.
func TestAClusterThatWasNeverRoutedIsNotFenced(t *testing.T) {
	for _, c := range []struct{ hasLedger, wasManaged, isFenced bool }{
		{true, true, false}, {true, false, false}, {false, false, false}, {false, true, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFollower()
			f.peer.Set(false)
			f.proxy.Now.WasManaged = c.wasManaged
			after := f.start(t)
			if !c.hasLedger {
				f.raft.Mu.Lock()
				f.raft.Copy = f.raft.Copy.Clone()
				f.raft.Copy.Fleet = ""
				f.raft.Mu.Unlock()
			}
			after(time.Minute)
			if got := f.wrote(); (len(got) > 0) != c.isFenced {
				t.Errorf("%+v: the calls are %v", c, got)
			}
		})
	}
}

func TestALeaseOfANewerLedgerRoutesNothing(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f follower, after func(time.Duration)) {
		f.behind(3)        // the leader has entries that this node does not have
		after(time.Second) // the answer to a report reports them
		f.routed(t)
		after(time.Second)
		if f.proxy.Called("apply") {
			t.Fatal("a route was applied that may not be the current one")
		}
		f.begin(t, model.KindFailover) // the missing entry arrives and fences the primary
		after(300 * time.Millisecond)
		if f.proxy.Routes() != topology.Fenced || f.proxy.Now.Epoch != f.raft.State().Clusters["main"].Intent.Epoch {
			t.Errorf("the proxy is %s at epoch %d", f.proxy.Routes(), f.proxy.Now.Epoch)
		}
	})
}

// The reconciler of a cluster is not notified about entries of other clusters. It must still notice
// that the ledger has caught up.
func TestALedgerThatCatchesUpByAnotherClusterRoutesAtOnce(t *testing.T) {
	withoutLeader(t, func(t *testing.T, f follower, after func(time.Duration)) {
		f.routed(t)
		f.behind(1)
		f.peer.Set(true)
		after(time.Second)
		if f.proxy.Routes() == topology.Open {
			t.Fatal("a route was applied that may not be the current one")
		}
		f.catchesUp(t, after)
		if f.proxy.Routes() != topology.Open {
			t.Errorf("the ledger has reached what the lease asks for, and the proxy is %s", f.proxy.Routes())
		}
	})
}

// If the ledger is behind, an open proxy may stay open for at most the duration of a lease.
func TestALedgerThatStaysBehindClosesWhatIsOpen(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f follower, after func(time.Duration)) {
		f.opened(t, after)
		f.behind(1)
		after(f.Settings.Lease.TTL.D() - proxy.CheckInterval)
		if f.proxy.Routes() != topology.Open {
			t.Errorf("within a lease the proxy is %s", f.proxy.Routes())
		}
		after(3 * proxy.CheckInterval)
		if f.proxy.Routes() != topology.Fenced || !strings.HasSuffix(f.made(), "fence hard, end sessions") {
			t.Errorf("after a lease the proxy is %s: %s", f.proxy.Routes(), f.made())
		}
		f.catchesUp(t, after)
		if f.proxy.Routes() != topology.Open {
			t.Errorf("when the ledger has caught up the proxy is %s", f.proxy.Routes())
		}
	})
}

// The route of an old ledger may name a former primary.
func TestALedgerThatIsNotTheNewestOpensNothing(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f follower, after func(time.Duration)) {
		f.opened(t, after)
		f.begin(t, model.KindFailover)
		f.behind(2)
		after(f.Settings.Lease.ReportInterval.D())
		f.raft.MustApply(t, ledger.Command{CommitRoute: &ledger.CommitRoute{Cluster: "main", IntentID: "i1", Writer: fake.B}})
		after(f.Settings.Lease.TTL.D() / 2)
		if f.proxy.Routes() != topology.Fenced {
			t.Errorf("the proxy is %s for %s", f.proxy.Routes(), f.proxy.Now.Writer)
		}
		f.catchesUp(t, after)
		if f.proxy.Routes() != topology.Open || f.proxy.Now.Writer != fake.B {
			t.Errorf("when the ledger is the newest the proxy is %s for %s", f.proxy.Routes(), f.proxy.Now.Writer)
		}
	})
}

// The saved configuration of a restarted proxy may route writes to a former primary. So the proxy
// must be fenced until the ledger is current.
func TestAProxyThatComesBackIsClosedUntilTheLedgerIsTheNewest(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f follower, after func(time.Duration)) {
		f.opened(t, after)
		f.behind(1)
		after(f.Settings.Lease.ReportInterval.D())
		f.proxy.Mu.Lock()
		f.proxy.Now = topology.Proxy{Writer: fake.A, Mode: topology.Open}
		f.proxy.Mu.Unlock()
		f.broke <- struct{}{}
		after(0)
		if f.proxy.Routes() != topology.Fenced {
			t.Errorf("the new incarnation is %s", f.proxy.Routes())
		}
		f.catchesUp(t, after)
		if f.proxy.Routes() != topology.Open || f.proxy.Now.Epoch == 0 {
			t.Errorf("when the ledger is the newest it is %s at epoch %d", f.proxy.Routes(), f.proxy.Now.Epoch)
		}
	})
}

func TestALostLeaseFencesSoftlyThenHardWithinTheFenceTime(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f follower, after func(time.Duration)) {
		f.routed(t)
		after(time.Second)
		if f.proxy.Routes() != topology.Open {
			t.Fatalf("the proxy is %s", f.proxy.Routes())
		}
		f.proxy.Mu.Lock()
		f.proxy.Calls = nil
		f.proxy.Mu.Unlock()
		f.peer.Set(false)
		lease := f.Settings.Lease
		after(lease.TTL.D() - lease.ReportInterval.D() - 10*time.Millisecond)
		if f.proxy.Called("fence soft") {
			t.Error("fenced while the lease still held")
		}
		after(lease.ReportInterval.D() + 20*time.Millisecond)
		if !f.proxy.Called("fence soft") {
			t.Error("the lease ran out and the proxy was not fenced")
		}
		after(lease.FenceTime.D() - 20*time.Millisecond)
		if !f.proxy.Called("fence hard") {
			t.Error("the fence time is over and sessions were not ended")
		}
	})
}

func TestARouteOfTheLedgerReachesTheProxyAtOnce(t *testing.T) {
	for _, kind := range []model.Kind{model.KindFailover, model.KindSwitchover} {
		t.Run(string(kind), func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, f follower, after func(time.Duration)) {
				f.routed(t)
				after(time.Second)
				f.begin(t, kind)
				after(0)
				want := f.raft.State().Clusters["main"].Desired()
				if f.proxy.Now.Epoch != want.Epoch || f.proxy.Routes() != want.Mode {
					t.Errorf("the proxy is %s at epoch %d, want %s at %d", f.proxy.Routes(), f.proxy.Now.Epoch, want.Mode, want.Epoch)
				}
				f.peer.Mu.Lock()
				defer f.peer.Mu.Unlock()
				if last := f.peer.Heartbeats[len(f.peer.Heartbeats)-1]; last.Proxies["main"].Epoch != want.Epoch {
					t.Errorf("the leader was not told at once: it knows epoch %d", last.Proxies["main"].Epoch)
				}
			})
		})
	}
}

func TestWhatAnotherToolDidIsRepaired(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f follower, after func(time.Duration)) {
		f.routed(t)
		after(time.Second)
		f.proxy.Mu.Lock()
		f.proxy.Now.Mode, f.proxy.Calls = topology.Fenced, nil
		f.proxy.Mu.Unlock()
		after(proxy.CheckInterval)
		if f.proxy.Routes() != topology.Open {
			t.Errorf("after a look the proxy is still %s", f.proxy.Routes())
		}
	})
}

func TestTheDiskCopyIsWrittenAtOnceThenWhenARouteStandsAndEveryMinute(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f follower, after func(time.Duration)) {
		saves := func() (n int) {
			f.proxy.Mu.Lock()
			defer f.proxy.Mu.Unlock()
			for _, c := range f.proxy.Calls {
				if c == "save" {
					n++
				}
			}
			return n
		}
		f.routed(t)
		after(time.Second)
		if saves() != 1 {
			t.Fatalf("a fresh proxy was saved %d times", saves())
		}
		after(proxy.SaveInterval - 2*proxy.CheckInterval)
		if saves() != 1 {
			t.Errorf("a standing route was saved %d times in a minute", saves())
		}
		after(3 * proxy.CheckInterval)
		if saves() != 2 {
			t.Errorf("a minute after the first copy there are %d", saves())
		}
		f.raft.MustApply(t, ledger.Command{SetRoute: &ledger.SetRoute{
			Cluster: "main", Expect: f.raft.State().Clusters["main"].Route.Epoch, Writer: fake.A,
		}})
		after(proxy.SaveDelay - proxy.CheckInterval)
		if saves() != 2 {
			t.Errorf("another route was saved before it stood: %d", saves())
		}
		after(2 * proxy.CheckInterval)
		if saves() != 3 {
			t.Errorf("another route that stands was not saved: %d", saves())
		}
	})
}

func TestARestartedProxyIsAppliedToAtOnce(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f follower, after func(time.Duration)) {
		f.routed(t)
		after(time.Second)
		f.proxy.Mu.Lock()
		f.proxy.Now = topology.Proxy{Mode: topology.Fenced} // a restart deletes the epoch
		f.proxy.Mu.Unlock()
		f.broke <- struct{}{}
		after(0)
		if f.proxy.Routes() != topology.Open || f.proxy.Now.Epoch == 0 {
			t.Errorf("the new incarnation is %s at epoch %d", f.proxy.Routes(), f.proxy.Now.Epoch)
		}
	})
}

func TestALeaderStopsWhenItIsAsked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollower()
		ctx, stop := context.WithCancel(context.Background())
		ended := make(chan error, 1)
		go func() { ended <- f.Run(ctx) }()
		f.raft.Elected <- consensus.Term{Ctx: context.Background(), Number: 1} // ends only when Raft is closed
		synctest.Wait()
		if f.Leading() == nil {
			t.Fatal("the node does not lead")
		}
		stop()
		synctest.Wait()
		select {
		case err := <-ended:
			if err != nil {
				t.Error(err)
			}
		default:
			t.Error("the leader goes on")
		}
	})
}

// A refused connection means that the proxy has ended only if this node has reached it at the same
// address before. Otherwise the address may be wrong.
func TestARefusedConnectionIsNoEndOfAProxyThatWasNeverReached(t *testing.T) {
	dir := t.TempDir()
	for _, tt := range []struct {
		name, admin string
		answers     bool // the proxy answered before
		gone        bool
	}{
		{"never reached", "x:6039", false, false},
		{"reached before", "x:6032", true, true},
		{"reached before a restart of the sidecar", "x:6032", false, true},
		{"the address was changed since", "x:6039", false, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFollower()
				var err error
				f.Local.Reached, err = proxy.OpenReached(dir, tt.admin)
				if err != nil {
					t.Fatal(err)
				}
				if tt.answers {
					f.Local.Reached.Note()
				}
				f.proxy.Err = syscall.ECONNREFUSED
				after := f.start(t)
				f.routed(t)
				f.begin(t, model.KindFailover)
				after(time.Second)
				told := f.Local.States.All()["main"]
				epoch := f.raft.State().Clusters["main"].Intent.Epoch
				if told.ProcessEnded != tt.gone || told.Hung == tt.gone || told.NeverReached == tt.gone ||
					told.Satisfies(epoch) != tt.gone {
					t.Errorf("the leader is told %+v", told)
				}
				if named := strings.Contains(told.Error,
					"nothing is listening on x:6039, and this node has never reached ProxySQL at that address"); named == tt.gone {
					t.Errorf("the error is %q", told.Error)
				}
			})
		})
	}
}

// After the loss of all data directories, the proxy has a higher epoch than the new ledger.
func TestAProxyThatRefusesAnEpochHasNotAppliedIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollower()
		f.Lease.Inherit(f.Ports.Clock().Boot + time.Minute)
		f.proxy.Now = topology.Proxy{Epoch: 400, NewestEpoch: 400, Writer: fake.A, Mode: topology.Open}
		after := f.start(t)
		after(time.Second)
		if p := f.Local.States.Of("main"); p.NewestEpoch != 400 {
			t.Errorf("before the first route, the leader does not learn the epoch of the proxy: %+v", p)
		}
		f.routed(t)
		after(time.Second)
		if p := f.Local.States.Of("main"); p.Satisfies(f.raft.State().Clusters["main"].Route.Epoch) || p.Error == "" {
			t.Errorf("the refused route is reported as %+v", p)
		}
		f.begin(t, model.KindFailover)
		after(time.Second)
		if p := f.Local.States.Of("main"); f.proxy.Routes() != topology.Fenced ||
			!p.Satisfies(f.raft.State().Clusters["main"].Intent.Epoch) {
			t.Errorf("in a failover the proxy is %s, and is reported as %+v", f.proxy.Routes(), p)
		}
	})
}

func TestAProxyWithAHigherEpochLosesAnotherWriter(t *testing.T) {
	for _, refusal := range []error{proxysql.ErrStaleEpoch, proxysql.ErrConflict} {
		synctest.Test(t, func(t *testing.T) {
			f := newFollower()
			f.Lease.Inherit(f.Ports.Clock().Boot + time.Minute)
			other := topology.Proxy{Epoch: 400, NewestEpoch: 400, Writer: fake.B, Mode: topology.Open}
			f.proxy.Now, f.proxy.Refusal = other, refusal
			after := f.start(t)
			f.routed(t)
			for _, when := range []string{"at first", "after another tool has opened it"} {
				after(time.Second)
				if p := f.Local.States.Of("main"); f.proxy.Routes() != topology.Fenced || p.Satisfies(100) {
					t.Errorf("%v, %s: the proxy is %s, and is reported as %+v", refusal, when, f.proxy.Routes(), p)
				}
				f.proxy.Mu.Lock()
				f.proxy.Now = other
				f.proxy.Mu.Unlock()
			}
		})
	}
}

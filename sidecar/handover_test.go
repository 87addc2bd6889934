package sidecar

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/disk"
	"github.com/remora-ha/remora/sidecar/leader"
	"github.com/remora-ha/remora/sidecar/monitor"
	"github.com/remora-ha/remora/test/fake"
)

// These are at least the times that package leader uses for a transfer of the leadership.
const (
	placedWorse  = time.Second            // how long another node must be a better leader
	betweenLooks = 200 * time.Millisecond // interval of the comparison
	pauseAfter   = 30 * time.Second       // after a transfer
	pauseFailed  = 5 * time.Second        // after a failed transfer
)

// hungDisk is a disk that can hang for a while.
type hungDisk struct {
	free atomic.Pointer[chan struct{}]
}

func (d *hungDisk) Try() error {
	if free := d.free.Load(); free != nil {
		<-*free
	}
	return nil
}

func (d *hungDisk) Save(string, any) error { return d.Try() }

func (d *hungDisk) Load(string, any) error { return fs.ErrNotExist }

func (d *hungDisk) hang() (free func()) {
	ch := make(chan struct{})
	d.free.Store(&ch)
	return func() { d.free.Store(nil); close(ch) }
}

// leaderFixture is leader n1 with the followers n2 and n3, which report their views.
type leaderFixture struct {
	follower
	disk *hungDisk
	ran  chan error
	seen atomic.Pointer[map[string]topology.Reach] // whether each node reaches a
}

// lead runs n1 as leader in a synctest bubble. The map views says whether each node, including n1,
// reaches a.
func lead(t *testing.T, views map[string]topology.Reach) (*leaderFixture, func()) {
	return leadWith(t, views, func(*config.Config) {})
}

func leadWith(t *testing.T, views map[string]topology.Reach, change func(*config.Config)) (*leaderFixture, func()) {
	l := &leaderFixture{follower: newFollower(), disk: &hungDisk{}, ran: make(chan error, 1)}
	l.seen.Store(&views)
	l.raft.LeaderName = "n1"
	change(&l.Settings)
	l.Ports.Disk = l.disk
	l.Ports.Prober = func(_ string, addr topology.Addr, _ func()) monitor.Prober {
		return fake.ProbeFunc(func(context.Context) topology.View { return l.view("n1", addr) })
	}
	l.Ports.Adapters = func(string) leader.Adapters { return leader.Adapters{Servers: fake.SlowServers(time.Millisecond)} }
	l.raft.Follow(&l.Settings)
	l.build()
	l.routed(t)
	ctx, cancel := context.WithCancel(context.Background())
	term, endTerm := context.WithCancel(ctx)
	l.raft.EndTerm = endTerm
	go func() { l.ran <- l.Run(ctx) }()
	l.raft.Elected <- consensus.Term{Ctx: term, Number: 1}
	go func() {
		for seq := uint64(1); ctx.Err() == nil; seq++ {
			for _, node := range []string{"n2", "n3"} {
				now := time.Now()
				h := peer.Report{Node: node, ID: node, Proxy: true, Seq: seq}
				for _, a := range []topology.Addr{fake.A, fake.B} {
					h.Views = append(h.Views, peer.Age(l.view(node, a), now))
				}
				_, _ = l.SubmitReport(ctx, h) // fails after the end of the term
			}
			async.Sleep(ctx, 200*time.Millisecond)
		}
	}()
	return l, cancel
}

func (l *leaderFixture) view(node string, a topology.Addr) topology.View {
	now := time.Now()
	if reach := (*l.seen.Load())[node]; a == fake.A && reach != "" {
		return topology.View{Observer: node, Server: a, At: now, Reach: reach, Failures: 9}
	}
	state := &topology.State{Flavor: "mariadb", Version: "10.11.1", LogBin: true, LogReplicaUpdates: true,
		BinlogFormat: "ROW"}
	if a == fake.B {
		state.ReadOnly = true
		state.Sources = []topology.Source{{Addr: fake.A, IO: topology.ThreadConnecting, SQL: topology.ThreadYes, GTID: true}}
	}
	return topology.View{Observer: node, Server: a, At: now, Reach: topology.Answered, State: state, StateAt: now}
}

func (l *leaderFixture) handed() []string {
	l.raft.Mu.Lock()
	defer l.raft.Mu.Unlock()
	return slices.Clone(l.raft.Transfers)
}

func TestALeaderThatCannotReachWhatOthersReachHandsOver(t *testing.T) {
	for name, tc := range map[string]struct {
		seen map[string]topology.Reach
		want []string
	}{
		"it alone":            {map[string]topology.Reach{"n1": topology.Refused}, []string{"n2", "n2"}},
		"another one as well": {map[string]topology.Reach{"n1": topology.Refused, "n2": topology.TimedOut}, []string{"n3", "n3"}},
		"all, so it is down": {map[string]topology.Reach{"n1": topology.Refused, "n2": topology.Refused, "n3": topology.Refused},
			nil},
		"another one, not it":  {map[string]topology.Reach{"n2": topology.Refused}, nil},
		"all reach everything": {nil, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l, end := lead(t, tc.seen)
				l.raft.TransferError = errors.New("it does not answer")
				<-time.After(placedWorse / 2)
				if got := l.handed(); len(got) > 0 {
					t.Errorf("it was handed over after half of the time, to %v", got)
				}
				// The transfer fails. The leader must wait before it tries again.
				<-time.After(pauseFailed)
				if got := l.handed(); len(got) > 1 {
					t.Errorf("at first it was tried %d times", len(got))
				}
				<-time.After(2 * placedWorse)
				if got := l.handed(); !slices.Equal(got, tc.want) {
					t.Errorf("handed to %v, want %v", got, tc.want)
				}
				found := l.Status().Clusters[0].Findings
				says := slices.ContainsFunc(found, func(f model.Finding) bool {
					return f.Code == "SidecarAlone" && strings.HasPrefix(f.Message, "n1 ")
				})
				if says != (tc.want != nil) {
					t.Errorf("the findings are %v", found)
				}
				end()
				if err := <-l.ran; err != nil {
					t.Error(err)
				}
			})
		})
	}
}

// When a server fails, the leader notices it first. While the last views of the others are still
// fresh, the leader must not conclude that only its own connection is broken.
func TestALeaderWaitsForNewViewsBeforeATransfer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const fresh = 4 * time.Second
		l, end := leadWith(t, map[string]topology.Reach{"n1": topology.Refused}, func(cfg *config.Config) {
			main := cfg.Clusters["main"]
			main.Policy.Detection.MaxAge = policy.Duration(fresh)
			cfg.Clusters["main"] = main
		})
		<-time.After(fresh)
		if got := l.handed(); len(got) > 0 {
			t.Errorf("it was handed over to %v before a view of the others was stale", got)
		}
		<-time.After(2 * placedWorse)
		if got := l.handed(); !slices.Equal(got, []string{"n2"}) {
			t.Errorf("then it was handed to %v", got)
		}
		end()
		<-l.ran
	})
}

// A node that transferred the leadership and was elected again must stay the leader for a while,
// even if another node is a better leader again.
func TestThePauseBetweenTwoLeadershipTransfers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, end := lead(t, map[string]topology.Reach{"n1": topology.Refused})
		<-time.After(3 * placedWorse)
		again, endAgain := context.WithCancel(context.Background())
		defer endAgain()
		l.raft.Mu.Lock()
		l.raft.EndTerm = endAgain
		l.raft.Mu.Unlock()
		l.raft.Elected <- consensus.Term{Ctx: again, Number: 2}
		<-time.After(pauseAfter - 4*placedWorse)
		if got := l.handed(); !slices.Equal(got, []string{"n2"}) {
			t.Errorf("within the pause it was handed to %v", got)
		}
		<-time.After(4 * placedWorse)
		if got := l.handed(); !slices.Equal(got, []string{"n2", "n2"}) {
			t.Errorf("after the pause it was handed to %v", got)
		}
		end()
		<-l.ran
	})
}

func TestALeaderWhoseDiskHangsHandsOverOrLeaves(t *testing.T) {
	for name, stays := range map[string]error{"it hands over": nil, "raft hangs too": errors.New("timeout")} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l, end := lead(t, nil)
				defer end()
				l.raft.TransferError = stays
				<-time.After(3 * time.Second)
				free := l.disk.hang()
				<-time.After(disk.Timeout + disk.TestInterval + placedWorse + 2*betweenLooks)
				if got := l.handed(); !slices.Equal(got, []string{"n2"}) {
					t.Errorf("handed to %v", got)
				}
				if words := l.Status().Nodes[0].Problems; len(words) != 1 || !strings.Contains(words[0],
					"its disk has not responded") {
					t.Errorf("the status says %q", words)
				}
				if left := l.raft.Left(); left != (stays != nil) {
					t.Errorf("it left the fleet: %v", left)
				}
				<-time.After(time.Minute)
				free()
				<-time.After(2 * disk.TestInterval)
				end()
				if err := <-l.ran; errors.Is(err, ErrLeftFleet) != (stays != nil) {
					t.Errorf("the sidecar ended with %v", err)
				}
			})
		})
	}
}

func TestNoRecoveryStartsDuringALeadershipTransfer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, end := lead(t, nil)
		<-time.After(time.Second)
		term := l.Leading()
		release, asked := make(chan struct{}), make(chan struct{})
		l.raft.EndTerm = func() { <-release }
		go func() {
			defer close(asked)
			_, _ = l.TransferLeadership(t.Context(), "", api.LeaderRequest{To: "n2", By: "ana"})
		}()
		synctest.Wait()
		l.seen.Store(&map[string]topology.Reach{"n1": topology.Refused, "n2": topology.Refused, "n3": topology.Refused})
		<-time.After(time.Second)
		sentence := term.Controller("main").LastExamination().Decision.Message
		if !strings.Contains(sentence, "failing over to b:3306") || !strings.Contains(sentence, "to n2") ||
			l.raft.State().Clusters["main"].Intent != nil {
			t.Errorf("with %q the ledger has the intent %+v", sentence, l.raft.State().Clusters["main"].Intent)
		}
		close(release)
		<-asked
		<-time.After(time.Second)
		if l.raft.State().Clusters["main"].Intent == nil {
			t.Errorf("nothing is begun when the leadership stays: %s", term.Controller("main").LastExamination().Decision.Message)
		}
		end()
		<-l.ran
	})
}

func TestAnOperatorHandsTheLeadershipOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, end := lead(t, map[string]topology.Reach{"n2": topology.Refused})
		defer func() { end(); <-l.ran }()
		<-time.After(time.Second)
		l.raft.EndTerm = func() {} // n1 stays the leader, so that the test can try again
		var refused *api.RefusedError
		ask := func(to string) (api.LeaderReply, error) {
			return l.TransferLeadership(context.Background(), "", api.LeaderRequest{To: to, By: "ana"})
		}
		if r, err := ask(""); err == nil || !strings.Contains(err.Error(), "n3 has not been elected yet") {
			t.Errorf("without an election: %+v, %v", r, err)
		}
		l.raft.TransferError = errors.New("leadership transfer timeout")
		time.AfterFunc(time.Second, func() { l.raft.LeaderIs("n3") })
		if r, err := ask(""); err != nil || r.From != "n1" || r.To != "n3" {
			t.Errorf("to the best, which is slow: %+v, %v", r, err)
		}
		l.raft.LeaderIs("n1")
		if r, err := ask("n1"); err != nil || r.To != "n1" || len(l.handed()) != 2 {
			t.Errorf("to itself: %+v, %v, %v", r, err, l.handed())
		}
		if _, err := ask("n2"); !errors.As(err, &refused) || !strings.Contains(err.Error(), "cannot reach a:3306") {
			t.Errorf("to a blind one: %v", err)
		}
		if _, err := ask("n9"); !errors.Is(err, api.ErrNotFound) || !strings.Contains(err.Error(), "n1, n2, n3") {
			t.Errorf("to nobody: %v", err)
		}
		l.seen.Store(&map[string]topology.Reach{"n2": topology.Refused, "n3": topology.Refused})
		<-time.After(time.Second)
		if r, err := ask(""); !errors.As(err, &refused) || !strings.Contains(err.Error(),
			"n2: it cannot reach a:3306, but other nodes can; n3: it cannot reach a:3306") {
			t.Errorf("to the best of two blind ones: %+v, %v", r, err)
		}
		l.begin(t, "switchover")
		if _, err := ask("n3"); !errors.As(err, &refused) || !strings.Contains(err.Error(), "is in progress") {
			t.Errorf("during a recovery: %v", err)
		}
	})
}

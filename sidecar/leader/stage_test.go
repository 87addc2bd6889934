package leader

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/hooks"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/leader/runner"
	"github.com/remora-ha/remora/sidecar/monitor"
	"github.com/remora-ha/remora/test/fake"
)

// stage simulates a cluster in virtual time: primary a, its replica b, a sidecar that is the
// leader, and the commands that it runs.
type stage struct {
	heldAt        time.Time
	hasInRecovery map[topology.Addr]string // replaces `has` while a recovery is open, and afterwards
	fixture
	t *testing.T

	mu       sync.Mutex
	stopped  map[topology.Addr]bool // replicas whose two threads are stopped
	down     map[topology.Addr]bool
	idle     map[topology.Addr]bool                          // replicas whose receiver thread is stopped
	source   map[topology.Addr]topology.Addr                 // source of each replica
	open     map[topology.Addr]bool                          // writable servers
	lag      topology.Duration                               // of all replicas
	has      map[topology.Addr]string                        // GTID set of servers that differ from the others
	born     time.Time                                       // when all servers started; zero: unknown
	encrypts bool                                            // the replicas use TLS
	unsynced bool                                            // the servers do not sync their commits
	mysql    bool                                            // MySQL, which has a clone function, instead of MariaDB
	purged   bool                                            // binary logs with extra transactions were purged
	acts     []string                                        // executed steps
	also     func(model.Step) error                          // called for each step; nil: does nothing
	ran      []string                                        // command lines in the order of their start
	env      map[string][]string                             // environment of each command line
	reply    func(line string) (hooks.Result, time.Duration) // result and duration of a command

	hasDuringReset string // the transactions of a server in the middle of Revert
}

// newStage creates a stage with hooks. Call it inside a synctest bubble.
func newStage(t *testing.T, h policy.Hooks) *stage {
	t.Helper()
	return newStageWith(t, h, topology.Hostgroups{})
}

// proxied are the hostgroups for tests that add a proxy.
var proxied = topology.Hostgroups{Writer: 10, Reader: 20}

func newStageWith(t *testing.T, h policy.Hooks, groups topology.Hostgroups) *stage {
	t.Helper()
	s := &stage{
		t: t, fixture: newFixture(), down: map[topology.Addr]bool{}, idle: map[topology.Addr]bool{},
		env: map[string][]string{}, stopped: map[topology.Addr]bool{},
		source: map[topology.Addr]topology.Addr{fake.B: fake.A}, open: map[topology.Addr]bool{fake.A: true},
		reply: func(string) (hooks.Result, time.Duration) { return hooks.Result{}, 100 * time.Millisecond },
	}
	s.cfg.Nodes = []config.Node{{Name: "n1", API: "n1:1", Witness: true}}
	c := s.cfg.Clusters["main"]
	h.Timeout, h.Retry = c.Policy.Hooks.Timeout, c.Policy.Hooks.Retry
	c.Policy.Hooks, c.Hostgroups = h, groups
	s.cfg.Clusters["main"] = c
	s.ports.Prober = func(_ string, a topology.Addr, _ func()) monitor.Prober {
		return fake.ProbeFunc(func(context.Context) topology.View { return s.probe(a) })
	}
	s.build()
	s.ports.Servers = map[string]runner.Servers{"main": s}
	s.ports.Commands = s
	s.routed(t)
	return s
}

func (s *stage) probe(a topology.Addr) topology.View {
	s.mu.Lock()
	defer s.mu.Unlock()
	v := topology.View{Observer: "n1", Server: a, At: time.Now(), Reach: topology.Answered}
	if s.down[a] {
		v.Reach, v.Failures, v.Error = topology.Refused, 1, "connection refused"
		return v
	}
	zero, lag := topology.Duration(0), s.lag
	st := &topology.State{
		Flavor: "mariadb", Version: "10.11.6-MariaDB", ServerID: uint32(a[0]), Machine: string(a), Boot: "1", ReadOnly: !s.open[a], LogBin: true, LogReplicaUpdates: true,
		BinlogFormat: "ROW", GTIDMode: "ON", GTIDStrict: true, Executed: gtid.MustParse("0-1-100"),
	}
	st.MayLoseCommits = s.unsynced
	if !s.born.IsZero() {
		st.Uptime = topology.Duration(time.Since(s.born))
		st.Boot = fmt.Sprint(s.born.Unix())
	}
	if s.mysql {
		st.Flavor, st.Version, st.SuperReadOnly = "mysql", "8.4.5", st.ReadOnly
	}
	if own := s.hasInRecovery[a]; own != "" && s.raft.State().Clusters["main"].Intent != nil {
		s.has[a] = own
	}
	if own := s.has[a]; own != "" {
		st.Executed = gtid.MustParse(own)
	}
	if src := s.source[a]; src != "" {
		one := topology.Source{Addr: src, IO: topology.ThreadYes, SQL: topology.ThreadYes, GTID: true, Received: st.Executed,
			HeartbeatPeriod: topology.Duration(500 * time.Millisecond), Lag: &lag, Silence: &zero}
		one.TLS.On = s.encrypts
		switch {
		case s.stopped[a]:
			one.IO, one.SQL, one.Silence, one.Lag = topology.ThreadNo, topology.ThreadNo, nil, nil
		case s.idle[a]:
			one.IO, one.Silence = topology.ThreadNo, nil
		case s.down[src]:
			one.IO, one.Silence, one.Lag = topology.ThreadConnecting, nil, nil
		}
		st.Sources = []topology.Source{one}
	}
	v.State, v.StateAt = st, v.At
	return v
}

// Do simulates the effect of a step on a server.
func (s *stage) Do(ctx context.Context, step model.Step) error {
	async.Sleep(ctx, time.Millisecond)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.acts = append(s.acts, step.String())
	if s.also != nil {
		if err := s.also(step); err != nil {
			return err
		}
	}
	switch step.Kind {
	case model.SetReadOnly:
		s.open[step.Target] = false
	case model.StopReplica:
		s.stopped[step.Target] = true
	case model.ApplyRelayLog:
		s.idle[step.Target] = true
	case model.SetWritable:
		s.open[step.Target] = true
	case model.Promote:
		s.open[step.Target], s.source[step.Target] = true, ""
	case model.Repoint:
		s.open[step.Target], s.source[step.Target], s.idle[step.Target] = false, step.Source, false
	}
	return nil
}

// StatementsEnded always reports that no statement is left.
func (*stage) ProveWait(context.Context, model.Step) (gtid.Set, error) { return gtid.Set{}, nil }

func (*stage) StatementsEnded(topology.Addr) (since time.Time, ok bool) { return since, true }

func (*stage) Close() {}

func (s *stage) Lock(ctx context.Context, _ topology.Addr, _ time.Time) error {
	if s.hasInRecovery != nil { // two readings at the same time count as one
		async.Sleep(ctx, time.Millisecond)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.heldAt = time.Now()
	return nil
}

// held returns the time of the last call of Hold.
func (s *stage) held() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.heldAt
}

func (*stage) Release() {}

// Run simulates a command.
func (s *stage) Run(ctx context.Context, c hooks.Command) hooks.Result {
	line := c.Args[len(c.Args)-1]
	s.mu.Lock()
	s.ran = append(s.ran, line)
	s.env[line] = c.Env
	r, took := s.reply(line)
	s.mu.Unlock()
	began := time.Now()
	async.Sleep(ctx, min(took, c.Timeout))
	r.Took = time.Since(began)
	if ctx.Err() != nil || took > c.Timeout {
		return hooks.Result{Exit: -1, Took: r.Took, Err: errors.New("killed")}
	}
	return r
}

// answers sets the results of all later commands.
func (s *stage) answers(reply func(line string) (hooks.Result, time.Duration)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reply = reply
}

func (s *stage) set(a topology.Addr, down bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.down[a] = down
}

func (s *stage) lines() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.ran)
}

func (s *stage) done() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.acts)
}

// lead runs a term of this node until the test ends or the returned function is called.
func (s *stage) lead(number uint64) (*Controller, func()) {
	ctx, cancel := context.WithCancel(context.Background())
	t := s.newTerm(number)
	s.setTerm(t)
	var loops sync.WaitGroup
	loops.Go(func() { s.observer.Run(ctx) })
	loops.Go(func() { s.followLedger(ctx) })
	loops.Go(func() { t.Run(ctx) })
	fake.AdvanceTime(time.Second)
	end := func() { cancel(); loops.Wait() }
	s.t.Cleanup(end)
	return t.Controller("main"), end
}

func (s *stage) main() ledger.Cluster { return s.raft.State().Clusters["main"] }

// history lists the outcome of each recovery with the results of its hooks.
func (s *stage) history() []string {
	var list []string
	for _, r := range s.main().Recoveries {
		line := fmt.Sprintf("%s %s", r.Intent.ID, r.Outcome)
		for _, h := range r.Hooks {
			line += strings.TrimSpace(fmt.Sprintf(", %s %d: %d %s", h.Hook, h.Number, h.Exit, h.Output))
		}
		if r.PendingHooks != "" {
			line += "; due " + string(r.PendingHooks)
		}
		list = append(list, line)
	}
	return list
}

func (s *stage) want(what string, got []string, want ...string) {
	s.t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		s.t.Errorf("%s (-want +got)\n%s", what, diff)
	}
}

func one(line string) []policy.Hook { return []policy.Hook{{Command: line}} }

func no(line string) (hooks.Result, time.Duration) {
	return hooks.Result{Exit: 3, Output: "asked\nremora: " + line + " said no", Err: errors.New("it exited with code 3")},
		100 * time.Millisecond
}

func switchover(id string) api.RecoveryRequest {
	return api.RecoveryRequest{Request: model.Request{ID: id, Kind: model.KindSwitchover, By: "ann"}}
}

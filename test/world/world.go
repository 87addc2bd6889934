package world

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/proxysql"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/test/judge"
)

// Cluster is the name of the one cluster of a world.
const Cluster = "main"

// Options configure a world.
type Options struct {
	Seed          uint64
	Servers       int    // 3 to 5
	MySQL         bool   // otherwise MariaDB
	Site          string // east or west; empty without a second site
	SemiSync      bool
	WaitCount     int  // 0 means 1
	KillHungProxy bool // a proxy that hangs is killed
	Syncs         bool // the servers sync each commit even without SemiSync
	Manual        bool // the policy has `failover: manual`, and an operator runs the advised failover
	Clones        bool // the policy has `rejoin: clone`
	Degrades      bool // the policy has `semi_sync.blocked: degrade`
	PrefersFirst  bool // the first primary has `promotion: prefer`
	// AckTimeout is semi_sync.timeout; 0: commits wait without a limit.
	AckTimeout time.Duration
	// IsJudged adds heartbeats, login tests and the saving of transactions, a judge of the statements,
	// and an operator who follows the first advice.
	IsJudged bool
	// Throttles lets switchovers slow down the writes.
	Throttles bool
	// TakesLocks lets clients take advisory locks, so that a switchover needs several attempts.
	TakesLocks bool
	// Share is how many sidecars monitor the primary, as in a large fleet; each replica then has one.
	// 0: all monitor everything.
	Share int
	// Log receives the logs of the sidecars; nil discards them.
	Log *slog.Logger
	// AfterStep is called after each step of a recovery with its number, from 1, and the node that
	// executed it.
	AfterStep func(n int, node string, what string)
	// DelayBatch returns by how much the network delays the batch of a step, beyond the end of the
	// step; 0 for the usual delivery.
	DelayBatch func(node string, step model.Step) time.Duration
	// Restart is the command "restart" of the sidecars; nil: they have no commands.
	Restart func(a topology.Addr) error
}

// timing contains all time settings. They are longer than the defaults, in proportion, because each
// event costs real time.
type timing struct {
	Beat          time.Duration // of a source that logs nothing
	Election      time.Duration // raft's heartbeat and election timeout
	CommitTimeout time.Duration // raft's
	Think         time.Duration // of a client, on average
}

const leaseTTL, fenceTime = 3 * time.Second, time.Second

var usual = timing{Beat: 500 * time.Millisecond, Election: time.Second, CommitTimeout: 200 * time.Millisecond,
	Think: 150 * time.Millisecond}

// World is three machines with a sidecar and a ProxySQL each, the database servers of one cluster,
// the network between them and clients that write.
type World struct {
	options  Options
	timing   timing
	began    time.Time
	ctx      context.Context
	end      context.CancelFunc
	news     chan struct{} // wakes the reader of the status after an event
	net      *network
	exchange *exchange
	checks   *checks
	nodes    []*node
	servers  []*server
	usurpers map[topology.Addr]*server // of other applications, by the address that they got

	backup *ledger.State // from before the first fault
	other  *World        // the other site; nil if there is none

	*shared
	steps  int             // of recoveries
	struck map[string]bool // hosts affected by any fault
	truth  judge.Run
	advice judge.Report
	holds  int // how many the proxies have begun
	// repairs end the faults of truth early, by their index.
	repairs map[int]chan<- struct{}
	ailing  map[ailment]int // how many faults cause each one
}

// shared is what two sites have in common.
type shared struct {
	running     sync.WaitGroup
	mu          sync.Mutex // guards servers, proxies, and the fields that follow here and in [World]
	history     *history
	trace       []string
	failures    []string
	vouchers    map[int]map[topology.Addr]bool // who acknowledged a client's write and has not lost its disk since
	opened      bool                           // an operator chose to lose what the routed primary lacked
	confirmed   []string                       // the rules that an operator has waived
	hasReverted bool                           // an operator has asked for a revert
	hasIgnored  bool                           // an operator has set `ignore: true` to accept a loss
	isTakenOver bool                           // an operator has ordered a takeover
}

// nodeNames are the machines.
var nodeNames = []string{"n1", "n2", "n3"}

// New returns a world without faults: a is the primary, and all others replicate from it. Call it
// in a bubble of testing/synctest.
func New(o Options) *World { return newWorld(o, &shared{vouchers: map[int]map[topology.Addr]bool{}}) }

func newWorld(o Options, common *shared) *World {
	rng := draws(o.Seed, 1)
	w := &World{options: o, timing: usual, began: time.Now(), shared: common,
		usurpers: map[topology.Addr]*server{}, struck: map[string]bool{}, repairs: map[int]chan<- struct{}{}, ailing: map[ailment]int{}}
	w.ctx, w.end = context.WithCancel(context.Background())
	w.news = make(chan struct{}, 1)
	w.net = newNetwork(rng)
	w.exchange = newExchange(w.net)
	w.history = cmp.Or(w.history, &history{w: w})
	w.checks = newChecks(w)
	for i := range max(o.Servers, 3) {
		w.servers = append(w.servers, newServer(w, string(rune('a'+i)), uint32(i+1)))
	}
	for i, name := range append(slices.Clone(nodeNames), spareVoter, spareAgent) {
		w.nodes = append(w.nodes, &node{w: w, name: name, host: name, proxy: newProxy(w, name, fmt.Sprintf("p%d", i+1)),
			disk: newDisk(), life: make(chan struct{}, 1), isInService: i < len(nodeNames)})
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.servers[0].semiSource, w.servers[0].semiWait, w.servers[0].event = o.SemiSync, max(1, o.WaitCount), true
	for _, s := range w.servers[1:] {
		s.readOnly, s.source, s.semiRepl = true, w.servers[0].addr, o.SemiSync
		s.delay = pick(rng, 0, 0, 10*time.Millisecond, 300*time.Millisecond)
		s.startSQL()
		s.startIO()
	}
	return w
}

// Start starts sidecars and clients and waits until the cluster is routed.
func (w *World) Start() error {
	for _, site := range w.sites() {
		for _, n := range site.nodes[:len(nodeNames)] {
			if err := n.start(); err != nil {
				return err
			}
		}
	}
	if !w.await(20*time.Second, func() bool { return w.unsettled() == "" }) {
		return fmt.Errorf("the world did not settle at its beginning: %s", w.unsettled())
	}
	for _, site := range w.sites() {
		site.backup = site.nodes[0].running.raft.State()
		site.startPeople()
	}
	return nil
}

// startPeople starts the clients and the operators of one site.
func (w *World) startPeople() {
	w.running.Go(w.schedule)
	if w.options.IsJudged {
		w.running.Go(w.readStatus)
		w.running.Go(w.followFirstAdvice)
	}
	if w.options.Manual {
		w.running.Go(w.followAdvice)
	}
	for _, n := range w.nodes[:len(nodeNames)] {
		w.startUsers(n)
	}
}

// startUsers starts the watchdog of a node and the client of its proxy.
func (w *World) startUsers(n *node) {
	i := slices.Index(w.nodes, n)
	c := &client{w: w, id: i, proxy: n.proxy, rng: draws(w.options.Seed, uint64(100+i))}
	w.running.Go(n.watch)
	w.running.Go(func() { c.run(w.ctx) })
}

// Close ends everything and waits for it.
func (w *World) Close() {
	for _, site := range w.sites() {
		site.end()
		for _, n := range site.nodes {
			n.proxy.unfreeze()
			n.kill()
		}
		for _, s := range site.servers {
			site.net.freeze(s.host, false)
		}
	}
	w.running.Wait()
	if w.options.IsJudged {
		_ = os.RemoveAll(dataDir())
	}
}

// Wait lets virtual time pass.
func (w *World) Wait(d time.Duration) { time.Sleep(d) }

// await checks every 100 ms until done, for at most `limit`.
func (w *World) await(limit time.Duration, done func() bool) bool {
	for began := time.Now(); time.Since(began) < limit; {
		if done() {
			return true
		}
		time.Sleep(100 * time.Millisecond)
	}
	return done()
}

// config returns the configuration of a sidecar.
func (w *World) config(name string) config.Config {
	d := func(d time.Duration) topology.Duration { return topology.Duration(d) }
	cfg := config.Default()
	cfg.Node = name
	for _, n := range nodeNames {
		cfg.Nodes = append(cfg.Nodes, config.Node{Name: n, Raft: raftAddr(n), API: apiAddr(n)})
	}
	cfg.Lease.ReportInterval, cfg.Lease.TTL, cfg.Lease.FenceTime = d(500*time.Millisecond), d(leaseTTL), d(fenceTime)
	p := policy.Default()
	p.Detection.Interval, p.Detection.Timeout, p.Detection.MaxAge = d(500*time.Millisecond), d(500*time.Millisecond),
		d(1500*time.Millisecond)
	p.Detection.HeartbeatPeriod = d(w.timing.Beat)
	p.AntiFlap, p.Durability = 0, policy.Async
	p.Lag.Wait = d(20 * time.Second)
	p.Repair.Stopped, p.Repair.Grace, p.Repair.ReadOnlyPrimary = policy.StoppedStart, d(time.Second), policy.ReadOnlyAlways
	if w.options.SemiSync {
		p.Durability, p.WaitCount = policy.SemiSync, max(1, w.options.WaitCount)
	}
	if w.options.Degrades {
		p.SemiSync.Blocked, p.SemiSync.DegradeAfter = policy.BlockedDegrade, d(time.Second)
	}
	if w.options.AckTimeout > 0 {
		p.SemiSync.Timeout = policy.AckTimeout(w.options.AckTimeout)
	}
	if w.options.Clones {
		p.Rejoin = policy.RejoinClone
	}
	if w.options.PrefersFirst {
		p.Servers = []policy.ServerRule{{Match: string(w.servers[0].addr), Promotion: policy.Prefer}}
	}
	if w.options.Manual {
		p.Failover = policy.Manual
	}
	if w.options.IsJudged {
		cfg.DataDir, p.Heartbeat.FailoverAfter = dataDir(), d(stallLimit)
	}
	if w.options.Share > 0 {
		cfg.Sharding = config.Sharding{MinServers: 0, PrimaryObservers: w.options.Share, ReplicaObservers: 1}
	}
	cfg.Policy, cfg.Commands = p, map[string]string{"restart": "{server}"}
	var seeds []topology.Addr
	for _, s := range w.servers {
		seeds = append(seeds, s.addr)
	}
	cfg.Clusters = map[string]config.Cluster{
		Cluster: {Seeds: seeds, Hostgroups: proxysql.Hostgroups{Writer: 10, Reader: 20}, Policy: p, Mode: policy.Manage}}
	if w.other != nil {
		w.configureSite(&cfg)
	}
	cfg.ProxySQL.DrainTime = d(time.Second / 2)
	if !slices.Contains(nodeNames, name) {
		configureSpare(&cfg)
	}
	return cfg
}

// server returns the server at an address or host, or nil if there is none.
func (w *World) server(a topology.Addr) *server {
	if s := w.usurpers[a]; s != nil {
		return s
	}
	for _, site := range w.sites() {
		for _, s := range site.servers {
			if s.addr == a || s.host == string(a) || secondAddress(s.host) == a {
				return s
			}
		}
	}
	return nil
}

// firstAddress returns the original address of a server, given either of its addresses.
func (w *World) firstAddress(a topology.Addr) topology.Addr {
	if s := w.server(a); s != nil {
		return s.addr
	}
	return a
}

// secondAddress returns the alternative address of a server.
func secondAddress(host string) topology.Addr { return topology.Addr(host + ".lan:3306") }

func (w *World) node(name string) *node {
	for _, n := range w.nodes {
		if n.name == name {
			return n
		}
	}
	return nil
}

// breakProxy tells a sidecar that its connection to the proxy has ended; the caller holds the
// mutex.
func (w *World) breakProxy(name string) {
	if p := w.node(name).running; p != nil {
		select {
		case p.broke <- struct{}{}:
		default:
		}
	}
}

// event adds a line to the trace, with the time since the start of the world.
func (w *World) event(format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.eventLocked(format, args...)
}

func (w *World) eventLocked(format string, args ...any) {
	select {
	case w.news <- struct{}{}:
	default:
	}
	format = phrase.When(w.other != nil, "%s: ", w.options.Site) + format
	w.trace = append(w.trace, fmt.Sprintf("%8.3fs ", time.Since(w.began).Seconds())+fmt.Sprintf(format, args...))
}

// fail records a violated invariant. The simulation continues.
func (w *World) fail(format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.failLocked(format, args...)
}

func (w *World) failLocked(format string, args ...any) {
	sentence := fmt.Sprintf(format, args...)
	w.eventLocked("BROKEN: %s", sentence)
	w.failures = append(w.failures, sentence)
}

// stepDone counts a step of a recovery and lets the test interrupt there.
func (w *World) stepDone(p *process, what string) {
	if w.options.AfterStep == nil {
		return
	}
	w.mu.Lock()
	w.steps++
	n := w.steps
	w.mu.Unlock()
	w.options.AfterStep(n, p.node.name, what)
}

// committed is called when a node's command was answered.
func (w *World) committed(p *process, cmd ledger.Command, res ledger.Result) {
	what := ""
	switch {
	case cmd.Begin != nil:
		what = fmt.Sprintf("begin %s %s to %s", cmd.Begin.Intent.Kind, cmd.Begin.Intent.From, cmd.Begin.Intent.To)
	case cmd.Retarget != nil:
		what = "retarget to " + string(cmd.Retarget.To)
	case cmd.Reopen != nil:
		what = "reopening " + string(cmd.Reopen.State)
	case cmd.Cancel != nil:
		what = "cancel"
	case cmd.Abort != nil:
		what = "abort"
	case cmd.CommitRoute != nil:
		what = "commit the route to " + string(cmd.CommitRoute.Writer)
	case cmd.Conclude != nil:
		what = "conclude: " + string(cmd.Conclude.Outcome)
	case cmd.UpdateOperation != nil:
		op := &cmd.UpdateOperation.Operation
		task := cmp.Or(op.Current(), &model.Task{})
		what = fmt.Sprintf("operation %s %s %s", op.State, task.Phase, task.Server) + phrase.Colon(op.Message)
	case cmd.SetSite != nil:
		site := &cmd.SetSite.Site
		what = fmt.Sprintf("the site is %s in generation %d, and forwards to %v", site.State, site.Generation, site.Forward)
	case cmd.SetRoute != nil:
		what = "set the route to " + string(cmd.SetRoute.Writer)
	default:
		return
	}
	if res.IsRefused() {
		w.event("%s: %s refused: %s", p.node.name, what, res.Refused)
		return
	}
	w.event("%s: committed: %s (epoch %d)", p.node.name, what, res.Epoch)
	if cmd.SetRoute == nil {
		w.stepDone(p, what)
	}
}

// Switchover requests a switchover from the leader and returns the result.
func (w *World) Switchover(id string, to topology.Addr) error {
	for {
		p := w.leaderProcess()
		if p == nil {
			return fmt.Errorf("switchover to %s: nobody leads", to)
		}
		ctx, cancel := context.WithTimeout(w.ctx, 5*time.Second)
		reply, err := p.sidecar.Recover(ctx, Cluster, api.RecoveryRequest{Request: model.Request{
			ID: id, Kind: model.KindSwitchover, To: to, By: "the world", MayCatchUp: true, Throttle: w.options.Throttles,
		}})
		cancel()
		if err != nil || reply.Decision.Preparation == nil || !sleep(w.ctx, time.Second/4) {
			return err
		}
	}
}

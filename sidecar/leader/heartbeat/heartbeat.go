// Package heartbeat writes the heartbeats of a cluster, and measures commits and replicas with
// them.
package heartbeat

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/sample"
	"github.com/remora-ha/remora/mysql"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/leader/survey"
)

// Consensus is this node's part of Raft.
type Consensus interface{ State() *ledger.State }

const (
	// measureEvery is the time between two readings of a lag query without heartbeats, and the
	// longest time between two checks of a stall.
	measureEvery = time.Second
	// measureLimit limits one reading.
	measureLimit = 2 * time.Second
	// sharedHeartbeatSpacing is the average time between two heartbeats of a large fleet.
	sharedHeartbeatSpacing = 10 * time.Millisecond
	// tableRetry is when the leader tries a heartbeat table again that it could not use.
	tableRetry = 30 * time.Second
	// listBusyEvery is the time between two process lists of a primary that commits for clients.
	listBusyEvery = 5 * time.Second
	// reportedFailures is how many heartbeats in a row may fail before that is a finding.
	reportedFailures = 3
)

// Dependencies are what [Heartbeats] need.
type Dependencies struct {
	Cluster string
	Log     *slog.Logger
	Survey  *survey.Survey
	Wake    func()
	Raft    Consensus
	Servers Heartbeater
}

// Heartbeats writes the heartbeats of a cluster, and measures commits and replicas with them.
type Heartbeats struct {
	Dependencies

	// asked ends the pause before the next round.
	asked chan struct{}

	Trend     trend
	blockages *sample.Sampler[topology.Addr, model.Blockage]

	mu     sync.Mutex
	latest model.Heartbeats

	// The following fields belong to run.
	now     model.Heartbeats
	rows    model.HeartbeatRows // on the primary, after the last heartbeat
	beganAt time.Time           // when the last heartbeat was sent
	// wroteAt is when the last heartbeat was committed; zero: never. It is never reset.
	wroteAt   time.Time
	executed  gtid.Set // of the primary, when a stall was last checked
	committed uint64   // the number of its transactions in the last round
	reads     model.ReadProgress
	listedAt  time.Time // when watchClients last read the process list
	retryAt   time.Time
	failures  int // consecutive heartbeats that the server has refused
	// A replica that has executed proof must have the heartbeat proofOf.
	proof   assess.History
	proofOf uint64
	behind  map[topology.Addr]bool // replicas that contradicted the proof in the last round
}

// New returns Heartbeats that measure nothing until Run is called.
func New(deps Dependencies) *Heartbeats {
	return &Heartbeats{Dependencies: deps, asked: make(chan struct{}, 1),
		blockages: sample.New(sample.Source[topology.Addr, model.Blockage]{
			Limit:  measureLimit,
			Every:  func(sample.Sample[model.Blockage]) time.Duration { return inspectEvery },
			Stored: func(topology.Addr, sample.Sample[model.Blockage]) { deps.Wake() },
		})}
}

// Measured returns the last measurements.
func (h *Heartbeats) Measured() model.Heartbeats {
	h.mu.Lock()
	latest := h.latest
	h.mu.Unlock()
	samples := h.blockages.All()
	for _, a := range slices.Sorted(maps.Keys(samples)) {
		if samples[a].Err == nil {
			latest.Blockages = append(latest.Blockages, samples[a].Value)
		}
	}
	return latest
}

func (h *Heartbeats) publish() {
	h.mu.Lock()
	changed := h.latest.Stall != h.now.Stall || h.latest.Unavailable != h.now.Unavailable ||
		h.latest.LockedWrites != h.now.LockedWrites || h.latest.Unexplained != h.now.Unexplained
	changed = changed || !slices.Equal(h.latest.LongStatements, h.now.LongStatements)
	hasResumed := h.now.CommittedAt.Sub(h.latest.CommittedAt) > model.RecentCommit
	h.latest = h.now
	h.mu.Unlock()
	if changed || hasResumed {
		h.Wake()
	}
}

// Follow starts the next round at once if the route has a new primary, so that its first commit is
// measured.
func (h *Heartbeats) Follow(primary topology.Addr) {
	if h.Measured().Primary == primary {
		return
	}
	select {
	case h.asked <- struct{}{}:
	default:
	}
}

// period returns the time between two rounds. The clusters of a large fleet share a fixed rate.
func (h *Heartbeats) period() time.Duration {
	period := cmp.Or(h.Raft.State().Spec(h.Cluster).Policy.Heartbeat.Interval.D(), measureEvery)
	if h.Survey.Shared() {
		return max(period, time.Duration(len(h.Raft.State().Specs.Clusters))*sharedHeartbeatSpacing)
	}
	return period
}

// Run measures until ctx ends. It reads the replicas just before each heartbeat, so a replica
// without lag has all earlier ones.
func (h *Heartbeats) Run(ctx context.Context) {
	defer h.Servers.CloseHeartbeatSessions()
	async.Await(ctx, nil, h.asked, rand.N(h.period())) //nolint:gosec // it only spreads the load
	for ctx.Err() == nil {
		if p := h.Raft.State().Spec(h.Cluster).Policy.Heartbeat; p.Interval == 0 && p.LagQuery == "" {
			h.now = model.Heartbeats{}
			h.inspect(ctx, nil)
			h.publish()
			async.Sleep(ctx, h.period())
			continue
		}
		h.beat(ctx)
		if h.now.Stall != nil {
			async.Await(ctx, nil, h.asked, min(measureEvery, h.period()))
		} else {
			async.Await(ctx, nil, h.asked, h.period())
		}
	}
}

// beat makes one measurement. It needs a large stack, which the runtime frees while Run waits.
func (h *Heartbeats) beat(ctx context.Context) {
	seen := h.Survey.InputOf(h.Cluster, nil, nil, nil)
	seen.Heartbeats = h.Measured()
	c := assess.Of(&seen)
	plan := PlanFor(c)
	if h.Survey.Shared() {
		plan.Replicas = nil // the leader cannot keep a session to each of thousands of servers
	}
	if primary := c.Snapshot.Route.Writer; primary != h.now.Primary || !c.Site.State.MayWrite() {
		h.now, h.rows, h.proofOf, h.retryAt = model.Heartbeats{Primary: primary}, model.HeartbeatRows{}, 0, time.Time{}
	}
	h.readReplicas(ctx, c, plan)
	h.Trend.noteLags(time.Now(), c)
	h.inspect(ctx, plan.Blocked)
	h.publish()
	switch err := h.watchClients(ctx, plan.Watched); {
	case plan.Primary != "":
		h.write(ctx, plan, c.Snapshot.Route.Epoch)
	case errors.Is(err, mysql.ErrCannotCommit):
		h.checkStall(ctx, time.Now(), err)
	case err == nil: // after a failed reading, a stall stays until it is too old
		h.now.Stall = nil
	}
	h.publish()
	h.Servers.CloseHeartbeatSessions(c.Snapshot.Route.Servers...)
	h.Follow(h.Raft.State().Clusters[h.Cluster].Route.Writer)
}

// inspectEvery limits the readings of the process list, because they cost a server time.
const inspectEvery = 2 * time.Second

// inspect samples what delays the writes or the applier on servers, and forgets all other servers.
func (h *Heartbeats) inspect(ctx context.Context, servers []*assess.Server) {
	h.blockages.Forget(func(a topology.Addr) bool { return !slices.Contains(assess.Addrs(servers), a) })
	for _, s := range servers {
		h.sampleBlockage(ctx, s.Addr)
	}
	h.blockages.Wait() // a reading can use the session of the heartbeats
}

func (h *Heartbeats) sampleBlockage(ctx context.Context, a topology.Addr) {
	isReplica := a != h.now.Primary
	h.blockages.Refresh(ctx, a, "", func(ctx context.Context) (model.Blockage, error) {
		return h.Servers.Inspect(ctx, a, isReplica)
	})
}

// readReplicas measures the lag of the replicas, and whether they lack heartbeats. If a replica
// cannot be read, its last measurement stays.
func (h *Heartbeats) readReplicas(ctx context.Context, c *assess.Cluster, plan Plan) {
	ctx, cancel := context.WithTimeout(ctx, measureLimit)
	defer cancel()
	h.measureQueryAge(ctx, c)
	found, behind := h.compare(ctx, plan.LagQuery, plan.Replicas)
	// Applications can change the table, so a difference counts only if the primary still shows it.
	if slices.Contains(behind, true) || slices.ContainsFunc(found, func(r *model.ReplicaHeartbeat) bool {
		return r != nil && r.Missing > 0
	}) {
		rows, err := h.Servers.ReadHeartbeats(ctx, h.now.Primary, h.Cluster, h.rows.Newest)
		if err != nil {
			return
		}
		if rows != h.rows {
			h.rows, h.proofOf = rows, 0
			found, behind = h.compare(ctx, plan.LagQuery, plan.Replicas)
		}
	}
	list := slices.DeleteFunc(slices.Clone(h.now.Replicas), func(r model.ReplicaHeartbeat) bool {
		// A restart can replace the data.
		s := c.Server(r.Server)
		return s == nil || (s.Fresh() && s.RestartedSince(r.BootID))
	})
	h.behind = map[topology.Addr]bool{}
	for n, r := range found {
		if r != nil {
			list = slices.DeleteFunc(list, func(old model.ReplicaHeartbeat) bool { return old.Server == r.Server })
			list, h.behind[r.Server] = append(list, *r), behind[n]
		}
	}
	h.now.Replicas = list
	if primary := c.Server(h.now.Primary); primary.Fresh() && primary.ReadAt.After(h.wroteAt) {
		h.proof, h.proofOf = primary.Executed, h.rows.Newest
	}
}

// measureQueryAge runs the user's lag query on the primary, which cannot lag. If that fails, the
// last result stays.
func (h *Heartbeats) measureQueryAge(ctx context.Context, c *assess.Cluster) {
	query := c.Policy.Heartbeat.LagQuery
	if query == "" || c.FollowsUpstream() {
		h.now.QueryAge = 0
		return
	}
	if !c.Primary.Fresh() {
		return
	}
	if age, err := h.Servers.QueryLag(ctx, c.PrimaryAddr, query); err == nil {
		h.now.QueryAge = topology.Duration(age)
	}
}

// readReplica returns the measurement of a replica, or nil. behind says that its GTID set contains
// heartbeats that its table lacks. That counts the second time, because a commit changes the GTID
// set and the table one after the other.
func (h *Heartbeats) readReplica(ctx context.Context, s *assess.Server, query string) (r *model.ReplicaHeartbeat,
	behind bool) {
	r = &model.ReplicaHeartbeat{Server: s.Addr, At: time.Now(), BootID: s.BootID(), Written: h.beganAt}
	if query != "" {
		lag, err := h.Servers.QueryLag(ctx, s.Addr, query)
		r.Lag = max(0, topology.Duration(lag)-h.now.QueryAge)
		if err != nil {
			h.Log.Debug("lag query failed", "server", s.Addr, "error", err)
			return nil, false
		}
		return r, false
	}
	if h.rows.Newest == 0 || (h.now.Unavailable != "" && h.failures == 0) {
		return nil, false
	}
	rows, err := h.Servers.ReadHeartbeats(ctx, s.Addr, h.Cluster, h.rows.Newest)
	if err != nil {
		h.Log.Debug("heartbeats not read", "server", s.Addr, "error", err)
		return nil, false
	}
	// Heartbeats are counted and not timed, so that neither clocks nor time without a leader matter.
	r.Lag = topology.Duration(time.Duration(h.rows.Newest-min(h.rows.Newest, rows.Newest)) * h.period())
	r.Missing = rows.Gaps - min(rows.Gaps, h.rows.Gaps)
	behind = rows.Newest < h.proofOf && s.HasApplied(h.proof)
	if behind && h.behind[s.Addr] {
		r.Missing += h.proofOf - rows.Newest
	}
	return r, behind
}

// write commits one heartbeat. While that takes long, it checks on the server why.
func (h *Heartbeats) write(ctx context.Context, plan Plan, epoch uint64) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	began, useTable := time.Now(), plan.Replicated && !time.Now().Before(h.retryAt)
	var rows model.HeartbeatRows
	last := h.rows.Newest
	done := make(chan error, 1)
	go func() {
		var err error
		if useTable {
			rows, err = h.Servers.WriteHeartbeat(ctx, plan.Primary, h.Cluster, epoch, last)
		} else {
			err = h.Servers.TestCommit(ctx, plan.Primary)
		}
		done <- err
	}()
	check := time.NewTicker(measureEvery)
	defer check.Stop()
	for {
		select {
		case <-h.asked:
			if h.Raft.State().Clusters[h.Cluster].Route.Writer != plan.Primary {
				cancel()
			}
		case <-check.C:
			if !h.checkStall(ctx, began, nil) {
				cancel()
			}
		case err := <-done:
			h.now.Unexplained = ""
			switch {
			case errors.Is(err, mysql.ErrCannotCommit):
				h.checkStall(ctx, began, err)
				return
			case useTable && err == nil:
				h.now.CommittedAt = time.Now()
				h.Trend.noteCommit(time.Now(), time.Since(began))
				h.rows, h.beganAt, h.wroteAt, h.now.Unavailable, h.failures = rows, began, time.Now(), "", 0
			case useTable && errors.Is(err, mysql.ErrNoHeartbeatTable):
				h.now.Unavailable, h.retryAt, h.failures = err.Error(), time.Now().Add(tableRetry), 0
			case useTable && ctx.Err() == nil && errors.Is(err, mysql.ErrHeartbeatRefused):
				h.failures++
				if h.failures >= reportedFailures {
					h.now.Unavailable = err.Error()
				}
			}
			h.now.Stall = nil
			return
		}
	}
}

// watchClients looks for writes of clients that hang. The process list of a busy server is
// expensive, so it is read only every listBusyEvery while the GTIDs show commits of clients.
func (h *Heartbeats) watchClients(ctx context.Context, primary *assess.Server) error {
	const ownTransactions = 3 // two heartbeats between two probes, and the deletion of old ones
	h.now.LockedWrites, h.now.ClientsCommit = 0, false
	if primary == nil || primary.GTIDMode != "ON" {
		h.now.LongStatements = nil
		return nil
	}
	before := h.committed
	h.committed = primary.Executed.Set().Count()
	isBusy := h.committed > before+ownTransactions
	h.now.ClientsCommit = isBusy && before > 0
	if isBusy && time.Since(h.listedAt) < listBusyEvery {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, measureLimit)
	defer cancel()
	found, err := h.Servers.CheckCommits(ctx, primary.Addr)
	h.now.LongStatements, h.listedAt = found.Long, time.Now()
	if isBusy {
		return nil
	}
	h.now.LockedWrites = found.Locked
	return err
}

// checkStall records why a heartbeat hangs or has failed. It returns false if the heartbeat is of
// no use any more, because the primary has changed or has not received it.
func (h *Heartbeats) checkStall(ctx context.Context, began time.Time, failure error) bool {
	if h.Raft.State().Clusters[h.Cluster].Route.Writer != h.now.Primary {
		return false
	}
	bounded, cancel := context.WithTimeout(ctx, measureLimit)
	defer cancel()
	defer h.publish()
	stall := model.Stall{Since: began}
	if h.now.Stall != nil {
		stall.Since, stall.ExcusedAt = h.now.Stall.Since, h.now.Stall.ExcusedAt
	}
	found, err := h.Servers.ExplainStall(bounded, h.now.Primary, time.Since(stall.Since))
	h.now.Unexplained = ""
	switch {
	case err != nil:
		if failure == nil {
			h.now.Unexplained = topology.ErrorText(err)
		}
		return true // the probes judge a server that does not answer
	case failure != nil:
		stall.Error = failure.Error()
	case !found.IsWaiting:
		h.now.Stall = nil
		return false
	}
	if h.now.Stall != nil && !found.Executed.Equal(h.executed) {
		stall.Since = time.Now()
	}
	stall.Seen, stall.Cause, stall.IsProven, stall.Load = time.Now(), found.Cause, found.IsProven, found.Load
	isOverloaded := h.reads.Note(found.Reads, stall.Seen)
	hasReachedCommit := errors.Is(failure, mysql.ErrCannotCommit) // then reads do not delay the write
	if errors.Is(failure, mysql.ErrStorage) && !stall.IsExcused() {
		stall.Cause, stall.IsProven = topology.CauseStorage, true
	} else if isOverloaded && !hasReachedCommit && stall.Cause == topology.CauseUnknown {
		stall.Cause = topology.CauseOverload
	}
	if stall.IsExcused() {
		stall.ExcusedAt = stall.Seen
	}
	h.now.Stall, h.executed = &stall, found.Executed
	if found.Cause == topology.CauseLock {
		h.sampleBlockage(ctx, h.now.Primary)
		h.blockages.Wait()
	}
	return true
}

// compare reads replicas at the same time, see [Heartbeats.readReplica].
func (h *Heartbeats) compare(ctx context.Context, query string,
	replicas []*assess.Server) (found []*model.ReplicaHeartbeat, behind []bool) {
	found, behind = make([]*model.ReplicaHeartbeat, len(replicas)), make([]bool, len(replicas))
	var reading sync.WaitGroup
	for n, s := range replicas {
		reading.Go(func() { found[n], behind[n] = h.readReplica(ctx, s, query) })
	}
	reading.Wait()
	return found, behind
}

// Heartbeater writes and reads the heartbeat table. [mysql.Servers] describes the methods.
type Heartbeater interface {
	WriteHeartbeat(ctx context.Context, addr topology.Addr, cluster string, epoch, last uint64) (model.HeartbeatRows,
		error)
	TestCommit(ctx context.Context, addr topology.Addr) error
	CheckCommits(ctx context.Context, addr topology.Addr) (mysql.ClientWrites, error)
	Inspect(ctx context.Context, addr topology.Addr, isReplica bool) (model.Blockage, error)
	ExplainStall(ctx context.Context, addr topology.Addr, lasts time.Duration) (mysql.StalledServer, error)
	ReadHeartbeats(ctx context.Context, addr topology.Addr, cluster string, last uint64) (model.HeartbeatRows, error)
	QueryLag(ctx context.Context, addr topology.Addr, query string) (time.Duration, error)
	CloseHeartbeatSessions(except ...topology.Addr)
}

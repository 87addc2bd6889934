package monitor

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/sidecar/config"
)

const (
	// TemporaryProbeTime is how long this sidecar probes a guest: a server outside of its share
	// that the leader requested, or that another sidecar has just taken over.
	TemporaryProbeTime = 10 * time.Second
	// maxGuests limits the number of guests. The guest that expires first is removed first.
	maxGuests = 2000
	// maxLogins limits the concurrent probes of servers that did not answer last time or were never
	// probed. These probes log in, which costs much more than a reading. If thousands of logins
	// started together on a slow host, all would time out, and start again.
	maxLogins = 8
)

// Monitor has a watcher for each server in the share of this sidecar, and for each guest.
type Monitor struct {
	cfg           *config.Config
	ledger        Ledger
	Prober        func(cluster string, addr topology.Addr, onBreak func()) Prober
	disk          Disk // nil: readings are not saved
	log           *slog.Logger
	ledgerChanged *async.Signals // notified with the clusters that changed in the ledger
	// Changed is notified when a view of the cluster differs from the previous one.
	Changed async.Signals

	Mu               sync.Mutex
	ctx              context.Context // of the watchers
	Targets          map[topology.Addr]Target
	watchers         map[topology.Addr]*watchedServer
	TemporaryTargets int // number of watchers that are guests
	wg               sync.WaitGroup
	loginLimit       async.Limit
	schedule         *probeSchedule
	// Sharing is true if the sidecars share the servers. Sidecars with the same Group share them. The
	// leader sends the names of these sidecars (probeGroupMembers, nil before that). groupChanged is
	// notified when the names change.
	Sharing           atomic.Bool
	Group             string
	probeGroupMembers atomic.Pointer[[]string]
	groupChanged      async.Signal
	// saved contains the readings that an earlier process saved. It does not change after the start.
	saved map[topology.Addr]savedReading
}

type watchedServer struct {
	*watcher
	// expires is when the watcher of a guest stops. It is zero for servers in this sidecar's share.
	expires     time.Time
	requestedAt time.Time // when the leader last requested the server
}

// New returns a Monitor, which probes nothing before Run is called.
func New(
	cfg *config.Config, ledger Ledger, prober func(cluster string, addr topology.Addr, onBreak func()) Prober, disk Disk,
	ledgerChanged *async.Signals, log *slog.Logger,
) *Monitor {
	return &Monitor{
		cfg: cfg, ledger: ledger, Prober: prober, disk: disk, log: log, ledgerChanged: ledgerChanged,
		Group:    probeGroup(cfg),
		watchers: map[topology.Addr]*watchedServer{}, loginLimit: make(async.Limit, maxLogins),
		schedule: newProbeSchedule(),
	}
}

// Target describes how to probe a server.
type Target struct {
	Cluster string
	policy.Detection
	isOwn           bool // in this sidecar's share
	primaryChanging bool // a recovery of its cluster is in progress
	isSpread        bool // in a large fleet: probes start at common ticks, and logins are limited
	// maxReadingAge: if the last reading is younger than this, a ping is sufficient. 0: each probe
	// reads the server.
	maxReadingAge time.Duration
}

// Watch starts and stops watchers. The targets in `want` are all servers, also those that other
// sidecars probe. A server that leaves this sidecar's share stays a guest for a while, so that
// its next sidecar can read it first.
func (o *Monitor) Watch(ctx context.Context, want map[topology.Addr]Target) {
	o.Mu.Lock()
	defer o.Mu.Unlock()
	o.ctx, o.Targets = ctx, want
	now := time.Now()
	for addr, w := range o.watchers {
		t, keep := want[addr]
		switch {
		case !keep || w.interval != t.Interval.D() || w.timeout != t.Timeout.D():
			o.stopWatcher(addr)
		case t.isOwn:
			o.setExpiry(w, time.Time{})
		case w.expires.IsZero():
			o.setExpiry(w, now.Add(TemporaryProbeTime))
		}
	}
	for addr, t := range want {
		if t.isOwn && o.watchers[addr] == nil {
			o.startWatcher(addr, t)
		}
	}
	o.removeExpired(now)
}

// useSaved stores the readings that an earlier process saved.
func (o *Monitor) useSaved(saved map[topology.Addr]savedReading) {
	o.Mu.Lock()
	defer o.Mu.Unlock()
	o.saved = saved
}

// startWatcher adds a watcher and starts it. The caller holds o.Mu.
func (o *Monitor) startWatcher(addr topology.Addr, t Target) *watchedServer {
	w := newWatcher(t.Interval.D(), t.Timeout.D(), func(before, after topology.View) {
		o.viewChanged(t.Cluster, before, after)
	})
	if t.isSpread {
		w.schedule, w.loginLimit, w.longestInterval = o.schedule, o.loginLimit, t.MaxAge.D()/2
	}
	w.maxReadingAge.Store(int64(t.maxReadingAge))
	w.prober = o.Prober(t.Cluster, addr, w.probeSoon)
	if old, ok := o.saved[addr]; ok {
		w.history.Note(old.State, old.At)
	}
	o.watchers[addr] = &watchedServer{watcher: w}
	w.start(o.ctx, &o.wg)
	return o.watchers[addr]
}

// stopWatcher stops a watcher and removes it. The caller holds o.Mu.
func (o *Monitor) stopWatcher(addr topology.Addr) {
	w := o.watchers[addr]
	w.stop()
	o.setExpiry(w, time.Time{})
	delete(o.watchers, addr)
}

// readingAgeLimit returns the current maxReadingAge of a server. After a request of the leader,
// sidecars that normally only ping the server read it for TemporaryProbeTime. The sidecar that
// normally reads it does not change its interval. The caller holds o.Mu.
func (o *Monitor) readingAgeLimit(w *watchedServer, addr topology.Addr, now time.Time) time.Duration {
	if t := o.Targets[addr]; t.maxReadingAge != forever || now.Sub(w.requestedAt) >= TemporaryProbeTime {
		return t.maxReadingAge
	}
	return 0
}

// ClusterOf returns the cluster of a server, "" if it is unknown.
func (o *Monitor) ClusterOf(a topology.Addr) string {
	o.Mu.Lock()
	defer o.Mu.Unlock()
	return o.Targets[a].Cluster
}

// ProbeNow probes servers immediately, also those outside of this sidecar's share. It waits for
// their views until ctx ends. If `once` is true, later probes of watched servers do not change.
func (o *Monitor) ProbeNow(ctx context.Context, addrs []topology.Addr, once bool) []topology.View {
	o.Mu.Lock()
	var requested []*watchedServer
	now := time.Now()
	for _, a := range addrs {
		if w := o.ask(a, now, once); w != nil {
			requested = append(requested, w)
		}
	}
	o.Mu.Unlock()
	views := make([]topology.View, len(requested))
	var wg sync.WaitGroup
	for i, w := range requested {
		wg.Go(func() { views[i] = w.probeNow(ctx) })
	}
	wg.Wait()
	return slices.DeleteFunc(views, func(v topology.View) bool { return v.Reach == topology.Unknown })
}

// Close stops all watchers and waits for them.
func (o *Monitor) Close() {
	o.Watch(context.Background(), nil)
	o.wg.Wait()
}

// Servers returns the servers of a cluster that should be probed: those in the ledger and,
// until the cluster has a primary, the seeds. It omits those that the policy ignores. A seed can be
// another name of a server in the ledger.
func (o *Monitor) Servers(cluster string) []topology.Addr {
	cfg := o.ledger.Specs().Clusters[cluster]
	c := o.ledger.State().Clusters[cluster]
	addrs := slices.Clone(c.Servers)
	if c.Route.Epoch == 0 {
		addrs = append(addrs, cfg.Seeds...)
	}
	addrs = slices.DeleteFunc(addrs, func(a topology.Addr) bool { return cfg.Policy.Server(a).Ignore })
	return topology.SortAddrs(addrs)
}

// Run starts and stops watchers when the ledger or the probe group changes, until ctx ends.
func (o *Monitor) Run(ctx context.Context) {
	changed, stop := o.ledgerChanged.Watch("")
	defer stop()
	groupChanged, stopGroupChanged := o.groupChanged.Watch()
	defer stopGroupChanged()
	o.useSaved(o.loadReadings())
	var scheduleDone sync.WaitGroup
	scheduleDone.Go(func() { o.schedule.run(ctx) })
	defer scheduleDone.Wait()
	own := Share{Node: o.cfg.Node}
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		o.Watch(ctx, o.assign(&own))
		if o.Sharing.Load() {
			async.Sleep(ctx, shareInterval)
		}
		for same := true; same; {
			select {
			case <-ctx.Done():
				o.Close()
				return
			case <-changed:
				same = false
			case <-groupChanged:
				same = false
			case now := <-tick.C:
				o.expireGuests(now)
			}
		}
	}
}

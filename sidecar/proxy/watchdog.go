package proxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/proxysql"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/lease"
)

const (
	// watchdogRetry is the interval at which the watchdog checks a cluster that it has fenced or must
	// leave alone, and at which it repeats a failed fence.
	watchdogRetry = time.Second
	// watchdogFence limits one attempt to fence a writer.
	watchdogFence = 4 * time.Second
	// watchdogFenceWithCutoff replaces watchdogFence if a cutoff is configured.
	watchdogFenceWithCutoff = 250 * time.Millisecond
)

// Watchdog does the work of a sidecar that is dead or hangs. When the lease in the sidecar's file
// is half over, it lets the servers confirm the stored route, as the sidecar would. It fences a
// writer when neither the file nor a confirmation has permitted it for the grace time. It opens a
// confirmed route only while the sidecar does not write its file, so that the two never disagree.
type Watchdog struct {
	Proxy  Admin
	Cutoff Cutoff // nil: none
	// Confirmer is nil if the watchdog cannot log in to the servers.
	Confirmer *lease.Confirmer
	// ReadLease reads the lease file. ReadStore reads what the sidecar has stored in data_dir.
	ReadLease func() (lease.Record, error)
	ReadStore func() (Store, error)
	// SaveConfirmed tells a sidecar that starts or continues which routes the servers have confirmed.
	// It must not block, and may be nil.
	SaveConfirmed func(lease.Record)
	// Hostgroups are writer hostgroups by cluster, for the time in which there is no lease file.
	Hostgroups map[string]int
	// StartsEmpty is true if ProxySQL has no servers until the sidecar has stored a route.
	StartsEmpty bool
	TTL, Grace  time.Duration
	Clock       lease.Clock
	Boot        string // ID of the running kernel
	Log         *slog.Logger

	record    lease.Record // the last that could be read
	stale     error        // why the file contains no lease; nil: it does, though perhaps an expired one
	since     time.Duration
	checkedAt lease.Instant
	clusters  map[string]*guarded
	logged    string
	hasActed  bool // since the last renewal
	// failedFences counts the attempts in a row in which a running ProxySQL could not be fenced.
	failedFences int
	cleanup      cleanup
}

// Store is what a sidecar has stored in its data_dir, by cluster.
type Store struct {
	Routes    map[string]topology.Route
	Overrides *Overrides
	Specs     *ledger.Specs
}

// guarded is a cluster whose lease in the file is half over.
type guarded struct {
	name     string
	writer   int           // its hostgroup
	until    time.Duration // end of the lease from this watchdog's last confirmation
	lookedAt time.Duration // the sidecar's last sign of life, when the proxy was last compared with the route
	verified uint64        // epoch of the stored route with which the proxy last agreed; 0: none
	failure  error         // of the last confirmation, unless the writer was fenced since
	retryAt  time.Duration // nothing is due before
	cut      CutoffResult
	mayBeCut bool // a cutoff was tried, and has not been released
}

// Check does what is due. isPending says that a lease is about to end, so that Check must be called
// again soon. The error says that a writer had to be fenced and could not be.
func (w *Watchdog) Check(ctx context.Context) (isPending bool, err error) {
	w.readLease()
	w.noteJump()
	due, err := w.due()
	if len(due) == 0 {
		w.connectEarly(ctx)
		w.endTemporaryChanges(ctx)
		return false, err
	}
	store, storeErr := w.ReadStore()
	due = slices.DeleteFunc(due, func(g *guarded) bool { return storeErr == nil && w.leavesAlone(g, store) })
	// The confirmations of other clusters must not delay a fence that is due.
	overdue := xslices.Filter(due, w.isOverdue)
	due = slices.DeleteFunc(due, w.isOverdue)
	err = w.fenceAll(ctx, overdue)
	w.confirm(ctx, due, store, storeErr)
	err = errors.Join(err, w.fenceAll(ctx, xslices.Filter(due, w.isOverdue)))
	if isPending = slices.ContainsFunc(due, func(g *guarded) bool { return g.failure != nil }); !isPending && err == nil {
		w.endTemporaryChanges(ctx)
	}
	return isPending, err
}

// connectEarly logs in to the servers as soon as the sidecar is silent.
func (w *Watchdog) connectEarly(ctx context.Context) {
	if w.Confirmer == nil || len(w.clusters) > 0 {
		return
	}
	if w.isSidecarSilent() {
		store, _ := w.ReadStore() // a confirmation reports the error
		w.Confirmer.Connect(ctx, slices.Collect(maps.Keys(w.record.WriterHostgroups)), w.ttl(),
			func(cluster string) topology.Route { return store.Routes[cluster] })
	} else {
		w.Confirmer.Disconnect()
	}
}

// isOverdue reports whether a cluster has no permission any more, and its last confirmation has
// failed.
func (w *Watchdog) isOverdue(g *guarded) bool { return g.failure != nil && w.left(g) < -w.Grace }

// noteJump ends all confirmations if a clock has jumped since the last check.
func (w *Watchdog) noteJump() {
	now := w.Clock()
	if !w.checkedAt.Wall.IsZero() && now.HasJumpedSince(w.checkedAt) {
		for _, g := range w.clusters {
			g.until = min(g.until, now.Boot)
		}
	}
	w.checkedAt = now
}

func (w *Watchdog) fenceAll(ctx context.Context, overdue []*guarded) error {
	var closed []string
	var failed []error
	for _, g := range overdue {
		why := g.failure
		g.failure, g.retryAt = nil, w.Clock().Boot+watchdogRetry
		how, err := w.fence(ctx, g)
		w.failedFences++
		if err == nil || isRefused(err) {
			w.failedFences = 0
		}
		switch {
		case err != nil:
			failed = append(failed, fmt.Errorf("this node has no valid lease for %s (%w), and the watchdog could "+
				"not block writes: %w", g.name,
				why, err))
		case how != "":
			closed = append(closed, fmt.Sprintf("%s (%v)", how, why))
		}
	}
	if len(closed) > 0 {
		w.logged, w.hasActed = "", true
		w.Log.Warn("writer hostgroups fenced: no valid lease", "fenced", strings.Join(closed, ", "))
	}
	return errors.Join(failed...)
}

// readLease reads the file. If it contains no lease, the lease counts as ended at that moment.
func (w *Watchdog) readLease() {
	record, err := w.ReadLease()
	now := w.Clock().Boot
	if err == nil {
		w.record, err = record, record.Check(w.Boot, now)
	}
	if errors.Is(err, lease.ErrExpired) {
		err = nil
	}
	if err != nil && w.stale == nil {
		w.since = now
	}
	w.stale = err
}

// leftInFile returns how long the file permits the sidecar to route the writes of a cluster.
func (w *Watchdog) leftInFile(cluster string) time.Duration {
	if w.stale != nil {
		return w.since - w.Clock().Boot
	}
	return w.record.Until(cluster) - w.Clock().Boot
}

func (w *Watchdog) left(g *guarded) time.Duration {
	return max(w.leftInFile(g.name), g.until-w.Clock().Boot)
}

// isSidecarSilent reports whether the sidecar has missed two writes of its file.
func (w *Watchdog) isSidecarSilent() bool {
	return w.stale != nil || w.Clock().Boot-w.record.At.Boot > 2*w.record.ReportIntervalNs
}

// ttl returns the duration of a lease. The leader knows only that of the sidecar.
func (w *Watchdog) ttl() time.Duration { return cmp.Or(w.record.TTLNs, w.TTL) }

// writers returns the writer hostgroups by cluster. The names in the file have priority. The file
// can be a report older than the proxy, but a sidecar stores a route before it opens it.
func (w *Watchdog) writers() map[string]int {
	writers := maps.Clone(w.record.WriterHostgroups)
	if writers == nil {
		writers = map[string]int{}
	}
	fallback := map[string]int{}
	if maps.Copy(fallback, w.Hostgroups); w.isSidecarSilent() {
		store, _ := w.ReadStore() // without it, the given hostgroups must suffice
		for name, spec := range cmp.Or(store.Specs, &ledger.Specs{}).WithProxy().Clusters {
			if _, isNamed := writers[name]; !isNamed && store.Routes[name].Mode == topology.Open {
				writers[name] = spec.Hostgroups.Writer
			} else if w.stale != nil {
				fallback[name] = spec.Hostgroups.Writer
			}
		}
	}
	known := slices.Concat(slices.Collect(maps.Values(writers)), w.record.ObservedHostgroups)
	slices.Sort(known)
	for name, hg := range fallback {
		_, isNamed := writers[name]
		if _, isKnown := slices.BinarySearch(known, hg); !isKnown && !isNamed {
			writers[name] = hg
		}
	}
	return writers
}

// due returns the clusters whose lease is half over, sorted.
func (w *Watchdog) due() (due []*guarded, err error) {
	writers, before := w.writers(), w.clusters
	if len(writers)+len(w.record.ObservedHostgroups) == 0 && w.stale != nil && !w.StartsEmpty {
		return nil, fmt.Errorf("%w. The watchdog cannot block writes, because no hostgroups are known; set "+
			"`--hostgroup` or `--config`", w.stale)
	}
	w.clusters = map[string]*guarded{}
	for name, hg := range writers {
		if w.leftInFile(name) > w.ttl()/2 {
			continue // the sidecar works, and has released any cutoff
		}
		g := cmp.Or(before[name], &guarded{name: name, writer: hg})
		// The sidecar may have fenced the writer just before it stopped again.
		isUnseen := w.isSidecarSilent() && g.lookedAt != w.record.At.Boot
		w.clusters[name] = g
		if (w.left(g) <= w.ttl()/2 || isUnseen) && w.Clock().Boot >= g.retryAt {
			due = append(due, g)
		}
	}
	if len(w.clusters) == 0 && len(before) > 0 {
		if w.hasActed {
			w.hasActed = false
			w.logOnce("lease renewed")
		}
		if w.Confirmer != nil {
			w.Confirmer.Disconnect()
		}
	}
	slices.SortFunc(due, func(a, b *guarded) int { return strings.Compare(a.name, b.name) })
	return due, nil
}

// leavesAlone reports whether an operator or another tool controls a cluster in this proxy. This
// includes a configured cluster that the sidecar has never routed.
func (w *Watchdog) leavesAlone(g *guarded, store Store) bool {
	route, isStored := store.Routes[g.name]
	_, isInFile := w.record.WriterHostgroups[g.name]
	isUnused := !isStored && !isInFile && g.name != Placeholder(g.writer)
	if isUnused || route.Mode == topology.Observed || store.Overrides.Of(g.name).DisablesFencing() {
		g.retryAt = w.Clock().Boot + watchdogRetry/4
		return true
	}
	return false
}

// Placeholder returns a name for the unknown cluster of a hostgroup.
func Placeholder(hg int) string { return fmt.Sprintf("hostgroup %d", hg) }

// confirm lets the servers confirm the routes. An attempt never delays a fence that is about to
// become due. But if this process has just started or got no CPU time, it tries once first.
func (w *Watchdog) confirm(ctx context.Context, due []*guarded, store Store, storeErr error) {
	limit := w.ttl() / 2
	due = slices.DeleteFunc(slices.Clone(due), w.isOverdue)
	for _, g := range due {
		if left := w.left(g) + w.Grace; left > 0 && (g.failure != nil || left > w.ttl()/4) {
			limit = min(limit, left)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	start := w.Clock()
	began := start.Boot
	var reading sync.WaitGroup
	for _, g := range due {
		reading.Go(func() {
			g.failure = storeErr
			if storeErr == nil {
				g.failure = w.confirmOne(ctx, g, store)
			}
			if g.failure == nil {
				g.until = began + min(w.ttl(), cmp.Or(store.Routes[g.name].LeaseTTL.D(), w.ttl()))
			} else if w.Clock().Boot-began > limit+w.ttl()/4 {
				g.failure = nil // this process was stopped, so the timeout says nothing about the servers
			}
		})
	}
	reading.Wait()
	if slices.ContainsFunc(due, func(g *guarded) bool { return g.until > began }) {
		w.hasActed = true
		w.logOnce("lease not renewed, servers confirmed route")
		w.saveConfirmed(start)
	}
}

// saveConfirmed records the clocks from before the readings, so that a later jump ends the record.
func (w *Watchdog) saveConfirmed(start lease.Instant) {
	if w.SaveConfirmed == nil {
		return
	}
	record := lease.Record{BootID: w.Boot, TTLNs: w.ttl(), At: start, ConfirmedNs: map[string]time.Duration{}}
	for name, g := range w.clusters {
		record.ConfirmedNs[name] = g.until
	}
	w.SaveConfirmed(record)
}

func (w *Watchdog) confirmOne(ctx context.Context, g *guarded, store Store) error {
	route := store.Routes[g.name]
	if w.Confirmer == nil {
		return errors.New("the watchdog is not configured to query the database servers")
	}
	if o := store.Overrides.Of(g.name); o != nil {
		return errors.New(o.String())
	}
	isAlone, hg := w.isSidecarSilent(), store.Specs.Clusters[g.name].Hostgroups
	if isAlone {
		g.lookedAt = w.record.At.Boot
	}
	mayOpen := isAlone && hg.Writer == g.writer && hg.Validate() == nil
	if err := w.Confirmer.Confirm(ctx, route); err != nil {
		return err
	}
	return w.verify(ctx, g, route, hg, mayOpen)
}

// verify returns an error if the proxy has another writer than a confirmed route.
func (w *Watchdog) verify(ctx context.Context, g *guarded, route topology.Route, hg proxysql.Hostgroups,
	mayOpen bool) error {
	p, err := w.Proxy.Status(ctx, topology.Route{Cluster: g.name, Writer: route.Writer, Rows: route.Rows,
		IsStandby: route.IsStandby, Forward: route.Forward, HoldsForward: route.HoldsForward}, g.hostgroups())
	switch {
	case isRefused(err): // after a restart, the proxy is fenced
		g.verified = 0
		return nil
	case errors.Is(err, context.DeadlineExceeded) && g.verified == route.Epoch: // slowness changes no writer
		return nil
	case err != nil:
		g.verified = 0
		return err
	case p.Writer != "" && p.Writer != route.Writer:
		g.verified = 0
		return fmt.Errorf("the proxy sends writes to %s instead of %s", p.Writer, route.Writer)
	}
	g.verified = route.Epoch
	if mayOpen && (p.Mode != topology.Open || p.IsUnconfirmed) {
		return w.open(ctx, g, route, hg)
	}
	return nil
}

// open applies a route that the servers have just confirmed. ProxySQL refuses it if it has a newer
// epoch.
func (w *Watchdog) open(ctx context.Context, g *guarded, route topology.Route, hg proxysql.Hostgroups) error {
	if _, err := w.Proxy.Apply(ctx, route, hg); err != nil {
		return err
	}
	w.Log.Info("servers confirmed the route, writes allowed", "cluster", g.name, "writer", route.Writer)
	if !g.mayBeCut {
		return nil
	}
	g.cut, g.mayBeCut = CutoffResult{}, false
	return w.Cutoff.Release(ctx, g.name)
}

// hostgroups adds a reader hostgroup, which Status needs. It is never changed.
func (g *guarded) hostgroups() proxysql.Hostgroups {
	return proxysql.Hostgroups{Writer: g.writer, Reader: g.writer + 1}
}

// fence fences the writer of a cluster, and says how; "" if that was not necessary.
func (w *Watchdog) fence(ctx context.Context, g *guarded) (how string, err error) {
	limit := watchdogFence
	if w.Cutoff != nil {
		limit = watchdogFenceWithCutoff
	}
	bounded, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	how, err = w.fenceWriter(bounded, g)
	switch {
	case err == nil:
		return how, nil
	case w.isRenewed(g), g.cut.UntilReleased, g.cut.Method != "" && isRefused(err):
		return "", nil
	case w.Cutoff == nil || ctx.Err() != nil || isRefused(err):
		return "", err
	}
	cut, cutErr := w.Cutoff.Disconnect(context.Background(), g.name, w.record.Servers[g.name])
	g.cut, g.mayBeCut = cut, true
	if cutErr != nil {
		return "", fmt.Errorf("%w; the methods in proxysql.fencing also failed: %w", err, cutErr)
	}
	return fmt.Sprintf("hostgroup %d (fenced with the %s method, because the admin interface failed)",
		g.writer, cut.Method), nil
}

// fenceWriter uses the admin interface. It also ends the sessions on the writer, because one with
// an open transaction could still commit it.
func (w *Watchdog) fenceWriter(ctx context.Context, g *guarded) (how string, err error) {
	p, err := w.Proxy.Status(ctx, topology.Route{Cluster: g.name}, g.hostgroups())
	if w.isRenewed(g) {
		return "", nil
	}
	if err != nil || p.Mode != topology.Fenced {
		if err := w.Proxy.Fence(ctx, g.name, g.hostgroups(), true); err != nil {
			return "", err
		}
		how = fmt.Sprintf("hostgroup %d", g.writer)
	}
	_, err = w.Proxy.EndSessions(ctx, g.hostgroups(), "")
	return how, err
}

// isRenewed reports whether the sidecar has a lease again. It may already have opened the writer.
func (w *Watchdog) isRenewed(g *guarded) bool {
	w.readLease()
	return w.leftInFile(g.name) > 0
}

// Renewal identifies the last renewal of the lease that Check has seen; 0 if there was none.
func (w *Watchdog) Renewal() time.Duration {
	if w.stale != nil || len(w.clusters) > 0 {
		return 0
	}
	return w.record.At.Boot
}

// logOnce logs a message unless it equals the last one.
func (w *Watchdog) logOnce(message string) {
	if message != w.logged {
		w.logged = message
		w.Log.Info(message)
	}
}

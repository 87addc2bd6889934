package lease

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/sidecar/config"
)

// Holder keeps the lease of this sidecar: the permission to route writes. The lease starts before
// the request for it was sent. When a clock jumps, the lease ends, and answers to earlier requests
// are invalid; see [jumped].
type Holder struct {
	Clock Clock
	// Changed is notified when an expired lease is renewed, and when a jump of a clock ends the
	// lease.
	Changed async.Signal
	// Reconfirmed is notified for a cluster whose route the servers confirm after an interruption.
	Reconfirmed async.Signals
	// renewed is notified when the end of a lease changes.
	renewed async.Signal

	mu    sync.Mutex
	last  Instant // newest reading of the clocks
	jumps int     // number of clock jumps
	jump  string  // the last jump that takeJump has not returned yet
	// Until is the end of the lease in boot time, and begins in the past. A renewal only raises it.
	// Only Reset and a jump of the clock lower it.
	Until  time.Duration
	TTL    time.Duration // of the last lease
	index  uint64        // the leader's ledger index when the lease began; this node's ledger must reach it
	newest uint64        // the latest known ledger index of the leader
	goal   uint64        // the leader's index at goalAt, which this node's ledger must reach next
	// goalAt never decreases. If the ledger has not reached goal one TTL later, the lease permits no
	// route.
	goalAt time.Duration
	// confirmed are the leases from confirmations by the servers, by cluster.
	confirmed map[string]confirmation
	// resumedAt is when the process started, or continued after it got no CPU time for stallTime.
	resumedAt, stallTime time.Duration
	// hasStalled is never cleared. While it is false, resumedAt is the start of the process.
	hasStalled bool
	// previousUntil is the end of the lease that the previous process of this sidecar had. 0:
	// unknown.
	previousUntil time.Duration
	// isCutOff and lacksUsers are from the last answer of the leader.
	isCutOff, lacksUsers bool
	losses               int // leases that ended before they were renewed, without the current one
}

// NewHolder returns a Holder with an expired lease, because a sidecar starts fenced.
func NewHolder(clock Clock) *Holder {
	now := clock()
	return &Holder{Clock: clock, last: now, Until: now.Boot, resumedAt: now.Boot,
		confirmed: map[string]confirmation{}}
}

// Inherit stores the end of the previous process's lease. Until then, this process may leave the
// state of ProxySQL unchanged. It may not change the route.
func (l *Holder) Inherit(until time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.previousUntil = until
}

// PreviousLeaseLeft returns the remaining time of the previous process's lease. It is negative
// after the end.
func (l *Holder) PreviousLeaseLeft() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.readClocks()
	return l.previousUntil - now
}

// Request identifies a request for a lease.
type Request struct {
	At    time.Duration
	jumps int
}

// StampRequest must be called before the request is sent.
func (l *Holder) StampRequest() Request {
	l.mu.Lock()
	defer l.mu.Unlock()
	return Request{l.readClocks(), l.jumps}
}

// Renew processes the leader's answer to a request. It ignores the answer if a clock jumped after
// the request.
func (l *Holder) Renew(asked Request, reply peer.ReportReply) {
	ttl := min(reply.Lease, config.LongestLease).D()
	if ttl <= 0 {
		return
	}
	l.mu.Lock()
	now := l.readClocks()
	if asked.jumps != l.jumps {
		l.mu.Unlock()
		return
	}
	wasOver := l.Until <= asked.At // expired, or the first lease
	if l.Until <= now {
		// The leader may have made decisions after the end of the last lease without waiting for this
		// node. This node's ledger must contain them first.
		l.index = max(l.index, reply.Index)
		if l.TTL > 0 {
			l.losses++
		}
	}
	l.newest, l.isCutOff = max(l.newest, reply.Index), reply.IsCutOff
	l.lacksUsers = reply.LacksUsers
	if until := asked.At + ttl; until > l.Until {
		l.Until, l.TTL = until, ttl
	}
	l.mu.Unlock()
	l.renewed.Notify()
	if wasOver {
		l.Changed.Notify()
	}
}

// IsCutOff returns [peer.ReportReply.IsCutOff] of the current lease.
func (l *Holder) IsCutOff() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.readClocks()
	return l.isCutOff && now < l.Until
}

// LacksUsers returns [peer.ReportReply.LacksUsers] of the current lease.
func (l *Holder) LacksUsers() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.readClocks()
	return l.lacksUsers && now < l.Until
}

// Reset ends the lease and forgets the indexes of the ledger, because they belong to another fleet.
func (l *Holder) Reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.Until, l.index, l.newest, l.goal = min(l.Until, l.readClocks()), 0, 0, 0
}

// confirmation is a lease for one route.
type confirmation struct {
	route topology.Route
	until time.Duration
}

// Confirm records that the servers have confirmed a route, in readings that began after the
// request. It ignores the confirmation if a clock has jumped since then.
func (l *Holder) Confirm(asked Request, route topology.Route, ttl time.Duration) {
	l.mu.Lock()
	now, before := l.readClocks(), l.confirmed[route.Cluster]
	if asked.jumps == l.jumps {
		l.confirmed[route.Cluster] = confirmation{route, asked.At + ttl}
	}
	l.mu.Unlock()
	l.renewed.Notify()
	if before.until <= now || before.route.Epoch != route.Epoch {
		l.Reconfirmed.Notify(route.Cluster)
	}
}

// Confirmed returns the route of a cluster that the servers last confirmed, and the remaining time
// of its lease. The time is negative after the end.
func (l *Holder) Confirmed(cluster string) (topology.Route, time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.readClocks()
	return l.confirmed[cluster].route, l.confirmed[cluster].until - now
}

// confirmedUntil returns the ends of the valid confirmations by cluster; nil if there are none.
func (l *Holder) confirmedUntil() (until map[string]time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for cluster, c := range l.confirmed {
		if c.until > max(l.Until, l.last.Boot) {
			if until == nil {
				until = map[string]time.Duration{}
			}
			until[cluster] = c.until
		}
	}
	return until
}

// HardFenceGrace returns how long a hard fence may wait, because this process has just started or
// got no CPU time, and has not asked the servers yet. `over` is how long ago its permission ended.
// After a stall beyond the fence time, the result is 0: the whole host may have been paused, and
// another primary may be open.
func (l *Holder) HardFenceGrace(ttl, over time.Duration) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.readClocks()
	if l.hasStalled && over >= l.stallTime {
		return 0
	}
	return max(0, l.resumedAt+ttl/2-now)
}

// LeftAt is like Left, but it also ends when a ledger that stays at index `has` is no longer
// current enough, see [Holder.LedgerIsCurrent].
func (l *Holder) LeftAt(has uint64) time.Duration {
	_, enough := l.LedgerIsCurrent(has)
	l.mu.Lock()
	defer l.mu.Unlock()
	left := l.Until - l.last.Boot
	switch {
	case !enough:
		return min(left, 0)
	case has < l.goal:
		return min(left, l.goalAt+l.TTL-l.last.Boot)
	}
	return left
}

// Left returns the remaining time of the leader's lease. It is negative after the end.
func (l *Holder) Left() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.Until - l.readClocks()
}

// LedgerIsCurrent judges a ledger at index `has`. newest is true if it has reached the latest known
// index of the leader, which is required to start routing. enough is true if routing may continue:
// the ledger contains all decisions from before the lease, and is not behind for longer than one
// TTL. Decisions during the lease normally wait for this node, unless the old primary can no longer
// commit. The method advances goal when the ledger has reached it.
func (l *Holder) LedgerIsCurrent(has uint64) (newest, enough bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.readClocks()
	if has >= l.goal {
		l.goal, l.goalAt = l.newest, now
	}
	return has >= l.newest, has >= l.index && (has >= l.goal || now-l.goalAt <= l.TTL)
}

// Ended waits until the lease or ctx ends.
func (l *Holder) Ended(ctx context.Context) {
	jumped, stop := l.Changed.Watch()
	defer stop()
	for {
		left := l.Left()
		if left <= 0 || ctx.Err() != nil {
			return
		}
		timer := time.NewTimer(left)
		select {
		case <-ctx.Done():
		case <-timer.C: // the lease may have been renewed meanwhile
		case <-jumped:
		}
		timer.Stop()
	}
}

// readClocks returns the current Boot time. If a clock jumped, it ends the lease. The caller holds
// l.mu.
func (l *Holder) readClocks() time.Duration {
	now := l.Clock()
	if what := jumped(l.last, now); what != "" {
		l.jumps, l.jump = l.jumps+1, what
		l.Until, l.previousUntil = min(l.Until, now.Boot), min(l.previousUntil, now.Boot)
		for cluster, c := range l.confirmed {
			l.confirmed[cluster] = confirmation{c.route, min(c.until, now.Boot)}
		}
		l.Changed.Notify()
		l.renewed.Notify()
	}
	if l.stallTime > 0 && now.Boot-l.last.Boot > l.stallTime {
		l.resumedAt, l.hasStalled = now.Boot, true
	}
	l.last = now
	return now.Boot
}

// takeJump describes the last jump of a clock. It returns each jump once, then "".
func (l *Holder) takeJump() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.readClocks()
	what := l.jump
	l.jump = ""
	return what
}

// Expiry returns the end of the lease in Boot time, and the duration of leases.
func (l *Holder) Expiry() (until, ttl time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.Until, l.TTL
}

// WatchClocks reads the clocks regularly, so that it detects a jump early in the fence time. After
// a suspend, all other timers are late.
func (l *Holder) WatchClocks(ctx context.Context, fence time.Duration, log *slog.Logger) {
	l.mu.Lock()
	l.stallTime = fence
	l.mu.Unlock()
	tick := time.NewTicker(max(fence/10, time.Millisecond))
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if what := l.takeJump(); what != "" {
			log.Warn("lease ended: a clock jumped", "what", what)
		}
	}
}

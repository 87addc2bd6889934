package reporting

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/lease"
	"github.com/remora-ha/remora/sidecar/monitor"
)

// Sender sends reports to the leader, which may be this node, and renews the lease.
type Sender struct {
	Config  *config.Config
	Started time.Time // start of the process
	Lease   *lease.Holder
	Monitor *monitor.Monitor // nil on an agent
	Proxies *async.Signal    // notified when the state of this node's proxy changes
	// Leader returns the name of the leader, if it is known.
	Leader func() (string, bool)
	// Describe returns a report with the state of this node, without its views.
	Describe func() peer.Report
	Send     func(ctx context.Context, leader string, h peer.Report) (peer.ReportReply, error)
	Alive    func() // called after each report
	// QuietUntil returns until when an agent postpones its reports. Both may be nil.
	QuietUntil func() *time.Time
	// IsPausing reports whether the proxy will soon report a pause. It is nil on an agent.
	IsPausing func() bool
	Log       *slog.Logger

	fleetClock atomic.Pointer[clockReading]
}

// clockReading is a time of day, and when this node received it.
type clockReading struct{ value, at time.Time }

// FleetTime returns the time of day of most sidecars according to the last reply of a leader.
// Before the first reply, it returns the time of this node.
func (s *Sender) FleetTime() time.Time {
	if c := s.fleetClock.Load(); c != nil {
		return c.value.Add(time.Since(c.at))
	}
	return time.Now()
}

// Run sends reports until ctx ends: at each interval, and immediately after a change.
func (s *Sender) Run(ctx context.Context) {
	var views <-chan struct{}
	interval := lease.AgentInterval(s.Config.Lease)
	if s.Monitor != nil {
		changed, stop := s.Monitor.Changed.Watch("")
		defer stop()
		views, interval = changed, s.Config.Lease.ReportInterval.D()
	}
	acks, stopAcks := s.Proxies.Watch()
	defer stopAcks()
	tick := time.NewTicker(interval)
	defer tick.Stop()
	var seq uint64
	var failed string
	var t viewDelta
	var failures int
	for {
		seq++
		sent := time.Now()
		repeat, err := s.beat(ctx, seq, &t)
		s.Alive()
		if now := fmt.Sprint(err); now != failed && ctx.Err() == nil {
			failed = now
			if err != nil {
				s.Log.Warn("lease not renewed", "error", err)
			} else if seq > 1 {
				s.Log.Info("lease renewed again")
			}
		}
		if s.Monitor != nil && s.Monitor.Sharing.Load() {
			async.Sleep(ctx, min(maxBatchDelay, batchDelay+time.Duration(len(t.full))*delayPerView))
		}
		failures++
		if err == nil {
			failures = 0
		} else if s.Monitor == nil {
			tick.Reset(max(time.Millisecond, retryDelay(interval, failures)-time.Since(sent)))
		}
		if repeat {
			continue
		}
		next := interval
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-views:
		case <-acks:
			next -= jitter(interval / 3)
		}
		s.awaitPause(ctx, acks)
		if s.Monitor == nil { // each report of an agent replaces the next regular one
			s.awaitQuietTime(ctx)
			tick.Reset(next)
		}
	}
}

// awaitPause postpones a report for a moment while the proxy pauses writes. Clients wait for
// that report, and it would have to wait for the answer to this report.
func (s *Sender) awaitPause(ctx context.Context, changed <-chan struct{}) {
	if s.IsPausing == nil || !s.IsPausing() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, s.Config.Lease.TTL.D()/8)
	defer cancel()
	for s.IsPausing() && ctx.Err() == nil {
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// retryDelay returns the time from a failed report of an agent to its attempt at the next voter.
// It starts short, so that one failure does not make the agent silent, and grows to the interval.
func retryDelay(interval time.Duration, failures int) time.Duration {
	longest := interval * time.Duration(min(failures, 8)) / 8
	return longest - jitter(longest/2)
}

// jitter returns a random duration from 0 to limit.
func jitter(limit time.Duration) time.Duration {
	return rand.N(limit + 1) //nolint:gosec // it only spreads the load
}

// awaitQuietTime returns at QuietUntil, but early enough to renew the lease in its first half.
func (s *Sender) awaitQuietTime(ctx context.Context) {
	if s.QuietUntil != nil && s.QuietUntil() != nil {
		async.Sleep(ctx, min(time.Until(*s.QuietUntil()), s.Lease.Left()-s.Config.Lease.TTL.D()*3/5))
	}
}

// batchDelay is a pause between two reports in a large fleet, so that one report contains
// several changes. It grows by delayPerView with each full view of the last one.
const batchDelay, delayPerView, maxBatchDelay = 10 * time.Millisecond, 4 * time.Millisecond, 50 * time.Millisecond

// beat sends one report. It returns true if the next one must follow immediately.
func (s *Sender) beat(ctx context.Context, seq uint64, t *viewDelta) (repeat bool, err error) {
	limit := max(s.Config.Lease.TTL.D()/4, s.Config.Lease.ReportInterval.D())
	if s.Config.IsAgent() { // a timeout ends the connection, and hundreds of TLS handshakes cause more timeouts
		limit = s.Config.Lease.TTL.D() * 3 / 4
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	leader, ok := s.Leader()
	if !ok {
		return false, fmt.Errorf("%s cannot send its report: %w is known", s.Config.Node, api.ErrNoLeader)
	}
	asked, now := s.Lease.StampRequest(), time.Now()
	h := s.Describe()
	h.Node, h.Seq, h.Started, h.Clock = s.Config.Node, seq, s.Started, now
	h.TTL, h.FenceTime = s.Config.Lease.TTL, s.Config.Lease.FenceTime
	if s.Monitor != nil {
		if s.Monitor.Sharing.Load() {
			h.ProbeGroup = s.Monitor.Group
		} else {
			*t = viewDelta{} // send everything
		}
	}
	if leader != s.Config.Node { // the leader reads its own views directly
		if s.Monitor != nil {
			t.seen = s.Monitor.All(t.seen[:0])
		}
		t.compose(&h, leader, t.seen, now)
	}
	reply, err := s.Send(ctx, leader, h)
	if err != nil {
		t.sendFailed()
		return false, fmt.Errorf("report to %s: %w", leader, err)
	}
	s.Lease.Renew(asked, reply)
	if !reply.Clock.IsZero() {
		s.fleetClock.Store(&clockReading{reply.Clock.Round(0), time.Now()})
	}
	if s.Monitor != nil {
		s.Monitor.ShareWith(reply.ProbeGroupMembers)
		s.Monitor.Request(reply.ProbeNow)
	}
	if leader == s.Config.Node {
		return false, nil
	}
	return t.acknowledged(&h, reply.ProcessedSeq, time.Now()), nil
}

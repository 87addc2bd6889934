package probe

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"syscall"
	"time"

	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/client"
	"github.com/remora-ha/remora/mysql/dialect"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/mysql/sqltext"
)

// Prober reads one server over one connection, which it keeps. Its methods may be called
// concurrently; one probe waits for the other.
type Prober struct {
	addr     topology.Addr
	observer string
	cfg      *session.Config
	onBreak  func()
	now      func() time.Time

	mu     sync.Mutex
	closed bool
	end    context.CancelFunc // of the running probe; nil if there is none

	turn chan struct{} // a lock for the fields below

	session     *session.Session
	failures    int
	state       *topology.State
	stateAt     time.Time
	took        time.Duration // of the last probe with a round trip
	events      *eventWatch   // nil without WatchEvents
	silences    silences
	stall       topology.Stall
	log         logCheck
	gap         logGap
	lasting     lasting
	lastLag     topology.LagMemory
	oversizedAt time.Time
	loggedInAt  time.Time

	isShuttingDown bool // see [topology.View.IsShuttingDown]
}

// deniedRetry is when a connection that may not read everything is replaced: the account may have
// more privileges then.
const deniedRetry = time.Minute

// errClosed is returned by probes after Close.
var errClosed = fmt.Errorf("probing has been stopped: %w", context.Canceled)

// New returns a prober for the sidecar named observer. The configuration must be complete.
// The prober connects at the first probe.
//
// onBreak is called when the kept connection ends without Close, for example because the server
// died or ended it. It is called within microseconds, also between probes, by the goroutine that
// reads the connection, so it must not block. It may be nil. It only says when to probe again. A
// server that ends each connection causes a call after each probe, so limit the rate of probes.
func New(addr topology.Addr, cfg *session.Config, observer string, onBreak func()) *Prober {
	if onBreak == nil {
		onBreak = func() {}
	}
	p := &Prober{
		addr: addr, observer: observer, cfg: cfg, onBreak: onBreak, now: time.Now,
		turn: make(chan struct{}, 1), silences: silences{},
	}
	p.turn <- struct{}{}
	return p
}

// Probe reads the state of the server. It returns before the deadline of ctx, or without one within
// Config.ProbeTimeout. If the kept connection is broken, it opens another one in the same call.
//
// If the state cannot be read, the view contains the last one. Reach is Unknown if nothing was
// learned about the server: ctx was cancelled, or there is a local problem, such as no free file
// descriptors. Failures counts the probes without an answer since the last one.
func (p *Prober) Probe(ctx context.Context) topology.View { return p.look(ctx, false) }

// Ping checks whether the server answers over the kept connection. The view contains the last
// state, and StateAt says how old that is. Without a connection, or after an unexpected answer,
// Ping is a Probe.
func (p *Prober) Ping(ctx context.Context) topology.View { return p.look(ctx, true) }

// look is Ping if `light` is true, otherwise Probe.
func (p *Prober) look(ctx context.Context, light bool) topology.View {
	start := p.now()
	var cancel context.CancelFunc
	if _, bounded := ctx.Deadline(); bounded {
		ctx, cancel = context.WithCancel(ctx)
	} else {
		ctx, cancel = context.WithTimeout(ctx, p.cfg.Current().ProbeTimeout.D())
	}
	defer cancel()
	select {
	case <-p.turn:
		defer p.done()
	case <-ctx.Done():
		at := p.now()
		return topology.View{Observer: p.observer, Server: p.addr, At: at,
			Took: topology.Duration(at.Sub(start)), Error: "another probe of this server is still running"}
	}
	p.begin(cancel)
	defer p.begin(nil)
	var err error
	r := p.resultOfStep(ctx)
	isOfStep := r != nil
	if !isOfStep {
		start = p.now()
		r, err = p.readLimited(ctx, light)
		p.took = p.now().Sub(start)
		if deadline, _ := ctx.Deadline(); err == nil && time.Now().After(deadline) {
			// This process was frozen, so the answer may be much older than its arrival.
			r, err = nil, context.DeadlineExceeded
		}
	}
	v := topology.View{Observer: p.observer, Server: p.addr, At: p.now(), Reach: client.Reach(err),
		Cause: client.Classify(err), IsPortClosed: errors.Is(err, syscall.ECONNREFUSED),
		IsUnconnected: client.IsUnconnected(err)}
	if !isOfStep {
		v.Took = topology.Duration(p.took)
	}
	switch {
	case err == nil:
		if r != nil && r.State == p.state {
			p.stateAt = v.At
		} else if r != nil {
			p.session.ShowFirstWorkerError(ctx, r)
			discountEndingClients(ctx, p.session, r, p.state)
			p.log.note(v.At, r.State, func() (sqltext.Result, error) { return readLogEnd(ctx, p.session, p.took) })
			p.gap.note(r.State, r.Logged())
			p.silences.note(v.At, r)
			p.lasting.note(v.At, r)
			p.stall.Note(v.At, r.State)
			p.lastLag.Note(v.At, r.State)
			r.State.Unread = p.session.Failures()
			if p.events != nil {
				p.events.note(r.State)
			}
			p.state, p.stateAt = r.State, v.At
		}
		v.Error = p.session.Missing()
	case v.Reach == topology.TimedOut && p.failures > 0 && !p.loggedInAt.Before(start):
		v.AcceptsLogin, v.Error = true, "it accepts logins, but its status query does not end"
	case v.Cause == topology.CauseTimeout && errors.Is(err, context.DeadlineExceeded):
		v.Error = fmt.Sprintf("no response within %v", v.Took.D().Round(time.Millisecond))
	default:
		v.Error, v.Errno = topology.ErrorText(err), client.ErrorNumber(err)
	}
	switch {
	case v.Alive():
		p.failures = 0
	case v.Reach != topology.Unknown:
		p.failures++
	}
	p.isShuttingDown = p.isShuttingDown && (v.IsPortClosed || v.Reach == topology.Unknown)
	v.IsShuttingDown = p.isShuttingDown
	v.Failures, v.State, v.StateAt = p.failures, p.state, p.stateAt
	return v
}

// read uses the kept connection, or a new one if that is missing or not current. It returns nil for
// a successful ping.
func (p *Prober) read(ctx context.Context, light bool) (r *dialect.Reading, err error) {
	if p.over() {
		return nil, errClosed
	}
	if s := p.session; s != nil && (!s.IsCurrent() || (len(s.Denied) > 0 && p.now().Sub(s.Opened) > deniedRetry)) {
		p.drop()
	}
	if s := p.session; s != nil {
		if light {
			err = p.ping(ctx)
		} else {
			r, err = s.Read(ctx)
		}
		if err == nil {
			return r, nil
		}
		p.drop()
		if ctx.Err() != nil || errors.Is(err, session.ErrOversized) {
			return nil, err
		}
		// The connection is broken, or the server is shutting down or killed the session. A new
		// connection shows the reason.
		p.isShuttingDown = client.ErrorNumber(err) == client.ShuttingDown
	}
	s, err := session.Dial(ctx, p.addr, p.cfg.Current())
	if err != nil {
		return nil, err
	}
	s.Opened, s.Rare = p.now(), map[string]sqltext.Result{}
	p.session, p.loggedInAt = s, s.Opened
	s.OnEnd(p.onBreak)
	if r, err = s.Read(ctx); err != nil {
		p.drop()
		return nil, err
	}
	s.Identify(r.State.ID())
	return r, nil
}

// ping sends a query to a MySQL primary. If that shuts down, it answers only one more request, and
// its answer to a ping would not show the reason.
func (p *Prober) ping(ctx context.Context) error {
	if p.state == nil || p.state.Flavor == string(gtid.MariaDB) || !p.state.Writable() {
		return p.session.Ping(ctx)
	}
	_, err := p.session.QueryOne(ctx, "SELECT 1")
	return err
}

// drop closes the kept connection without telling the server.
func (p *Prober) drop() {
	p.session.Abandon()
	p.session = nil
}

// Close ends the connection. A running probe ends immediately, and learns nothing; neither do later
// ones.
func (p *Prober) Close() {
	p.mu.Lock()
	p.closed = true
	if p.end != nil {
		p.end()
	}
	p.mu.Unlock()
	<-p.turn
	p.events.close()
	p.session.Close()
	p.session = nil
	p.done()
}

// begin stores the function that ends the running probe, nil if there is none.
func (p *Prober) begin(end context.CancelFunc) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.end = end
}

// over reports whether Close was called.
func (p *Prober) over() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.closed
}

// done ends a probe.
func (p *Prober) done() { p.turn <- struct{}{} }

// readLimited is [Prober.read] within the limits for sizes.
func (p *Prober) readLimited(ctx context.Context, light bool) (*dialect.Reading, error) {
	if p.now().Sub(p.oversizedAt) < session.OversizedFor {
		return nil, session.ErrOversized
	}
	r, err := p.read(ctx, light)
	if r != nil && !p.cfg.Budget.Take(p.addr, p.session.StateSize, p.now()) {
		p.drop()
		r, err = nil, session.ErrOversized
	}
	if errors.Is(err, session.ErrOversized) {
		p.oversizedAt = p.now()
	}
	return r, err
}

// resultOfStep returns the reading with which a step has just ended; nil if there is none, or if it
// may be older than the last probe.
func (p *Prober) resultOfStep(ctx context.Context) *dialect.Reading {
	r := p.cfg.Results.Await(ctx, p.addr)
	switch {
	case r.Reading == nil || !p.session.IsCurrent() || p.state == nil:
		return nil
	case r.State == p.state: // the probe before has waited for it
		return r.Reading
	case !r.At.After(p.stateAt) || r.State.BootID() != p.state.BootID() || !r.State.Executed.Contains(p.state.Executed) ||
		!r.State.Received().Contains(p.state.Received()):
		return nil
	}
	return r.Reading
}

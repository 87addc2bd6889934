package world

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/sidecar/monitor"
)

// prober reads one server for one sidecar, as probe.Prober does. It reports a broken connection at
// once, counts failures, and measures the silence of a source since this prober last saw an event
// from it.
type prober struct {
	p       *process
	addr    topology.Addr
	server  *server // that the address leads to, as of the last look
	onBreak func()
	life    context.Context // ends with Close
	end     context.CancelFunc

	isShuttingDown bool

	failures int
	state    *topology.State
	stateAt  time.Time
	source   topology.Addr
	pulse    int
	pulseAt  time.Time
	stall    topology.Stall
	lastLag  topology.LagMemory
}

func (p *process) prober(_ string, addr topology.Addr, onBreak func()) monitor.Prober {
	x := &prober{p: p, addr: addr, onBreak: onBreak}
	x.life, x.end = context.WithCancel(p.ctx)
	return x
}

// Probe implements sidecar.Prober.
func (x *prober) Probe(ctx context.Context) topology.View { return x.look(ctx, false) }

// Ping implements sidecar.Prober.
func (x *prober) Ping(ctx context.Context) topology.View { return x.look(ctx, true) }

// look reads the server, or only checks whether it answers, which an open connection shows even if
// readings fail.
func (x *prober) look(ctx context.Context, light bool) topology.View {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(x.life, cancel)()
	began := time.Now()
	x.find()
	v := topology.View{Observer: x.p.node.name, Server: x.addr}
	st, reach, err := x.read(ctx, light)
	v.At, v.Reach = time.Now(), reach
	v.Took = topology.Duration(v.At.Sub(began))
	if err != nil {
		v.Error, v.Cause, v.IsPortClosed = err.Error(), classify(err), errors.Is(err, errRefused)
		v.IsUnconnected = v.IsPortClosed || x.p.node.w.net.isCut(x.p.host, x.server.host, SQLPort)
	}
	if errors.Is(err, errTooManyConnections) {
		v.Errno = 1040
	}
	if st != nil {
		x.state, x.stateAt = st, v.At
	}
	switch {
	case v.Alive():
		x.failures = 0
	case reach != topology.Unknown:
		x.failures++
	}
	v.IsShuttingDown = x.isShuttingDown && v.IsPortClosed
	v.Failures, v.State, v.StateAt = x.failures, x.state, x.stateAt
	return v
}

// find follows the address: another server may have got it.
func (x *prober) find() {
	w := x.p.node.w
	w.mu.Lock()
	defer w.mu.Unlock()
	if s := w.server(x.addr); s != x.server {
		if x.server != nil {
			delete(x.server.probers, x)
		}
		x.server = s
	}
}

var errTooManyConnections = errors.New("1040: too many connections")

// read gets no state if the probe was only a ping.
func (x *prober) read(ctx context.Context, light bool) (*topology.State, topology.Reach, error) {
	w, s, host := x.p.node.w, x.server, x.p.host
	if err := x.p.enter(ctx); err != nil {
		return nil, unreached(err), err
	}
	if err := x.connect(ctx); err != nil {
		return nil, unreached(err), err
	}
	if err := w.net.pass(ctx, host, s.host, SQLPort); err != nil {
		return nil, unreached(err), err
	}
	w.mu.Lock()
	var st *topology.State
	up, fault := s.accepts(), s.fault
	x.isShuttingDown = !up && (x.isShuttingDown || (s.isClosing && s.probers[x]))
	light = light && up && s.probers[x] && fault != answersNonsense
	if up && fault == "" && !light {
		st = s.state()
		if x.p.readings == nil {
			x.p.readings = map[reading]time.Time{}
		}
		x.p.readings[reading{x.addr, s.source, s.readOnly}] = time.Now()
		x.listen(st)
		x.stall.Note(time.Now(), st)
		x.lastLag.Note(time.Now(), st)
		if x.life.Err() == nil {
			s.probers[x] = true
		}
	}
	w.mu.Unlock()
	if err := w.net.pass(ctx, s.host, host, SQLPort); err != nil {
		return nil, unreached(err), err
	}
	switch {
	case light:
		return nil, topology.Answered, nil
	case !up:
		return nil, topology.Refused, errRefused
	case fault == answersNonsense:
		return nil, topology.InvalidAnswer, errors.New("what answers is not a server")
	case fault == refusesLogins:
		return nil, topology.Denied, errTooManyConnections
	case st == nil: // it answers, but its state cannot be read
		return nil, topology.Denied, fmt.Errorf("the server %s", fault)
	}
	return st, topology.Answered, nil
}

// unreached distinguishes a timeout from a canceled probe.
func unreached(err error) topology.Reach {
	if errors.Is(err, context.DeadlineExceeded) {
		return topology.TimedOut
	}
	return topology.Unknown
}

// listen sets how long the source has been silent.
func (x *prober) listen(st *topology.State) {
	if len(st.Sources) == 0 {
		x.source = ""
		return
	}
	src, now := &st.Sources[0], time.Now()
	known := x.source == src.Addr
	if !known || x.pulse != x.server.pulse {
		x.source, x.pulse, x.pulseAt = src.Addr, x.server.pulse, now
	}
	if known {
		silence := topology.Duration(now.Sub(x.pulseAt))
		src.Silence = &silence
	}
}

// broke reports that the persistent connection ended; the caller holds the mutex.
func (x *prober) broke() {
	w := x.p.node.w
	w.running.Go(func() {
		if w.net.pass(x.p.ctx, x.server.host, x.p.host, SQLPort) == nil && x.p.enter(x.p.ctx) == nil {
			x.onBreak()
		}
	})
}

// Close implements sidecar.Prober.
func (x *prober) Close() {
	x.end()
	x.p.node.w.mu.Lock()
	defer x.p.node.w.mu.Unlock()
	if x.server != nil {
		delete(x.server.probers, x)
	}
}

// connect opens a connection, unless the prober has one.
func (x *prober) connect(ctx context.Context) error {
	w := x.p.node.w
	w.mu.Lock()
	isConnected := x.server.probers[x]
	w.mu.Unlock()
	if isConnected {
		return nil
	}
	return x.p.connect(ctx, x.server)
}

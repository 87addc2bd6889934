package world

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/remora-ha/remora/failover/model/topology"
)

// client writes continuously through one proxy. Each write replaces the value of the register by a
// unique number and returns the old value.
type client struct {
	w     *World
	id    int
	proxy *proxyServer
	rng   *rand.Rand
}

// attempt is one write as its client saw it.
type attempt struct {
	id       int // what was written
	client   int
	site     *World
	began    time.Time
	ended    time.Time // zero: the outcome is unknown
	before   int
	server   topology.Addr
	isLogged bool // a server has written it to its binary log
	rejected bool // certainly not written
}

// patience is how long a client waits for one write, including the time that a proxy holds it.
const clientPatience = 3 * time.Second

func (c *client) run(ctx context.Context) {
	for ctx.Err() == nil {
		c.write(ctx)
		sleep(ctx, c.w.timing.Think/2+time.Duration(c.rng.Int64N(int64(c.w.timing.Think))))
	}
}

// errHeld is ProxySQL's error when no writer becomes available in time.
var errHeld = errors.New("9001: max connect timeout reached while reaching the hostgroup")

// errElsewhere: an operator routed the write to an address that now belongs to a server of another
// application.
var errElsewhere = errors.New("another application's server took the write")

func (c *client) write(ctx context.Context) {
	a := c.w.history.begin(c.w, c.id)
	before, by, foreign, err := c.proxy.execute(ctx, a.id)
	switch {
	case err == nil:
		c.w.history.acknowledge(a, before, by)
		if !foreign {
			c.w.checks.acknowledged(a.id, by)
		}
	case errors.Is(err, errHeld), errors.Is(err, errReadOnly), errors.Is(err, errCrowded), errors.Is(err, errRefused),
		errors.Is(err, errElsewhere):
		c.w.history.reject(a)
	}
}

// execute sends a client's write to the writer, if there is one; `foreign` says that an operator
// has routed it.
func (x *proxyServer) execute(ctx context.Context, id int) (before int, by topology.Addr, foreign bool, err error) {
	bounded, cancel := context.WithTimeout(ctx, clientPatience)
	defer cancel()
	st, err := x.choose(bounded)
	if errors.Is(err, errForwarded) {
		return x.forward(bounded, id)
	}
	if err != nil {
		return 0, "", false, err
	}
	s := st.server
	defer func() {
		x.w.mu.Lock()
		delete(x.using, st)
		x.w.mu.Unlock()
	}()
	type answer struct {
		before int
		err    error
	}
	answers := make(chan answer, 1)
	// The server continues the statement even if the client no longer waits.
	x.w.running.Go(func() {
		if x.w.net.pass(x.w.ctx, x.host, s.host, SQLPort) != nil {
			return
		}
		before, err := s.write(id)
		if x.w.net.pass(x.w.ctx, s.host, x.host, SQLPort) == nil {
			answers <- answer{before, err}
		}
	})
	select {
	case got := <-answers:
		if err := x.awake(bounded); err != nil {
			return 0, "", false, err
		}
		select {
		case <-st.ended:
			return 0, "", false, errLost
		default:
			if s.foreign {
				return 0, "", false, errElsewhere
			}
			return got.before, s.addr, st.foreign, got.err
		}
	case <-st.ended:
		return 0, "", false, errLost
	case <-bounded.Done():
		return 0, "", false, errLost
	}
}

// awake waits until the proxy's process runs.
func (x *proxyServer) awake(ctx context.Context) error {
	for {
		x.w.mu.Lock()
		thaw := x.thaw
		x.w.mu.Unlock()
		if thaw == nil {
			return nil
		}
		select {
		case <-thaw:
		case <-ctx.Done():
			return errLost
		}
	}
}

// choose holds a statement until there is a writer.
func (x *proxyServer) choose(ctx context.Context) (*statement, error) {
	for {
		x.w.mu.Lock()
		up, thaw, changed, writers := x.up, x.thaw, x.changed, x.writers()
		if up && thaw == nil && len(writers) == 1 { // of two, max_num_online_servers hands out none
			st := &statement{server: x.w.server(writers[0]), foreign: x.foreign, ended: make(chan struct{})}
			x.using[st] = true
			x.w.mu.Unlock()
			return st, nil
		}
		forwards := x.forwards && thaw == nil
		x.w.mu.Unlock()
		if forwards {
			return nil, errForwarded
		}
		if !up {
			return nil, errRefused
		}
		select {
		case <-changed:
		case <-thaw:
		case <-ctx.Done():
			return nil, errHeld
		}
	}
}

// history is all that clients tried; guarded by the world's mutex.
type history struct {
	w        *World
	attempts []*attempt
}

func (h *history) begin(site *World, client int) *attempt {
	h.w.mu.Lock()
	defer h.w.mu.Unlock()
	a := &attempt{id: len(h.attempts) + 1, site: site, client: client, began: time.Now()}
	h.attempts = append(h.attempts, a)
	return a
}

func (h *history) acknowledge(a *attempt, before int, by topology.Addr) {
	h.w.mu.Lock()
	defer h.w.mu.Unlock()
	a.ended, a.before, a.server = time.Now(), before, by
}

// logged notes that a server has logged a write. The caller holds the mutex.
func (h *history) logged(id int) {
	if id > 0 && id <= len(h.attempts) {
		h.attempts[id-1].isLogged = true
	}
}

func (h *history) reject(a *attempt) {
	h.w.mu.Lock()
	defer h.w.mu.Unlock()
	a.rejected = true
}

// acknowledged returns the number of acknowledged writes.
func (h *history) acknowledged() int {
	h.w.mu.Lock()
	defer h.w.mu.Unlock()
	n := 0
	for _, a := range h.attempts {
		if !a.ended.IsZero() {
			n++
		}
	}
	return n
}

// register is the model for porcupine: a swap stores its input and returns the old value.
var register = porcupine.Model{
	Init: func() any { return 0 },
	Step: func(state, input, output any) (bool, any) {
		return output == state, input
	},
}

// linearizable checks the history of acknowledged writes. A write with an unknown outcome may have
// happened at any time after its start. It has happened if it is in `previous`, which maps each
// write of the final history to the one before it. Without that order, the search can take hours.
func (h *history) linearizable(previous map[int]int) bool {
	h.w.mu.Lock()
	defer h.w.mu.Unlock()
	var ops []porcupine.Operation
	end := time.Now()
	for _, a := range h.attempts {
		op := porcupine.Operation{ClientId: a.client, Input: a.id, Output: a.before, Call: a.began.UnixNano(),
			Return: a.ended.UnixNano()}
		if a.ended.IsZero() {
			before, happened := previous[a.id]
			if a.rejected || !happened {
				continue
			}
			// A client has one operation at a time, so each unfinished operation gets its own client.
			op.ClientId, op.Output, op.Return = 1000+a.id, before, end.UnixNano()
		}
		ops = append(ops, op)
	}
	return porcupine.CheckOperations(register, ops)
}

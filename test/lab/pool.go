package lab

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	// lendLimit includes the creation of the template, which takes minutes on a busy disk.
	lendLimit = 5 * time.Minute
	// resetLimit ends a reset that hangs. That costs a new server, and fails no test.
	resetLimit = 20 * time.Second
	// idleMost limits the memory of a pool.
	idleMost = 10
	// idsOfAServer leaves room for the IDs that [Server.Renew] takes.
	idsOfAServer = 10
)

// Pool lends servers to tests, and resets them afterwards. It discards a server if its test has
// failed, if it was stopped or frozen, or if it differs from a new one after the reset.
//
// A reset keeps the uptime, the counters of statements, the error log, and MySQL's record of where
// each variable was set. A test that depends on these must use [ForTest].
//
// The zero value is an empty pool. Close it in TestMain.
type Pool struct {
	started atomic.Int64

	mu   sync.Mutex
	idle []*pooled // the one that was returned last is at the end
}

// pooled is a server in a lab of its own, so that it can be discarded alone.
type pooled struct {
	*Server
	options string // servers with the same text can replace each other
	initial serverState
}

// Topology is [Lab.Topology] until the end of a test. It supports no hosts.
func (p *Pool) Topology(t TB, spec Spec) *Topology {
	t.Helper()
	l := ForTest(t, Options{}) // this skips the test if programs are missing
	ctx, cancel := context.WithTimeout(l.ctx, lendLimit)
	defer cancel()
	top := &Topology{Servers: make([]*Server, orDefault(spec.Servers, 3)), spec: spec}
	lent := make([]*pooled, len(top.Servers))
	var taking errgroup.Group
	for i := range lent {
		taking.Go(func() (err error) {
			lent[i], err = p.take(ctx, l.optionsOf(spec, i))
			return err
		})
	}
	err := taking.Wait()
	for _, s := range lent { // cleanups run in reverse order, so replicas stop before their sources
		if s != nil {
			t.Cleanup(func() { p.takeBack(t, s) })
		}
	}
	Must(t, err)
	for i, s := range lent {
		t.Logf("lab: server %d is %s at %s", i, s.Name, s.Addr)
		top.Servers[i] = s.forTest(t)
	}
	Must(t, top.connect(ctx))
	return top
}

// Close ends the servers. Call it after the last test.
func (p *Pool) Close() (err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.idle {
		err = errors.Join(err, s.lab.Close())
	}
	p.idle = nil
	return err
}

// take returns an idle server with these options, or starts one.
func (p *Pool) take(ctx context.Context, opts ServerOptions) (*pooled, error) {
	opts.Name, opts.ServerID = "", 0
	options := fmt.Sprintf("%#v", opts)
	if s := p.takeIdle(options); s != nil {
		return s, nil
	}
	l, err := New(context.WithoutCancel(ctx), Options{Dir: MemoryDir()})
	if err != nil {
		return nil, err
	}
	number := p.started.Add(1)
	l.serverIDs.Store(number * idsOfAServer)
	opts.Name = "pooled" + strconv.FormatInt(number, 10)
	s := &pooled{options: options}
	s.Server, err = l.Server(ctx, opts)
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	s.db.SetMaxIdleConns(0) // tests count and end sessions
	if err := s.noteInitialState(ctx); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return s, nil
}

func (p *Pool) takeIdle(options string) *pooled {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, s := range slices.Backward(p.idle) {
		if s.options == options {
			p.idle = slices.Delete(p.idle, i, i+1)
			return s
		}
	}
	return nil
}

func (p *Pool) takeBack(t TB, s *pooled) {
	if t.Failed() {
		dir, err := s.lab.KeepLogs(FailureDir(), t.Name(), nil)
		t.Logf("lab: %s\nthe whole log is in %s", s.LogTail(15), dir)
		Must(t, errors.Join(err, s.lab.Close()))
		return
	}
	if err := s.reset(); err != nil {
		t.Logf("lab: discarded %s: %v", s.Name, err)
		Must(t, s.lab.Close())
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = append(p.idle, s)
	if len(p.idle) > idleMost {
		oldest := p.idle[0]
		p.idle = p.idle[1:]
		Must(t, oldest.lab.Close())
	}
}

// forTest returns the server with connections that end with the test. So neither the variables of
// a session nor a late goroutine can reach the next test.
func (s *pooled) forTest(t TB) *Server {
	db, err := s.opts.Host.Connect(s.Addr, RootUser)
	Must(t, err)
	t.Cleanup(func() { _ = db.Close() }) // the test may have ended its sessions
	lent := *s.Server
	lent.db = db
	return &lent
}

// isUndisturbed reports whether the process has run without a pause, and its arguments are the
// same.
func (s *pooled) isUndisturbed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	hasSameArgs := slices.Equal(s.Process.opts.Args, s.args(s.lab, s.data))
	return s.starts == 1 && s.run.running() && !s.run.wasFrozen && hasSameArgs
}

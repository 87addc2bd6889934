package world

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
)

// acts executes the steps of a plan on the simulated servers for one sidecar, in the same way as
// package mysql: each reads the state, changes what differs and verifies it, so it can be repeated.
type acts struct {
	p      *process
	raft   raftPort
	admits func(a topology.Addr, id string) error
}

// Close implements sidecar.Servers.
func (acts) Close() {}

// StatementsEnded implements sidecar.Servers: what an act sends here takes effect before its end.
func (acts) StatementsEnded(topology.Addr) (since time.Time, ok bool) { return since, true }

// Release implements sidecar.Servers. The simulated sessions stay, like those of a paused leader.
func (acts) Release() {}

// Lock implements sidecar.Servers.
func (a acts) Lock(ctx context.Context, addr topology.Addr, _ time.Time) error {
	w, host := a.p.node.w, a.p.node.host
	w.mu.Lock()
	s := w.server(addr)
	w.mu.Unlock()
	if s == nil {
		return fmt.Errorf("%s: no such server", addr)
	}
	if err := cmp.Or(a.p.enter(ctx), w.net.pass(ctx, host, s.host, SQLPort), a.raft.Confirm(ctx)); err != nil {
		return err
	}
	w.mu.Lock()
	up := s.accepts()
	s.holder = a.p
	w.mu.Unlock()
	if !up {
		return errRefused
	}
	return w.net.pass(ctx, s.host, host, SQLPort)
}

// delay executes the batch of a step after some time, unless another leader has ended its session.
// The statement that makes a server writable is not part of a batch.
func (a acts) delay(s *server, step model.Step, by time.Duration) {
	w := a.p.node.w
	w.mu.Lock()
	sent, renewals := time.Now(), s.renewals
	s.holder = cmp.Or(s.holder, a.p)
	w.mu.Unlock()
	w.running.Go(func() {
		if !sleep(w.ctx, by) {
			return
		}
		w.mu.Lock()
		isEnded := s.holder != a.p || s.renewals != renewals || step.Kind == model.SetWritable
		w.mu.Unlock()
		if isEnded {
			w.event("the delayed batch %q has no session", step)
			return
		}
		w.checks.batchArrives(a.p, step, sent)
		if step.Kind == model.Promote {
			step.Kind = model.Detach
		}
		ctx, cancel := context.WithTimeout(w.ctx, step.Limit())
		defer cancel()
		w.event("the delayed batch %q runs: %v", step, a.act(ctx, s, step))
	})
}

// Do implements sidecar.Servers.
func (a acts) Do(ctx context.Context, step model.Step) error {
	w, host := a.p.node.w, a.p.node.host
	w.mu.Lock()
	s := w.server(step.Target) // the connection stays with this server
	w.mu.Unlock()
	if s == nil {
		return fmt.Errorf("%s: no such server", step)
	}
	w.checks.actBegins(ctx, a.p, step)
	fail := func(err error) error {
		w.event("%s: %s failed: %v", a.p.node.name, step, err)
		return fmt.Errorf("%s: %w", step, err)
	}
	if err := a.p.enter(ctx); err != nil {
		return fail(err)
	}
	if err := w.net.pass(ctx, host, s.host, SQLPort); err != nil {
		return fail(err)
	}
	err := a.raft.Confirm(ctx)
	if err == nil {
		err = a.admits(step.Target, s.identity())
	}
	if err == nil {
		err = a.announce(ctx, s, step)
	}
	if delay := w.options.DelayBatch; err == nil && delay != nil {
		if by := delay(a.p.node.name, step); by > 0 {
			a.delay(s, step, by)
			<-ctx.Done()
			return fail(ctx.Err())
		}
	}
	if err == nil {
		w.checks.actOn(a.p, s, step)
		err = a.act(ctx, s, step)
	}
	bootID := s.bootID()
	// The answer may be lost though the act was done.
	if lost := w.net.pass(ctx, s.host, host, SQLPort); err == nil {
		err = lost
	}
	if err == nil && step.Kind == model.RestoreSyncing {
		err = step.Announce(model.Change{SyncedIn: bootID})
	}
	if err != nil {
		return fail(err)
	}
	if _, starts := step.Starts(); starts {
		_ = step.Announce(model.Change{HasResumed: true}) // otherwise a reading shows it
	}
	w.event("%s: %s done", a.p.node.name, step)
	w.stepDone(a.p, step.String())
	return nil
}

// announce records which threads a step stops or starts.
func (a acts) announce(ctx context.Context, s *server, step model.Step) error {
	s.w.mu.Lock()
	running := model.Threads{Receiver: s.source != "" && !s.followsUpstream() && s.io != topology.ThreadNo}
	if s.source == "" && step.Kind == model.Repoint { // a new channel stays stopped if the step fails
		running.Receiver = !step.Limits.KeepsReceiver
	}
	s.w.mu.Unlock()
	change := model.Change{Stops: running}
	switch step.Kind {
	case model.Repoint, model.StartReplica:
		change.StartsReceiver = !running.Receiver && !step.Limits.KeepsReceiver
	case model.RelaxSyncing:
		change = model.Change{Relaxes: model.Relaxed{BootID: s.bootID(), SyncBinlog: 1}}
	case model.SetSemiSync, model.StopReceiving, model.ApplyRelayLog:
	default:
		return nil
	}
	if err := step.Announce(change); err != nil {
		return err
	}
	return a.raft.Confirm(ctx)
}

// act executes a step on a server that can answer.
func (a acts) act(ctx context.Context, s *server, step model.Step) error {
	s.w.mu.Lock()
	up, fault := s.accepts(), s.fault
	s.w.mu.Unlock()
	do := serverActs[step.Kind]
	switch {
	case !up:
		return errRefused
	case fault != "":
		return fmt.Errorf("the server %s", fault)
	case do == nil:
		s.w.fail("the simulation has no function for the act %q: add it to serverActs", step.Kind)
		return fmt.Errorf("unknown act %q", step.Kind)
	}
	return do(s, ctx, step)
}

// serverActs are the functions for the acts on a server. SetVariables is missing, because no
// schedule uses it.
var serverActs = map[model.StepKind]func(*server, context.Context, model.Step) error{
	model.SetReadOnly:      (*server).setReadOnly,
	model.CatchUp:          (*server).catchUp,
	model.ApplyRelayLog:    (*server).drain,
	model.RelaxSyncing:     locked((*server).relaxSyncing),
	model.RestoreSyncing:   locked(func(s *server) { s.isRelaxed = false }),
	model.ConfigureApplier: locked(func(s *server) { s.commitTime = 0 }),
	model.Promote:          (*server).promote,
	model.SetWritable:      (*server).open,
	model.Repoint:          (*server).repoint,
	model.StopReceiving:    (*server).stopReceiving,
	model.StartReplica:     (*server).startReplica,
	model.SetSemiSync:      (*server).adjustSemiSync,
	model.DisableEvents:    locked(func(s *server) { s.event = false; s.notify() }),
	model.EnableEvents:     locked(func(s *server) { s.event = s.event || !s.readOnly; s.notify() }),
	model.ReleaseCommits:   locked(func(s *server) { s.append(&txn{origin: s.id, seq: s.nextSeq()}) }),
	model.StopReplica:      locked(func(s *server) { s.stopIO(); s.sql = false; s.notify() }),
	model.Detach:           locked((*server).detach),
	model.Clone:            (*server).clone,
	model.Inject:           (*server).inject,

	model.FollowUpstream: (*server).followUpstream,
	model.StopUpstream:   locked((*server).stopIO),
	model.LeaveUpstream:  locked((*server).leaveUpstream),
}

// locked turns a change into an act that runs under the mutex.
func locked(change func(*server)) func(*server, context.Context, model.Step) error {
	return func(s *server, _ context.Context, _ model.Step) error {
		s.w.mu.Lock()
		defer s.w.mu.Unlock()
		change(s)
		return nil
	}
}

func (s *server) catchUp(ctx context.Context, step model.Step) error {
	return s.await(ctx, func() (bool, error) {
		if s.sqlError != "" {
			return false, errors.New(s.sqlError)
		}
		return s.state().HasApplied(step.Until), nil
	})
}

// await waits until done returns true. It calls done under the mutex.
func (s *server) await(ctx context.Context, done func() (bool, error)) error {
	for {
		s.w.mu.Lock()
		ok, err := done()
		up, changed := s.up, s.changed
		s.w.mu.Unlock()
		switch {
		case err != nil:
			return err
		case !up:
			return errLost
		case ok:
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// killAfter is how long commits in progress may hold up read_only.
const killAfter = 100 * time.Millisecond

func (s *server) setReadOnly(ctx context.Context, step model.Step) error {
	if step.GracePeriod > 0 {
		bounded, cancel := context.WithTimeout(ctx, step.GracePeriod.D())
		err := s.await(bounded, func() (bool, error) { return len(s.commits) == 0, nil })
		cancel()
		if err != nil && bounded.Err() == nil {
			return err
		}
	}
	s.w.mu.Lock()
	busy, ro := len(s.commits) > 0, s.readOnly
	s.w.mu.Unlock()
	if busy && !ro && !sleep(ctx, killAfter) {
		return ctx.Err()
	}
	unconfirmed, err := s.fence()
	if !unconfirmed.Empty() && step.Announce != nil {
		_ = step.Announce(model.Change{Unconfirmed: &unconfirmed}) // otherwise an operator reverts them
	}
	return err
}

func (s *server) fence() (unconfirmed gtid.Set, err error) {
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	if !s.up {
		return unconfirmed, errLost
	}
	unconfirmed = s.unconfirmed()
	s.endSessions()
	s.closed = s.closed || !s.readOnly
	s.event = false
	s.readOnly = true
	s.leaveUpstream()
	s.notify()
	return unconfirmed, nil
}

func (s *server) drain(ctx context.Context, step model.Step) error {
	s.w.mu.Lock()
	if s.source != "" && step.Retry == model.NoRetry { // the errors of the world last
		if !s.sql && s.sqlError == "" {
			s.byFile = s.byFile || (s.ioStop == nil && !s.w.options.MySQL)
			s.startSQL()
		}
		s.stopIO()
	}
	if s.lock != nil && !s.lock.keeps { // its session holds up the applier
		s.unlock()
	}
	s.w.mu.Unlock()
	err := s.await(ctx, func() (bool, error) {
		if s.sqlError != "" {
			return false, errors.New(s.sqlError)
		}
		return len(s.relay) == 0, nil
	})
	if err != nil {
		return err // GTID positioning stays off
	}
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	s.byFile = false
	return nil
}

// promote forgets the source and whatever the relay log still holds.
func (s *server) promote(_ context.Context, step model.Step) error {
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	if s.becomeTop(step) {
		s.w.checks.promoted(s)
		return nil
	}
	if err := s.admitWrites(); err != nil {
		return err
	}
	if s.source != "" {
		s.forget()
	}
	s.w.checks.promoted(s)
	s.reserve(step)
	s.openLocked(step.SemiSync)
	s.w.checks.checkWaivers(s)
	s.event = step.Events != nil
	return nil
}

// forget is RESET SLAVE ALL; the caller holds the mutex.
func (s *server) forget() {
	s.stopIO()
	s.source, s.relay, s.received, s.sql, s.sqlError, s.ioError, s.untried, s.byFile = "", nil, nil, false, "",
		"", false, false
	s.retrieved = nil
	s.notify()
}

func (s *server) open(_ context.Context, step model.Step) error {
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	if s.becomeTop(step) {
		return nil
	}
	if step.TestsCommit {
		if err := s.admitWrites(); err != nil {
			return err
		}
	}
	s.w.checks.reopened(s)
	s.reserve(step)
	s.openLocked(step.SemiSync)
	s.event = s.event || step.Events != nil
	return nil
}

func (s *server) openLocked(plan *model.SemiSyncPlan) {
	s.checkDurable()
	s.setSemiSync(plan)
	s.readOnly, s.closed, s.lost = false, false, nil
	s.notify()
	s.w.checks.look("%s accepts writes", s.addr)
}

// setSemiSync brings semi-sync to the plan; nil leaves it as it is.
func (s *server) setSemiSync(plan *model.SemiSyncPlan) {
	if plan == nil {
		return
	}
	s.semiRepl = plan.Replica
	s.semiSource = plan.Source
	if plan.WaitCount > 0 && s.w.options.MySQL {
		s.semiWait = plan.WaitCount
	}
	if !plan.Source && !s.readOnly {
		s.w.checks.checkLone(s)
	}
	if !plan.Source {
		s.confirmWaiting()
	}
}

func (s *server) repoint(ctx context.Context, step model.Step) error {
	s.w.mu.Lock()
	ro, moveTime := s.readOnly, s.moveTime
	s.w.mu.Unlock()
	if moveTime > 0 {
		bounded, cancel := context.WithTimeout(ctx, moveTime)
		defer cancel()
		if err := s.await(bounded, func() (bool, error) { return false, nil }); errors.Is(err, errLost) || ctx.Err() != nil {
			return err
		}
	}
	if !ro {
		if err := s.setReadOnly(ctx, step); err != nil {
			return err
		}
	}
	s.w.mu.Lock()
	if s.followsUpstream() {
		s.w.failLocked("invariant 1: %s gets a source in its site, and still has one in the other site", s.addr)
	}
	s.checkRevertHasEnded(step)
	s.w.checks.repointed(s, step.Source)
	same := s.source == step.Source && !s.byFile && s.sqlError == "" && (s.ioError == "" || s.io != topology.ThreadNo)
	semi := step.SemiSync.Unmet(s.state()) != nil
	s.event = false
	if !same {
		s.forget()
		s.source, s.untried = step.Source, true
	}
	if !same || semi {
		s.stopIO()
		s.setSemiSync(step.SemiSync)
	}
	s.startApplier(step)
	if !step.Limits.KeepsReceiver {
		s.startIO()
	}
	s.notify()
	s.w.mu.Unlock()
	if step.Limits.KeepsReceiver {
		return nil
	}
	return s.receives(ctx)
}

// stopReceiving stops the IO thread; what it received is applied.
func (s *server) stopReceiving(_ context.Context, step model.Step) error {
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	if s.source != step.Source || s.io == topology.ThreadNo {
		return nil
	}
	if s.sqlError != "" {
		return errors.New(s.sqlError)
	}
	s.startApplier(step)
	s.stopIO()
	s.notify()
	return nil
}

// startApplier starts the SQL thread unless the step must leave it stopped.
func (s *server) startApplier(step model.Step) {
	if !step.Limits.KeepsApplier {
		s.startSQL()
	}
}

func (s *server) startReplica(ctx context.Context, step model.Step) error {
	s.w.mu.Lock()
	if s.source != step.Source {
		s.w.mu.Unlock()
		return fmt.Errorf("it is to replicate from %s and does not", step.Source)
	}
	if step.Reconnect && !s.sql {
		s.w.mu.Unlock()
		return errors.New("the SQL thread has stopped")
	}
	if p := step.SemiSync; p != nil && p.Unmet(s.state()) != nil {
		s.stopIO()
		s.setSemiSync(p)
	}
	if step.Reconnect {
		s.stopIO()
	}
	s.startApplier(step)
	s.startIO()
	s.notify()
	s.w.mu.Unlock()
	return s.receives(ctx)
}

// adjustSemiSync changes semi-sync on a server that keeps its role. A running replica reconnects.
func (s *server) adjustSemiSync(ctx context.Context, step model.Step) error {
	s.w.mu.Lock()
	reconnect := s.io == topology.ThreadYes && s.sql && step.SemiSync.Replica != s.state().SemiSync.ReplicaActive
	if reconnect {
		s.stopIO()
	}
	s.setSemiSync(step.SemiSync)
	if reconnect {
		s.startIO()
	}
	s.notify()
	s.w.mu.Unlock()
	if reconnect {
		return s.receives(ctx)
	}
	return nil
}

// settle bounds the wait for an IO thread that connects without an error.
const settle = 2 * time.Second

func (s *server) receives(ctx context.Context) error {
	for deadline := time.Now().Add(settle); time.Now().Before(deadline); {
		s.w.mu.Lock()
		io, ioError, sqlError := s.io, s.ioError, s.sqlError
		s.w.mu.Unlock()
		switch {
		case sqlError != "":
			return errors.New(sqlError)
		case io == topology.ThreadNo && ioError != "":
			return errors.New(ioError)
		case io == topology.ThreadYes:
			return nil
		}
		if !sleep(ctx, 10*time.Millisecond) {
			return ctx.Err()
		}
	}
	return nil
}

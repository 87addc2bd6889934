package world

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql"
)

// stallLimit is heartbeat.failover_after.
const stallLimit = 8 * time.Second

// dataDir is the real directory for saved transactions. The length of its name never changes,
// because a run depends on the addresses of allocated memory.
func dataDir() string {
	return filepath.Join(os.TempDir(), fmt.Sprintf("remora-world-%010d", os.Getpid()))
}

// ailment is a fault that changes how the server or the sidecar of a host behaves.
type ailment struct {
	kind FaultKind
	host string
}

func (w *World) afflict(a ailment) (end func()) {
	add := func(n int) {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.ailing[a] += n
		for _, s := range w.servers {
			s.notify()
		}
	}
	add(1)
	return func() { add(-1) }
}

// suffers and isStalled need the mutex.
func (s *server) suffers(kind FaultKind) bool { return s.w.ailing[ailment{kind, s.host}] > 0 }

func (s *server) isStalled() bool {
	return s.suffers(Overload) || s.suffers(StallDisk) || s.suffers(StallSilently)
}

var errNoNameServer = errors.New("lookup: the name server does not answer")

// connect is the part of a request that only a new connection needs.
func (p *process) connect(ctx context.Context, s *server) error {
	s.w.mu.Lock()
	lacksDNS, isSlow := s.w.ailing[ailment{LoseDNS, p.host}] > 0, s.up && s.suffers(SlowLogin)
	s.w.mu.Unlock()
	const hangs = 5 * time.Second
	switch {
	case lacksDNS:
		sleep(ctx, hangs)
		return fmt.Errorf("%w: %w", errNoNameServer, cmp.Or(ctx.Err(), context.DeadlineExceeded))
	case isSlow && !sleep(ctx, hangs):
		return ctx.Err()
	}
	return nil
}

// classify does for the errors of the simulation what client.Classify does.
func classify(err error) topology.CauseKind {
	switch {
	case errors.Is(err, errNoNameServer):
		return topology.CauseNameResolution
	case errors.Is(err, context.DeadlineExceeded):
		return topology.CauseTimeout
	case errors.Is(err, errRefused):
		return topology.CauseConnectionRefused
	case errors.Is(err, errTooManyConnections):
		return topology.CauseConnectionLimit
	}
	return topology.CauseUnknown
}

// measurements implements leader.Tester, heartbeat.Heartbeater and errant.Servers.
type measurements struct{ restarter }

// reach sends a request to a server, and returns the server if it can answer.
func (m measurements) reach(ctx context.Context, a topology.Addr) (*server, error) {
	w := m.p.node.w
	s := w.serverNamed(string(a))
	if err := m.p.enter(ctx); err != nil {
		return nil, err
	}
	if err := w.net.pass(ctx, m.p.host, s.host, SQLPort); err != nil {
		return nil, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case !s.accepts():
		return nil, errRefused
	case s.fault == refusesLogins:
		return nil, errTooManyConnections
	case s.fault != "" || s.foreign:
		return nil, errors.New("the answer is invalid")
	}
	return s, nil
}

// query calls a function under the mutex, between a request and its answer.
func (m measurements) query(ctx context.Context, a topology.Addr, read func(*server)) error {
	s, err := m.reach(ctx, a)
	if err != nil {
		return err
	}
	s.w.mu.Lock()
	read(s)
	s.w.mu.Unlock()
	return s.w.net.pass(ctx, s.host, m.p.host, SQLPort)
}

// CompareTables finds no difference, because all simulated servers have the same table.
func (m measurements) CompareTables(ctx context.Context, a, primary topology.Addr) model.OwnTables {
	found := model.OwnTables{Server: a, Primary: primary}
	for _, addr := range []topology.Addr{primary, a} {
		if err := m.query(ctx, addr, func(*server) {}); err != nil {
			found.Error = err.Error()
		}
	}
	return found
}

// FindMissingTables finds none, for the same reason.
func (measurements) FindMissingTables(context.Context, *model.TableQuestion) model.TableNames {
	return model.TableNames{}
}

func (m measurements) Login(ctx context.Context, a topology.Addr, _ bool) model.ServerTest {
	found := model.ServerTest{Server: a, At: time.Now()}
	err := m.p.connect(ctx, m.p.node.w.serverNamed(string(a)))
	if err == nil {
		err = m.query(ctx, a, func(s *server) {
			found.Preflight.At, found.Databases = found.At, []string{"shop"}
			found.HasDirectClients = new(false)
			if s.lock != nil {
				found.Write, found.IsLocked = "a global read lock is blocking writes", true
			}
		})
	}
	if err != nil {
		found.Failure, found.Cause = err.Error(), model.CauseOn(a, classify(err), found.At)
	}
	return found
}

func (m measurements) Test(ctx context.Context, a topology.Addr, replication bool) model.ServerTest {
	return m.Login(ctx, a, replication)
}

// write runs a heartbeat, which the server continues after the sidecar has given up.
func (m measurements) write(ctx context.Context, a topology.Addr, run func(s *server, born int) error) error {
	s, err := m.reach(ctx, a)
	if err != nil {
		return err
	}
	if err := s.await(ctx, func() (bool, error) { return s.heartbeats == 0, nil }); err != nil {
		return err
	}
	if err := m.p.raft.Confirm(ctx); err != nil {
		return err
	}
	s.w.mu.Lock()
	born, done := s.born, make(chan error, 1)
	s.heartbeats++
	s.w.mu.Unlock()
	s.w.running.Go(func() {
		done <- run(s, born)
		s.w.mu.Lock()
		defer s.w.mu.Unlock()
		s.heartbeats--
		s.notify()
	})
	select {
	case err := <-done:
		return cmp.Or(s.w.net.pass(ctx, s.host, m.p.host, SQLPort), err)
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (m measurements) WriteHeartbeat(ctx context.Context, a topology.Addr, cluster string,
	_, last uint64) (model.HeartbeatRows, error) {
	rows, err := m.ReadHeartbeats(ctx, a, cluster, cmp.Or(last, 1<<62))
	if err != nil {
		return rows, err
	}
	rows.Newest++
	return rows, m.write(ctx, a, func(s *server, born int) error {
		_, err := s.commit(born, &txn{heartbeat: rows.Newest})
		return err
	})
}

func (m measurements) TestCommit(ctx context.Context, a topology.Addr) error {
	return m.write(ctx, a, func(s *server, _ int) error {
		s.unlocked(s.w.ctx, false)
		return nil
	})
}

func (m measurements) ReadHeartbeats(ctx context.Context, a topology.Addr, _ string,
	last uint64) (rows model.HeartbeatRows, err error) {
	err = m.query(ctx, a, func(s *server) {
		for _, t := range s.log {
			if t.heartbeat <= last {
				rows.Newest = max(rows.Newest, t.heartbeat)
			}
		}
	})
	return rows, err
}

func (m measurements) CheckCommits(ctx context.Context, a topology.Addr) (found mysql.ClientWrites, err error) {
	err = m.query(ctx, a, func(s *server) {
		if s.lock != nil || s.suffers(ChangeSchema) {
			found.Locked = len(s.row)
		}
	})
	return found, err
}

func (m measurements) Inspect(ctx context.Context, a topology.Addr, _ bool) (b model.Blockage, err error) {
	err = m.query(ctx, a, func(s *server) {
		b = model.Blockage{Server: a, At: time.Now(), IsLocked: s.lock != nil || s.suffers(ChangeSchema)}
		if b.IsLocked {
			b.Holder = &model.ServerSession{ID: 7, Description: "session 7", ChangesSchema: s.lock == nil}
		}
	})
	return b, err
}

func (m measurements) ExplainStall(ctx context.Context, a topology.Addr, _ time.Duration) (found mysql.StalledServer,
	err error) {
	err = m.query(ctx, a, func(s *server) {
		found = mysql.StalledServer{IsWaiting: s.heartbeats > 0, Executed: s.set(), Cause: topology.CauseUnknown,
			Reads: s.reads()}
		switch {
		case len(s.commits) > 0:
			found.Cause = topology.CauseAcknowledgement
		case s.lock != nil:
			found.Cause = topology.CauseLock
		case s.suffers(StallDisk):
			found.Cause = topology.CauseStorage
		}
	})
	return found, err
}

// reads returns the slow reads on a server. They pile up in every stall. Under an overload they
// finish, and behind a stalled disk those finish that need no disk.
func (s *server) reads() model.Reads {
	const sessions, takes = 20, 6 * time.Second
	reads := model.Reads{}
	for id := range uint64(sessions) {
		age := time.Since(s.started) + time.Duration(id)*time.Second
		if s.suffers(Overload) || s.suffers(StallDisk) {
			age %= takes
		}
		if s.isStalled() {
			reads[id] = age.Truncate(time.Second)
		}
	}
	return reads
}

func (measurements) QueryLag(context.Context, topology.Addr, string) (time.Duration, error) {
	return 0, errors.ErrUnsupported
}

func (measurements) CloseHeartbeatSessions(...topology.Addr) {}

// idOf returns the set that contains only one transaction.
func (s *server) idOf(t *txn) gtid.Set {
	if s.w.options.MySQL {
		return mysqlSet([]*txn{t})
	}
	return gtid.MustParse(t.gtid()).Ends()
}

func (m measurements) SaveTransactions(ctx context.Context, a topology.Addr, want gtid.Set,
	_ mysql.Files) (saved mysql.Saved, err error) {
	err = m.query(ctx, a, func(s *server) {
		saved.BeforeCrash = s.beforeCrash(want)
		for _, t := range s.log {
			switch {
			case !want.Contains(s.idOf(t)):
			case t.write == 0 && !t.errant:
				saved.Heartbeats++
			default:
				t.isSaved = true
				saved.Transactions, saved.Data = saved.Transactions+1, saved.Data.Union(s.idOf(t))
			}
		}
	})
	if err == nil && saved.Transactions+saved.Heartbeats == 0 {
		err = errors.New("its binary logs do not contain the transactions")
	}
	return saved, err
}

func (measurements) CheckSaved(context.Context, topology.Addr, io.Reader) ([]model.SavedTransaction, error) {
	return nil, errors.ErrUnsupported
}

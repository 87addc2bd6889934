package runner

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

const (
	// lockLimit limits an attempt to open the session for steps on loopback, if something waits for
	// it. The others have backgroundLimit.
	lockLimit, backgroundLimit = 500 * time.Millisecond, 10 * time.Second
	// LockAgain is the pause after a failed takeover.
	LockAgain = time.Second
)

// Sessions keeps a session for steps on each server, see [Servers.Lock]. The first one of a term
// takes the server over from former leaders. It is safe for concurrent use.
type Sessions struct {
	Servers    Servers // nil: this leader sends no statements
	Log        *slog.Logger
	Began      time.Time // the start of the term
	Background *sync.WaitGroup
	Read       func(context.Context, ...topology.Addr) (ok bool)

	mu sync.Mutex
	// locks has no entry for a server that this leader has never tried to lock. A success is never
	// undone.
	locks map[topology.Addr]LockAttempt
}

// LockAttempt is the state of one server in this term.
type LockAttempt struct {
	triedAt time.Time // when the last attempt began
	running int       // attempts
	failed  bool      // an attempt has failed, and none has succeeded
	doneAt  time.Time // when the server had been read after the first success
}

// At returns the state of a server.
func (s *Sessions) At(a topology.Addr) LockAttempt {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.locks[a]
}

func (s *Sessions) update(a topology.Addr, change func(*LockAttempt)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.locks[a]
	change(&t)
	if s.locks == nil {
		s.locks = map[topology.Addr]LockAttempt{}
	}
	s.locks[a] = t
}

// readable returns the servers on which steps could run now.
func (s *Sessions) readable(c *model.Input) []topology.Server {
	if s.Servers == nil || c.Observed || c.Snapshot.Route.Epoch == 0 {
		return nil
	}
	return xslices.Filter(c.Snapshot.Servers, func(server topology.Server) bool { return server.Fresh() })
}

// LockServers waits for the first attempt on each readable server, or only on some. It returns
// false if the input is older than that: a batch of a former leader may have changed a server after
// its reading.
func (s *Sessions) LockServers(ctx context.Context, c *model.Input, only ...topology.Addr) (isCurrent bool) {
	var running sync.WaitGroup
	defer running.Wait()
	isCurrent = true
	for _, server := range s.readable(c) {
		t := s.At(server.Addr)
		if len(only) > 0 && !slices.Contains(only, server.Addr) {
			continue
		}
		switch {
		case t.failed:
			if t.running == 0 && time.Since(t.triedAt) >= LockAgain {
				s.start(ctx, s.Background, &server, s.Began)
			}
		case t.doneAt.IsZero():
			s.start(ctx, &running, &server, s.Began)
			isCurrent = false
		case t.doneAt.After(c.Snapshot.TakenAt):
			isCurrent = false
		}
	}
	return isCurrent
}

// Keep replaces the session of a server after each preflight, which has shown that a login works.
// So the session has the present privileges of the account.
func (s *Sessions) Keep(ctx context.Context, c *model.Input) {
	for _, server := range s.readable(c) {
		if at := preflightAt(c, server.Addr); at.After(s.At(server.Addr).triedAt) && at.After(s.Began) {
			s.start(ctx, s.Background, &server, at)
		}
	}
}

// OpenBeforeSwitchover waits for the sessions of a switchover, so that clients do not.
func (s *Sessions) OpenBeforeSwitchover(ctx context.Context, c *model.Input) {
	var running sync.WaitGroup
	for _, server := range s.readable(c) {
		s.start(ctx, &running, &server, slices.MaxFunc([]time.Time{s.Began, preflightAt(c, server.Addr)}, time.Time.Compare))
	}
	running.Wait()
}

// preflightAt returns when the last preflight on a server began; zero if a login has failed since.
func preflightAt(c *model.Input, a topology.Addr) time.Time {
	test, _ := xslices.Find(c.ServerTests, func(t model.ServerTest) bool { return t.Server == a })
	if test.Login+test.Failure != "" {
		return time.Time{}
	}
	return test.Preflight.At
}

func (s *Sessions) start(ctx context.Context, running *sync.WaitGroup, server *topology.Server, notBefore time.Time) {
	a, limit := server.Addr, topology.Allow(lockLimit, server.RoundTrip())
	if running == s.Background {
		limit = backgroundLimit
	}
	s.update(a, func(t *LockAttempt) { t.triedAt, t.running = time.Now(), t.running+1 })
	running.Go(func() {
		defer s.update(a, func(t *LockAttempt) { t.running-- })
		bounded, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		err := s.Servers.Lock(bounded, a, notBefore)
		if !s.At(a).doneAt.IsZero() || ctx.Err() != nil { // without a session, the next step logs in
			return
		}
		if err == nil && s.Read(ctx, a) {
			s.update(a, func(t *LockAttempt) { t.failed, t.doneAt = false, time.Now() })
		} else {
			s.Log.Warn("server not taken over", "server", a, "error", cmp.Or(err, errors.New("its status is unavailable")))
			s.update(a, func(t *LockAttempt) { t.failed = t.doneAt.IsZero() })
		}
	})
}

// MayRunOldBatch reports whether this leader has tried in vain to get the lock of a server.
// Statements of a former leader may still run there.
func (s *Sessions) MayRunOldBatch(a topology.Addr) bool { return s.At(a).failed }

// Release closes the idle sessions.
func (s *Sessions) Release() {
	if s.Servers != nil {
		s.Servers.Release()
	}
}

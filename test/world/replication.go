package world

import (
	"context"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
)

// connectRetry is the time between attempts of a replica to reach a lost source, connectLimit how
// long it waits for an answer.
const (
	connectRetry = time.Second
	connectLimit = 10 * time.Second
)

// startIO starts the IO thread; the caller holds the mutex.
func (s *server) startIO() {
	if s.ioStop != nil || s.source == "" {
		return
	}
	var ctx context.Context
	ctx, s.ioStop = context.WithCancel(s.w.ctx)
	s.io, s.ioError, s.semiAtStart = topology.ThreadConnecting, "", s.semiRepl
	src := s.w.server(s.source)
	s.w.running.Go(func() { s.receive(ctx, src) })
}

// stopIO stops it; the source notices at once.
func (s *server) stopIO() {
	if s.ioStop != nil {
		s.ioStop()
		s.ioStop = nil
	}
	s.io = topology.ThreadNo
	if src := s.w.server(s.source); src != nil {
		delete(src.attached, s.addr)
		src.confirmWithoutReplicas()
	}
}

// loseConnection ends all traffic of the IO thread. Both sides still show it as connected.
func (s *server) loseConnection() {
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	if s.ioStop != nil {
		s.ioStop()
	}
}

// failIO stops the IO thread with an error.
func (s *server) failIO(why string) {
	s.stopIO()
	s.ioError = why
}

func (s *server) startSQL() {
	s.sql, s.sqlError = true, ""
	s.apply()
}

// receive is the IO thread: it connects and reads until ctx ends.
func (s *server) receive(ctx context.Context, src *server) {
	for ctx.Err() == nil {
		if at, born, ok := s.attach(ctx, src); ok {
			s.follow(ctx, src, at, born)
		}
		sleep(ctx, connectRetry)
	}
}

// attach connects to the source and requests the transactions after the replica's position.
func (s *server) attach(ctx context.Context, src *server) (at, born int, ok bool) {
	bounded, cancel := context.WithTimeout(ctx, connectLimit)
	defer cancel()
	there := s.send(bounded, src)
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	switch {
	case ctx.Err() != nil:
		return 0, 0, false
	case there != nil || !src.accepts() || src.suffers(ChangeAddress):
		s.io, s.ioError = topology.ThreadConnecting, "2003: cannot connect to "+string(src.addr)
		return 0, 0, false
	case s.isOutdated && s.followsUpstream():
		s.failIO(purgedLogs)
		return 0, 0, false
	}
	head := s.received
	if len(s.relay) == 0 {
		head = s.head()
	}
	if s.w.options.MySQL {
		if why := s.autoPosition(src); why != "" {
			s.failIO(why)
			return 0, 0, false
		}
	} else if head != nil {
		i, known := src.at[head]
		if !known {
			s.failIO("1236: the binlog on the source is missing the GTID " + head.gtid() + " requested by the replica")
			return 0, 0, false
		}
		at = i + 1
	}
	s.io, s.ioError, s.untried, s.received = topology.ThreadYes, "", false, head
	s.pulse++
	delete(src.attached, s.addr)
	src.attached[s.addr] = s.usesSemiSync()
	return at, src.born, true
}

// follow receives what the source logs, and its heartbeats while it logs nothing.
func (s *server) follow(ctx context.Context, src *server, at, born int) {
	beat := time.NewTicker(s.w.timing.Beat)
	defer beat.Stop()
	for ctx.Err() == nil {
		s.w.mu.Lock()
		var next *txn
		for at < len(src.log) && s.skips(src.log[at]) {
			at++
		}
		if at < len(src.log) {
			next = src.log[at]
		}
		wasReset := at > len(src.log)
		broken, changed := !src.up || src.born != born || wasReset, src.changed
		if src.suffers(ChangeAddress) {
			broken = true
			delete(src.attached, s.addr)
		}
		s.w.mu.Unlock()
		switch {
		case broken:
			if src.send(ctx, s) != nil { // its reset
				return
			}
			s.w.mu.Lock()
			if ctx.Err() == nil {
				s.io, s.ioError = topology.ThreadConnecting, "2013: lost connection to "+string(src.addr)
			}
			s.w.mu.Unlock()
			return
		case next != nil:
			if !s.fetch(ctx, src, born, next) {
				return
			}
			at++
		default:
			select {
			case <-changed:
			case <-beat.C:
				if s.w.net.up(src.host, s.host, SQLPort) {
					s.w.mu.Lock()
					s.pulse++
					s.w.mu.Unlock()
				}
			case <-ctx.Done():
			}
		}
	}
}

// fetch moves one transaction into the relay log, and acknowledges it.
func (s *server) fetch(ctx context.Context, src *server, born int, t *txn) bool {
	if src.send(ctx, s) != nil {
		return false
	}
	s.w.mu.Lock()
	if ctx.Err() != nil {
		s.w.mu.Unlock()
		return false
	}
	s.relay, s.retrieved = append(s.relay, t), append(s.retrieved, t)
	s.note(t)
	s.received = t
	s.pulse++
	s.apply()
	semi := src.attached[s.addr]
	s.w.mu.Unlock()
	if !semi {
		return true
	}
	if s.send(ctx, src) != nil {
		return false
	}
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	if src.up && src.born == born && ctx.Err() == nil && !src.suffers(IgnoreAcks) {
		src.acknowledge(t, s.addr)
	}
	return true
}

// apply is the SQL thread, which executes the relay log; the caller holds the mutex.
func (s *server) apply() {
	if !s.up || !s.sql || s.lock != nil || time.Now().Before(s.stalled) {
		return
	}
	for len(s.relay) > 0 {
		t := s.relay[0]
		if early := max(s.delay-time.Since(s.got[t]), s.applierPause()); early > 0 {
			s.wakeAfter(early)
			return
		}
		if _, known := s.at[t]; !known {
			if h := s.head(); h != nil && t.seq <= h.seq && !s.w.options.MySQL {
				s.sql, s.sqlError = false, "1950: an attempt was made to binlog GTID "+t.gtid()+
					", which would create an out-of-order sequence number with "+h.gtid()
				return
			}
			s.append(t)
			s.synced = len(s.log)
		}
		s.relay, s.appliedAt = s.relay[1:], time.Now()
	}
	s.notify()
}

// wakeAfter lets the SQL thread go on later; the caller holds the mutex.
func (s *server) wakeAfter(d time.Duration) {
	if s.waking {
		return
	}
	s.waking = true
	time.AfterFunc(d, func() {
		s.w.mu.Lock()
		defer s.w.mu.Unlock()
		s.waking = false
		s.apply()
	})
}

// stall holds the SQL thread up for a while.
func (s *server) stall(d time.Duration) {
	s.w.mu.Lock()
	s.stalled = time.Now().Add(d)
	s.w.mu.Unlock()
	time.AfterFunc(d, func() {
		s.w.mu.Lock()
		defer s.w.mu.Unlock()
		s.apply()
	})
}

// has reports whether this server has every transaction in the log of another one, applied or in
// the relay log.
func (s *server) has(o *server) bool { return len(s.lacks(o)) == 0 }

// lacks are the other's transactions that this one has not even received.
func (s *server) lacks(o *server) []*txn {
	relay := map[*txn]bool{}
	for _, t := range s.relay {
		relay[t] = true
	}
	var missing []*txn
	for _, t := range o.log {
		if _, ok := s.at[t]; !ok && !relay[t] {
			missing = append(missing, t)
		}
	}
	return missing
}

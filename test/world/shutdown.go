package world

import "time"

// closingTime is how long MySQL keeps its replicas after it has closed its port.
const closingTime = 8 * time.Second

// accepts reports whether the server takes connections and statements; the caller holds the mutex.
func (s *server) accepts() bool { return s.up && !s.isClosing }

// beginShutdown closes the port of a MySQL server. It returns the function that ends the process.
func (s *server) beginShutdown() (end func()) {
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	s.isClosing = true
	return func() {
		s.shutDown()
		s.w.mu.Lock()
		defer s.w.mu.Unlock()
		s.isClosing = false
	}
}

// confirmWithoutReplicas ends the waits of a closing server that has too few replicas left. The
// caller holds the mutex.
func (s *server) confirmWithoutReplicas() {
	acknowledgers := 0
	for _, isSemiSync := range s.attached {
		if isSemiSync {
			acknowledgers++
		}
	}
	if !s.isClosing || acknowledgers >= s.semiWait {
		return
	}
	for t, c := range s.commits {
		delete(s.commits, t)
		close(c.done)
	}
}

// holdCommit delays a write, see holdsCommits.
func (s *server) holdCommit(id int) {
	for isHeld := true; isHeld; isHeld = isHeld && sleep(s.w.ctx, time.Millisecond) {
		s.w.mu.Lock()
		if isHeld = s.holdsCommits && len(s.attached) > 0; isHeld {
			s.heldWrite = id
		}
		s.w.mu.Unlock()
	}
}

package world

import (
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
)

// rename has a server report its second address from now on, as after a change of report_host.
func (s *server) rename() {
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	s.name = secondAddress(s.host)
}

// giveAway stops a server and lets a server of another application use its address: it is writable,
// has the default server_id, like one of the cluster, and its own history. The returned function
// reverts that.
func (w *World) giveAway(s *server) func() {
	if w.checks.leads(s) {
		return func() {}
	}
	s.crash(false)
	id := uint32(1)
	if s.id == id {
		id = 77
	}
	x := newServer(w, s.host+"-new", id)
	x.addr, x.name, x.foreign = s.addr, s.addr, true
	for n := range 3 {
		x.append(&txn{origin: x.id, seq: uint64(n + 1)})
	}
	w.own(s.addr, x)
	return func() {
		x.crash(false)
		w.own(s.addr, nil)
		s.restart(false)
	}
}

// own assigns an address to a server; nil restores its original server.
func (w *World) own(a topology.Addr, s *server) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.usurpers, a)
	if s != nil {
		s.started = time.Now()
		w.usurpers[a] = s
	}
}

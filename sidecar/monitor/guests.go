package monitor

import (
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
)

// expireGuests stops the watchers of guests that have expired. It also restores the maxReadingAge
// of servers that the leader no longer requests. Call it regularly.
func (o *Monitor) expireGuests(now time.Time) {
	o.Mu.Lock()
	defer o.Mu.Unlock()
	o.removeExpired(now)
}

// removeExpired does the work of expireGuests. The caller holds o.Mu.
func (o *Monitor) removeExpired(now time.Time) {
	for addr, w := range o.watchers {
		if !w.expires.IsZero() && !now.Before(w.expires) {
			o.stopWatcher(addr)
		} else {
			w.maxReadingAge.Store(int64(o.readingAgeLimit(w, addr, now)))
		}
	}
}

// setExpiry makes a watcher a guest until the given time, or, if that is zero, a part of this
// sidecar's share. The caller holds o.Mu.
func (o *Monitor) setExpiry(w *watchedServer, until time.Time) {
	if w.expires.IsZero() != until.IsZero() {
		if until.IsZero() {
			o.TemporaryTargets--
		} else {
			o.TemporaryTargets++
		}
	}
	w.expires = until
}

// ask returns the watcher of a server that the leader requests. If there is none, it starts one
// as a guest. It returns nil if no cluster contains the server. If `once` is true and a watcher
// exists, its settings do not change. The caller holds o.Mu.
func (o *Monitor) ask(addr topology.Addr, now time.Time, once bool) *watchedServer {
	w := o.watchers[addr]
	if w != nil && once {
		return w
	}
	if w == nil {
		t, ok := o.Targets[addr]
		if !ok || o.ctx.Err() != nil {
			return nil
		}
		o.makeRoom()
		w = o.startWatcher(addr, t)
		o.setExpiry(w, now)
	}
	w.requestedAt = now
	w.maxReadingAge.Store(int64(o.readingAgeLimit(w, addr, now)))
	if !w.expires.IsZero() {
		o.setExpiry(w, now.Add(TemporaryProbeTime))
	}
	return w
}

// Request starts probes of the servers that the leader requests. It does not wait for them.
func (o *Monitor) Request(addrs []topology.Addr) {
	o.Mu.Lock()
	defer o.Mu.Unlock()
	now := time.Now()
	for _, a := range addrs {
		if w := o.ask(a, now, false); w != nil {
			w.probeSoon()
		}
	}
}

// makeRoom stops the guest that expires first if there are too many. The caller holds o.Mu.
func (o *Monitor) makeRoom() {
	if o.TemporaryTargets < maxGuests {
		return
	}
	var first topology.Addr
	for addr, w := range o.watchers {
		if !w.expires.IsZero() && (first == "" || w.expires.Before(o.watchers[first].expires)) {
			first = addr
		}
	}
	o.stopWatcher(first)
}

package access

import (
	"maps"
	"net"
	"net/netip"
	"sync"
	"time"
)

const (
	// keptAddresses limits the number of stored addresses.
	keptAddresses = 1024
	// forgetAfter is how long an address must be without failures until its counter starts again.
	forgetAfter = 5 * time.Minute
	// The delay doubles with each failure. The longest one is shorter than the timeout of clients, so
	// that they receive the reason.
	firstDelay, longestDelay = 250 * time.Millisecond, 2 * time.Second
	// logWindow and logLines limit how many failures of all addresses are logged.
	logWindow, logLines = 10 * time.Second, 20
)

// Failures counts failed logins by address. The zero value is ready.
type Failures struct {
	mu     sync.Mutex
	by     map[netip.Prefix]failures
	window time.Time // start of the current log window
	lines  int       // number of logged failures in this window
}

type failures struct {
	count int
	last  time.Time
}

// Add counts a failed login. It returns the number of failures from the address, how long to delay
// the answer, and whether to log this one.
func (f *Failures) Add(remote string, now time.Time) (count int, delay time.Duration, log bool) {
	from := network(remote)
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.by == nil {
		f.by = map[netip.Prefix]failures{}
	}
	old, known := f.by[from]
	if now.Sub(old.last) > forgetAfter {
		old.count = 0
	}
	if !known && len(f.by) >= keptAddresses {
		f.makeRoom(now)
	}
	count = old.count + 1
	f.by[from] = failures{count, now}
	delay = min(longestDelay, firstDelay<<min(old.count, 10))

	if now.Sub(f.window) > logWindow {
		f.window, f.lines = now, 0
	}
	log = count&(count-1) == 0 && f.lines < logLines // the 1st, 2nd, 4th, 8th …
	if log {
		f.lines++
	}
	return count, delay, log
}

// makeRoom removes old addresses. If there are none, it removes any address.
func (f *Failures) makeRoom(now time.Time) {
	maps.DeleteFunc(f.by, func(_ netip.Prefix, x failures) bool { return now.Sub(x.last) > forgetAfter })
	for from := range f.by {
		if len(f.by) < keptAddresses {
			return
		}
		delete(f.by, from)
	}
}

// network returns the network of an address. For IPv6 that is the /64 network, because one host can
// use all its addresses.
func network(remote string) netip.Prefix {
	host, _, _ := net.SplitHostPort(remote)
	addr, _ := netip.ParseAddr(host)
	addr = addr.Unmap().WithZone("")
	bits := addr.BitLen()
	if addr.Is6() {
		bits = 64
	}
	prefix, _ := addr.Prefix(bits)
	return prefix
}

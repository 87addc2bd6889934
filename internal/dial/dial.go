// Package dial opens TCP connections without depending on a slow name server. With one dead name
// server each lookup takes seconds, and a failover needs many connections. It also notices names
// that have moved, and addresses of a name that have failed.
package dial

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	// lookupPatience is how long a connection waits for a lookup if an earlier answer is known.
	lookupPatience = 50 * time.Millisecond
	// lookupLimit limits a lookup. It allows for several name servers that do not answer.
	lookupLimit = 30 * time.Second
	// slowLookup is the duration from which a lookup counts as failed, even if it gets an answer.
	slowLookup = 2 * time.Second
	// lookupAgain is how often the name of a connection that is in use is looked up.
	lookupAgain = 5 * time.Second
)

// TCP connects to "host:port" with a dialer. It looks the host up each time. If that is slow, or
// no name server answers, it uses the last answer.
func TCP(ctx context.Context, d *net.Dialer, address string) (net.Conn, error) {
	return system.dial(ctx, d, address)
}

// HasMoved reports whether the name in "host:port" no longer leads to the peer of a connection. It
// never waits for a name server. A name without an answer has not moved.
func HasMoved(address string, peer net.Addr) bool { return system.hasMoved(address, peer) }

// LacksDNS reports whether the current lookups of a host get no prompt answer. This process may not
// suffer from that, but other programs do. The answer that a name does not exist is an answer.
func LacksDNS(host string) bool { return system.lacksDNS(host) }

var system = &resolver{lookUp: net.DefaultResolver.LookupHost}

type resolver struct {
	lookUp func(ctx context.Context, host string) ([]string, error)
	hosts  sync.Map // *answers by name
}

// answers are the results for one host.
type answers struct {
	mu       sync.Mutex
	last     []string // of the last lookup that succeeded
	running  *lookup
	began    time.Time            // of the newest lookup
	failedAt time.Time            // the end of the last lookup, if it got no prompt answer
	avoided  map[string]time.Time // when "ip:port" has last failed
}

type lookup struct {
	began time.Time
	done  chan struct{}
	err   error
}

func (r *resolver) dial(ctx context.Context, d *net.Dialer, address string) (conn net.Conn, err error) {
	_, peers, err := r.peersOf(ctx, address)
	for n, peer := range peers {
		one := *d
		if end, ok := ctx.Deadline(); ok && n < len(peers)-1 { // leave time for the other addresses
			one.Timeout = time.Until(end) / time.Duration(len(peers)-n)
		}
		if conn, err = one.DialContext(ctx, "tcp", peer); err == nil {
			break
		}
	}
	return conn, err
}

// peersOf returns the name in "host:port", and "ip:port" for each of its addresses. An address
// without a name is its own peer.
func (r *resolver) peersOf(ctx context.Context, address string) (name string, peers []string, _ error) {
	host, port, err := net.SplitHostPort(address)
	if isName := err == nil && host != "" && net.ParseIP(host) == nil; !isName {
		return "", []string{address}, nil
	}
	ips, err := r.resolve(ctx, host)
	if err != nil {
		return host, nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	for _, ip := range ips {
		peers = append(peers, net.JoinHostPort(ip, port))
	}
	return host, peers, nil
}

func (r *resolver) answersOf(host string) *answers {
	stored, ok := r.hosts.Load(host)
	if !ok {
		stored, _ = r.hosts.LoadOrStore(host, &answers{})
	}
	return stored.(*answers)
}

func (r *resolver) resolve(ctx context.Context, host string) ([]string, error) {
	a := r.answersOf(host)
	a.mu.Lock()
	l, isKnown := r.start(ctx, host, a), a.last != nil
	a.mu.Unlock()
	var impatient <-chan time.Time
	if isKnown {
		impatient = time.After(lookupPatience - time.Since(l.began))
	}
	select {
	case <-l.done:
	case <-impatient:
	case <-ctx.Done():
		return nil, &net.DNSError{UnwrapErr: ctx.Err(), Err: ctx.Err().Error(), Name: host, IsTimeout: true}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.last == nil {
		return nil, l.err
	}
	return a.last, nil
}

func (r *resolver) hasMoved(address string, peer net.Addr) bool {
	host, _, _ := net.SplitHostPort(address)
	stored, isName := r.hosts.Load(host)
	tcp, isTCP := peer.(*net.TCPAddr)
	if !isName || !isTCP {
		return false
	}
	a := stored.(*answers)
	a.mu.Lock()
	defer a.mu.Unlock()
	if time.Since(a.began) >= lookupAgain {
		r.start(context.Background(), host, a)
	}
	return len(a.last) > 0 && !slices.ContainsFunc(a.last, func(text string) bool {
		ip, _ := netip.ParseAddr(text)
		return ip.IsUnspecified() || tcp.IP.Equal(ip.AsSlice())
	})
}

func (r *resolver) lacksDNS(host string) bool {
	stored, isName := r.hosts.Load(host)
	if !isName {
		return false
	}
	a := stored.(*answers)
	a.mu.Lock()
	defer a.mu.Unlock()
	isWaiting := a.running != nil && time.Since(a.began) >= slowLookup
	return isWaiting || time.Since(a.failedAt) < 2*lookupAgain
}

// start returns the running lookup, or a new one. The caller holds a.mu.
func (r *resolver) start(ctx context.Context, host string, a *answers) *lookup {
	if a.running == nil {
		a.began = time.Now()
		a.running = &lookup{began: a.began, done: make(chan struct{})}
		go r.refresh(context.WithoutCancel(ctx), host, a, a.running)
	}
	return a.running
}

func (r *resolver) refresh(ctx context.Context, host string, a *answers, l *lookup) {
	ctx, cancel := context.WithTimeout(ctx, lookupLimit)
	defer cancel()
	ips, err := r.lookUp(ctx, host)
	a.mu.Lock()
	defer a.mu.Unlock()
	var dns *net.DNSError
	isAnswered := err == nil || (errors.As(err, &dns) && dns.IsNotFound)
	if isAnswered {
		a.last, a.failedAt = ips, time.Time{}
	}
	if !isAnswered || time.Since(l.began) >= slowLookup {
		a.failedAt = time.Now()
	}
	l.err, a.running = err, nil
	close(l.done)
}

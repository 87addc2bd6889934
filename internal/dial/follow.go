package dial

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptrace"
	"slices"
	"sync/atomic"
	"time"
)

// shortestAttempt is the least time that each address of a name gets to accept a connection.
const shortestAttempt = 500 * time.Millisecond

var errOutdated = errors.New("the name now leads to another address")

// Lookup returns the addresses of a host. If no name server answers before ctx ends, it returns the
// last answer. The lookup then continues for the next call.
func Lookup(ctx context.Context, host string) ([]string, error) {
	if net.ParseIP(host) != nil {
		return []string{host}, nil
	}
	ips, err := system.resolve(ctx, host)
	if err != nil && ctx.Err() != nil {
		a := system.answersOf(host)
		a.mu.Lock()
		defer a.mu.Unlock()
		if a.last != nil {
			return a.last, nil
		}
	}
	return ips, err
}

// Follow is like [TCP], for a service whose addresses are all equally good. It tries those last
// that have failed. The connection closes itself instead of sending anything more when the name has
// moved, or when its address has failed and the name has others.
func Follow(ctx context.Context, d *net.Dialer, address string) (net.Conn, error) {
	return system.follow(ctx, d, address)
}

// Avoid records that the peer of a connection from [Follow] has failed.
func Avoid(conn net.Conn) {
	if c, ok := conn.(*followed); ok {
		c.resolver.avoid(c.address, c.RemoteAddr().String())
	}
}

// Transport makes an HTTP transport connect with [Follow]. An address has failed if it gives no
// answer, or one with a status from 500 on.
type Transport struct {
	*http.Transport
	resolver *resolver
}

// NewTransport sets the dialer of a transport.
func NewTransport(t *http.Transport, d *net.Dialer) *Transport { return system.transport(t, d) }

func (r *resolver) transport(t *http.Transport, d *net.Dialer) *Transport {
	t.DialContext = func(ctx context.Context, _, address string) (net.Conn, error) { return r.follow(ctx, d, address) }
	return &Transport{t, r}
}

// RoundTrip implements http.RoundTripper.
func (t *Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	var address, peer atomic.Value
	resp, err := t.Transport.RoundTrip(r.WithContext(httptrace.WithClientTrace(r.Context(), &httptrace.ClientTrace{
		GetConn:      func(hostPort string) { address.Store(hostPort) },
		ConnectStart: func(_, addr string) { peer.Store(addr) }, // it may hang in the TLS handshake
		GotConn:      func(c httptrace.GotConnInfo) { peer.Store(c.Conn.RemoteAddr().String()) },
	})))
	hasFailed := err != nil || resp.StatusCode >= http.StatusInternalServerError
	if hasFailed && !errors.Is(r.Context().Err(), context.Canceled) {
		name, _ := address.Load().(string)
		used, _ := peer.Load().(string)
		t.resolver.avoid(name, used)
	}
	return resp, err
}

func (r *resolver) follow(ctx context.Context, d *net.Dialer, address string) (conn net.Conn, err error) {
	host, peers, err := r.peersOf(ctx, address)
	switch {
	case err != nil:
		return nil, err
	case host == "":
		return d.DialContext(ctx, "tcp", address)
	}
	r.answersOf(host).sort(peers)
	one := *d
	if end, ok := ctx.Deadline(); ok && (one.Timeout == 0 || time.Until(end) < one.Timeout) {
		one.Timeout = time.Until(end)
	}
	if one.Timeout != 0 { // leave time for the other addresses
		one.Timeout = max(one.Timeout/time.Duration(len(peers)), shortestAttempt)
	}
	for _, peer := range peers {
		began := time.Now()
		if conn, err = one.DialContext(ctx, "tcp", peer); err == nil {
			return &followed{Conn: conn, resolver: r, address: address, host: host, began: began}, nil
		}
		if !errors.Is(ctx.Err(), context.Canceled) {
			r.avoid(address, peer)
		}
		if ctx.Err() != nil {
			break
		}
	}
	return nil, err
}

// sort moves the peers that have failed to the end, the most recent one last.
func (a *answers) sort(peers []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	slices.SortStableFunc(peers, func(x, y string) int { return a.avoided[x].Compare(a.avoided[y]) })
}

// avoid records that "ip:port" has failed as the peer for "host:port".
func (r *resolver) avoid(address, peer string) {
	host, _, _ := net.SplitHostPort(address)
	stored, isName := r.hosts.Load(host)
	if !isName {
		return
	}
	a := stored.(*answers)
	a.mu.Lock()
	defer a.mu.Unlock()
	kept := map[string]time.Time{peer: time.Now()}
	for other, at := range a.avoided {
		if ip, _, _ := net.SplitHostPort(other); other != peer && slices.Contains(a.last, ip) {
			kept[other] = at
		}
	}
	a.avoided = kept
}

// followed is a connection to a name.
type followed struct {
	net.Conn
	resolver      *resolver
	address, host string
	began         time.Time
}

// Write sends nothing on an outdated connection. An HTTP client then repeats its request on a new
// one.
func (c *followed) Write(p []byte) (int, error) {
	if c.resolver.hasMoved(c.address, c.RemoteAddr()) || c.isAvoided() {
		_ = c.Close()
		return 0, &net.OpError{Op: "write", Net: "tcp", Addr: c.RemoteAddr(), Err: errOutdated}
	}
	return c.Conn.Write(p)
}

func (c *followed) isAvoided() bool {
	a := c.resolver.answersOf(c.host)
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.last) > 1 && a.avoided[c.RemoteAddr().String()].After(c.began)
}

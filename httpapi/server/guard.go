package server

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/httpapi/access"
)

// anybody is the role for routes that need no login.
const anybody access.Role = ""

// bodyAfterRefusal is how long the server waits for the rest of a refused request.
const bodyAfterRefusal = time.Second

// guard accepts a request if its host name is expected, no web page of another origin sent it, and
// the caller has the role that the route needs.
func (s *server) guard(mux *http.ServeMux) http.Handler {
	// A web page in the browser of an operator must not start a failover. If the API needs no token,
	// listening on loopback does not prevent that, because the browser runs on the same host.
	origins := http.NewCrossOriginProtection()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if id := sessionID(r); id != "" && wantsStream(r) {
			ctx, stop := s.sessions.during(r.Context(), id)
			defer stop()
			r = r.WithContext(ctx)
		}
		s.useCookie(r)
		_, pattern := mux.Handler(r)
		need, known := s.needs[pattern]
		if !known {
			need = access.Read // the answer is a redirect or an error
		}
		r.Body, r.Pattern = bounded(w, r, need), pattern
		w = newTimedWriter(w, s.readTime)
		if err := origins.Check(r); err != nil {
			s.deny(w, http.StatusForbidden, "cross-origin requests are not allowed to make changes: "+err.Error())
			return
		}
		if need == anybody {
			mux.ServeHTTP(w, r)
			return
		}
		s.onOwnHost(func(w http.ResponseWriter, r *http.Request) { s.authorize(w, r, need, mux) })(w, r)
	})
}

const (
	// maxLogin limits the body of a login in bytes, because everybody can send it. maxBody is for
	// other requests of users, and maxMessage for those of sidecars, such as the report of a large
	// fleet.
	maxLogin   = 4 << 10
	maxBody    = 1 << 20
	maxMessage = 32 << 20
)

// bounded limits the size of a request body and the time in which it must arrive.
func bounded(w http.ResponseWriter, r *http.Request, need access.Role) io.ReadCloser {
	if r.Body == nil || r.Body == http.NoBody {
		return r.Body
	}
	conn := http.NewResponseController(w)
	_ = conn.SetReadDeadline(time.Now().Add(access.BodyTime)) // some connections, as in tests, do not support it
	size := int64(maxBody)
	switch need {
	case anybody:
		size = maxLogin
	case access.Sidecar, access.Admin: // the configuration of thousands of clusters
		size = maxMessage
	}
	return timedBody{http.MaxBytesReader(w, r.Body, size), conn}
}

// timedBody removes the read deadline of the connection after the end of the body, because the
// answer may take longer.
type timedBody struct {
	io.ReadCloser
	conn *http.ResponseController
}

func (b timedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if errors.Is(err, io.EOF) {
		_ = b.conn.SetReadDeadline(time.Time{})
	}
	return n, err
}

// timedWriter ends the connection of a client that does not read the answer.
type timedWriter struct {
	http.ResponseWriter
	conn     *http.ResponseController
	readTime time.Duration
}

func newTimedWriter(w http.ResponseWriter, readTime time.Duration) timedWriter {
	t := timedWriter{w, http.NewResponseController(w), readTime}
	_ = t.conn.SetWriteDeadline(time.Time{}) // that of the last answer on this connection
	return t
}

// Write implements io.Writer.
func (t timedWriter) Write(b []byte) (int, error) {
	_ = t.conn.SetWriteDeadline(time.Now().Add(t.readTime)) // some connections, as in tests, do not support it
	return t.ResponseWriter.Write(b)
}

// Unwrap lets http.ResponseController find the connection.
func (t timedWriter) Unwrap() http.ResponseWriter { return t.ResponseWriter }

// authorize calls next if the caller has the necessary role.
func (s *server) authorize(w http.ResponseWriter, r *http.Request, need access.Role, next http.Handler) {
	if s.refuseIfUnreadable(w, r, need) {
		return
	}
	c, err := s.authenticate(r, need)
	if err != nil {
		c, err = s.retryLogin(r, need)
	}
	mayDrain := c.role == access.Drain && slices.Contains(s.drainRoutes, r.Pattern)
	switch {
	case err != nil:
		w.Header().Set("WWW-Authenticate", "Bearer")
		s.deny(w, http.StatusUnauthorized,
			"the API token is missing, invalid or expired; pass a token with --token-file or REMORA_TOKEN")
	case need == access.Sidecar && !c.role.Includes(need):
		s.deny(w, http.StatusForbidden,
			fmt.Sprintf("only sidecars can call %s %s, but %s has the %s role", r.Method, r.URL.Path, c.name, c.role))
	case !c.role.Includes(need) && !mayDrain:
		s.deny(w, http.StatusForbidden, fmt.Sprintf("%s has the %s role, but %s %s requires the %s role", c.name, c.role,
			r.Method, r.URL.Path, need))
	case need == access.Agent:
		access.AdmitAgent(r.Context())
		s.serveAgent(w, r, c, next)
	case isInternal(need):
		next.ServeHTTP(w, withCaller(r, c))
	default:
		end, ok := s.takeTurn(r, c)
		if !ok {
			return
		}
		defer end()
		c.endTurn = end
		next.ServeHTTP(w, withCaller(r, c))
	}
}

const (
	// smallAgentBody is the size in bytes up to which any number of agents' requests is processed at
	// the same time. A decoded request can need 50 times as much memory.
	smallAgentBody = 32 << 10
	// maxLargeAgentBodies limits the larger requests that are processed at the same time.
	maxLargeAgentBodies = 16
)

// serveAgent limits the memory that the requests of thousands of agents can use. It reads the
// body first, so that an agent that stalls delays no other one.
func (s *server) serveAgent(w http.ResponseWriter, r *http.Request, c caller, next http.Handler) {
	c.endTurn = func() {}
	if isLarge(r) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			s.fail(w, r, fmt.Errorf("%w: cannot read the request: %w", api.ErrBadInput, err))
			return
		}
		end, ok := s.agentTurns.Take(r.Context())
		if !ok {
			return
		}
		defer end()
		buffer := bytes.NewReader(body)
		r.Body, c.endTurn = io.NopCloser(buffer), func() { buffer.Reset(nil); end() }
	}
	next.ServeHTTP(w, withCaller(r, c))
}

// takeTurn waits until a request may be processed. Each caller has only a few requests in the
// common queue, and requests that change something have a queue of their own. So no caller can
// delay others for long.
func (s *server) takeTurn(r *http.Request, c caller) (end func(), ok bool) {
	if r.Method != http.MethodGet && r.Method != http.MethodHead && c.role.Includes(access.Operate) {
		return s.changeTurns.Take(r.Context())
	}
	own, _ := s.waiting.LoadOrStore(c.name, make(chan struct{}, maxTurns))
	select {
	case own.(chan struct{}) <- struct{}{}:
		defer func() { <-own.(chan struct{}) }()
	case <-r.Context().Done():
		return nil, false
	}
	return s.turns.Take(r.Context())
}

// retryLogin delays the answer to a failed login, and then checks the token again, because this
// node's ledger may have been behind. A correct token is never delayed, so nobody can lock out
// others at the same address.
func (s *server) retryLogin(r *http.Request, need access.Role) (caller, error) {
	count, delay, log := s.failures.Add(r.RemoteAddr, time.Now())
	if _, certified := access.IdentityOf(r.Context()); !certified {
		s.wait(r.Context(), delay)
	}
	c, err := s.authenticate(r, need)
	if err != nil && log {
		s.log.Warn("login failed", "address", r.RemoteAddr, "failures", count, "method", r.Method, "path",
			fmt.Sprintf("%.100s", r.URL.Path), "reason", err)
	}
	return c, err
}

// deny refuses a request. The server reads the rest of the body before it answers, so the time for
// that is limited.
func (s *server) deny(w http.ResponseWriter, status int, sentence string) {
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(bodyAfterRefusal))
	s.write(w, status, api.ErrorReply{Error: sentence})
}

// isOwnHost reports whether a Host header names this node. A web page can let its own name resolve
// to the address of a sidecar (DNS rebinding) to read the answers. Then its name is in the header.
// IP addresses are always safe.
func (s *server) isOwnHost(header string) bool {
	host, _, err := net.SplitHostPort(header)
	if err != nil {
		host = strings.TrimSuffix(strings.TrimPrefix(header, "["), "]")
	}
	if _, err := netip.ParseAddr(host); err == nil {
		return true
	}
	host = strings.TrimSuffix(host, ".")
	return strings.EqualFold(host, "localhost") ||
		slices.ContainsFunc(s.Hosts, func(own string) bool { return own != "" && strings.EqualFold(own, host) })
}

// isLarge reports whether the request of an agent needs one of the agentTurns.
func isLarge(r *http.Request) bool { return r.ContentLength < 0 || r.ContentLength > smallAgentBody }

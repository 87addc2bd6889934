package server

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/internal/access"
)

// sessionTime is how long a browser stays logged in.
const sessionTime = 24 * time.Hour

// maxSessions limits the sessions of one token on a node. A further login ends the oldest one.
const maxSessions = 100

// sessions keeps the tokens of browsers in memory, so that a cookie contains only a random ID.
type sessions struct {
	mu   sync.Mutex
	list []browserSession // the oldest first
}

type browserSession struct {
	idHash, token string
	until         time.Time
}

// begin returns the ID of a new session.
func (s *sessions) begin(token string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	id, others := rand.Text(), 0
	for n := len(s.list) - 1; n >= 0; n-- {
		isSame := s.list[n].token == token
		if isSame {
			others++
		}
		if isSame && others >= maxSessions || time.Now().After(s.list[n].until) {
			s.list = slices.Delete(s.list, n, n+1)
		}
	}
	s.list = append(s.list, browserSession{access.HashToken(id), token, time.Now().Add(sessionTime)})
	return id
}

// tokenOf returns the token of a session; empty if it has ended.
func (s *sessions) tokenOf(id string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	hash := access.HashToken(id)
	for _, x := range s.list {
		if x.idHash == hash && time.Now().Before(x.until) {
			return x.token
		}
	}
	return ""
}

func (s *sessions) end(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	hash := access.HashToken(id)
	s.list = slices.DeleteFunc(s.list, func(x browserSession) bool { return x.idHash == hash })
}

// sessionRoutes let a browser log in to this node. Each request is checked with the token, so a
// revoked or expired token ends the session at once.
func (s *server) sessionRoutes() []route {
	return []route{
		{"GET /v1/session", anybody, s.onOwnHost(s.showSession)},
		{"POST /v1/session", anybody, s.onOwnHost(s.login)},
		{"DELETE /v1/session", anybody, s.onOwnHost(func(w http.ResponseWriter, r *http.Request) {
			s.sessions.end(sessionID(r))
			s.setCookie(w, r, "", -1)
			w.WriteHeader(http.StatusNoContent)
		})},
	}
}

// onOwnHost refuses unexpected host names.
func (s *server) onOwnHost(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !s.isOwnHost(r.Host) {
			s.deny(w, http.StatusMisdirectedRequest, fmt.Sprintf(
				"unknown host name %.100q: use the IP address of the node, or add the name to api.hosts", r.Host))
			return
		}
		next(w, r)
	}
}

func (s *server) login(w http.ResponseWriter, r *http.Request) {
	var q api.SessionRequest
	if err := decode(r.Body, true, &q); err != nil {
		s.fail(w, r, fmt.Errorf("%w: %w", api.ErrBadInput, err))
		return
	}
	r.Header.Set("Authorization", "Bearer "+q.Token)
	who, ok := s.session(r)
	if !ok {
		s.deny(w, http.StatusUnauthorized, "the token is invalid or expired")
		return
	}
	if _, isUser := s.proxyUser(r); who.Needed && !isUser { // the token of such a user was not checked
		s.setCookie(w, r, s.sessions.begin(q.Token), int(sessionTime.Seconds()))
	}
	s.write(w, http.StatusOK, who)
}

func (s *server) showSession(w http.ResponseWriter, r *http.Request) {
	who, ok := s.session(r)
	if !ok {
		s.setCookie(w, r, "", -1) // otherwise each further request would count as a failed login
	}
	w.Header().Set("Cache-Control", "no-store")
	s.write(w, http.StatusOK, who)
}

// session returns who sent a request. ok is false if the token is wrong. Like every failed login,
// that answer is delayed.
func (s *server) session(r *http.Request) (who api.Session, ok bool) {
	who.Needed = s.Certificates() || s.Token != "" || len(s.node.Tokens()) > 0
	c, err := s.authenticate(r, access.Read)
	if err != nil && r.Header.Get("Authorization") == "" {
		return who, true
	}
	if err != nil {
		c, err = s.retryLogin(r, access.Read)
	}
	who.Name, who.Role = cmp.Or(c.user, strings.TrimPrefix(c.name, "token ")), string(c.role)
	return who, err == nil
}

// useCookie turns the cookie of a browser into the header that other clients send. So the cookie
// has the same rights, also after a follower has forwarded the request.
func (s *server) useCookie(r *http.Request) {
	if id := sessionID(r); id != "" && r.Header.Get("Authorization") == "" {
		if token := s.sessions.tokenOf(id); token != "" {
			r.Header.Set("Authorization", "Bearer "+token)
		}
	}
}

// sessionID returns the value of the cookie; empty without one.
func sessionID(r *http.Request) string {
	if c, err := r.Cookie(cookieName(r)); err == nil {
		return c.Value
	}
	return ""
}

// cookieName contains the port, because browsers send the cookies of a host to all of its ports.
func cookieName(r *http.Request) string {
	name := "remora"
	if _, port, err := net.SplitHostPort(r.Host); err == nil {
		name += "-" + port
	}
	if isEncrypted(r) {
		return "__Host-" + name // no other host of the domain can set it
	}
	return name
}

func isEncrypted(r *http.Request) bool {
	return r.TLS != nil || access.IsEncrypted(r.Context()) || r.Header.Get("X-Forwarded-Proto") == "https"
}

func (s *server) setCookie(w http.ResponseWriter, r *http.Request, value string, age int) {
	http.SetCookie(w, &http.Cookie{ //nolint:gosec // Secure is set if the connection is encrypted
		Name: cookieName(r), Value: value, Path: "/", MaxAge: age, HttpOnly: true, Secure: isEncrypted(r),
		SameSite: http.SameSiteStrictMode,
	})
}

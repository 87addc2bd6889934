package api

import (
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/remora-ha/remora/access"
)

// sessionTime is how long a browser keeps its token.
const sessionTime = 24 * time.Hour

// SessionRequest is a login with a token.
type SessionRequest struct {
	Token string `json:"token"`
}

// Session says who is logged in.
type Session struct {
	Name   string      `json:"name"` // of the token; empty: nobody
	Role   access.Role `json:"role"`
	Needed bool        `json:"needed"` // the API requires a token
}

// sessionRoutes let a browser log in. The cookie contains the token itself, so every node accepts
// it, and a revoked or expired token ends the session at once.
func (s *server) sessionRoutes() []route {
	return []route{
		{"GET /v1/session", anybody, s.onOwnHost(s.showSession)},
		{"POST /v1/session", anybody, s.onOwnHost(s.login)},
		{"DELETE /v1/session", anybody, s.onOwnHost(func(w http.ResponseWriter, r *http.Request) {
			s.setCookie(w, r, "", -1)
			w.WriteHeader(http.StatusNoContent)
		})},
	}
}

// onOwnHost refuses unexpected host names on routes that need no login.
func (s *server) onOwnHost(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !s.isOwnHost(r.Host) {
			s.denyHost(w, r)
			return
		}
		next(w, r)
	}
}

func (s *server) login(w http.ResponseWriter, r *http.Request) {
	var q SessionRequest
	if err := decode(r.Body, strict, &q); err != nil {
		s.fail(w, r, fmt.Errorf("%w: %w", ErrBadInput, err))
		return
	}
	r.Header.Set("Authorization", "Bearer "+q.Token)
	who, ok := s.session(r)
	unfit := func(c rune) bool { return c <= ' ' || c > '~' || strings.ContainsRune(`",;\`, c) } // for a cookie
	if !ok || strings.ContainsFunc(q.Token, unfit) {
		s.deny(w, http.StatusUnauthorized, "the token is wrong or has expired")
		return
	}
	if who.Needed {
		s.setCookie(w, r, q.Token, int(sessionTime.Seconds()))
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
func (s *server) session(r *http.Request) (who Session, ok bool) {
	who.Needed = s.Certificates() || s.Token != "" || len(s.node.Tokens()) > 0
	c, err := s.authenticate(r, access.Read)
	if err != nil && r.Header.Get("Authorization") == "" {
		return who, true
	}
	if err != nil {
		c, err = s.retryLogin(r, access.Read)
	}
	who.Name, who.Role = strings.TrimPrefix(c.name, "token "), c.role
	return who, err == nil
}

// useCookie turns the cookie of a browser into the header that other clients send. So the cookie
// has the same rights, also after a follower has forwarded the request.
func useCookie(r *http.Request) {
	if r.Header.Get("Authorization") == "" {
		if c, err := r.Cookie(cookieName(r)); err == nil && c.Value != "" {
			r.Header.Set("Authorization", "Bearer "+c.Value)
		}
	}
	r.Header.Del("Cookie")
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

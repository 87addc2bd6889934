package server

import (
	"cmp"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/httpapi/access"
)

// sessionTime is how long a browser stays logged in.
const sessionTime = 24 * time.Hour

// maxSessions limits the sessions of one token on a node. A further login ends the oldest one.
const maxSessions = 100

// sessions keeps the tokens of browsers, so that a cookie contains only a random ID. Each token is
// encrypted with that ID, so the file of the sessions reveals none.
type sessions struct {
	mu   sync.Mutex
	list []browserSession // the oldest first
	// streams has the function that ends each open stream, with the ID of its session.
	streams map[*context.CancelFunc]string

	saving sync.Mutex // not mu, because a disk that hangs must not delay other requests
}

type browserSession struct {
	IDHash    string    `json:"id_hash"`
	TokenHash string    `json:"token_hash"`
	Sealed    []byte    `json:"sealed"`
	Until     time.Time `json:"until"`
}

// cipherOf returns the cipher for the token of a session.
func cipherOf(id string) cipher.AEAD {
	key := sha256.Sum256([]byte("session key " + id))
	block, _ := aes.NewCipher(key[:])              // the size of the key is valid
	aead, _ := cipher.NewGCMWithRandomNonce(block) // the block is of AES
	return aead
}

// begin returns the ID of a new session.
func (s *sessions) begin(token string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	id, others, hash := rand.Text(), 0, access.HashToken(token)
	for n := len(s.list) - 1; n >= 0; n-- {
		isSame := s.list[n].TokenHash == hash
		if isSame {
			others++
		}
		if (isSame && others >= maxSessions) || s.list[n].hasExpired() {
			s.list = slices.Delete(s.list, n, n+1)
		}
	}
	sealed := cipherOf(id).Seal(nil, nil, []byte(token), nil) //nolint:gosec // this cipher creates a random nonce
	s.list = append(s.list, browserSession{access.HashToken(id), hash, sealed, time.Now().Add(sessionTime)})
	return id
}

// tokenOf returns the token of a session; empty if it has ended.
func (s *sessions) tokenOf(id string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	hash := access.HashToken(id)
	for _, x := range s.list {
		if x.IDHash == hash && time.Now().Before(x.Until) {
			token, _ := cipherOf(id).Open(nil, nil, x.Sealed, nil) // a damaged session has no token
			return string(token)
		}
	}
	return ""
}

// end reports whether the session existed.
func (s *sessions) end(id string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for cancel, owner := range s.streams {
		if owner == id {
			(*cancel)()
		}
	}
	hash, before := access.HashToken(id), len(s.list)
	s.list = slices.DeleteFunc(s.list, func(x browserSession) bool { return x.IDHash == hash })
	return len(s.list) < before
}

// during returns a context that ends with a session, or when stop is called.
func (s *sessions) during(ctx context.Context, id string) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.streams == nil {
		s.streams = map[*context.CancelFunc]string{}
	}
	s.streams[&cancel] = id
	return ctx, func() {
		cancel()
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.streams, &cancel)
	}
}

// sessionsFile keeps the logins across a restart.
const sessionsFile = "sessions.json"

func (s *server) loadSessions() {
	if s.Files != nil && s.Files.Load(sessionsFile, &s.sessions.list) != nil {
		s.sessions.list = nil // the users log in again
	}
	if slices.ContainsFunc(s.sessions.list, browserSession.hasExpired) {
		s.saveSessions()
	}
}

func (x browserSession) hasExpired() bool { return time.Now().After(x.Until) }

func (s *server) saveSessions() {
	s.sessions.saving.Lock()
	defer s.sessions.saving.Unlock()
	s.sessions.mu.Lock()
	list := slices.DeleteFunc(slices.Clone(s.sessions.list), browserSession.hasExpired)
	s.sessions.mu.Unlock()
	if s.Files == nil {
		return
	}
	if err := s.Files.Save(sessionsFile, list); err != nil {
		s.log.Warn("browser sessions not saved", "effect", "a restart may undo the last login or logout", "error", err)
	}
}

// sessionRoutes let a browser log in to this node. Each request is checked with the token, so a
// revoked or expired token ends the session at once.
func (s *server) sessionRoutes() []route {
	return []route{
		{api.GetSession.Endpoint, s.onOwnHost(s.showSession)},
		{api.LogIn.Endpoint, s.onOwnHost(s.login)},
		{api.LogOut.Endpoint, s.onOwnHost(func(w http.ResponseWriter, r *http.Request) {
			if s.sessions.end(sessionID(r)) {
				s.saveSessions()
			}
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
	if !access.Role(who.Role).Includes(access.Read) {
		s.deny(w, http.StatusForbidden,
			fmt.Sprintf("a token with the role %s cannot open these pages; use one with the role read", who.Role))
		return
	}
	if _, isUser := s.proxyUser(r); who.Needed && !isUser { // the token of such a user was not checked
		s.setCookie(w, r, s.sessions.begin(q.Token), int(sessionTime.Seconds()))
		s.saveSessions()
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

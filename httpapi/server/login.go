package server

import (
	"bytes"
	"io"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/httpapi/access"
)

// ProxyLogin lets a reverse proxy that has authenticated a user pass the name in a header.
type ProxyLogin struct {
	Header string
	From   []netip.Prefix // the addresses of the reverse proxies
	// RoleOf returns the role of a user; empty: none.
	RoleOf func(user string) access.Role
}

// userHeader contains the role and the name of such a user in a forwarded request. Only sidecars
// may set it.
const userHeader = "X-Remora-User"

// proxyUser returns the user whom a trusted reverse proxy or a follower names.
func (s *server) proxyUser(r *http.Request) (c caller, ok bool) {
	if _, certified := access.IdentityOf(r.Context()); certified {
		text, name, _ := strings.Cut(r.Header.Get(userHeader), " ")
		role, err := access.ParseTokenRole(text)
		return caller{name: "user " + name, role: role, user: name}, err == nil && r.Header.Get("Authorization") == ""
	}
	login := s.ProxyLogin
	if login == nil || len(r.Header.Values(login.Header)) != 1 { // a second value may come from the client
		return c, false
	}
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	name := phrase.Clip(printable(r.Header.Get(login.Header)), maxNameLength)
	if err != nil || name == "" || name != r.Header.Get(login.Header) ||
		!slices.ContainsFunc(login.From, func(p netip.Prefix) bool { return p.Contains(from.Addr().Unmap()) }) {
		return c, false
	}
	role := login.RoleOf(name)
	return caller{name: "user " + name, role: role, user: name}, role != ""
}

// clientFor returns a client that calls a handler in this process as the sender of a request. The
// password of Basic authentication is the token. Cookies do not count.
func (s *server) clientFor(handler http.Handler, outer *http.Request) *api.Client {
	return api.NewClient("localhost", "", roundTripper(func(r *http.Request) (*http.Response, error) {
		r = r.Clone(r.Context()) // it descends from the outer context, which has the certificate
		r.Host, r.RemoteAddr = outer.Host, outer.RemoteAddr
		if _, token, ok := outer.BasicAuth(); ok {
			r.Header.Set("Authorization", "Bearer "+token)
		} else if value := outer.Header.Get("Authorization"); value != "" {
			r.Header.Set("Authorization", value)
		}
		if s.ProxyLogin != nil {
			r.Header[http.CanonicalHeaderKey(s.ProxyLogin.Header)] = outer.Header.Values(s.ProxyLogin.Header)
		}
		w := &bufferedResponse{header: http.Header{}, status: http.StatusOK}
		handler.ServeHTTP(w, r)
		return &http.Response{StatusCode: w.status, Status: http.StatusText(w.status), Header: w.header,
			Body: io.NopCloser(&w.Buffer)}, nil
	}))
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

type bufferedResponse struct {
	bytes.Buffer
	header http.Header
	status int
}

func (w *bufferedResponse) Header() http.Header    { return w.header }
func (w *bufferedResponse) WriteHeader(status int) { w.status = status }

package dial

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// service is one name whose addresses have HTTP servers on the same port.
type service struct {
	port     string
	ips      atomic.Pointer[[]string]
	resolver *resolver
	client   *http.Client
}

func newService(t *testing.T) *service {
	t.Helper()
	s := &service{port: "0"}
	s.resolver = &resolver{lookUp: func(context.Context, string) ([]string, error) { return *s.ips.Load(), nil }}
	s.client = &http.Client{Transport: s.resolver.transport(&http.Transport{}, &net.Dialer{Timeout: time.Second}),
		Timeout: time.Second}
	t.Cleanup(s.client.CloseIdleConnections)
	return s
}

func (s *service) serve(t *testing.T, ip string, h http.HandlerFunc) {
	t.Helper()
	l, err := net.Listen("tcp", net.JoinHostPort(ip, s.port))
	if err != nil {
		t.Fatal(err)
	}
	_, s.port, _ = net.SplitHostPort(l.Addr().String())
	server := &http.Server{Handler: h, ReadHeaderTimeout: time.Minute}
	go server.Serve(l)
	t.Cleanup(func() { _ = server.Close() })
}

func says(text string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, text) }
}

func (s *service) post() string {
	resp, err := s.client.Post("http://service:"+s.port, "text/plain", strings.NewReader("event"))
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	return string(text)
}

func TestAFailedAddressOfANameCostsAtMostOneRequest(t *testing.T) {
	for name, first := range map[string]http.HandlerFunc{
		"closed": nil,
		"frozen": func(_ http.ResponseWriter, r *http.Request) { _, _ = io.ReadAll(r.Body); <-r.Context().Done() },
		"broken": func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newService(t)
			s.ips.Store(&[]string{"127.0.0.2", "127.0.0.1"})
			s.serve(t, "127.0.0.1", says("good"))
			if first != nil {
				s.serve(t, "127.0.0.2", first)
			}
			s.post()
			if got := s.post(); got != "good" {
				t.Errorf("the second request got %q", got)
			}
		})
	}
}

func TestAKeptConnectionFollowsItsNameWithoutAnError(t *testing.T) {
	s := newService(t)
	s.serve(t, "127.0.0.1", says("old"))
	s.serve(t, "127.0.0.2", says("new"))
	for _, step := range []struct{ ip, want string }{{"127.0.0.1", "old"}, {"127.0.0.2", "new"}} {
		s.ips.Store(&[]string{step.ip})
		l := func() *lookup {
			a := s.resolver.answersOf("service")
			a.mu.Lock()
			defer a.mu.Unlock()
			return s.resolver.start(t.Context(), "service", a) // as after lookupAgain
		}()
		<-l.done
		if got := s.post(); got != step.want {
			t.Errorf("got %q, want %q", got, step.want)
		}
	}
}

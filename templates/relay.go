package templates

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"time"

	"github.com/remora-ha/remora/failover/model/phrase"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/internal/consulhttp"
	"github.com/remora-ha/remora/internal/host"
)

const (
	// mostBlocking limits the blocking queries of a template, because each occupies a connection.
	// Further values are read every pollEvery.
	mostBlocking = consulhttp.MaxConnections - 8
	pollEvery    = time.Second
)

// relay passes the requests of consul-template to the agents of Consul. The library accepts no
// transport, knows only one address, reads answers of any size, and panics in its own goroutines on
// some.
type relay struct {
	runner   *Runner
	address  string // of an abstract Unix socket
	server   *http.Server
	agents   []*consulhttp.Transport
	blocking chan struct{} // has one element for each blocking query
}

func (r *Runner) startRelay() (*relay, error) {
	x := &relay{runner: r, blocking: make(chan struct{}, mostBlocking)}
	for _, address := range r.cfg.Consul.Addresses {
		wire, err := consulhttp.New(address, r.cfg.Consul.Options)
		if err != nil {
			return nil, err
		}
		x.agents = append(x.agents, wire)
	}
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: "@remora-consul-" + rand.Text()})
	if err != nil {
		return nil, err
	}
	x.address = "unix://" + l.Addr().String()
	forward := &httputil.ReverseProxy{
		Transport: x, ErrorLog: log.New(io.Discard, "", 0),
		Rewrite: func(p *httputil.ProxyRequest) {
			p.Out.Header.Del("Authorization") // from the environment, and not meant for this Consul
			p.Out.Header.Set("X-Consul-Token", anonymous)
			if token := r.token(); token != "" {
				p.Out.Header.Set("X-Consul-Token", token)
			}
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			http.Error(w, strings.ReplaceAll(err.Error(), "\n", "; "), http.StatusBadGateway)
		},
	}
	x.server = &http.Server{Handler: forward, ReadHeaderTimeout: time.Minute, ErrorLog: forward.ErrorLog}
	go x.server.Serve(ownConnections{l}) //nolint:errcheck // it ends with close
	return x, nil
}

// RoundTrip tries each agent once, and begins with the one after the last that has failed.
func (x *relay) RoundTrip(r *http.Request) (*http.Response, error) {
	isBlocking := r.URL.Query().Get("index") != ""
	if isBlocking {
		select {
		case x.blocking <- struct{}{}:
			defer func() { <-x.blocking }()
		default:
			async.Sleep(r.Context(), pollEvery)
			isBlocking = false
		}
	}
	var errs []error
	first := int(x.runner.agent.Load())
	for i := range x.agents {
		n := (first + i) % len(x.agents)
		// After a failure the data may be those of a new store, which may never reach the index.
		resp, err := x.ask(x.agents[n], r, isBlocking && i == 0)
		if err == nil || r.Context().Err() != nil {
			return resp, err
		}
		x.runner.agent.CompareAndSwap(int32(n), int32((n+1)%len(x.agents)))
		errs = append(errs, fmt.Errorf("%s: %w", x.agents[n].URL(), err))
	}
	return nil, errors.Join(errs...)
}

// ask sends a request to one agent. Each answer without data from Consul is an error.
func (x *relay) ask(agent *consulhttp.Transport, r *http.Request, isBlocking bool) (*http.Response, error) {
	options := x.runner.cfg.Consul.Options
	ctx, cancel := context.WithTimeout(r.Context(), options.Limit(isBlocking))
	defer cancel()
	base, err := url.Parse(agent.URL())
	if err != nil {
		return nil, err
	}
	r = r.Clone(ctx)
	query := r.URL.Query()
	if query.Set("wait", options.Wait.String()); !isBlocking {
		query.Del("index")
		query.Del("wait")
	}
	r.URL.Path, r.URL.RawPath, r.URL.RawQuery = base.Path+r.URL.Path, "", query.Encode()
	resp, err := agent.RoundTrip(r)
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return nil, fmt.Errorf("the agent has not responded for %v", options.Limit(isBlocking))
	case err != nil:
		return nil, err
	case resp.StatusCode != http.StatusOK && resp.StatusCode != http.StatusNotFound:
		text, _ := io.ReadAll(resp.Body)
		return nil, fmt.Errorf("HTTP %d %q", resp.StatusCode, phrase.Clip(strings.TrimSpace(string(text)), quoteLimit))
	case strings.Contains(r.URL.Path, "/v1/kv/") && resp.Header.Get("X-Consul-Index") == "":
		return nil, errors.New("the response has no X-Consul-Index header, so this server is not a Consul server")
	}
	return resp, nil
}

func (x *relay) close() {
	_ = x.server.Close()
	for _, agent := range x.agents {
		agent.CloseIdleConnections()
	}
}

// ownConnections refuses other processes, because the relay adds the token to each request.
type ownConnections struct{ *net.UnixListener }

func (l ownConnections) Accept() (net.Conn, error) {
	for {
		conn, err := l.AcceptUnix()
		if err != nil {
			return nil, err
		}
		if host.IsOwn(conn) {
			return conn, nil
		}
		_ = conn.Close()
	}
}

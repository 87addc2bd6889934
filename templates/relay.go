package templates

import (
	"cmp"
	"crypto/rand"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"time"

	"github.com/remora-ha/remora/internal/consulhttp"
	"github.com/remora-ha/remora/internal/host"
)

// relay passes the requests of consul-template to Consul. The library accepts no transport, reads
// answers of any size, and panics in its own goroutines on some.
type relay struct {
	address string // of an abstract Unix socket
	server  *http.Server
	wire    *consulhttp.Transport
}

// transport returns a new transport to Consul.
func (r *Runner) transport() (*consulhttp.Transport, error) {
	t := r.cfg.Consul.TLS
	return consulhttp.New(cmp.Or(r.cfg.Consul.Address, DefaultAddress), t.Enabled, consulhttp.TLS{CAFile: t.CAFile,
		CertFile: t.CertFile, KeyFile: t.KeyFile, ServerName: t.ServerName, Insecure: t.Insecure}, 30*time.Second)
}

func (r *Runner) startRelay() (*relay, error) {
	wire, err := r.transport()
	if err != nil {
		return nil, err
	}
	target, err := url.Parse(wire.URL())
	if err != nil {
		return nil, err
	}
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: "@remora-consul-" + rand.Text()})
	if err != nil {
		return nil, err
	}
	x := &relay{address: "unix://" + l.Addr().String(), wire: wire}
	forward := &httputil.ReverseProxy{
		Transport: wire, ErrorLog: log.New(io.Discard, "", 0),
		Rewrite: func(p *httputil.ProxyRequest) {
			p.SetURL(target)
			p.Out.Header.Del("Authorization") // from the environment, and not meant for this Consul
			p.Out.Header.Set("X-Consul-Token", cmp.Or(r.token(), anonymous))
		},
		ModifyResponse: func(resp *http.Response) error {
			resp.Header.Del("Location") // consul-template would follow it
			return nil
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			http.Error(w, wire.URL()+": "+err.Error(), http.StatusBadGateway)
		},
	}
	x.server = &http.Server{Handler: forward, ReadHeaderTimeout: time.Minute, ErrorLog: forward.ErrorLog}
	go x.server.Serve(ownConnections{l}) //nolint:errcheck // it ends with close
	return x, nil
}

func (x *relay) close() {
	_ = x.server.Close()
	x.wire.CloseIdleConnections()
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

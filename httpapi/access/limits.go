package access

import (
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/remora-ha/remora/internal/host"
)

// The limits of every port of a sidecar. See also handshakeTime.
const (
	// maxUnauthenticated is how many connections without a certificate each listener accepts at the
	// same time.
	maxUnauthenticated = 1000
	maxHeader          = 32 << 10 // bytes
	headerTime         = 5 * time.Second
	// BodyTime is how long a server waits for the body of a request.
	BodyTime = 10 * time.Second
	// answerTime limits an answer, unless its handler sets another deadline.
	answerTime = 30 * time.Second
	idleTime   = 2 * time.Minute
)

// connectionLimit returns maxUnauthenticated, or less if the process may open only few files. Each
// of at most two listeners may use a quarter of them.
func connectionLimit() int {
	limit, err := host.MaxOpenFiles()
	if err != nil {
		return maxUnauthenticated / 10
	}
	return int(min(limit/4, maxUnauthenticated))
}

// Serve serves HTTP on a listener, with limits for connections, headers and times. The channel has
// room for one error, and gets the one with which the server ends.
func (f *Fleet) Serve(inner net.Listener, handler http.Handler) (*http.Server, chan error) {
	server := &http.Server{
		// ReadTimeout would also end a request that has arrived, and waits for its answer.
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.ContentLength != 0 {
				_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(BodyTime)) // the next read fails too
			}
			handler.ServeHTTP(w, r)
		}),
		ReadHeaderTimeout: headerTime, WriteTimeout: answerTime, IdleTimeout: idleTime, MaxHeaderBytes: maxHeader,
		ConnContext: ConnContext, ErrorLog: slog.NewLogLogger(f.log.Handler(), slog.LevelDebug),
	}
	ended, listener := make(chan error, 1), f.Listen(inner, "api", false, connectionLimit())
	go func() { ended <- server.Serve(listener) }()
	return server, ended
}

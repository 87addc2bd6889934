package access

import (
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"
)

// lines contains the messages of a log.
type lines chan string

func (l lines) Write(b []byte) (int, error) {
	l <- string(b)
	return len(b), nil
}

// Load balancers connect every few seconds to check the port. Some of them end the connection with
// a reset.
func TestPortChecksAreNotLogged(t *testing.T) {
	log := make(lines, 10)
	f, err := New(Settings{Node: "n1", Members: []Member{{Name: "n1"}}, Method: Method{Secret: secretA}},
		slog.New(slog.NewTextHandler(log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	inner := listenLocal(t)
	l := f.Listen(inner, "test", true, 10)
	defer l.Close()
	connect := func() *net.TCPConn {
		c, err := net.Dial("tcp", inner.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		return c.(*net.TCPConn)
	}
	for i := range 20 {
		c := connect()
		_ = c.SetLinger(-(i % 2)) // 0 causes a reset
		_ = c.Close()
	}
	// The last connection is logged.
	if _, err := io.WriteString(connect(), "GET / HTTP/1.1\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	select {
	case line := <-log:
		if !strings.Contains(line, "does not look like a TLS handshake") || strings.Contains(line, "repeated") {
			t.Error(line)
		}
	case <-time.After(5 * time.Second):
		t.Error("nothing was logged")
	}
}

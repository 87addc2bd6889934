package proxysql

import (
	"context"
	"errors"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
)

// While a ProxySQL is frozen, the system accepts connections for it until the queue is full. Then
// connecting fails in another way, but the caller must always get the same answer.
func TestFrozenProxyAlwaysTimesOut(t *testing.T) {
	const timeout = 50 * time.Millisecond
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer func() { _ = l.Close() }()
	raw, err := l.(*net.TCPListener).SyscallConn()
	must(t, err)
	must(t, raw.Control(func(fd uintptr) { err = syscall.Listen(int(fd), 1) }))
	must(t, err)
	a := New(Config{Addr: l.Addr().String(), User: "u", Password: "p", Timeout: timeout}, nil, nil)
	defer a.Close()
	for range 20 {
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		_, err := a.Status(ctx, route(1, "db1:3306", topology.Open), tens)
		cancel()
		if !errors.Is(err, ErrUnreachable) || !errors.Is(err, context.DeadlineExceeded) {
			t.Fatal(err)
		}
	}
}

package proxysql

import (
	"context"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/test/fakeserver"
	"github.com/remora-ha/remora/test/lab"
)

// FuzzProxySQL replaces one answer of the admin interface during each kind of operation.
func FuzzProxySQL(f *testing.F) {
	for request := range uint8(70) {
		f.Add(request, fakeserver.Table(1, "-1"))
	}
	f.Add(uint8(1), fakeserver.Packet(1, "\xfe\xff\xff\xff\xff\xff\xff\xff\x7f"))
	f.Add(uint8(1), fakeserver.Packet(1, "\x00"))
	f.Add(uint8(6), fakeserver.Table(13, "m"))
	p := startProxy(f, true)
	f.Fuzz(func(t *testing.T, request uint8, answer []byte) {
		reset(t, p)
		a := New(Config{Addr: string(fakeserver.Relay(t, p.AdminAddr, int(request), answer)), User: lab.AdminUser.Name,
			Password: lab.AdminUser.Password}, nil, nil)
		defer a.Close()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		r, hg := route(1, "db1:3306", topology.Open), tens
		fakeserver.Harmless(t, func() {
			_, _ = a.Apply(ctx, r, hg)
			_, _ = a.Status(ctx, r, hg)
			_, _ = a.AllowSessionMoves(ctx, "main", true)
			_, _ = a.AllowSessionMoves(ctx, "main", false)
			_, _ = a.EndSessions(ctx, hg, "")
			_, _ = a.Layout(ctx)
			a.Examine(ctx)
			_, _ = a.Release(ctx, r, hg, true)
		})
	})
}

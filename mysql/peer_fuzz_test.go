package mysql

import (
	"context"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/mysql/probe"
	"github.com/remora-ha/remora/test/fakeserver"
)

// FuzzServer replaces one answer of a replica while Remora reads, tests and promotes it.
func FuzzServer(f *testing.F) {
	for request := range uint8(48) {
		f.Add(request, fakeserver.Table(1+int(request%2), "-1"))
	}
	f.Add(uint8(2), fakeserver.Packet(1, "\xfe\xff\xff\xff\xff\xff\xff\xff\x7f"))
	f.Fuzz(func(t *testing.T, request uint8, answer []byte) {
		addr := fakeserver.Relay(t, simulated(t, 1).Clusters()[0].Instances[1].Addr, int(request), answer)
		ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
		defer cancel()
		prober, servers := probe.New(addr, endpointConfig().Complete(), "n1", nil), NewServers(endpointConfig().Complete(),
			nil)
		defer prober.Close()
		defer servers.Close()
		fakeserver.Harmless(t, func() {
			prober.Probe(ctx)
			servers.Test(ctx, addr, true)
			_ = servers.Do(ctx, model.Step{Kind: model.Promote, Target: addr})
			_, _ = servers.WriteHeartbeat(ctx, addr, "main", 1, 0)
		})
	})
}

package mysql

import (
	"context"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/probe"
	"github.com/remora-ha/remora/test/fakeserver"
)

// floatingAddress passes each new connection to the address in target.
func floatingAddress(t *testing.T, target *atomic.Value) topology.Addr {
	return fakeserver.Serve(t, func(c net.Conn, _ <-chan struct{}) {
		server, err := net.Dial("tcp", target.Load().(string))
		if err != nil {
			return
		}
		defer server.Close()
		go func() { _, _ = io.Copy(c, server) }()
		_, _ = io.Copy(server, c)
	})
}

func TestKeptSessionsFollowAnAddressToAnotherServer(t *testing.T) {
	instances := simulated(t, 1).Clusters()[0].Instances
	var target atomic.Value
	target.Store(instances[1].Addr)
	addr := floatingAddress(t, &target)
	ctx, cancel := context.WithTimeout(t.Context(), testLimit)
	defer cancel()
	p, servers := probe.New(addr, endpointConfig().Complete(), "n1", nil), NewServers(endpointConfig().Complete(), nil)
	defer p.Close()
	defer servers.Close()
	before := p.Probe(ctx).State.ID()
	if err := servers.Lock(ctx, addr, time.Time{}); err != nil {
		t.Fatal(err)
	}

	servers.Login(ctx, addr, false)
	if !servers.held.isOpenSince(addr, time.Time{}) {
		t.Fatal("a login to the same server has ended a kept session")
	}

	target.Store(instances[2].Addr)
	servers.Login(ctx, addr, false)
	if p.Ping(ctx).State.ID() == before {
		t.Error("the prober still reads the old server")
	}
	if kept := servers.held.take(addr); kept != nil {
		kept.Close()
		t.Error("the next step would change the old server")
	}
}

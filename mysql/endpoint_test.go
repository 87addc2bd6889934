package mysql

import (
	"context"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/probe"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/test/endpoints"
)

// simulated starts simulated servers: a primary and two replicas for each cluster.
func simulated(tb testing.TB, clusters int) *endpoints.Fleet {
	tb.Helper()
	sizes := make([]int, clusters)
	for i := range sizes {
		sizes[i] = 3
	}
	f, err := endpoints.Start(sizes)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = f.Close() })
	return f
}

func endpointConfig() session.Config {
	return session.Config{User: "remora", Password: "secret", ReplicationUser: "repl", ReplicationPassword: "secret"}
}

// The simulated servers must support all statements that Remora sends to real ones in a failover.
func TestEndpointsAreReadAndActedOnLikeServers(t *testing.T) {
	f := simulated(t, 1)
	c := f.Clusters()[0]
	primary, next, other := c.Instances[0], c.Instances[1], c.Instances[2]
	f.Write(7)
	ctx, cancel := context.WithTimeout(context.Background(), testLimit)
	defer cancel()
	p := probe.New(topology.Addr(next.Addr), endpointConfig().Complete(), "n1", nil)
	defer p.Close()
	st := p.Probe(ctx).State
	if st == nil || st.Source() == nil || st.Source().IO != topology.ThreadYes || st.Writable() ||
		st.Source().HeartbeatPeriod.D() != 500*time.Millisecond ||
		!st.HasApplied(st.Source().Received) || st.Executed.Empty() {
		t.Fatalf("the replica: %+v", st)
	}
	servers := NewServers(endpointConfig().Complete(), nil)
	defer servers.Close()
	do := func(s model.Step) {
		t.Helper()
		if err := servers.Do(ctx, s); err != nil {
			t.Fatal(err)
		}
	}
	primary.Kill()
	if src := p.Probe(ctx).State.Source(); src.IO != topology.ThreadConnecting || src.IOErrno == 0 {
		t.Errorf("the replica of a dead source: %+v", src)
	}
	do(model.Step{Kind: model.StopReceiving, Target: topology.Addr(next.Addr), Source: topology.Addr(primary.Addr)})
	do(model.Step{Kind: model.ApplyRelayLog, Target: topology.Addr(next.Addr)})
	do(model.Step{Kind: model.Promote, Target: topology.Addr(next.Addr)})
	do(model.Step{Kind: model.Repoint, Target: topology.Addr(other.Addr), Source: topology.Addr(next.Addr)})
	primary.Revive()
	do(model.Step{Kind: model.Repoint, Target: topology.Addr(primary.Addr), Source: topology.Addr(next.Addr)})
	do(model.Step{Kind: model.SetReadOnly, Target: topology.Addr(next.Addr)})
	do(model.Step{Kind: model.SetWritable, Target: topology.Addr(next.Addr)})
	if !next.Writable() || other.Writable() || primary.Source() != next.Addr || other.Source() != next.Addr {
		t.Errorf("after the failover: writable %t, %s follows %s, %s follows %s", next.Writable(), primary.Addr,
			primary.Source(), other.Addr, other.Source())
	}
	for _, text := range f.Unknown() {
		t.Errorf("no endpoint understands %s", text)
	}
}

// BenchmarkProbeOfAnEndpoint reads a replica with changing GTIDs and counters over one connection.
func BenchmarkProbeOfAnEndpoint(b *testing.B) {
	f := simulated(b, 1)
	p := probe.New(topology.Addr(f.Clusters()[0].Instances[1].Addr), endpointConfig().Complete(), "n1", nil)
	defer p.Close()
	ctx := context.Background()
	if v := p.Probe(ctx); v.Reach != topology.Answered {
		b.Fatalf("%+v", v)
	}
	before := f.Counts()
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		if i%3 == 0 {
			f.Write(1)
		}
		if v := p.Probe(ctx); v.Reach != topology.Answered {
			b.Fatalf("%+v", v)
		}
	}
	after := f.Counts()
	b.ReportMetric(float64(after.Out-before.Out+after.In-before.In)/float64(after.Readings-before.Readings), "wire-B/op")
}

// Ping must not read the state if the server answers. Otherwise it must return the reason.
func TestPingDoesNotReadTheState(t *testing.T) {
	f := simulated(t, 1)
	in := f.Clusters()[0].Instances[0]
	ctx, cancel := context.WithTimeout(context.Background(), testLimit)
	defer cancel()
	p := probe.New(topology.Addr(in.Addr), endpointConfig().Complete(), "n1", nil)
	defer p.Close()
	first := p.Ping(ctx)
	if first.Reach != topology.Answered || first.State == nil || f.Counts().Readings != 1 {
		t.Fatalf("the first ping reads: %+v", first)
	}
	if v := p.Ping(ctx); v.Reach != topology.Answered || v.State != first.State || !v.StateAt.Equal(first.StateAt) ||
		!v.At.After(first.At) || f.Counts().Readings != 1 {
		t.Errorf("after %d readings a ping says %+v", f.Counts().Readings, v)
	}
	if v := p.Probe(ctx); v.Reach != topology.Answered || !v.StateAt.After(first.StateAt) {
		t.Errorf("what follows a ping on its connection is read as %+v", v)
	}
	in.Kill()
	if v := p.Ping(ctx); v.Reach != topology.Refused || v.Failures != 1 {
		t.Errorf("a ping of a dead server: %+v", v)
	}
	in.Revive()
	if v := p.Ping(ctx); v.Reach != topology.Answered || v.Failures != 0 || !v.StateAt.After(first.StateAt) {
		t.Errorf("a server that is back is read: %+v", v)
	}
}

// BenchmarkPingOfAnEndpoint sends pings over one connection.
func BenchmarkPingOfAnEndpoint(b *testing.B) {
	f := simulated(b, 1)
	p := probe.New(topology.Addr(f.Clusters()[0].Instances[0].Addr), endpointConfig().Complete(), "n1", nil)
	defer p.Close()
	b.ReportAllocs()
	for b.Loop() {
		if v := p.Ping(context.Background()); v.Reach != topology.Answered {
			b.Fatalf("%+v", v)
		}
	}
}

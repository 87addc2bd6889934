package mysql

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/test/lab"
)

// relay passes connections to a server. It counts requests, and can hold one back. It never closes
// a connection to the server, like a network that loses the reset.
type relay struct {
	addr     topology.Addr
	requests atomic.Int32
	texts    sync.Map // of the requests, by their numbers
	holds    string   // a request with this text waits for release
	holding  chan struct{}
	release  chan struct{}
	// sawReadingApplier is true if an answer has shown an applier that reads its relay log. An idle
	// applier of MySQL does that for a moment, and a step must then look again.
	sawReadingApplier atomic.Bool
}

// Write looks at an answer of the server.
func (r *relay) Write(answer []byte) (int, error) {
	if bytes.Contains(answer, []byte("Reading event from the relay log")) {
		r.sawReadingApplier.Store(true)
	}
	return len(answer), nil
}

// relayConfig lets a relay read the requests.
func relayConfig() session.Config {
	cfg := testConfig()
	cfg.TLS.Mode = session.TLSOff
	return cfg
}

func startRelay(t *testing.T, to *lab.Server, holds string) *relay {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	r := &relay{addr: topology.Addr(l.Addr().String()), holds: holds, holding: make(chan struct{}),
		release: make(chan struct{})}
	var running sync.WaitGroup
	context.AfterFunc(t.Context(), func() { l.Close() })
	t.Cleanup(running.Wait)
	running.Go(func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			server, err := net.Dial("tcp", to.Addr)
			if err != nil {
				client.Close()
				continue
			}
			context.AfterFunc(t.Context(), func() { client.Close(); server.Close() })
			running.Go(func() { _, _ = io.Copy(client, io.TeeReader(server, r)) })
			running.Go(func() { r.forward(t.Context(), client, server) })
		}
	})
	return r
}

func (r *relay) forward(ctx context.Context, client, server net.Conn) {
	for b := make([]byte, 1<<16); ; {
		n, err := client.Read(b)
		if err != nil {
			return
		}
		if r.texts.Store(r.requests.Add(1), string(b[:n])); r.holds != "" && strings.Contains(string(b[:n]), r.holds) {
			close(r.holding)
			select {
			case <-r.release:
			case <-ctx.Done():
			}
		}
		_, _ = server.Write(b[:n]) // the server may have ended the session
	}
}

// expect checks the number of requests since there were `before`.
func (r *relay) expect(t *testing.T, what string, before, want int32) {
	t.Helper()
	got, mayNeedMore := r.requests.Load()-before, r.sawReadingApplier.Swap(false)
	if got == want || (got > want && mayNeedMore) {
		return
	}
	for n := range got {
		text, _ := r.texts.Load(before + n + 1)
		t.Logf("request %d: %.300q", n+1, text)
	}
	t.Errorf("%s needs %d requests instead of %d", what, got, want)
}

func executorWithResults(t *testing.T) (*Servers, *session.Config) {
	cfg := relayConfig()
	cfg.Results, cfg.KillAfter = &session.Results{}, topology.Duration(testLimit) // a busy machine adds no request
	s := NewServers(cfg.Complete(), nil)
	t.Cleanup(s.Close)
	return s, s.cfg
}

// Clients wait for each of these requests. docs/internals/round-trips.md explains them.
func TestTheRequestsOfASwitchoverAndAFailover(t *testing.T) {
	top := startReplication(t, lab.Spec{Server: lab.ServerOptions{SemiSync: true}})
	ctx, old, next, other := testContext(t), top.Servers[0], top.Servers[1], top.Servers[2]
	s, cfg := executorWithResults(t)
	relays := map[*lab.Server]*relay{}
	for _, server := range top.Servers {
		relays[server] = startRelay(t, server, "")
		must(t, s.Lock(ctx, relays[server].addr, time.Now()))
	}
	count := func(server *lab.Server, step model.Step, want int32) {
		t.Helper()
		r := relays[server]
		step.Target, step.Limits = r.addr, model.Limits{NeedsEvidence: true, KeepsClients: true}
		before := r.requests.Load()
		must(t, s.Do(ctx, step))
		r.expect(t, string(step.Kind), before, want)
		if !cfg.Results.HasReading(r.addr) {
			t.Errorf("%s does not end with a reading", step.Kind)
		}
	}
	count(old, model.Step{Kind: model.SetReadOnly, GracePeriod: topology.Duration(time.Second), ProxiesAreIdle: true}, 2)
	all := look(t, old).Executed
	for _, replica := range []*lab.Server{next, other} {
		eventually(t, "the replica catches up", func() (bool, string) { return look(t, replica).HasApplied(all), "it lags" })
	}
	count(next, model.Step{Kind: model.CatchUp, Until: all}, 1)
	count(other, model.Step{Kind: model.StopReceiving, Source: addr(old)}, 2)
	reader, err := next.DB().BeginTx(ctx, nil)
	must(t, err)
	defer func() { _ = reader.Rollback() }()
	_, err = reader.ExecContext(ctx, "HANDLER lab.writes OPEN") // a table in use
	must(t, err)
	count(next, model.Step{Kind: model.Promote, Events: &topology.Events{},
		SemiSync: &model.SemiSyncPlan{Source: true, Replica: true}}, 4)

	// The replica starts with the second request. Later ones only watch it connect.
	held := startRelay(t, other, "START ")
	must(t, s.Lock(ctx, held.addr, time.Now()))
	before, done := held.requests.Load(), make(chan error)
	go func() { done <- s.Do(ctx, model.Step{Kind: model.Repoint, Target: held.addr, Source: addr(next)}) }()
	<-held.holding
	held.expect(t, "the start of a replica", before, 2)
	close(held.release)
	must(t, <-done)
}

func TestABatchOfAFormerLeaderDoesNotRunLate(t *testing.T) {
	top := startReplication(t, lab.Spec{})
	ctx, primary, replica := testContext(t), top.Servers[0], top.Servers[1]
	for _, delay := range []string{"by the network", "by a pause of the leader"} {
		delayed := ""
		if delay == "by the network" {
			delayed = "START "
		}
		r := startRelay(t, replica, delayed)
		former, _ := executorWithResults(t)
		must(t, former.Lock(ctx, r.addr, time.Now()))
		if r.holds == "" {
			pause := sync.OnceFunc(func() { close(r.holding); <-r.release })
			former.Confirm = func(context.Context) error { pause(); return nil }
		}
		bounded, cancel := context.WithCancel(ctx)
		done := make(chan error)
		go func() {
			done <- former.Do(bounded, model.Step{Kind: model.Repoint, Target: r.addr, Source: addr(top.Servers[2])})
		}()
		<-r.holding

		next, _ := executorWithResults(t)
		must(t, next.Lock(ctx, addr(replica), time.Now()))
		before, receiver := r.requests.Load(), look(t, replica).Source().IO
		close(r.release)
		eventually(t, "the batch has left", func() (bool, string) {
			return r.holds != "" || r.requests.Load() > before, "it has not"
		})
		must(t, next.Do(ctx, model.Step{Kind: model.CatchUp, Target: addr(replica), Until: look(t, primary).Executed}))
		cancel()
		if err := <-done; err == nil {
			t.Errorf("delayed %s, the step succeeded", delay)
		}
		if src := look(t, replica).Source(); src.Addr != addr(primary) || src.IO != receiver {
			t.Errorf("delayed %s, the batch ran: %+v", delay, src)
		}
		next.Close()
	}
}

// A session that has the lock but no quorum round must not send batches. Without the lock, each
// statement has its own check.
func TestABatchNeedsTheLockAndALaterQuorumRound(t *testing.T) {
	top := startReplication(t, lab.Spec{})
	ctx, replica := testContext(t), top.Servers[1]
	s, _ := executorWithResults(t)
	s.Verify = func(context.Context) error { return errors.New("deposed") }
	if err := s.Lock(ctx, addr(replica), time.Now()); err == nil || s.held.take(addr(replica)) != nil {
		t.Errorf("a deposed leader keeps a session: %v", err)
	}
	holder, _ := executorWithResults(t)
	must(t, holder.Lock(ctx, addr(replica), time.Now()))
	checks := 0
	s.Confirm = func(context.Context) error { checks++; return nil }
	must(t, s.Do(ctx, model.Step{Kind: model.Repoint, Target: addr(replica), Source: addr(top.Servers[2])}))
	if checks < 3 {
		t.Errorf("%d checks for stop, change and start", checks)
	}
}

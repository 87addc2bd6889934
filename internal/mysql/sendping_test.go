package mysql

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/mysql/sqltext"
	"github.com/remora-ha/remora/test/lab"
)

// awaitPong waits for the answer to SendPing.
func awaitPong(t *testing.T, p *Prober) (sent time.Time) {
	t.Helper()
	must(t, lab.Eventually(testContext(t), "the answer to a ping", time.Millisecond, func() (ok bool, _ string) {
		sent, ok = p.PongReceived()
		return ok, ""
	}))
	return sent
}

// The answer to a ping is received without a waiting goroutine, and does not affect the next query.
func TestAPingIsAnsweredWithoutAWait(t *testing.T) {
	s := alone(t, lab.ServerOptions{})
	p, broke := prober(t, addr(s), testConfig())
	if _, ok := p.PongReceived(); p.SendPing() || ok {
		t.Error("a ping was sent without a connection")
	}
	first := probeWithin(t, p, testLimit)
	began := time.Now()
	for range 3 {
		if !p.SendPing() {
			t.Fatal("no ping was sent to a server that answers")
		}
		if p.SendPing() {
			t.Error("another ping was sent before the answer")
		}
		if sent := awaitPong(t, p); sent.Before(began) {
			t.Errorf("an answer to a ping that was sent at %s", sent)
		}
		if _, ok := p.PongReceived(); ok {
			t.Error("two answers to one ping")
		}
	}
	p.SendPing()
	if v := probeWithin(t, p, testLimit); v.Reach != topology.Answered || !v.StateAt.After(first.StateAt) {
		t.Errorf("a probe after a ping: %+v", v)
	}
	read := p.stateAt
	p.SendPing()
	ctx := testContext(t)
	if v := p.Ping(ctx); v.Reach != topology.Answered || !v.StateAt.Equal(read) {
		t.Errorf("a second ping: %+v", v)
	}

	must(t, s.Freeze())
	if !p.SendPing() {
		t.Error("no ping was sent to a server that has just frozen")
	}
	bounded, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
	defer cancel()
	if v := p.Ping(bounded); v.Reach != topology.TimedOut || v.Failures != 1 {
		t.Errorf("a frozen server is waited for: %+v", v)
	}
	if _, ok := p.PongReceived(); ok || p.SendPing() {
		t.Error("a frozen server has answered, or another ping was sent over a closed connection")
	}
	must(t, s.Thaw())
	if v := probeWithin(t, p, testLimit); v.Reach != topology.Answered {
		t.Fatalf("after the thaw: %+v", v)
	}
	p.SendPing()
	must(t, s.Kill())
	<-broke
	if v := p.Ping(ctx); v.Reach != topology.Refused {
		t.Errorf("a killed server after a ping: %+v", v)
	}
	if _, ok := p.PongReceived(); ok {
		t.Error("a killed server has answered")
	}
}

// SendPing refuses if the account may not read everything, or another probe is running.
func TestWhenNoPingIsSent(t *testing.T) {
	s := alone(t, lab.ServerOptions{})
	p, _ := prober(t, addr(s), testConfig())
	must(t, lab.Eventually(testContext(t), "the server answers", time.Millisecond, func() (bool, string) {
		v := probeWithin(t, p, testLimit)
		return v.Reach == topology.Answered, v.Error
	}))
	p.session.denied = map[string]error{"something": sqltext.ErrMalformed}
	if p.SendPing() {
		t.Error("a ping was sent although each view has to name the missing privilege")
	}
	p.session.denied = nil
	<-p.turn
	if p.SendPing() {
		t.Error("a ping was sent during another probe")
	}
	p.turn <- struct{}{}
	if !p.SendPing() {
		t.Error("no ping was sent afterwards")
	}
	awaitPong(t, p)
}

// After the login, a kept connection does not use the driver any more. Reading the state, single
// queries after a denied one, and the end of the connection must still work.
func TestAKeptConnectionHasNoDriver(t *testing.T) {
	s := alone(t, lab.ServerOptions{})
	ctx := testContext(t)
	conn, err := dial(ctx, addr(s), rootConfig().Complete())
	must(t, err)
	defer conn.Close()
	aborted := func() string {
		results, err := conn.Query(ctx, "SHOW GLOBAL STATUS LIKE 'Aborted_clients'")
		must(t, err)
		return results[0].First()["Value"]
	}
	before := aborted()
	p, broke := prober(t, addr(s), testConfig())
	probeWithin(t, p, testLimit)
	id := p.session.ID
	results, err := p.session.Query(ctx, "SELECT CONNECTION_ID() AS id; SELECT 2 AS two")
	if err != nil || len(results) != 2 || results[0].First().Integer("id") != int(id) || results[1].First()["two"] != "2" {
		t.Errorf("asked without the driver, connection %d says %v: %v", id, results, err)
	}
	if v := probeWithin(t, p, testLimit); v.Reach != topology.Answered || p.session.ID != id {
		t.Errorf("the next reading is over connection %d and not %d: %+v", p.session.ID, id, v)
	}
	p.Close()
	must(t, lab.Eventually(ctx, "the end of the connection", 10*time.Millisecond, func() (bool, string) {
		results, err := conn.Query(ctx, fmt.Sprintf("SELECT COUNT(*) AS n FROM information_schema.processlist"+
			" WHERE id = %d", id))
		return err == nil && results[0].First()["n"] == "0", fmt.Sprint(results, err)
	}))
	if after := aborted(); after != before {
		t.Errorf("the server counts %s connections that ended without a word, and %s before", after, before)
	}
	select {
	case <-broke:
		t.Error("its end is told as a break")
	default:
	}
}

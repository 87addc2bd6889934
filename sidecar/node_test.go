package sidecar

import (
	"context"
	"errors"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/proxysql"
	"github.com/remora-ha/remora/sidecar/proxy"
	"github.com/remora-ha/remora/test/fake"
)

func TestNothingIsAcknowledgedBeforeThereIsAPrimary(t *testing.T) {
	f := newFollower()
	f.SetTerm(f.newTerm(1))
	var refused *api.RefusedError
	if err := f.Acknowledge(t.Context(), "main", api.AcknowledgeRequest{By: "ana"}); !errors.As(err, &refused) ||
		!strings.Contains(refused.Message, "has no primary yet") {
		t.Errorf("the refusal is %v", err)
	}
	f.routed(t)
	err := f.Downtime(t.Context(), "main", api.DowntimeRequest{Server: fake.B, For: topology.Duration(time.Hour),
		By: "ana"})
	if err != nil {
		t.Errorf("with a primary: %v", err)
	}
}

// busyProxy has a session that executed its last statement just before AllowSessionMoves and
// releases its connection some time later.
type busyProxy struct {
	*fake.Proxy
	refuses bool
	rests   time.Duration
	eased   time.Time
}

func (p *busyProxy) AllowSessionMoves(context.Context, string, bool) (bool, error) {
	p.eased = time.Now()
	return !p.refuses, nil
}

func (p *busyProxy) AttachedSessions(context.Context, proxysql.Hostgroups) ([]proxysql.AttachedSession, error) {
	if since := time.Since(p.eased); since < p.rests {
		return []proxysql.AttachedSession{{ID: 1, IsIdle: true, Since: since}}, nil
	}
	return nil, nil
}

// wakingProxy has a session that inserted before AllowSessionMoves, rests, and then executes
// statements at a fixed pace. The fifth one releases its connection. As in ProxySQL, the clock of
// the process list advances only with a statement, and once a second.
type wakingProxy struct {
	busyProxy
	pace, statement time.Duration
}

func (p *wakingProxy) released() time.Duration { return p.rests + 4*p.pace + p.statement }

func (p *wakingProxy) AttachedSessions(context.Context, proxysql.Hostgroups) ([]proxysql.AttachedSession, error) {
	passed := time.Since(p.eased)
	if passed < p.rests {
		return []proxysql.AttachedSession{{ID: 1, IsIdle: true, Since: passed.Truncate(time.Second)}}, nil
	}
	isExecuting := (passed-p.rests)%p.pace < p.statement
	if !isExecuting && passed >= p.released() {
		return nil, nil
	}
	return []proxysql.AttachedSession{{ID: 1, IsIdle: !isExecuting}}, nil
}

func TestAProxyIsNotPreparedWhileASessionThatHasWokenUpKeepsItsConnection(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for range 300 {
		pace := time.Millisecond + time.Duration(random.Int64N(int64(400*time.Millisecond)))
		session := &wakingProxy{pace: pace, statement: time.Duration(random.Int64N(int64(pace)))}
		session.rests = time.Duration(random.IntN(2)) * time.Duration(random.Int64N(int64(9*time.Second)))
		synctest.Test(t, func(t *testing.T) {
			f := newFollower()
			f.Ports.Proxy = session
			f.build()
			began := time.Now()
			if err := f.PrepareProxy(t.Context(), peer.PrepareRequest{Cluster: "main"}); err != nil {
				t.Fatal(err)
			}
			if took := time.Since(began); took < session.released() || took > session.rests+3*time.Second {
				t.Errorf("%+v: the connection was released after %v, but the preparation took %v", session,
					session.released(), took)
			}
		})
	}
}

// A switchover waits until sessions can change servers, but not forever.
func TestAProxyIsPrepared(t *testing.T) {
	for name, c := range map[string]struct {
		proxy       busyProxy
		least, most time.Duration
	}{
		"no session stays":     {busyProxy{}, 0, proxy.PinnedSessionsInterval},
		"one for 0.3 seconds":  {busyProxy{rests: 300 * time.Millisecond}, 300 * time.Millisecond, proxy.MaxSessionWait},
		"one for four seconds": {busyProxy{rests: 4 * time.Second}, 4 * time.Second, 4*time.Second + proxy.PinnedSessionsInterval},
		"one in a transaction": {busyProxy{rests: time.Hour}, proxy.MaxSessionWait, proxy.MaxSessionWait +
			proxy.PinnedSessionsInterval},
		"it may not be set": {busyProxy{refuses: true, rests: time.Hour}, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFollower()
				f.Ports.Proxy = &c.proxy
				f.build()
				began := time.Now()
				if err := f.PrepareProxy(t.Context(), peer.PrepareRequest{Cluster: "main"}); err != nil {
					t.Fatal(err)
				}
				if took := time.Since(began); took < c.least || took > c.most {
					t.Errorf("it took %v", took)
				}
				// Another proxy may need the longest possible time.
				async.Sleep(t.Context(), time.Until(began.Add(proxy.MaxSessionWait+time.Second)))
				if !f.Local.Preparing.IsPreparing("main") {
					t.Error("the proxy is set back before the switchover begins")
				}
				async.Sleep(t.Context(), proxy.PreparationTimeout)
				if f.Local.Preparing.IsPreparing("main") {
					t.Error("the proxy is not set back though no switchover began")
				}
			})
		})
	}
}

func TestAPausedProxyWaitsForTransactions(t *testing.T) {
	for name, c := range map[string]struct {
		proxy       busyProxy
		least, most time.Duration
	}{
		"none":                   {busyProxy{}, 0, 0},
		"one for 0.3 s":          {busyProxy{rests: 300 * time.Millisecond}, 300 * time.Millisecond, 310 * time.Millisecond},
		"one for an hour":        {busyProxy{rests: time.Hour}, time.Second, 1010 * time.Millisecond},
		"perhaps only an insert": {busyProxy{refuses: true, rests: time.Hour}, 200 * time.Millisecond, 210 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFollower()
				f.Ports.Proxy = &c.proxy
				f.build()
				rests := c.proxy.rests
				c.proxy.rests = 0
				if err := f.PrepareProxy(t.Context(), peer.PrepareRequest{Cluster: "main"}); err != nil {
					t.Fatal(err)
				}
				c.proxy.eased, c.proxy.rests = time.Now(), rests
				began := time.Now()
				r := peer.PrepareRequest{Cluster: "main", Transactions: topology.Duration(time.Second)}
				if err := f.PrepareProxy(t.Context(), r); err != nil {
					t.Fatal(err)
				}
				if took := time.Since(began); took < c.least || took > c.most {
					t.Errorf("it took %v", took)
				}
			})
		})
	}
}

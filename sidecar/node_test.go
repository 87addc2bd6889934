package sidecar

import (
	"context"
	"errors"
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
	f.setTerm(f.newTerm(1))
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

func (p *busyProxy) CountPinnedSessions(_ context.Context, _ proxysql.Hostgroups, idle time.Duration) (int, error) {
	if since := time.Since(p.eased); since < p.rests && since >= idle {
		return 1, nil
	}
	return 0, nil
}

// wakingProxy has a session that inserted before AllowSessionMoves, rests, and then executes a
// statement at a fixed pace. The fifth one releases its connection.
type wakingProxy struct {
	busyProxy
	pace time.Duration
}

func (p *wakingProxy) CountPinnedSessions(_ context.Context, _ proxysql.Hostgroups, idle time.Duration) (int, error) {
	awake := time.Since(p.eased) - p.rests
	if (awake < 0 && time.Since(p.eased) >= idle) || (awake >= 0 && awake < 4*p.pace && awake%p.pace >= idle) {
		return 1, nil
	}
	return 0, nil
}

func TestAProxyIsNotPreparedWhileASessionThatHasWokenUpKeepsItsConnection(t *testing.T) {
	for rests := time.Duration(0); rests < 10*time.Second; rests += 330 * time.Millisecond {
		for _, pace := range []time.Duration{10 * time.Millisecond, 50 * time.Millisecond, 90 * time.Millisecond} {
			synctest.Test(t, func(t *testing.T) {
				f := newFollower()
				f.ports.Proxy = &wakingProxy{busyProxy{rests: rests}, pace}
				f.build()
				began := time.Now()
				if err := f.PrepareProxy(t.Context(), peer.PrepareRequest{Cluster: "main"}); err != nil {
					t.Fatal(err)
				}
				if took, released := time.Since(began), rests+4*pace; took < released || took > released+time.Second {
					t.Errorf("the connection was released after %v, but the preparation took %v", released, took)
				}
			})
		}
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
		"one in a transaction": {busyProxy{rests: time.Hour}, proxy.MaxSessionWait, proxy.MaxSessionWait + proxy.PinnedSessionsInterval},
		"it may not be set":    {busyProxy{refuses: true, rests: time.Hour}, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFollower()
				f.ports.Proxy = &c.proxy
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
				if !f.local.Preparing.IsPreparing("main") {
					t.Error("the proxy is set back before the switchover begins")
				}
				async.Sleep(t.Context(), proxy.PreparationTimeout)
				if f.local.Preparing.IsPreparing("main") {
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
		"none":                     {busyProxy{}, 0, 0},
		"one for 0.3 s":            {busyProxy{rests: 300 * time.Millisecond}, 300 * time.Millisecond, 310 * time.Millisecond},
		"one for an hour":          {busyProxy{rests: time.Hour}, time.Second, 1010 * time.Millisecond},
		"sessions stay after work": {busyProxy{refuses: true, rests: time.Hour}, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFollower()
				f.ports.Proxy = &c.proxy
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

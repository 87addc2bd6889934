package overview

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/server"
)

// examined is a healthy cluster, or one with a problem.
func examined(name, cause string) Cluster {
	c := model.Input{Snapshot: topology.Snapshot{Cluster: name, Route: topology.Route{Writer: "a:3306", Epoch: 7},
		Servers: []topology.Server{{Addr: "a:3306"}, {Addr: "b:3306", Reach: topology.Up, State: &topology.State{
			Sources: []topology.Source{{Addr: "a:3306", IO: topology.ThreadYes, SQL: topology.ThreadYes}}}}},
		Proxies: []topology.Proxy{{Node: "n1", Epoch: 7, Seen: time.Unix(1, 0)},
			{Node: "n2", Epoch: 7, Seen: time.Unix(1, 0)}},
	}}
	v := model.Examination{State: model.StateHealthy, Writes: model.Writes{Possible: model.WritesPossible}}
	if cause != "" {
		v.State, v.Writes = model.StateWriterDown, model.Writes{Possible: model.WritesImpossible, Cause: cause}
		c.Snapshot.Proxies[1].Epoch, c.Snapshot.TakenAt = 6, time.Unix(1, 0)
		c.Snapshot.Proxies[0].Hung = true
	}
	return Of(assess.Of(&c), &v)
}

// fleet is an Overview of a term that ends with the test.
type fleet struct {
	*Overview
	mu    sync.Mutex // for nodes
	nodes []api.NodeStatus
	ended chan struct{}
}

func newFleet(clusters ...string) *fleet {
	f := &fleet{nodes: []api.NodeStatus{{Name: "n1", Role: "leader"}, {Name: "n2", Role: "follower"}},
		ended: make(chan struct{})}
	f.Overview = New(clusters, func() api.Fleet {
		f.mu.Lock()
		defer f.mu.Unlock()
		return api.Fleet{Node: "n1", Leader: "n1", Term: 3, TakenAt: time.Now(), Nodes: slices.Clone(f.nodes)}
	}, f.ended)
	return f
}

// next returns the next event of a feed, or "" if there is none in a while.
func next[T any](t *testing.T, f server.Feed, after uint64, wait time.Duration) (data T, m server.Message) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), wait)
	defer cancel()
	m, err := f.Next(ctx, after)
	if errors.Is(err, context.DeadlineExceeded) {
		return data, m
	}
	if err == nil {
		err = json.Unmarshal(m.Data, &data)
	}
	if err != nil {
		t.Fatal(err)
	}
	return data, m
}

func TestTheRowNamesTheDataCenterOfThePrimary(t *testing.T) {
	c := model.Input{Snapshot: topology.Snapshot{Cluster: "main", Route: topology.Route{Writer: "a:3306"}}}
	c.Policy.Servers = []policy.ServerRule{{Match: "a:*", DataCenter: "east"}}
	if got := Of(assess.Of(&c), &model.Examination{}).Row.DataCenter; got != "east" {
		t.Errorf("the row names data center %q", got)
	}
}

func names(rows []api.ClusterRow) string {
	var list []string
	for _, r := range rows {
		list = append(list, r.Name)
	}
	return fmt.Sprint(list)
}

func TestAStreamGetsEverythingAndThenOnlyChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newFleet("c1", "c2", "c3")
		for _, name := range []string{"c1", "c2", "c3"} {
			o.Set(examined(name, ""))
		}
		fast, slow := o.Follow(), o.Follow()
		all, first := next[api.Fleet](t, fast, 0, time.Second)
		if first.Event != "fleet" || names(all.Clusters) != "[c1 c2 c3]" ||
			all.Availability.Headline != "Clients can write in all 3 clusters" || all.Nodes[1].ProxyState != api.ProxyCurrent {
			t.Errorf("%s %+v", first.Event, all)
		}
		next[api.Fleet](t, slow, 0, time.Second)
		if _, m := next[api.FleetChange](t, fast, first.Version, time.Minute); m.Event != "" {
			t.Errorf("nothing changed, and there is an event: %s", m.Data)
		}

		o.Set(examined("c2", "Primary a:3306 is dead."))
		o.Set(examined("c3", ""))
		began := time.Now()
		change, second := next[api.FleetChange](t, fast, first.Version, time.Second)
		if took := time.Since(began); took > 100*time.Millisecond || second.Event != "change" ||
			names(change.Clusters) != "[c2]" || change.Availability.Cluster != "c2" ||
			change.Nodes[1].ProxyState != api.ProxyBehind ||
			change.Nodes[0].ProxyState != api.ProxyUnknown || change.Nodes[0].ProxyFault != "not responding" {
			t.Errorf("%s after %s: %s", second.Event, took, second.Data)
		}

		o.Set(examined("c1", "Primary a:3306 is dead. It has not responded for 1.2s."))
		change, third := next[api.FleetChange](t, fast, second.Version, time.Second)
		if names(change.Clusters) != "[c1]" || change.Nodes != nil || change.Availability.More != 1 {
			t.Errorf("%s", third.Data)
		}
		o.Set(examined("c1", "Primary a:3306 is dead. It has not responded for 1.3s."))
		if _, m := next[api.FleetChange](t, fast, third.Version, time.Second); m.Event != "" {
			t.Errorf("only a duration changed, and there is an event: %s", m.Data)
		}
		change, m := next[api.FleetChange](t, slow, first.Version, time.Second)
		if len(change.Clusters) != 2 || change.Nodes == nil {
			t.Errorf("a slow stream gets %s", m.Data)
		}

		o.mu.Lock()
		o.nodes[1].Role = "silent"
		o.mu.Unlock()
		if change, m := next[api.FleetChange](t, fast, third.Version, time.Second); len(change.Clusters) != 0 ||
			len(change.Nodes) != 2 || change.Nodes[1].ProxyFault != topology.SidecarSilent {
			t.Errorf("a node is silent: %s", m.Data)
		}

		fast.Close()
		fast.Close()
		close(o.ended)
		if _, err := slow.Next(t.Context(), 0); !errors.Is(err, api.ErrNotLeader) {
			t.Errorf("after the end of the term: %v", err)
		}
		slow.Close()
	})
}

// Without this, each change of the leader would show all clusters as unknown.
func TestTheFirstAnswerWaitsForTheFirstExaminations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newFleet("c1", "c2")
		defer close(o.ended)
		o.Set(examined("c1", ""))
		time.AfterFunc(300*time.Millisecond, func() { o.Set(examined("c2", "")) })
		if f := o.Fleet(t.Context()); f.Availability.Possible != model.WritesPossible {
			t.Errorf("%+v", f)
		}
		late := newFleet("c1", "c2")
		defer close(late.ended)
		late.Set(examined("c1", ""))
		began := time.Now()
		if f := late.Fleet(t.Context()); f.Availability.Cluster != "c2" ||
			f.Availability.Possible != model.WritesUnknown ||
			time.Since(began) != firstCycles {
			t.Errorf("after %s: %+v", time.Since(began), f)
		}
	})
}

// BenchmarkChange measures what one changed cluster of 3,000 costs with 200 streams.
func BenchmarkChange(b *testing.B) {
	var all []string
	for i := range 3000 {
		all = append(all, fmt.Sprintf("c%04d", i))
	}
	o := newFleet(all...)
	defer close(o.ended)
	for _, name := range all {
		o.Set(examined(name, ""))
	}
	variants := []Cluster{examined("c0007", "Primary a:3306 is dead."), examined("c0007", "")}
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		o.Set(variants[i%2])
		o.mu.Lock()
		after := o.version
		o.nextVersion()
		o.mu.Unlock()
		for range 200 {
			if m, err := o.message(after); err != nil || len(m.Data) == 0 {
				b.Fatal(err)
			}
		}
	}
}

// BenchmarkUnchanged measures what the overview adds to a cycle in which nothing changed.
func BenchmarkUnchanged(b *testing.B) {
	o := newFleet("c1")
	defer close(o.ended)
	o.Set(examined("c1", ""))
	b.ReportAllocs()
	for b.Loop() {
		o.Set(examined("c1", ""))
	}
}

func TestAProxyIsNotBehindWhileItsRouteIsNew(t *testing.T) {
	for age, want := range map[time.Duration]api.ProxyState{0: api.ProxyApplying, time.Second: api.ProxyBehind} {
		var c model.Input
		c.FirstSeen.Route = time.Unix(1, 0)
		c.Snapshot.TakenAt = c.FirstSeen.Route.Add(age)
		if got := stateOf(assess.Of(&c), &topology.Proxy{Epoch: 6, Seen: c.Snapshot.TakenAt}, 7); got != want {
			t.Errorf("after %s, the proxy is %s", age, got)
		}
	}
}

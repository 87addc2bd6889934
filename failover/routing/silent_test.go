package routing_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/test/scene"
)

func TestTheServersThatConfirmARoute(t *testing.T) {
	listing := func(b *scene.Builder, names ...string) *scene.Builder {
		for n := range b.Case.Snapshot.Proxies {
			b.Case.Snapshot.Proxies[n].StoredEpoch = scene.RouteEpoch
		}
		for _, name := range names {
			b.Case.Snapshot.Route.Replication = append(b.Case.Snapshot.Route.Replication, topology.ListedServer{Addr: scene.At(name)})
		}
		return b
	}
	for name, c := range map[string]struct {
		b    *scene.Builder
		want string
	}{
		"all replicas": {listing(scene.Three()), "a< b<a c<a"},
		"a chain": {listing(scene.Primary("a").Replica("b").Replica("c", scene.Under("b"))),
			"a< b<a c<b"},
		"no dead replica":                 {listing(scene.Three().Kill("c"), "a", "b", "c"), "a< b<a"},
		"no server without a source":      {listing(scene.Primary("a").Replica("b").Orphan("c")), "a< b<a"},
		"nothing less for a silent proxy": {listing(scene.Three().Kill("c"), "a", "b", "c").SilentProxy(), "a< b<a c<a"},
	} {
		var words []string
		for _, l := range routing.ReplicationOf(assess.Of(&c.b.Case), scene.At("a")) {
			words = append(words, l.Addr.Host()+"<"+l.Source.Host())
		}
		if got := strings.Join(words, " "); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

// The leader can fail during this failover or the next one, and its proxy is silent then.
func TestAFailoverListsANewReplica(t *testing.T) {
	b := scene.Three().Kill("a")
	b.Case.Snapshot.Route.Replication = []topology.ListedServer{{Addr: scene.At("a")}, {Addr: scene.At("b")}}
	if listed := routing.RouteTo(b.Begin().Assessed(), scene.At("b")).Listed(); !slices.Contains(listed, scene.At("c")) {
		t.Errorf("the new route lists %v", listed)
	}
}

func TestNamesInTheProxies(t *testing.T) {
	b := scene.Three()
	found := map[topology.Addr]topology.Addr{"b.example:3306": scene.At("b"), "127.0.0.1:3306": scene.At("c"),
		"other:3306": ""}
	for name := range found {
		b.ProxyOf("s2").Rows = append(b.ProxyOf("s2").Rows, topology.Row{Name: name, Weight: 7})
	}
	want := []topology.Row{{Name: "b.example:3306", Server: scene.At("b"), Weight: 7}}
	b.Case.Snapshot.Route.Rows = routing.RowsOf(&b.Case.Snapshot, found)
	if !slices.Equal(b.Case.Snapshot.Route.Rows,
		want) {
		t.Errorf("the rows are %+v", b.Case.Snapshot.Route.Rows)
	}
	if got := routing.RowsOf(&b.Case.Snapshot, nil); !slices.Equal(got, want) {
		t.Errorf("while nothing answers at the name, the rows are %+v", got)
	}
}

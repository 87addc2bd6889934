package decision

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/failover/topology"
)

const leaseTime = 2500 * time.Millisecond

// silentProxy makes s2 silent. Every route that its proxy may hold lists the given servers.
func (b *build) silentProxy(listed ...string) *build {
	p := b.proxyOf("s2")
	p.Silent, p.LeaseExpired, p.CanConfirm, b.c.LeaseTime = true, true, true, topology.Duration(leaseTime)
	for _, name := range listed {
		b.c.Promotable = append(b.c.Promotable, at(name))
	}
	return b
}

func TestASilentProxyMustNoticeThePromotion(t *testing.T) {
	b := three().silentProxy("a", "b", "c").kill("a").begin().acknowledge().until(t, failover.Detach)
	b.c.FirstSeen.Detached = b.c.Snapshot.TakenAt
	if first := b.pass(leaseTime - time.Millisecond).first(); first.Act != failover.CloseProxies ||
		!strings.Contains(first.Reason, "no sidecar is reporting from s2") {
		t.Errorf("before its last confirmation has expired: %s (%s)", first, first.Reason)
	}
	if first := b.pass(time.Millisecond).first(); first.Act != failover.Promote {
		t.Errorf("afterwards: %s (%s)", first, first.Reason)
	}
}

func TestOnlyAProxyThatCanStillWriteDelaysAFailover(t *testing.T) {
	confirmedFenced := three().silentProxy()
	confirmedFenced.proxyOf("s2").CanConfirm = false
	for name, b := range map[string]*build{
		"all proxies report":         three().kill("a").begin().acknowledge(),
		"the durability fence holds": three().semiSync(1).silentProxy("a", "b", "c").kill("a").begin().acknowledge().stop("b", "c"),
		"the proxy is stopped":       confirmedFenced.kill("a").begin().acknowledge(),
	} {
		if steps := fmt.Sprint(plan.Remaining(b.assessed())); strings.Contains(steps, "detach") {
			t.Errorf("%s: %s", name, steps)
		}
	}
}

func TestOnlyAReplicaThatASilentProxyKnowsIsPromoted(t *testing.T) {
	if d := decide(three().silentProxy("a", "c").kill("a")); d.Intent == nil || d.Intent.To != at("c") {
		t.Errorf("with one listed replica: %s", d.Message)
	}
	if d := decide(three().silentProxy("a").kill("a")); d.Intent != nil ||
		!strings.Contains(fmt.Sprint(d.Refusals), "no sidecar is reporting from s2") {
		t.Errorf("without a listed replica: %s; %v", d.Message, d.Refusals)
	}
}

func TestTheServersThatConfirmARoute(t *testing.T) {
	listing := func(b *build, names ...string) *build {
		for n := range b.c.Snapshot.Proxies {
			b.c.Snapshot.Proxies[n].StoredEpoch = routeEpoch
		}
		for _, name := range names {
			b.c.Snapshot.Route.Replication = append(b.c.Snapshot.Route.Replication, topology.Link{Addr: at(name)})
		}
		return b
	}
	for name, c := range map[string]struct {
		b    *build
		want string
	}{
		"all replicas":                    {listing(three()), "a< b<a c<a"},
		"a chain":                         {listing(primary("a").replica("b").replica("c", under("b"))), "a< b<a c<b"},
		"no dead replica":                 {listing(three().kill("c"), "a", "b", "c"), "a< b<a"},
		"no server without a source":      {listing(primary("a").replica("b").orphan("c")), "a< b<a"},
		"nothing less for a silent proxy": {listing(three().kill("c"), "a", "b", "c").silentProxy(), "a< b<a c<a"},
	} {
		var words []string
		for _, l := range routing.ReplicationOf(assess.Of(&c.b.c), at("a")) {
			words = append(words, l.Addr.Host()+"<"+l.Source.Host())
		}
		if got := strings.Join(words, " "); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

// The leader can fail during this failover or the next one, and its proxy is silent then.
func TestAFailoverAvoidsANewReplicaAndListsIt(t *testing.T) {
	b := three().kill("a")
	b.c.Promotable = []topology.Addr{at("a"), at("c")}
	b.c.Snapshot.Route.Replication = []topology.Link{{Addr: at("a")}, {Addr: at("c")}}
	if to := b.begin().c.Intent.To; to != at("c") {
		t.Errorf("the target is %s", to)
	}
	if listed := routing.RouteTo(b.assessed(), at("c")).Listed(); !slices.Contains(listed, at("b")) {
		t.Errorf("the new route lists %v", listed)
	}
}

func TestNamesInTheProxies(t *testing.T) {
	b := three()
	found := map[topology.Addr]topology.Addr{"b.example:3306": at("b"), "127.0.0.1:3306": at("c"), "other:3306": ""}
	for name := range found {
		b.proxyOf("s2").Rows = append(b.proxyOf("s2").Rows, topology.Row{Name: name, Weight: 7})
	}
	want := []topology.Row{{Name: "b.example:3306", Server: at("b"), Weight: 7}}
	if b.c.Snapshot.Route.Rows = routing.RowsOf(&b.c.Snapshot, found); !slices.Equal(b.c.Snapshot.Route.Rows, want) {
		t.Errorf("the rows are %+v", b.c.Snapshot.Route.Rows)
	}
	if got := routing.RowsOf(&b.c.Snapshot, nil); !slices.Equal(got, want) {
		t.Errorf("while nothing answers at the name, the rows are %+v", got)
	}
}

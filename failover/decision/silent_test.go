package decision

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/guard"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/xslices"
)

const leaseTime = 2500 * time.Millisecond

// silentProxy makes s2 silent. Every route that its proxy may hold lists the given servers.
func (b *build) silentProxy(listed ...string) *build {
	p := b.proxyOf("s2")
	p.Silent, p.LeaseExpired, p.CanConfirm, b.c.LeaseTime = true, true, true, topology.Duration(leaseTime)
	for _, name := range listed {
		b.c.Promotable, b.c.EverListed = append(b.c.Promotable, at(name)), append(b.c.EverListed, at(name))
	}
	return b
}

func TestASilentProxyMustNoticeThePromotion(t *testing.T) {
	b := three().silentProxy("a", "b", "c").kill("a").begin().acknowledge().until(t, failover.Repoint)
	b.c.FirstSeen.Sources = map[topology.Addr]time.Time{
		at("b"): b.c.Snapshot.TakenAt.Add(-time.Second), at("c"): b.c.Snapshot.TakenAt}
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

func TestAFailoverPreventsAMajorityForTheOldRoute(t *testing.T) {
	five := func() *build { return three().replica("d").replica("e") }
	perhaps := func(b *build, name string) *build { b.c.EverListed = append(b.c.EverListed, at(name)); return b }
	for name, c := range map[string]struct {
		b    *build
		want string // the steps before the wait; empty: refused
	}{
		"two servers":       {primary("a").replica("b").silentProxy("a", "b"), "detach b:3306"},
		"three servers":     {three().silentProxy("a", "b", "c"), "detach b:3306; repoint c:3306 to b:3306"},
		"four servers":      {three().replica("d").silentProxy("a", "b", "c", "d"), "detach b:3306; repoint c:3306 to b:3306"},
		"a new replica":     {perhaps(three().silentProxy("a", "c"), "b"), "detach b:3306; repoint c:3306 to b:3306"},
		"a chain":           {primary("a").replica("b").replica("c", under("b")).silentProxy("a", "b", "c"), "detach b:3306"},
		"a dead replica":    {three().silentProxy("a", "b", "c").kill("c"), ""},
		"it is unlisted":    {three().silentProxy("a", "b").kill("c"), "detach b:3306"},
		"it may be listed":  {perhaps(three().silentProxy("a", "b").kill("c"), "c"), ""},
		"no replica listed": {three().silentProxy("a"), ""},
		"one of five is dead": {five().silentProxy("a", "b", "c", "d", "e").kill("c"),
			"detach b:3306; repoint d:3306 to b:3306, repoint e:3306 to b:3306"},
		"a diverged replica": {primary("a").replica("b").replica("c", has("0-1-90", "0-1-90,0-3-91")).
			silentProxy("a", "b", "c"), "detach b:3306; detach c:3306"},
	} {
		d := decide(c.b.kill("a"))
		if d.Intent == nil {
			if c.want != "" || !strings.Contains(fmt.Sprint(d.Refusals), "no sidecar is reporting from s2") {
				t.Errorf("%s: %s; %v", name, d.Message, d.Refusals)
			}
			continue
		}
		var stages []string
		for _, stage := range plan.Remaining(c.b.begin().acknowledge().assessed()) {
			if stage[0].Act == failover.CloseProxies {
				break
			}
			if stage[0].Act != failover.Drain {
				stages = append(stages, strings.Join(xslices.Map(stage, failover.Step.String), ", "))
			}
		}
		if got := strings.Join(stages, "; "); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

// confirming lists a with its replicas b and c in the route, which the proxy of s2 has too.
func (b *build) confirming() *build {
	b.c.Snapshot.Route.Replication = []topology.Link{{Addr: at("a")}, {Addr: at("b"), Source: at("a")},
		{Addr: at("c"), Source: at("a")}}
	return b.silentProxy("a", "b", "c")
}

func TestTheStatusKnowsWhenASilentProxyIsClosed(t *testing.T) {
	outdated := three().confirming()
	outdated.proxyOf("s2").Writer = at("c")
	for name, c := range map[string]struct {
		b    *build
		want failover.Possible
	}{
		"one replica is dead":    {three().confirming().kill("c"), failover.WritesUnknown},
		"both replicas are dead": {three().confirming().kill("b", "c"), failover.WritesPartly},
		"it missed a failover":   {outdated, failover.WritesPartly},
	} {
		w := diagnosis.ClientWrites(c.b.assessed())
		if w.Possible != c.want || strings.Contains(w.Cause, "probably blocks writes") != (c.want == failover.WritesPartly) {
			t.Errorf("%s: %s (%s)", name, w.Possible, w.Cause)
		}
	}
}

func TestAStepSaysThatItClosesASilentProxy(t *testing.T) {
	detach := failover.Step{Act: failover.Detach, Target: at("b")}
	for name, c := range map[string]struct {
		b    *build
		step failover.Step
		want bool
	}{
		"a majority remains": {three().confirming(), detach, false},
		"the last replica":   {three().confirming().kill("c"), detach, true},
		"a clone":            {three().confirming().kill("c"), failover.Step{Act: failover.Clone, Target: at("b"), Source: at("a")}, true},
		"a move":             {three().confirming(), failover.Step{Act: failover.Repoint, Target: at("b"), Source: at("c")}, false},
		"a promotion":        {three().confirming(), failover.Step{Act: failover.Promote, Target: at("b")}, true},
		"all report":         {three().kill("c"), detach, false},
	} {
		step, _ := guard.Check(c.b.assessed(), c.step, guard.Consent{})
		if got := strings.Contains(fmt.Sprint(step.Effects), "ProxySQL on s2 block writes"); got != c.want {
			t.Errorf("%s: %v", name, step.Effects)
		}
	}
}

// The leader can fail during this failover or the next one, and its proxy is silent then.
func TestAFailoverListsANewReplica(t *testing.T) {
	b := three().kill("a")
	b.c.Snapshot.Route.Replication = []topology.Link{{Addr: at("a")}, {Addr: at("b")}}
	if listed := routing.RouteTo(b.begin().assessed(), at("b")).Listed(); !slices.Contains(listed, at("c")) {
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

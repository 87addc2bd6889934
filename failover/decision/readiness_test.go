package decision

import (
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

func TestReadiness(t *testing.T) {
	tested := func(name string, found failover.ServerTest) func(*build) {
		return func(b *build) {
			found.Instance, found.At, found.Rehearsed.At = at(name), noon, noon
			b.c.ServerTests[strings.Index("abc", name)] = found
		}
	}
	expired := failover.ServerTest{Failure: "x509: certificate has expired"}
	both := func(found failover.ServerTest) func(*build) {
		return func(b *build) { tested("b", found)(b); tested("c", found)(b) }
	}
	expires := func(in time.Duration) func(*build) {
		return tested("b", failover.ServerTest{Rehearsed: failover.Rehearsed{
			Expiries: []failover.Expiry{{Subject: "the password of repl", At: noon.Add(in)}}}})
	}
	unfenced := func(b *build) {
		p := &b.c.Snapshot.Proxies[0]
		p.Silent, p.Hung, p.OutlastsLease, p.Agent = true, true, true, true
	}
	async := func(b *build) { b.c.Policy.Durability = policy.Async }
	hook := func(h failover.BlockingHook) func(*build) {
		h.Name = "hook before_failover 1"
		return func(b *build) { b.c.BlockingHooks = []failover.BlockingHook{h} }
	}
	for name, tt := range map[string]struct {
		change   func(*build)
		want     failover.ReadinessLevel
		words    string
		warnings int
	}{
		"semi_sync":  {func(*build) {}, failover.ReadyWithoutLoss, "ready, without loss", 0},
		"async":      {async, failover.ReadyWithLoss, "ready, but can lose transactions", 0},
		"not tested": {func(b *build) { b.c.ServerTests = b.c.ServerTests[:2] }, failover.ReadinessUnknown, "", 0},
		"manual":     {func(b *build) { b.c.Policy.Failover = policy.Manual }, failover.ReadinessOff, "manual", 0},
		"no replica": {func(b *build) { b.kill("b", "c") }, failover.NotReady, "cannot read", 0},

		"new connections fail":              {both(expired), failover.NotReady, "certificate has expired", 0},
		"they fail where commits wait":      {tested("c", expired), failover.NotReady, "new connection to c:3306", 0},
		"they fail only on the primary":     {tested("a", expired), failover.ReadyWithoutLoss, "", 0},
		"the replication account is locked": {both(failover.ServerTest{Replication: "locked"}), failover.NotReady, "locked", 0},
		"a password expires in a week":      {expires(7 * 24 * time.Hour), failover.ReadyWithoutLoss, "", 1},
		"a password expires in a month":     {expires(30 * 24 * time.Hour), failover.ReadyWithoutLoss, "", 0},

		"an acknowledger does not apply": {func(b *build) {
			b.replica("d", threads(topology.ThreadYes, topology.ThreadNo)).semiSync(1).
				test("d", failover.ServerTest{Rehearsed: failover.Rehearsed{At: noon}})
		},
			failover.ReadyWithoutLoss, "", 1},
		"a backup locks both replicas": {both(failover.ServerTest{Write: "a lock", IsLocked: true}), failover.ReadyWithoutLoss, "", 1},
		"writes fail on both replicas": {both(failover.ServerTest{Write: "disk full"}), failover.NotReady, "disk full", 0},
		"an application has other rights": {func(b *build) {
			b.c.Snapshot.Proxies[0].Users = []string{"app"}
			for n := range b.c.ServerTests {
				b.c.ServerTests[n].Rehearsed.Rights = map[string]uint16{"app": uint16(min(n, 1)), "other": uint16(n)}
			}
		}, failover.ReadyWithoutLoss, "", 1},
		"a proxy allows no connection": {func(b *build) {
			b.c.Snapshot.Proxies[0].Rows = []topology.Row{{Name: at("b"), Writer: true}}
		}, failover.NotReady, "no connection", 0},
		"a proxy cannot be fenced":            {func(b *build) { async(b); unfenced(b) }, failover.NotReady, "cannot fence", 0},
		"the durability fence replaces that":  {unfenced, failover.ReadyWithoutLoss, "", 0},
		"a hook has never run":                {hook(failover.BlockingHook{}), failover.ReadyWithoutLoss, "", 1},
		"a hook has failed":                   {hook(failover.BlockingHook{Error: "exit 1"}), failover.NotReady, "exit 1", 0},
		"a hook has succeeded":                {hook(failover.BlockingHook{HasSucceeded: true}), failover.ReadyWithoutLoss, "", 0},
		"the disk of a voter does not answer": {func(b *build) { b.leads("n1", "its disk hangs") }, failover.NotReady, "disk", 0},
	} {
		b := three().semiSync(1)
		for _, server := range []string{"a", "b", "c"} {
			b.test(server, failover.ServerTest{Rehearsed: failover.Rehearsed{At: noon}})
		}
		tt.change(b)
		if r := Examine(b.assessed()).Readiness; r.Level != tt.want || !strings.Contains(r.Message, tt.words) ||
			len(r.Warnings) != tt.warnings {
			t.Errorf("%s: %+v", name, r)
		}
	}
}

func TestAFailedRehearsalPreventsNoFailover(t *testing.T) {
	b := primary("a").replica("b").test("b", failover.ServerTest{Failure: "x509: certificate has expired"}).kill("a")
	if d := Examine(b.assessed()).Decision; d.Intent == nil {
		t.Error(d.Message)
	}
}

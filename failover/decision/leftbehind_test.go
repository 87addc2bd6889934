package decision

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
)

// left returns a cluster with semi-sync after a failover from a to b. Because of the durability
// fence, the failover did not wait for the proxy of s2. The old primary a has returned. It is
// read-only, as in its option file, and still waits for acknowledgements.
func left(change ...func(*build)) *build {
	b := primary("b").replica("c").orphan("a").semiSync(1)
	b.inst("b").State.SemiSync.Clients = 1
	b.last(&failover.Recovery{
		Intent: failover.Intent{ID: "main-9", Kind: failover.KindFailover, From: at("a"), To: at("b"),
			Epoch: routeEpoch - 1},
		Outcome: failover.Succeeded, To: at("b"), EndedAt: noon.Add(-time.Second),
	})
	s2 := b.proxyOf("s2")
	s2.Epoch, s2.Writer, s2.Silent, s2.Seen = routeEpoch-3, at("a"), true, noon.Add(-2*time.Second)
	for _, f := range change {
		f(b)
	}
	return b
}

func TestAnOldPrimaryStaysUnchangedWhileAProxyMaySendWrites(t *testing.T) {
	s2 := func(change func(*topology.Proxy)) func(*build) { return func(b *build) { change(b.proxyOf("s2")) } }
	semi := func(change func(*topology.SemiSync)) func(*build) { return func(b *build) { b.semi("a", change) } }
	const waits, joins, made = "", "repoint a:3306 to b:3306", "set semi-sync on a:3306 (wait for 1)"
	tests := []struct {
		name   string
		change func(*build)
		want   string // the repairs
	}{
		{"the lease of the proxy lasts", func(*build) {}, waits},
		{"the proxy hangs, and its sidecar answers", s2(func(p *topology.Proxy) { p.Silent, p.Hung, p.LedgerEpoch = false, true, routeEpoch }), waits},
		{"the sidecar closed the proxy, and may open it by an old ledger", s2(func(p *topology.Proxy) { p.Silent, p.Mode, p.Epoch, p.Writer = false, topology.Fenced, 0, "" }), waits},
		{"the proxy did not report in this term", s2(func(p *topology.Proxy) { *p = topology.Proxy{Node: "s2"} }), waits},
		{"the proxy ended, and its sidecar does not know of the failover", s2(func(p *topology.Proxy) { p.ProcessEnded = true }), waits},
		{"the next primary died too, and the proxy has neither route", func(b *build) { b.c.Last.Intent.From = at("d") }, waits},
		{"the old primary restarted without semi-sync", semi(func(s *topology.SemiSync) { *s = topology.SemiSync{} }), made},
		{"the old primary stops waiting for acknowledgements after a timeout", semi(func(s *topology.SemiSync) { s.Timeout = topology.Duration(10 * time.Second) }), made},
		{"the old primary does not wait if it has no replicas", semi(func(s *topology.SemiSync) { s.WaitsWithoutReplicas = false }), made},

		{"the lease of the proxy is over", s2(func(p *topology.Proxy) { p.LeaseExpired = true }), joins},
		{"the proxy acknowledged the failover", s2(func(p *topology.Proxy) { p.Epoch, p.Mode = routeEpoch-1, topology.Fenced }), joins},
		{"the proxy uses the new primary", s2(func(p *topology.Proxy) { p.Epoch, p.Writer = routeEpoch, at("b") }), joins},
		{"the proxy had the new route, and hangs now", s2(func(p *topology.Proxy) {
			p.Silent, p.Hung, p.Epoch, p.LastReadEpoch, p.Writer = false, true, 0, routeEpoch, ""
		}), joins},
		{"the proxy is missing only the newest readers", s2(func(p *topology.Proxy) { p.Epoch, p.Writer = routeEpoch-1, at("b") }), joins},
		{"the proxy ended, and its sidecar knows of the failover", s2(func(p *topology.Proxy) { p.ProcessEnded, p.LedgerEpoch = true, routeEpoch }), joins},
		{"the old primary has no semi-sync plugin", semi(func(s *topology.SemiSync) { *s = topology.SemiSync{NoSource: true} }), joins},
		{"the policy does not manage semi-sync", func(b *build) {
			b.semi("a", func(s *topology.SemiSync) { s.SourceEnabled = false })
			b.c.Policy.SemiSync.Manage = false
		}, joins},
		{"the policy is asynchronous", func(b *build) { b.c.Policy.Durability = policy.Async }, joins},
		{"there was no recovery", func(b *build) { b.c.Last, b.c.Records = nil, nil }, joins},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			b := left(tt.change)
			if got := failover.Stage(repair.Repairs(b.assessed())).String(); got != tt.want &&
				!(tt.want == joins && strings.HasPrefix(got, joins)) {
				t.Errorf("repairs are %q, want %q", got, tt.want)
			}
			said := ""
			for _, f := range diagnosis.Analyze(b.assessed()) {
				if f.Code == "RejoinWaits" {
					said += f.Message
				}
			}
			want := "a:3306 is not a replica of primary b:3306 yet: the proxy on s2 may still send writes to the old primary"
			if (tt.want != joins) != strings.Contains(said, want) {
				t.Errorf("the finding is %q", said)
			}
			_, refusal := repair.PlanRejoin(b.assessed(), failover.RejoinRequest{Instance: at("a")})
			asked := refusal != nil && refusal.Rule == "left_behind"
			if asked != (tt.want != joins) || asked && !strings.Contains(refusal.Remedy, "remora node confirm-fenced s2") {
				t.Errorf("an operator who asks is told %v", refusal)
			}
		})
	}
}

// In a ring, the old primary already replicates from the new one, but must still wait for
// acknowledgements. A clone would end that too.
func TestNoRepairEndsTheSemiSyncOfAnOldPrimary(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*build)
		then   string
	}{
		"a ring": {func(b *build) { b.inst("a").State.Sources = slices.Clone(b.inst("c").State.Sources) }, "set semi-sync on a:3306 (replica)"},
		"a clone": {func(b *build) {
			b.policy(func(p *policy.Policy) { p.Rejoin = policy.RejoinClone })
			has("", "0-1-105")(b, b.inst("a"))
			b.rescued("a", "0-1-105", "")
		}, "clone a:3306 from c:3306"},
	} {
		t.Run(name, func(t *testing.T) {
			b := left(tt.change)
			if got := failover.Stage(repair.Repairs(b.assessed())).String(); got != "" {
				t.Errorf("s2 may send writes to a, and yet: %s", got)
			}
			b.proxyOf("s2").LeaseExpired = true
			if got := failover.Stage(repair.Repairs(b.assessed())).String(); got != tt.then {
				t.Errorf("repairs are %q, want %q", got, tt.then)
			}
		})
	}
}

// The old primary returns before the failover has ended.
func TestAFailoverDoesNotRejoinAnOldPrimaryThatMayGetWrites(t *testing.T) {
	back := func(left bool) *build {
		b := stale().acknowledge().stop("b", "c")
		if !left {
			b.proxyOf("s2").LeaseExpired = true
		}
		a := b.inst("a")
		a.Reach, a.State.ReadOnly = topology.Up, true
		return b
	}
	rest := []string{"repoint c:3306 to b:3306", "promote b:3306"}
	expectPlan(t, plan.Remaining(assess.Of(&back(true).c)), append(rest, "route writes to b:3306", "finish")...)
	expectPlan(t, plan.Remaining(assess.Of(&back(false).c)),
		append(rest, "route writes to b:3306, repoint a:3306 to b:3306", "finish")...)

	b := back(true)
	for n := 0; b.c.Intent != nil && n < 10; n++ {
		stage := plan.Remaining(b.assessed())[0]
		if strings.Contains(stage.String(), "repoint a:3306") {
			t.Fatalf("s2 may send writes to a, and yet: %s", stage)
		}
		b.perform(stage)
		s2 := b.proxyOf("s2") // gets no new route
		s2.Epoch, s2.Writer = routeEpoch, at("a")
	}
}

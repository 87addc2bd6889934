package repair_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/explain/diagnosis"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/test/scene"
)

// left returns a cluster with semi-sync after a failover from a to b. Because of the durability
// fence, the failover did not wait for the proxy of s2. The old primary a has returned. It is
// read-only, as in its option file, and still waits for acknowledgements.
func left(change ...func(*scene.Builder)) *scene.Builder {
	b := scene.Primary("b").Replica("c").Orphan("a").SemiSync(1)
	b.Inst("b").State.SemiSync.Clients = 1
	b.Last(&model.Recovery{
		Intent: model.Intent{ID: "main-9", Kind: model.KindFailover, From: scene.At("a"), To: scene.At("b"),
			Epoch: scene.RouteEpoch - 1},
		Outcome: model.Succeeded, To: scene.At("b"), EndedAt: scene.Noon.Add(-time.Second),
	})
	s2 := b.ProxyOf("s2")
	s2.Epoch, s2.Writer, s2.Silent, s2.Seen = scene.RouteEpoch-3, scene.At("a"), true, scene.Noon.Add(-2*time.Second)
	for _, f := range change {
		f(b)
	}
	return b
}

func TestAnOldPrimaryStaysUnchangedWhileAProxyMaySendWrites(t *testing.T) {
	s2 := func(change func(*topology.Proxy)) func(*scene.Builder) {
		return func(b *scene.Builder) { change(b.ProxyOf("s2")) }
	}
	semi := func(change func(*topology.SemiSync)) func(*scene.Builder) {
		return func(b *scene.Builder) { b.ChangeSemiSync("a", change) }
	}
	const waits, joins, made = "", "repoint a:3306 to b:3306", "set semi-sync on a:3306 (wait for 1)"
	tests := []struct {
		name   string
		change func(*scene.Builder)
		want   string // the repairs
	}{
		{"the lease of the proxy lasts", func(*scene.Builder) {}, waits},
		{"the proxy hangs, and its sidecar answers", s2(func(p *topology.Proxy) {
			p.Silent, p.Hung, p.LedgerEpoch = false, true, scene.RouteEpoch
		}), waits},
		{"the sidecar closed the proxy, and may open it by an old ledger",
			s2(func(p *topology.Proxy) { p.Silent, p.Mode, p.Epoch, p.Writer = false, topology.Fenced, 0, "" }), waits},
		{"the proxy did not report in this term", s2(func(p *topology.Proxy) { *p = topology.Proxy{Node: "s2"} }), waits},
		{"the proxy ended, and its sidecar does not know of the failover",
			s2(func(p *topology.Proxy) { p.ProcessEnded = true }), waits},
		{"the next primary died too, and the proxy has neither route", func(b *scene.Builder) {
			b.Case.Last.Intent.From = scene.At("d")
		}, waits},
		{"the old primary restarted without semi-sync", semi(func(s *topology.SemiSync) { *s = topology.SemiSync{} }), made},
		{"the old primary stops waiting for acknowledgements after a timeout",
			semi(func(s *topology.SemiSync) { s.Timeout = topology.Duration(10 * time.Second) }), made},
		{"the old primary does not wait if it has no replicas",
			semi(func(s *topology.SemiSync) { s.WaitsWithoutReplicas = false }), made},

		{"the lease of the proxy is over", s2(func(p *topology.Proxy) { p.LeaseExpired = true }), joins},
		{"the proxy acknowledged the failover", s2(func(p *topology.Proxy) {
			p.Epoch, p.Mode = scene.RouteEpoch-1, topology.Fenced
		}), joins},
		{"the proxy uses the new primary", s2(func(p *topology.Proxy) {
			p.Epoch, p.Writer = scene.RouteEpoch, scene.At("b")
		}), joins},
		{"the proxy had the new route, and hangs now", s2(func(p *topology.Proxy) {
			p.Silent, p.Hung, p.Epoch, p.LastReadEpoch, p.Writer = false, true, 0, scene.RouteEpoch, ""
		}), joins},
		{"the proxy is missing only the newest readers", s2(func(p *topology.Proxy) {
			p.Epoch, p.Writer = scene.RouteEpoch-1, scene.At("b")
		}), joins},
		{"the proxy ended, and its sidecar knows of the failover",
			s2(func(p *topology.Proxy) { p.ProcessEnded, p.LedgerEpoch = true, scene.RouteEpoch }), joins},
		{"the old primary has no semi-sync plugin", semi(func(s *topology.SemiSync) {
			*s = topology.SemiSync{NoSource: true}
		}), joins},
		{"the policy does not manage semi-sync", func(b *scene.Builder) {
			b.ChangeSemiSync("a", func(s *topology.SemiSync) { s.SourceEnabled = false })
			b.Case.Policy.SemiSync.Manage = false
		}, joins},
		{"the policy is asynchronous", func(b *scene.Builder) { b.Case.Policy.Durability = policy.Async }, joins},
		{"there was no recovery", func(b *scene.Builder) { b.Case.Last, b.Case.Records = nil, nil }, joins},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			b := left(tt.change)
			if got := model.Stage(repair.Repairs(b.Assessed())).String(); got != tt.want &&
				!(tt.want == joins && strings.HasPrefix(got, joins)) {
				t.Errorf("repairs are %q, want %q", got, tt.want)
			}
			said := ""
			for _, f := range diagnosis.Analyze(b.Assessed()) {
				if f.Code == "RejoinWaits" {
					said += f.Message
				}
			}
			want := "a:3306 is not a replica of primary b:3306 yet: the proxy on s2 may still send writes to the old primary"
			if (tt.want != joins) != strings.Contains(said, want) {
				t.Errorf("the finding is %q", said)
			}
			_, refusal := repair.PlanRejoin(b.Assessed(), model.RejoinRequest{Server: scene.At("a")})
			asked := refusal != nil && refusal.Rule == "left_behind"
			if asked != (tt.want != joins) || (asked && !strings.Contains(refusal.Remedy, "remora node confirm-fenced s2")) {
				t.Errorf("an operator who asks is told %v", refusal)
			}
		})
	}
}

// In a ring, the old primary already replicates from the new one, but must still wait for
// acknowledgements. A clone would end that too.
func TestNoRepairEndsTheSemiSyncOfAnOldPrimary(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*scene.Builder)
		then   string
	}{
		"a ring": {func(b *scene.Builder) { b.Inst("a").State.Sources = slices.Clone(b.Inst("c").State.Sources) },
			"set semi-sync on a:3306 (replica)"},
		"a clone": {func(b *scene.Builder) {
			b.Policy(func(p *policy.Policy) { p.Rejoin = policy.RejoinClone })
			scene.Has("", "0-1-105")(b, b.Inst("a"))
			b.Rescued("a", "0-1-105", "").WithEvents()
		}, "clone a:3306 from c:3306"},
	} {
		t.Run(name, func(t *testing.T) {
			b := left(tt.change)
			if got := model.Stage(repair.Repairs(b.Assessed())).String(); got != "" {
				t.Errorf("s2 may send writes to a, and yet: %s", got)
			}
			b.ProxyOf("s2").LeaseExpired = true
			if got := model.Stage(repair.Repairs(b.Assessed())).String(); got != tt.then {
				t.Errorf("repairs are %q, want %q", got, tt.then)
			}
		})
	}
}

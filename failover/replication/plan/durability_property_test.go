package plan_test

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/plan"
	"github.com/remora-ha/remora/test/scene"
)

// The test compares the decision with the real state of the simulated servers, not with their
// readings.
func TestAStaleProxyIsLeftBehindOnlyWhenTooFewMightAcknowledge(t *testing.T) {
	left := 0
	check := func(t *rapid.T) {
		b := scene.Primary("a")
		areHealthy := rapid.Bool().Draw(t, "healthy replicas") // random ones rarely allow a failover
		for k := range rapid.IntRange(1, 4).Draw(t, "replicas") {
			if name := string(rune('b' + k)); areHealthy {
				b.Replica(name)
			} else {
				b.DrawReplica(t, name)
			}
		}
		if scene.OneOf(t, "flavor", false, true) {
			for n := range b.Case.Snapshot.Servers {
				b.Case.Snapshot.Servers[n].State.Flavor = "mysql"
			}
		}
		want := rapid.IntRange(1, 3).Draw(t, "wait count")
		b.SemiSync(want)
		b.Kill("a")
		if !b.Commit() {
			return
		}
		needed := b.Assessed().WaitCount(b.Assessed().Server(scene.At("a")))
		receives := map[topology.Addr]bool{} // really, or as far as it can be known
		for _, i := range b.Case.Snapshot.Servers {
			receives[i.Addr] = i.Addr != scene.At("a") &&
				(!i.Fresh() || (scene.Source(&i).Addr == scene.At("a") && scene.Source(&i).IO != topology.ThreadNo))
		}
		b.ProxyOf("s2").Silent = scene.OneOf(t, "silent", true, false)
		for round := range 30 {
			stages := plan.Remaining(b.Assessed())
			if stages == nil {
				return
			}
			for _, s := range stages[0] {
				if s.Kind == model.Promote || s.Kind == model.CommitRoute {
					might := 0
					for _, yes := range receives {
						if yes {
							might++
						}
					}
					if stuck := b.ProxyOf("s2"); !stuck.Satisfies(b.Case.Intent.Epoch) {
						left++
						if might >= needed {
							t.Fatalf("%s while %d might acknowledge what a writes and it waits for %d", s, might, needed)
						}
					}
				}
				if s.Kind == model.FenceProxies {
					acknowledge(b)
					p := b.ProxyOf("s2")
					p.Epoch, p.Mode = scene.RouteEpoch, topology.Open
					continue
				}
				if s.Optional && scene.OneOf(t, "fails", false, true) {
					continue
				}
				b.Effect(s)
				if s.Kind == model.StopReceiving || s.Kind == model.ApplyRelayLog || s.Kind == model.Repoint ||
					s.Kind == model.Promote {
					receives[s.Target] = false
				}
				if b.Case.Intent == nil || s.Kind == model.CommitRoute {
					return
				}
			}
			b.Pass(200 * time.Millisecond)
			again := scene.At(scene.OneOf(t, "restarts", "", "", "", "b", "c"))
			if round > 2 && receives[again] == false && b.Case.Snapshot.Server(again) != nil {
				if i := b.Case.Snapshot.Server(again); i.Fresh() && b.Case.Snapshot.ChannelTo(i, scene.At("a")) != nil {
					b.Case.Snapshot.ChannelTo(i, scene.At("a")).IO, receives[again] = topology.ThreadYes, true
				}
			}
			b.ProxyOf("s2").LeaseExpired = round > 12
		}
	}
	scene.CheckMany(t, 5, check)
	t.Logf("%d steps left a proxy behind", left)
	if left == 0 {
		t.Error("no plan ever left a proxy behind: nothing was tested")
	}
}

// In this test, servers become unreadable, die or return at random times during the recovery.
func TestUnderSemiSyncNobodyIsPromotedWithoutAllThatWasReceived(t *testing.T) {
	promoted, waited := 0, 0
	scene.CheckMany(t, 3, func(t *rapid.T) {
		b := scene.Primary("a")
		names := []string{"b", "c", "d", "e"}[:rapid.IntRange(2, 4).Draw(t, "replicas")]
		all := gtid.Set{}
		for _, name := range names {
			received := scene.OneOf(t, name+" received", "0-1-97", "0-1-99", "0-1-100")
			b.Replica(name, scene.Has(received, scene.OneOf(t, name+" executed", "0-1-97", received)))
			b.Inst(name).State.Version = scene.OneOf(t, name+" version", "10.11.6-MariaDB", "10.11.6-MariaDB", "11.4.2-MariaDB")
			b.Rule(name, policy.ServerRule{Promotion: scene.OneOf(t, name+" promotion", policy.Neutral, policy.Prefer,
				policy.MustNot),
				DataCenter: scene.OneOf(t, name+" dc", "x", "y")})
			all = all.Union(gtid.MustParse(received))
		}
		b.Rule("a", policy.ServerRule{DataCenter: "x"})
		b.SemiSync(1).Kill("a")
		if !b.Commit() {
			return
		}
		for range 60 {
			stages := plan.Remaining(b.Assessed())
			if stages == nil {
				return
			}
			for _, s := range stages[0] {
				i := b.Case.Snapshot.Server(s.Target)
				if s.Kind == model.Promote {
					promoted++
					if had := b.Case.Snapshot.State(s.Target).Received(); !had.Contains(all) {
						t.Fatalf("%s with %s, and %s was received", s, had, all)
					}
				}
				if i != nil && !i.Fresh() && s.Kind != model.Retarget && s.Kind != model.CommitRoute {
					waited++
					continue // the step fails, because the server does not answer
				}
				b.Effect(s)
			}
			if b.Case.Intent == nil || isRouted(b) {
				return // later failures belong to the next recovery
			}
			b.Pass(200 * time.Millisecond)
			switch name := scene.OneOf(t, "who", names...); scene.OneOf(t, "what", "", "unread", "dies", "returns", "returns") {
			case "unread":
				makeUnread(b, name)
			case "dies":
				died(b, name)
			case "returns":
				b.Returns(name)
			}
		}
	})
	if promoted == 0 || waited == 0 {
		t.Errorf("%d promotions, %d steps on who did not answer: nothing was tested", promoted, waited)
	}
}

func isRouted(b *scene.Builder) bool { return b.Assessed().IsNewRouteCommitted() }

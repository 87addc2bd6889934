package decision

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
)

// The test compares the decision with the real state of the simulated servers, not with their
// readings.
func TestAStaleProxyIsLeftBehindOnlyWhenTooFewMightAcknowledge(t *testing.T) {
	left := 0
	check := func(t *rapid.T) {
		b := primary("a")
		for k := range rapid.IntRange(1, 4).Draw(t, "replicas") {
			b.drawReplica(t, string(rune('b'+k)))
		}
		if drawn(t, "flavor", false, true) {
			for n := range b.c.Snapshot.Instances {
				b.c.Snapshot.Instances[n].State.Flavor = "mysql"
			}
		}
		want := rapid.IntRange(1, 3).Draw(t, "wait count")
		b.semiSync(want)
		b.kill("a")
		if !b.commit() {
			return
		}
		needed := b.assessed().WaitCount(b.assessed().Server(at("a")))
		receives := map[topology.Addr]bool{} // really, or as far as it can be known
		for _, i := range b.c.Snapshot.Instances {
			receives[i.Addr] = i.Addr != at("a") &&
				(!i.Fresh() || source(&i).Addr == at("a") && source(&i).IO != topology.ThreadNo)
		}
		b.proxyOf("s2").Silent = drawn(t, "silent", true, false)
		for round := range 30 {
			stages := plan.Remaining(b.assessed())
			if stages == nil {
				return
			}
			for _, s := range stages[0] {
				if s.Act == failover.Promote || s.Act == failover.CommitRoute {
					might := 0
					for _, yes := range receives {
						if yes {
							might++
						}
					}
					if stuck := b.proxyOf("s2"); !stuck.Satisfies(b.c.Intent.Epoch) {
						left++
						if might >= needed {
							t.Fatalf("%s while %d might acknowledge what a writes and it waits for %d", s, might, needed)
						}
					}
				}
				if s.Act == failover.CloseProxies {
					b.acknowledge()
					p := b.proxyOf("s2")
					p.Epoch, p.Mode = routeEpoch, topology.Open
					continue
				}
				if s.Optional && drawn(t, "fails", false, true) {
					continue
				}
				b.effect(s)
				if s.Act == failover.StopReceiving || s.Act == failover.Drain || s.Act == failover.Repoint ||
					s.Act == failover.Promote {
					receives[s.Target] = false
				}
				if b.c.Intent == nil || s.Act == failover.CommitRoute {
					return
				}
			}
			b.pass(200 * time.Millisecond)
			again := at(drawn(t, "restarts", "", "", "", "b", "c"))
			if round > 2 && receives[again] == false && b.c.Snapshot.Instance(again) != nil {
				if i := b.c.Snapshot.Instance(again); i.Fresh() && b.c.Snapshot.ChannelTo(i, at("a")) != nil {
					b.c.Snapshot.ChannelTo(i, at("a")).IO, receives[again] = topology.ThreadYes, true
				}
			}
			b.proxyOf("s2").LeaseExpired = round > 12
		}
	}
	for range 50 { // in a short run, often no proxy is left behind
		if rapid.Check(t, check); left > 0 {
			return
		}
	}
	t.Error("no plan ever left a proxy behind: nothing was tested")
}

// In this test, servers become unreadable, die or return at random times during the recovery.
func TestUnderSemiSyncNobodyIsPromotedWithoutAllThatWasReceived(t *testing.T) {
	promoted, waited := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		b := primary("a")
		names := []string{"b", "c", "d", "e"}[:rapid.IntRange(2, 4).Draw(t, "replicas")]
		all := gtid.Set{}
		for _, name := range names {
			received := drawn(t, name+" received", "0-1-97", "0-1-99", "0-1-100")
			b.replica(name, has(received, drawn(t, name+" executed", "0-1-97", received)))
			b.inst(name).State.Version = drawn(t, name+" version", "10.11.6-MariaDB", "10.11.6-MariaDB", "11.4.2-MariaDB")
			b.rule(name, policy.ServerRule{Promotion: drawn(t, name+" promotion", policy.Neutral, policy.Prefer, policy.MustNot),
				DataCenter: drawn(t, name+" dc", "x", "y")})
			all = all.Union(gtid.MustParse(received))
		}
		b.rule("a", policy.ServerRule{DataCenter: "x"})
		b.semiSync(1).kill("a")
		if !b.commit() {
			return
		}
		for range 60 {
			stages := plan.Remaining(b.assessed())
			if stages == nil {
				return
			}
			for _, s := range stages[0] {
				i := b.c.Snapshot.Instance(s.Target)
				if s.Act == failover.Promote {
					promoted++
					if had := b.c.Snapshot.State(s.Target).Received(); !had.Contains(all) {
						t.Fatalf("%s with %s, and %s was received", s, had, all)
					}
				}
				if i != nil && !i.Fresh() && s.Act != failover.Retarget && s.Act != failover.CommitRoute {
					waited++
					continue // the step fails, because the server does not answer
				}
				b.effect(s)
			}
			if b.c.Intent == nil || b.routed() {
				return // later failures belong to the next recovery
			}
			b.pass(200 * time.Millisecond)
			switch name := drawn(t, "who", names...); drawn(t, "what", "", "unread", "dies", "returns", "returns") {
			case "unread":
				b.unread(name)
			case "dies":
				b.died(name)
			case "returns":
				b.returns(name)
			}
		}
	})
	if promoted == 0 || waited == 0 {
		t.Errorf("%d promotions, %d steps on who did not answer: nothing was tested", promoted, waited)
	}
}

func (b *build) routed() bool { return b.assessed().Routed() }

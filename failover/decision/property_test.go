package decision

import (
	"encoding/json"
	"fmt"
	"math/rand"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/gtid"
	"github.com/remora-ha/remora/failover/plan"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/routing"
	"github.com/remora-ha/remora/failover/topology"
)

// sets are GTID sets. Some of them contain others, and some have diverged.
var sets = []string{"0-1-100", "0-1-99", "0-1-90", "0-1-100,1-1-5", "0-1-100,1-1-6", "0-1-99,1-1-7",
	"0-1-100,0-2-101", "0-1-103"}

func drawn[T any](t *rapid.T, label string, of ...T) T { return rapid.SampledFrom(of).Draw(t, label) }

// drawCase returns a random case with two to five instances and a random policy. It may have an
// open intent.
func drawCase(t *rapid.T) *build {
	b := primary("a")
	n := rapid.IntRange(1, 4).Draw(t, "replicas")
	for k := range n {
		b.drawReplica(t, string(rune('b'+k)))
	}
	b.policy(func(p *policy.Policy) {
		p.Lag.IfAllLagging = drawn(t, "when all", policy.WhenAllWait, policy.WhenAllFail, policy.WhenAllPromote)
		p.Errant = drawn(t, "errant", policy.ErrantRefuse, policy.ErrantTolerate)
		p.Rejoin = drawn(t, "rejoin", policy.RejoinAuto, policy.RejoinManual)
		p.DataCenter.Cross = drawn(t, "cross", policy.Allow, policy.LastResort, policy.Forbid)
	})
	if drawn(t, "durability", false, true) {
		b.semiSync(drawn(t, "wait count", 1, 2))
		for k := range b.c.Snapshot.Instances {
			b.drawPlugins(t, &b.c.Snapshot.Instances[k])
		}
	}
	switch drawn(t, "primary", "fine", "killed", "killed", "frozen", "unclear") {
	case "killed":
		b.kill("a")
	case "frozen":
		b.freeze("a", drawn(t, "silence", 0, 2*time.Second))
	case "unclear":
		b.inst("a").Reach = topology.Unclear
	}
	if kind := drawn(t, "request", "", "", failover.KindFailover, failover.KindSwitchover); kind != "" {
		r := failover.Request{ID: "r1", Kind: kind, Force: drawn(t, "force", false, true)}
		if drawn(t, "named", false, true) {
			r.To = at("b")
		}
		b.ask(r)
	}
	return b
}

// drawPlugins removes one of the two semi-sync plugins of MySQL, or none.
func (b *build) drawPlugins(t *rapid.T, i *topology.Instance) {
	switch s := &i.State.SemiSync; drawn(t, string(i.Addr)+" lacks", "", "", "", "source", "replica") {
	case "source":
		s.NoSource, s.SourceEnabled, s.SourceActive = true, false, false
	case "replica":
		s.NoReplica, s.ReplicaEnabled, s.ReplicaActive = true, false, false
	}
}

func (b *build) drawReplica(t *rapid.T, name string) {
	received, executed := drawn(t, name+" received", sets...), drawn(t, name+" executed", sets...)
	if !gtid.MustParse(received).Contains(gtid.MustParse(executed)) {
		executed = received
	}
	b.replica(name, has(received, executed))
	i := b.inst(name)
	src := source(i)
	src.IO = drawn(t, name+" IO", topology.ThreadYes, topology.ThreadYes, topology.ThreadNo, topology.ThreadConnecting)
	src.SQL = drawn(t, name+" SQL", topology.ThreadYes, topology.ThreadYes, topology.ThreadNo)
	src.Silence = drawn(t, name+" silence", nil, ptr(topology.Duration(0)), ptr(topology.Duration(time.Minute)))
	src.Lag = drawn(t, name+" lag", nil, ptr(topology.Duration(0)), ptr(topology.Duration(time.Minute)))
	src.Delay = drawn(t, name+" delay", 0, 0, 0, topology.Duration(time.Hour))
	i.Reach = drawn(t, name+" reach", topology.Up, topology.Up, topology.Up, topology.Down, topology.Unclear)
	i.State.ReadOnly = drawn(t, name+" read-only", true, true, true, false)
	i.State.Version = drawn(t, name+" version", "10.11.6-MariaDB", "10.11.6-MariaDB", "11.4.2-MariaDB")
	if name != "b" {
		src.Addr = drawn(t, name+" source", at("a"), at("a"), at("b"))
	}
	b.rule(name, policy.ServerRule{Promotion: drawn(t, name+" promotion", policy.Neutral, policy.Prefer, policy.MustNot),
		DataCenter: drawn(t, name+" dc", "x", "y")})
	b.rule("a", policy.ServerRule{DataCenter: "x"})
}

// commit commits the intent of the decision, if there is one.
func (b *build) commit() bool {
	d := Decide(b.assessed(), diagnosis.Analyze(b.assessed()))
	if d.Intent == nil {
		return false
	}
	in := *d.Intent
	in.Epoch = routeEpoch + 1
	b.c.Intent, b.c.Request = &in, nil
	return true
}

func TestIncomparableSetsAreNeverPromotedWithoutForce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := drawCase(t)
		d := Decide(b.assessed(), diagnosis.Analyze(b.assessed()))
		if d.Intent == nil || d.Intent.Forced || d.Intent.Kind != failover.KindFailover {
			return
		}
		f := b.assessed()
		for _, i := range f.DirectReplicas {
			if !i.Fresh() || !i.Errant.Empty() {
				continue
			}
			if i.Received.Compare(f.Server(d.Intent.To).Received) == gtid.Divergent &&
				f.Server(d.Intent.To).Errant.Empty() {
				t.Fatalf("%s is promoted, and %s diverges from it", d.Intent.To, i.Addr)
			}
		}
	})
}

func TestAnAutomaticFailoverNeedsADeadPrimary(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := drawCase(t)
		b.c.Request = nil
		if d := Decide(b.assessed(), diagnosis.Analyze(b.assessed())); d.Intent == nil {
			return
		}
		if reach := b.inst("a").Reach; reach != topology.Down {
			t.Fatalf("the primary is %s", reach)
		}
		for _, i := range b.c.Snapshot.Instances[1:] {
			src := source(&i)
			if i.Fresh() && src.Addr == at("a") && src.IO == topology.ThreadYes && (src.Silence == nil ||
				src.Silence.D() < time.Second) {
				t.Fatalf("%s still receives", i.Addr)
			}
		}
	})
}

// The test executes plans to their end. Proxies and servers fail at random times.
func TestAPlanIsSafeAndEnds(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := drawCase(t)
		if !b.commit() {
			return
		}
		for k := range b.c.Snapshot.Proxies {
			b.c.Snapshot.Proxies[k].Epoch = drawn(t, "proxy epoch", uint64(routeEpoch), routeEpoch+1)
			b.c.Snapshot.Proxies[k].LeaseExpired = drawn(t, "lease over", false, false, true)
		}
		for round := range 60 {
			stages := plan.Remaining(b.assessed())
			if stages == nil {
				if w := b.c.Snapshot.State(b.c.Snapshot.Route.Writer); !w.Writable() {
					t.Fatalf("it ended with a writer that is closed: %s", b.c.Snapshot.Route.Writer)
				}
				return
			}
			b.checkFirst(t, stages[0])
			for _, s := range stages[0] {
				if s.Optional && drawn(t, fmt.Sprintf("%d fails", round), true, false) {
					continue
				}
				b.effect(s)
				b.oneWriter(t)
				if b.c.Intent == nil {
					break
				}
			}
			b.pass(drawn(t, "time", time.Second, 8*time.Second))
		}
		t.Fatalf("it does not end: %s", plan.Remaining(b.assessed())[0])
	})
}

// checkFirst checks the first stage, which is the only one that is executed.
func (b *build) checkFirst(t *rapid.T, s failover.Stage) {
	in := b.c.Intent
	from := b.inst("a")
	for _, step := range s {
		if step.Act != failover.Promote && step.Act != failover.CommitRoute {
			continue
		}
		for _, p := range b.c.Snapshot.Proxies {
			if !p.Satisfies(in.Epoch) {
				t.Fatalf("%s while the proxy of %s does not hold", s, p.Node)
			}
		}
		if step.Act == failover.Promote && in.Kind == failover.KindSwitchover && from.Reach == topology.Up &&
			from.State.Writable() {
			t.Fatalf("%s while %s is writable", s, from.Addr)
		}
	}
}

func TestTheOrderOfACaseDoesNotMatter(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := drawCase(t)
		if drawn(t, "begin", false, true) {
			b.commit()
		}
		want, again := toJSON(Examine(b.assessed())), toJSON(Examine(b.assessed()))
		if want != again {
			t.Fatal(cmp.Diff(want, again))
		}
		s := &b.c.Snapshot
		r := rand.New(rand.NewSource(rapid.Int64().Draw(t, "seed")))
		r.Shuffle(len(s.Instances), func(i, j int) { s.Instances[i], s.Instances[j] = s.Instances[j], s.Instances[i] })
		r.Shuffle(len(s.Proxies), func(i, j int) { s.Proxies[i], s.Proxies[j] = s.Proxies[j], s.Proxies[i] })
		r.Shuffle(len(s.Observers), func(i, j int) { s.Observers[i], s.Observers[j] = s.Observers[j], s.Observers[i] })
		for _, i := range s.Instances {
			r.Shuffle(len(i.Views), func(x, y int) { i.Views[x], i.Views[y] = i.Views[y], i.Views[x] })
		}
		if diff := cmp.Diff(want, toJSON(Examine(b.assessed()))); diff != "" {
			t.Fatal(diff)
		}
	})
}

// A case that was written to JSON and read again must give the same decision.
func TestACaseSurvivesJSON(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := drawCase(t)
		if drawn(t, "begin", false, true) {
			b.commit()
		}
		var read failover.Case
		if err := json.NewDecoder(strings.NewReader(toJSON(b.c))).Decode(&read); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(toJSON(Examine(b.assessed())), toJSON(Examine(assess.Of(&read)))); diff != "" {
			t.Fatal(diff)
		}
	})
}

func TestExamineChangesNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := drawCase(t)
		before := toJSON(b.c)
		Examine(b.assessed())
		routing.RouteTo(b.assessed(), at("b"))
		if diff := cmp.Diff(before, toJSON(b.c)); diff != "" {
			t.Fatal(diff)
		}
	})
}

func toJSON(v any) string {
	text, err := json.MarshalIndent(v, "", " ")
	if err != nil {
		panic(err)
	}
	return string(text)
}

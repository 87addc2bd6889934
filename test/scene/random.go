package scene

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// sets are GTID sets. Some of them contain others, and some have diverged.
var sets = []string{"0-1-100", "0-1-99", "0-1-90", "0-1-100,1-1-5", "0-1-100,1-1-6", "0-1-99,1-1-7",
	"0-1-100,0-2-101", "0-1-103"}

// OneOf draws one of the values.
func OneOf[T any](t *rapid.T, label string, of ...T) T { return rapid.SampledFrom(of).Draw(t, label) }

// CheckMany is like rapid.Check with n times as many cases. A loop around rapid.Check cannot do
// that: with a fixed seed, each call draws the same cases.
func CheckMany(t *testing.T, n int, property func(*rapid.T)) {
	t.Helper()
	rapid.Check(t, func(t *rapid.T) {
		for range n {
			property(t)
		}
	})
}

// DrawCase returns a random case with two to five servers and a random policy. It may have an
// open intent.
func DrawCase(t *rapid.T) *Builder {
	b := Primary("a")
	n := rapid.IntRange(1, 4).Draw(t, "replicas")
	for k := range n {
		b.DrawReplica(t, string(rune('b'+k)))
	}
	b.Policy(func(p *policy.Policy) {
		p.Lag.IfAllLagging = OneOf(t, "when all", policy.WhenAllWait, policy.WhenAllFail, policy.WhenAllPromote)
		p.Errant = OneOf(t, "errant", policy.ErrantRefuse, policy.ErrantTolerate)
		p.Rejoin = OneOf(t, "rejoin", policy.RejoinAuto, policy.RejoinManual)
		p.DataCenter.Cross = OneOf(t, "cross", policy.Allow, policy.LastResort, policy.Forbid)
	})
	if OneOf(t, "durability", false, true) {
		b.SemiSync(OneOf(t, "wait count", 1, 2))
		for k := range b.Case.Snapshot.Servers {
			b.drawPlugins(t, &b.Case.Snapshot.Servers[k])
		}
	}
	switch OneOf(t, "primary", "fine", "killed", "killed", "frozen", "unclear") {
	case "killed":
		b.Kill("a")
	case "frozen":
		b.Freeze("a", OneOf(t, "silence", 0, 2*time.Second))
	case "unclear":
		b.Inst("a").Reach = topology.Unclear
	}
	if kind := OneOf(t, "request", "", "", model.KindFailover, model.KindSwitchover); kind != "" {
		r := model.Request{ID: "r1", Kind: kind, Force: OneOf(t, "force", false, true)}
		if OneOf(t, "named", false, true) {
			r.To = At("b")
		}
		b.Ask(r)
	}
	return b
}

// drawPlugins removes one of the two semi-sync plugins of MySQL, or none.
func (b *Builder) drawPlugins(t *rapid.T, i *topology.Server) {
	switch s := &i.State.SemiSync; OneOf(t, string(i.Addr)+" lacks", "", "", "", "source", "replica") {
	case "source":
		s.NoSource, s.SourceEnabled, s.SourceActive = true, false, false
	case "replica":
		s.NoReplica, s.ReplicaEnabled, s.ReplicaActive = true, false, false
	}
}

// DrawReplica adds a replica in a random state.
func (b *Builder) DrawReplica(t *rapid.T, name string) {
	received, executed := OneOf(t, name+" received", sets...), OneOf(t, name+" executed", sets...)
	if !gtid.MustParse(received).Contains(gtid.MustParse(executed)) {
		executed = received
	}
	b.Replica(name, Has(received, executed))
	i := b.Inst(name)
	src := Source(i)
	src.IO = OneOf(t, name+" IO", topology.ThreadYes, topology.ThreadYes, topology.ThreadNo, topology.ThreadConnecting)
	src.SQL = OneOf(t, name+" SQL", topology.ThreadYes, topology.ThreadYes, topology.ThreadNo)
	src.Silence = OneOf(t, name+" silence", nil, new(topology.Duration(0)), new(topology.Duration(time.Minute)))
	src.Lag = OneOf(t, name+" lag", nil, new(topology.Duration(0)), new(topology.Duration(time.Minute)))
	src.Delay = OneOf(t, name+" delay", 0, 0, 0, topology.Duration(time.Hour))
	i.Reach = OneOf(t, name+" reach", topology.Up, topology.Up, topology.Up, topology.Down, topology.Unclear)
	i.State.ReadOnly = OneOf(t, name+" read-only", true, true, true, false)
	i.State.Version = OneOf(t, name+" version", "10.11.6-MariaDB", "10.11.6-MariaDB", "11.4.2-MariaDB")
	if name != "b" {
		src.Addr = OneOf(t, name+" source", At("a"), At("a"), At("b"))
	}
	b.Rule(name, policy.ServerRule{Promotion: OneOf(t, name+" promotion", policy.Neutral, policy.Prefer, policy.MustNot),
		DataCenter: OneOf(t, name+" dc", "x", "y")})
	b.Rule("a", policy.ServerRule{DataCenter: "x"})
}

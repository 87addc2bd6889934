package operation_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/operation"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/test/scene"
)

// hazards are reasons why the old primary "a" may have the last copy of something, with the words
// that must name them. Of each list, at most one applies.
var hazards = [][]struct {
	words string
	add   func(*scene.Builder)
}{
	{
		{"archive.old", func(b *scene.Builder) { b.Case.OwnTables.Names = []string{"archive.old"} }},
		{"timed out", func(b *scene.Builder) { b.Case.OwnTables.Error = "timed out" }},
		{"not compared", func(b *scene.Builder) { b.Case.OwnTables = nil }},
		{"not compared", func(b *scene.Builder) { b.Case.OwnTables.Primary = scene.At("c") }},
		{"not compared", func(b *scene.Builder) { b.Case.OwnTables.Server = scene.At("c") }},
	},
	{{"sync", func(b *scene.Builder) { b.Inst("a").State.MayLoseCommits = true }}},
	{{"has purged", func(b *scene.Builder) { b.Inst("a").State.Purged = gtid.MustParse("0-1-103") }}},
	{
		{"ignore archive", func(b *scene.Builder) { b.Inst("a").State.BinlogFilters = "ignore archive" }},
		{"shop.log", func(b *scene.Builder) {
			followsDeadSource(b).Filters = "shop.log"
		}},
		{"relay log", func(b *scene.Builder) { followsDeadSource(b).Received = gtid.MustParse("0-1-105,1-9-7") }},
	},
}

func followsDeadSource(b *scene.Builder) *topology.Source {
	x := *scene.Source(b.Inst("c"))
	x.Addr, x.Received, x.IO = scene.At("z"), b.Inst("a").State.Executed, topology.ThreadNo
	b.Replica("z").Kill("z").Inst("a").State.Sources = []topology.Source{x}
	return scene.Source(b.Inst("a"))
}

// cloneOfA plans a clone as its operation does, and then makes the last check.
func cloneOfA(b *scene.Builder, op model.Operation) (step model.Step, no *model.Refusal) {
	c := b.Assessed()
	steps := repair.Repairs(c)
	if !op.IsAutomatic {
		steps, no = repair.PlanRejoin(c, model.RejoinRequest{Server: scene.At("a"), Clone: true, AllowDataLoss: op.AllowDataLoss})
	}
	n := slices.IndexFunc(steps, func(s model.Step) bool { return s.Kind == model.Clone })
	if n < 0 {
		return step, no
	}
	if no := operation.RefuseClone(c, &op, steps[n]); no != nil {
		return step, no
	}
	return steps[n], nil
}

func TestAutomaticClonesAndCommandsAgreeOnTheLastCopy(t *testing.T) {
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 0))
		b := scene.Primary("b").Replica("c").Orphan("a", scene.Has("", "0-1-105")).Rescued("a", "0-1-105", "").
			Policy(func(p *policy.Policy) { p.Rejoin, p.Clone.Command = policy.RejoinClone, "copy" })
		b.Case.OwnTables = &model.OwnTables{Server: scene.At("a"), Primary: scene.At("b")}
		hasEvents := random.IntN(4) > 0 // the only difference: a command saves again
		if hasEvents {
			b.WithEvents()
		}
		var want []string
		for _, list := range hazards {
			if h := list[random.IntN(len(list))]; random.IntN(3) == 0 {
				h.add(b)
				want = append(want, h.words)
			}
		}
		automatic, _ := cloneOfA(b, model.Operation{IsAutomatic: true})
		command, no := cloneOfA(b, model.Operation{})
		if (automatic.Kind != "") != (len(want) == 0 && hasEvents) || (command.Kind != "") != (len(want) == 0) {
			t.Fatalf("seed %d, with %q: automatic %q, command %q (%v)", seed, want, automatic.Kind, command.Kind, no)
		}
		accepted, still := cloneOfA(b, model.Operation{Order: model.Order{AllowDataLoss: true}})
		if still != nil {
			t.Fatalf("seed %d, with %q: refused in spite of consent: %v", seed, want, still)
		}
		for _, words := range want {
			isKnownToPlan := words != "not compared"
			isNamed := strings.Contains(no.Message, words) && strings.Contains(accepted.Effects[0].Message, words)
			if no.Rule != model.RuleLastCopy || (isKnownToPlan && !isNamed) {
				t.Fatalf("seed %d: %q is missing in %v, or in %q", seed, words, no, accepted.Effects[0].Message)
			}
		}
	}
}

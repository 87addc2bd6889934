package decision_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/remora-ha/remora/failover/assess"
	"github.com/remora-ha/remora/failover/explain"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/advice"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/decision"
	"github.com/remora-ha/remora/test/scene"
)

// stalledFor returns a cluster under semi_sync whose primary answers and confirms nothing.
func stalledFor(d time.Duration, cause topology.CauseKind, replicas ...scene.Option) *scene.Builder {
	b := scene.Primary("a").Replica("b", replicas...).Replica("c", replicas...).SemiSync(1)
	b.Inst("a").State.Recent = gtid.MustParse("0-1-(61..100)") // these commits wait
	b.Case.Heartbeats = model.Heartbeats{Primary: scene.At("a"),
		Stall: &model.Stall{Since: scene.Noon.Add(-d), Seen: scene.Noon, Cause: cause}}
	return b
}

// reachedByReplicas returns one whose primary no sidecar has reached for a minute.
func reachedByReplicas(quiet time.Duration, view func(*topology.View)) *scene.Builder {
	b := scene.Three().SemiSync(1).Freeze("a", 0)
	a := b.Inst("a")
	a.ReadAt = scene.Noon.Add(-time.Minute)
	for n := range a.Views {
		a.Views[n].IsUnconnected, a.Views[n].Cause = true, topology.CauseTimeout
		view(&a.Views[n])
	}
	b.Inst("b").State.UnchangedFor, b.Inst("c").State.UnchangedFor = topology.Duration(quiet), topology.Duration(time.Hour)
	return b
}

func examinedWithSymptoms(b *scene.Builder) model.Examination {
	b.Case.Symptoms = decision.NextSymptoms(b.Assessed())
	return explain.Examine(b.Assessed())
}

func TestWhichStoppedWritesCauseAFailover(t *testing.T) {
	const due, ack, storage = 10 * time.Second, topology.CauseAcknowledgement, topology.CauseStorage
	behind, asIs := scene.Has("0-1-60", "0-1-60"), func(*topology.View) {}
	rejected := func(v *topology.View) { v.Reach, v.Cause = topology.Refused, topology.CauseConnectionRefused }
	partial := scene.With(func(st *topology.State) { st.Sources[0].UnappliedBytes = 100 })
	for name, tt := range map[string]struct {
		b    *scene.Builder
		want bool
	}{
		"a hung disk":                   {stalledFor(due, storage), true},
		"for less than the limit":       {stalledFor(due-time.Second, storage), false},
		"an unknown cause":              {stalledFor(due, topology.CauseUnknown), true},
		"the replicas have the commits": {stalledFor(due, ack), true},
		"they receive nothing":          {stalledFor(due, ack, behind, scene.Silent(due)), true},
		"they still make progress":      {stalledFor(time.Hour, ack, behind), false},
		"a large event is arriving":     {stalledFor(time.Hour, ack, behind, scene.Silent(due), partial), false},
		"a person has stopped them":     {stalledFor(time.Hour, ack, scene.Threads(topology.ThreadNo, topology.ThreadYes)), false},
		"nobody could acknowledge":      {stalledFor(time.Hour, ack).Kill("c"), false},
		"a lock":                        {stalledFor(time.Hour, topology.CauseLock), false},
		"an overload":                   {stalledFor(time.Hour, topology.CauseOverload), false},
		"a large transaction":           {stalledFor(time.Hour, topology.CauseLargeTransaction), false},
		"a schema change": {stalledFor(due, storage).With(func(x *model.Input) {
			x.Heartbeats.Stall.Load = []model.Load{{Statement: "DROP", Sessions: 1}}
		}), false},
		"under async": {stalledFor(29*time.Second, storage).Policy(func(p *policy.Policy) { p.Durability = policy.Async }), false},
		"a commit was released that no replica has": {stalledFor(due, ack, behind, scene.Silent(due)).
			Change("a", func(st *topology.State) { st.Released = gtid.MustParse("0-1-100").Ends() }), false},
		"the replicas have just returned": {stalledFor(time.Hour, ack).With(func(x *model.Input) {
			x.Symptoms.IrreplaceableAt = scene.Noon.Add(-time.Second)
		}), false},
		"the leader is new": {stalledFor(time.Hour, ack).Watched(time.Second, 0), false},
		"the last such failover is recent": {stalledFor(due, ack).Last(&model.Recovery{Outcome: model.Succeeded,
			Intent:  model.Intent{Kind: model.KindFailover, Failure: model.Failure{Code: assess.CodePrimaryCannotCommit}},
			EndedAt: scene.Noon.Add(-time.Minute)}), false},
		"only the replicas reach it":  {reachedByReplicas(due, asIs), true},
		"and other clients commit":    {reachedByReplicas(time.Second, asIs), false},
		"it accepts TCP connections":  {reachedByReplicas(due, func(v *topology.View) { v.IsUnconnected = false }), false},
		"new connections are refused": {reachedByReplicas(due, rejected), false},
		"and the proxies fail too": {reachedByReplicas(due, rejected).With(func(x *model.Input) {
			for n := range x.Snapshot.Proxies {
				x.Snapshot.Proxies[n].Failures = []topology.ServerFailure{{Server: scene.At("a"), Writer: true}}
			}
		}), true},
	} {
		d := examinedWithSymptoms(tt.b).Decision
		if (d.Intent != nil) != tt.want || (tt.want && !d.Intent.Guarantee.Holds) {
			t.Errorf("%s: %q, %v", name, d.Message, decision.FailoverBlockers(tt.b.Assessed()))
		}
	}
}

func TestAFailoverThatRemoraMayNotStartIsOfferedWithItsTrueCost(t *testing.T) {
	b := stalledFor(5*time.Second, topology.CauseStorage).Policy(func(p *policy.Policy) { p.Heartbeat.FailoverAfter = 0 })
	actions := examinedWithSymptoms(b).Writes.Actions
	if last := actions[len(actions)-1]; last.Kind != advice.Failover || last.Cost != advice.Harmless {
		t.Errorf("%+v", actions)
	}
	b.Ask(model.Request{Kind: model.KindFailover, Force: true, To: scene.At("b")})
	if d := examinedWithSymptoms(b).Decision; d.Intent == nil || !d.Intent.Guarantee.Holds || len(d.Overridden) > 0 {
		t.Errorf("%+v", d)
	}
}

// Under load, each reading shows the replicas at other positions.
func TestAFailedApplierIsNeverReady(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		at := func(name string) string { return fmt.Sprint("0-1-", rapid.IntRange(95, 100).Draw(t, name)) }
		other := at("b")
		b := scene.Primary("a").Replica("b", scene.Has(other, other)).
			Replica("c", scene.Has(at("c"), "0-1-50"), scene.SQLError("a table is missing")).SemiSync(1).
			Change("a", func(st *topology.State) { st.Recent = gtid.MustParse("0-1-(90..100)") })
		for _, name := range []string{"a", "b", "c"} {
			b.Tested(name, model.ServerTest{Preflight: model.Preflight{At: scene.Noon}})
			b.Inst(name).State.Recent = b.Inst("a").State.Recent
		}
		if r := explain.Examine(b.Assessed()).Readiness; r.Level != model.NotReady {
			t.Fatalf("%+v", r)
		}
	})
}

func TestTheEstimateIsUnknownWhileCommitsWouldWait(t *testing.T) {
	tested := func(b *scene.Builder) *scene.Builder {
		for _, name := range []string{"a", "b", "c"} {
			b.Tested(name, model.ServerTest{Preflight: model.Preflight{At: scene.Noon}})
		}
		return b
	}
	farBehind := tested(scene.Primary("a").Replica("b").Replica("c", scene.Has("0-1-60", "0-1-60")).SemiSync(1))
	farBehind.Case.Symptoms.Checkpoints = []model.Checkpoint{
		{At: scene.Noon.Add(-time.Minute), Executed: gtid.MustParse("0-1-90")}}
	altering := tested(scene.Three().SemiSync(1))
	altering.Case.Heartbeats = model.Heartbeats{Primary: scene.At("a"),
		LongStatements: []model.Load{{Account: "app", Statement: "ALTER", Sessions: 1}}}
	for words, b := range map[string]*scene.Builder{"c:3306 has received 40 transactions": farBehind, "ALTER": altering} {
		if o := explain.Examine(b.Assessed()).Readiness.Outage; o.IsKnown || !strings.Contains(o.Message, words) {
			t.Errorf("expected %q: %+v", words, o)
		}
	}
}

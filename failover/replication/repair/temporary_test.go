package repair_test

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/failover/replication/repair"
	"github.com/remora-ha/remora/test/scene"
)

var stopsReceiver = model.Change{Stops: model.Threads{Receiver: true}}

// announce does what the adapter and the leader do before a step changes c.
func announce(b *scene.Builder, act model.StepKind, change model.Change) *scene.Builder {
	return b.Ledger(scene.At("c"), func(r *model.Record) {
		r.Note(change.ToRecord(&model.Step{Kind: act, Target: r.Addr}, r, b.Case.Intent), b.Case.Snapshot.TakenAt)
	})
}

func wantRepairs(b *scene.Builder, t *testing.T, name, want string) {
	t.Helper()
	if got := model.Stage(repair.Repairs(b.Assessed())).String(); got != want {
		t.Errorf("%s: the repairs are %q, want %q", name, got, want)
	}
}

func TestTheNextLeaderEndsATemporaryStop(t *testing.T) {
	const start = "start replication on c:3306"
	withoutGTID := scene.With(func(st *topology.State) { st.Sources[0].GTID = false })
	for name, tt := range map[string]struct {
		b    *scene.Builder
		want string
	}{
		"MariaDB": {announce(scene.Three(), model.SetSemiSync, stopsReceiver), start},
		"MySQL":   {announce(scene.Three().OnMySQL(), model.Repoint, stopsReceiver), start},
		"without GTID": {announce(scene.Primary("a").Replica("c", withoutGTID), model.SetSemiSync,
			stopsReceiver), start},
		"several sources": {announce(scene.Primary("a").Replica("c", scene.AlsoFrom("x")), model.Repoint,
			stopsReceiver), start},
		"a person's stop":              {scene.Three(), ""},
		"a stop that is meant to last": {announce(scene.Three(), model.StopReceiving, stopsReceiver), ""},
		"a person's stop after the step": {announce(announce(scene.Three(), model.Repoint, stopsReceiver),
			model.Repoint, model.Change{HasResumed: true}), ""},
		"the step never sent its stop": {announce(scene.Three(), model.Repoint, stopsReceiver).Pass(time.Minute), ""},
	} {
		tt.b.Case.Records = scene.RecordsAfter(&tt.b.Case) // from a reading before the stop
		scene.Source(tt.b.Inst("c")).IO = topology.ThreadNo
		wantRepairs(tt.b.Pass(time.Hour), t, name, tt.want)
	}
}

func TestARecoveryRestoresOnlyWhatItHasChanged(t *testing.T) {
	stopped := scene.Threads(topology.ThreadNo, topology.ThreadYes)
	for name, tt := range map[string]struct {
		before scene.Option // as the intent has recorded it
		found  model.Change
		want   string
	}{
		"Remora starts the receiver":   {stopped, model.Change{StartsReceiver: true}, "stop the IO thread on c:3306"},
		"a person has just started it": {stopped, stopsReceiver, ""},
		"Remora removes the delay": {scene.Delay(time.Hour), model.Change{RemovesDelay: topology.Duration(time.Hour)},
			"repoint c:3306 to b:3306"},
		"a person has just removed it": {scene.Delay(time.Hour), stopsReceiver, ""},
	} {
		b := scene.Primary("a").Replica("b").Replica("c", tt.before).Rule("b", policy.ServerRule{Promotion: policy.Prefer})
		announce(b.Kill("a").Begin(), model.Repoint, tt.found)
		if tt.found.Stops.Any() && b.Assessed().Record(scene.At("c")).Held.Any() {
			t.Errorf("%s: Remora takes its own stop for that of a person", name)
		}
		scene.Source(b.Inst("c")).IO, scene.Source(b.Inst("c")).Delay = topology.ThreadYes, 0
		scene.StepsOn(t, b, "c")
		b.Conclude("")
		scene.Source(b.Inst("c")).HeartbeatPeriod = b.Case.Policy.Detection.HeartbeatPeriod
		wantRepairs(b.Pass(time.Second), t, name, tt.want)
	}
}

func TestSuperReadOnlyIsRestoredAfterARollback(t *testing.T) {
	for want, wasOn := range map[string]bool{"set b:3306 read-only": true, "": false} {
		b := scene.Three().OnMySQL()
		b.Inst("b").State.SuperReadOnly = wasOn
		b.Ask(model.Request{ID: "r", Kind: model.KindSwitchover, To: scene.At("b")}).Begin()
		b.Inst("b").State.SuperReadOnly = false
		scene.EndRecovery(&b.Case, &model.Recovery{Intent: *b.Case.Intent, Outcome: model.RolledBack, To: scene.At("a"),
			EndedAt: b.Case.Snapshot.TakenAt})
		b.Case.Intent = nil
		wantRepairs(b.Pass(time.Second), t, "after the test write", want)
	}
}

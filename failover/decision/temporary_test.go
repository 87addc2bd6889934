package decision

import (
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/guard"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
)

var stopsReceiver = failover.Change{Stops: failover.Threads{Receiver: true}}

// announce does what the adapter and the leader do before a step changes c.
func (b *build) announce(act failover.Act, change failover.Change) *build {
	return b.ledger(at("c"), func(r *failover.Record) {
		r.Note(change.ToRecord(&failover.Step{Act: act, Target: r.Addr}, r, b.c.Intent), b.c.Snapshot.TakenAt)
	})
}

func (b *build) wantRepairs(t *testing.T, name, want string) {
	t.Helper()
	if got := failover.Stage(repair.Repairs(b.assessed())).String(); got != want {
		t.Errorf("%s: the repairs are %q, want %q", name, got, want)
	}
}

func TestTheNextLeaderEndsATemporaryStop(t *testing.T) {
	const start = "start replication on c:3306"
	withoutGTID := with(func(st *topology.State) { st.Sources[0].GTID = false })
	for name, tt := range map[string]struct {
		b    *build
		want string
	}{
		"MariaDB": {three().announce(failover.SetSemiSync, stopsReceiver), start},
		"MySQL":   {three().onMySQL().announce(failover.Repoint, stopsReceiver), start},
		"without GTID": {primary("a").replica("c", withoutGTID).
			announce(failover.SetSemiSync, stopsReceiver), start},
		"several sources": {primary("a").replica("c", alsoFrom("x")).
			announce(failover.Repoint, stopsReceiver), start},
		"a person's stop":              {three(), ""},
		"a stop that is meant to last": {three().announce(failover.StopReceiving, stopsReceiver), ""},
		"a person's stop after the step": {three().announce(failover.Repoint, stopsReceiver).
			announce(failover.Repoint, failover.Change{HasResumed: true}), ""},
		"the step never sent its stop": {three().announce(failover.Repoint, stopsReceiver).pass(time.Minute), ""},
	} {
		tt.b.c.Records = recordsAfter(&tt.b.c) // from a reading before the stop
		source(tt.b.inst("c")).IO = topology.ThreadNo
		tt.b.pass(time.Hour).wantRepairs(t, name, tt.want)
	}
}

func TestARecoveryRestoresOnlyWhatItHasChanged(t *testing.T) {
	stopped := threads(topology.ThreadNo, topology.ThreadYes)
	for name, tt := range map[string]struct {
		before option // as the intent has recorded it
		found  failover.Change
		want   string
	}{
		"Remora starts the receiver":   {stopped, failover.Change{StartsReceiver: true}, "stop the IO thread on c:3306"},
		"a person has just started it": {stopped, stopsReceiver, ""},
		"Remora removes the delay": {delay(time.Hour), failover.Change{RemovesDelay: topology.Duration(time.Hour)},
			"repoint c:3306 to b:3306"},
		"a person has just removed it": {delay(time.Hour), stopsReceiver, ""},
	} {
		b := primary("a").replica("b").replica("c", tt.before).rule("b", policy.ServerRule{Promotion: policy.Prefer})
		b.kill("a").begin().announce(failover.Repoint, tt.found)
		if tt.found.Stops.Any() && b.assessed().Record(at("c")).Held.Any() {
			t.Errorf("%s: Remora takes its own stop for that of a person", name)
		}
		source(b.inst("c")).IO, source(b.inst("c")).Delay = topology.ThreadYes, 0
		stepsOn(t, b, "c")
		b.conclude("")
		source(b.inst("c")).Heartbeat = b.c.Policy.Detection.Heartbeat
		b.pass(time.Second).wantRepairs(t, name, tt.want)
	}
}

func TestSuperReadOnlyIsRestoredAfterARollback(t *testing.T) {
	for want, wasOn := range map[string]bool{"set b:3306 read-only": true, "": false} {
		b := three().onMySQL()
		b.inst("b").State.SuperReadOnly = wasOn
		b.ask(failover.Request{ID: "r", Kind: failover.KindSwitchover, To: at("b")}).begin()
		b.inst("b").State.SuperReadOnly = false
		endRecovery(&b.c, &failover.Recovery{Intent: *b.c.Intent, Outcome: failover.RolledBack, To: at("a"),
			EndedAt: b.c.Snapshot.TakenAt})
		b.c.Intent = nil
		b.pass(time.Second).wantRepairs(t, "after the test write", want)
	}
}

func TestTheGuardSeesEachChannelOfAReplica(t *testing.T) {
	b := primary("a").replica("c", alsoFrom("x"))
	b.inst("c").State.Executed = b.inst("a").State.Executed
	for name, isRefused := range map[string]bool{"x": true, "a": false} {
		step := failover.Step{Act: failover.Repoint, Target: at("c"), Source: at("a"), Replaces: at(name)}
		if _, no := guard.Check(b.assessed(), step, guard.Consent{}); (no != nil) != isRefused {
			t.Errorf("the channel from %s: %v", name, no)
		}
	}
}

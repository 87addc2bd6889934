package decision

import (
	"slices"
	"testing"
	"time"

	"github.com/remora-ha/remora/failover"
	"github.com/remora-ha/remora/failover/diagnosis"
	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/repair"
	"github.com/remora-ha/remora/failover/topology"
)

// Remora moves a replica that a recovery has left in a chain. Other chains are intended.
func TestReplicasLeftByARecoveryAreMoved(t *testing.T) {
	chain := func() *build { return primary("b").replica("a").replica("c", under("a")) }
	ended := func(outcome failover.Outcome, from, to, primary string, left ...topology.Addr) *failover.Recovery {
		return &failover.Recovery{Intent: failover.Intent{ID: "main-9", Kind: failover.KindSwitchover, From: at(from),
			To:       at(to),
			Replicas: []topology.Addr{at("c")}},
			Outcome: outcome, To: at(primary), EndedAt: noon.Add(-time.Hour), MissingReplicas: left}
	}
	tests := []struct {
		name string
		b    *build
		want string
		left bool
	}{
		{"under the old primary", chain().last(ended(failover.Succeeded, "a", "b", "b", at("c"))), "repoint c:3306 to b:3306", true},
		{"under the one that did not become primary", chain().last(ended(failover.RolledBack, "b", "a", "b", at("c"))), "repoint c:3306 to b:3306", true},
		{"not where the policy leaves wrong sources", chain().last(ended(failover.Succeeded, "a", "b", "b", at("c"))).repair(func(r *policy.Repair) { r.WrongSource = false }), "", true},
		{"not in downtime", chain().last(ended(failover.Succeeded, "a", "b", "b", at("c"))).downtime("c"), "", true},
		{"not where it was in its place when the recovery ended", chain().last(ended(failover.Succeeded, "a", "b", "b")), "", false},
		{"not when it is back", primary("b").replica("a").replica("c").last(ended(failover.RolledBack, "b", "a", "b", at("c"))), "", false},
		{"under one that was to become primary too", primary("b").replica("a").replica("d").replica("c", under("d")).last(func() *failover.Recovery {
			r := ended(failover.Succeeded, "a", "b", "b", at("c"))
			r.Intent.Replicas = append(r.Intent.Replicas, at("d"))
			return r
		}()), "repoint c:3306 to b:3306", true},
		{"not under a third", primary("b").replica("a").replica("d").replica("c", under("d")).last(ended(failover.Succeeded, "a", "b", "b", at("c"))), "", false},
		{"not without a recovery", chain(), "", false},
		{"not what the primary lacks", primary("b").replica("a").replica("c", under("a"), has("0-3-105", "0-3-105")).last(ended(failover.Succeeded, "a", "b", "b", at("c"))), "save errant transactions of c:3306", true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := failover.Stage(repair.Repairs(tt.b.assessed())).String(); got != tt.want {
				t.Errorf("repairs are %q, want %q", got, tt.want)
			}
			found := slices.ContainsFunc(diagnosis.Analyze(tt.b.assessed()), func(x failover.Finding) bool {
				return x.Code == "ConnectedToWrongPrimary" && x.Instance == at("c")
			})
			if found != tt.left {
				t.Errorf("found: %t, want %t", found, tt.left)
			}
		})
	}
}

func TestLeftReplicas(t *testing.T) {
	b := primary("b").replica("a").replica("c", under("a")).replica("d").replica("e", gone())
	b.c.Intent = &failover.Intent{ID: "main-9", Kind: failover.KindFailover, From: at("a"), To: at("b"),
		Replicas: []topology.Addr{at("b"), at("c"), at("d"), at("e")}}
	if got := b.assessed().MissingReplicas(at("b")); !slices.Equal(got, []topology.Addr{at("c"), at("e")}) {
		t.Errorf("left: %v", got)
	}
}

// An old primary that is read-only after a restart still has enabled events.
func TestEventsAreDisabledOnAnOldPrimaryThatReturns(t *testing.T) {
	events := with(func(st *topology.State) { st.Events = &topology.Events{Enabled: true} })
	unknown := with(func(st *topology.State) { st.Events = nil })
	for _, tt := range []struct {
		name, want string
		b          *build
	}{
		{"diverged", "disable events on c:3306, save errant transactions of c:3306", primary("a").replica("b").orphan("c", has("", "0-1-100,0-3-105"), events)},
		{"events are disabled before it replicates again", "disable events on c:3306, repoint c:3306 to a:3306", primary("a").replica("b").orphan("c", events)},
		{"events are disabled if the policy does not repoint it", "disable events on c:3306", primary("a").replica("b").orphan("c", events).policy(func(p *policy.Policy) { p.Rejoin = policy.RejoinManual })},
		{"not on the primary", "", primary("a", events).replica("b")},
		{"not in downtime", "", primary("a").replica("b").orphan("c", events).downtime("c")},
		{"there are no events", "repoint c:3306 to a:3306", primary("a").replica("b").orphan("c", unknown)},
		{"a writable server is closed, which disables events", "set c:3306 read-only", primary("a").replica("b").orphan("c", events, writable())},
	} {
		if got := failover.Stage(repair.Repairs(tt.b.assessed())).String(); got != tt.want {
			t.Errorf("%s: repairs are %q, want %q", tt.name, got, tt.want)
		}
	}
}

// since sets how long ago the primary got its role.
func (b *build) since(ago time.Duration) *build {
	b.c.Snapshot.Route.Since = noon.Add(-ago)
	return b
}

// The replication threads of a slow server may start only after the end of the recovery.
func TestAnOldPrimaryThatARecoveryLeftStoppedIsStarted(t *testing.T) {
	unreachable := failedBy(2003, -1) // the old primary was dead for a while before the recovery
	for _, tt := range []struct {
		code    failover.Code
		state   option
		stopped time.Duration // before now
		want    string
	}{
		{"ReplicationStopped", threads(topology.ThreadNo, topology.ThreadYes), time.Minute, "start replication on a:3306"},
		{"ReplicationStopped", threads(topology.ThreadNo, topology.ThreadYes), 30 * time.Second, ""}, // not by the recovery
		{"ReplicationStopped", threads(topology.ThreadNo, topology.ThreadYes), time.Hour, ""},
		{"ReplicationBroken", unreachable, time.Minute, "start replication on a:3306"},
		{"ReplicationBroken", unreachable, 30 * time.Second, ""},
		// During the recovery, the new primary had not logged the position of the replica yet.
		{"ReplicationBroken", failedBy(1236, 0), time.Minute, "start replication on a:3306"},
		{"ReplicationBroken", failedBy(1236, 0), 30 * time.Second, ""},
		{"ReplicationBroken", func(b *build, i *topology.Instance) {
			failedBy(1236, 0)(b, i)
			has("0-1-900", "0-1-900")(b, i)
		}, time.Minute, "save errant transactions of a:3306"},
	} {
		b := primary("b").replica("a", tt.state).replica("c").
			noticed(tt.code, "a", tt.stopped).last(&failover.Recovery{
			Intent: failover.Intent{ID: "main-9", Kind: failover.KindSwitchover, From: at("a"), To: at("b"),
				Replicas: []topology.Addr{at("b"), at("c")}, At: noon.Add(-61 * time.Second)},
			Outcome: failover.Succeeded, To: at("b"), EndedAt: noon.Add(-time.Minute),
		})
		if tt.stopped != time.Minute { // it has replicated since the recovery, and somebody stopped it later
			state := b.inst("a").State
			b.inst("a").State = primary("b").replica("a").inst("a").State
			b.recorded().inst("a").State = state
		}
		if got := failover.Stage(repair.Repairs(b.assessed())).String(); got != tt.want {
			t.Errorf("stopped %s ago: repairs are %q, want %q", tt.stopped, got, tt.want)
		}
	}
}

func TestAReplicaOfAReplicaThatARecoveryDrainedIsStarted(t *testing.T) {
	for drained, want := range map[topology.Addr]string{at("d"): "start replication on d:3306", at("c"): ""} {
		b := primary("b").replica("c").replica("d", under("c"), threads(topology.ThreadNo, topology.ThreadYes)).
			noticed("ReplicationStopped", "d", time.Minute).last(&failover.Recovery{
			Intent: failover.Intent{ID: "main-9", Kind: failover.KindFailover, From: at("a"), To: at("b"),
				Replicas: []topology.Addr{at("b"), at("c")}, At: noon.Add(-61 * time.Second)},
			Steps:   []failover.StepResult{{Step: failover.Step{Act: failover.Drain, Target: drained}}},
			Outcome: failover.Succeeded, To: at("b"), EndedAt: noon.Add(-time.Minute),
		})
		if got := failover.Stage(repair.Repairs(b.assessed())).String(); got != want {
			t.Errorf("%s was drained: repairs are %q, want %q", drained, got, want)
		}
	}
}

func TestAReplicaThatWasAheadOfTheTargetIsAttachedBeforeThePromotion(t *testing.T) {
	b := primary("a").replica("b").replica("c").semiSync(1).kill("a").begin().until(t, failover.StopReceiving)
	other := b.inst("c")
	if b.c.Intent.To != at("b") {
		t.Fatalf("the target is %s", b.c.Intent.To)
	}
	source(other).Addr = at("b")
	failedBy(1236, 0)(b, other)
	if step := b.first(); step.String() != "repoint c:3306 to b:3306" || step.Optional {
		t.Errorf("the next step is %+v", step)
	}
}

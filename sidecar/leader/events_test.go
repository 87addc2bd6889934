package leader

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/test/fake"
)

// events lists the events of some kinds.
func (s *stage) events(kinds ...event.Kind) (lines []string) {
	list, _ := s.raft.State().Events.After(0)
	for _, x := range list {
		if slices.Contains(kinds, x.Kind) {
			lines = append(lines, fmt.Sprintf("%s %s %s", x.Kind, x.By, x.Message))
		}
	}
	return lines
}

func TestARevertedChangeIsAnEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, policy.Hooks{})
		s.lead(1)
		fake.AdvanceTime(10 * time.Second)
		s.mu.Lock()
		s.source[fake.B] = "" // the server keeps running, so somebody has done that
		s.mu.Unlock()
		fake.AdvanceTime(10 * time.Second)
		s.want("events", s.events(event.Rejoin, event.ChangeReverted),
			fmt.Sprintf("change_reverted  The source of %s was changed or removed, and Remora has pointed it to %s. To take it "+
				"out of replication, use `remora replica detach`.", fake.B, fake.A))
	})
}

func TestAnAutomaticRejoinIsAnEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, policy.Hooks{})
		s.source[fake.B] = "" // as after its return from a failure
		s.lead(1)
		fake.AdvanceTime(10 * time.Second)
		s.want("events", s.events(event.Rejoin),
			fmt.Sprintf("rejoin  %s now replicates from %s, because %s has no replication source, and all of its "+
				"transactions are on primary %s.", fake.B, fake.A, fake.B, fake.A))
	})
}

func TestClosingASecondWriterIsAnEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, policy.Hooks{})
		s.lead(1)
		fake.AdvanceTime(10 * time.Second)
		before := time.Now()
		s.mu.Lock()
		s.open[fake.B] = true
		s.mu.Unlock()
		fake.AdvanceTime(10 * time.Second)
		events := s.raft.State().Events
		if x := events.LastReverted("main", before); x == nil || x.Kind != event.ChangeReverted || x.Server != fake.B {
			t.Errorf("the last reverted change is %+v", x)
		}
		if x := events.LastReverted("main", time.Now()); x != nil {
			t.Errorf("an earlier change is returned: %+v", x)
		}
	})
}

func TestTheLeaderRecordsTheEndOfAPauseAndOfADowntime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, policy.Hooks{})
		s.lead(1)
		fake.AdvanceTime(10 * time.Second)
		until := time.Now().Add(3 * time.Minute)
		s.raft.MustApply(t, ledger.Command{Pause: &ledger.Pause{Cluster: "main",
			Paused: model.Paused{By: "ann", Until: until}}})
		s.raft.MustApply(t, ledger.Command{SetDowntime: &ledger.SetDowntime{Cluster: "main",
			Downtime: model.Downtime{Server: fake.B, Until: until.Add(time.Minute)}}})
		fake.AdvanceTime(3*time.Minute - time.Second)
		s.want("events before the end", s.events(event.Resumed, event.DowntimeEnded))
		fake.AdvanceTime(5 * time.Second)
		s.want("events after the pause", s.events(event.Resumed, event.DowntimeEnded),
			"resumed  The pause of cluster main expired.")
		fake.AdvanceTime(time.Minute)
		s.want("events after the downtime", s.events(event.DowntimeEnded),
			"downtime_ended  The downtime for "+string(fake.B)+" expired.")
	})
}

func TestATakeoverIsAnEventWithItsAuthor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newObservingStage(t)
		ctl, _ := s.lead(1)
		fake.AdvanceTime(10 * time.Second)
		if _, err := ctl.Manage(t.Context(), api.ManageRequest{By: "ann"}, nil); err != nil {
			t.Fatal(err)
		}
		s.want("events", s.events(event.Observed, event.Managed),
			"observed  Remora is observing main and will not change anything until you run `remora cluster manage main`.",
			"managed ann Remora now manages main. The primary is "+string(fake.A)+".")
	})
}

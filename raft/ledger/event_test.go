package ledger

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
)

// kinds lists the kinds of the events after an ID.
func kinds(s *State, after uint64) (list []event.Kind) {
	events, _ := s.Events.After(after)
	for _, x := range events {
		list = append(list, x.Kind)
	}
	return list
}

func TestARecoveryIsRecordedInOrder(t *testing.T) {
	bk := routed(t)
	bk.must(&RecordEvents{})
	in := begin("i1", model.KindFailover, bk.s.Clusters["main"].Route.Epoch)
	in.Appeared = []Finding{{Cluster: "main", Code: "DeadMaster", Server: a, Message: "The primary is dead."}}
	bk.must(in)
	step := func(after time.Duration) model.StepResult {
		return model.StepResult{Step: model.Step{Kind: model.Promote, Target: b}, Started: epochZero.Add(after)}
	}
	bk.must(&CommitRoute{Cluster: "main", IntentID: "i1", Writer: b, Steps: []model.StepResult{step(2), step(1)}})
	bk.must(&Conclude{Cluster: "main", IntentID: "i1", Outcome: model.Succeeded,
		Steps: []model.StepResult{step(3)}})
	bk.must(&Acknowledge{Cluster: "main", Ack: model.Acknowledgement{By: "ann"}})
	want := []event.Kind{event.FindingAppeared, event.RecoveryStarted, event.RecoveryStep, event.RecoveryStep,
		event.RecoveryStep,
		event.RecoveryEnded, event.Acknowledged}
	if diff := gocmp.Diff(want, kinds(bk.s, 0)); diff != "" {
		t.Error(diff)
	}
	list, _ := bk.s.Events.After(0)
	ordered := slices.IsSortedFunc(list, func(a, b event.Event) int { return cmp.Compare(a.ID, b.ID) })
	if !ordered || !list[2].At.Before(list[3].At) {
		t.Errorf("not in order: %+v", list)
	}
	if last := list[len(list)-1]; last.By != "ann" || !strings.Contains(list[5].Message, "b:3306 is now the primary") {
		t.Errorf("%+v", list)
	}
}

func TestFindingsAreAnnouncedOnce(t *testing.T) {
	bk := routed(t)
	f := Finding{Cluster: "main", Code: "DeadMaster", Server: a, At: epochZero, Message: "It is dead."}
	gone := f
	gone.At = epochZero.Add(90 * time.Second)
	bk.must(&RecordEvents{Appeared: []Finding{f}})
	bk.must(&RecordEvents{Appeared: []Finding{f}})
	if got := bk.s.Events.Findings["main"]; len(got) != 1 || got[0].Message != "" {
		t.Errorf("announced: %+v", got)
	}
	bk.must(&RecordEvents{Cleared: []Finding{gone}})
	bk.must(&RecordEvents{Cleared: []Finding{gone}})
	if diff := gocmp.Diff([]event.Kind{event.FindingAppeared, event.FindingCleared}, kinds(bk.s, 0)); diff != "" {
		t.Error(diff)
	}
	if list, _ := bk.s.Events.After(0); !strings.Contains(list[1].Message, "cleared after 1m30s") {
		t.Errorf("%+v", list[1])
	}
}

func TestOneEventDescribesAFindingOfManyClusters(t *testing.T) {
	bk := routed(t)
	var all []Finding
	for i := range 3000 {
		all = append(all, Finding{Cluster: fmt.Sprintf("c%04d", i), Code: "ProxyBehind"})
	}
	bk.must(&RecordEvents{Appeared: all})
	list, _ := bk.s.Events.After(0)
	if len(list) != 1 || list[0].Cluster != "" || !strings.Contains(list[0].Message, "3000 clusters: c0000, c0001") {
		t.Errorf("%d events, the first is %+v", len(list), list[0])
	}
}

func TestAFloodOfEventsDisplacesOnlySimilarOnes(t *testing.T) {
	bk := routed(t)
	bk.must(&RecordEvents{Events: []event.Event{{Kind: event.Rejoin, By: "ann"},
		{Kind: event.FindingAppeared, Code: "DeadMaster"}}})
	first := bk.s.Events.Last - 1
	for range 8 {
		bk.must(&RecordEvents{Events: slices.Repeat([]event.Event{{Kind: event.FindingAppeared, Code: "ProxyDrift"}},
			KeptEvents/4)})
	}
	list, missed := bk.s.Events.After(first - 1)
	if list[0].By != "ann" || list[1].Code != "DeadMaster" || !missed {
		t.Errorf("the first events are %+v; missed: %v", list[:2], missed)
	}
	if list, missed = bk.s.Events.After(0); len(list) != KeptEvents+KeptAudit || missed {
		t.Errorf("%d events; missed: %v", len(list), missed)
	}
	if list, missed = bk.s.Events.After(bk.s.Events.Last - 2); len(list) != 2 || missed {
		t.Errorf("%d events at the end; missed: %v", len(list), missed)
	}
	if _, missed = bk.s.Events.After(bk.s.Events.Last + 1); !missed {
		t.Error("an ID that does not exist any more was accepted")
	}
}

func TestEventsNameWhoAskedForACommand(t *testing.T) {
	bk := routed(t)
	bk.must(&RecordEvents{})
	bk.must(&Discover{Cluster: "main", Addrs: []topology.Addr{x}})
	cmd := command("forget", epochZero, &Forget{Cluster: "main", Addr: x})
	cmd.By = "ann (token ops)"
	bk.s.Apply(bk.s.Index+1, cmd)
	list, _ := bk.s.Events.After(0)
	if last := list[len(list)-1]; last.Kind != event.ServerForgotten || last.By != cmd.By || last.Server != x {
		t.Errorf("%+v", last)
	}
}

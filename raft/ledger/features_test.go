package ledger

import (
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/failover/model"
)

// Tests pretend that a value of the first format is new.
func feature(isRequested bool, values ...any) []Feature {
	return []Feature{{Name: "test", Title: "the test", Format: Version, Values: values, IsRequested: isRequested}}
}

func TestACommandIsCommittedWithoutTheValuesOfAFeature(t *testing.T) {
	records := func(kinds ...model.UndoKind) Command {
		r := model.Record{Addr: a}
		for _, kind := range kinds {
			r.Undo = append(r.Undo, model.Undo{Kind: kind})
		}
		return Command{UpdateRecords: &UpdateRecords{Cluster: "main", Records: []model.Record{r}}}
	}
	cmd := records(model.RemovedDelay, model.LateReadOnly)
	got, err := cmd.Without(feature(false, model.RemovedDelay))
	if diff := cmp.Diff(records(model.LateReadOnly), got); err != nil || diff != "" {
		t.Errorf("%v\n%s", err, diff)
	}
	if diff := cmp.Diff(records(model.RemovedDelay, model.LateReadOnly), cmd); diff != "" {
		t.Errorf("the original has changed:\n%s", diff)
	}
	if _, err := cmd.Without(feature(true, model.RemovedDelay)); !errors.Is(err, ErrOldFormat) {
		t.Errorf("a part that a person has requested was left out: %v", err)
	}
}

func TestACommandThatNeedsAFeatureIsRefused(t *testing.T) {
	_, err := Command{Begin: begin("f", model.KindFailover, 1)}.Without(feature(false, model.KindFailover))
	if !errors.Is(err, ErrOldFormat) || !strings.Contains(err.Error(), "the test needs a newer data format") {
		t.Errorf("got %v", err)
	}
}

func TestTheFieldsOfAFeatureAreLeftOut(t *testing.T) {
	type inner struct {
		Old int `json:"old"`
		New int `json:"new,omitzero" feature:"test"`
	}
	type outer struct {
		List  []inner           `json:"list"`
		Named map[string]*inner `json:"named"`
	}
	o := omitter{off: feature(false)}
	got, isWhole := o.without(reflect.ValueOf(outer{[]inner{{1, 2}}, map[string]*inner{"a": {3, 4}}}))
	want := outer{[]inner{{Old: 1}}, map[string]*inner{"a": {Old: 3}}}
	if diff := cmp.Diff(want, got.Interface()); diff != "" || !isWhole {
		t.Errorf("%v\n%s", isWhole, diff)
	}
}

func TestANewFleetStartsWithTheFormatOfItsNodes(t *testing.T) {
	for given, want := range map[int]int{0: 1, Version: Version} {
		s := NewState()
		result := s.Apply(1, Command{ID: "c", Found: &Found{Fleet: "f", Nodes: []Node{{Name: "n1"}}, Format: given}})
		if result.IsRefused() || s.Version != want {
			t.Errorf("the format %d gives %d: %v", given, s.Version, result.Err())
		}
	}
}

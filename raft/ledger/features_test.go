package ledger

import (
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/remora-ha/remora/failover/model"
)

func feature(name string, isRequested bool) []Feature {
	return []Feature{{Name: name, Title: "the test", Format: Version, IsRequested: isRequested}}
}

func TestACommandIsCommittedWithoutAFeature(t *testing.T) {
	records := func(doubts ...model.Doubt) Command {
		return Command{UpdateRecords: &UpdateRecords{Cluster: "main", Records: []model.Record{{Addr: a, Doubts: doubts}}}}
	}
	doubt := model.Doubt{Kind: model.DoubtInherited}
	cmd := records(doubt)
	got, err := cmd.Without(feature(FeatureDoubts, false))
	if diff := cmp.Diff(records(), got); err != nil || diff != "" {
		t.Errorf("%v\n%s", err, diff)
	}
	if diff := cmp.Diff(records(doubt), cmd); diff != "" {
		t.Errorf("the original has changed:\n%s", diff)
	}
	if _, err := cmd.Without(feature(FeatureDoubts, true)); !errors.Is(err, ErrOldFormat) {
		t.Errorf("a part that a person has requested was left out: %v", err)
	}
}

func TestACommandThatNeedsAFeatureIsRefused(t *testing.T) {
	_, err := Command{ConfirmData: &ConfirmData{Cluster: "main"}}.Without(feature(FeatureDoubts, false))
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
	o := omitter{off: feature("test", false)}
	got := o.without(reflect.ValueOf(outer{[]inner{{1, 2}}, map[string]*inner{"a": {3, 4}}}))
	want := outer{[]inner{{Old: 1}}, map[string]*inner{"a": {Old: 3}}}
	if diff := cmp.Diff(want, got.Interface()); diff != "" {
		t.Error(diff)
	}
}

func TestANewFleetStartsWithTheFormatOfItsNodes(t *testing.T) {
	for given, want := range map[int]int{0: 1, 1: 1, Version: Version} {
		s := NewState()
		result := s.Apply(1, Command{ID: "c", Found: &Found{Fleet: "f", Nodes: []Node{{Name: "n1"}}, Format: given}})
		if result.IsRefused() || s.Version != want {
			t.Errorf("the format %d gives %d: %v", given, s.Version, result.Err())
		}
	}
}

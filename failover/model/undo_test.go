package model

import (
	"slices"
	"testing"
)

// Readers of the ledger share the list, and records are compared with reflect.DeepEqual.
func TestAnUndoListIsNeverChangedAndHasOneForm(t *testing.T) {
	relaxed, delay := Undo{Kind: RelaxedSyncing}, Undo{Kind: RemovedDelay, Earlier: EarlierState{Delay: 1}}
	longer := Undo{Kind: RemovedDelay, Earlier: EarlierState{Delay: 2}}
	shared := UndoList{}.With(delay, relaxed)
	if got := shared.With(longer); !slices.Equal(got, UndoList{relaxed, longer}) {
		t.Errorf("after a second change of one kind: %v", got)
	}
	if got := shared.Without(RelaxedSyncing, RemovedDelay); got != nil {
		t.Errorf("an empty list is %#v", got)
	}
	if !slices.Equal(shared, UndoList{relaxed, delay}) {
		t.Errorf("the shared list is now %v", shared)
	}
}

package consensus

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/api/event"
	"github.com/remora-ha/remora/raft/ledger"
)

// closingRaft simulates a node that is being closed: it immediately returns ErrAmbiguous.
type closingRaft struct{ asked int }

func (r *closingRaft) Apply(context.Context, ledger.Command) (ledger.Result, error) {
	r.asked++
	if r.asked > 10000 {
		panic("a commit spins")
	}
	return ledger.Result{}, ErrAmbiguous
}

func TestRepeatedCommitsHaveAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		raft := &closingRaft{}
		began := time.Now()
		d := Proposer{Raft: raft}
		_, err := d.Commit(context.Background(), ledger.Command{})
		if !errors.Is(err, ErrAmbiguous) || time.Since(began) < commitTimeout {
			t.Errorf("after %s, asked %d times: %v", time.Since(began), raft.asked, err)
		}
	})
}

func TestAFeatureIsOffUntilTheFleetHasItsFormat(t *testing.T) {
	const kind = event.Kind("of a later format")
	all := ledger.Features
	defer func() { ledger.Features = all }()
	ledger.Features = []ledger.Feature{{Name: "later", Title: "a later event", Format: 2, Values: []any{kind}}}
	leader, _ := newCluster(t, 1, nil).start().leader()
	cmd := ledger.Command{RecordEvents: &ledger.RecordEvents{Events: []event.Event{{Kind: kind}, {Kind: event.NoLeader}}}}
	for format, want := range map[int]int{1: 1, 2: 2} {
		before := leader.State().Events.Last
		if _, err := (Proposer{Raft: leader, Format: func() int { return format }}).Commit(t.Context(), cmd); err != nil {
			t.Fatal(err)
		}
		if added, _ := leader.State().Events.After(before); len(added) != want {
			t.Errorf("a fleet with format %d has got %+v", format, added)
		}
	}
}

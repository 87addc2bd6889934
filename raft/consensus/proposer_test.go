package consensus

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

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

// recordingRaft keeps the last command.
type recordingRaft struct{ last ledger.Command }

func (r *recordingRaft) Apply(_ context.Context, cmd ledger.Command) (ledger.Result, error) {
	r.last = cmd
	return ledger.Result{}, nil
}

func TestAFeatureIsOffUntilTheFleetHasItsFormat(t *testing.T) {
	cmd := ledger.Command{Manage: &ledger.Manage{Cluster: "main", KeepsSettings: true}}
	for format, want := range map[int]bool{1: false, 2: true} {
		raft := &recordingRaft{}
		if _, err := (Proposer{Raft: raft, Format: func() int { return format }}).Commit(t.Context(), cmd); err != nil {
			t.Fatal(err)
		}
		if got := raft.last.Manage; got.Cluster != "main" || got.KeepsSettings != want {
			t.Errorf("a fleet with format %d has got %+v", format, got)
		}
	}
}

package consensus

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remora-ha/remora/internal/ledger"
)

// closingRaft simulates a node that is being closed: it immediately returns ErrAmbiguous.
type closingRaft struct{ asked int }

func (r *closingRaft) Apply(context.Context, ledger.Command) (ledger.Result, error) {
	if r.asked++; r.asked > 10000 {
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

func TestACommandWaitsUntilAllNodesCanReadIt(t *testing.T) {
	c := newCluster(t, 1, nil).start()
	leader, _ := c.leader()
	cmd := discover(1)
	cmd.Version = 2
	for readable, want := range map[int]error{1: ErrOlderNode, 2: nil} {
		p := Proposer{Raft: leader, Readable: func() int { return readable }}
		if _, err := p.Commit(t.Context(), cmd); !errors.Is(err, want) {
			t.Errorf("nodes read version %d: %v, want %v", readable, err, want)
		}
	}
}

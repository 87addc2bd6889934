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

func TestACommandNeedsTheFormatOfItsFields(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil).start()
	leader, _ := c.leader()
	cmd := discover(1)
	for format, want := range map[int]error{cmd.Format() - 1: ErrOldFormat, cmd.Format(): nil} {
		p := Proposer{Raft: leader, Format: func() int { return format }}
		if _, err := p.Commit(t.Context(), cmd); !errors.Is(err, want) {
			t.Errorf("the fleet has format %d: %v, want %v", format, err, want)
		}
	}
}

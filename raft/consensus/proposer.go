package consensus

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/ledger"
)

const (
	// commitTimeout limits one commit including its retries.
	commitTimeout = 3 * time.Second
	// commitPause is the pause before a commit with an unknown result is sent again.
	commitPause = 20 * time.Millisecond
)

// Proposer commits commands to the ledger while this node leads.
type Proposer struct {
	Raft applier
	// Format returns the format version of the fleet; nil: the newest that this node supports.
	Format func() int
}

type applier interface {
	// Apply commits a command; leader only.
	Apply(ctx context.Context, cmd ledger.Command) (ledger.Result, error)
}

// Commit adds a command to the log, without the features that the format of the fleet lacks. After
// an unknown outcome it sends the same command again, which is harmless because of its ID.
func (p Proposer) Commit(ctx context.Context, cmd ledger.Command) (ledger.Result, error) {
	if p.Format != nil {
		var err error
		if cmd, err = cmd.Without(ledger.FeaturesOff(p.Format())); err != nil {
			return ledger.Result{}, err
		}
	}
	cmd.ID = ledger.CommandID(rand.Text())
	if cmd.At.IsZero() {
		cmd.At = time.Now()
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	for {
		res, err := p.Raft.Apply(ctx, cmd)
		if err == nil {
			return res, res.Err()
		}
		if !errors.Is(err, ErrAmbiguous) || ctx.Err() != nil {
			return res, err
		}
		async.Sleep(ctx, commitPause) // a Raft node that is being closed answers immediately
	}
}

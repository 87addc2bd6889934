package fake

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/config"
)

// Raft is a ledger without a network. It applies commands immediately.
type Raft struct {
	Mu          sync.Mutex
	Copy        *ledger.State
	changed     chan struct{}
	LeaderName  string // name of the leader, "" if there is none
	VerifyError error  // result of Verify
	Elected     chan consensus.Term

	Transfers     []string // new leaders in the calls of TransferLeadership
	TransferError error    // result of TransferLeadership
	closed        bool
	EndTerm       func()
}

func NewRaft(leader string) *Raft {
	return &Raft{Copy: ledger.NewState(), changed: make(chan struct{}), LeaderName: leader,
		Elected: make(chan consensus.Term)}
}

func (r *Raft) State() *ledger.State {
	r.Mu.Lock()
	defer r.Mu.Unlock()
	return r.Copy
}

func (r *Raft) Watch() (*ledger.State, <-chan struct{}) {
	r.Mu.Lock()
	defer r.Mu.Unlock()
	return r.Copy, r.changed
}

func (r *Raft) Apply(_ context.Context, cmd ledger.Command) (ledger.Result, error) {
	r.Mu.Lock()
	defer r.Mu.Unlock()
	next := r.Copy.Clone()
	res := next.Apply(next.Index+1, cmd)
	r.Copy = next
	close(r.changed)
	r.changed = make(chan struct{})
	return res, nil
}

// LeaderIs changes the leader; "" is none.
func (r *Raft) LeaderIs(name string) {
	r.Mu.Lock()
	defer r.Mu.Unlock()
	r.LeaderName = name
}

// MustApply applies a command and fails the test if the ledger refuses it.
func (r *Raft) MustApply(t *testing.T, cmd ledger.Command) ledger.Result {
	t.Helper()
	cmd.ID, cmd.At = t.Name()+time.Now().String()+string(rune('a'+r.State().Index)), time.Now()
	res, _ := r.Apply(t.Context(), cmd)
	if err := res.Err(); err != nil {
		t.Fatal(err)
	}
	return res
}

func (r *Raft) Terms() <-chan consensus.Term { return r.Elected }

func (r *Raft) Leader() (string, bool) {
	r.Mu.Lock()
	defer r.Mu.Unlock()
	return r.LeaderName, r.LeaderName != ""
}

func (r *Raft) Verify(context.Context) error {
	r.Mu.Lock()
	defer r.Mu.Unlock()
	return r.VerifyError
}

func (r *Raft) Confirm(ctx context.Context) error { return r.Verify(ctx) }

func (r *Raft) TransferLeadership(_ context.Context, to string) error {
	r.Mu.Lock()
	r.Transfers = append(r.Transfers, to)
	stays, endTerm := r.TransferError, r.EndTerm
	r.Mu.Unlock()
	switch {
	case stays != nil:
	case endTerm == nil:
		return errors.New("no other node answers")
	default:
		endTerm()
	}
	return stays
}

func (r *Raft) Stats() consensus.Stats {
	r.Mu.Lock()
	defer r.Mu.Unlock()
	return consensus.Stats{Leader: r.LeaderName}
}

func (r *Raft) Left() bool {
	r.Mu.Lock()
	defer r.Mu.Unlock()
	return r.closed
}

// Close ends the current term and closes the channel of Terms.
func (r *Raft) Close(context.Context) error {
	r.Mu.Lock()
	defer r.Mu.Unlock()
	if !r.closed {
		close(r.Elected)
	}
	if r.EndTerm != nil {
		r.EndTerm()
	}
	r.closed, r.LeaderName = true, ""
	return nil
}

// Follow gives the ledger the nodes and the clusters of a file, without a log entry. Call it again
// after a change of the configuration.
func (r *Raft) Follow(cfg *config.Config) {
	r.Mu.Lock()
	defer r.Mu.Unlock()
	r.Copy = r.Copy.Clone()
	r.Copy.Fleet, r.Copy.Specs = "fleet", &ledger.Specs{Version: r.Copy.Specs.Version + 1,
		Clusters: maps.Clone(cfg.Clusters)}
	maps.DeleteFunc(r.Copy.Nodes, func(name string, n ledger.Node) bool {
		return n.API != "" && !slices.Contains(cfg.NodeNames(), name)
	})
	for _, listed := range cfg.Nodes {
		n := r.Copy.Nodes[listed.Name]
		n.ID, n.Name, n.API, n.Raft, n.Role, n.Proxy = listed.Name, listed.Name, listed.API, listed.Raft, ledger.Voter,
			!listed.Witness
		r.Copy.Nodes[n.Name] = n
	}
}

// Specs returns the clusters in the ledger.
func (r *Raft) Specs() *ledger.Specs { return r.State().Specs }

// ID is that of the node under test. Follow uses the names as IDs.
func (r *Raft) ID() string { return "n1" }

// Peers returns no members, so that the leader's loop for members changes nothing.
func (r *Raft) Peers() []consensus.Peer { return nil }

func (r *Raft) SetPeer(context.Context, consensus.Peer) error { return nil }

func (r *Raft) RemovePeer(context.Context, string) error { return nil }

func (r *Raft) Found(context.Context, []consensus.Peer) error { return nil }

func (r *Raft) Relocate(_, _ string) {}

func (r *Raft) Withdraw() {}

// Unreadable returns nil.
func (r *Raft) Unreadable() error { return nil }

// LastKnown returns the same as State.
func (r *Raft) LastKnown() *ledger.State { return r.State() }

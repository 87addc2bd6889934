package member

import (
	"context"

	"github.com/remora-ha/remora/internal/async"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/greeter"
)

// FoundFleet commits the first entry of a new fleet. It does nothing in an existing one.
func (s *Member) FoundFleet(ctx context.Context) {
	for s.Ports.Consensus.State().Fleet == "" && ctx.Err() == nil {
		found := &ledger.Found{Fleet: greeter.NewFleetID(), Clusters: s.StoredSpecs().Clusters,
			Format: s.Greeter.CommonFormat()}
		for _, p := range s.Ports.Consensus.Peers() {
			name := consensus.NameOf(p.ID)
			listed, _ := s.Settings.Member(name)
			found.Nodes = append(found.Nodes, ledger.Node{Name: name, ID: p.ID, Role: ledger.Voter, Raft: p.Addr,
				API: listed.API, Proxy: !listed.Witness})
		}
		if _, err := (consensus.Proposer{Raft: s.Ports.Consensus}).Commit(ctx, ledger.Command{Found: found}); err != nil {
			s.Log.Warn("fleet not started", "error", err)
			async.Sleep(ctx, s.Settings.Lease.ReportInterval.D())
		}
	}
}

package offline

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/internal/host"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/sidecar/checkup"
	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/greeter"
)

// StoppedNode is the data directory of a voter whose sidecar does not run.
type StoppedNode struct {
	*consensus.Dir
	cfg *config.Config
}

// OpenStoppedNode locks the data directory of a voter. The caller must close it.
func OpenStoppedNode(cfg *config.Config) (*StoppedNode, error) {
	if cfg.IsAgent() || cfg.DataDir == "" {
		return nil, errors.New("this command requires a voter's configuration file in which data_dir is set; " +
			"voters without data_dir start a new fleet when all of them are restarted")
	}
	if info, err := os.Stat(cfg.DataDir); err == nil {
		if uid, _ := host.Owner(info); uid != os.Geteuid() {
			return nil, fmt.Errorf("%s belongs to another user; run this command as the sidecar's user, for example with "+
				"`sudo -u remora`",
				cfg.DataDir)
		}
	}
	dir, err := consensus.OpenDir(cfg.DataDir, cfg.Node)
	if errors.Is(err, consensus.ErrDirInUse) {
		return nil, api.Refusef("the sidecar on %s is running; stop it first", cfg.Node)
	}
	return &StoppedNode{dir, cfg}, err
}

// CheckBackup returns the errors for which `remora config apply` would refuse the clusters of a
// backup on this node, with one line for each.
func (n *StoppedNode) CheckBackup(state *ledger.State) error {
	clusters := state.Specs.Clusters
	return errors.Join(n.cfg.Trusting(state.Specs.Trusted).CheckClusters(clusters, nil),
		n.cfg.CheckSiteLinks(clusters, state.SiteLinks))
}

// Recover makes this node the only voter of a new fleet that continues a ledger. See
// [ledger.State.Recovered]. It returns the directory to which it has moved the old log.
func (n *StoppedNode) Recover(state *ledger.State, source, by string, revoked []string) (fleet, old string, err error) {
	id, old, err := n.Reset(time.Now())
	if err != nil {
		return "", "", fmt.Errorf("move the old log: %w", err)
	}
	self := n.cfg.Self()
	next := state.Recovered(ledger.Recovery{Fleet: greeter.NewFleetID(), Source: source, By: by, At: time.Now(), Revoked: revoked,
		Node: ledger.Node{Name: self.Name, ID: id, Raft: self.Raft, API: self.API, Proxy: !self.Witness}})
	if err := n.Seed(next, self.Raft); err != nil {
		return "", old, fmt.Errorf("the old Raft log was moved to %s, but the recovered ledger could not be saved: "+
			"%w", old, err)
	}
	return next.Fleet, old, nil
}

// RunningVoters returns the names of the voters of a ledger whose Raft port is open.
func (n *StoppedNode) RunningVoters(ctx context.Context, state *ledger.State) (names []string) {
	for _, other := range state.NodesWith(ledger.Voter, ledger.Joining) {
		if checkup.DialError(ctx, other.Raft) == "" {
			names = append(names, other.Name)
		}
	}
	return names
}

package leader

import (
	"context"

	"github.com/remora-ha/remora/sidecar/leader/recovery"
	"github.com/remora-ha/remora/sidecar/preflight"

	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model/gtid"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/internal/hooks"
	"github.com/remora-ha/remora/mysql"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/raft/ledger"
)

// Tester tests whether a recovery would work on a server.
type Tester interface {
	preflight.Tester
	recovery.Tester
}

// UpstreamReader reads the servers of an upstream. [mysql.Servers] describes the methods.
type UpstreamReader interface {
	ReadUpstream(ctx context.Context, addr topology.Addr) (readOnly bool, executed gtid.Set, err error)
	IsRefusedLogin(err error) bool
	CloseUpstreamSessions(except ...topology.Addr)
}

// Examiner reads the settings of servers for `remora doctor`.
type Examiner interface {
	// Examine reads a server until ctx ends. The result says what could not be read.
	Examine(ctx context.Context, addr topology.Addr) doctor.Server
	// ExamineDonor also reads what a clone from the server depends on.
	ExamineDonor(ctx context.Context, addr topology.Addr) doctor.Server
}

// Provisioner prepares copies and upgrades. [mysql.Servers] describes the methods.
type Provisioner interface {
	Inventory(ctx context.Context, addr topology.Addr, login *mysql.Login) doctor.Server
	CreateAccount(ctx context.Context, addr topology.Addr, login mysql.Login, name string) error
	CloneProgress(ctx context.Context, addr topology.Addr) (copied, total uint64, err error)
}

// ProxyExaminer reads and changes settings of this node's ProxySQL for `remora doctor`.
type ProxyExaminer interface {
	Examine(ctx context.Context) doctor.Proxy
	// LoginRefused returns why ProxySQL refuses a new session. The result is empty if ProxySQL
	// accepts it or does not answer.
	LoginRefused(ctx context.Context) string
	PinnedSessions(ctx context.Context) ([]diagnostics.PinnedSessions, error)
	ApplyFix(ctx context.Context, fix diagnostics.Fix) error
}

// NodeClient is a sidecar that the leader asks about its proxy and its host.
type NodeClient interface {
	// ExamineNode returns what the sidecar knows about itself, its host and its proxy.
	ExamineNode(ctx context.Context) (doctor.Node, error)
	recovery.NodeClient
	// PlanRelease returns what the release of a cluster would change in its proxy.
	PlanRelease(ctx context.Context, cluster string) ([]string, error)
	// Definitions returns the keys of the commands and accounts in its file.
	Definitions(ctx context.Context) ([]string, error)
	// FixProxy makes the sidecar change the settings of its own proxy.
	FixProxy(ctx context.Context, fix diagnostics.Fix) error
}

// Commands runs an operator's commands.
type Commands interface {
	// Run runs a command until it ends, its timeout expires or ctx ends.
	Run(ctx context.Context, c hooks.Command) hooks.Result
}

// Consensus is this node's part of Raft, which replicates the ledger.
type Consensus interface {
	// State returns the local ledger. Callers must not change it.
	State() *ledger.State
	// LastKnown returns the ledger to show to operators, see [consensus.Node.LastKnown].
	LastKnown() *ledger.State
	// Watch returns the local ledger and a channel that is closed when the ledger changes.
	Watch() (*ledger.State, <-chan struct{})
	// Terms delivers the terms of this node as leader. The local ledger is current when a term
	// begins.
	Terms() <-chan consensus.Term
	// Leader returns the name of the leader, if it is known.
	Leader() (string, bool)
	// Apply commits a command. Only the leader can do this.
	Apply(ctx context.Context, cmd ledger.Command) (ledger.Result, error)
	// Verify asks a quorum whether this node is still the leader.
	Verify(ctx context.Context) error
	// Confirm is Verify, but accepts a recent quorum round. So it usually takes no round trip.
	Confirm(ctx context.Context) error
	// TransferLeadership makes the voter with an ID the leader. Only the leader can do this.
	TransferLeadership(ctx context.Context, to string) error
	// ID is that of this node, and Peers are the members of Raft. Only the leader can change them.
	ID() string
	Peers() []consensus.Peer
	SetPeer(ctx context.Context, p consensus.Peer) error
	RemovePeer(ctx context.Context, id string) error
	Stats() consensus.Stats
	// Close stops Raft and closes the channel of Terms. It closes the connections to other nodes at
	// once, even if ctx ends before everything has stopped.
	Close(ctx context.Context) error
}

// Peer is another sidecar.
type Peer interface {
	SubmitReport(ctx context.Context, h peer.Report) (peer.ReportReply, error)
	Probe(ctx context.Context, r peer.ProbeRequest) (peer.ProbeReply, error)
}

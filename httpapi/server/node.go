package server

import (
	"context"
	"io"

	"github.com/remora-ha/remora/api"
	"github.com/remora-ha/remora/api/diagnostics"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/raft/ledger"
)

// Node is the sidecar that the server belongs to. Most requests reach it through Routes. The other
// methods are for those to which the server adds a stream, a file, a query or a check of the
// caller.
type Node interface {
	PeerService
	Queries
	Operations
	Trust
	// Routes returns the handlers of all endpoints for which the server has none.
	Routes() []Route
}

// Queries answer the requests that change nothing.
type Queries interface {
	// Name returns the name of the node in the configuration.
	Name() string
	// Leader returns the base URL of the leader's API, or "" if no leader is known. If local is true,
	// this node is the leader.
	Leader() (base string, local bool)
	// Health returns why the process does not work, and why clients should not use its ProxySQL.
	Health() (alive, ready error)
	// Unreadable returns an error if the node has read only a part of its ledger.
	Unreadable() error
	// RouteOf returns the confirmed route of a server's cluster, and ClusterOf the name of that
	// cluster. Both are empty for an unknown server.
	RouteOf(instance topology.Addr) (topology.Route, error)
	ClusterOf(instance topology.Addr) string
	// Status returns what this node knows of the fleet. Only the leader knows everything. With names,
	// it leaves out the other clusters.
	Status(clusters ...string) api.Status
	// Fleet returns the overview of all clusters. FollowFleet returns its changes, and FollowCluster
	// those of the status of one cluster. Only the leader can do that.
	Fleet(ctx context.Context) api.Fleet
	FollowFleet() (Feed, error)
	Cluster(name string) (api.ClusterStatus, error)
	FollowCluster(name string) (Feed, error)
	// Topology returns a snapshot of the servers of a cluster. If alone is true, it contains only
	// the observations of this node.
	Topology(cluster string) (s topology.Snapshot, alone bool, err error)
	Config() api.Config
	Recoveries() []model.Recovery
	Examine(ctx context.Context, cluster string) (diagnostics.Report, error)
	// Events returns the events in the ledger of this node, and a channel that is closed when the
	// ledger changes.
	Events() (log *ledger.Events, changed <-chan struct{})
	// LastKnownEvents is for lists, not for streams: after a restart, some may be uncommitted.
	LastKnownEvents() *ledger.Events
	// Tokens returns the API tokens in the ledger of this node, with the hashes of their secrets.
	Tokens() []ledger.Token
}

// Operations carry out the requests of operators. Only the leader can do that.
type Operations interface {
	Recover(ctx context.Context, cluster string, r api.RecoveryRequest) (api.RecoveryReply, error)
	BeginOperation(ctx context.Context, cluster string, r api.OperationRequest) (model.Operation, error)
	Operations(cluster string) (model.Operations, error)
	ControlOperation(ctx context.Context, cluster, id string, r api.ControlRequest) (model.Operation, error)
	Configure(ctx context.Context, r api.ConfigRequest) (api.ConfigReply, error)
	Forget(ctx context.Context, cluster string, instance topology.Addr) error
	KV(ctx context.Context, cluster string, submit bool, by string) ([]topology.Stored, error)
	CreateToken(ctx context.Context, t ledger.Token) error
	RevokeToken(ctx context.Context, name string) error
}

// Archive gives access to the saved transactions of a fleet.
type Archive interface {
	// RescuedFiles returns the files in the ledger, the newest first.
	RescuedFiles() []api.RescuedFile
	// OpenRescued opens a file of this node. For that of another node, it returns the base URL of
	// that node's API instead.
	OpenRescued(f api.RescuedFile) (content io.ReadCloser, base string, err error)
	// CheckRescued compares the content of a file with the primary of a cluster.
	CheckRescued(ctx context.Context, cluster string, content io.Reader) (api.RescuedCheck, error)
}

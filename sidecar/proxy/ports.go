package proxy

import (
	"context"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/proxysql"
	"github.com/remora-ha/remora/raft/ledger"
)

// Admin is the admin interface of this node's ProxySQL.
type Admin interface {
	// Apply configures ProxySQL for the route and then reads the configuration back.
	Apply(ctx context.Context, route topology.Route, hg proxysql.Hostgroups) (topology.Proxy, error)
	// Status reads the current state of ProxySQL and compares it with the route.
	Status(ctx context.Context, route topology.Route, hg proxysql.Hostgroups) (topology.Proxy, error)
	// Observe reads what ProxySQL does, and what Apply would change. It changes nothing.
	Observe(ctx context.Context, route topology.Route, hg proxysql.Hostgroups) (topology.Proxy, error)
	// Fence prevents writes to the cluster without a new epoch. A hard fence ends the sessions. A
	// soft fence lets their transactions finish.
	Fence(ctx context.Context, cluster string, hg proxysql.Hostgroups, hard bool) error
	// AllowSessionMoves lets sessions that have inserted rows change servers during a switchover. It
	// returns false if they cannot.
	AllowSessionMoves(ctx context.Context, cluster string, on bool) (areReleased bool, err error)
	// EndTemporaryChanges ends what a sidecar has changed for a switchover. Call it until isDone.
	EndTemporaryChanges(ctx context.Context) (isDone bool, err error)
	// AttachedSessions lists the sessions that have a connection to the writer.
	AttachedSessions(ctx context.Context, hg proxysql.Hostgroups) ([]proxysql.AttachedSession, error)
	// AdvisoryLocks tells sessions with a long advisory lock from those with a short one.
	AdvisoryLocks(ctx context.Context) (proxysql.Locks, error)
	// HasSeenTransactions reports whether any client has used a transaction.
	HasSeenTransactions(ctx context.Context) (bool, error)
	// IsPoolFull reports whether the writer has no free connection in ProxySQL.
	IsPoolFull(ctx context.Context, hg proxysql.Hostgroups) (bool, error)
	// EndSessions ends the client sessions that hold a connection to the writer.
	EndSessions(ctx context.Context, hg proxysql.Hostgroups, writer topology.Addr) (int, error)
	// Save writes the managed rows to ProxySQL's disk in their fenced form.
	Save(ctx context.Context, hg proxysql.Hostgroups) error
	// Release removes Remora's changes for a cluster, and leaves the writer of the route open. It
	// describes the changes. With dryRun it changes nothing.
	Release(ctx context.Context, route topology.Route, hg proxysql.Hostgroups, dryRun bool) ([]string, error)
	Close()
}

// Ledger is the local copy of the ledger.
type Ledger interface {
	State() *ledger.State
}

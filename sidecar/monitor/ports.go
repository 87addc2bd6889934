package monitor

import (
	"context"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/raft/ledger"
)

// Prober reads one server.
type Prober interface {
	// Probe reads the state of the server. It returns before ctx's deadline, even if the server
	// hangs.
	Probe(ctx context.Context) topology.View
	// Ping only checks whether the server answers. The view contains the state of the last Probe.
	// Ping calls Probe if there was none, or if the last attempt failed.
	Ping(ctx context.Context) topology.View
	// Close closes the connection and aborts a probe in progress.
	Close()
}

// Ledger is this node's copy of the ledger.
type Ledger interface {
	State() *ledger.State
	// Specs returns the newest configuration of the clusters, also before the ledger is loaded.
	Specs() *ledger.Specs
}

// Disk stores readings, so that they survive a restart of this process.
type Disk interface {
	// Save replaces a document atomically. The saved document survives a crash of the host. Load
	// reads it.
	Save(name string, document any) error
	Load(name string, document any) error
}

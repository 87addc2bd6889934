package publish

import (
	"context"

	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/kv"
	"github.com/remora-ha/remora/raft/ledger"
	"github.com/remora-ha/remora/templates"
)

// Agent publishes routes through one agent of a KV store, such as Consul.
type Agent interface {
	// Publish writes the document, unless the store contains a newer epoch.
	Publish(ctx context.Context, d topology.Document) (kv.Result, error)
	// Forget discards what this agent remembers of a cluster. Use it when another agent writes the
	// keys, so that this one does not report them as drift.
	Forget(cluster string)
	// Show compares the store with the document and changes nothing.
	Show(ctx context.Context, d topology.Document) (topology.Stored, error)
	// Check tests whether the keys of the clusters can be read and written. It also returns their
	// epochs.
	Check(ctx context.Context, clusters []string) doctor.Store
	// Watch reports changes of the published keys by other tools until ctx ends.
	Watch(ctx context.Context, notice func(drift []topology.Change, err error))
	Close()
}

// Store is one KV store, which can have several agents.
type Store struct {
	Name   string
	Agents []Agent // in the order in which they are tried
}

// Renderer renders one configuration file from a store.
type Renderer interface {
	// Run renders until ctx ends.
	Run(ctx context.Context)
	// Switch sends the committed writer of a cluster to the running program. Afterwards the Renderer
	// ignores older epochs.
	Switch(ctx context.Context, a templates.Assignment) error
	// Fence prevents writes to a cluster in the running program and ends its sessions, until the next
	// Switch.
	Fence(ctx context.Context, cluster string) error
	Status() templates.Status
}

// Ledger is the local copy of the ledger.
type Ledger interface {
	State() *ledger.State
}

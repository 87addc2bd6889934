package consensus

import (
	"cmp"
	"log/slog"
	"net"
	"time"

	"github.com/hashicorp/raft"

	"github.com/remora-ha/remora/raft/ledger"
)

// Config configures a node. [Config.Defaults] replaces zero values.
type Config struct {
	// Name is the name of the node. Its directory belongs to this name.
	Name string
	// ID identifies the node in Raft. Empty: the ID in Dir, or a new one.
	ID string
	// Advertise is the address that other nodes use, host:port.
	Advertise string
	// Bind is the address to listen on; empty: Advertise.
	Bind string
	// Dir is the directory for log, vote and snapshots. Nodes cannot share it. Empty: in memory.
	Dir string

	// Heartbeat is how long a follower waits for its leader before it starts an election, Election
	// the time limit of an election, Lease how long a leader without a majority continues to lead.
	// Lease ≤ Heartbeat ≤ Election.
	Heartbeat, Election, Lease time.Duration
	// CommitTimeout is how long an idle leader waits before it tells the followers what is committed,
	// if announceCommits could not do that at once. Followers know it after one or two of these
	// periods. Each period costs a message to each follower: that is much of the work of an idle
	// fleet.
	CommitTimeout time.Duration
	// IOTimeout limits each connection attempt and each message.
	IOTimeout time.Duration

	// SnapshotThreshold is the number of new entries that trigger a snapshot, SnapshotInterval how
	// often this is checked, TrailingLogs how many entries remain for a follower that is behind.
	SnapshotThreshold uint64
	SnapshotInterval  time.Duration
	TrailingLogs      uint64

	Log *slog.Logger // nil: no log
	// Clock measures the age of quorum rounds. It must continue while the host is suspended; nil: the
	// clock of Go, which does not.
	Clock func() time.Duration

	// Network carries Raft's connections; nil: TCP.
	Network Network
	// Stores replaces Dir; nil: Dir, or memory. The node does not close them.
	Stores *Stores

	// decode reads a command. Tests replace it to simulate a newer version.
	decode func([]byte) (ledger.Command, error)
}

// Network opens the connections between nodes.
type Network interface {
	Listen(addr string) (net.Listener, error)
	// Dial connects within timeout.
	Dial(addr string, timeout time.Duration) (net.Conn, error)
}

// tcp is the Network for production.
type tcp struct{}

func (tcp) Listen(addr string) (net.Listener, error) { return net.Listen("tcp", addr) }
func (tcp) Dial(addr string, timeout time.Duration) (net.Conn, error) {
	return net.DialTimeout("tcp", addr, timeout)
}

// Defaults replaces zero values by their defaults.
func (c Config) Defaults() Config {
	set(&c.Heartbeat, 300*time.Millisecond)
	set(&c.Election, max(300*time.Millisecond, c.Heartbeat))
	set(&c.Lease, min(150*time.Millisecond, c.Heartbeat))
	set(&c.CommitTimeout, 250*time.Millisecond)
	set(&c.IOTimeout, time.Second)
	set(&c.SnapshotThreshold, 1024)
	set(&c.SnapshotInterval, 30*time.Second)
	set(&c.TrailingLogs, 512)
	set(&c.Log, slog.New(slog.DiscardHandler))
	set(&c.Network, Network(tcp{}))
	if began := time.Now(); c.Clock == nil {
		c.Clock = func() time.Duration { return time.Since(began) }
	}
	if c.decode == nil {
		c.decode = ledger.DecodeCommand
	}
	set(&c.Bind, c.Advertise)
	return c
}

func set[T comparable](field *T, value T) {
	*field = cmp.Or(*field, value)
}

// raft returns the configuration for the Raft library.
func (c Config) raft(notify chan<- bool) *raft.Config {
	r := raft.DefaultConfig()
	r.LocalID = raft.ServerID(c.ID)
	r.ShutdownOnRemove = false // the node must still fence its proxy and explain its state
	r.HeartbeatTimeout, r.ElectionTimeout, r.LeaderLeaseTimeout = c.Heartbeat, c.Election, c.Lease
	r.CommitTimeout = c.CommitTimeout
	r.SnapshotThreshold, r.SnapshotInterval, r.TrailingLogs = c.SnapshotThreshold, c.SnapshotInterval, c.TrailingLogs
	r.NotifyCh = notify
	r.Logger = hclogger(c.Log)
	r.NoLegacyTelemetry = true
	return r
}

package consensus

import (
	"cmp"
	"log/slog"
	"net"
	"time"

	"github.com/hashicorp/raft"

	"github.com/remora-ha/remora/internal/ledger"
	"github.com/remora-ha/remora/internal/xslices"
)

// Config configures a node. [Config.Defaults] replaces zero values.
type Config struct {
	// Name identifies the node and must never change. It must be one of Peers.
	Name string
	// Bind is the address to listen on, host:port; empty: the node's address in Peers.
	Bind string
	// Advertise is the address that other nodes use; empty: the node's address in Peers.
	Advertise string
	// Dir is the directory for log, vote and snapshots. Nodes cannot share it. Empty: in memory.
	Dir string
	// Peers are all nodes, including this one, in the same order everywhere. They are the first
	// configuration of a new cluster. Later only their addresses are used, so a node may move.
	Peers []Peer

	// Heartbeat is how long a follower waits for its leader before it starts an election, Election
	// the time limit of an election, Lease how long a leader without a majority continues to lead.
	// Lease ≤ Heartbeat ≤ Election.
	Heartbeat, Election, Lease time.Duration
	// CommitTimeout is how long an idle leader waits before it tells the followers what is committed,
	// if announceCommits could not do that at once. Followers know it after one or two of these
	// periods. Each period costs a message to each follower: with 10 ms, these messages used a tenth
	// of the CPU time of an idle leader.
	CommitTimeout time.Duration
	// IOTimeout limits each connection attempt and each message.
	IOTimeout time.Duration

	// SnapshotThreshold is the number of new entries that trigger a snapshot, SnapshotInterval how
	// often this is checked, TrailingLogs how many entries remain for a follower that is behind.
	SnapshotThreshold uint64
	SnapshotInterval  time.Duration
	TrailingLogs      uint64

	Log *slog.Logger // nil: no log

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

// Peer is a node of the cluster.
type Peer struct {
	Name string
	Addr string // host:port for Raft messages
	// NonVoter nodes replicate the state, but neither vote nor lead.
	NonVoter bool
}

// Defaults replaces zero values by their defaults.
func (c Config) Defaults() Config {
	set(&c.Heartbeat, 300*time.Millisecond)
	set(&c.Election, max(300*time.Millisecond, c.Heartbeat))
	set(&c.Lease, min(150*time.Millisecond, c.Heartbeat))
	set(&c.CommitTimeout, 50*time.Millisecond)
	set(&c.IOTimeout, time.Second)
	set(&c.SnapshotThreshold, 1024)
	set(&c.SnapshotInterval, 30*time.Second)
	set(&c.TrailingLogs, 512)
	set(&c.Log, slog.New(slog.DiscardHandler))
	set(&c.Network, Network(tcp{}))
	if c.decode == nil {
		c.decode = ledger.DecodeCommand
	}
	if self, ok := c.self(); ok {
		set(&c.Advertise, self.Addr)
		set(&c.Bind, self.Addr)
	}
	return c
}

func set[T comparable](field *T, value T) {
	*field = cmp.Or(*field, value)
}

func (c Config) self() (Peer, bool) {
	return xslices.Find(c.Peers, func(p Peer) bool { return p.Name == c.Name })
}

// raft returns the configuration for the Raft library.
func (c Config) raft(notify chan<- bool) *raft.Config {
	r := raft.DefaultConfig()
	r.LocalID = raft.ServerID(c.Name)
	r.HeartbeatTimeout, r.ElectionTimeout, r.LeaderLeaseTimeout = c.Heartbeat, c.Election, c.Lease
	r.CommitTimeout = c.CommitTimeout
	r.SnapshotThreshold, r.SnapshotInterval, r.TrailingLogs = c.SnapshotThreshold, c.SnapshotInterval, c.TrailingLogs
	r.NotifyCh = notify
	r.Logger = hclogger(c.Log)
	r.NoLegacyTelemetry = true
	return r
}

// servers returns the first configuration of a new cluster.
func (c Config) servers() raft.Configuration {
	var conf raft.Configuration
	for _, p := range c.Peers {
		s := raft.Server{ID: raft.ServerID(p.Name), Address: raft.ServerAddress(p.Addr)}
		if p.NonVoter {
			s.Suffrage = raft.Nonvoter
		}
		conf.Servers = append(conf.Servers, s)
	}
	return conf
}

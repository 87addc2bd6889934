package external

import (
	"context"

	"github.com/remora-ha/remora/doctor"
	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/httpapi/peer"
	"github.com/remora-ha/remora/mysql/session"
	"github.com/remora-ha/remora/raft/consensus"
	"github.com/remora-ha/remora/sidecar/disk"
	"github.com/remora-ha/remora/sidecar/leader"
	"github.com/remora-ha/remora/sidecar/lease"
	"github.com/remora-ha/remora/sidecar/monitor"
	"github.com/remora-ha/remora/sidecar/proxy"
	"github.com/remora-ha/remora/sidecar/publish"
)

// Consensus is this node's part of Raft. [consensus.Node] describes the methods.
type Consensus interface {
	leader.Consensus
	Found(ctx context.Context, peers []consensus.Peer) error
	Relocate(id, hostPort string)
	Withdraw()
	Unreadable() error
}

// ProxySetup reads the users and rules of this node's proxy, see [proxysql.Admin.Setup].
type ProxySetup func(ctx context.Context, key []byte) (*doctor.Setup, error)

// SetupClient sends the requests about the users and rules of proxies to a voter.
type SetupClient interface {
	ProxySetup(ctx context.Context, r peer.SetupRequest) (*doctor.Setup, error)
	SubmitSetup(ctx context.Context, r peer.SetupReport) (peer.SetupReply, error)
}

// Ports connect the loops with servers, proxies, stores and other sidecars.
type Ports struct {
	// Prober returns the prober of a cluster's server. The prober calls onBreak as soon as its
	// permanent connection breaks.
	Prober func(cluster string, addr topology.Addr, onBreak func()) monitor.Prober
	// Adapters, Passwords and ReadSeed are those of [leader.Ports].
	Adapters  func(cluster string) leader.Adapters
	Passwords func(cluster string) (own, all string)
	ReadSeed  func(ctx context.Context, spec policy.Cluster, a topology.Addr) topology.View
	// LoginOf returns the settings for a login with an entry of mysql.accounts.
	LoginOf func(account string) *session.Config
	Proxy   proxy.Admin  // nil on a witness
	Cutoff  proxy.Cutoff // nil: Remora cannot cut off a ProxySQL that hangs
	// ProxyClients is nil if the clients of a proxy that ends are not disconnected first.
	ProxyClients proxy.Clients
	// LacksDNS is that of [leader.Ports].
	LacksDNS func(topology.Addr) bool
	// ProxyExaminer and NodeClient collect the data for `remora doctor`. If one is nil, the report
	// says what could not be examined.
	ProxyExaminer leader.ProxyExaminer
	// NodeClient, Peer and Greet reach the voter whose API is at host:port. Without Greet, this node
	// neither joins a fleet nor starts one.
	NodeClient func(addr string) leader.NodeClient
	Peer       func(addr string) leader.Peer
	Greet      func(ctx context.Context, addr string, h peer.Hello) (peer.HelloReply, error)

	ProxySetup ProxySetup // nil on a witness
	// ProxyPasswords is [proxysql.Admin.Passwords]; nil on a witness.
	ProxyPasswords func(ctx context.Context) (map[string]string, error)
	// SetupClient reaches the voter whose API is at host:port; nil: the proxies are not compared.
	SetupClient func(addr string) SetupClient

	// AskSite is that of [leader.Ports].
	AskSite func(ctx context.Context, site, cluster string, hasNews bool) (model.SiteReport, error)

	// Fleet encrypts the connections to other sidecars; nil: they are not encrypted.
	Fleet *access.Fleet

	Stores    []publish.Store
	Renderers []publish.Renderer
	Commands  leader.Commands
	Consensus Consensus
	Disk      disk.Disk // nil without a data directory
	// Clock measures leases. If it is nil, leases use the clock of Go, for tests in virtual time.
	Clock lease.Clock
	// BootID identifies the start of the kernel from which Clock counts.
	BootID string
	// Routes stores the applied routes; nil: they are lost at a restart.
	Routes *proxy.Acknowledged
	// SaveLease writes the lease for the watchdog; nil: there is none.
	SaveLease func(lease.Record) error
	// ReadConfirmed reads which routes the watchdog has confirmed; nil: there is no watchdog.
	ReadConfirmed func() lease.Record
	// ProxyConnectionLost receives a signal when the connection to the proxy breaks.
	ProxyConnectionLost <-chan struct{}
}

// AllAgents returns the agents of all stores.
func (p *Ports) AllAgents() (list []publish.Agent) {
	for _, s := range p.Stores {
		list = append(list, s.Agents...)
	}
	return list
}

package sidecar

import (
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/access"
	"github.com/remora-ha/remora/sidecar/leader"
	"github.com/remora-ha/remora/sidecar/lease"
	"github.com/remora-ha/remora/sidecar/monitor"
	"github.com/remora-ha/remora/sidecar/proxy"
	"github.com/remora-ha/remora/sidecar/publish"
)

// Disk stores data that must survive a restart of this node.
type Disk interface {
	// Try writes and syncs a small file. It returns when that is done, even if it takes very long.
	Try() error
	// Save replaces a document atomically: after a crash, either the old or the new one is complete.
	Save(name string, document any) error
	Load(name string, document any) error
}

// Ports connect the loops with servers, proxies, stores and other sidecars.
type Ports struct {
	// Prober returns the prober of a cluster's instance. The prober calls onBreak as soon as its
	// permanent connection breaks.
	Prober func(cluster string, addr topology.Addr, onBreak func()) monitor.Prober
	// Servers change the instances of each cluster.
	Servers      map[string]leader.Servers
	Testers      map[string]leader.Tester      // by cluster; nil: no tests
	Heartbeaters map[string]leader.Heartbeater // by cluster; nil: nothing is measured
	Proxy        proxy.Admin                   // nil on a witness
	Cutoff       proxy.Cutoff                  // nil: Remora cannot cut off a ProxySQL that hangs
	Rescuers     map[string]leader.Rescuer     // by cluster; nil: binary logs cannot be read
	Locators     map[string]leader.Locator     // by cluster; nil if all servers have GTIDs
	// Examiners (by cluster), ProxyExaminer and NodeClient collect the data for `remora doctor`. If
	// one is nil, the report says what could not be examined.
	Examiners     map[string]leader.Examiner
	ProxyExaminer leader.ProxyExaminer
	NodeClient    func(name string) leader.NodeClient

	// Fleet encrypts the connections to other sidecars; nil: they are not encrypted.
	Fleet *access.Fleet

	Stores    []publish.Store
	Renderers []publish.Renderer
	Commands  leader.Commands
	Consensus leader.Consensus
	Disk      Disk // nil without a data directory
	Peer      func(name string) leader.Peer
	// Clock measures leases. If it is nil, leases use the clock of Go, for tests in virtual time.
	Clock lease.Clock
	// BootID identifies the start of the kernel from which Clock counts.
	BootID string
	// Routes stores the applied routes; nil: they are lost at a restart.
	Routes *proxy.Acknowledged
	// SaveLease writes the lease for the watchdog; nil: there is none.
	SaveLease func(lease.Record) error
	// ProxyConnectionLost receives a signal when the connection to the proxy breaks.
	ProxyConnectionLost <-chan struct{}
}

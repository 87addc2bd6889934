package policy

import (
	"slices"

	"github.com/remora-ha/remora/failover/topology"
)

// Upstream describes servers outside of the cluster from which its primary replicates, now or after
// a site switch. Remora reads them, and never changes them.
type Upstream struct {
	// Addresses are all servers that can be the source. Discovery stops there.
	Addresses []topology.Addr `yaml:"addresses,omitempty" json:"addresses,omitempty"`
	// Role is standby, active or writable. A site switch changes the first two without changing this
	// setting.
	Role UpstreamRole `yaml:"role,omitempty" json:"role,omitempty"`
	// Account names an entry of mysql.accounts, whose replication account logs in to these servers.
	// With Site it is optional, and the default is the replication account of the cluster.
	Account string `yaml:"account,omitempty" json:"account,omitempty"`
	// Site names an entry of `sites`: the fleet that manages these servers. Empty: there is none.
	Site string `yaml:"site,omitempty" json:"site,omitempty"`
	// ForwardTo are the addresses to which the proxies of a standby send writes. Without any, they
	// refuse writes.
	ForwardTo []topology.Addr `yaml:"forward_to,omitempty" json:"forward_to,omitempty"`
}

// UpstreamRole says how a cluster relates to its upstream.
type UpstreamRole string

// The roles.
const (
	RoleStandby  UpstreamRole = "standby"  // it follows the upstream, and is read-only
	RoleActive   UpstreamRole = "active"   // the upstream is its standby
	RoleWritable UpstreamRole = "writable" // it follows the upstream, and also accepts writes
)

// IsSet says that the cluster has an upstream.
func (u Upstream) IsSet() bool { return len(u.Addresses) > 0 }

// Has says that an address is one of the upstream.
func (u Upstream) Has(a topology.Addr) bool { return slices.Contains(u.Addresses, a) }

// Excluding returns the policy with a rule that ignores each server of an upstream.
func (p Policy) Excluding(u Upstream) Policy {
	p.Servers = slices.Clip(p.Servers)
	for _, a := range u.Addresses {
		p.Servers = append(p.Servers, ServerRule{Match: exactly(a), Ignore: true})
	}
	return p
}

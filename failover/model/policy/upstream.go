package policy

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/remora-ha/remora/failover/model/topology"
)

// Upstream describes servers outside of the cluster from which its primary replicates, now or after
// a site switch. Remora reads them, and never changes them.
type Upstream struct {
	// Addresses are all servers that can be the source. Discovery stops there.
	Addresses []topology.Addr `yaml:"addresses,omitempty" json:"addresses,omitempty"`
	// Role is standby, active or writable. The first two only say how the sites have begun. The ledger
	// has the present role.
	Role UpstreamRole `yaml:"role,omitempty" json:"role,omitempty"`
	// Account names an entry of mysql.accounts, whose replication account logs in to these servers.
	// With Site it is optional, and the default is the replication account of the cluster.
	Account string `yaml:"account,omitempty" json:"account,omitempty"`
	// Site names an entry of `sites`: the fleet that manages these servers. Empty: there is none.
	Site string `yaml:"site,omitempty" json:"site,omitempty"`
	// Paired is true if `remora site join` has made these settings. The fleet then has its own copy
	// of the other site's addresses and token, and Site is only a name.
	Paired bool `yaml:"paired,omitempty" json:"paired,omitempty"`
	// ForwardTo are the addresses to which the proxies of a standby send writes. Without any, they
	// refuse writes.
	ForwardTo []topology.Addr `yaml:"forward_to,omitempty" json:"forward_to,omitempty"`
}

// UpstreamRole specifies how a cluster relates to its upstream.
type UpstreamRole string

// The roles.
const (
	RoleStandby  UpstreamRole = "standby"  // it follows the upstream, and is read-only
	RoleActive   UpstreamRole = "active"   // the upstream is its standby
	RoleWritable UpstreamRole = "writable" // it follows the upstream, and also accepts writes
)

// IsSet reports whether the cluster has an upstream.
func (u Upstream) IsSet() bool { return len(u.Addresses) > 0 }

// Has reports whether an address is one of the upstream.
func (u Upstream) Has(a topology.Addr) bool { return slices.Contains(u.Addresses, a) }

// Excluding returns the policy with a rule that ignores each server of an upstream.
func (p Policy) Excluding(u Upstream) Policy {
	p.Servers = slices.Clip(p.Servers)
	for _, a := range u.Addresses {
		p.Servers = append(p.Servers, ServerRule{Match: exactly(a), Ignore: true})
	}
	return p
}

// SiteInFile returns the entry of `sites` that the file of each voter must have; empty for none.
func (u Upstream) SiteInFile() string {
	if u.Paired {
		return ""
	}
	return u.Site
}

// SiteLink is how a fleet asks that of a paired site for its state.
type SiteLink struct {
	// API are the addresses (host:port) of its voters.
	API []topology.Addr `json:"api"`
	// CA is its authority in PEM format.
	CA string `json:"ca"`
	// Token is one of its API tokens, with the role site.
	Token string `json:"token"`
}

// KeepPairings returns the clusters of a file. One without an upstream keeps the site with which
// the fleet has paired it.
func KeepPairings(fleet, file map[string]Cluster) map[string]Cluster {
	file = maps.Clone(file)
	for name, c := range file {
		if fleet[name].Upstream.Paired && !c.Upstream.IsSet() {
			c.Upstream = fleet[name].Upstream
			file[name] = c
		}
	}
	return file
}

// CheckReplacement returns an error if a pairing with a site and its servers would replace another
// upstream. Nobody would then notice a takeover there. The text follows the name of a site.
func (u Upstream) CheckReplacement(site string, servers []topology.Addr) error {
	if !u.IsSet() || u.Site == site || slices.ContainsFunc(servers, u.Has) {
		return nil
	}
	return fmt.Errorf("already has the upstream %s; see docs/optional/standby.md#give-up-a-standby",
		cmp.Or(u.Site, topology.JoinAddrs(u.Addresses)))
}

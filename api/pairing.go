package api

import (
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// InvitationToken returns the name of the token that can pair a cluster.
func InvitationToken(cluster string) string { return "invitation-" + cluster }

// SiteToken returns the name of the token that the other site of a cluster uses.
func SiteToken(cluster string) string { return "other-site-" + cluster }

// Pairing is what `remora site join` must know about one cluster of a site.
type Pairing struct {
	// IsActive is true if the cluster accepts writes at this site.
	IsActive bool `json:"is_active"`
	// Version is the version of the fleet's configuration.
	Version uint64 `json:"version"`
	// Cluster is the configuration of the cluster.
	Cluster policy.Cluster `json:"cluster"`
	// Voters are the voters of the fleet.
	Voters []PairingVoter `json:"voters"`
	// Snapshot has the servers and the proxies of the cluster.
	Snapshot topology.Snapshot `json:"snapshot"`
}

// PairingVoter is a voter that the other site can ask.
type PairingVoter struct {
	// Name is the name of the node.
	Name string `json:"name"`
	// API is its address, as host:port.
	API string `json:"api"`
}

// PairRequest describes the other site.
type PairRequest struct {
	// Site is its name.
	Site string `json:"site"`
	// Servers are its database servers.
	Servers []topology.Addr `json:"servers"`
	// Proxies are the addresses to which a standby forwards writes.
	Proxies []topology.Addr `json:"proxies,omitempty"`
	// Link contains the addresses and credentials of the fleet of that site.
	Link   policy.SiteLink `json:"link"`
	DryRun bool            `json:"dry_run,omitempty"`
	By     string          `json:"by,omitempty"`
}

// Configuration returns the change that makes the other site the upstream of a cluster. role is
// that of the site whose cluster changes.
func (q PairRequest) Configuration(cluster string, own Pairing, role policy.UpstreamRole) ConfigRequest {
	spec := own.Cluster
	spec.Upstream = policy.Upstream{Role: role, Site: q.Site, Paired: true, Addresses: q.Servers,
		Account: spec.Upstream.Account}
	if spec.UsesProxy() {
		spec.Upstream.ForwardTo = q.Proxies
	}
	return ConfigRequest{Version: own.Version, Clusters: map[string]policy.Cluster{cluster: spec},
		SiteLinks: map[string]policy.SiteLink{cluster: q.Link}, DryRun: q.DryRun, By: q.By}
}

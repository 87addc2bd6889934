package config

import (
	"maps"
	"slices"

	"github.com/remora-ha/remora/failover/policy"
	"github.com/remora-ha/remora/failover/topology"
	"github.com/remora-ha/remora/internal/login"
	"github.com/remora-ha/remora/internal/xslices"
)

// Site is the fleet of another site.
type Site struct {
	// API are the addresses (host:port) of its voters.
	API []string `yaml:"api"`
	// Token is an API token of that fleet with the role site.
	Token Secret `yaml:"token"`
	// CA is a PEM file with the authority of that fleet. Only fleets on this host need none.
	CA string `yaml:"ca"`
}

// ListsUpstream says that this node's own file allows a server to receive the password of an
// account, as the upstream of a cluster.
func (c *Config) ListsUpstream(cluster, account string, a topology.Addr) bool {
	own := c.Clusters[cluster].Upstream
	return own.Has(a) && own.Account == account || c.Discovery.Names(a)
}

// unlistedUpstream returns the new addresses of an upstream that this node's own file does not
// allow for the same purpose.
func (c *Config) unlistedUpstream(cluster string, now, old policy.Upstream) []topology.Addr {
	sources := xslices.Filter(now.Addresses, func(a topology.Addr) bool {
		return !c.ListsUpstream(cluster, now.Account, a) && (!old.Has(a) || old.Account != now.Account)
	})
	return append(sources, xslices.Filter(now.ForwardTo, func(a topology.Addr) bool {
		return !slices.Contains(c.Clusters[cluster].Upstream.ForwardTo, a) && !slices.Contains(old.ForwardTo, a) &&
			!c.Discovery.Names(a)
	})...)
}

func (c *Config) validateSites(report reportFunc) {
	for _, name := range slices.Sorted(maps.Keys(c.Sites)) {
		at, site := "sites."+name, c.Sites[name]
		if !namePattern.MatchString(name) {
			report(at, "the name may contain only letters, digits, hyphens and underscores")
		}
		if len(site.API) == 0 {
			report(at+".api", "list the API addresses (host:port) of the voters of that site")
		}
		for _, addr := range site.API {
			if host, err := splitAddr(addr); err != nil || host == "" {
				report(at+".api", "invalid address %q: expected host:port of a voter's API", addr)
			} else if site.CA == "" && !isLoopback(host) {
				report(at+".ca", "a value is required, because %s is another host; `remora secret ca` prints it there", addr)
			}
		}
		if _, err := site.Token.Read(); err != nil {
			report(at+".token", "%v", err)
		}
		if _, err := login.ReadPEM(site.CA); err != nil && site.CA != "" {
			report(at+".ca", "%v", err)
		}
	}
}

func validateUpstream(cl Cluster, at string, report reportFunc) {
	u := cl.Upstream
	if !u.IsSet() {
		if u.Role != "" || u.Account+u.Site != "" || len(u.ForwardTo) > 0 {
			report(at+".addresses", "list the servers of the upstream (host:port)")
		}
		return
	}
	oneOf(report, at+".role", string(u.Role), string(policy.RoleStandby), string(policy.RoleActive),
		string(policy.RoleWritable))
	if u.Role == policy.RoleWritable && (u.Site != "" || len(u.ForwardTo) > 0) {
		report(at+".role", "a writable cluster has no `site` and no `forward_to`")
	}
	if u.Role != policy.RoleActive && u.Site == "" && u.Account == "" {
		report(at+".account", "name an entry of mysql.accounts; an outside server must not get this cluster's own password")
	}
	if len(u.ForwardTo) > 0 && !cl.UsesProxy() {
		report(at+".forward_to", "only ProxySQL forwards writes, and the cluster has no hostgroups")
	}
	for _, a := range slices.Concat(u.Addresses, u.ForwardTo) {
		if slices.Contains(cl.Seeds, a) {
			report(at, "%s is a seed of this cluster", a)
		}
	}
	if n := slices.IndexFunc(u.ForwardTo, u.Has); n >= 0 && u.Site != "" {
		report(at+".forward_to", "%s is a database server; name the ProxySQLs of the other site, so that its fleet can "+
			"fence every way to its primary", u.ForwardTo[n])
	}
}

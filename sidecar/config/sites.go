package config

import (
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/mysql/login"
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

// ListsUpstream reports whether this node's own file allows a server to receive the password of an
// account, as the upstream of a cluster.
func (c *Config) ListsUpstream(cluster, account string, a topology.Addr) bool {
	own := c.Clusters[cluster].Upstream
	return (own.Has(a) && own.Account == account) || c.Discovery.Names(a)
}

// UnlistedSources returns the servers of all upstreams to which this node would send no password.
func (c *Config) UnlistedSources(clusters map[string]Cluster) (list []topology.Addr) {
	for name, cl := range clusters {
		list = append(list, xslices.Filter(cl.Upstream.Addresses, func(a topology.Addr) bool {
			return !c.ListsUpstream(name, cl.Upstream.Account, a)
		})...)
	}
	return topology.SortAddrs(list)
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

// CheckSiteLinks returns the errors in links that do not come from this node's file. The other
// fleet can close this site, so the file must allow its hosts.
func (c *Config) CheckSiteLinks(clusters map[string]Cluster, links map[string]policy.SiteLink) error {
	const mostVoters, longestCA, longestToken = 16, 64 << 10, 200
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(links)) {
		link := links[name]
		switch {
		case !clusters[name].Upstream.Paired:
			return fmt.Errorf("cluster %.60q has no paired upstream", name)
		case len(link.API) > mostVoters || len(link.CA) > longestCA || len(link.Token) > longestToken:
			return fmt.Errorf("the link of cluster %s is too large", name)
		case len(link.API) == 0 || link.Token == "" || !x509.NewCertPool().AppendCertsFromPEM([]byte(link.CA)):
			return fmt.Errorf("the link of cluster %s needs an address, a token and a CA certificate", name)
		}
		for _, a := range link.API {
			if !c.Discovery.Names(a) {
				errs = append(errs, fmt.Errorf("discovery.allow on %s does not cover the sidecar at %s; add it there and run "+
					"`remora config reload`", c.Node, a))
			}
		}
	}
	return errors.Join(errs...)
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
			if host, err := splitAddr(addr); errors.Is(err, topology.ErrLongHost) {
				report(at+".api", "%v", err)
			} else if err != nil || host == "" {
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
		if u.Role != "" || u.Paired || u.Account+u.Site != "" || len(u.ForwardTo) > 0 {
			report(at+".addresses", "list the servers of the upstream (host:port)")
		}
		return
	}
	oneOf(report, at+".role", string(u.Role), string(policy.RoleStandby), string(policy.RoleActive),
		string(policy.RoleWritable))
	if u.Role == policy.RoleWritable && (u.Site != "" || len(u.ForwardTo) > 0) {
		report(at+".role", "a writable cluster has no `site` and no `forward_to`")
	}
	if u.Paired && !namePattern.MatchString(u.Site) {
		report(at+".site", "the name may contain only letters, digits, hyphens and underscores")
	}
	if u.Role != policy.RoleActive && u.Site == "" && u.Account == "" {
		report(at+".account", "name an entry of mysql.accounts; an outside server must not get this cluster's own password")
	}
	validateUpstreamAddresses(cl, at, report)
}

func validateUpstreamAddresses(cl Cluster, at string, report reportFunc) {
	u := cl.Upstream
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

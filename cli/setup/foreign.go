package setup

import (
	"fmt"
	"maps"
	"slices"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/proxysql"
	"github.com/remora-ha/remora/sidecar/config"
)

// CheckHostgroups returns an error if a further proxy uses the hostgroups of a cluster only for
// servers that the configuration does not know as members. Its sidecar would replace them at once,
// and the writes of their applications would go to that cluster.
func CheckHostgroups(layout proxysql.Layout, cfg *config.Config) error {
	for _, name := range slices.Sorted(maps.Keys(cfg.Clusters)) {
		groups := cfg.Clusters[name].Hostgroups
		var servers []topology.Addr
		for _, row := range layout.Servers {
			if groups.Writer != groups.Reader && (row.Hostgroup == groups.Writer || row.Hostgroup == groups.Reader) {
				servers = append(servers, row.Addr)
			}
		}
		if len(servers) > 0 && !slices.ContainsFunc(servers, func(a topology.Addr) bool { return mayBelongTo(cfg, name, a) }) {
			return fmt.Errorf("nothing was changed, because this host's ProxySQL uses the hostgroups %d and %d for %s, "+
				"which the configuration does not list for cluster %s\n"+
				"move these servers and their users to other hostgroups\n"+
				"if all their clients must use %[4]s from now on, add --take-hostgroups",
				groups.Writer, groups.Reader, topology.JoinAddrs(topology.SortAddrs(servers)), name)
		}
	}
	return nil
}

// mayBelongTo reports whether a server is a seed of a cluster, or is allowed and is no seed of
// another one.
func mayBelongTo(cfg *config.Config, cluster string, a topology.Addr) bool {
	for name := range cfg.Clusters {
		if cfg.HasSeed(name, a) {
			return name == cluster
		}
	}
	return cfg.Discovery.Names(a)
}

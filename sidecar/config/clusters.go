package config

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// CheckClusters returns the errors in clusters that do not come from this node's file, with one
// line for each. Such clusters must not make this node send a password to a server, or run a
// statement, that its file does not permit. `before` are the clusters that the fleet has now.
func (c *Config) CheckClusters(clusters, before map[string]Cluster) error {
	var errs []error
	report := func(path, format string, args ...any) {
		errs = append(errs, fmt.Errorf("%s: %s", path, fmt.Sprintf(format, args...)))
	}
	given := Config{Policy: policy.Default(), Mode: Manage, Clusters: clusters, Commands: c.Commands, MySQL: c.MySQL,
		Sites: c.Sites}
	given.validateClusters(report)
	given.validateReferences(report)
	isKnown := map[[2]string]bool{} // by key and query
	for _, known := range []map[string]Cluster{{"": {Policy: c.Policy}}, c.Clusters, before} {
		for _, cl := range known {
			for key, query := range cl.Policy.Statements() {
				isKnown[[2]string{key, query}] = true
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(clusters)) {
		for key, query := range new(clusters[name].Policy).Statements() {
			if query != "" && !isKnown[[2]string{key, query}] {
				report("clusters."+name+".policy."+key,
					"a new query must first be defined in the configuration file of %s; add it there and run "+
						"`remora config reload`", c.Node)
			}
		}
		for _, a := range c.unlistedUpstream(name, clusters[name].Upstream, before[name].Upstream) {
			report("clusters."+name+".upstream", "the configuration file of %s does not list %s for this cluster and account; "+
				"add it there, for example to discovery.allow, and run `remora config reload`", c.Node, a)
		}
		for _, seed := range clusters[name].Seeds {
			if !c.Allows(seed) && !c.HasSeed(name, seed) && !slices.Contains(before[name].Seeds, seed) {
				report("clusters."+name+".seeds", "discovery.allow on %s does not cover %s; trust the server with `remora cluster "+
					"add` or `remora server add` on a voter, or add the address there and run `remora config reload`", c.Node, seed)
			}
		}
	}
	return errors.Join(errs...)
}

// HasSeed reports whether this node's own file names a server as a seed of a cluster.
func (c *Config) HasSeed(cluster string, a topology.Addr) bool {
	return slices.Contains(c.Clusters[cluster].Seeds, a)
}

// validateClusters checks the clusters and the policies, and sorts the seeds.
func (c *Config) validateClusters(report reportFunc) {
	validatePolicy(c.Policy, "policy", report)
	oneOf(report, "mode", string(c.Mode), string(Manage), string(Observe))
	used := usedValues{hostgroups: map[int]string{}, seeds: map[topology.Addr]string{}}
	for _, name := range slices.Sorted(maps.Keys(c.Clusters)) {
		c.validateCluster(name, used, report)
	}
}

// validateReferences checks that the commands and accounts of all clusters are defined, and that
// each command has only placeholders that exist where it is used.
func (c *Config) validateReferences(report reportFunc) {
	for _, name := range slices.Sorted(maps.Keys(c.Commands)) {
		if !namePattern.MatchString(name) {
			report("commands."+name, "the name may contain only letters, digits, hyphens and underscores")
		} else if strings.TrimSpace(c.Commands[name]) == "" {
			report("commands."+name, "the command must not be empty")
		}
	}
	reported := map[string]bool{}
	once := func(path, format string, args ...any) {
		if message := fmt.Sprintf(format, args...); !reported[message] {
			reported[message] = true
			report(path, "%s", message)
		}
	}
	check := func(p policy.Policy, at string) {
		resolved := p.WithCommands(func(key, name string) string {
			if _, ok := c.Commands[name]; !ok && name != "" {
				once(at+"."+key, "%.60q is not defined in `commands`; add the command there, and refer to it by "+
					"name here", name)
			}
			return cmp.Or(c.Commands[name], "undefined")
		})
		validatePolicy(resolved, at, func(path, format string, args ...any) {
			if strings.HasSuffix(path, ".command") {
				once(path, format, args...)
			}
		})
	}
	check(c.Policy, "policy")
	for _, name := range slices.Sorted(maps.Keys(c.Clusters)) {
		cl := c.Clusters[name]
		check(cl.Policy, "clusters."+name+".policy")
		c.validateNames(cl, "clusters."+name, report)
	}
}

// validateNames checks that the accounts and the site of a cluster are defined.
func (c *Config) validateNames(cl Cluster, at string, report reportFunc) {
	if a, ok := c.MySQL.Accounts[cl.Account]; !ok && cl.Account != "" {
		report(at+".account", "%.60q is not defined in mysql.accounts", cl.Account)
	} else if ok && a.User == "" {
		report(at+".account", "the account %q requires `user`", cl.Account)
	}
	if a, name := c.MySQL.Accounts[cl.Upstream.Account], cl.Upstream.Account; name != "" && a.ReplicationUser == "" {
		report(at+".upstream.account", "mysql.accounts has no entry %.60q with a replication_user", name)
	}
	if _, ok := c.Sites[cl.Upstream.Site]; !ok && cl.Upstream.SiteInFile() != "" {
		report(at+".upstream.site", "%.60q is not defined in `sites`", cl.Upstream.Site)
	}
}

// Definitions returns the keys of the commands and accounts in this file, such as "commands.page".
func (c *Config) Definitions() (keys []string) {
	for name := range c.Commands {
		keys = append(keys, "commands."+name)
	}
	for name := range c.MySQL.Accounts {
		keys = append(keys, "mysql.accounts."+name)
	}
	for name := range c.Sites {
		keys = append(keys, "sites."+name)
	}
	slices.Sort(keys)
	return keys
}

// WithDefinitions returns a copy that also has some of the [Config.Definitions] of an older file.
func (c *Config) WithDefinitions(old *Config, keys []string) *Config {
	next := *c
	next.Commands = withEntries(c.Commands, old.Commands, "commands.", keys)
	next.MySQL.Accounts = withEntries(c.MySQL.Accounts, old.MySQL.Accounts, "mysql.accounts.", keys)
	next.Sites = withEntries(c.Sites, old.Sites, "sites.", keys)
	return &next
}

func withEntries[T any](now, old map[string]T, prefix string, keys []string) map[string]T {
	all := maps.Clone(old)
	maps.DeleteFunc(all, func(name string, _ T) bool { return !slices.Contains(keys, prefix+name) })
	if len(all) == 0 {
		return now
	}
	maps.Copy(all, now)
	return all
}

// Undefined returns the sorted keys of the commands and accounts that clusters use, but that are
// not among the sorted definitions.
func Undefined(clusters map[string]Cluster, definitions []string) (keys []string) {
	need := func(key string) {
		if _, ok := slices.BinarySearch(definitions, key); !ok {
			keys = append(keys, key)
		}
	}
	for _, cl := range clusters {
		for _, key := range []string{"mysql.accounts." + cl.Account, "mysql.accounts." + cl.Upstream.Account,
			"sites." + cl.Upstream.SiteInFile()} {
			if !strings.HasSuffix(key, ".") {
				need(key)
			}
		}
		cl.Policy.WithCommands(func(_, name string) string {
			need("commands." + name)
			return name
		})
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

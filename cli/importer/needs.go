package importer

import (
	"fmt"
	"slices"
	"strings"
)

// checkNeeds corrects the result of each setting that was written to the new file, but does not do
// there what it did in orchestrator, because something else was dropped or has replaced it.
func (c *conversion) checkNeeds() {
	c.checkReferences()
	c.checkLocation("PreventCrossDataCenterMasterFailover", "data center", "DetectDataCenterQuery", "DataCenterPattern")
	c.checkLocation("PreventCrossRegionMasterFailover", "region", "DetectRegionQuery", "RegionPattern")
	c.checkTimes()
	c.checkFilters(primaryFilters, "`failover: automatic`")
	c.checkFilters(intermediateFilters, "`repair.orphans: true`")
	c.checkHooks()
	c.checkClusterNames()
}

// isUsed reports whether the file has a key with a value that is not empty, zero or false.
func (c *conversion) isUsed(key string) bool {
	e, ok := c.find(key)
	return ok && !e.isUnused()
}

func (c *conversion) isConverted(key string) bool {
	return c.isUsed(key) && c.notes[strings.ToLower(key)].Kind == Converted
}

// drop records that those of the keys that are used have lost their effect.
func (c *conversion) drop(why string, keys ...string) {
	for _, key := range keys {
		if c.isUsed(key) {
			c.note(Unsupported, why, key)
		}
	}
}

// override records that keys had no effect in orchestrator either, because of another key.
func (c *conversion) override(winner string, keys ...string) {
	for _, key := range keys {
		c.notes[strings.ToLower(key)] = Setting{Kind: Unnecessary, Note: winner + " overrides it"}
	}
}

// checkReferences finds the ${NAME} of a file that another tool completes before orchestrator reads
// it. In a hook, the shell expands it.
func (c *conversion) checkReferences() {
	for _, e := range c.entries {
		key := strings.ToLower(e.key)
		isExpanded := strings.EqualFold(key, passwordKey) || strings.HasSuffix(key, "processes")
		isSecret := strings.HasSuffix(key, "password") || strings.HasSuffix(key, "token") // no secret is copied
		if !isExpanded && !isSecret && c.isConverted(key) && reference.Match(e.value) {
			c.drop("neither orchestrator nor Remora expands ${NAME} here; write the value into the new file", key)
		}
	}
}

// checkLocation checks a rule against failovers to another place. The rule stays in the new file,
// so that it applies as soon as the servers have their places.
func (c *conversion) checkLocation(key, place, queryKey, patternKey string) {
	if !c.flag(key) || c.isConverted(queryKey) {
		return
	}
	c.drop(fmt.Sprintf("it has no effect until each server has a %s; set it in policy.servers or policy.queries", place), key)
	if c.isUsed(queryKey) || c.isUsed(patternKey) {
		c.warn("A failover can promote a server in another %s, although %s is set. The import could not convert how "+
			"orchestrator finds the %s of a server. Set it in policy.servers or policy.queries.", place, key, place)
	}
}

func (c *conversion) checkTimes() {
	const lagKey, queryKey, oldQueryKey = "FailMasterPromotionOnLagMinutes", "ReplicationLagQuery", "SlaveLagQuery"
	if c.isConverted("RecoveryPeriodBlockSeconds") {
		c.override("RecoveryPeriodBlockSeconds", "RecoveryPeriodBlockMinutes")
	}
	if c.isConverted(queryKey) && c.text(queryKey) != c.text(oldQueryKey) {
		c.override(queryKey, oldQueryKey)
	}
	if !c.isUsed(lagKey) {
		return
	}
	if c.number("ReasonableReplicationLagSeconds") != 60*c.number(lagKey) {
		c.drop("policy.lag.max has the value of "+lagKey+" instead", "ReasonableReplicationLagSeconds")
	}
	hasQuery := c.isUsed(queryKey) || c.isUsed(oldQueryKey)
	if hasQuery && !c.isConverted(queryKey) && !c.isConverted(oldQueryKey) {
		c.drop("policy.lag.max is set, but the query that measures the lag is not converted", lagKey)
	}
}

// checkFilters finds the filters that select clusters which the import cannot recognize.
func (c *conversion) checkFilters(key, setting string) {
	if c.isUsed("RecoveryIgnoreHostnameFilters") && c.isConverted(key) {
		c.drop("Remora would also recover the servers in RecoveryIgnoreHostnameFilters; check which clusters may have "+
			setting, key)
	}
	if c.matchesAll(key) {
		return
	}
	for n, filter := range c.list(key) {
		isUsed := slices.ContainsFunc(c.clusters, func(x cluster) bool { return x.isSelectedBy(filter) })
		mayBeAlias := strings.HasPrefix(filter, "alias") || c.hasAliases()
		if !isUsed && (mayBeAlias || len(c.clusters) == 0) {
			c.drop(fmt.Sprintf("filter %d selects no cluster of --seed; set %s for the clusters that it means", n+1, setting),
				key)
		}
	}
}

func (c *conversion) hasAliases() bool {
	return c.isUsed("DetectClusterAliasQuery") || c.isUsed("ClusterNameToAlias")
}

// dropHooks records that the hooks with a placeholder, or with its variable, get a wrong value.
func (c *conversion) dropHooks(placeholder, variable, why string) {
	isAffected := func(line string) bool { return strings.Contains(line, placeholder) || strings.Contains(line, variable) }
	for _, x := range hookKeys {
		if c.isConverted(x.key) && slices.ContainsFunc(c.list(x.key), isAffected) {
			c.drop("the hooks run, but "+placeholder+" "+why, x.key)
		}
	}
}

// checkHooks finds the hooks that use a value whose source is dropped.
func (c *conversion) checkHooks() {
	const domainKey, aliasKey = "DetectClusterDomainQuery", "DetectInstanceAliasQuery"
	if c.isUsed(domainKey) {
		c.dropHooks("{failureClusterDomain}", "ORC_FAILURE_CLUSTER_DOMAIN", "is empty without "+domainKey)
	}
	if c.isUsed(aliasKey) && !c.isConverted(aliasKey) {
		c.dropHooks("{successorAlias}", "ORC_SUCCESSOR_ALIAS", "is the host without "+aliasKey)
	}
}

// checkClusterNames finds what depends on the alias of a cluster, if a cluster has got the default
// name instead.
func (c *conversion) checkClusterNames() {
	isUnnamed := func(seed string) bool { return !strings.Contains(seed, "=") }
	if !c.hasAliases() || !slices.ContainsFunc(c.options.Seeds, isUnnamed) {
		return
	}
	const advice = "the name main instead of the cluster's alias; run the import again with --seed ALIAS=HOST:PORT"
	for _, key := range []string{"ConsulAddress", "ZkAddress", "KVClusterMasterPrefix"} {
		if c.isConverted(key) {
			c.drop("the keys would have "+advice, key)
		}
	}
	c.dropHooks("{failureClusterAlias}", "ORC_FAILURE_CLUSTER_ALIAS", "has "+advice)
}

package config

import (
	"cmp"
	"fmt"

	"gopkg.in/yaml.v3"

	"github.com/remora-ha/remora/failover/model/policy"
)

// ClusterFile is what a file says about clusters. The meaning of an omitted key depends on the
// fleet, see [ClusterFile.For].
type ClusterFile struct {
	// Written are the clusters with the built-in defaults, except that an omitted mode, durability or
	// wait count is empty.
	Written map[string]Cluster

	common policy.Defaults // the top-level keys, empty in the same way
	root   *yaml.Node      // nil for the file of a node, which inherits nothing
}

// LoadClusters reads only the clusters of a file. It reads no secrets, and the file needs no other
// settings. It does not check the names of commands and accounts.
func LoadClusters(file string) (*ClusterFile, error) {
	content, err := readFile(file)
	if err != nil {
		return nil, fmt.Errorf("configuration: %w", err)
	}
	return content.clusterFile()
}

// ClusterFile reads the file of this node again, because operators apply a changed file without a
// reload. If it is invalid now, the result describes the loaded one.
func (c *Config) ClusterFile() *ClusterFile {
	if c.File != "" {
		if f, err := LoadClusters(c.File); err == nil {
			return f
		}
	}
	if f, err := (&Content{text: string(c.text), isSavedCopy: true}).clusterFile(); err == nil {
		return f
	}
	return &ClusterFile{Written: c.Clusters, common: policy.Defaults{Mode: c.Mode, Policy: c.Policy}}
}

func (c *Content) clusterFile() (*ClusterFile, error) {
	cfg, doc, err := c.parseKeys()
	if err != nil {
		return nil, err
	}
	cfg.validateClusters(doc.report)
	if err := doc.err(); err != nil {
		return nil, err
	}
	written := decodeOver(doc.root, policy.Default())
	f := &ClusterFile{Written: cfg.Clusters, common: policy.Defaults{Mode: written.Mode, Policy: written.Policy}}
	for name, cl := range f.Written {
		cl.Mode, cl.Policy = written.Clusters[name].Mode, written.Clusters[name].Policy
		f.Written[name] = cl
	}
	if valueOf(doc.root, "mysql") == nil {
		f.root = doc.root
	}
	return f, nil
}

// decodeOver decodes a valid file over a policy. The keys of [policy.Cluster.Completed] stay empty
// if the file omits them.
func decodeOver(root *yaml.Node, base policy.Policy) Config {
	cfg := Default()
	cfg.Policy = base
	cfg.Mode, cfg.Policy.Durability, cfg.Policy.WaitCount = "", "", 0
	_ = decode(root, &cfg) // it has been decoded before
	return cfg
}

// Defaults returns what the file of a node gives to new clusters. A file without clusters and
// without a mode belongs to a node that has joined. It takes the more careful one of the modes with
// which the stored clusters were added.
func (f *ClusterFile) Defaults(stored map[string]Cluster) policy.Defaults {
	builtIn := Cluster{Mode: Manage, Policy: policy.Default()}
	for _, c := range stored {
		if len(f.Written) == 0 && c.Mode == Observe {
			builtIn.Mode = Observe
		}
	}
	c := f.common.NewCluster().Completed(builtIn)
	return policy.Defaults{Mode: c.Mode, Policy: c.Policy}
}

// For returns the clusters of the file as they are meant for a fleet. A cluster that it has keeps
// an omitted mode, durability and wait count. Unless the file is that of a node, other omitted keys
// come from the defaults of the fleet, which may be nil.
func (f *ClusterFile) For(stored map[string]Cluster, fleet *policy.Defaults) map[string]Cluster {
	defaults, inherited := f.Defaults(stored), f.Written
	if f.root != nil {
		defaults = *cmp.Or(fleet, &defaults)
		inherited = decodeOver(f.root, defaults.Policy).Clusters
	}
	clusters := map[string]Cluster{}
	for name, c := range f.Written {
		now, exists := stored[name]
		if exists { // a built-in default stays, because the cluster may be older than the fleet's policy
			c.Policy = inherited[name].Policy.Keeping(c.Policy, now.Policy)
		} else {
			c.Policy, now = inherited[name].Policy, defaults.NewCluster()
		}
		clusters[name] = c.Completed(now)
	}
	return policy.KeepPairings(stored, clusters)
}

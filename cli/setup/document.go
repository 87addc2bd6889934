package setup

import (
	"bytes"
	"cmp"
	"errors"
	"slices"

	"gopkg.in/yaml.v3"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/xslices"
	"github.com/remora-ha/remora/sidecar/config"
)

// Document is a new configuration file. `remora init` and `remora config import` both write one.
type Document struct{ root *yaml.Node }

// NewDocument returns a file that has only a comment.
func NewDocument(comment string) Document {
	return Document{&yaml.Node{Kind: yaml.MappingNode, HeadComment: comment}}
}

// Set gives the key at a path such as "mysql.user" a value. New keys are appended.
func (d Document) Set(path string, value any) { set(d.root, path, value) }

// SetNodes lists the nodes of the fleet. `own` is the position of this host.
func (d Document) SetNodes(nodes []config.Node, own int) {
	d.Set("node", nodes[own].Name)
	d.Set("nodes", xslices.Map(nodes, nodeEntry))
}

// NewCluster is a cluster of a new file.
type NewCluster struct {
	Name       string
	Seeds      []topology.Addr
	Hostgroups topology.Hostgroups // zero: it has no ProxySQL
	// Found is the result of its discovery; nil if there was none.
	Found *Cluster
}

// Observe adds clusters, which Remora only observes at first.
func (d Document) Observe(clusters ...NewCluster) {
	d.Set("mode", "observe")
	entries := &yaml.Node{Kind: yaml.MappingNode}
	for _, c := range clusters {
		entry, seeds := &yaml.Node{Kind: yaml.MappingNode}, slices.Clone(c.Seeds)
		for _, s := range cmp.Or(c.Found, &Cluster{}).Servers {
			if !slices.Contains(seeds, s.Addr) {
				seeds = append(seeds, s.Addr)
			}
		}
		set(entry, "seeds", inline(seeds))
		if c.Hostgroups.Writer+c.Hostgroups.Reader > 0 {
			set(entry, "hostgroups.writer", c.Hostgroups.Writer)
			set(entry, "hostgroups.reader", c.Hostgroups.Reader)
			set(entry, "hostgroups.remove_conflicts", true) // also in a proxy that joins after `remora cluster manage`
		}
		if c.Found != nil {
			set(entry, "policy.durability", c.Found.Durability())
		}
		if c.Found != nil && c.Found.ChosenBlocked != "" {
			set(entry, "policy.semi_sync.blocked", c.Found.ChosenBlocked)
		}
		if c.Found != nil && c.Found.ChosenRejoin != "" {
			set(entry, "policy.rejoin", c.Found.ChosenRejoin)
		}
		entries.Content = append(entries.Content, encode(c.Name), entry)
	}
	if len(clusters) > 0 {
		d.Set("clusters", entries)
	}
}

// Encode returns the text of the file.
func (d Document) Encode() ([]byte, error) {
	var text bytes.Buffer
	enc := yaml.NewEncoder(&text)
	enc.SetIndent(2)
	err := errors.Join(enc.Encode(d.root), enc.Close())
	return text.Bytes(), err
}

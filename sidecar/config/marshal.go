package config

import (
	"bytes"
	"maps"
	"slices"

	"gopkg.in/yaml.v3"
)

const clustersLine = "clusters:\n"

// YAML returns the configuration with all its defaults.
func (c *Config) YAML() ([]byte, error) {
	rest := *c
	rest.Clusters = nil
	text, err := yaml.Marshal(&rest)
	if err != nil || len(c.Clusters) == 0 {
		return text, err
	}
	text = append(bytes.TrimSuffix(text, []byte("clusters: {}\n")), clustersLine...)
	for _, name := range slices.Sorted(maps.Keys(c.Clusters)) {
		if text, err = appendCluster(text, name, c.Clusters[name]); err != nil {
			return nil, err
		}
	}
	return text, nil
}

// savedText returns the text of the saved copy. It has no comments, because people write old
// passwords there.
func (c *document) savedText() ([]byte, error) {
	removeComments(c.root)
	rest := yaml.Node{Kind: yaml.MappingNode}
	for key, value := range entries(c.root) {
		if key.Value != "clusters" || len(value.Content) == 0 {
			rest.Content = append(rest.Content, key, value)
		}
	}
	text, err := yaml.Marshal(&rest)
	if err != nil || len(rest.Content) == len(c.root.Content) {
		return text, err
	}
	text = append(text, clustersLine...)
	for name, cluster := range entries(valueOf(c.root, "clusters")) {
		if text, err = appendCluster(text, name.Value, cluster); err != nil {
			return nil, err
		}
	}
	return text, nil
}

// appendCluster writes one entry of `clusters`. yaml.v3 needs a kilobyte for each value until the
// end of a call, which is too much for thousands of clusters at once.
func appendCluster(text []byte, name string, cluster any) ([]byte, error) {
	one, err := yaml.Marshal(map[string]map[string]any{"clusters": {name: cluster}})
	return append(text, bytes.TrimPrefix(one, []byte(clustersLine))...), err
}

func removeComments(n *yaml.Node) {
	n.HeadComment, n.LineComment, n.FootComment = "", "", ""
	for _, child := range n.Content {
		removeComments(child)
	}
}

package config

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"
)

// WithKey returns the file that has one cluster with another value of one key. The key is a path
// below the cluster, which may omit "policy.". The value is YAML. Both get the checks of a file.
func WithKey(name string, c Cluster, key, value string) (*ClusterFile, error) {
	var root, parsed yaml.Node
	if err := yaml.Unmarshal([]byte(value), &parsed); err != nil {
		return nil, fmt.Errorf("the value of %s is no valid YAML: %w", key, err)
	}
	if len(parsed.Content) == 0 || isNull(parsed.Content[0]) {
		return nil, fmt.Errorf(`the value of %s is empty; write '""' for an empty text, or '[]' for an empty list`, key)
	}
	if err := root.Encode(map[string]any{"clusters": map[string]Cluster{name: c}}); err != nil {
		return nil, err
	}
	path := strings.Split(key, ".")
	if !slices.Contains([]string{"seeds", "hostgroups", "account", "upstream", "mode", "policy"}, path[0]) {
		path = slices.Insert(path, 0, "policy")
	}
	node := valueOf(valueOf(&root, "clusters"), name)
	for n, part := range path {
		if node.Kind != yaml.MappingNode {
			return nil, fmt.Errorf("%s has no keys; set its whole value", strings.Join(path[:n], "."))
		}
		if valueOf(node, part) == nil {
			node.Content = append(node.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: part}, &yaml.Node{Kind: yaml.MappingNode})
		}
		node = valueOf(node, part)
	}
	replace(node, parsed.Content[0])
	text, err := yaml.Marshal(&root)
	if err != nil {
		return nil, err
	}
	f, err := NewContent("", text).clusterFile()
	if err != nil {
		return nil, &explained{lineNumber.ReplaceAllString(err.Error(), ""), err}
	}
	return f, nil
}

// lineNumber begins each error in a file without a name.
var lineNumber = regexp.MustCompile(`(?m)^:\d+: `)

// replace sets a value. The keys that a mapping omits stay as they are.
func replace(old, value *yaml.Node) {
	if old.Kind != yaml.MappingNode || value.Kind != yaml.MappingNode {
		*old = *value
		return
	}
	for key, inner := range entries(value) {
		if before := valueOf(old, key.Value); before != nil {
			replace(before, inner)
		} else {
			old.Content = append(old.Content, key, inner)
		}
	}
}

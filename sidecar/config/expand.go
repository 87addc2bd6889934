package config

import (
	"cmp"
	"fmt"

	"gopkg.in/yaml.v3"

	"github.com/remora-ha/remora/internal/textfile"
)

// expand returns a copy of a node with the values of its aliases and merge keys in their places.
// Each node keeps its line, so an error names the line that somebody must edit.
// [Content.checkExpansion] has made sure that this ends.
func (c *document) expand(n *yaml.Node, at string) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	out := *n
	out.Anchor, out.Content = "", nil
	switch {
	case n.Kind == yaml.MappingNode:
		out.Content = c.expandMap(n, at)
	case n.Kind == yaml.SequenceNode:
		for i, item := range n.Content {
			out.Content = append(out.Content, c.expand(item, fmt.Sprintf("%.300s[%d]", at, i)))
		}
	case isNull(n):
		out.Value = "null" // between braces, yaml.v3 would write a missing value as an empty string
	case !textfile.IsText(n.Value) && !c.isSavedCopy:
		c.add(n.Line, "%s: %v", cmp.Or(at, "the file"), textfile.ErrNotText)
	}
	return &out
}

// expandMap returns the keys and values of a map. As YAML defines it, the map's own keys override
// the merged ones, and an earlier merged map overrides a later one. A key that one map has
// twice stays twice, for [document.check].
func (c *document) expandMap(n *yaml.Node, at string) (content []*yaml.Node) {
	var merged []*yaml.Node
	owners := map[string]*yaml.Node{} // the map that sets each key
	for written, value := range entries(n) {
		key := c.expand(written, at)
		isTwice := owners[key.Value] != nil
		key.Line, owners[key.Value] = written.Line, n
		switch {
		case key.Kind != yaml.ScalarNode:
			c.add(key.Line, "%s: found a list or a map in the place of a key; put a value with braces in quotes",
				cmp.Or(at, "the file"))
		case isNull(key) && !c.isSavedCopy: // yaml.v3 would skip the entry
			c.add(key.Line, "%s: a key is missing, or is the word null without quotes", cmp.Or(at, "the file"))
		case isMergeKey(key) && isTwice:
			c.add(key.Line, "%s is set twice; to merge several maps, write <<: [*first, *second]", pathTo(at, key))
		case isMergeKey(key):
			merged = c.mergedMaps(value, at)
		default:
			c.hasRepeatedKey = c.hasRepeatedKey || isTwice
			content = append(content, key, c.expand(value, pathTo(at, key)))
		}
	}
	for _, source := range merged {
		for key, value := range entries(source) {
			if cmp.Or(owners[key.Value], source) == source {
				content, owners[key.Value] = append(content, key, value), source
			}
		}
	}
	return content
}

func isMergeKey(key *yaml.Node) bool { return key.ShortTag() == "!!merge" && key.Value == "<<" }

// mergedMaps returns the maps in the value of a merge key.
func (c *document) mergedMaps(written *yaml.Node, at string) []*yaml.Node {
	value := c.expand(written, at)
	sources := []*yaml.Node{value}
	if value.Kind == yaml.SequenceNode {
		sources = value.Content
	}
	for _, source := range sources {
		if source.Kind != yaml.MappingNode {
			c.add(written.Line, "%s: the merge key << needs a map or a list of maps", cmp.Or(at, "the file"))
			return nil
		}
	}
	return sources
}

package config

import (
	"fmt"
	"strings"

	"gopkg.in/yaml.v3"

	"github.com/remora-ha/remora/internal/textfile"
)

// The limits of a configuration file. None of them applies to its saved copy.
const (
	// MaxFileSize limits the file, and also its text after all aliases are expanded.
	MaxFileSize textfile.Limit = 16
	// MaxSecretSize limits the file of a secret.
	MaxSecretSize textfile.Limit = 1
	// maxValues limits the keys, values, lists and maps after all aliases are expanded.
	maxValues = 1_000_000
	// maxSeparators does that before the parser runs, which needs about 200 bytes for each value.
	maxSeparators = 600_000
	// maxEntries limits one map or list. The time that yaml.v3 needs for a map is quadratic.
	maxEntries = 10_000
)

// separators are the texts with which YAML can begin another value.
var separators = []string{":", ",", "[", "{", "?", "- ", "-\t", "-\n", "-\r", "-\u0085", "-\u2028", "-\u2029"}

func (c *Content) checkSeparators() error {
	count := 0
	for _, separator := range separators {
		count += strings.Count(c.text, separator)
	}
	if count > maxSeparators && !c.isSavedCopy {
		return fmt.Errorf("%s is too large: the limit is %d keys and list items", c.file, maxSeparators)
	}
	return nil
}

// extent is the size of a node with all that it contains.
type extent struct{ values, bytes int64 }

func (e extent) plus(other extent, times int) extent {
	return extent{e.values + other.values*int64(times), e.bytes + other.bytes*int64(times)}
}

// exceededLimit returns the limit that the extent exceeds; empty if there is none.
func (e extent) exceededLimit() string {
	switch {
	case e.values > maxValues:
		return fmt.Sprintf("%d keys and values", maxValues)
	case e.bytes > int64(MaxFileSize)<<20:
		return fmt.Sprintf("%d MiB", MaxFileSize)
	}
	return ""
}

// checkExpansion returns an error if the aliases of a document would make it too large.
func (c *Content) checkExpansion(root *yaml.Node) error {
	_, err := c.measure(root, map[*yaml.Node]extent{})
	return err
}

// measure returns the extent that a node has after expansion, without expanding it. `anchors`
// contains the extents of the anchors that end before the node.
func (c *Content) measure(n *yaml.Node, anchors map[*yaml.Node]extent) (extent, error) {
	if n.Kind == yaml.AliasNode {
		size, hasEnded := anchors[n.Alias]
		if !hasEnded {
			return size, fmt.Errorf("%s:%d: an alias must come after the end of the value that it names", c.file, n.Line)
		}
		return size, nil
	}
	if err := c.checkEntries(n); err != nil {
		return extent{}, err
	}
	size := extent{1, int64(len(n.Value) + len(n.Tag))}
	for _, child := range n.Content {
		part, err := c.measure(child, anchors)
		if err != nil {
			return size, err
		}
		size = size.plus(part, 1)
		if limit := size.exceededLimit(); limit != "" && !c.isSavedCopy {
			return size, fmt.Errorf("%s:%d: the file is too large with its aliases expanded: the limit is %s", c.file,
				child.Line, limit)
		}
	}
	if n.Anchor != "" {
		anchors[n] = size
	}
	return size, nil
}

func (c *Content) checkEntries(n *yaml.Node) error {
	count := len(n.Content)
	if n.Kind == yaml.MappingNode {
		count /= 2
	}
	if count > maxEntries && !c.isSavedCopy {
		return fmt.Errorf("%s:%d: this map or list is too large: the limit is %d entries", c.file, n.Line, maxEntries)
	}
	return nil
}

// checkInheritance measures an expanded document again. Merges may have made a map longer, and each
// cluster gets a copy of the common policy, as if by an alias.
func (c *Content) checkInheritance(root *yaml.Node) error {
	size, err := c.measure(root, nil)
	common, clusters := valueOf(root, "policy"), valueOf(root, "clusters")
	if err != nil || common == nil || clusters == nil {
		return err
	}
	inherited, _ := c.measure(common, nil) // it is a part of root
	if limit := size.plus(inherited, len(clusters.Content)/2).exceededLimit(); limit != "" && !c.isSavedCopy {
		return fmt.Errorf("%s:%d: the file is too large with `policy` counted for each cluster: the limit is %s", c.file,
			common.Line, limit)
	}
	return nil
}

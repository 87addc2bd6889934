package setup

import (
	"path/filepath"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"github.com/remora-ha/remora/sidecar/config"
)

// set gives the key at a path such as "mysql.user" a value. New keys are appended.
func set(m *yaml.Node, path string, value any) {
	key, rest, isNested := strings.Cut(path, ".")
	i := index(m, key)
	if i < 0 {
		i, m.Content = len(m.Content), append(m.Content, encode(key), &yaml.Node{Kind: yaml.MappingNode})
	}
	if isNested {
		set(m.Content[i+1], rest, value)
	} else {
		m.Content[i+1] = encode(value)
	}
}

func remove(m *yaml.Node, keys ...string) {
	for _, key := range keys {
		if i := index(m, key); i >= 0 {
			m.Content = slices.Delete(m.Content, i, i+2)
		}
	}
}

func index(m *yaml.Node, key string) int {
	for i := 0; i < len(m.Content); i += 2 {
		if m.Content[i].Value == key {
			return i
		}
	}
	return -1
}

// move changes the directory in all paths of the shared files.
func move(n *yaml.Node, from, to string) {
	if dir, name := filepath.Split(n.Value); filepath.Clean(dir) == from && slices.Contains(shared, name) {
		n.Value = filepath.Join(to, name)
	}
	for _, child := range n.Content {
		move(child, from, to)
	}
}

func encode(value any) *yaml.Node {
	n := &yaml.Node{}
	_ = n.Encode(value) // only strings, numbers and nodes, which cannot fail
	return n
}

// inline encodes a value on one line.
func inline(value any) *yaml.Node {
	n := encode(value)
	n.Style = yaml.FlowStyle
	return n
}

func nodeEntry(n config.Node) *yaml.Node {
	entry := &yaml.Node{Kind: yaml.MappingNode, Style: yaml.FlowStyle}
	set(entry, "name", n.Name)
	set(entry, "raft", n.Raft)
	set(entry, "api", n.API)
	if n.Witness {
		set(entry, "witness", true)
	}
	return entry
}

package config

import (
	"errors"
	"fmt"
)

// Join finds the other sidecars through a Consul service, instead of a list of nodes.
type Join struct {
	Consul  string `yaml:"consul"`  // the name of the Consul; default: the first
	Service string `yaml:"service"` // the service that contains the sidecars; "": use the list of nodes
	Expect  int    `yaml:"expect"`  // number of sidecars
	Raft    string `yaml:"raft"`    // host:port of this node, as the others reach it
	API     string `yaml:"api"`
	Witness bool   `yaml:"witness"`
}

func (c *Config) validateJoin(report reportFunc) {
	j := c.Join
	switch {
	case j.Service == "":
		return
	case len(c.Nodes) > 0:
		report("join", "`nodes` is also set; use either `join` or `nodes`")
		return
	case j.Expect < 1:
		report("join.expect", "invalid value %d; set it to the number of sidecars", j.Expect)
	}
	if _, ok := c.ConsulNamed(j.Consul); !ok {
		report("join.consul", "%q is not defined in the `consul` section", j.Consul)
	}
	// This node is the only one until it finds the others.
	c.Nodes = []Node{{Name: c.Node, Raft: j.Raft, API: j.API, Witness: j.Witness}}
}

// CheckNodes returns the errors in a list of nodes that does not come from the configuration file.
func CheckNodes(cfg *Config, nodes []Node) error {
	found := *cfg
	found.Nodes = nodes
	var errs []error
	found.validateNodes(func(path, format string, args ...any) {
		errs = append(errs, fmt.Errorf("%s: %s", path, fmt.Sprintf(format, args...)))
	})
	return errors.Join(errs...)
}

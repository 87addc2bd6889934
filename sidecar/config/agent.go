package config

import (
	"fmt"
	"path"
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
	"github.com/remora-ha/remora/internal/pemfile"
)

// Role describes what a sidecar does in the fleet.
type Role string

// The roles.
const (
	RoleVoter Role = "voter" // it runs Raft, probes the servers and can lead
	RoleAgent Role = "agent" // it only manages its ProxySQL
)

// Agent configures a sidecar with the role agent.
type Agent struct {
	Token Secret `yaml:"token"` // an API token with the role agent
	// CA is a PEM file with the authority of the voters, see `remora secret ca`. Without it the agent
	// connects without encryption, which only a fleet on loopback accepts.
	CA string `yaml:"ca"`
	// Clusters are shell patterns for the clusters of this proxy. Empty: all.
	Clusters []string `yaml:"clusters,omitempty"`
	// ConfirmFor is how long the servers can confirm the routes while no leader is reachable.
	ConfirmFor topology.Duration `yaml:"confirm_for"`
	// LeaveOnStop makes SIGTERM drain and fence the proxy, and remove the agent from the fleet.
	LeaveOnStop bool `yaml:"leave_on_stop"`
	// LeaveTimeout is how long the agent may take for that after proxysql.drain_time.
	LeaveTimeout topology.Duration `yaml:"leave_timeout"`
}

// LongestConfirmation limits agent.confirm_for.
const LongestConfirmation = topology.Duration(7 * 24 * time.Hour)

// IsAgent reports whether this sidecar is not a member of Raft.
func (c *Config) IsAgent() bool { return c.Role == RoleAgent }

func (c *Config) validateAgent(report reportFunc) {
	if !namePattern.MatchString(c.Node) {
		report("node", "invalid name %q; use letters, digits, - and _", c.Node)
	}
	if len(c.Join) == 0 {
		report("join", "list the API address of at least one voter")
	}
	for key, isSet := range map[string]bool{
		"nodes": len(c.Nodes) > 0, "secret": c.Secret != Secret{}, "tls": c.TLS.CA != "", "clusters": len(c.Clusters) > 0,
		"consul": len(c.Consul) > 0, "templates": len(c.Templates) > 0, "webhooks": len(c.Webhooks) > 0,
		"commands": len(c.Commands) > 0, "mysql.replication_password": c.MySQL.ReplicationPassword != Secret{},
	} {
		if isSet {
			report(key, "only voters use this setting; remove it from the agent's configuration file")
		}
	}
	if _, err := splitAddr(c.API.Listen); err != nil && c.API.Listen != "" {
		report("api.listen", "%v", err)
	}
	c.Agent.validate(c, report)
}

func (a *Agent) validate(c *Config, report reportFunc) {
	if _, err := a.Token.Read(); err != nil {
		report("agent.token", "%v", err)
	}
	if _, err := pemfile.Read(a.CA); a.CA != "" && err != nil {
		report("agent.ca", "%v", err)
	}
	for _, addr := range c.Join {
		if host, _ := splitAddr(addr); a.CA == "" && !isLoopback(host) {
			report("agent.ca", "the agent needs a CA certificate to verify %s; save the output of "+
				"`remora secret ca` to a file, and set agent.ca to that file's path", addr)
			break
		}
	}
	for i, pattern := range a.Clusters {
		if _, err := path.Match(pattern, ""); err != nil {
			report(fmt.Sprintf("agent.clusters[%d]", i), "%q: %v", pattern, err)
		}
	}
	if a.LeaveTimeout.D() < time.Second || a.LeaveTimeout.D() > time.Hour {
		report("agent.leave_timeout", "%s is out of range; use a value from 1s to 1h", a.LeaveTimeout)
	}
	if a.ConfirmFor < 0 || a.ConfirmFor > LongestConfirmation {
		report("agent.confirm_for", "%s is out of range; use a value from 0s to %s", a.ConfirmFor, LongestConfirmation)
	}
}

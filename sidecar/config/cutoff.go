package config

import (
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
)

// Cutoff is a method to disconnect ProxySQL from its servers when its admin interface does not
// answer.
type Cutoff struct {
	Method  string            `yaml:"method"`             // stop, filter or hook
	PIDFile string            `yaml:"pid_file,omitempty"` // stop: the PID file of ProxySQL
	Command []string          `yaml:"command,omitempty"`  // stop: instead of PIDFile; hook: required
	User    string            `yaml:"user,omitempty"`     // filter: the user that runs ProxySQL
	Timeout topology.Duration `yaml:"timeout"`
}

// Values of Cutoff.Method.
const (
	Stop   = "stop"   // kill ProxySQL
	Filter = "filter" // reject its packets to the database servers
	Hook   = "hook"   // run a command
)

// DefaultCutoffTimeout is the time limit of one method without a configured timeout.
const DefaultCutoffTimeout = topology.Duration(200 * time.Millisecond)

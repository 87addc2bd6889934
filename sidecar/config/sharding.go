package config

import "github.com/remora-ha/remora/failover/model/topology"

// Sharding configures how the sidecars of a large fleet share the servers.
type Sharding struct {
	// MinServers is the number of servers from which the sidecars divide the monitoring. With
	// fewer, every sidecar probes all of them.
	MinServers int `yaml:"min_servers"`

	// The other fields are not in the file. Only tests change them.

	// PrimaryObservers and ReplicaObservers are how many sidecars probe each primary, and each other
	// server.
	PrimaryObservers int `yaml:"-" json:"-"`
	ReplicaObservers int `yaml:"-" json:"-"`
	// ReadInterval is how often the first of these sidecars reads a healthy server. Between the
	// readings it only sends pings. 0: it reads at each detection.interval.
	ReadInterval topology.Duration `yaml:"-" json:"-"`
}

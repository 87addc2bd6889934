package config

import "github.com/remora-ha/remora/failover/topology"

// Watch configures how the sidecars of a large fleet share the instances.
type Watch struct {
	// ShareAbove is the largest number of instances that every sidecar probes completely. With more,
	// the sidecars share them.
	ShareAbove int `yaml:"share_above"`
	// Primaries and Others are how many sidecars probe each primary, and each other instance.
	Primaries int `yaml:"primaries"`
	Others    int `yaml:"others"`
	// ReadEvery is how often the first of these sidecars reads a healthy instance. Between the
	// readings it only sends pings. 0: it reads at each detection.interval.
	ReadEvery topology.Duration `yaml:"read_every"`
}

package web_test

import (
	"time"

	"github.com/remora-ha/remora/failover/model/topology"
)

type event struct {
	ID       uint64            `json:"id"`
	At       time.Time         `json:"at"`
	Kind     string            `json:"kind"`
	Cluster  string            `json:"cluster,omitempty"`
	Instance topology.Addr     `json:"server,omitempty"`
	Recovery string            `json:"recovery,omitempty"`
	By       string            `json:"by,omitempty"`
	Title    string            `json:"title"`
	Message  string            `json:"message"`
	Details  map[string]string `json:"details,omitempty"`
}

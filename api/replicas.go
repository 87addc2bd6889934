package api

import (
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// PropertiesRequest changes the tags or the promotion rule of a server.
type PropertiesRequest struct {
	Server topology.Addr `json:"server"`
	// Tags are added or changed.
	Tags map[string]string `json:"tags,omitempty"`
	// Untag lists the names of the tags to remove.
	Untag []string `json:"untag,omitempty"`
	// Promotion is registered for the time For. If For is 0, the registered rule is removed.
	Promotion policy.Promotion `json:"promotion,omitempty"`
	// For is how long the promotion rule applies.
	For topology.Duration `json:"for,omitempty"`
	By  string            `json:"by,omitempty"`
}

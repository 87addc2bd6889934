package api

import (
	"context"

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

// SetProperties changes the tags or the promotion rule of a server.
func (c *Client) SetProperties(ctx context.Context, cluster string, r PropertiesRequest) error {
	return c.call(ctx, SetProperties.at(cluster), r, nil)
}

// Session returns who the caller is. An invalid token gives an empty role.
func (c *Client) Session(ctx context.Context) (s Session, err error) {
	return s, c.call(ctx, GetSession.at(), nil, &s)
}

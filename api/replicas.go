package api

import (
	"context"
	"net/http"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
	"github.com/remora-ha/remora/failover/model/topology"
)

// MoveRequest asks to move, stop, start, detach or attach replicas, one after the other.
type MoveRequest struct {
	// ID is required, except for a dry run. A request with the ID of the last one only waits for its
	// result.
	ID string `json:"id,omitempty"`
	// Moves run in this order.
	Moves  []model.Move `json:"moves"`
	DryRun bool         `json:"dry_run,omitempty"`
	By     string       `json:"by,omitempty"`
}

// MoveReply says that all moves have succeeded, or that a dry run has found no obstacle.
type MoveReply struct {
	// Moves are the moves of the request.
	Moves []model.Move `json:"moves"`
	// Plan lists the steps as they were at the start. It is empty if there was nothing to do.
	Plan []model.Step `json:"plan,omitempty"`
}

// PropertiesRequest changes the tags or the promotion rule of an instance.
type PropertiesRequest struct {
	Instance topology.Addr `json:"instance"`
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

// Move changes replicas, and returns when that has ended. A refusal means that nothing was changed.
// Another error says how many moves were done.
func (c *Client) Move(ctx context.Context, cluster string, r MoveRequest) (reply MoveReply, err error) {
	return reply, c.Do(ctx, http.MethodPost, clusterPath(cluster, "moves"), r, &reply)
}

// SetProperties changes the tags or the promotion rule of an instance.
func (c *Client) SetProperties(ctx context.Context, cluster string, r PropertiesRequest) error {
	return c.Do(ctx, http.MethodPost, clusterPath(cluster, "properties"), r, nil)
}

// Session returns who the caller is. An invalid token gives an empty role.
func (c *Client) Session(ctx context.Context) (s Session, err error) {
	return s, c.Do(ctx, http.MethodGet, "/v1/session", nil, &s)
}

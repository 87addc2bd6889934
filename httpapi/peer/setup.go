package peer

import (
	"context"
	"net/http"

	"github.com/remora-ha/remora/doctor"
)

// SetupRequest asks a voter for the users and rules of its proxy.
type SetupRequest struct {
	// Key is the key for the fingerprints of passwords.
	Key string `json:"key"`
}

// SetupReport tells the leader the users and rules of an agent's proxy. It is no part of the
// report that renews the lease, because applications control its size.
type SetupReport struct {
	Node   string `json:"node"`
	Secret string `json:"secret"` // see [Position.Secret]
	// Key is the last key that the agent has received.
	Key string `json:"key,omitempty"`
	// Setup is nil if it is the one that the leader has accepted last, or if Error is set.
	Setup *doctor.Setup `json:"setup,omitempty"`
	Error string        `json:"error,omitempty"`
}

// SetupReply is the answer to a [SetupReport].
type SetupReply struct {
	// Key is the key for the fingerprints of passwords.
	Key string `json:"key"`
	// IsKnown is false if the agent must send its setup with that key.
	IsKnown bool `json:"is_known,omitempty"`
}

// ProxySetup returns the users and rules of a voter's proxy.
func (c Client) ProxySetup(ctx context.Context, r SetupRequest) (s *doctor.Setup, err error) {
	return s, c.Do(ctx, http.MethodPost, "/peer/v1/proxy/setup", r, &s)
}

// SubmitSetup sends the users and rules of an agent's proxy.
func (c Client) SubmitSetup(ctx context.Context, r SetupReport) (reply SetupReply, err error) {
	return reply, c.Do(ctx, http.MethodPost, "/agent/v1/setup", r, &reply)
}

package api

import (
	"context"

	"github.com/remora-ha/remora/failover/model"
	"github.com/remora-ha/remora/failover/model/policy"
)

// OperationRequest asks for a long operation.
type OperationRequest struct {
	// ID is required, except for a dry run. A request with a known ID returns that operation.
	ID string `json:"id,omitempty"`
	model.Order
	// Login is an account with all privileges on an empty server (add). Remora does not store it.
	Login *Login `json:"login,omitempty"`
	// Trust are servers that the leader trusts during a dry run. That needs a node's certificate.
	Trust []policy.TrustedServer `json:"trust,omitempty"`
	// Force starts an upgrade in spite of obstacles that the command may remove, or a takeover
	// while the other site accepts writes.
	Force  bool `json:"force,omitempty"`
	DryRun bool `json:"dry_run,omitempty"`
	// Wait delays the answer until the operation has ended or stopped. Any result except a success is
	// then an error.
	Wait bool `json:"wait,omitempty"`
}

// Login is an account of a database server.
type Login struct {
	// User is the name of the account.
	User string `json:"user"`
	// Password is the password of the account.
	Password string `json:"password"`
}

// ControlRequest changes the state of an operation.
type ControlRequest struct {
	// Action is pause, resume, cancel, or repeat: resume, and run the command again.
	Action string `json:"action"`
	By     string `json:"by,omitempty"`
}

// BeginOperation starts or schedules an operation of the kind in the request.
func (c *Client) BeginOperation(ctx context.Context, cluster string, r OperationRequest) (op model.Operation,
	err error) {
	return op, c.call(ctx, BeginOperation(r.Kind).at(cluster), r, &op)
}

// SiteQuestion asks a fleet for the report of its site.
type SiteQuestion struct {
	// HasNews is true if the report of the asking site has changed, so that this one should ask too.
	HasNews bool `json:"has_news,omitempty"`
}

// SiteReport asks the fleet of another site about a cluster.
func (c *Client) SiteReport(ctx context.Context, cluster string, q SiteQuestion) (reply model.SiteReport,
	err error) {
	small := *c
	small.most = 1 << 20
	return reply, small.call(ctx, AskSite.at(cluster), q, &reply)
}

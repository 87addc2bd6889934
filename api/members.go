package api

import (
	"context"
	"encoding/json"

	"github.com/remora-ha/remora/failover/model/policy"
)

// Config is the configuration of all clusters, as the fleet stores it.
type Config struct {
	// Version increases by one with each change.
	Version uint64 `json:"version"`
	// Clusters contains the configuration of each cluster by its name.
	Clusters map[string]policy.Cluster `json:"clusters"`
	// Defaults are `mode` and `policy` in the file of this node. New clusters inherit them.
	Defaults policy.Defaults `json:"defaults,omitzero"`
}

// ConfigRequest changes the configuration of the clusters.
type ConfigRequest struct {
	// Clusters are added or replaced. They must contain all settings, also those with default values.
	// Only the mode, the durability and the wait count can be omitted: a cluster that exists keeps
	// them, and a new one inherits them.
	Clusters map[string]policy.Cluster `json:"clusters,omitempty"`
	// SiteLinks are for the clusters with a paired upstream, by cluster. No answer contains them.
	SiteLinks map[string]policy.SiteLink `json:"site_links,omitempty"`
	// Trust are servers that the leader trusts during a dry run. That needs a node's certificate.
	Trust []policy.TrustedServer `json:"trust,omitempty"`
	// Remove are clusters that are released and removed with their history.
	Remove []string `json:"remove,omitempty"`
	// Version is the version on which the change is based. The leader refuses the request if the fleet
	// has another one, unless nothing would change.
	Version uint64 `json:"version"`
	DryRun  bool   `json:"dry_run,omitempty"`
	By      string `json:"by,omitempty"`
}

// ConfigReply describes what has changed, or what would change.
type ConfigReply struct {
	// Version is the version of the configuration after the request.
	Version uint64 `json:"version"`
	// Changes are the settings that differ.
	Changes []policy.Difference `json:"changes"`
	// Warnings describe consequences that the operator should know.
	Warnings []string `json:"warnings,omitempty"`
}

// ReloadReply lists the keys that differ between the file of a node and its running configuration.
type ReloadReply struct {
	// Node is the name of the node.
	Node string `json:"node"`
	// Applied lists the keys whose new values are in use.
	Applied []string `json:"applied"`
	// NeedsRestart lists the keys whose new values need a restart.
	NeedsRestart []string `json:"needs_restart"`
	// Clusters are the differences between the fleet and the file. A reload does not apply them.
	Clusters []policy.Difference `json:"clusters"`
}

// NodeList contains all sidecars of a fleet.
type NodeList struct {
	// Fleet is the random ID of the fleet.
	Fleet string `json:"fleet"`
	// Tolerance is how many more voters can fail before failovers become impossible.
	Tolerance int `json:"tolerance"`
	// Nodes are sorted by name, with the agents last.
	Nodes []NodeStatus `json:"nodes"`
}

// AgentSummary counts the agents of a fleet.
type AgentSummary struct {
	// Total is the number of registered agents.
	Total int `json:"total"`
	// UpToDate is the number of agents that report, have no problem, and have the newest routes.
	UpToDate int `json:"up_to_date"`
}

// DrainRequest takes the proxy of a node out of service.
type DrainRequest struct {
	// Cancel returns the proxy to service.
	Cancel bool   `json:"cancel,omitempty"`
	By     string `json:"by,omitempty"`
}

// RemoveRequest removes a node from the fleet. A node with a proxy must be drained first.
type RemoveRequest struct {
	// Force removes a node that does not report. The caller confirms that its ProxySQL is stopped.
	Force bool `json:"force,omitempty"`
	// DryRun only checks whether the node could be removed after it was drained and gave up the
	// leadership.
	DryRun bool   `json:"dry_run,omitempty"`
	By     string `json:"by,omitempty"`
}

// MaxBackupMiB is the size of the largest backup that a client fetches, and that it restores.
const MaxBackupMiB = 256

// Backup returns the ledger for `remora fleet restore`. Its format is not part of the API.
func (c *Client) Backup(ctx context.Context) (ledger json.RawMessage, err error) {
	return ledger, c.call(ctx, GetBackup.at(), nil, &ledger)
}
